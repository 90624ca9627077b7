import { type DrillReport, isDrillReport } from '../../clients/drill/drill-result';
import { isProgramsReport } from '../../clients/programs/program-guards';
import type { ProgramsReport } from '../../clients/programs/program-impact';
import { areMoves, type Move } from '../../model/slots/move';
import { isText, type Text } from '../../model/text';
import { isRecord } from '../../model/util/json';

const TIMELINE_KINDS = ['engine', 'sentinel', 'role', 'cluster', 'operation', 'failover'] as const;

/** The source of an entry. A `failover` combines events from all the others. */
export type TimelineKind = (typeof TIMELINE_KINDS)[number];

const SEVERITIES = ['info', 'good', 'warning', 'error'] as const;

/** `good`: something succeeded or recovered. */
export type Severity = (typeof SEVERITIES)[number];

/** What an operation did, which decides its icon. */
export type Topic = 'add' | 'remove' | 'start' | 'stop' | 'restart' | 'pause' | 'slots' | 'data';

/** One step within an entry. */
export interface TimelineStep {
  /** Unique within its entry. */
  readonly id: string;
  /** ms after the start of the entry. */
  readonly offsetMs: number;
  readonly kind: TimelineKind;
  readonly severity: Severity;
  readonly what: Text;
  /** Ids of the nodes it is about. */
  readonly nodes: readonly string[];
}

/** Something that happened to a topology. */
export interface TimelineEntry {
  /** Unique within its topology, even across window reloads. */
  readonly id: string;
  /** When it began, ms since 1970; for a failover, the time of its cause. */
  readonly at: number;
  /** When an operation ended, or a failover came as far as the entry says. Missing in entries of earlier versions. */
  readonly resultAt?: number;
  readonly kind: TimelineKind;
  readonly severity: Severity;
  readonly what: Text;
  /** Ids of the nodes it is about. */
  readonly nodes: readonly string[];
  /** Missing in entries of earlier versions; later versions may store topics that this one does not know. */
  readonly topic?: Topic;
  /** Ids of a failed master and of the node that replaced it, if the entry is about that. */
  readonly takeover?: { readonly from: string; readonly to: string };
  /** Details to expand, in chronological order. */
  readonly steps?: readonly TimelineStep[];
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

const isEvent = (v: Record<string, unknown>) =>
  typeof v.id === 'string' &&
  TIMELINE_KINDS.some((k) => k === v.kind) &&
  SEVERITIES.some((s) => s === v.severity) &&
  isText(v.what) &&
  Array.isArray(v.nodes) &&
  v.nodes.every((n) => typeof n === 'string');

const isStep = (v: unknown): v is TimelineStep => isRecord(v) && isEvent(v) && Number.isFinite(v.offsetMs);

/** Whether a value read from storage or a message is a timeline entry. */
export function isTimelineEntry(v: unknown): v is TimelineEntry {
  if (!isRecord(v) || !isEvent(v) || !Number.isFinite(v.at)) return false;
  if (v.resultAt !== undefined && !Number.isFinite(v.resultAt)) return false;
  if (v.drill !== undefined && !isDrillReport(v.drill)) return false;
  if (v.programs !== undefined && !isProgramsReport(v.programs)) return false;
  if (v.moves !== undefined && !areMoves(v.moves)) return false;
  return v.steps === undefined || (Array.isArray(v.steps) && v.steps.every(isStep));
}
