import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Application } from '../../core/application';
import type { Engine } from '../../core/docker/engine';
import type { TopologyIdleMarker } from '../../core/docker/records/idle-markers';
import { readTemporaryTopologies, removeTemporaryMarkers } from '../../core/docker/records/temporary-marks';
import { hasVolume, removeVolume } from '../../core/docker/volumes/volumes';
import { LeaseLostError, LeaseTakenError } from '../../core/locks/lease';
import { NAT_MAP_VARIABLE } from '../../core/model/client-environment';
import { allAddressMappings } from '../../core/model/connection-info';
import { errorMessage, Failure, warnOnError } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySecrets } from '../../core/model/secrets';
import { dataNodeCount, type Spec } from '../../core/model/spec';
import type { Text } from '../../core/model/text';
import { canReachContainerAddresses } from '../../core/monitor/reachability';
import { createSeedLoader, type SeedData, withImageForSeed } from '../backup/seed';
import {
  type ProgramConnectionSettings,
  prepareProgramConnectionSettings,
} from '../connection-code/program-access';
import { findFreePortRangeStart } from '../create/choose-ports';
import { type CreationOptions, createTopology } from '../create/create-topology';
import { createSecrets } from '../create/new-secrets';
import { waitForPublishedPorts } from '../create/published-ports';
import { findSearchModuleWarning } from '../create/search-warning';
import {
  assertRequiredPortsFree,
  isPortRequested,
  type PortRequirements,
  randomDataPort,
  withoutPreferredPorts,
  withPortsForRun,
} from '../create/wanted-ports';
import { removeTopologyResources } from '../removal/remove-topology';
import { ensureImage } from '../servers/inspect-image';
import { RUN_LEASE_HOLDER, type RunLease, takeRunLease } from '../temporary/run-lease';
import {
  isDueForRemoval,
  removeLeftoverTopologies,
  removeTemporaryTopology,
  UNCANCELABLE_OPERATION,
  waitForOtherRunsRemovals,
} from './run-cleanup';

/** A topology that is removed when it is no longer used, even if this process is killed. */
export interface TemporaryTopology {
  readonly id: string;
  readonly name: string;
  readonly connectionSettings: ProgramConnectionSettings;
  /** Whether its servers announce addresses that do not work on this machine. */
  readonly needsAddressMap: boolean;
  /** Describes what will not work in this topology. */
  readonly warning: Text | undefined;
  /** Removes the topology and its data. @throws Failure; the next run that creates a topology retries the removal */
  remove(operation: OperationContext): Promise<void>;
  /** Makes it an ordinary, permanent topology instead of removing it. @throws Failure */
  makePermanent(): Promise<void>;
}

/** A temporary topology that can be left to the next run. */
export interface LeasedTopology extends TemporaryTopology {
  /**
   * Whether this run still owns the topology. It does not if this process was cut off from the engine, and another
   * process has meanwhile removed the topology or made it an ordinary one.
   * @throws Failure
   */
  isStillOwned(): Promise<boolean>;
  /**
   * Releases the lease and leaves the topology as it is. The next run removes it, unless it is offered for reuse.
   * @throws Failure
   */
  release(): Promise<void>;
}

export interface TemporaryTopologyRequest {
  readonly spec: Spec;
  readonly portRequirements: PortRequirements;
  /** The password that applications log in with; generated if omitted. */
  readonly password?: string | undefined;
  readonly seed?: SeedData | undefined;
  /** First ports that are not chosen, because a program may still connect to them. */
  readonly avoidedFirstPorts?: readonly number[];
  /** Whether the first node's port stays free on the host, for a forwarder. In its network, the node still has it. */
  readonly leavesFirstHostPortFree?: boolean | undefined;
}

/** Other processes may take the chosen ports before the containers start. */
const MAX_CREATE_ATTEMPTS = 5;

/**
 * Creates a topology that exists only as long as this process uses it. What earlier runs have left behind is removed
 * meanwhile.
 * @throws Failure, Cancelled; nothing is left behind then
 */
