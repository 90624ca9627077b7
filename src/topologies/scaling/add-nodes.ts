import { randomUUID } from 'node:crypto';
import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import { withAdviceForAutomaticPorts } from '../../core/docker/containers/port-holders';
import type { Engine } from '../../core/docker/engine';
import { startServerContainer } from '../../core/docker/servers/start-server';
import { listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { takeOperationLease } from '../../core/locks/operation-lease';
import { startupOnlyConfigLines } from '../../core/model/config/server-settings';
import { Failure, nothingChangedFailure, throwIfCancelled } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { NodeProvisioner, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { LABEL } from '../../core/stored/labels';
import { checkSwarmNetwork } from '../create/check-network';
import { rollBackCreation } from '../create/create-topology';
import { connectToNewNode, launchNodes } from '../create/launch-nodes';
import { planNode } from '../create/plan-topology';
import { createNodeHandles } from '../nodes/node-handle';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import { wrapServerError } from '../nodes/server-errors';
import { readServerSettings } from '../nodes/server-settings';
import { releasePromotionBlocks } from '../promotion-blocks/release-promotion-blocks';
import { ensureImage, readImageStartOptions, readServerVersion } from '../servers/inspect-image';
import { imageIdOf, readContainerImageName } from '../servers/running-image';
import { loadCertificateIssuer } from '../tls/topology-certificates';
import { allocateNewNodeAddresses } from './allocate-addresses';
import { findMasterToCopySettingsFrom, joinNewNodes } from './join-nodes';
import {
  type NodeAdditionPlan,
  type NodeAdditionRequest,
  planAddition,
  whyCannotAddNodes,
} from './plan-addition';
import { mayHaveLastDataCopy } from './plan-removal';
import { forgetAndRemoveNodes, listNodesOfAddition } from './remove-node';

interface AdditionOptions {
  /** The caller moves slots to a new shard, and then checks its search indexes: an atomic migration brings them along. */
  readonly willReceiveSlots?: boolean;
}

/**
 * Adds nodes to a topology: creates their containers, joins them to the existing nodes, and checks all of them
 * together. On failure or cancellation, the existing nodes forget the new ones, and everything that was created is
 * removed again.
 * @returns remarks on how the new nodes still differ from their peers
 * @throws Failure with the step, the node and the cause; Cancelled
 */
export async function addNodes(
  scope: OperationScope<NodeProvisioner>,
  plan: NodeAdditionPlan,
  { willReceiveSlots = false }: AdditionOptions = {},
): Promise<Text[]> {
  const { monitor, operation } = scope;
  const engine = await monitor.connect();
  // New nodes copy the settings of their peers, which an interrupted restart may have left changed.
  await releasePromotionBlocks(scope, plan.topologyId);
  const topology = await monitor.queryNodesOrThrow(plan.topologyId);
  const obstacle = whyCannotAddNodes(topology, plan.request);
  if (obstacle) throw new Failure(text('No nodes can be added to {0} now: {1}', topology.name, obstacle));
  const masterId = plan.request.kind === 'replica' ? plan.request.masterId : undefined;
  const settingsSourceNode = findMasterToCopySettingsFrom(topology, masterId);
  const image = await imageOfPeer(engine, settingsSourceNode, plan.spec, operation.signal);
  await ensureImage(engine, image, operation);
  const additionId = randomUUID();
  const connections: NodeConnection[] = [];
  let joinedContainerIds: string[] = [];
  let remarks: Text[];
  const lease = await takeOperationLease(engine, topology.id, monitor.log);
  monitor.beginAdding(additionId);
  try {
    const secrets = {
      ...(await monitor.credentials.secretsOf(topology.id)),
      ...(topology.spec?.tls && {
        certificateIssuer: await loadCertificateIssuer(monitor, topology, operation.signal),
      }),
    };
    const inheritedLines = settingsSourceNode
      ? startupOnlyConfigLines(await readServerSettings(await monitor.connectionTo(settingsSourceNode.id)))
      : [];
    const containerSettings = monitor.containerSettings();
    const { spec, topologyId, newNodes: addressedNodes } = plan;
    const server = await readServerVersion(engine, image, operation.signal);
    const imageStartOptions = await readImageStartOptions(engine, image, operation.signal);
    const nodeTimeoutMs = spec.shape === 'cluster' ? spec.nodeTimeoutMs : undefined;
    const configuredSpec = { ...spec, extraConfig: [...spec.extraConfig, ...inheritedLines] };
    const nodes = addressedNodes.map((addressedNode) =>
      planNode(
        addressedNode,
        { id: topologyId, spec: configuredSpec, secrets, serverVersion: server },
        nodeTimeoutMs,
      ),
    );
    const launchOptions = {
      ...plan,
      image,
      nodes,
      start: imageStartOptions,
      containerSettings,
      additionId,
      creatorLease: lease.creator,
    };
    const newNodes = await launchNodes(engine, launchOptions, secrets, operation, connections);
    const respondingNodes = topology.nodes.filter((node) => observedRole(node) !== undefined);
    await checkSwarmNetwork(
      engine,
      newNodes,
      await createNodeHandles(monitor, { ...topology, nodes: respondingNodes }),
      operation,
    );
    await operation.assertLockHeld?.();
    remarks = await joinNewNodes({ ...scope, topology }, newNodes, plan.spec, {
      of: masterId,
      slotsFollow: willReceiveSlots,
    });
    throwIfCancelled(operation.signal);
    joinedContainerIds = newNodes.map((m) => m.containerId);
  } catch (error) {
    operation.reportStep(text('Cleaning up'));
    const silentOperation = { ...operation, signal: NEVER_ABORTED, reportStep: () => {} };
    await rollBackCreation(
      () => removeNodesOfAddition({ monitor, topology, operation: silentOperation }, additionId),
      error,
      {
        what: text('Adding nodes to {0} did not finish, and could not be fully rolled back', topology.name),
        next: text('Use {0} to remove the partly added nodes.', userActionTitle('removeNode')),
      },
    );
    if (error instanceof Failure) throw withAdviceForAutomaticPorts(error);
    throw wrapServerError(text('No nodes were added to {0}', topology.name), error);
  } finally {
    for (const connection of connections) connection.close();
    monitor.endAdding(additionId, joinedContainerIds);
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
  const image = await readContainerImageName(engine, requireContainer(peer).id, signal);
  const id = await imageIdOf(engine, image, signal);
  return id === undefined || id === (await imageIdOf(engine, spec.image, signal)) ? spec.image : image;
}

/**
 * Finishes an addition that was interrupted when its window closed or crashed: starts stopped nodes, joins and checks
 * them. Only possible if all containers were created; otherwise the addition can only be removed. May be repeated.
 * @param nodeId one of the added nodes
 * @throws Failure, Cancelled
 */
export async function finishInterruptedAddition(
  scope: OperationScope<NodeProvisioner>,
  nodeId: string,
): Promise<Text[]> {
  const { monitor, operation } = scope;
  const engine = await monitor.connect();
  await monitor.relistTopologies();
  const joiningEntry = monitor.store.findJoiningNode(nodeId);
  if (!joiningEntry) throw new Failure(text('This node no longer exists.'));
  const { additionId: addition, container, name, plannedNodeCount: plannedCount } = joiningEntry.node;
  const topology = (await monitor.queryNodes(joiningEntry.topology.id)) ?? joiningEntry.topology;
  const nodes = (topology.joiningNodes ?? []).filter((n) => n.additionId === addition);
  // The labels of the new containers have the spec of the topology after the addition.
  const rows = await listTopologyContainers(engine);
  const spec = rows.find(({ facts }) => facts.id === container.id)?.nodeLabels?.spec;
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
    const caCertificate = await monitor.credentials.caCertificateOf(topology.id);
    const newNodes = [];
    for (const node of nodes) {
      operation.reportStep(text('Starting {0}', node.name));
      await startServerContainer(engine, node.container.id, operation.signal);
      newNodes.push(
        connectToNewNode(engine, { ...node, role: node.intendedRole }, secrets, connections, caCertificate),
      );
    }
    await operation.assertLockHeld?.();
    remarks = await joinNewNodes({ ...scope, topology }, newNodes, spec);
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
export async function prepareNodeAddition(
  monitor: ServerAndContainerAccess,
  topologyId: string,
  request: NodeAdditionRequest,
): Promise<NodeAdditionPlan> {
  const engine = await monitor.connect();
  const topology = await monitor.queryNodesOrThrow(topologyId);
  const cannotAddFailure = (why: Failure['what']) =>
    new Failure(text('No nodes can be added to {0} now: {1}', topology.name, why));
  const obstacle = whyCannotAddNodes(topology, request);
  if (obstacle) throw cannotAddFailure(obstacle);
  const plan = planAddition(topology, request, await allocateNewNodeAddresses(engine, topology, request));
  if (plan.kind === 'cannot') throw cannotAddFailure(plan.why);
  return plan;
}

/**
 * Removes the nodes of an unfinished addition. May be repeated.
 * @throws Failure, also if another window has finished it or if one of its nodes may have the only copy of some data;
 *   Cancelled
 */
export async function removeUnfinishedAddition(
  topologyScope: TopologyOperationScope,
  additionId: string,
): Promise<void> {
  const { monitor, topology } = topologyScope;
  await monitor.relistTopologies();
  const createdNodes = await listNodesOfAddition(await monitor.connect(), additionId);
  const joinedNodes = monitor.store.get(topology.id)?.nodes ?? [];
  const joinedNode = joinedNodes.find(({ container }) =>
    createdNodes.some(({ containerId }) => containerId === container?.id),
  );
  if (joinedNode)
    throw nothingChangedFailure(
      text('{0} has finished joining the topology in the meantime', joinedNode.name),
    );
  await removeNodesOfAddition(topologyScope, additionId);
}

async function removeNodesOfAddition(
  topologyScope: TopologyOperationScope,
  additionId: string,
): Promise<void> {
  const { monitor, topology, operation } = topologyScope;
  const engine = await monitor.connect();
  const createdNodes = await listNodesOfAddition(engine, additionId);
  // A window that died while it created a node may have created only its volume.
  const orphanedVolumes = (await listTopologyVolumes(engine)).filter(
    ({ name, labels }) =>
      labels[LABEL.addition] === additionId && !createdNodes.some(({ volume }) => volume === name),
  );
  if (orphanedVolumes.length > 0) await operation.assertLockHeld?.();
  for (const { name } of orphanedVolumes) await removeVolume(engine, name);
  const currentTopology = (await monitor.queryNodes(topology.id)) ?? topology;
  const lastCopyNode = createdNodes.find(
    ({ role, port }) => role !== 'sentinel' && mayHaveLastDataCopy(currentTopology, port),
  );
  if (lastCopyNode)
    throw new Failure(text('{0} may have the only copy of the data of its master', lastCopyNode.name), {
      next: text(
        'Save this node’s data, or start its master if the master keeps its data on disk. Then remove {0}.',
        lastCopyNode.name,
      ),
    });
  if (createdNodes.length > 0)
    await forgetAndRemoveNodes({ ...topologyScope, topology: currentTopology }, createdNodes);
}
