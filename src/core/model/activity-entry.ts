import type { DataLoss } from './losses/data-loss';
import type { DrillReport } from './observed/drill-report';
import type { ClientImpactReport } from './observed/program-impact';
import type { SlotMove } from './slots/migration-progress';
import type { Text } from './text';

export const ACTIVITY_KINDS = ['engine', 'sentinel', 'role', 'cluster', 'operation', 'failover'] as const;

/** The source of an entry. A `failover` combines events from all the others. */
export type ActivityKind = (typeof ACTIVITY_KINDS)[number];

export const ACTIVITY_SEVERITIES = ['info', 'good', 'warning', 'error'] as const;

/** `good`: something succeeded or recovered. */
export type ActivitySeverity = (typeof ACTIVITY_SEVERITIES)[number];

/** The kind of thing that an operation did, which decides its icon. */
export type ActivityIconKind = 'add' | 'remove' | 'start' | 'stop' | 'restart' | 'pause' | 'slots' | 'data';

export interface ActivityStep
  extends Pick<ActivityEntry, 'kind' | 'severity' | 'what' | 'details' | 'nodes'> {
  /** Unique within its entry. */
  readonly id: string;
  /** ms after the start of the entry. */
  readonly offsetMs: number;
}

/** Something that happened to a topology. */
export interface ActivityEntry {
  /** Unique within its topology, even across window reloads. */
  readonly id: string;
  /** When it began, ms since 1970; for a failover, the time of its cause. */
  readonly at: number;
  /** When an operation ended, or a failover came as far as the entry says. */
  readonly resultAt?: number;
  /** When an operation took effect, if that was before its end. */
  readonly effectAt?: number;
  readonly kind: ActivityKind;
  readonly severity: ActivitySeverity;
  readonly what: Text;
  /** Sentences that explain it, shown once it is opened. */
  readonly details?: readonly Text[];
  /** Ids of the nodes it is about. */
  readonly nodes: readonly string[];
  /** A stored entry may have a topic that is unknown here. */
  readonly topic?: ActivityIconKind;
  /** Ids of a failed master and of the node that replaced it, if the entry is about that. */
  readonly takeover?: { readonly from: string; readonly to: string };
  /** Shown once it is opened, in chronological order. */
  readonly steps?: readonly ActivityStep[];
  /** Set if it tells of lost data. The dashboard's header, `status` and `report` name it until the user dismisses it. */
  readonly loss?: 'new' | 'seen';
  /** The details of that loss. Release 2.0 stored only the text. */
  readonly lostData?: DataLoss;
  /** What a failure drill measured, if the entry is about one. */
  readonly drill?: DrillReport;
  /** The impact of an event on the user's programs, if the entry is about that. */
  readonly programs?: ClientImpactReport;
  /** The slots that a migration has moved, so that they can be moved back. */
  readonly moves?: readonly SlotMove[];
}

/** The time under which an entry is listed, ms since 1970. Every view sorts by it and shows it. */
export const activitySortTimeOf = ({ at, resultAt, effectAt }: ActivityEntry): number =>
  effectAt ?? resultAt ?? at;

/** An incremental update for a view of an activity log. */
export interface ActivityLogChange {
  /** New entries, and existing ones (by id) whose content changed. */
  readonly changedEntries: readonly ActivityEntry[];
  /** Ids of entries that were merged into others or have expired. */
  readonly removedIds: readonly string[];
}
