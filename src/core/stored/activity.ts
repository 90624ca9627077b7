import { ACTIVITY_KINDS, ACTIVITY_SEVERITIES, type ActivityEntry } from '../model/activity-entry';
import type { DataLoss } from '../model/losses/data-loss';
import {
  type DrillClientImpact,
  type DrillProgramRun,
  type DrillReport,
  type DrillScriptRun,
  SCRIPT_ENDINGS,
  STORED_FAULTS,
} from '../model/observed/drill-report';
import { isSlotMoveList } from '../model/slots/migration-progress';
import { isText } from '../model/text';
import {
  type Guard,
  guardForFields,
  isBoolean,
  isCount,
  isNumber,
  isString,
  listOf,
  objectWith,
  oneOf,
  optional,
  recordWithValues,
} from '../model/util/guards';
import { isRecord } from '../model/util/json';
import { isProgramImpact, isProgramsReport } from './program-reports';
import { lossEntryRevision, type SharedActivityEntry } from './shared-entry';

const isClientImpact = objectWith<DrillClientImpact>({
  master: isString,
  waits: listOf(objectWith({ fromMs: isNumber, forMs: isNumber })),
  acknowledged: isCount,
  lost: optional(isCount),
  refusals: listOf(objectWith({ words: isString, times: isCount })),
  writes: objectWith({ acknowledged: listOf(isCount), failed: listOf(isCount) }),
});

const isRequestSummary = objectWith({
  ...guardForFields(isNumber, 'sent', 'failed', 'slow', 'longestOutageMs'),
  recovered: isBoolean,
});

const isProgramRun = objectWith<DrillProgramRun>({
  command: isString,
  exitCode: optional(isNumber),
  requests: optional(objectWith({ url: isString, summary: isRequestSummary })),
});

const isScriptRun = objectWith<DrillScriptRun>({
  name: isString,
  ...guardForFields(isNumber, 'fromMs', 'tookMs'),
  ending: oneOf(SCRIPT_ENDINGS),
  exitCode: optional(isNumber),
});

/** Whether a value read from storage or a message is a drill report. */
export const isDrillReport = objectWith<DrillReport>({
  fault: oneOf(STORED_FAULTS),
  shape: isString,
  victim: objectWith({ id: isString, name: isString }),
  rescue: (v) => isRecord(v) && (v.kind !== 'failover' || isNumber(v.silenceMs)),
  at: isNumber,
  lastedMs: isNumber,
  felt: listOf(isClientImpact),
  masterAfter: optional(isString),
  trouble: optional(isText),
  programs: optional(listOf(isProgramImpact)),
  run: optional(isProgramRun),
  script: optional(isScriptRun),
  health: optional(isText),
  settings: optional(recordWithValues(isString)),
  remarks: optional(listOf(isText)),
  events: listOf(objectWith({ afterMs: isNumber, what: isText })),
});

const isWriteCount = objectWith({ least: isCount, most: optional(isCount) });

const TAKEOVER_GUARDS = {
  heir: isString,
  writes: isWriteCount,
  bytes: optional(isCount),
  backup: optional(isString),
};

const GUARD_BY_LOSS_KIND: Readonly<Record<DataLoss['kind'], Guard>> = {
  discarded: objectWith({ ...TAKEOVER_GUARDS, listedAfter: optional(isNumber) }),
  crashed: objectWith(TAKEOVER_GUARDS),
  restartedStale: objectWith({ writes: isWriteCount }),
  restartedEmpty: objectWith({ keys: optional(isCount) }),
};

const hasLossFields = objectWith<DataLoss>({
  node: isString,
  stream: isString,
  at: isNumber,
  kind: oneOf(Object.keys(GUARD_BY_LOSS_KIND)),
});

const isDataLoss: Guard = (value) => hasLossFields(value) && GUARD_BY_LOSS_KIND[value.kind](value);

const EVENT_GUARDS = {
  id: isString,
  kind: oneOf(ACTIVITY_KINDS),
  severity: oneOf(ACTIVITY_SEVERITIES),
  what: isText,
  details: optional(listOf((one) => isText(one))),
  nodes: listOf(isString),
};

/** Whether a value read from storage or a message is an activity entry. */
export const isActivityEntry = objectWith<ActivityEntry>({
  ...EVENT_GUARDS,
  at: isNumber,
  resultAt: optional(isNumber),
  effectAt: optional(isNumber),
  loss: optional(oneOf(['new', 'seen'])),
  lostData: optional(isDataLoss),
  drill: optional(isDrillReport),
  programs: optional(isProgramsReport),
  moves: optional(isSlotMoveList),
  steps: optional(listOf(objectWith({ ...EVENT_GUARDS, offsetMs: isNumber }))),
});

/** Whether a value read from an engine is a shared activity entry. */
export const isSharedActivityEntry = objectWith<SharedActivityEntry>({
  entry: isActivityEntry,
  revision: isNumber,
  unique: isBoolean,
  observed: listOf((one) => Array.isArray(one) && isString(one[0]) && isNumber(one[1])),
});

/** Wraps an entry of which nothing else is known, as the workspace stores it. */
export const toSharedActivityEntry = (entry: ActivityEntry): SharedActivityEntry => ({
  entry,
  revision: lossEntryRevision(entry),
  observed: [],
  unique: true,
});
