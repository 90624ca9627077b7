/** The actions that are requested of a shard, and the plans that result. Nodes are given by id. */

import { type Text, text } from '../../core/model/text';
import type { ShardFactRequest } from './shard';

export interface ShardStopAction {
  readonly kind: 'stop';
  readonly nodes: readonly string[];
  readonly acceptsLoss: boolean;
  /** The nodes are started again at once. */
  readonly isPartOfRestart?: boolean;
  /** Leaves out the promotion blocks for a master that saves its data, which are decided once its writes are paused. */
  readonly isPreview?: boolean;
}

export interface ShardStartAction {
  readonly kind: 'start';
  /** Stopped nodes, or paused ones. */
  readonly nodes: readonly string[];
  readonly acceptsLoss: boolean;
  /** The second half of a restart, which is never refused. */
  readonly isPartOfRestart?: boolean;
  /** Sentinels or other masters start too. */
  readonly startsVoters?: boolean;
  /** In manual mode or a drill, users are meant to watch the sentinels demote a master that has crashed. */
  readonly leavesDemotionToSentinels?: boolean;
  /**
   * Set if the start ends a partition, with the nodes whose present data is in a backup already. Each side may have writes of
   * its own, so a copy that has to give way is backed up, and no start is refused for it.
   */
  readonly afterPartition?: { readonly backedUpNodeIds: readonly string[] } | undefined;
}

/** Nodes are restarted one after another. */
export interface ShardRestartAction {
  readonly kind: 'restart';
  readonly node: string;
  readonly acceptsLoss: boolean;
}

export type ShardAction = ShardStopAction | ShardStartAction | ShardRestartAction;

/** A step besides stopping or starting the nodes. The kinds are listed in the order in which they are carried out. */
export type ShardStep =
  /**
   * The node's copy is about to be replaced, and nothing shows that `other` has all of it. If `other` is the node
   * itself, it may have no data.
   */
  | { readonly kind: 'backUp'; readonly node: string; readonly other: string }
  /** Remember that the user has agreed to lose what only this stopped node has. */
  | { readonly kind: 'giveUp'; readonly node: string }
  /** Keep a replica from being elected. */
  | { readonly kind: 'hold'; readonly node: string }
  /** Note that a replica has all that the stopping master has. */
  | { readonly kind: 'trust'; readonly node: string }
  | { readonly kind: 'startFirst'; readonly node: string }
  /** The node's configuration is from before it became master. */
  | { readonly kind: 'keepMaster'; readonly node: string }
  /** Make the node master in place of `other`, which has less data. */
  | { readonly kind: 'promote'; readonly node: string; readonly other: string }
  /** The node would start as a master, but is to be a replica of `other`. */
  | { readonly kind: 'follow'; readonly node: string; readonly other: string }
  /** Report that the node starts as a master beside `other`. */
  | { readonly kind: 'secondMaster'; readonly node: string; readonly other: string }
  /** Fail over from the node to `other`: before a restart, or after a start. */
  | { readonly kind: 'handOver'; readonly node: string; readonly other: string };

/** Writes that only `node` has. */
export type ShardDataLoss =
  /** The writes are only in the node's memory. */
  | { readonly kind: 'dropped'; readonly node: string }
  /** The node would copy the older data of `other`. */
  | { readonly kind: 'overwritten'; readonly node: string; readonly other: string }
  /** The node stays stopped, while `other` starts as master without these writes. */
  | { readonly kind: 'leftOut'; readonly node: string; readonly other: string }
  /** The node may have such writes, but does not respond, and `other` would start as master with less data. */
  | { readonly kind: 'unasked'; readonly node: string; readonly other: string };

export interface ShardActionPlan {
  readonly steps: readonly ShardStep[];
  /** If there are any, the action needs the user's consent. */
  readonly losses: readonly ShardDataLoss[];
}

export type ShardDecision = ShardActionPlan | { readonly factRequest: ShardFactRequest };

export const shardStepsOfKind = <K extends ShardStep['kind']>(
  steps: readonly ShardStep[],
  kind: K,
): Extract<ShardStep, { kind: K }>[] =>
  steps.filter((step): step is Extract<ShardStep, { kind: K }> => step.kind === kind);

export const replicaPromotedFirstMessage = (oldMaster: string, successor: string): Text =>
  text(
    '{0} has lost data that its replicas still have, so {1} is promoted to master first',
    oldMaster,
    successor,
  );
