import { errorMessage } from '../../core/model/failure';
import { isRunningOrPaused } from '../../core/model/node-presence';
import type { InfoFields } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';
import { cancelableDelay } from '../../core/wait';
import { nodeIdsInSameContainers, shardsContainingNodes } from '../newest-copy/find-shards';
import { readNodeInfo } from '../nodes/node-state';
import type { OperationScope } from '../nodes/operation-scope';
import { isServerRequestError } from '../nodes/server-errors';
import { awaitAllThenThrow, waitWithProgress } from '../nodes/wait';
import { DATA_LOAD_TIMEOUT_MS } from '../servers/temporary-server';

/** A replica tries to connect once a second, and an attempt at the address of a stopped container takes three. */
const CONNECT_TIMEOUT_MS = 10_000;

const NO_REPLY_TIMEOUT_MS = 60_000;

/** The waits of a restart for the replicas that it has cut off from their masters. */
export interface ReplicaRejoinWaiter {
  /**
   * A replica that is stopped in the middle of a synchronization leaves files that nothing vouches for, so they would have
   * to be loaded and compared. And it cannot stand in for a master that restarts next.
   * @throws Failure, Cancelled
   */
  waitBeforeRestart(nodeId: string): Promise<void>;
  /** Other operations refuse to work beside a replica that is still loading. @throws Failure, Cancelled */
  waitAfterRestarts(): Promise<void>;
}

/**
 * A replica that has no link already is not waited for, because the restart may be meant to fix that.
 * @throws Failure
 */
export async function createReplicaRejoinWaiter(
  scope: OperationScope,
  nodeIds: readonly string[],
): Promise<ReplicaRejoinWaiter> {
  const { monitor } = scope;
  const isChosen = ({ id }: NodeSnapshot): boolean => nodeIds.includes(id);
  const shards: { readonly ids: string[]; readonly healthyNodes: NodeSnapshot[] }[] = [];
  for (const { id, nodes, manualMode: manual } of monitor.store.topologies) {
    // In manual mode, the user wants to see what the servers do by themselves.
    if (manual || !nodes.some(isChosen)) continue;
    const affectedIds = nodeIdsInSameContainers(monitor, nodes.filter(isChosen));
    for (const { nodes: shardNodes } of shardsContainingNodes(
      await monitor.queryNodesOrThrow(id),
      affectedIds,
    )) {
      const hasMaster = shardNodes.some((node) => observedRole(node) === 'master');
      const healthyNodes = shardNodes.filter(
        (node) => isMasterOrLinkedReplica(node) || (hasMaster && isChosen(node) && !isRunningOrPaused(node)),
      );
      shards.push({ ids: shardNodes.map((node) => node.id), healthyNodes });
    }
  }
  const interruptedNodes = new Set<NodeSnapshot>();
  const wait = async (nodes: readonly NodeSnapshot[], nextToStopId?: string): Promise<void> => {
    await awaitAllThenThrow(nodes.map((node) => waitForRejoin(scope, node, node.id === nextToStopId)));
  };
  return {
    async waitBeforeRestart(nodeId) {
      const healthyNodes = shards.find(({ ids }) => ids.includes(nodeId))?.healthyNodes ?? [];
      const currentNode = monitor.store.findNode(nodeId)?.node;
      const isReplica = currentNode !== undefined && observedRole(currentNode) === 'replica';
      const affectedNodes = healthyNodes.filter(({ id }) => !isReplica || id === nodeId);
      await wait(
        affectedNodes.filter(
          (node) => interruptedNodes.has(node) && (node.id !== nodeId || isRunningOrPaused(node)),
        ),
        nodeId,
      );
      for (const node of affectedNodes) interruptedNodes.add(node);
    },
    waitAfterRestarts: () => wait([...interruptedNodes]),
  };
}

/**
 * A master that restarts makes its replicas synchronize. If a whole topology restarts, its masters come first, so that this
 * happens while the next ones restart. Any other order than the topology's own is the user's choice.
 */
export function sortForRestart({ store }: TopologyReader, nodeIds: readonly string[]): string[] {
  const masters = store.topologies
    .filter(({ nodes }) => nodes.every(({ id }, i) => nodeIds[i] === id))
    .flatMap(({ nodes }) => nodes.flatMap((node) => (observedRole(node) === 'master' ? node.id : [])));
  return nodeIds.toSorted((a, b) => Number(masters.includes(b)) - Number(masters.includes(a)));
}

const isMasterOrLinkedReplica = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'data' &&
  (pollResult.replication.role === 'master' || pollResult.replication.linkStatus === 'up');

/** Gives up on a replica that makes no progress. The checks that follow, and `status`, deal with that. */
function waitForRejoin(scope: OperationScope, node: NodeSnapshot, isNextToStop: boolean): Promise<void> {
  const { monitor } = scope;
  const { reportStep: step, signal } = scope.operation;
  return waitWithProgress(step, text('Waiting for {0} to rejoin', node.name), async (reportCause) => {
    const startedAt = performance.now();
    for (let lastBusyAt = startedAt; ; await cancelableDelay(50, signal)) {
      let why: string | undefined;
      let timeoutMs = CONNECT_TIMEOUT_MS;
      try {
        const info = await readNodeInfo(monitor, node);
        why = describeBackgroundActivity(info, isNextToStop);
        if (why !== undefined) lastBusyAt = performance.now();
        else if (info.get('master_link_status') === 'down') why = 'master_link_status:down';
        else return;
      } catch (error) {
        if (!isServerRequestError(error)) throw error;
        why = errorMessage(error);
        // A server is silent while it drops its old data, or loads one large key.
        timeoutMs = (await monitor.readExitReason(node)) === undefined ? NO_REPLY_TIMEOUT_MS : 0;
      }
      reportCause(why);
      if (performance.now() - lastBusyAt > timeoutMs || performance.now() - startedAt > DATA_LOAD_TIMEOUT_MS)
        return monitor.log.warn(`${node.name} has not rejoined: ${why}`);
    }
  });
}

/** After a synchronization, a server refuses to exit until it has written its append-only file. */
function describeBackgroundActivity(info: InfoFields, isNextToStop: boolean): string | undefined {
  const rewriteFields = isNextToStop && info.get('role') === 'slave' ? ['aof_rewrite_in_progress'] : [];
  const field = ['loading', 'master_sync_in_progress', ...rewriteFields].find(
    (name) => info.get(name) === '1',
  );
  return field && `${field}:1`;
}
