/** What can be observed of a master and its replicas. Nodes are given by id, and times in ms since 1970. */

import type { Shape } from '../spec';
import type { Position } from '../take-down/master-data';
import type { DataHistory } from './data-history';

/** The data of a node: in its memory while it runs, and otherwise what it would load from disk. */
export interface Copy {
  /**
   * `whole`: all that the server has, or had when it exited. `cutShort`: the append-only file of a killed server, which
   * may lack its last writes. `stale`: whatever it saved earlier, if anything.
   */
  readonly kind: 'whole' | 'cutShort' | 'stale';
  /** `blank`: it has never had a key. `empty`: its keys may have been deleted. */
  readonly content: 'blank' | 'empty' | 'keys' | 'unknown';
  /** It has every write up to each of these points in replication streams. */
  readonly reaches: readonly Position[];
  /** It has no write after any of these. */
  readonly endsAt: readonly Position[];
  /** Undefined until its log and its files have been read. */
  readonly details?: CopyDetails | undefined;
}

export interface CopyDetails {
  readonly history: DataHistory | undefined;
  /** It has no later write. */
  readonly changedAt: number | undefined;
  readonly isAppendOnly: boolean;
}

export interface Member {
  readonly id: string;
  /** `silent`: its container is running or paused, but the server does not tell what it has. */
  readonly state: 'running' | 'silent' | 'stopped';
  readonly copy: Copy;
  /** The node that it replicates, or will when it starts. Undefined for a master. It may be outside the shard. */
  readonly follows: string | undefined;
  readonly isLinked?: boolean;
  /** For a node that is to be stopped or restarted. */
  readonly afterStop?: { readonly keepsData: boolean; readonly follows: string | undefined } | undefined;
  /** For a stopped node: when it exited, if it was a master then. */
  readonly masterUntil?: number | undefined;
  /** For a stopped node. `unknown`: its container was created again. */
  readonly exit?: 'clean' | 'crash' | 'unknown' | undefined;
  /** For a stopped node. Without one, its command alone gives it its role. */
  readonly hasConfigFile?: boolean;
  /** The user has agreed to lose what only this stopped node has. */
  readonly isGivenUp?: boolean;
  /** Whatever its copy shows, it cannot replace its master: it does not know of open slots, or was frozen at the stop. */
  readonly isUnfit?: boolean;
}

export interface Shard {
  readonly shape: Shape;
  readonly members: readonly Member[];
  /** The master according to the sentinels or the cluster, whether it runs or not. */
  readonly named: string | undefined;
  /** Whether sentinels or other masters are running, which could elect a replica. */
  readonly isWatched: boolean;
  /** Whether its nodes start in the roles that they last had, as ours do. */
  readonly savesRoles: boolean;
  /** The answers to earlier questions, by {@link keyOf}. False also if a comparison was not possible. */
  readonly answers: ReadonlyMap<string, boolean>;
}

/** A fact that is too expensive to read unless a decision depends on it. */
export type Question =
  | { readonly about: 'details'; readonly node: string }
  /** Whether a node's append-only file has the last commands of another, or its data has all keys of another. */
  | { readonly about: 'commands' | 'keys'; readonly node: string; readonly of: string };

export const keyOf = (question: Question): string =>
  `${question.about} ${question.node} ${'of' in question ? question.of : ''}`;

export const mayHaveKeys = ({ copy }: Member): boolean =>
  copy.content === 'keys' || copy.content === 'unknown';

export const isServing = ({ state, follows }: Member): boolean =>
  state === 'running' && follows === undefined;

export const electsReplicas = ({ shape }: Pick<Shard, 'shape'>): boolean => shape !== 'replication';
