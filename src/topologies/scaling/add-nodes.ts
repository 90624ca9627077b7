import { randomUUID } from 'node:crypto';
import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import { startServer } from '../../core/docker/containers/start-server';
import type { Engine } from '../../core/docker/engine';
import { LABEL } from '../../core/docker/labels';
import { listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { beginWork } from '../../core/locks/work-lease';
import { startupLines } from '../../core/model/config/server-settings';
import { Failure, refusedWith, throwIfCancelled } from '../../core/model/failure';
import { NEVER, type OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { containerOf, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl, Provisioner } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { checkNetwork } from '../create/configure-servers';
import { undo } from '../create/create-topology';
import { connectTo, launchNodes } from '../create/launch-nodes';
import { planNode } from '../create/plan-topology';
import { explained, nodeHandles, type Task } from '../nodes/node-handle';
import { readSettings } from '../nodes/server-settings';
import { fetchImage, serverStartOf, serverVersionOf } from '../servers/inspect-image';
import { imageIdOf, runningImage } from '../servers/running-image';
import { releaseHolds } from '../start-stop/release-holds';
import { issuerOf } from '../tls/topology-certificates';
import { allocateAddresses } from './allocate-addresses';
import { join, modelMaster } from './join-nodes';
import { type AdditionPlan, type AdditionRequest, additionObstacle, planAddition } from './plan-addition';
import { mayBeAllThatIsLeft } from './plan-removal';
import { forgetAndErase, madeBy } from './remove-node';

interface AdditionOptions {
  /** The caller moves slots to a new shard, and then checks its search indexes: an atomic migration brings them along. */
  readonly slotsFollow?: boolean;
}

/**
 * Adds nodes to a topology: creates their containers, joins them to the existing nodes, and checks all of them
 * together. On failure or cancellation, the existing nodes forget the new ones, and everything that was created is
 * removed again.
 * @returns remarks on how the new nodes still differ from their peers
 * @throws Failure with the step, the node and the cause; Cancelled
 */
export async function addNodes(
  monitor: Provisioner,
  plan: AdditionPlan,
  operation: OperationContext,
  { slotsFollow = false }: AdditionOptions = {},
): Promise<Text[]> {
  const engine = await monitor.connect();
  // New nodes copy the settings of their peers, which an interrupted restart may have left changed.
  await releaseHolds({ monitor, operation }, plan.topologyId);
  const topology = await monitor.query(plan.topologyId);
  const obstacle = additionObstacle(topology, plan.request);
  if (obstacle) throw new Failure(text('No nodes can be added to {0} now: {1}', topology.name, obstacle));
  const of = plan.request.kind === 'replica' ? plan.request.of : undefined;
  const model = modelMaster(topology, of);
  const image = await imageOfPeer(engine, model, plan.spec, operation.signal);
  await fetchImage(engine, image, operation);
  const addition = randomUUID();
  const opened: NodeConnection[] = [];
  let joined: string[] = [];
  let remarks: Text[];
  const work = await beginWork(engine, topology.id, monitor.log);
  monitor.beginAdding(addition);
  try {
    const secrets = {
      ...(await monitor.credentials.secretsOf(topology.id)),
      ...(topology.spec?.tls && { issuer: await issuerOf(monitor, topology, operation.signal) }),
    };
    const inherited = model ? startupLines(await readSettings(await monitor.connectionTo(model.id))) : [];
    const containers = monitor.containerSettings();
    const { spec, topologyId, places } = plan;
    const server = await serverVersionOf(engine, image, operation.signal);
    const start = await serverStartOf(engine, image, operation.signal);
    const timeout = spec.shape === 'cluster' ? spec.nodeTimeoutMs : undefined;
    const configured = { ...spec, extraConfig: [...spec.extraConfig, ...inherited] };
    const nodes = places.map((p) =>
      planNode(p, { id: topologyId, spec: configured, secrets, server }, timeout),
    );
    const launch = { ...plan, image, nodes, start, containers, addition, creator: work.creator };
    const added = await launchNodes(engine, launch, secrets, operation, opened);
    const responding = topology.nodes.filter((node) => observedRole(node) !== undefined);
    await checkNetwork(
      engine,
      added,
      await nodeHandles(monitor, { ...topology, nodes: responding }),
      operation,
    );
    await operation.proveLock?.();
    remarks = await join({ monitor, topology, operation }, added, plan.spec, { of, slotsFollow });
    throwIfCancelled(operation.signal);
    joined = added.map((m) => m.containerId);
  } catch (error) {
    operation.step(text('Cleaning up'));
    const quietly = { ...operation, signal: NEVER, step: () => {} };
    await undo(() => eraseAddition({ monitor, topology, operation: quietly }, addition), error, {
      what: text('Adding nodes to {0} did not finish, and could not be fully rolled back', topology.name),
      next: text('Use {0} to remove the partly added nodes.', userAction('removeNode')),
    });
    throw explained(text('No nodes were added to {0}', topology.name), error);
  } finally {
    for (const connection of opened) connection.close();
    monitor.endAdding(addition, joined);
    await work.release();
    await monitor.relistAfterwards();
  }
  await monitor.askAll(topology.id);
  return remarks;
}

/** New nodes run what their peers run, which is not what the spec's tag means once a pull has moved it. */
async function imageOfPeer(
  engine: Engine,
  peer: NodeSnapshot | undefined,
  spec: Spec,
  signal: AbortSignal,
): Promise<string> {
  if (!peer) return spec.image;
  const image = await runningImage(engine, containerOf(peer).id, signal);
  const id = await imageIdOf(engine, image, signal);
  return id === undefined || id === (await imageIdOf(engine, spec.image, signal)) ? spec.image : image;
}

/**
 * Finishes an addition that was interrupted when its window closed or crashed: starts stopped nodes, joins and checks
 * them. Only possible if all containers were created; otherwise the addition can only be removed. May be repeated.
 * @param nodeId one of the added nodes
 * @throws Failure, Cancelled
 */
export async function finishAddition(
  monitor: Provisioner,
  nodeId: string,
  operation: OperationContext,
): Promise<Text[]> {
  const engine = await monitor.connect();
  await monitor.relist();
  const found = monitor.store.findJoining(nodeId);
  if (!found) throw new Failure(text('This node no longer exists.'));
  const { addition, container, name, planned } = found.node;
  const topology = (await monitor.askAll(found.topology.id)) ?? found.topology;
  const nodes = (topology.joining ?? []).filter((n) => n.addition === addition);
  // The labels of the new containers have the spec of the topology after the addition.
  const rows = await listTopologyContainers(engine);
  const spec = rows.find(({ facts }) => facts.id === container.id)?.labels?.spec;
  if (!spec) throw new Failure(text('The role of {0} is unknown', name));
  if (nodes.length < planned)
    throw new Failure(
      text(
        'Adding nodes to {0} cannot be finished, because only {1} of {2} containers were created',
        topology.name,
        nodes.length,
        planned,
      ),
      { next: text('Remove the partly added nodes, then add them again.') },
    );
  const opened: NodeConnection[] = [];
  let joined: string[] = [];
  let remarks: Text[];
  monitor.beginAdding(addition);
  try {
    const secrets = await monitor.credentials.secretsOf(topology.id);
    const authority = await monitor.credentials.authorityOf(topology.id);
    const added = [];
    for (const n of nodes) {
      operation.step(text('Starting {0}', n.name));
      await startServer(engine, n.container.id, operation.signal);
      added.push(connectTo(engine, { ...n, role: n.intended }, secrets, opened, authority));
    }
    await operation.proveLock?.();
    remarks = await join({ monitor, topology, operation }, added, spec);
    joined = added.map((m) => m.containerId);
  } catch (error) {
    throw explained(text('The new nodes could not join {0}', topology.name), error);
  } finally {
    for (const connection of opened) connection.close();
    monitor.endAdding(addition, joined);
    await monitor.relistAfterwards();
  }
  await monitor.askAll(topology.id);
  return remarks;
}

/** Plans an addition with ports and addresses that are currently free. Changes nothing. @throws Failure */
export async function prepareAddition(
  monitor: NodeControl,
  topologyId: string,
  request: AdditionRequest,
): Promise<AdditionPlan> {
  const engine = await monitor.connect();
  const topology = await monitor.query(topologyId);
  const refuse = (why: Failure['what']) =>
    new Failure(text('No nodes can be added to {0} now: {1}', topology.name, why));
  const obstacle = additionObstacle(topology, request);
  if (obstacle) throw refuse(obstacle);
  const plan = planAddition(topology, request, await allocateAddresses(engine, topology, request));
  if (plan.kind === 'cannot') throw refuse(plan.why);
  return plan;
}

/**
 * Removes the nodes of an unfinished addition. May be repeated.
 * @throws Failure, also if another window has finished it or if one of its nodes may have the only copy of some data;
 *   Cancelled
 */
export async function removeAddition(task: Task, addition: string): Promise<void> {
  const { monitor, topology } = task;
  await monitor.relist();
  const made = await madeBy(await monitor.connect(), addition);
  const members = monitor.store.get(topology.id)?.nodes ?? [];
  const member = members.find(({ container }) =>
    made.some(({ containerId }) => containerId === container?.id),
  );
  if (member) throw refusedWith(text('{0} has finished joining the topology in the meantime', member.name));
  await eraseAddition(task, addition);
}

async function eraseAddition(task: Task, addition: string): Promise<void> {
  const { monitor, topology, operation } = task;
  const engine = await monitor.connect();
  const made = await madeBy(engine, addition);
  // A window that died while it created a node may have created only its volume.
  const bare = (await listTopologyVolumes(engine)).filter(
    ({ name, labels }) => labels[LABEL.addition] === addition && !made.some(({ volume }) => volume === name),
  );
  if (bare.length > 0) await operation.proveLock?.();
  for (const { name } of bare) await removeVolume(engine, name);
  const now = (await monitor.askAll(topology.id)) ?? topology;
  const keeper = made.find(({ role, port }) => role !== 'sentinel' && mayBeAllThatIsLeft(now, port));
  if (keeper)
    throw new Failure(text('{0} may have the only copy of the data of its master', keeper.name), {
      next: text(
        'Save this node’s data, or start its master if the master keeps its data on disk. Then remove {0}.',
        keeper.name,
      ),
    });
  if (made.length > 0) await forgetAndErase({ ...task, topology: now }, made);
}
