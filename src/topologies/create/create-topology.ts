import { randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Engine } from '../../core/docker/engine';
import { connectionProblemOf } from '../../core/docker/engine-errors';
import { putFiles } from '../../core/docker/files/files';
import { createNetwork, createTopologyNetwork } from '../../core/docker/networks/networks';
import { createNetworkHolder } from '../../core/docker/networks/shared-network';
import { markTemporary } from '../../core/docker/records/temporary-marks';
import { LeaseLost } from '../../core/locks/lease';
import { takeWorkLease, type WorkLease } from '../../core/locks/work-lease';
import { ANNOUNCED_LOOPBACK } from '../../core/model/addresses/addresses';
import { subnetAddresses } from '../../core/model/addresses/subnets';
import { assertChecks } from '../../core/model/checks';
import { COMPLETION_MARKER_FILE, DATA_DIR } from '../../core/model/config/node-paths';
import { Cancelled, errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { supports } from '../../core/model/images/server-capabilities';
import { withUntestedVersionAdvice } from '../../core/model/images/untested-version';
import {
  LockLost,
  lockLostFailure,
  NEVER_ABORTED,
  type OperationContext,
} from '../../core/model/operation-context';
import { loginAs, type TopologySecrets } from '../../core/model/secrets';
import type { ContainerFacts } from '../../core/model/snapshot';
import { nodeCount, type Spec, sharesNetwork } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { specProblems } from '../../core/model/validate-spec';
import { withReachableClients } from '../../core/monitor/reachability';
import type { Provisioner, TopologyReader } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { type TopologyLabels, writeTopologyLabels } from '../../core/stored/labels';
import { createLoaderUser } from '../lockout/lockout';
import type { NodeHandle } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { removeByLabel } from '../removal/remove-topology';
import {
  assertImageSupportsTls,
  ensureImage,
  PRIVATE_FILE,
  readImageStartOptions,
  readServerVersion,
} from '../servers/inspect-image';
import { createAuthority, findExternalHosts } from '../tls/authority';
import { checkTopology } from '../verify/verify-topology';
import { checkSwarmNetwork } from './check-network';
import { chooseSharedPorts, releasePorts } from './choose-ports';
import { ServerExited, waitForServer } from './configure-replication';
import { configureServers } from './configure-servers';
import { type LaunchOptions, launchNodes } from './launch-nodes';
import { generateUserPasswords } from './new-secrets';
import { firstOnEachMachine } from './placement';
import { planTopology, type TopologyPlan, type TopologyPlanInput } from './plan-topology';
import { findRejectedLine } from './rejected-line';
import { canLockOut, endSeedLockout, planWithLockout } from './seed-lockout';

/** How long the readiness checks may take to pass once the nodes are connected. */
export const VERIFICATION_TIMEOUT_MS = 20_000;

/**
 * Other commands wait for a creation to renew its lease, unless the topology belongs to a run, so the interval is
 * short.
 */
const LEASE_RENEWAL_INTERVAL_MS = 500;

/** Loads the first data of a new topology. If it throws, the topology is removed. */
export type LoadData = (topologyId: string, operation: OperationContext) => Promise<void>;

/** Loading has left the servers unusable. The topology is created again, and its data is loaded by another method. */
export class CreationRestartNeeded extends Failure {}

/** The new nodes cannot be reached from here, although this machine seemed to be in the engine's networks. */
class ContainersUnreachable extends Error {
  constructor(readonly specForHostClients: Spec) {
    super('containers cannot be reached from here');
  }
}

export interface CreationOptions extends Pick<LaunchOptions, 'file' | 'temporary' | 'firstPublishedAs'> {
  /** The new topology's id. */
  readonly id?: string;
  /** The machines of a Swarm that get nodes; by default, all that respond. */
  readonly machines?: readonly string[] | undefined;
  /** Only starts the servers, for someone who connects them by hand. */
  readonly unconnected?: boolean;
  /** Gets the topology's id when its network exists, but no container yet. */
  readonly beforeLaunch?: (id: string) => Promise<void>;
  readonly loadData?: LoadData | undefined;
}

/**
 * Creates a topology: pulls the image, creates the network and the containers with their files, connects the nodes, and
 * checks that it is ready. On failure or cancellation everything that was created is removed again. A spec that does not
 * say where its clients run gets addresses that work on this machine, unless somebody else connects the nodes.
 * @throws Failure with the step, the node and the cause; Cancelled
 */
export async function createTopology(
  monitor: Provisioner,
  spec: Spec,
  secrets: TopologySecrets,
  operation: OperationContext,
  options: CreationOptions = {},
): Promise<{ id: string }> {
  let chosenSpec = options.unconnected ? spec : await withReachableClients(monitor, spec);
  for (let hasStartedOver = false; ;) {
    try {
      return await createOnce(monitor, chosenSpec, secrets, operation, options);
    } catch (error) {
      if (error instanceof ContainersUnreachable) chosenSpec = error.specForHostClients;
      else if (error instanceof CreationRestartNeeded && !hasStartedOver) hasStartedOver = true;
      else throw error;
      monitor.log.warn(`creating ${spec.name} again: ${errorMessage(error)}`);
    }
  }
}

async function createOnce(
  monitor: Provisioner,
  requestedSpec: Spec,
  givenSecrets: TopologySecrets,
  operation: OperationContext,
  {
    id = randomUUID(),
    machines,
    beforeLaunch,
    unconnected = false,
    loadData,
    ...launchOptions
  }: CreationOptions,
): Promise<{ id: string }> {
  const { file, temporary } = launchOptions;
  // A spec that was copied from another topology may say `seeded`, although no data is loaded into this one.
  const { seeded: _, ...unseeded } = requestedSpec;
  const spec: Spec = loadData ? { ...unseeded, seeded: true } : unseeded;
  const engine = await monitor.connect();
  const targetMachines = machines ?? engine.machines;
  assertValidSpec(monitor, targetMachines, spec);
  // A run has already fetched the image, for the container that holds its lease (topologies/temporary/run-lease.ts).
  if (!temporary) await ensureImage(engine, spec.image, operation);
  if (spec.tls) await assertImageSupportsTls(engine, spec.image, operation.signal);
  const externalHosts = findExternalHosts(engine, monitor.containerSettings());
  const secrets: TopologySecrets = {
    ...givenSecrets,
    ...(spec.auth === 'users' && { users: givenSecrets.users ?? generateUserPasswords() }),
    ...(spec.tls && { issuer: createAuthority({ id, name: spec.name }, monitor.now(), externalHosts) }),
  };
  const lease = await takeWorkLease(
    engine,
    id,
    monitor.log,
    temporary ? undefined : LEASE_RENEWAL_INTERVAL_MS,
  );
  const proveLock = async (): Promise<void> => {
    await operation.proveLock?.();
    await assertStillCreator(lease, id, spec.name);
  };
  monitor.beginCreating(id, secrets);
  const loader = loadData && canLockOut(spec) ? createLoaderUser() : undefined;
  monitor.credentials.overrideLogin(id, loader);
  const connections: NodeConnection[] = [];
  const containerSettings = monitor.containerSettings();
  let isVerified = false;
  try {
    const network = {
      labels: { topology: id, name: spec.name, file },
      encrypted: containerSettings.encryptNetwork,
    };
    if (temporary) await markTemporary(engine, network.labels);
    // The image is examined while the network is set up.
    const serverStart = readImageStartOptions(engine, spec.image, operation.signal);
    const launch = async (): Promise<NodeHandle[]> => {
      const layout = { spec, secrets, machines: targetMachines, unconnected };
      const plan = await createNetworkAndPlan(engine, layout, network, operation);
      await beforeLaunch?.(id);
      if (sharesNetwork(spec)) {
        const topology = { ...network.labels, machine: targetMachines[0] };
        const ports = await chooseSharedPorts(engine, plan.nodes);
        const { publishOn } = containerSettings;
        await createNetworkHolder(
          engine,
          { topology, image: spec.image, network: plan.network, ports, publishOn },
          operation.signal,
        );
      }
      const fullLaunchOptions = {
        ...launchOptions,
        ...(loader ? planWithLockout(plan, loader) : plan),
        loader,
        topologyId: id,
        start: serverStart,
        containers: containerSettings,
        addition: undefined,
        creator: lease.creator,
      };
      return launchNodes(engine, fullLaunchOptions, secrets, operation, connections);
    };
    const [nodes] = await allOrFirstError([launch(), serverStart]);
    await checkSwarmNetwork(engine, nodes, [], operation);
    await proveLock();
    if (unconnected) await settleAll(nodes.map((node) => waitForServer(node, operation.signal)));
    else {
      if (nodes.length > 1) operation.step(text('Connecting {0} nodes', nodes.length));
      await configureServers(engine, nodes, spec, loginAs(secrets, 'sentinel'), operation, monitor.log);
      operation.step(text('Checking that the topology is ready'));
      assertChecks(await checkTopology(spec, nodes, VERIFICATION_TIMEOUT_MS, operation.signal));
      const [firstNode] = nodes;
      const address = firstNode && { host: firstNode.address, port: firstNode.port };
      const reachableSpec = await withReachableClients(monitor, requestedSpec, address);
      if (reachableSpec !== requestedSpec) throw new ContainersUnreachable(reachableSpec);
    }
    const createdContainers = nodes.map(({ containerId: id, machine }) => ({ id, machine }));
    await proveLock();
    await loadData?.(id, { ...operation, proveLock });
    if (loader) await endSeedLockout(monitor, id, loader);
    // With loaded data, every node gets the mark.
    // Otherwise, removing the first node would remove the only evidence that the loading has finished.
    if (loadData) for (const node of createdContainers) await markComplete(engine, [node]);
    else await markComplete(engine, createdContainers);
    throwIfCancelled(operation.signal);
    isVerified = true;
    return { id };
  } catch (error) {
    operation.step(text('Cleaning up'));
    const remove = async (): Promise<void> => {
      await assertStillCreator(lease, id, spec.name);
      const removeAll = () => removeByLabel(engine, id);
      const needsPortsAgain =
        error instanceof ContainersUnreachable || error instanceof CreationRestartNeeded;
      await (needsPortsAgain ? releasePorts(engine, removeAll, NEVER_ABORTED) : removeAll());
    };
    await rollBackCreation(remove, error, {
      what: text('{0} was not created, and parts of it could not be removed', spec.name),
      next: text('When the engine responds again, remove the rest with {0}.', userAction('removeTopology')),
    });
    if (!(error instanceof ServerExited)) throw error;
    throw (
      findRejectedLine(error, spec) ??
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
 * @throws LockLost, Failure
 */
async function assertStillCreator(lease: WorkLease, id: string, name: string): Promise<void> {
  await lease.prove().catch((error: unknown) => {
    throw error instanceof LeaseLost ? lockLostFailure(id, name) : error;
  });
}

function assertValidSpec(monitor: TopologyReader, machines: readonly string[], spec: Spec): void {
  const usedNames = monitor.store.topologies.map((t) => t.name);
  const problem = specProblems(spec, usedNames, machines).find((p) => p.severity === 'error');
  if (problem) throw new Failure(text('{0} cannot be created', spec.name), { next: problem.what });
}

/** Creates the network, and the plan with addresses in it. */
async function createNetworkAndPlan(
  engine: Engine,
  layout: Pick<TopologyPlanInput, 'spec' | 'secrets' | 'machines' | 'unconnected'>,
  { labels, encrypted }: { readonly labels: TopologyLabels; readonly encrypted: boolean | undefined },
  operation: OperationContext,
): Promise<TopologyPlan> {
  const { spec } = layout;
  operation.step(text('Creating the network {0}', spec.name));
  const network = { name: spec.name, labels: writeTopologyLabels(labels), encrypted };
  const [addressAt, server] = await allOrFirstError([
    sharesNetwork(spec)
      ? createNetwork(engine, network).then(() => () => ANNOUNCED_LOOPBACK)
      : createTopologyNetwork(engine, network, operation.signal).then(({ subnet, gateway }) =>
          subnetAddresses(subnet, gateway),
        ),
    readServerVersion(engine, spec.image, operation.signal),
  ]);
  if (spec.auth === 'users' && !supports(server, 'fineGrainedAcl'))
    throw new Failure(text('{0} is too old for users with restricted rights', spec.image), {
      why: server.full,
      next: text('Choose an image with Redis 7.0 or later, or a password instead of users.'),
    });
  const addresses = Array.from({ length: nodeCount(spec) }, (_, i) => addressAt(i));
  const randomId = (): string => randomBytes(20).toString('hex');
  return planTopology({ ...layout, id: labels.topology, server, addresses, randomId });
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
      if (error instanceof LockLost) throw error;
      if (attempt < MAX_CLEANUP_ATTEMPTS && connectionProblemOf(error) !== undefined) {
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
 * Marks a topology as complete, once the checks have passed. The mark is a file in the first node's volume because
 * labels cannot be changed after creation. On a Swarm, the first node of each machine has it, so that it can be read
 * while other machines do not respond.
 * @param containers of its nodes, the first one first
 */
export async function markComplete(
  engine: Engine,
  containers: readonly Pick<ContainerFacts, 'id' | 'machine'>[],
): Promise<void> {
  const mark = { path: COMPLETION_MARKER_FILE, content: 'proven\n', ...PRIVATE_FILE };
  for (const { id } of firstOnEachMachine(containers)) await putFiles(engine, id, DATA_DIR, [mark]);
}
