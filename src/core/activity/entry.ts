import type { DataLoss } from '../model/losses/data-loss';
import type { DrillReport } from '../model/observed/drill-report';
import type { ProgramsReport } from '../model/observed/program-impact';
import type { Move } from '../model/slots/migration-progress';
import type { Text } from '../model/text';

export const TIMELINE_KINDS = ['engine', 'sentinel', 'role', 'cluster', 'operation', 'failover'] as const;

/** The source of an entry. A `failover` combines events from all the others. */
export type TimelineKind = (typeof TIMELINE_KINDS)[number];

export const SEVERITIES = ['info', 'good', 'warning', 'error'] as const;

/** `good`: something succeeded or recovered. */
export type Severity = (typeof SEVERITIES)[number];

/** What an operation did, which decides its icon. */
export type Topic = 'add' | 'remove' | 'start' | 'stop' | 'restart' | 'pause' | 'slots' | 'data';

export interface TimelineStep
  extends Pick<TimelineEntry, 'kind' | 'severity' | 'what' | 'details' | 'nodes'> {
  /** Unique within its entry. */
  readonly id: string;
  /** ms after the start of the entry. */
  readonly offsetMs: number;
}

/** Something that happened to a topology. */
export interface TimelineEntry {
  /** Unique within its topology, even across window reloads. */
  readonly id: string;
  /** When it began, ms since 1970; for a failover, the time of its cause. */
  readonly at: number;
  /** When an operation ended, or a failover came as far as the entry says. */
  readonly resultAt?: number;
  readonly kind: TimelineKind;
  readonly severity: Severity;
  readonly what: Text;
  /** Sentences that explain it, shown once it is opened. */
  readonly details?: readonly Text[];
  /** Ids of the nodes it is about. */
  readonly nodes: readonly string[];
  /** A stored entry may have a topic that is unknown here. */
  readonly topic?: Topic;
  /** Ids of a failed master and of the node that replaced it, if the entry is about that. */
  readonly takeover?: { readonly from: string; readonly to: string };
  /** Shown once it is opened, in chronological order. */
  readonly steps?: readonly TimelineStep[];
  /** Set if it tells of lost data. The dashboard's header, `status` and `report` name it until the user dismisses it. */
  readonly loss?: 'new' | 'seen';
  /** What is known of that loss. Release 2.0 stored only the words. */
  readonly lostData?: DataLoss;
  /** What a failure drill measured, if the entry is about one. */
  readonly drill?: DrillReport;
  /** What an event meant for the user's programs, if the entry is about that. */
  readonly programs?: ProgramsReport;
  /** The slots that a migration has moved, so that they can be moved back. */
  readonly moves?: readonly Move[];
}

/** The time under which an entry is listed, ms since 1970. A result would be buried under its beginning. */
export const filedAt = ({ at, resultAt }: TimelineEntry): number => resultAt ?? at;

/** An incremental update for a view of a timeline. */
export interface TimelineChange {
  /** New entries, and existing ones (by id) whose content changed. */
  readonly changed: readonly TimelineEntry[];
  /** Ids of entries that were merged into others or have expired. */
  readonly removed: readonly string[];
}
