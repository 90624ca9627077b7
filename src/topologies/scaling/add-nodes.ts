import { randomUUID } from 'node:crypto';
import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import type { Engine } from '../../core/docker/engine';
import { startServerContainer } from '../../core/docker/servers/start-server';
import { listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { takeWorkLease } from '../../core/locks/work-lease';
import { startupLines } from '../../core/model/config/server-settings';
import { Failure, nothingChangedFailure, throwIfCancelled } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl, Provisioner } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { LABEL } from '../../core/stored/labels';
import { checkSwarmNetwork } from '../create/check-network';
import { rollBackCreation } from '../create/create-topology';
import { connectToNewNode, launchNodes } from '../create/launch-nodes';
import { planNode } from '../create/plan-topology';
import { releaseHolds } from '../holds/release-holds';
import { nodeHandles } from '../nodes/node-handle';
import { wrapServerError } from '../nodes/server-errors';
import { readSettings } from '../nodes/server-settings';
import type { Task, Work } from '../nodes/task';
import { ensureImage, readImageStartOptions, readServerVersion } from '../servers/inspect-image';
import { imageIdOf, runningImage } from '../servers/running-image';
import { loadIssuer } from '../tls/topology-certificates';
import { allocateAddresses } from './allocate-addresses';
import { findTemplateMaster, joinNodes } from './join-nodes';
import { type AdditionPlan, type AdditionRequest, additionObstacle, planAddition } from './plan-addition';
import { mayHoldLastCopy } from './plan-removal';
import { forgetAndErase, listNodesOfAddition } from './remove-node';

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
  work: Work<Provisioner>,
  plan: AdditionPlan,
  { slotsFollow = false }: AdditionOptions = {},
): Promise<Text[]> {
  const { monitor, operation } = work;
  const engine = await monitor.connect();
  // New nodes copy the settings of their peers, which an interrupted restart may have left changed.
  await releaseHolds(work, plan.topologyId);
  const topology = await monitor.query(plan.topologyId);
  const obstacle = additionObstacle(topology, plan.request);
  if (obstacle) throw new Failure(text('No nodes can be added to {0} now: {1}', topology.name, obstacle));
  const masterId = plan.request.kind === 'replica' ? plan.request.of : undefined;
  const templateNode = findTemplateMaster(topology, masterId);
  const image = await imageOfPeer(engine, templateNode, plan.spec, operation.signal);
  await ensureImage(engine, image, operation);
  const addition = randomUUID();
  const connections: NodeConnection[] = [];
  let joinedContainerIds: string[] = [];
  let remarks: Text[];
  const lease = await takeWorkLease(engine, topology.id, monitor.log);
  monitor.beginAdding(addition);
  try {
    const secrets = {
      ...(await monitor.credentials.secretsOf(topology.id)),
      ...(topology.spec?.tls && { issuer: await loadIssuer(monitor, topology, operation.signal) }),
    };
    const inheritedLines = templateNode
      ? startupLines(await readSettings(await monitor.connectionTo(templateNode.id)))
      : [];
    const containers = monitor.containerSettings();
    const { spec, topologyId, newNodes: places } = plan;
    const server = await readServerVersion(engine, image, operation.signal);
    const start = await readImageStartOptions(engine, image, operation.signal);
    const nodeTimeoutMs = spec.shape === 'cluster' ? spec.nodeTimeoutMs : undefined;
    const configuredSpec = { ...spec, extraConfig: [...spec.extraConfig, ...inheritedLines] };
    const nodes = places.map((addressedNode) =>
      planNode(addressedNode, { id: topologyId, spec: configuredSpec, secrets, server }, nodeTimeoutMs),
    );
    const launch = { ...plan, image, nodes, start, containers, addition, creator: lease.creator };
    const newNodes = await launchNodes(engine, launch, secrets, operation, connections);
    const responding = topology.nodes.filter((node) => observedRole(node) !== undefined);
    await checkSwarmNetwork(
      engine,
      newNodes,
      await nodeHandles(monitor, { ...topology, nodes: responding }),
      operation,
    );
    await operation.proveLock?.();
    remarks = await joinNodes({ ...work, topology }, newNodes, plan.spec, {
      of: masterId,
      slotsFollow,
    });
    throwIfCancelled(operation.signal);
    joinedContainerIds = newNodes.map((m) => m.containerId);
  } catch (error) {
    operation.step(text('Cleaning up'));
    const silentOperation = { ...operation, signal: NEVER_ABORTED, step: () => {} };
    await rollBackCreation(
      () => eraseAddition({ monitor, topology, operation: silentOperation }, addition),
      error,
      {
        what: text('Adding nodes to {0} did not finish, and could not be fully rolled back', topology.name),
        next: text('Use {0} to remove the partly added nodes.', userAction('removeNode')),
      },
    );
    throw wrapServerError(text('No nodes were added to {0}', topology.name), error);
  } finally {
    for (const connection of connections) connection.close();
    monitor.endAdding(addition, joinedContainerIds);
    await lease.release();
    await monitor.relistAfterOperation();
  }
  await monitor.queryNodes(topology.id);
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
  const image = await runningImage(engine, requireContainer(peer).id, signal);
  const id = await imageIdOf(engine, image, signal);
  return id === undefined || id === (await imageIdOf(engine, spec.image, signal)) ? spec.image : image;
}

