import { randomInt, randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ReuseOffer } from '../docker/reuse-offers';
import { allMapped, NAT_MAP_VARIABLE } from '../domain/connection-code/connection-info';
import { errorMessage, Failure } from '../domain/failure';
import type { OperationContext } from '../domain/operation-context';
import type { Secrets } from '../domain/secrets';
import { dataNodeCount, type Spec } from '../domain/spec';
import type { Text } from '../domain/text';
import { needsHostClients, publishesOnLoopback, reachesContainers } from '../monitor/reachability';
import { createTopology, type LoadData } from '../operations/create/create-topology';
import { fetchImage } from '../operations/create/inspect-image';
import { removeByLabel } from '../operations/remove-topology';
import { settleAll } from '../operations/wait';
import { accessForPrograms, type ProgramAccess } from './access';
import type { Application } from './application';
import { demandFreePorts, secretsFor, withFreePorts } from './create';
import {
  type Guarded,
  removeAbandoned,
  removeGuarded,
  removeUnused,
  underGuard,
  unstoppable,
} from './run-guard';
import { searchWarning } from './search-warning';
import { prepareSeed, type Seed } from './seed';

/** A topology that is removed when it is no longer used, even if this process is killed. */
export interface TemporaryTopology {
  readonly id: string;
  readonly name: string;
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

/** Other processes may take the chosen ports before the containers start. */
const ATTEMPTS = 5;

/**
 * Creates a topology that exists only as long as this process uses it. What earlier runs have left behind is removed
 * meanwhile. A Sentinel topology whose spec does not say where its clients run is created for clients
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
  const cleaned = cleanUp(app);
  const hasPort = (port: number): boolean =>
    !anyPorts && port >= spec.firstPort && port < spec.firstPort + dataNodeCount(spec);
  const inTheWay = app.monitor.store.topologies.filter(
    ({ name, nodes }) => name === spec.name || nodes.some(({ port }) => hasPort(port)),
  );
  // A killed run, or an unused topology, may still have the ports or the name.
  if (!anyPorts || inTheWay.length > 0) {
    await cleaned;
    await removeUnused(app, ({ topology }) => inTheWay.some(({ id }) => id === topology));
  }
  if (!anyPorts) await demandFreePorts(app, spec);
  await fetchImage(engine, spec.image, operation);
  const id = randomUUID();
  const { topology } = await hold(app, { topology: id, image: spec.image }, cleaned, operation, () =>
    createReachable(app, id, spec, (chosen) =>
      createSomewhere(app, chosen, anyPorts, operation, { id, secrets, loadData }),
    ),
  );
  return topology;
}

interface Held<T> {
  readonly topology: TemporaryTopology;
  readonly prepared: T;
}

/**
 * Makes an unused topology a temporary one of this process.
 * @param prepare if it throws, the topology is removed
 * @throws OfferTaken, Failure, Cancelled
 */
export const adoptTemporary = <T>(
  app: Application,
  offer: ReuseOffer,
  operation: OperationContext,
  prepare: () => Promise<T>,
): Promise<Held<T>> => hold(app, offer, cleanUp(app), operation, prepare);

/** Removes the topologies of killed processes, and unused ones whose time is up. */
const cleanUp = (app: Application): Promise<unknown> =>
  settleAll([removeAbandoned(app), removeUnused(app, ({ until }) => until <= Date.now())]).catch(
    (error: unknown) => app.log.warn(`cleaning up after earlier runs: ${errorMessage(error)}`),
  );

async function hold<T>(
  app: Application,
  guarded: Guarded,
  cleaned: Promise<unknown>,
  operation: OperationContext,
  prepare: () => Promise<T>,
): Promise<Held<T>> {
  const id = guarded.topology;
  const { guard, preparing } = await underGuard(
    await app.monitor.connect(),
    guarded,
    operation.signal,
    prepare,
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
    const prepared = await preparing;
    const access = await accessForPrograms(app.monitor, id, folder);
    const needsAddressMap = allMapped(access.info).length > 0 && !(await reachesContainers(app.monitor, id));
    const topology = app.monitor.store.get(id);
    // Programs that pass the map on to their client find one in either layout.
    const variables = {
      ...(topology?.shape === 'sentinel' && { [NAT_MAP_VARIABLE]: '{}' }),
      ...access.variables,
    };
    const warning = topology && (await searchWarning(app.monitor, topology, operation.signal));
    const name = topology?.name ?? id;
    return {
      topology: { id, name, access: { ...access, variables }, needsAddressMap, warning, remove, keep },
      prepared,
    };
  } catch (error) {
    // Should that fail too, whoever creates the next topology tries again.
    await remove(unstoppable).catch((failed: unknown) =>
      app.log.warn(`cleaning up: ${errorMessage(failed)}`),
    );
    throw error;
  }
}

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
