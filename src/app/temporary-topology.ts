import { randomInt, randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Engine } from '../docker/engine';
import {
  abandonedHelpers,
  type HelperContainer,
  holdContainer,
  takeOverHeld,
} from '../docker/helper-container';
import { LABEL } from '../docker/labels';
import { allMapped, NAT_MAP_VARIABLE } from '../domain/connection-code/connection-info';
import { errorMessage, Failure } from '../domain/failure';
import { NEVER, type OperationContext } from '../domain/operation-context';
import type { Secrets } from '../domain/secrets';
import type { Spec } from '../domain/spec';
import type { Text } from '../domain/text';
import { needsHostClients, publishesOnLoopback, reachesContainers } from '../monitor/reachability';
import { createTopology, type LoadData } from '../operations/create/create-topology';
import { fetchImage } from '../operations/create/inspect-image';
import { removeByLabel } from '../operations/remove-topology';
import { accessForPrograms, type ProgramAccess } from './access';
import type { Application } from './application';
import { demandFreePorts, removeTopology, secretsFor, withFreePorts } from './create';
import { searchWarning } from './search-warning';
import { prepareSeed, type Seed } from './seed';

/** A topology that is removed when it is no longer used, even if this process is killed. */
export interface TemporaryTopology {
  readonly id: string;
  readonly access: ProgramAccess;
  /** Whether its servers announce addresses that do not work on this machine. */
  readonly needsAddressMap: boolean;
  /** What will not work in it. */
  readonly warning: Text | undefined;
  /** Removes the topology and its data. @throws Failure; whoever creates the next one tries again */
  remove(operation: OperationContext): Promise<void>;
  /** Instead of removing it, makes it an ordinary topology, which stays. @throws Failure */
  keep(): Promise<void>;
}

/**
 * Exits with 0 when its input closes, and also when the engine stops it: its owner then has no topology left either.
 */
const UNTIL_ABANDONED = 'exec 3<&0; trap "exit 0" TERM; cat <&3 >/dev/null & wait';

/** Other processes may take the chosen ports before the containers start. */
const ATTEMPTS = 5;

/**
 * Creates a topology that exists only as long as this process uses it. On the engine, a small container represents the
 * process: it exits when our connection to it breaks. Unlike a lease, which has to be renewed, this does not mistake a
 * process for dead that is merely suspended, such as a test that is being debugged. What killed processes have left
 * behind is removed meanwhile. A Sentinel topology whose spec does not say where its clients run is created for clients
 * on the host if containers cannot be reached from here.
 * @param anyPorts whether the ports may be chosen freely, so that parallel runs do not get in each other's way
 * @param password the one that applications log in with; generated if omitted
 * @throws Failure, Cancelled; nothing is left behind then
 */
export async function createTemporary(
  app: Application,
  spec: Spec,
  anyPorts: boolean,
  operation: OperationContext,
  password?: string,
  seed?: Seed,
): Promise<TemporaryTopology> {
  const secrets = secretsFor(spec, password);
  const loadData = await prepareSeed(app, seed);
  const engine = await app.monitor.connect();
  const cleaned = removeAbandoned(app).catch((error: unknown) =>
    app.log.warn(`cleaning up after killed processes: ${errorMessage(error)}`),
  );
  if (!anyPorts) {
    // A killed run may still have them.
    await cleaned;
    await demandFreePorts(app, spec);
  }
  await fetchImage(engine, spec.image, operation);
  const id = randomUUID();
  const { guard, created } = await underGuard(engine, id, spec.image, operation.signal, () =>
    createReachable(app, id, spec, (chosen) =>
      createSomewhere(app, chosen, anyPorts, operation, { id, secrets, loadData }),
    ),
  );
  const folder = await mkdtemp(join(tmpdir(), 'redis-topology-lab-'));
  const remove = async (own: OperationContext) => {
    await removeGuarded(app, id, guard, own);
    await Promise.all([cleaned, rm(folder, { recursive: true })]);
  };
  const keep = async () => {
    await guard.release();
    await Promise.all([cleaned, rm(folder, { recursive: true })]);
  };
  try {
    await created;
    const access = await accessForPrograms(app.monitor, id, folder);
    const needsAddressMap = allMapped(access.info).length > 0 && !(await reachesContainers(app.monitor, id));
    // Programs that pass the map on to their client find one in either layout.
    const variables = { ...(spec.shape === 'sentinel' && { [NAT_MAP_VARIABLE]: '{}' }), ...access.variables };
    const topology = app.monitor.store.get(id);
    const warning = topology && (await searchWarning(app.monitor, topology, operation.signal));
    return { id, access: { ...access, variables }, needsAddressMap, warning, remove, keep };
  } catch (error) {
    // Should that fail too, whoever creates the next topology tries again.
    await remove(unstoppable).catch((failed: unknown) =>
      app.log.warn(`cleaning up: ${errorMessage(failed)}`),
    );
    throw error;
  }
}

