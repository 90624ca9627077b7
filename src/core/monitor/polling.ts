import { withReplicaDelays } from '../model/health/replica-progress';
import { shouldPoll, withViewsOfMasters } from '../model/poll-results/poll-results';
import type { NodeSnapshot, PollResult, TopologySnapshot } from '../model/snapshot';
import { masterNameOf } from '../model/spec';
import { requireContainer } from '../model/topology';
import { deepEqual } from '../model/util/deep-equal';
import type { NodeConnection } from '../redis/connection';
import { queryNode, type ServerKind } from '../redis/queries/query-node';
import { timeLimits } from '../time-limits';
import type { MonitorContext } from './monitor-context';

interface PollingOptions extends MonitorContext {
  readonly connectionTo: (nodeId: string) => NodeConnection | undefined;
  /** Time between rounds, ms. */
  readonly intervalMs: () => number;
  /** Called when a node no longer answers, after the store has been updated. */
  readonly onUnreachable?: (node: NodeSnapshot) => void;
}

/**
 * Polls the nodes of the topologies being viewed, once per round. A node is never queried twice at the same time, so
 * one that hangs delays no other. If nothing is being viewed, no node is polled.
 */
export class NodePoller {
  readonly #pendingQueries = new Map<string, Promise<void>>();
  readonly #appendOnlyByContainer = new Map<string, boolean>();
  #timer: NodeJS.Timeout | undefined;
  #disposed = false;

  constructor(private readonly options: PollingOptions) {}

  /** Starts a round now if anything is being viewed. */
  pollNow(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (!this.#disposed && this.options.viewers.hasAny) this.#runRound();
  }

  /**
   * Queries the nodes of these topologies now, whether or not they are being viewed, and waits for the results. If a
   * query is already in progress, the node is queried again afterwards, since the first result may reflect an earlier
   * state.
   */
  async queryNow(topologies: readonly TopologySnapshot[]): Promise<void> {
    const queryAgain = async (topology: TopologySnapshot, node: NodeSnapshot): Promise<void> => {
      await this.#pendingQueries.get(node.id);
      await this.#query(topology, node);
    };
    await Promise.all(
      topologies.flatMap((topology) => topology.nodes.map((node) => queryAgain(topology, node))),
    );
  }

  /**
   * Whether a container's server had an append-only file when it last answered, for servers that can no longer be
   * asked. Undefined if it never answered.
   */
  hadAppendOnlyFile(containerId: string): boolean | undefined {
    return this.#appendOnlyByContainer.get(containerId);
  }

  dispose(): void {
    this.#disposed = true;
    clearTimeout(this.#timer);
  }

  #runRound(): void {
    let nodeCount = 0;
    for (const topology of this.options.store.topologies) {
      if (!this.options.viewers.isViewing(topology.id)) continue;
      for (const node of topology.nodes) void this.#query(topology, node);
      nodeCount += topology.nodes.length;
    }
    this.#timer = setTimeout(() => this.pollNow(), pollIntervalMs(this.options.intervalMs(), nodeCount));
  }

  /** Queries a node unless a query is in progress. Resolves when it has answered. */
  #query(topology: TopologySnapshot, node: NodeSnapshot): Promise<void> {
    const pendingQuery = this.#pendingQueries.get(node.id);
    if (pendingQuery) return pendingQuery;
    const connection = shouldPoll(node.container) && this.options.connectionTo(node.id);
    if (!connection) return Promise.resolve();
    const query = queryNode(connection, serverKindOf(topology, node), this.options.now, timeLimits.poll)
      .then((pollResult) => this.#storePollResult(topology, node, pollResult))
      .finally(() => this.#pendingQueries.delete(node.id));
    this.#pendingQueries.set(node.id, query);
    return query;
  }

  /** Stores a poll result, provided that the queried container is still the node's and can still be reached. */
  #storePollResult(
    { id: topologyId, origin }: TopologySnapshot,
    queriedNode: NodeSnapshot,
    pollResult: PollResult,
  ): void {
    const node = this.options.store.get(topologyId)?.nodes.find((n) => n.id === queriedNode.id);
    if (
      this.#disposed ||
      !node ||
      node.container?.id !== requireContainer(queriedNode).id ||
      !shouldPoll(node.container)
    )
      return;
    if (pollResult.kind === 'data')
      this.#appendOnlyByContainer.set(requireContainer(node).id, pollResult.server.isAofEnabled);
    const mergedPollResult = mergeWithPreviousPollResult(pollResult, node.pollResult);
    this.options.store.updateNodes(topologyId, [
      { ...node, pollResult: withViewsOfMasters(mergedPollResult, node.monitoredMasterNames) },
    ]);
    // Discovery needs all masters of a sentinel.
    if (origin === 'discovered') this.options.discovery.onPollResult(node, mergedPollResult);
    if (mergedPollResult.kind === 'unreachable' && node.pollResult.kind !== 'unreachable')
      this.options.onUnreachable?.(node);
  }
}

/**
 * The time between two rounds, ms. A poll costs 1.2 to 1.8 ms of processor time, depending on the machine, so above
 * 50 nodes the interval grows with their number, to stay within a tenth of a core. It stops growing at 100 nodes, because
 * the charts need a sample every two seconds.
 */
export const pollIntervalMs = (intervalMs: number, nodeCount: number): number =>
  (intervalMs * Math.min(Math.max(nodeCount, 50), 100)) / 50;

/**
 * Reuses parts of the previous poll result: the time since when a node has been unreachable, its last reply, and its
 * view of the cluster as the same object if unchanged. Comparing or sending the poll results of 100 nodes then does not
 * require going through 100 views of 100 nodes each.
 */
export function mergeWithPreviousPollResult(pollResult: PollResult, previous: PollResult): PollResult {
  if (pollResult.kind === 'unreachable') {
    const { unanswered, ...rest } = pollResult;
    if (previous.kind !== 'unreachable')
      return unanswered && 'server' in previous
        ? { ...rest, unanswered: { ...unanswered, last: previous } }
        : pollResult;
    const { since } = previous;
    // A node that has refused us is not merely slow until it has answered again.
    if (!unanswered || !previous.unanswered) return { ...rest, since };
    const forMs = pollResult.since + unanswered.forMs - since;
    return { ...rest, since, unanswered: { ...previous.unanswered, forMs } };
  }
  if (pollResult.kind !== 'data' || previous.kind !== 'data') return pollResult;
  const { cluster } = previous;
  const pollResultWithDelays = withReplicaDelays(pollResult, previous);
  return cluster && deepEqual(pollResult.cluster, cluster)
    ? { ...pollResultWithDelays, cluster }
    : pollResultWithDelays;
}

function serverKindOf(topology: TopologySnapshot, node: NodeSnapshot): ServerKind {
  if (topology.origin === 'discovered') return { kind: 'unknown' };
  // In manual mode, the user may have typed any master name.
  if (topology.manualMode && node.intendedRole === 'sentinel') return { kind: 'unknown' };
  return node.intendedRole === 'sentinel'
    ? { kind: 'sentinel', masterNames: [topology.spec ? masterNameOf(topology.spec) : topology.name] }
    : { kind: 'data', cluster: topology.shape === 'cluster' };
}
