/** The observable state of a master and its replicas. Nodes are given by id, and times in ms since 1970. */

import type { DataCopy, StreamPosition } from '../../core/model/copies/copy';
import type { TopologyShape } from '../../core/model/spec';

export interface ShardMember {
  readonly id: string;
  /** `silent`: its container is running or paused, but the server does not tell what it has. */
  readonly state: 'running' | 'silent' | 'stopped';
  readonly dataCopy: DataCopy;
  /** The node that it replicates, or will when it starts. Undefined for a master. It may be outside the shard. */
  readonly masterId: string | undefined;
  readonly isLinkUp?: boolean;
  /** Whether the node is copying its master right now, whatever we do. */
  readonly isCatchingUp?: boolean;
  /** For a node that is to be stopped or restarted. */
  readonly afterStop?: { readonly keepsData: boolean; readonly masterId: string | undefined } | undefined;
  /** For a stopped node: when it exited, if it was a master then. */
  readonly exitedAsMasterAt?: number | undefined;
  /** For a stopped node. `unknown`: its container was created again. */
  readonly exitKind?: 'clean' | 'crash' | 'unknown' | undefined;
  /** For a master that we have killed: how far it had got a moment before. */
  readonly positionAtKill?: StreamPosition | undefined;
  /** For a stopped node. Without a configuration file, its command alone gives it its role. */
  readonly hasConfigFile?: boolean;
  /** For a stopped replica: the node that it will follow is one that used to be the master, so no chain is intended. */
  readonly followsOldMaster?: boolean;
  /** The user has agreed to lose what only this stopped node has. */
  readonly isDataLossAccepted?: boolean;
  /** Whatever its copy shows, it cannot replace its master: it does not know of open slots, or was frozen at the stop. */
  readonly cannotReplaceMaster?: boolean;
}

export interface ShardState {
  readonly shape: TopologyShape;
  readonly members: readonly ShardMember[];
  /** The master according to the sentinels or the cluster, whether it runs or not. */
  readonly reportedMasterId: string | undefined;
  /** Whether sentinels or other masters are running, which could elect a replica. */
  readonly hasRunningVoters: boolean;
  /** Whether its nodes start in the roles that they last had, as ours do. */
  readonly savesRoles: boolean;
  /** The answers to earlier questions, by {@link shardFactRequestKey}. */
  readonly comparisonResults: ReadonlyMap<string, DataComparisonResult>;
}

/** False also if a comparison was not possible. */
export type DataComparisonResult = boolean | 'equalAsFarAsComparable';

/** A fact that is too expensive to read unless a decision depends on it. */
export type ShardFactRequest =
  | { readonly aspect: 'replicationHistory' | 'keyCount'; readonly node: string }
  /** Only `equal` is a proof; the other two are hints. */
  | {
      readonly aspect: 'equal' | 'containsAofTail' | 'containsAllKeys';
      readonly node: string;
      readonly otherNode: string;
    };

export const shardFactRequestKey = (question: ShardFactRequest): string =>
  `${question.aspect} ${question.node} ${'otherNode' in question ? question.otherNode : ''}`;

export const mayHaveData = ({ dataCopy: copy }: ShardMember): boolean =>
  copy.content === 'data' || copy.content === 'unknown';

export const isRunningMaster = ({ state, masterId: follows }: ShardMember): boolean =>
  state === 'running' && follows === undefined;

export const shapeHasAutomaticFailover = ({ shape }: Pick<ShardState, 'shape'>): boolean =>
  shape !== 'replication';

/** A node, its master, that node's master and so on, as far as they are among `members`. */
export function replicationChainOf(member: ShardMember, members: readonly ShardMember[]): ShardMember[] {
  const chain: ShardMember[] = [];
  for (let next: ShardMember | undefined = member; next && !chain.includes(next);) {
    chain.push(next);
    const masterId: string | undefined = next.masterId;
    next = members.find(({ id }) => id === masterId);
  }
  return chain;
}

/** The master whose data reaches a node through `members`, or the node itself if it is a master. */
export function rootMasterOf(member: ShardMember, members: readonly ShardMember[]): ShardMember | undefined {
  const last = replicationChainOf(member, members).at(-1);
  return last?.masterId === undefined ? last : undefined;
}