/**
 * Finishes an addition that was interrupted when its window closed or crashed: starts stopped nodes, joins and checks
 * them. Only possible if all containers were created; otherwise the addition can only be removed. May be repeated.
 * @param nodeId one of the added nodes
 * @throws Failure, Cancelled
 */
export async function finishAddition(work: Work<Provisioner>, nodeId: string): Promise<Text[]> {
  const { monitor, operation } = work;
  const engine = await monitor.connect();
  await monitor.relist();
  const joining = monitor.store.findJoining(nodeId);
  if (!joining) throw new Failure(text('This node no longer exists.'));
  const { addition, container, name, planned: plannedCount } = joining.node;
  const topology = (await monitor.queryNodes(joining.topology.id)) ?? joining.topology;
  const nodes = (topology.joining ?? []).filter((n) => n.addition === addition);
  // The labels of the new containers have the spec of the topology after the addition.
  const rows = await listTopologyContainers(engine);
  const spec = rows.find(({ facts }) => facts.id === container.id)?.labels?.spec;
  if (!spec) throw new Failure(text('The role of {0} is unknown', name));
  if (nodes.length < plannedCount)
    throw new Failure(
      text(
        'Adding nodes to {0} cannot be finished, because only {1} of {2} containers were created',
        topology.name,
        nodes.length,
        plannedCount,
      ),
      { next: text('Remove the partly added nodes, then add them again.') },
    );
  const connections: NodeConnection[] = [];
  let joinedContainerIds: string[] = [];
  let remarks: Text[];
  monitor.beginAdding(addition);
  try {
    const secrets = await monitor.credentials.secretsOf(topology.id);
    const authority = await monitor.credentials.caCertificateOf(topology.id);
    const newNodes = [];
    for (const node of nodes) {
      operation.step(text('Starting {0}', node.name));
      await startServerContainer(engine, node.container.id, operation.signal);
      newNodes.push(
        connectToNewNode(engine, { ...node, role: node.intended }, secrets, connections, authority),
      );
    }
    await operation.proveLock?.();
    remarks = await joinNodes({ ...work, topology }, newNodes, spec);
    joinedContainerIds = newNodes.map((m) => m.containerId);
  } catch (error) {
    throw wrapServerError(text('The new nodes could not join {0}', topology.name), error);
  } finally {
    for (const connection of connections) connection.close();
    monitor.endAdding(addition, joinedContainerIds);
    await monitor.relistAfterOperation();
  }
  await monitor.queryNodes(topology.id);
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
  const refusal = (why: Failure['what']) =>
    new Failure(text('No nodes can be added to {0} now: {1}', topology.name, why));
  const obstacle = additionObstacle(topology, request);
  if (obstacle) throw refusal(obstacle);
  const plan = planAddition(topology, request, await allocateAddresses(engine, topology, request));
  if (plan.kind === 'cannot') throw refusal(plan.why);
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
  const createdNodes = await listNodesOfAddition(await monitor.connect(), addition);
  const joinedNodes = monitor.store.get(topology.id)?.nodes ?? [];
  const joinedNode = joinedNodes.find(({ container }) =>
    createdNodes.some(({ containerId }) => containerId === container?.id),
  );
  if (joinedNode)
    throw nothingChangedFailure(
      text('{0} has finished joining the topology in the meantime', joinedNode.name),
    );
  await eraseAddition(task, addition);
}

async function eraseAddition(task: Task, addition: string): Promise<void> {
  const { monitor, topology, operation } = task;
  const engine = await monitor.connect();
  const createdNodes = await listNodesOfAddition(engine, addition);
  // A window that died while it created a node may have created only its volume.
  const orphanedVolumes = (await listTopologyVolumes(engine)).filter(
    ({ name, labels }) =>
      labels[LABEL.addition] === addition && !createdNodes.some(({ volume }) => volume === name),
  );
  if (orphanedVolumes.length > 0) await operation.proveLock?.();
  for (const { name } of orphanedVolumes) await removeVolume(engine, name);
  const currentTopology = (await monitor.queryNodes(topology.id)) ?? topology;
  const lastCopyNode = createdNodes.find(
    ({ role, port }) => role !== 'sentinel' && mayHoldLastCopy(currentTopology, port),
  );
  if (lastCopyNode)
    throw new Failure(text('{0} may have the only copy of the data of its master', lastCopyNode.name), {
      next: text(
        'Save this node’s data, or start its master if the master keeps its data on disk. Then remove {0}.',
        lastCopyNode.name,
      ),
    });
  if (createdNodes.length > 0) await forgetAndErase({ ...task, topology: currentTopology }, createdNodes);
}
