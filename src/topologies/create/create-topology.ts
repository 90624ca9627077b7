import { randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Engine } from '../../core/docker/engine';
import { engineConnectionProblemOf } from '../../core/docker/engine-errors';
import { writeContainerFiles } from '../../core/docker/files/files';
import { createNetwork, createTopologyNetwork } from '../../core/docker/networks/networks';
import { createNetworkHolder } from '../../core/docker/networks/shared-network';
import { createTemporaryMarkerVolume } from '../../core/docker/records/temporary-marks';
import { LeaseLostError } from '../../core/locks/lease';
import { type OperationLease, takeOperationLease } from '../../core/locks/operation-lease';
import { ANNOUNCED_LOOPBACK } from '../../core/model/addresses/addresses';
import { createSubnetAddressLookup } from '../../core/model/addresses/subnets';
import { assertChecksPassed } from '../../core/model/checks';
import { COMPLETION_MARKER_FILE, DATA_DIR } from '../../core/model/config/node-paths';
import { Cancelled, errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { serverSupports } from '../../core/model/images/server-capabilities';
import { withUntestedVersionAdvice } from '../../core/model/images/untested-version';
import {
  createLockLostFailure,
  LockLostFailure,
  NEVER_ABORTED,
  type OperationContext,
} from '../../core/model/operation-context';
import { loginForUser, type TopologySecrets } from '../../core/model/secrets';
import type { ContainerFacts } from '../../core/model/snapshot';
import { nodeCount, type Spec, sharesNetworkNamespace } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { specProblems } from '../../core/model/validate-spec';
import type { NodeProvisioner, TopologyReader } from '../../core/monitor/monitor-interfaces';
import { withHostClientsIfNeeded } from '../../core/monitor/reachability';
import type { NodeConnection } from '../../core/redis/connection';
import { buildTopologyLabels, type TopologyLabels } from '../../core/stored/labels';
import { createRestoreLoaderUser } from '../lockout/lockout';
import type { NodeHandle } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import { awaitAllThenThrow } from '../nodes/wait';
import { removeTopologyResources } from '../removal/remove-topology';
import {
  assertImageSupportsTls,
  ensureImage,
  readImageStartOptions,
  readServerVersion,
  SERVER_ONLY_FILE_ATTRIBUTES,
} from '../servers/inspect-image';
import { createCertificateAuthority, findExternalHosts } from '../tls/authority';
import { runReadinessChecks } from '../verify/verify-topology';
import { checkSwarmNetwork } from './check-network';
import { chooseSharedNetworkPorts, removeAndWaitForPortRelease } from './choose-ports';
import { ServerExitedFailure, waitForServer } from './configure-replication';
import { configureServers } from './configure-servers';
import { launchNodes, type NodeLaunchOptions } from './launch-nodes';
import { generateUserPasswords } from './new-secrets';
import { firstOnEachMachine } from './placement';
import { planTopology, type TopologyPlan, type TopologyPlanInput } from './plan-topology';
import { findRejectedConfigLine } from './rejected-line';
import { canLockOutClients, endSeedLockout, withSeedLockoutInPlan } from './seed-lockout';

/** How long the readiness checks may take to pass once the nodes are connected. */
export const VERIFICATION_TIMEOUT_MS = 20_000;

/**
 * Other commands wait for a creation to renew its lease, unless the topology belongs to a run, so the interval is
 * short.
 */
const LEASE_RENEWAL_INTERVAL_MS = 500;

/** Loads the first data of a new topology. If it throws, the topology is removed. */
export type InitialDataLoader = (topologyId: string, operation: OperationContext) => Promise<void>;

/** Loading has left the servers unusable. The topology is created again, and its data is loaded by another method. */
export class RecreateTopologyFailure extends Failure {}

/** The new nodes cannot be reached from here, although this machine seemed to be in the engine's networks. */
class ContainersUnreachableError extends Error {
  constructor(readonly specForHostClients: Spec) {
    super('containers cannot be reached from here');
  }
}

export interface CreationOptions
  extends Pick<NodeLaunchOptions, 'topologyFileId' | 'isTemporary' | 'firstNodeHostPort'> {
  /** The new topology's id. */
  readonly id?: string;
  /** The machines of a Swarm that get nodes; by default, all that respond. */
  readonly machines?: readonly string[] | undefined;
  /** Only starts the servers, for someone who connects them by hand. */
  readonly leavesNodesUnconnected?: boolean;
  /** Gets the topology's id when its network exists, but no container yet. */
  readonly beforeLaunch?: (id: string) => Promise<void>;
  readonly loadData?: InitialDataLoader | undefined;
}

/**
 * Creates a topology: pulls the image, creates the network and the containers with their files, connects the nodes, and
 * checks that it is ready. On failure or cancellation everything that was created is removed again. A spec that does not
 * say where its clients run gets addresses that work on this machine, unless somebody else connects the nodes.
 * @throws Failure with the step, the node and the cause; Cancelled
 */
export async function createTopology(
  { monitor, operation }: OperationScope<NodeProvisioner>,
  spec: Spec,
  secrets: TopologySecrets,
  options: CreationOptions = {},
): Promise<{ id: string }> {
  let chosenSpec = options.leavesNodesUnconnected ? spec : await withHostClientsIfNeeded(monitor, spec);
  for (let hasStartedOver = false; ;) {
    try {
      return await attemptCreation({ monitor, operation }, chosenSpec, secrets, options);
    } catch (error) {
      if (error instanceof ContainersUnreachableError) chosenSpec = error.specForHostClients;
      else if (error instanceof RecreateTopologyFailure && !hasStartedOver) hasStartedOver = true;
      else throw error;
      monitor.log.warn(`creating ${spec.name} again: ${errorMessage(error)}`);
    }
  }
}

async function attemptCreation(
  { monitor, operation }: OperationScope<NodeProvisioner>,
  requestedSpec: Spec,
  requestedSecrets: TopologySecrets,
  {
    id = randomUUID(),
    machines,
    beforeLaunch,
    leavesNodesUnconnected = false,
    loadData,
    ...launchOptions
  }: CreationOptions,
): Promise<{ id: string }> {
  const { topologyFileId: file, isTemporary: temporary } = launchOptions;
  // A spec that was copied from another topology may say `seeded`, although no data is loaded into this one.
  const { seeded: _, ...unseeded } = requestedSpec;
  const spec: Spec = loadData ? { ...unseeded, seeded: true } : unseeded;
  const engine = await monitor.connect();
  const targetMachines = machines ?? engine.respondingMachineNames;
  assertValidSpec(monitor, targetMachines, spec);
  // A run has already fetched the image, for the container that holds its lease (topologies/temporary/run-lease.ts).
  if (!temporary) await ensureImage(engine, spec.image, operation);
  if (spec.tls) await assertImageSupportsTls(engine, spec.image, operation.signal);
  const externalHosts = findExternalHosts(engine, monitor.containerSettings());
  const secrets: TopologySecrets = {
    ...requestedSecrets,
    ...(spec.auth === 'users' && {
      userPasswords: requestedSecrets.userPasswords ?? generateUserPasswords(),
    }),
    ...(spec.tls && {
      certificateIssuer: createCertificateAuthority({ id, name: spec.name }, monitor.now(), externalHosts),
    }),
  };
  const lease = await takeOperationLease(
    engine,
    id,
    monitor.log,
    temporary ? undefined : LEASE_RENEWAL_INTERVAL_MS,
  );
  const assertLockHeld = async (): Promise<void> => {
    await operation.assertLockHeld?.();
    await assertStillCreator(lease, id, spec.name);
  };
  monitor.beginCreating(id, secrets);
  const loaderUser = loadData && canLockOutClients(spec) ? createRestoreLoaderUser() : undefined;
  monitor.credentials.overrideLogin(id, loaderUser);
  const connections: NodeConnection[] = [];
  const containerSettings = monitor.containerSettings();
  let isVerified = false;
  try {
    const network = {
      labels: { topology: id, name: spec.name, file },
      encrypted: containerSettings.encryptNetwork,
    };
    if (temporary) await createTemporaryMarkerVolume(engine, network.labels);
    // The image is examined while the network is set up.
    const imageStartOptions = readImageStartOptions(engine, spec.image, operation.signal);
    const launch = async (): Promise<NodeHandle[]> => {
      const layout = { spec, secrets, machines: targetMachines, leavesNodesUnconnected };
      const plan = await createNetworkAndPlan(engine, layout, network, operation);
      await beforeLaunch?.(id);
      if (sharesNetworkNamespace(spec)) {
        const topology = { ...network.labels, machine: targetMachines[0] };
        const ports = await chooseSharedNetworkPorts(engine, plan.nodes);
        const { publishOn } = containerSettings;
        await createNetworkHolder(
          engine,
          { topology, image: spec.image, network: plan.network, ports, publishOn },
          operation.signal,
        );
      }
      const fullLaunchOptions = {
        ...launchOptions,
        ...(loaderUser ? withSeedLockoutInPlan(plan, loaderUser) : plan),
        loaderLogin: loaderUser,
        topologyId: id,
        start: imageStartOptions,
        containerSettings,
        additionId: undefined,
        creatorLease: lease.creator,
      };
      return launchNodes(engine, fullLaunchOptions, secrets, operation, connections);
    };
    const [nodes] = await allOrFirstError([launch(), imageStartOptions]);
    await checkSwarmNetwork(engine, nodes, [], operation);
    await assertLockHeld();
    if (leavesNodesUnconnected)
      await awaitAllThenThrow(nodes.map((node) => waitForServer(node, operation.signal)));
    else {
      if (nodes.length > 1) operation.reportStep(text('Connecting {0} nodes', nodes.length));
      await configureServers(engine, nodes, spec, loginForUser(secrets, 'sentinel'), operation, monitor.log);
      operation.reportStep(text('Checking that the topology is ready'));
      assertChecksPassed(await runReadinessChecks(spec, nodes, VERIFICATION_TIMEOUT_MS, operation.signal));
      const [firstNode] = nodes;
      const address = firstNode && { host: firstNode.address, port: firstNode.port };
      const reachableSpec = await withHostClientsIfNeeded(monitor, requestedSpec, address);
      if (reachableSpec !== requestedSpec) throw new ContainersUnreachableError(reachableSpec);
    }
    const createdContainers = nodes.map(({ containerId: id, machine }) => ({ id, machine }));
    await assertLockHeld();
    await loadData?.(id, { ...operation, assertLockHeld });
    if (loaderUser) await endSeedLockout(monitor, id, loaderUser);
    // With loaded data, every node gets the completion marker. Otherwise, removing the first node would remove the only
    // evidence that the loading has finished.
    if (loadData) for (const node of createdContainers) await writeCompletionMarker(engine, [node]);
    else await writeCompletionMarker(engine, createdContainers);
    throwIfCancelled(operation.signal);
    isVerified = true;
    return { id };
  } catch (error) {
    operation.reportStep(text('Cleaning up'));
    const remove = async (): Promise<void> => {
      await assertStillCreator(lease, id, spec.name);
      const removeAll = () => removeTopologyResources(engine, id);
      const needsPortsAgain =
        error instanceof ContainersUnreachableError || error instanceof RecreateTopologyFailure;
      await (needsPortsAgain ? removeAndWaitForPortRelease(engine, removeAll, NEVER_ABORTED) : removeAll());
    };
    await rollBackCreation(remove, error, {
      what: text('{0} was not created, and parts of it could not be removed', spec.name),
      next: text(
        'When the engine responds again, remove the rest with {0}.',
        userActionTitle('removeTopology'),
      ),
    });
    if (!(error instanceof ServerExitedFailure)) throw error;
    throw (
      findRejectedConfigLine(error, spec) ??
      withUntestedVersionAdvice(error, spec.image, await readServerVersion(engine, spec.image, NEVER_ABORTED))
    );
  } finally {
    for (const connection of connections) connection.close();
    monitor.credentials.overrideLogin(id, undefined);
    await lease.release();
    monitor.endCreating(id, isVerified);
    await monitor.relistAfterOperation();
  }
}

/**
 * While this process was suspended, another may have finished the topology and stored data in it.
 * @throws LockLostFailure, Failure
 */
async function assertStillCreator(lease: OperationLease, id: string, name: string): Promise<void> {
  await lease.assertHeld().catch((error: unknown) => {
    throw error instanceof LeaseLostError ? createLockLostFailure(id, name) : error;
  });
}

function assertValidSpec(monitor: TopologyReader, machines: readonly string[], spec: Spec): void {
  const usedNames = monitor.store.topologies.map((t) => t.name);
  const problem = specProblems(spec, usedNames, machines).find((p) => p.severity === 'error');
  if (problem) throw new Failure(text('{0} cannot be created', spec.name), { next: problem.message });
}

/** Creates the network, and the plan with addresses in it. */
async function createNetworkAndPlan(
  engine: Engine,
  layout: Pick<TopologyPlanInput, 'spec' | 'secrets' | 'machines' | 'leavesNodesUnconnected'>,
  { labels, encrypted }: { readonly labels: TopologyLabels; readonly encrypted: boolean | undefined },
  operation: OperationContext,
): Promise<TopologyPlan> {
  const { spec } = layout;
  operation.reportStep(text('Creating the network {0}', spec.name));
  const network = { name: spec.name, labels: buildTopologyLabels(labels), encrypted };
  const [addressAt, server] = await allOrFirstError([
    sharesNetworkNamespace(spec)
      ? createNetwork(engine, network).then(() => () => ANNOUNCED_LOOPBACK)
      : createTopologyNetwork(engine, network, operation.signal).then(({ subnet, gateway }) =>
          createSubnetAddressLookup(subnet, gateway),
        ),
    readServerVersion(engine, spec.image, operation.signal),
  ]);
  if (spec.auth === 'users' && !serverSupports(server, 'fineGrainedAcl'))
    throw new Failure(text('{0} is too old for users with restricted rights', spec.image), {
      why: server.full,
      next: text('Choose an image with Redis 7.0 or later, or a password instead of users.'),
    });
  const addresses = Array.from({ length: nodeCount(spec) }, (_, i) => addressAt(i));
  const randomId = (): string => randomBytes(20).toString('hex');
  return planTopology({ ...layout, id: labels.topology, serverVersion: server, addresses, randomId });
}

/** Waits for both, so that nothing is still being created when the cleanup begins. */
async function allOrFirstError<A, B>(both: [Promise<A>, Promise<B>]): Promise<[A, B]> {
  await Promise.allSettled(both);
  return Promise.all(both);
}

/** Cleanup is retried because an engine that went away may come back. */
const MAX_CLEANUP_ATTEMPTS = 10;

const CLEANUP_RETRY_DELAY_MS = 2000;

/**
 * Removes what an operation has created so far, even if the engine is briefly unavailable.
 * @param originalError why the operation is undone
 * @param cleanupFailure the failure if the cleanup fails too: what is left, and how to remove it later
 * @throws Failure with both causes
 */
export async function rollBackCreation(
  remove: () => Promise<void>,
  originalError: unknown,
  cleanupFailure: { readonly what: Text; readonly next: Text },
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await remove();
      return;
    } catch (error) {
      if (error instanceof LockLostFailure) throw error;
      if (attempt < MAX_CLEANUP_ATTEMPTS && engineConnectionProblemOf(error) !== undefined) {
        await sleep(CLEANUP_RETRY_DELAY_MS);
        continue;
      }
      throw new Failure(cleanupFailure.what, {
        why:
          originalError instanceof Cancelled
            ? errorMessage(error)
            : `${errorMessage(originalError)}; ${errorMessage(error)}`,
        next: cleanupFailure.next,
        remedies: ['retry', 'showLog'],
        cause: error,
      });
    }
  }
}

/**
 * Marks a topology as complete, once the checks have passed. The marker is a file in the first node's volume because
 * labels cannot be changed after creation. On a Swarm, the first node of each machine has it, so that it can be read
 * while other machines do not respond.
 * @param containers of its nodes, the first one first
 */
export async function writeCompletionMarker(
  engine: Engine,
  containers: readonly Pick<ContainerFacts, 'id' | 'machine'>[],
): Promise<void> {
  const markerFile = { path: COMPLETION_MARKER_FILE, content: 'proven\n', ...SERVER_ONLY_FILE_ATTRIBUTES };
  for (const { id } of firstOnEachMachine(containers))
    await writeContainerFiles(engine, id, DATA_DIR, [markerFile]);
}
