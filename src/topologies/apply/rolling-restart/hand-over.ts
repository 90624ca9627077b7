import type { Engine } from '../../../core/docker/engine';
import { putFiles, readContainerFile } from '../../../core/docker/files/files';
import { assertChecks } from '../../../core/model/checks';
import { errorMessage, Failure } from '../../../core/model/failure';
import { allSentinelViews } from '../../../core/model/health/node-health';
import { LockLost } from '../../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import {
  dataNodes,
  isNodeAt,
  masterOf,
  mastersOf,
  observedRole,
  replicationOffsetOf,
  requireContainer,
  sentinelNodes,
} from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import { verifyPingsAnswered } from '../../failover/cluster-failover';
import { nodeRef } from '../../failover/failover-plan';
import { planFailover } from '../../failover/plan-failover';
import { runFailover } from '../../failover/run-failover';
import { saveConfigurations } from '../../failover/save-roles';
import { redirectSentinels } from '../../failover/sentinel-failover';
import { makeMaster, redirectReplica } from '../../failover/switch-roles';
import { DROP_CLIENTS_COMMAND } from '../../nodes/commands';
import { connectFailoverNodes, nodeHandles } from '../../nodes/node-handle';
import { UNPAUSE_COMMAND } from '../../nodes/pause-commands';
import { findFailingOverSentinel } from '../../nodes/shard-roles';
import type { Task, Work } from '../../nodes/task';
import { NotYet, waitUntil } from '../../nodes/wait';
import { serverFile } from '../../servers/node-config';
import { isAbsent, SETTLE_TIMEOUT_MS } from './rollout';

/**
 * A file that is not empty while a master hands over. It tells our unfinished failover from roles that a user has
 * arranged. It is outside the volume, so it goes away with the container.
 */
const HANDOVER_MARK_FILE = '.topology-handover';

const writeHandoverMark = (engine: Engine, node: NodeSnapshot, content: string): Promise<void> =>
  putFiles(engine, requireContainer(node).id, '/', [serverFile(HANDOVER_MARK_FILE, content)]);

/** The nodes whose failover was interrupted. A cluster finishes or abandons one by itself. @throws Failure */
export async function findInterruptedMasters(
  engine: Engine,
  topology: TopologySnapshot,
): Promise<NodeSnapshot[]> {
  const nodes = topology.shape === 'cluster' ? [] : dataNodes(topology);
  const marks = await Promise.all(
    nodes.map((node) => readContainerFile(engine, requireContainer(node).id, `/${HANDOVER_MARK_FILE}`)),
  );
  return nodes.filter((_, i) => marks[i]?.length);
}

/**
 * Fails a master over to a replica that has restarted.
 * @param vet runs while writes are paused and the replica has caught up; if it throws, the master stays
 * @returns remarks on the failover
 * @throws Failure, Cancelled
 */
export async function handOver(
  task: Task,
  { node: master, to }: { readonly node: NodeSnapshot; readonly to: NodeSnapshot },
  vet: () => Promise<void>,
): Promise<readonly Text[]> {
  const { monitor, topology, operation } = task;
  const engine = await monitor.connect();
  const plan = planFailover(topology, to.id);
  if (topology.shape === 'cluster') {
    const nodes = await nodeHandles(monitor, topology);
    const pair = nodes.filter(({ name }) => name === master.name || name === to.name);
    assertChecks([await verifyPingsAnswered(pair, nodes, SETTLE_TIMEOUT_MS, operation.signal)]);
  }
  await writeHandoverMark(engine, master, to.name);
  const agreedPlan = plan.kind === 'failover' ? plan : undefined;
  try {
    const outcome = await runFailover(monitor, topology.id, to.id, operation, agreedPlan, { vet });
    await writeHandoverMark(engine, master, '');
    // Other remarks are about their versions, or about settings that were carried over or named before.
    return outcome.evictedKeys ? (outcome.remarks ?? []) : [];
  } catch (error) {
    if (error instanceof LockLost) throw error;
    const current = monitor.store.findNode(master.id);
    if (current && observedRole(current.node) === 'master') await writeHandoverMark(engine, master, '');
    const successor = current && masterOf(current.node, current.topology);
    if (!(error instanceof Failure) || successor?.id !== to.id || observedRole(successor) !== 'master')
      throw error;
    // If the old master needs a full sync, it may be unable to read it until it has restarted.
    monitor.log.warn(`${to.name} is master, but: ${errorMessage(error)}`);
    await finishHandOver(task, topology.id);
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
export async function finishHandOver(work: Work, topologyId: string): Promise<void> {
  const { monitor, operation } = work;
  const engine = await monitor.connect();
  const [oldMaster] = await findInterruptedMasters(engine, await monitor.query(topologyId, { relist: true }));
  if (!oldMaster) return;
  const what = text('Finishing the interrupted failover of {0}', oldMaster.name);
  operation.step(what);
  const topology = await waitUntil(
    what,
    async () => {
      const current = await monitor.query(topologyId, { relist: true });
      const absentNode = current.nodes.find(isAbsent);
      if (absentNode)
        throw new Failure(
          text('{0} cannot be changed while {1} is not responding', current.name, absentNode.name),
          {
            next: text('Use {0}, then try again.', userAction('startAll')),
          },
        );
      const busyName =
        current.nodes.find((node) => !observedRole(node))?.name ?? findFailingOverSentinel(current);
      if (busyName !== undefined) return new NotYet(`${busyName} is not ready`);
      return mastersOf(current).length > 1 ? new NotYet('several nodes are master') : current;
    },
    { signal: operation.signal, timeoutMs: SETTLE_TIMEOUT_MS, everyMs: 250 },
  );
  const handleOf = await connectFailoverNodes({ ...work, topology });
  const candidates = dataNodes(topology);
  // The nodes may have been used or restarted since, so the old master is only preferred among equals.
  const [newest = oldMaster] = candidates.toSorted(
    (a, b) =>
      replicationOffsetOf(b) - replicationOffsetOf(a) ||
      Number(b.id === oldMaster.id) - Number(a.id === oldMaster.id),
  );
  const chosen = candidates.find(isMaster) ?? newest;
  const master = handleOf(nodeRef(chosen));
  const replicas = candidates.filter(({ id }) => id !== chosen.id).map((node) => handleOf(nodeRef(node)));
  if (!isMaster(chosen)) await makeMaster(master);
  for (const replica of replicas) await redirectReplica(replica, master);
  if (allSentinelViews(topology).some(({ view }) => !isNodeAt(chosen, view.masterIp, view.masterPort))) {
    const sentinels = sentinelNodes(topology).map(nodeRef).map(handleOf);
    assertChecks([await redirectSentinels({ ...work, topology }, sentinels, master)]);
  }
  await handleOf(nodeRef(oldMaster)).sendUnderLock(
    chosen.id === oldMaster.id ? [UNPAUSE_COMMAND] : [DROP_CLIENTS_COMMAND, UNPAUSE_COMMAND],
    3000,
  );
  await saveConfigurations([master, ...replicas], monitor.log);
  await writeHandoverMark(engine, oldMaster, '');
}

const isMaster = (node: NodeSnapshot): boolean => observedRole(node) === 'master';
