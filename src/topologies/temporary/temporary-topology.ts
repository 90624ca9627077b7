import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Application } from '../../core/application';
import type { Engine } from '../../core/docker/engine';
import { type ReuseOffer, readTemporary, removeMarks } from '../../core/docker/records/temporary-marks';
import { hasVolume, removeVolume } from '../../core/docker/volumes/volumes';
import { LeaseLost, LeaseTaken } from '../../core/locks/lease';
import { RUN_HOLDER, type RunLease, takeRunLease } from '../../core/locks/run-lease';
import { NAT_MAP_VARIABLE } from '../../core/model/client-environment';
import { allMapped } from '../../core/model/connection-info';
import { errorMessage, Failure, warnOf } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { Secrets } from '../../core/model/secrets';
import { dataNodeCount, type Spec } from '../../core/model/spec';
import type { Text } from '../../core/model/text';
import { reachesContainers } from '../../core/monitor/reachability';
import { prepareSeed, type Seed, withImageForSeed } from '../backup/seed';
import { accessForPrograms, type ProgramAccess } from '../connection-code/program-access';
import { firstFreePort } from '../create/choose-ports';
import { type CreationOptions, createTopology } from '../create/create-topology';
import { secretsFor } from '../create/new-secrets';
import { waitForPorts } from '../create/published-ports';
import { searchWarning } from '../create/search-warning';
import {
  assertFreePorts,
  needsPort,
  type PortNeeds,
  randomDataPort,
  withoutPreferred,
  withPortsForRun,
} from '../create/wanted-ports';
import { removeByLabel } from '../removal/remove-topology';
import { fetchImage } from '../servers/inspect-image';
import { isDue, removeLeftovers, removeTemporary, unstoppable, waitForRemovals } from './run-cleanup';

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

/** A temporary topology that can be left to the next run. */
export interface LeasedTopology extends TemporaryTopology {
  /**
   * Whether it is still this run's. It is not if this process was cut off from the engine, and somebody has meanwhile
   * removed it or made it an ordinary topology.
   * @throws Failure
   */
  isOurs(): Promise<boolean>;
  /** Gives it up as it is. The next run removes it, unless it is offered for reuse. @throws Failure */
  release(): Promise<void>;
}

export interface TemporaryRequest {
  readonly spec: Spec;
  readonly ports: PortNeeds;
  /** The one that applications log in with; generated if omitted. */
  readonly password?: string | undefined;
  readonly seed?: Seed | undefined;
  /** First ports that are not chosen, because a program may still connect to them. */
  readonly avoided?: readonly number[];
  /** Whether the first node's port stays free on the host, for a forwarder. In its network, the node still has it. */
  readonly freesFirstPort?: boolean | undefined;
}

/** Other processes may take the chosen ports before the containers start. */
const ATTEMPTS = 5;

/**
 * Creates a topology that exists only as long as this process uses it. What earlier runs have left behind is removed
 * meanwhile.
 * @throws Failure, Cancelled; nothing is left behind then
 */
export async function createTemporary(
  app: Application,
  request: TemporaryRequest,
  operation: OperationContext,
): Promise<LeasedTopology> {
  const { ports, password, seed } = request;
  const spec = await withImageForSeed(request.spec, seed);
  const secrets = secretsFor(spec, password);
  const loadData = await prepareSeed(app, seed);
  const engine = await app.monitor.connect();
  const cleaned = cleanUp(app);
  const hasPort = (port: number): boolean => needsPort(spec, ports, port);
  const inTheWay = app.monitor.store.topologies
    .filter(
      ({ name, nodes }) =>
        name === spec.name ||
        nodes.some(({ port, container }) => hasPort(port) || hasPort(container?.publishedPort ?? port)),
    )
    .map(({ id }) => id);
  // A run that was killed or is just ending, or an unused topology, may still have the ports or the name.
  // A shared network keeps its ports for a moment after its last node has gone.
  if (Object.keys(ports).length > 0 || inTheWay.length > 0)
    await Promise.all([cleaned, waitForRemovals(app, operation)]);
  if (inTheWay.length > 0) await removeLeftovers(app, (_, left) => inTheWay.includes(left));
  await assertFreePorts(app, spec, ports);
  await fetchImage(engine, spec.image, operation);
  const id = randomUUID();
  const options = { id, loadData, temporary: true };
  return withRunLease(app, { topology: id, image: spec.image }, cleaned, operation, () =>
    createSomewhere(app, { ...request, spec }, operation, secrets, options),
  );
}

type Leased<T> = LeasedTopology & { readonly prepared: T };

/**
 * Makes an unused topology a temporary one of this process.
 * @param prepare if it throws, the topology is removed
 * @throws LeaseTaken if another process was quicker; Failure, Cancelled
 */
export const adoptTemporary = <T>(
  app: Application,
  offer: ReuseOffer,
  operation: OperationContext,
  prepare: () => Promise<T>,
): Promise<Leased<T>> => withRunLease(app, offer, cleanUp(app), operation, prepare);

/** Removes the topologies of killed processes, and unused ones whose time is up. */
const cleanUp = (app: Application): Promise<unknown> =>
  removeLeftovers(app, (left) => isDue(left, Date.now())).catch(
    warnOf(app.log, 'cleaning up after earlier runs'),
  );

