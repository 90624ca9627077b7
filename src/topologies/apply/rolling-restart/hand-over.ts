import type { Engine } from '../../../core/docker/engine';
import { putFiles, readFile } from '../../../core/docker/files/files';
import { assertChecks } from '../../../core/model/checks';
import { errorMessage, Failure } from '../../../core/model/failure';
import { sentinelViews } from '../../../core/model/health/node-health';
import { isPresent } from '../../../core/model/node-presence';
import { LockLost } from '../../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import {
  containerOf,
  dataNodes,
  isAt,
  masterOf,
  mastersOf,
  observedRole,
  offsetOf,
  sentinelNodes,
} from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import type { NodeControl, TopologyReader } from '../../../core/monitor/roles';
import { provePingsAnswered } from '../../failover/cluster-failover';
import { DROP_CLIENTS, nodeRef, RELEASE } from '../../failover/failover-plan';
import { failingOver, planFailover } from '../../failover/plan-failover';
import { runFailover } from '../../failover/run-failover';
import { saveConfigurations } from '../../failover/save-roles';
import { tellSentinels } from '../../failover/sentinel-failover';
import { makeMaster, redirect } from '../../failover/switch-roles';
import { connectNodes, nodeHandles, type Task, type Work } from '../../nodes/node-handle';
import { NotYet, waitUntil } from '../../nodes/wait';
import { serverFile } from '../../servers/node-config';
import { type NodeChange, unsettled } from './restart-plan';

/** A change on its way to the nodes of a topology. */
export interface Rollout<Monitor = NodeControl> extends Task<Monitor> {
  readonly change: NodeChange;
}

/** How long nodes may take to find each other while none of them transfers or loads data. ms */
export const SETTLED_MS = 60_000;

/** The limit that includes full synchronizations. ms */
const SYNCED_MS = 1_800_000;

/** Whether waiting for a node is pointless. */
const staysAway = (node: NodeSnapshot): boolean => !isPresent(node);

const isBusy = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'data'
    ? answer.server.loading || (answer.replication.role === 'replica' && answer.replication.syncInProgress)
    : answer.kind === 'unreachable' && answer.reason === 'loading';

/**
 * Waits until the topology can do without one of its nodes.
 * @param pending ids of the nodes that have yet to restart
 * @throws Failure, Cancelled
 */
export function settledTopology(
  monitor: TopologyReader,
  { id, name }: TopologySnapshot,
  pending: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<TopologySnapshot> {
  const what = text('{0} is not healthy enough for a rolling restart', name);
  const next = text('Use {0}, then apply the change again.', userAction('repair'));
  let busyAt = performance.now();
  const look = async (): Promise<TopologySnapshot | NotYet> => {
    const topology = await monitor.query(id, { relist: true });
    const why = unsettled(topology, pending);
    if (why === undefined) return topology;
    if (topology.nodes.some(isBusy)) busyAt = performance.now();
    if (topology.nodes.some(staysAway) || performance.now() - busyAt > SETTLED_MS)
      throw new Failure(what, { why, next, remedies: ['openDashboard'] });
    return new NotYet(why);
  };
  return waitUntil(what, look, { signal, timeoutMs: SYNCED_MS, everyMs: 100, next });
}

/**
 * Not empty while a master hands over. It tells our unfinished failover from roles that a user has arranged. It is
 * outside the volume, so it goes away with the container.
 */
const MARK = '.topology-handover';

const mark = (engine: Engine, node: NodeSnapshot, content: string): Promise<void> =>
  putFiles(engine, containerOf(node).id, '/', [serverFile(MARK, content)]);

/** The nodes whose failover was interrupted. A cluster finishes or abandons one by itself. @throws Failure */
export async function interruptedMasters(
  engine: Engine,
  topology: TopologySnapshot,
): Promise<NodeSnapshot[]> {
  const nodes = topology.shape === 'cluster' ? [] : dataNodes(topology);
  const marks = await Promise.all(nodes.map((node) => readFile(engine, containerOf(node).id, `/${MARK}`)));
  return nodes.filter((_, i) => marks[i]?.length);
}

/**
 * Fails a master over to a replica that has restarted.
 * @param vet runs while writes are paused and the replica has caught up; if it throws, the master stays
 * @returns what the user has to know about it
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
    assertChecks([await provePingsAnswered(pair, nodes, SETTLED_MS, operation.signal)]);
  }
  await mark(engine, master, to.name);
  const agreed = plan.kind === 'failover' ? plan : undefined;
  try {
    const outcome = await runFailover(monitor, topology.id, to.id, operation, agreed, { vet });
    await mark(engine, master, '');
    // Other remarks are about their versions, or about settings that were carried over or named before.
    return outcome.evictedKeys ? (outcome.remarks ?? []) : [];
  } catch (error) {
    if (error instanceof LockLost) throw error;
    const now = monitor.store.findNode(master.id);
    if (now && observedRole(now.node) === 'master') await mark(engine, master, '');
    const successor = now && masterOf(now.node, now.topology);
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
  const [old] = await interruptedMasters(engine, await monitor.query(topologyId, { relist: true }));
  if (!old) return;
  const what = text('Finishing the interrupted failover of {0}', old.name);
  operation.step(what);
  const topology = await waitUntil(
    what,
    async () => {
      const now = await monitor.query(topologyId, { relist: true });
      const away = now.nodes.find(staysAway);
      if (away)
        throw new Failure(text('{0} cannot be changed while {1} is not responding', now.name, away.name), {
          next: text('Use {0}, then try again.', userAction('startAll')),
        });
      const busy = now.nodes.find((node) => !observedRole(node))?.name ?? failingOver(now);
      if (busy !== undefined) return new NotYet(`${busy} is not ready`);
      return mastersOf(now).length > 1 ? new NotYet('several nodes are master') : now;
    },
    { signal: operation.signal, timeoutMs: SETTLED_MS, everyMs: 250 },
  );
  const resolve = await connectNodes({ ...work, topology });
  const data = dataNodes(topology);
  // The nodes may have been used or restarted since, so the old master is only preferred among equals.
  const [newest = old] = data.toSorted(
    (a, b) => offsetOf(b) - offsetOf(a) || Number(b.id === old.id) - Number(a.id === old.id),
  );
  const chosen = data.find(isMaster) ?? newest;
  const master = resolve(nodeRef(chosen));
  const replicas = data.filter(({ id }) => id !== chosen.id).map((node) => resolve(nodeRef(node)));
  if (!isMaster(chosen)) await makeMaster(master);
  for (const replica of replicas) await redirect(replica, master);
  if (sentinelViews(topology).some(({ view }) => !isAt(chosen, view.masterIp, view.masterPort))) {
    const sentinels = sentinelNodes(topology).map(nodeRef).map(resolve);
    assertChecks([await tellSentinels({ ...work, topology }, sentinels, master)]);
  }
  await resolve(nodeRef(old)).order(chosen.id === old.id ? [RELEASE] : [DROP_CLIENTS, RELEASE], 3000);
  await saveConfigurations([master, ...replicas], monitor.log);
  await mark(engine, old, '');
}

const isMaster = (node: NodeSnapshot): boolean => observedRole(node) === 'master';