export async function createTemporaryTopology(
  app: Application,
  request: TemporaryTopologyRequest,
  operation: OperationContext,
): Promise<LeasedTopology> {
  const { portRequirements: ports, password, seed } = request;
  const spec = await withImageForSeed(request.spec, seed);
  const secrets = createSecrets(spec, password);
  const loadData = await createSeedLoader(app, seed);
  const engine = await app.monitor.connect();
  const cleanupDone = removeDueLeftovers(app);
  const isNeededPort = (port: number): boolean => isPortRequested(spec, ports, port);
  const conflictingIds = app.monitor.store.topologies
    .filter(
      ({ name, nodes }) =>
        name === spec.name ||
        nodes.some(
          ({ port, container }) => isNeededPort(port) || isNeededPort(container?.publishedPort ?? port),
        ),
    )
    .map(({ id }) => id);
  // A run that was killed or is just ending, or an unused topology, may still have the ports or the name.
  // A shared network keeps its ports for a moment after its last node has gone.
  if (Object.keys(ports).length > 0 || conflictingIds.length > 0)
    await Promise.all([cleanupDone, waitForOtherRunsRemovals(app, operation)]);
  if (conflictingIds.length > 0)
    await removeLeftoverTopologies(app, (_, leftoverId) => conflictingIds.includes(leftoverId));
  await assertRequiredPortsFree(app, spec, ports);
  await ensureImage(engine, spec.image, operation);
  const id = randomUUID();
  const options = { id, loadData, isTemporary: true };
  return withRunLease(app, { topology: id, imageId: spec.image }, cleanupDone, operation, () =>
    createOnFreePorts(app, { ...request, spec }, operation, secrets, options),
  );
}

type PreparedTopology<T> = LeasedTopology & { readonly preparationResult: T };

/**
 * Makes an unused topology a temporary one of this process.
 * @param prepare if it throws, the topology is removed
 * @throws LeaseTaken if another process was quicker; Failure, Cancelled
 */
export const adoptTemporaryTopology = <T>(
  app: Application,
  idleMarker: TopologyIdleMarker,
  operation: OperationContext,
  prepare: () => Promise<T>,
): Promise<PreparedTopology<T>> => withRunLease(app, idleMarker, removeDueLeftovers(app), operation, prepare);

/** Removes the topologies of killed processes, and unused ones whose time is up. */
const removeDueLeftovers = (app: Application): Promise<unknown> =>
  removeLeftoverTopologies(app, (leftover) => isDueForRemoval(leftover, Date.now())).catch(
    warnOnError(app.log, 'cleaning up after earlier runs'),
  );

/** A topology that is about to be created, or an unused one with the volume of its idle marker. */
type LeaseTarget = Pick<TopologyIdleMarker, 'topology' | 'imageId'> & { readonly volume?: string };

/**
 * Takes the lease on a topology, and begins to prepare the topology while the lease is being pinned.
 * @throws LeaseTaken; Failure, Cancelled if the lease could not be pinned, in which case the partly prepared topology
 * is removed
 */
async function leaseAndPrepare<T>(
  engine: Engine,
  target: LeaseTarget,
  signal: AbortSignal,
  prepare: () => Promise<T>,
): Promise<{ readonly lease: RunLease; readonly preparation: Promise<T> }> {
  const { topology, volume } = target;
  let preparation: Promise<T> | undefined;
  let preparationSettled: Promise<unknown> | undefined;
  try {
    const lease = await takeRunLease(engine, target, signal, async () => {
      if (volume !== undefined) {
        if (!(await hasVolume(engine, volume))) throw new LeaseTakenError(RUN_LEASE_HOLDER);
        await removeVolume(engine, volume);
      }
      preparation = prepare();
      preparationSettled = Promise.allSettled([preparation]);
    });
    return { lease, preparation: preparation as Promise<T> };
  } catch (error) {
    if (!preparationSettled) throw error;
    await preparationSettled;
    await removeTopologyResources(engine, topology);
    throw error;
  }
}

