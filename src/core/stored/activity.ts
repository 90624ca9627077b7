import { SEVERITIES, TIMELINE_KINDS, type TimelineEntry } from '../activity/entry';
import type { KeptEntry } from '../activity/kept-entry';
import { areMoves } from '../model/slots/move';
import { isText } from '../model/text';
import { isBoolean, isNumber, isString, listOf, objectWith, oneOf, optional } from '../model/util/guards';
import { isDrillReport } from './drill-reports';
import { isProgramsReport } from './program-reports';

const EVENT = {
  id: isString,
  kind: oneOf(TIMELINE_KINDS),
  severity: oneOf(SEVERITIES),
  what: isText,
  details: optional(listOf((one) => isText(one))),
  nodes: listOf(isString),
};

/** Whether a value read from storage or a message is a timeline entry. */
export const isTimelineEntry = objectWith<TimelineEntry>({
  ...EVENT,
  at: isNumber,
  resultAt: optional(isNumber),
  loss: optional(oneOf(['new', 'seen'])),
  drill: optional(isDrillReport),
  programs: optional(isProgramsReport),
  moves: optional(areMoves),
  steps: optional(listOf(objectWith({ ...EVENT, offsetMs: isNumber }))),
});

/** Whether a value read from an engine is a kept entry. */
export const isKeptEntry = objectWith<KeptEntry>({
  entry: isTimelineEntry,
  revision: isNumber,
  unique: isBoolean,
  observed: listOf((one) => Array.isArray(one) && isString(one[0]) && isNumber(one[1])),
});

/** An entry of which nothing else is known, as the workspace stores it. */
export const entryAlone = (entry: TimelineEntry): KeptEntry => ({
  entry,
  revision: 0,
  observed: [],
  unique: true,
});
