/** The observable state of a master and its replicas. Nodes are given by id, and times in ms since 1970. */

import type { DataCopy, StreamPosition } from '../../core/model/copies/copy';
import type { TopologyShape } from '../../core/model/spec';

export interface ShardMember {
  readonly id: string;
  /** `silent`: its container is running or paused, but the server does not tell what it has. */
  readonly state: 'running' | 'silent' | 'stopped';
  readonly copy: DataCopy;
  /** The node that it replicates, or will when it starts. Undefined for a master. It may be outside the shard. */
  readonly follows: string | undefined;
  readonly isLinked?: boolean;
  /** Whether the node is copying its master right now, whatever we do. */
  readonly isCatchingUp?: boolean;
  /** For a node that is to be stopped or restarted. */
  readonly afterStop?: { readonly keepsData: boolean; readonly follows: string | undefined } | undefined;
  /** For a stopped node: when it exited, if it was a master then. */
  readonly masterUntil?: number | undefined;
  /** For a stopped node. `unknown`: its container was created again. */
  readonly exit?: 'clean' | 'crash' | 'unknown' | undefined;
  /** For a master that we have killed: how far it had got a moment before. */
  readonly killedAt?: StreamPosition | undefined;
  /** For a stopped node. Without a configuration file, its command alone gives it its role. */
  readonly hasConfigFile?: boolean;
  /** For a stopped replica: the node that it will follow is one that used to be the master, so no chain is intended. */
  readonly followsOldMaster?: boolean;
  /** The user has agreed to lose what only this stopped node has. */
  readonly isGivenUp?: boolean;
  /** Whatever its copy shows, it cannot replace its master: it does not know of open slots, or was frozen at the stop. */
  readonly isUnfit?: boolean;
}

export interface ShardState {
  readonly shape: TopologyShape;
  readonly members: readonly ShardMember[];
  /** The master according to the sentinels or the cluster, whether it runs or not. */
  readonly named: string | undefined;
  /** Whether sentinels or other masters are running, which could elect a replica. */
  readonly isWatched: boolean;
  /** Whether its nodes start in the roles that they last had, as ours do. */
  readonly savesRoles: boolean;
  /** The answers to earlier questions, by {@link shardQuestionKey}. */
  readonly answers: ReadonlyMap<string, DataComparisonResult>;
}

/** False also if a comparison was not possible. `alike`: no difference was found, but some data cannot be compared. */
export type DataComparisonResult = boolean | 'alike';

/** A fact that is too expensive to read unless a decision depends on it. */
export type ShardQuestion =
  | { readonly about: 'details' | 'count'; readonly node: string }
  /** `equal`: whether two nodes have the same contents. The hints: whether one has the last commands or all keys of another. */
  | { readonly about: 'equal' | 'commands' | 'keys'; readonly node: string; readonly of: string };

export const shardQuestionKey = (question: ShardQuestion): string =>
  `${question.about} ${question.node} ${'of' in question ? question.of : ''}`;

export const mayHaveData = ({ copy }: ShardMember): boolean =>
  copy.content === 'data' || copy.content === 'unknown';

export const isRunningMaster = ({ state, follows }: ShardMember): boolean =>
  state === 'running' && follows === undefined;

export const shapeElectsReplicas = ({ shape }: Pick<ShardState, 'shape'>): boolean => shape !== 'replication';

/** A node, its master, that node's master and so on, as far as they are among `members`. */
export function replicationChainOf(member: ShardMember, members: readonly ShardMember[]): ShardMember[] {
  const chain: ShardMember[] = [];
  for (let next: ShardMember | undefined = member; next && !chain.includes(next);) {
    chain.push(next);
    const masterId: string | undefined = next.follows;
    next = members.find(({ id }) => id === masterId);
  }
  return chain;
}

/** The master whose data reaches a node through `members`, or the node itself if it is a master. */
export function rootMasterOf(member: ShardMember, members: readonly ShardMember[]): ShardMember | undefined {
  const last = replicationChainOf(member, members).at(-1);
  return last?.follows === undefined ? last : undefined;
}
