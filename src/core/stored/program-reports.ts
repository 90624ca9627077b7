import {
  type ClientImpactReport,
  type ClientProgramImpact,
  PROGRAM_OUTCOMES,
} from '../model/observed/program-impact';
import { isText } from '../model/text';
import {
  type Guard,
  guardForFields,
  isBoolean,
  isNumber,
  isString,
  listOf,
  objectWith,
  oneOf,
  optional,
} from '../model/util/guards';
import { isRecord } from '../model/util/json';

export const PROGRAM_IDENTITY_GUARDS = guardForFields(isString, 'name', 'library', 'user', 'host');

/** JSON turns an endless time into null. */
const isOptionalTime: Guard = (value) => isNumber(value ?? 0);

const isNamedWorkload: Guard = (v) =>
  isRecord(v) && isString(v.work) && (Number(v.perSecond) > 0 || isString(v.change));

const isStuckLock = objectWith({
  key: isString,
  state: oneOf(['blocked', 'monopolized', 'held']),
  expiresInMs: isOptionalTime,
});

const isClientLibraryUsage = objectWith({
  library: isString,
  work: listOf(isString),
  endlessWork: optional(listOf(isString)),
  ...guardForFields(isOptionalTime, 'longestWaitMs', 'closesAfterMs'),
});

/** Whether a value read from storage or a message is the impact on a program. */
export const isProgramImpact = objectWith<ClientProgramImpact>({
  ...PROGRAM_IDENTITY_GUARDS,
  ...guardForFields(isNumber, 'connections', 'silentMs', 'fromMs'),
  ...guardForFields(optional(isNumber), 'perSecond', 'pauseMs', 'missingConnections', 'missingConsumers'),
  ...guardForFields(optional(isNumber), 'lostWrites', 'possiblyLostWrites', 'abandonedWrites'),
  ...guardForFields(optional(isBoolean), 'hung', 'cutShort', 'isAmbiguous', 'hasExited', 'unreadable'),
  ...guardForFields(optional(isString), 'stillRunning', 'suspectedError', 'stuckSubscriptions', 'builtWith'),
  ...guardForFields(optional(isString), 'via', 'command', 'node', 'ending'),
  ...guardForFields(optional(listOf(isString)), 'work', 'missingWork', 'unjudgedWork', 'limitedWork'),
  ...guardForFields(optional(listOf(isNamedWorkload)), 'stoppedWork', 'changedWork'),
  outcome: oneOf(PROGRAM_OUTCOMES),
  waited: optional(listOf(objectWith({ kind: isString, on: isString }))),
  stuckLocks: optional(listOf(isStuckLock)),
  clients: optional(listOf(isClientLibraryUsage)),
  behavior: optional(isRecord),
  lostCommands: optional(listOf(objectWith({ command: isString, certain: isNumber, possible: isNumber }))),
  refusals: listOf(objectWith({ node: isString, code: isString, times: isNumber })),
});

export const isProgramsReport = objectWith<ClientImpactReport>({
  at: isNumber,
  cause: isText,
  shape: isString,
  programs: listOf(isProgramImpact),
});