/** A topology that is about to be created, or an unused one with the volume that offers it. */
type Wanted = Pick<ReuseOffer, 'topology' | 'image'> & { readonly volume?: string };

/**
 * Takes the lease on a topology, and begins to prepare the topology while the lease is being pinned.
 * @throws LeaseTaken; Failure, Cancelled if it could not be pinned, and what was begun is removed then
 */
async function leaseAndPrepare<T>(
  engine: Engine,
  wanted: Wanted,
  signal: AbortSignal,
  prepare: () => Promise<T>,
): Promise<{ readonly lease: RunLease; readonly preparing: Promise<T> }> {
  const { topology, volume } = wanted;
  let preparing: Promise<T> | undefined;
  let settled: Promise<unknown> | undefined;
  try {
    const lease = await takeRunLease(engine, wanted, signal, async () => {
      if (volume !== undefined) {
        if (!(await hasVolume(engine, volume))) throw new LeaseTaken(RUN_HOLDER);
        await removeVolume(engine, volume);
      }
      preparing = prepare();
      settled = Promise.allSettled([preparing]);
    });
    return { lease, preparing: preparing as Promise<T> };
  } catch (error) {
    if (!settled) throw error;
    await settled;
    await removeByLabel(engine, topology);
    throw error;
  }
}

async function withRunLease<T>(
  app: Application,
  wanted: Wanted,
  cleaned: Promise<unknown>,
  operation: OperationContext,
  prepare: () => Promise<T>,
): Promise<Leased<T>> {
  const id = wanted.topology;
  const engine = await app.monitor.connect();
  const { lease, preparing } = await leaseAndPrepare(engine, wanted, operation.signal, prepare);
  // It is created only if there is a certificate to put there.
  const folder = join(tmpdir(), `redis-topology-lab-${randomUUID()}`);
  const removeFolder = (): Promise<void> => rm(folder, { recursive: true, force: true });
  const isOurs = async (): Promise<boolean> => {
    try {
      await lease.prove();
      return true;
    } catch (error) {
      if (!(error instanceof LeaseLost)) throw error;
      // A prune takes the lease away too.
      return (await readTemporary(engine)).has(id);
    }
  };
  const release = async (): Promise<void> => {
    await lease.release();
    await Promise.all([cleaned, removeFolder()]);
  };
  const logFailure = warnOf(app.log, 'cleaning up');
  const endWith = async (last: () => Promise<void>): Promise<void> => {
    try {
      if (await isOurs()) await last();
    } catch (error) {
      await Promise.all([lease.abandon(), removeFolder()]).catch(logFailure);
      throw error;
    }
    await release();
  };
  const remove = (own: OperationContext): Promise<void> => endWith(() => removeTemporary(app, id, own));
  const keep = (): Promise<void> => endWith(() => removeMarks(engine, id));
  try {
    const prepared = await preparing;
    const found = await accessForPrograms(app.monitor, id, folder);
    await waitForPorts(app.monitor, id, operation);
    const needsAddressMap = allMapped(found.info).length > 0 && !(await reachesContainers(app.monitor, id));
    const topology = app.monitor.store.get(id);
    // Programs that pass the map on to their client find one in either layout.
    const variables = {
      ...(topology?.shape === 'sentinel' && { [NAT_MAP_VARIABLE]: '{}' }),
      ...found.variables,
    };
    const access = { ...found, variables };
    const warning = topology && (await searchWarning(app.monitor, topology, operation.signal));
    const name = topology?.name ?? id;
    return { id, name, access, needsAddressMap, warning, remove, keep, isOurs, release, prepared };
  } catch (error) {
    // Should that fail too, whoever creates the next topology tries again.
    await remove(unstoppable).catch(logFailure);
    throw error;
  }
}

async function createSomewhere(
  app: Application,
  { spec, ports, avoided = [], freesFirstPort }: TemporaryRequest,
  operation: OperationContext,
  secrets: Secrets,
  options: CreationOptions,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    // Two jobs that prefer the same ports could otherwise keep taking them from each other.
    const placed = await withPortsForRun(app, spec, attempt > 1 ? withoutPreferred(ports) : ports, avoided);
    const firstPublishedAs = freesFirstPort ? await portBeside(app, placed) : undefined;
    try {
      await createTopology(app.monitor, placed, secrets, operation, { ...options, firstPublishedAs });
      return;
    } catch (error) {
      const isPortTaken = error instanceof Failure && error.remedies.includes('choosePorts');
      const hasChoice = ports.firstPort !== 'required' || freesFirstPort;
      if (!hasChoice || !isPortTaken || attempt === ATTEMPTS) throw error;
      app.log.info(`choosing other ports: ${errorMessage(error)}`);
    }
  }
}

/** A random free port that none of the data nodes has. */
async function portBeside(app: Application, spec: Spec): Promise<number> {
  const port = await firstFreePort(await app.monitor.connect(), randomDataPort(), 1, 65_535);
  return port >= spec.firstPort && port < spec.firstPort + dataNodeCount(spec) ? portBeside(app, spec) : port;
}