async function withRunLease<T>(
  app: Application,
  target: LeaseTarget,
  cleanupDone: Promise<unknown>,
  operation: OperationContext,
  prepare: () => Promise<T>,
): Promise<PreparedTopology<T>> {
  const id = target.topology;
  const engine = await app.monitor.connect();
  const { lease, preparation } = await leaseAndPrepare(engine, target, operation.signal, prepare);
  // The folder is created only if there is a certificate to put there.
  const certificateDir = join(tmpdir(), `redis-topology-lab-${randomUUID()}`);
  const removeFolder = (): Promise<void> => rm(certificateDir, { recursive: true, force: true });
  const isStillOwned = async (): Promise<boolean> => {
    try {
      await lease.assertHeld();
      return true;
    } catch (error) {
      if (!(error instanceof LeaseLostError)) throw error;
      // A prune takes the lease away too.
      return (await readTemporaryTopologies(engine)).has(id);
    }
  };
  const release = async (): Promise<void> => {
    await lease.release();
    await Promise.all([cleanupDone, removeFolder()]);
  };
  const logFailure = warnOnError(app.log, 'cleaning up');
  const releaseAfter = async (finalStep: () => Promise<void>): Promise<void> => {
    try {
      if (await isStillOwned()) await finalStep();
    } catch (error) {
      await Promise.all([lease.abandon(), removeFolder()]).catch(logFailure);
      throw error;
    }
    await release();
  };
  const remove = (removalOperation: OperationContext): Promise<void> =>
    releaseAfter(() => removeTemporaryTopology(app, id, removalOperation));
  const keep = (): Promise<void> => releaseAfter(() => removeTemporaryMarkers(engine, id));
  try {
    const preparationResult = await preparation;
    const programAccess = await prepareProgramConnectionSettings(app.monitor, id, certificateDir);
    await waitForPublishedPorts({ monitor: app.monitor, operation }, id);
    const needsAddressMap =
      allAddressMappings(programAccess.info).length > 0 &&
      !(await canReachContainerAddresses(app.monitor, id));
    const topology = app.monitor.store.get(id);
    // Programs that pass the map on to their client find one in either layout.
    const variables = {
      ...(topology?.shape === 'sentinel' && { [NAT_MAP_VARIABLE]: '{}' }),
      ...programAccess.variables,
    };
    const access = { ...programAccess, variables };
    const warning = topology && (await findSearchModuleWarning(app.monitor, topology, operation.signal));
    const name = topology?.name ?? id;
    return {
      id,
      name,
      connectionSettings: access,
      needsAddressMap,
      warning,
      remove,
      makePermanent: keep,
      isStillOwned,
      release,
      preparationResult,
    };
  } catch (error) {
    // If the removal fails too, the next run that creates a topology retries it.
    await remove(UNCANCELABLE_OPERATION).catch(logFailure);
    throw error;
  }
}

async function createOnFreePorts(
  app: Application,
  {
    spec,
    portRequirements: ports,
    avoidedFirstPorts = [],
    leavesFirstHostPortFree,
  }: TemporaryTopologyRequest,
  operation: OperationContext,
  secrets: TopologySecrets,
  options: CreationOptions,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    // Two jobs that prefer the same ports could otherwise keep taking them from each other.
    const specWithPorts = await withPortsForRun(
      app,
      spec,
      attempt > 1 ? withoutPreferredPorts(ports) : ports,
      avoidedFirstPorts,
    );
    const firstNodeHostPort = leavesFirstHostPortFree
      ? await findPortOutsideSpec(app, specWithPorts)
      : undefined;
    try {
      await createTopology({ monitor: app.monitor, operation }, specWithPorts, secrets, {
        ...options,
        firstNodeHostPort,
      });
      return;
    } catch (error) {
      const isPortTaken = error instanceof Failure && error.remedies.includes('choosePorts');
      const canChooseOtherPorts = ports.firstPort !== 'required' || leavesFirstHostPortFree;
      if (!canChooseOtherPorts || !isPortTaken || attempt === MAX_CREATE_ATTEMPTS) throw error;
      app.log.info(`choosing other ports: ${errorMessage(error)}`);
    }
  }
}

/** A random free port that none of the data nodes has. */
async function findPortOutsideSpec(app: Application, spec: Spec): Promise<number> {
  const port = await findFreePortRangeStart(await app.monitor.connect(), randomDataPort(), 1);
  return port >= spec.firstPort && port < spec.firstPort + dataNodeCount(spec)
    ? findPortOutsideSpec(app, spec)
    : port;
}
