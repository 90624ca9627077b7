import type { Engine } from '../../../core/docker/engine';
import { readContainerFile, writeContainerFiles } from '../../../core/docker/files/files';
import { assertChecksPassed } from '../../../core/model/checks';
import { errorMessage, Failure } from '../../../core/model/failure';
import { allSentinelViews } from '../../../core/model/health/node-health';
import { LockLostFailure } from '../../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import {
  dataNodes,
  isNodeAtAddress,
  masterOf,
  mastersOf,
  observedRole,
  replicationOffsetOf,
  requireContainer,
  sentinelNodes,
} from '../../../core/model/topology';
import { userActionTitle } from '../../../core/model/user-actions';
import { verifyBusPingsAnswered } from '../../failover/cluster-failover';
import { toNodeRef } from '../../failover/failover-plan';
import { planFailover } from '../../failover/plan-failover';
import { runFailover } from '../../failover/run-failover';
import { rewriteNodeConfigs } from '../../failover/save-roles';
import { redirectSentinels } from '../../failover/sentinel-failover';
import { promoteToMaster, redirectReplica } from '../../failover/switch-roles';
import { KILL_NORMAL_CLIENTS_COMMAND } from '../../nodes/commands';
import { createFailoverNodeResolver, createNodeHandles } from '../../nodes/node-handle';
import type { OperationScope, TopologyOperationScope } from '../../nodes/operation-scope';
import { CLIENT_UNPAUSE_COMMAND } from '../../nodes/pause-commands';
import { findFailingOverSentinel } from '../../nodes/shard-roles';
import { ConditionNotMet, waitUntil } from '../../nodes/wait';
import { serverOwnedTarFile } from '../../servers/node-config';
import { isStoppedOrDisconnected, STABILIZATION_TIMEOUT_MS } from './rolling-restart-scope';

/**
 * A file that is not empty while a master hands over. It tells our unfinished failover from roles that a user has
 * arranged. It is outside the volume, so it goes away with the container.
 */
const FAILOVER_MARKER_FILE = '.topology-handover';

const writeFailoverMarker = (engine: Engine, node: NodeSnapshot, content: string): Promise<void> =>
  writeContainerFiles(engine, requireContainer(node).id, '/', [
    serverOwnedTarFile(FAILOVER_MARKER_FILE, content),
  ]);

/** The nodes whose failover was interrupted. A cluster finishes or abandons one by itself. @throws Failure */
export async function findNodesWithInterruptedFailover(
  engine: Engine,
  topology: TopologySnapshot,
): Promise<NodeSnapshot[]> {
  const nodes = topology.shape === 'cluster' ? [] : dataNodes(topology);
  const markers = await Promise.all(
    nodes.map((node) => readContainerFile(engine, requireContainer(node).id, `/${FAILOVER_MARKER_FILE}`)),
  );
  return nodes.filter((_, i) => markers[i]?.length);
}

/**
 * Fails a master over to a replica that has restarted.
 * @param verifySuccessor runs while writes are paused and the replica has caught up; if it throws, the master stays
 * @returns remarks on the failover
 * @throws Failure, Cancelled
 */
export async function failOverForRestart(
  topologyScope: TopologyOperationScope,
  { node: master, to }: { readonly node: NodeSnapshot; readonly to: NodeSnapshot },
  verifySuccessor: () => Promise<void>,
): Promise<readonly Text[]> {
  const { monitor, topology, operation } = topologyScope;
  const engine = await monitor.connect();
  const plan = planFailover(topology, to.id);
  if (topology.shape === 'cluster') {
    const nodes = await createNodeHandles(monitor, topology);
    const masterAndSuccessor = nodes.filter(({ name }) => name === master.name || name === to.name);
    assertChecksPassed([
      await verifyBusPingsAnswered(masterAndSuccessor, nodes, STABILIZATION_TIMEOUT_MS, operation.signal),
    ]);
  }
  await writeFailoverMarker(engine, master, to.name);
  const agreedPlan = plan.kind === 'failover' ? plan : undefined;
  try {
    const outcome = await runFailover({ monitor, operation }, topology.id, to.id, agreedPlan, {
      checkBeforeSwitch: verifySuccessor,
    });
    await writeFailoverMarker(engine, master, '');
    // Other remarks are about their versions, or about settings that were carried over or named before.
    return outcome.evictedKeys ? (outcome.remarks ?? []) : [];
  } catch (error) {
    if (error instanceof LockLostFailure) throw error;
    const masterLocation = monitor.store.findNode(master.id);
    if (masterLocation && observedRole(masterLocation.node) === 'master')
      await writeFailoverMarker(engine, master, '');
    const successor = masterLocation && masterOf(masterLocation.node, masterLocation.topology);
    if (!(error instanceof Failure) || successor?.id !== to.id || observedRole(successor) !== 'master')
      throw error;
    // If the old master needs a full sync, it may be unable to read it until it has restarted.
    monitor.log.warn(`${to.name} is master, but: ${errorMessage(error)}`);
    await finishInterruptedFailover(topologyScope, topology.id);
    return [
      text(
        '{0} became master, but a check during the failover failed at first: {1}',
        to.name,
        error.why ?? error.what,
      ),
    ];
  }
}

