import type { Log } from '../model/log';
import type { TopologySnapshot } from '../model/snapshot';
import type { NodeConnection } from '../redis/connection';
import type { Target } from '../redis/dial';
import type { Store } from './store';

/** What views and diagnostics need from an engine, or from the servers that are watched by address. */
export interface TopologySource {
  readonly store: Store;
  readonly log: Log;
  readonly now: () => number;
  /** Sets what `who` is viewing: a topology's id, `all`, or undefined for nothing. Only that is polled. */
  attention(who: string, what: string | undefined): void;
  onAttention(listener: () => void): () => void;
  isLookedAt(topologyId: string): boolean;
  /** Lists the topologies again without querying their nodes. */
  relist(): Promise<void>;
  /** Lists the topologies, and queries every node. */
  refresh(): Promise<void>;
  /** Queries the nodes of one topology now. */
  askAll(topologyId: string): Promise<TopologySnapshot | undefined>;
  targetTo(nodeId: string): Target | undefined;
  /** @throws Failure if the node does not exist */
  connectionTo(nodeId: string): Promise<NodeConnection>;
  dispose(): void;
}
