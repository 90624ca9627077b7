import { randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Engine } from '../../core/docker/engine';
import { engineTrouble } from '../../core/docker/engine-errors';
import { putFiles } from '../../core/docker/files/files';
import { type TopologyLabels, writeTopologyLabels } from '../../core/docker/labels';
import { createNetwork, createTopologyNetwork } from '../../core/docker/networks/networks';
import { createHolder } from '../../core/docker/networks/shared-network';
import { markTemporary } from '../../core/docker/records/temporary-marks';
import { LeaseLost } from '../../core/locks/lease';
import { beginWork, type WorkLease } from '../../core/locks/work-lease';
import { HOST_NAME, hostAddresses } from '../../core/model/addresses/addresses';
import { assertChecks } from '../../core/model/checks';
import { knowsRules } from '../../core/model/config/acl';
import { COMPLETE_MARK, DATA_DIR } from '../../core/model/config/node-paths';
import { Cancelled, errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { onUntestedVersion } from '../../core/model/images/official-images';
import { LockLost, NEVER, type OperationContext, takenOver } from '../../core/model/operation-context';
import { loginAs, type Secrets } from '../../core/model/secrets';
import type { ContainerFacts } from '../../core/model/snapshot';
import { nodeCount, type Spec, sharesNetwork } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { specProblems } from '../../core/model/validate-spec';
import { withReachableClients } from '../../core/monitor/reachability';
import type { Provisioner, TopologyReader } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { newLoader } from '../backup/lockout/lockout';
import type { NodeHandle } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { removeByLabel } from '../removal/remove-topology';
import {
  assertTls,
  fetchImage,
  PRIVATE_FILE,
  serverStartOf,
  serverVersionOf,
} from '../servers/inspect-image';
import { newAuthority, reachedAt } from '../tls/authority';
import { checkTopology } from '../verify/verify-topology';
import { releasePorts, sharedPorts } from './choose-ports';
import { ServerEnded, waitForServer } from './configure-replication';
import { checkNetwork, configureServers } from './configure-servers';
import { type LaunchOptions, launchNodes } from './launch-nodes';
import { newUsers } from './new-secrets';
import { firstOnEachMachine } from './placement';
import { type Plan, type PlanInput, planTopology } from './plan-topology';
import { rejectedLine } from './rejected-line';
import { admitAfterSeed, canLockOut, lockedPlan } from './seed-lockout';

/** How long the readiness checks may take to pass once the nodes are connected, in ms. */
export const PROOF_MS = 20_000;

/** Other commands wait for a sign of life from a creation, unless it is a run's, so it gives one often. ms */
const RENEW_MS = 500;

/** Loads the first data of a new topology. If it throws, the topology is removed. */
export type LoadData = (topologyId: string, operation: OperationContext) => Promise<void>;

/** Loading has left the servers unusable, and will take another way on new ones. */
export class StartOver extends Failure {}

/** The new nodes cannot be reached from here, although this machine seemed to be in the engine's networks. */
class NotReached extends Error {
  constructor(readonly forHost: Spec) {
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
  secrets: Secrets,
  operation: OperationContext,
  options: CreationOptions = {},
): Promise<{ id: string }> {
  let chosen = options.unconnected ? spec : await withReachableClients(monitor, spec);
  for (let hasStartedOver = false; ;) {
    try {
      return await createOnce(monitor, chosen, secrets, operation, options);
    } catch (error) {
      if (error instanceof NotReached) chosen = error.forHost;
      else if (error instanceof StartOver && !hasStartedOver) hasStartedOver = true;
      else throw error;
      monitor.log.warn(`creating ${spec.name} again: ${errorMessage(error)}`);
    }
  }
}

async function createOnce(
  monitor: Provisioner,
  wanted: Spec,
  given: Secrets,
  operation: OperationContext,
  { id = randomUUID(), machines, beforeLaunch, unconnected = false, loadData, ...forLaunch }: CreationOptions,
): Promise<{ id: string }> {
  const { file, temporary } = forLaunch;
  // A spec that was copied from another topology may say `seeded`, although no data is loaded into this one.
  const { seeded: _, ...unseeded } = wanted;
  const spec: Spec = loadData ? { ...unseeded, seeded: true } : unseeded;
  const engine = await monitor.connect();
  const places = machines ?? engine.machines;
  refuseBadSpec(monitor, places, spec);
  // A run has already fetched the image, for the container that holds its lease (core/locks/run-lease.ts).
  if (!temporary) await fetchImage(engine, spec.image, operation);
  if (spec.tls) await assertTls(engine, spec.image, operation.signal);
  const outside = reachedAt(engine, monitor.containerSettings());
  const secrets: Secrets = {
    ...given,
    ...(spec.auth === 'users' && { users: given.users ?? newUsers() }),
    ...(spec.tls && { issuer: newAuthority({ id, name: spec.name }, monitor.now(), outside) }),
  };
  const work = await beginWork(engine, id, monitor.log, temporary ? undefined : RENEW_MS);
  const proveLock = async (): Promise<void> => {
    await operation.proveLock?.();
    await proveCreator(work, id, spec.name);
  };
  monitor.beginMaking(id, secrets);
  const loader = loadData && canLockOut(spec) ? newLoader() : undefined;
  monitor.credentials.logInAs(id, loader);
  const connections: NodeConnection[] = [];
  const containers = monitor.containerSettings();
  let proven = false;
  try {
    const network = { labels: { topology: id, name: spec.name, file }, encrypted: containers.encryptNetwork };
    if (temporary) await markTemporary(engine, network.labels);
    // The image is examined while the network is set up.
    const start = serverStartOf(engine, spec.image, operation.signal);
    const launch = async (): Promise<NodeHandle[]> => {
      const layout = { spec, secrets, machines: places, unconnected };
      const plan = await prepare(engine, layout, network, operation);
      await beforeLaunch?.(id);
      if (sharesNetwork(spec)) {
        const topology = { ...network.labels, machine: places[0] };
        const ports = await sharedPorts(engine, plan.nodes);
        const { publishOn } = containers;
        await createHolder(
          engine,
          { topology, image: spec.image, network: plan.network, ports, publishOn },
          operation.signal,
        );
      }
      const launching = {
        ...forLaunch,
        ...(loader ? lockedPlan(plan, loader) : plan),
        loader,
        topologyId: id,
        start,
        containers,
        addition: undefined,
        creator: work.creator,
      };
      return launchNodes(engine, launching, secrets, operation, connections);
    };
    const [nodes] = await allOrFirstError([launch(), start]);
    await checkNetwork(engine, nodes, [], operation);
    await proveLock();
    if (unconnected) await settleAll(nodes.map((node) => waitForServer(node, operation.signal)));
    else {
      if (nodes.length > 1) operation.step(text('Connecting {0} nodes', nodes.length));
      await configureServers(engine, nodes, spec, loginAs(secrets, 'sentinel'), operation, monitor.log);
      operation.step(text('Checking that the topology is ready'));
      assertChecks(await checkTopology(spec, nodes, PROOF_MS, operation.signal));
      const [first] = nodes;
      const address = first && { host: first.address, port: first.port };
      const reached = await withReachableClients(monitor, wanted, address);
      if (reached !== wanted) throw new NotReached(reached);
    }
    const made = nodes.map(({ containerId: id, machine }) => ({ id, machine }));
    await proveLock();
    await loadData?.(id, { ...operation, proveLock });
    if (loader) await admitAfterSeed(monitor, id, loader);
    // With loaded data, every node gets the mark.
    // Otherwise, removing the first node would remove the only evidence that the loading has finished.
    if (loadData) for (const node of made) await markComplete(engine, [node]);
    else await markComplete(engine, made);
    throwIfCancelled(operation.signal);
    proven = true;
    return { id };
  } catch (error) {
    operation.step(text('Cleaning up'));
    const remove = async (): Promise<void> => {
      await proveCreator(work, id, spec.name);
      const removeAll = () => removeByLabel(engine, id);
      const needsPortsAgain = error instanceof NotReached || error instanceof StartOver;
      await (needsPortsAgain ? releasePorts(engine, removeAll, NEVER) : removeAll());
    };
    await undo(remove, error, {
      what: text('{0} was not created, and parts of it could not be removed', spec.name),
      next: text('When the engine responds again, remove the rest with {0}.', userAction('removeTopology')),
    });
    if (!(error instanceof ServerEnded)) throw error;
    throw (
      rejectedLine(error, spec) ??
      onUntestedVersion(error, spec.image, await serverVersionOf(engine, spec.image, NEVER))
    );
  } finally {
    for (const connection of connections) connection.close();
    monitor.credentials.logInAs(id, undefined);
    await work.release();
    monitor.endMaking(id, proven);
    await monitor.relistAfterwards();
  }
}

/** While this process stood still, another may have finished the topology and stored data in it. @throws LockLost, Failure */
async function proveCreator(work: WorkLease, id: string, name: string): Promise<void> {
  await work.prove().catch((error: unknown) => {
    throw error instanceof LeaseLost ? takenOver(id, name) : error;
  });
}

function refuseBadSpec(monitor: TopologyReader, machines: readonly string[], spec: Spec): void {
  const taken = monitor.store.topologies.map((t) => t.name);
  const problem = specProblems(spec, taken, machines).find((p) => p.severity === 'error');
  if (problem) throw new Failure(text('{0} cannot be created', spec.name), { next: problem.what });
}

/** Creates the network, and the plan with addresses in it. */
async function prepare(
  engine: Engine,
  layout: Pick<PlanInput, 'spec' | 'secrets' | 'machines' | 'unconnected'>,
  { labels, encrypted }: { readonly labels: TopologyLabels; readonly encrypted: boolean | undefined },
  operation: OperationContext,
): Promise<Plan> {
  const { spec } = layout;
  operation.step(text('Creating the network {0}', spec.name));
  const network = { name: spec.name, labels: writeTopologyLabels(labels), encrypted };
  const [address, server] = await allOrFirstError([
    sharesNetwork(spec)
      ? createNetwork(engine, network).then(() => () => HOST_NAME)
      : createTopologyNetwork(engine, network, operation.signal).then(({ subnet, gateway }) =>
          hostAddresses(subnet, gateway),
        ),
    serverVersionOf(engine, spec.image, operation.signal),
  ]);
  if (spec.auth === 'users' && !knowsRules(server))
    throw new Failure(text('{0} is too old for users with restricted rights', spec.image), {
      why: server.full,
      next: text('Choose an image with Redis 7.0 or later, or a password instead of users.'),
    });
  const addresses = Array.from({ length: nodeCount(spec) }, (_, i) => address(i));
  const randomId = (): string => randomBytes(20).toString('hex');
  return planTopology({ ...layout, id: labels.topology, server, addresses, randomId });
}

/** Waits for both, so that nothing is still being created when the cleanup begins. */
async function allOrFirstError<A, B>(both: [Promise<A>, Promise<B>]): Promise<[A, B]> {
  await Promise.allSettled(both);
  return Promise.all(both);
}

/** Cleanup is retried this often, at this interval in ms: an engine that went away may come back. */
const ATTEMPTS = 10;

const PAUSE_MS = 2000;

/**
 * Removes what an operation has created so far, even if the engine is briefly unavailable.
 * @param first why the operation is undone
 * @param otherwise the failure if the cleanup fails too: what is left, and how to remove it later
 * @throws Failure with both causes
 */
export async function undo(
  remove: () => Promise<void>,
  first: unknown,
  otherwise: { readonly what: Text; readonly next: Text },
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await remove();
      return;
    } catch (error) {
      if (error instanceof LockLost) throw error;
      if (attempt < ATTEMPTS && engineTrouble(error) !== undefined) {
        await sleep(PAUSE_MS);
        continue;
      }
      throw new Failure(otherwise.what, {
        why:
          first instanceof Cancelled ? errorMessage(error) : `${errorMessage(first)}; ${errorMessage(error)}`,
        next: otherwise.next,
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
  const mark = { path: COMPLETE_MARK, content: 'proven\n', ...PRIVATE_FILE };
  for (const { id } of firstOnEachMachine(containers)) await putFiles(engine, id, DATA_DIR, [mark]);
}