/**
 * After an interrupted failover, makes all nodes and sentinels agree on one master. The old master is demoted before the
 * new one is promoted, so there is at most one. If there is none, the old one still has every write.
 * @throws Failure, Cancelled, and connection errors
 */
export async function finishInterruptedFailover(scope: OperationScope, topologyId: string): Promise<void> {
  const { monitor, operation } = scope;
  const engine = await monitor.connect();
  const [oldMaster] = await findNodesWithInterruptedFailover(
    engine,
    await monitor.queryNodesOrThrow(topologyId, { relist: true }),
  );
  if (!oldMaster) return;
  const what = text('Finishing the interrupted failover of {0}', oldMaster.name);
  operation.reportStep(what);
  const topology = await waitUntil(
    what,
    async () => {
      const currentTopology = await monitor.queryNodesOrThrow(topologyId, { relist: true });
      const absentNode = currentTopology.nodes.find(isStoppedOrDisconnected);
      if (absentNode)
        throw new Failure(
          text('{0} cannot be changed while {1} is not responding', currentTopology.name, absentNode.name),
          {
            next: text('Use {0}, then try again.', userActionTitle('startAll')),
          },
        );
      const busyName =
        currentTopology.nodes.find((node) => !observedRole(node))?.name ??
        findFailingOverSentinel(currentTopology);
      if (busyName !== undefined) return new ConditionNotMet(`${busyName} is not ready`);
      return mastersOf(currentTopology).length > 1
        ? new ConditionNotMet('several nodes are master')
        : currentTopology;
    },
    { signal: operation.signal, timeoutMs: STABILIZATION_TIMEOUT_MS, pollIntervalMs: 250 },
  );
  const handleOf = await createFailoverNodeResolver({ ...scope, topology });
  const candidates = dataNodes(topology);
  // The nodes may have been used or restarted since, so the old master is only preferred among equals.
  const [mostUpToDateNode = oldMaster] = candidates.toSorted(
    (a, b) =>
      replicationOffsetOf(b) - replicationOffsetOf(a) ||
      Number(b.id === oldMaster.id) - Number(a.id === oldMaster.id),
  );
  const chosenMaster = candidates.find(isMaster) ?? mostUpToDateNode;
  const master = handleOf(toNodeRef(chosenMaster));
  const replicas = candidates
    .filter(({ id }) => id !== chosenMaster.id)
    .map((node) => handleOf(toNodeRef(node)));
  if (!isMaster(chosenMaster)) await promoteToMaster(master);
  for (const replica of replicas) await redirectReplica(replica, master);
  if (
    allSentinelViews(topology).some(
      ({ view }) => !isNodeAtAddress(chosenMaster, view.masterIp, view.masterPort),
    )
  ) {
    const sentinels = sentinelNodes(topology).map(toNodeRef).map(handleOf);
    assertChecksPassed([await redirectSentinels({ ...scope, topology }, sentinels, master)]);
  }
  await handleOf(toNodeRef(oldMaster)).sendUnderLock(
    chosenMaster.id === oldMaster.id
      ? [CLIENT_UNPAUSE_COMMAND]
      : [KILL_NORMAL_CLIENTS_COMMAND, CLIENT_UNPAUSE_COMMAND],
    3000,
  );
  await rewriteNodeConfigs([master, ...replicas], monitor.log);
  await writeFailoverMarker(engine, oldMaster, '');
}

const isMaster = (node: NodeSnapshot): boolean => observedRole(node) === 'master';
