import { errorMessage } from '../../core/model/failure';
import { isUp } from '../../core/model/node-presence';
import type { Info } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { TopologyReader } from '../../core/monitor/roles';
import { rest } from '../../core/wait';
import { isServerTrouble, type Work } from '../nodes/node-handle';
import { readInfo } from '../nodes/node-state';
import { reportingWait, settleAll } from '../nodes/wait';
import { LOADED_MS } from '../servers/temporary-server';
import { shardsOf, withNeighbors } from './newest-copy/find-shards';

/** A replica tries to connect once a second, and an attempt at the address of a stopped container takes three. In ms. */
const CONNECTED_MS = 10_000;

const SILENT_MS = 60_000;

/** The waits of a restart for the replicas that it has cut off from their masters. */
export interface ReplicaWaits {
  /**
   * A replica that is stopped in the middle of a synchronization leaves files that nothing vouches for, so they would have
   * to be loaded and compared. And it cannot stand in for a master that restarts next.
   * @throws Failure, Cancelled
   */
  before(nodeId: string): Promise<void>;
  /** Other operations refuse to work beside a replica that is still loading. @throws Failure, Cancelled */
  atEnd(): Promise<void>;
}

/** A replica that has no link already is not waited for: a restart may be meant to cure that. @throws Failure */
export async function replicaWaits(work: Work, nodeIds: readonly string[]): Promise<ReplicaWaits> {
  const { monitor } = work;
  const isChosen = ({ id }: NodeSnapshot): boolean => nodeIds.includes(id);
  const shards: { readonly ids: string[]; readonly working: NodeSnapshot[] }[] = [];
  for (const { id, nodes, exercise } of monitor.store.topologies) {
    // An exercise is about what the servers do by themselves.
    if (exercise || !nodes.some(isChosen)) continue;
    const affected = withNeighbors(monitor, nodes.filter(isChosen));
    for (const { nodes: all } of shardsOf(await monitor.query(id), affected)) {
      const hasMaster = all.some((node) => observedRole(node) === 'master');
      const working = all.filter((node) => isWorking(node) || (hasMaster && isChosen(node) && !isUp(node)));
      shards.push({ ids: all.map((node) => node.id), working });
    }
  }
  const disturbed = new Set<NodeSnapshot>();
  const wait = async (nodes: readonly NodeSnapshot[], stopsNext?: string): Promise<void> => {
    await settleAll(nodes.map((node) => awaitLink(work, node, node.id === stopsNext)));
  };
  return {
    async before(nodeId) {
      const working = shards.find(({ ids }) => ids.includes(nodeId))?.working ?? [];
      const now = monitor.store.findNode(nodeId)?.node;
      const isReplica = now !== undefined && observedRole(now) === 'replica';
      const affected = working.filter(({ id }) => !isReplica || id === nodeId);
      await wait(
        affected.filter((node) => disturbed.has(node) && (node.id !== nodeId || isUp(node))),
        nodeId,
      );
      for (const node of affected) disturbed.add(node);
    },
    atEnd: () => wait([...disturbed]),
  };
}

/**
 * A master that restarts makes its replicas synchronize. If a whole topology restarts, its masters come first, so that this
 * happens while the next ones restart. Any other order than the topology's own is the user's choice.
 */
export function restartOrder({ store }: TopologyReader, nodeIds: readonly string[]): string[] {
  const masters = store.topologies
    .filter(({ nodes }) => nodes.every(({ id }, i) => nodeIds[i] === id))
    .flatMap(({ nodes }) => nodes.flatMap((node) => (observedRole(node) === 'master' ? node.id : [])));
  return nodeIds.toSorted((a, b) => Number(masters.includes(b)) - Number(masters.includes(a)));
}

const isWorking = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'data' && (answer.replication.role === 'master' || answer.replication.link === 'up');

/** Gives up on a replica that makes no progress. The checks that follow, and `status`, deal with that. */
function awaitLink(work: Work, node: NodeSnapshot, stopsNext: boolean): Promise<void> {
  const { monitor } = work;
  const { step, signal } = work.operation;
  return reportingWait(step, text('Waiting for {0} to rejoin', node.name), async (because) => {
    const start = performance.now();
    for (let busyAt = start; ; await rest(50, signal)) {
      let why: string | undefined;
      let patienceMs = CONNECTED_MS;
      try {
        const info = await readInfo(monitor, node);
        why = workIn(info, stopsNext);
        if (why !== undefined) busyAt = performance.now();
        else if (info.get('master_link_status') === 'down') why = 'master_link_status:down';
        else return;
      } catch (error) {
        if (!isServerTrouble(error)) throw error;
        why = errorMessage(error);
        // A server is silent while it drops its old data, or loads one large key.
        patienceMs = (await monitor.postMortem(node)) === undefined ? SILENT_MS : 0;
      }
      because(why);
      if (performance.now() - busyAt > patienceMs || performance.now() - start > LOADED_MS)
        return monitor.log.warn(`${node.name} has not rejoined: ${why}`);
    }
  });
}

/** After a synchronization, a server refuses to exit until it has written its append-only file. */
function workIn(info: Info, stopsNext: boolean): string | undefined {
  const rewrites = stopsNext && info.get('role') === 'slave' ? ['aof_rewrite_in_progress'] : [];
  const field = ['loading', 'master_sync_in_progress', ...rewrites].find((name) => info.get(name) === '1');
  return field && `${field}:1`;
}