/**
 * Starts the container that represents this process, and meanwhile begins to create the topology. The container exists
 * before anything else does, so whatever a killed process leaves behind is found.
 * @throws Failure, Cancelled, if the container could not be started; nothing is left behind then
 */
async function underGuard(
  engine: Engine,
  id: string,
  image: string,
  signal: AbortSignal,
  create: () => Promise<void>,
): Promise<{ readonly guard: HelperContainer; readonly created: Promise<void> }> {
  let created = Promise.resolve();
  let settled: Promise<unknown> = created;
  const begin = async (): Promise<void> => {
    created = create();
    settled = Promise.allSettled([created]);
  };
  try {
    const held = { image, script: UNTIL_ABANDONED, labels: { [LABEL.temporary]: id } };
    const guard = await holdContainer(engine, held, begin, signal);
    return { guard, created };
  } catch (error) {
    await settled;
    await removeByLabel(engine, id);
    throw error;
  }
}

/** What cleans up must not be canceled with what it cleans up after. */
const unstoppable: OperationContext = { signal: NEVER, step() {} };

/** Decides where the clients of a Sentinel topology run, unless the spec says so. */
async function createReachable(
  { monitor, log }: Application,
  id: string,
  spec: Spec,
  create: (spec: Spec) => Promise<void>,
): Promise<void> {
  const engine = await monitor.connect();
  if (spec.shape !== 'sentinel' || spec.clients || !publishesOnLoopback(monitor, engine)) return create(spec);
  if (!(await needsHostClients(monitor))) {
    // Only a running container can tell for sure. A firewall is too rare to start one for that every time.
    await create(spec);
    if (await reachesContainers(monitor, id)) return;
    log.info('containers cannot be reached from here: creating the topology again for clients on the host');
    await removeByLabel(engine, id);
    await monitor.relist();
  }
  return create({ ...spec, clients: 'host' });
}

async function createSomewhere(
  app: Application,
  spec: Spec,
  anyPorts: boolean,
  operation: OperationContext,
  {
    id,
    secrets,
    loadData,
  }: { readonly id: string; readonly secrets: Secrets; readonly loadData: LoadData | undefined },
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const placed = await withFreePorts(app, anyPorts ? scattered(spec) : spec);
    try {
      await createTopology(app.monitor, placed, secrets, operation, { id, loadData });
      return;
    } catch (error) {
      const isPortTaken = error instanceof Failure && error.remedies.includes('choosePorts');
      if (!anyPorts || !isPortTaken || attempt === ATTEMPTS) throw error;
      app.log.info(`choosing other ports: ${errorMessage(error)}`);
    }
  }
}

/**
 * The spec with random first ports. Data nodes, cluster buses (10,000 higher) and sentinels have ranges of their own,
 * all below the ephemeral ports of Linux, which begin at 32,768.
 */
function scattered(spec: Spec): Spec {
  const firstPort = 10_000 + PORT_STEP * randomInt(600);
  return spec.shape === 'sentinel'
    ? { ...spec, firstPort, firstSentinelPort: 30_000 + PORT_STEP * randomInt(160) }
    : { ...spec, firstPort };
}

/** More than most topologies need, so that two that start at different multiples do not overlap. */
const PORT_STEP = 16;

async function removeGuarded(
  app: Application,
  id: string,
  guard: HelperContainer,
  operation: OperationContext,
): Promise<void> {
  const { monitor } = app;
  try {
    await monitor.relist();
    const topology = monitor.store.get(id);
    if (topology) await removeTopology(app, topology, operation);
    // Without containers, a topology is not listed at once.
    else await removeByLabel(await monitor.connect(), id);
    await guard.release();
  } catch (error) {
    guard.abandon();
    throw error;
  }
}

/** An owner that is alive and only lost its connection to the engine takes its container back within this time, ms. */
const RETURN_MS = 3000;

/** Removes the temporary topologies of processes that were killed. @throws Failure */
async function removeAbandoned(app: Application): Promise<void> {
  const engine = await app.monitor.connect();
  const abandoned = await abandonedHelpers(engine, LABEL.temporary);
  if (abandoned.length > 0) await sleep(RETURN_MS);
  for (const { id, value } of abandoned) {
    const guard = await takeOverHeld(engine, id);
    if (guard) await removeGuarded(app, value, guard, unstoppable);
  }
}
