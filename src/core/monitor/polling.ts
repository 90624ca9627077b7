import { isAsked, ownViews } from '../model/answers/node-answers';
import { withReplicaDelays } from '../model/health/replica-progress';
import type { Answer, NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { masterNameOf } from '../model/spec';
import { containerOf } from '../model/topology';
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
  readonly onSilence?: (node: NodeSnapshot) => void;
}

/**
 * Polls the nodes of the topologies being viewed, once per round. A node is never queried twice at the same time, so
 * one that hangs delays no other. If nothing is being viewed, no node is polled.
 */
export class Polling {
  readonly #outstanding = new Map<string, Promise<void>>();
  readonly #appendOnly = new Map<string, boolean>();
  #timer: NodeJS.Timeout | undefined;
  #disposed = false;

  constructor(private readonly options: PollingOptions) {}

  /** Starts a round now if anything is being viewed. */
  kick(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (!this.#disposed && this.options.viewers.areAny) this.#round();
  }

  /**
   * Queries the nodes of these topologies now, whether or not they are being viewed, and waits for their answers. If a query is
   * already in progress, the node is queried again afterwards, since the first answer may reflect an earlier state.
   */
  async askNow(topologies: readonly TopologySnapshot[]): Promise<void> {
    const askAnew = async (topology: TopologySnapshot, node: NodeSnapshot): Promise<void> => {
      await this.#outstanding.get(node.id);
      await this.#ask(topology, node);
    };
    await Promise.all(
      topologies.flatMap((topology) => topology.nodes.map((node) => askAnew(topology, node))),
    );
  }

  /**
   * Whether a container's server had an append-only file when it last answered, for servers that can no longer be
   * asked. Undefined if it never answered.
   */
  hadAppendOnlyFile(containerId: string): boolean | undefined {
    return this.#appendOnly.get(containerId);
  }

  dispose(): void {
    this.#disposed = true;
    clearTimeout(this.#timer);
  }

  #round(): void {
    let nodes = 0;
    for (const topology of this.options.store.topologies) {
      if (!this.options.viewers.see(topology.id)) continue;
      for (const node of topology.nodes) void this.#ask(topology, node);
      nodes += topology.nodes.length;
    }
    this.#timer = setTimeout(() => this.kick(), roundMs(this.options.intervalMs(), nodes));
  }

  /** Queries a node unless a query is in progress. Resolves when it has answered. */
  #ask(topology: TopologySnapshot, node: NodeSnapshot): Promise<void> {
    const asking = this.#outstanding.get(node.id);
    if (asking) return asking;
    const connection = isAsked(node.container) && this.options.connectionTo(node.id);
    if (!connection) return Promise.resolve();
    const asked = queryNode(connection, kindOf(topology, node), this.options.now, timeLimits.poll)
      .then((answer) => this.#take(topology, node, answer))
      .finally(() => this.#outstanding.delete(node.id));
    this.#outstanding.set(node.id, asked);
    return asked;
  }

  /** Stores an answer, provided that the queried container is still the node's and can still be reached. */
  #take({ id: topologyId, origin }: TopologySnapshot, asked: NodeSnapshot, answer: Answer): void {
    const node = this.options.store.get(topologyId)?.nodes.find((n) => n.id === asked.id);
    if (this.#disposed || !node || node.container?.id !== containerOf(asked).id || !isAsked(node.container))
      return;
    if (answer.kind === 'data') this.#appendOnly.set(containerOf(node).id, answer.server.appendOnlyFile);
    const next = following(answer, node.answer);
    this.options.store.setNodes(topologyId, [{ ...node, answer: ownViews(next, node.monitors) }]);
    // Discovery needs all masters of a sentinel.
    if (origin === 'discovered') this.options.discovery.took(node, next);
    if (next.kind === 'unreachable' && node.answer.kind !== 'unreachable') this.options.onSilence?.(node);
  }
}

/**
 * The time between two rounds, ms. An answer costs 1.2 to 1.8 ms of processor time, depending on the machine, so above
 * 50 nodes the interval grows with their number, to stay within a tenth of a core. It stops growing at 100 nodes, because
 * the charts need a sample every two seconds.
 */
export const roundMs = (intervalMs: number, nodes: number): number =>
  (intervalMs * Math.min(Math.max(nodes, 50), 100)) / 50;

/**
 * Reuses parts of the previous answer: the time since when a node has been unreachable, what it said last, and its view of the cluster as
 * the same object if unchanged. Comparing or sending the answers of 100 nodes then does not require going through 100
 * views of 100 nodes each.
 */
export function following(answer: Answer, before: Answer): Answer {
  if (answer.kind === 'unreachable') {
    const { unanswered, ...rest } = answer;
    if (before.kind !== 'unreachable')
      return unanswered && 'server' in before
        ? { ...rest, unanswered: { ...unanswered, last: before } }
        : answer;
    const { since } = before;
    // A node that has refused us is not merely slow until it has answered again.
    if (!unanswered || !before.unanswered) return { ...rest, since };
    const forMs = answer.since + unanswered.forMs - since;
    return { ...rest, since, unanswered: { ...before.unanswered, forMs } };
  }
  if (answer.kind !== 'data' || before.kind !== 'data') return answer;
  const { cluster } = before;
  const measured = withReplicaDelays(answer, before);
  return cluster && deepEqual(answer.cluster, cluster) ? { ...measured, cluster } : measured;
}

function kindOf(topology: TopologySnapshot, node: NodeSnapshot): ServerKind {
  if (topology.origin === 'discovered') return { kind: 'unknown' };
  // A learner may have typed any master name.
  if (topology.exercise && node.intended === 'sentinel') return { kind: 'unknown' };
  return node.intended === 'sentinel'
    ? { kind: 'sentinel', masters: [topology.spec ? masterNameOf(topology.spec) : topology.name] }
    : { kind: 'data', cluster: topology.shape === 'cluster' };
}
