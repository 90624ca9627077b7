// The one rule for all observers: a program has survived if its regular work is served again as it was before the fault.

import type {
  ProgramImpact,
  RefusedCommands,
  StalledProgramWork,
} from '../../core/model/observed/program-impact';
import { distinctBy } from '../../core/model/util/collections';
import type { ProgramEvidence, ProgramWorkState, WaitingCommand, WorkEvidence } from './evidence';
import { MIN_NOTICEABLE_OUTAGE_MS, programVerdict } from './program-impact';
import { isTransientFailoverError } from './work/reply-stats';

/**
 * - `unjudged`: it was too rare, or it came back and has since finished.
 * - `due`: it is not back yet, which may still be chance.
 * - `changed`: it is served, but not as before.
 * - `suspect`: it is too rare to tell whether its error lasts.
 */
type WorkState = 'served' | 'unjudged' | 'due' | 'changed' | 'suspect' | 'missing' | 'refused';

function workStateOf({
  baseline,
  servedAgain,
  quietMs,
  hasFailedSinceServed,
  error,
  change,
}: WorkEvidence): WorkState {
  if (error?.weight === 'lasting') return 'refused';
  if (!baseline) {
    if (error?.weight === 'suspect') return 'suspect';
    return servedAgain === 'never' ? 'unjudged' : 'served';
  }
  const isOverdue = quietMs > baseline.overdueMs;
  if (servedAgain === 'regularly' && !isOverdue) return change ? 'changed' : 'served';
  if (servedAgain === 'regularly' && !hasFailedSinceServed) return 'unjudged';
  if (error) return 'refused';
  return isOverdue ? 'missing' : 'due';
}

const workInStates = ({ work }: ProgramWorkState, ...states: WorkState[]): WorkEvidence[] =>
  states.flatMap((state) => work.filter((one) => workStateOf(one) === state));

/** The work that has yet to show that it is served as before, the worst first. */
const unrecoveredWork = (program: ProgramWorkState): WorkEvidence[] =>
  workInStates(program, 'refused', 'missing', 'changed', 'suspect', 'due').filter(
    (one) => !(one.servedAgain === 'once' && workStateOf(one) === 'due'),
  );

/** A command that was left on an old connection is no hang once that work goes on elsewhere. */
const stuckWaits = ({ waits }: ProgramWorkState): WaitingCommand[] =>
  waits.filter(({ goesOnElsewhere }) => !goesOnElsewhere);

/** Whether a program is not yet known to do all that it did before the fault. */
export const hasUnrecoveredWork = (program: ProgramWorkState): boolean =>
  unrecoveredWork(program).length > 0 ||
  stuckWaits(program).length > 0 ||
  (program.locks ?? []).some(({ isDue, stuck }) => isDue || stuck);

/** Whether it is too early to tell if some of a program's work is back. */
export const hasWorkDue = (program: ProgramWorkState): boolean =>
  workInStates(program, 'due').length > 0 || (program.locks ?? []).some(({ isDue }) => isDue);

export interface JudgedPeriod {
  /** When the fault began and when observation ended, ms since 1970. */
  readonly at: number;
  readonly until: number;
  /** Masters that may have lost writes that nobody has seen, such as their last ones before a crash. */
  readonly mastersWithPossibleLoss?: readonly string[];
}

/** Works out how a fault affected a program. */
export function judgeProgram(program: ProgramEvidence, period: JudgedPeriod): ProgramImpact {
  const { facts, stateAtFaultEnd } = program;
  const waitsAtFaultEnd = stateAtFaultEnd ? findWaitsAtFaultEnd(program, stateAtFaultEnd) : [];
  const waited = distinctWaits([...waitsAtFaultEnd, ...stuckWaits(program)]);
  const hung = waitsAtFaultEnd.some(({ on }) => on !== 'program');
  const isLossUnknown =
    facts.unreadable || period.mastersWithPossibleLoss?.some((node) => program.wroteTo(node));
  const stuckLocks = (program.locks ?? []).flatMap(({ stuck }) => stuck ?? []).slice(0, MAX_REPORTED_WORK);
  const impact: ProgramImpact = {
    ...facts,
    ...summarizeWork(program),
    ...(failedOutcomeOf(program, period) ?? recoveredOutcomeOf(program, period, hung)),
    lostWrites: facts.lostWrites || (isLossUnknown ? undefined : 0),
    ...(hung && { hung }),
    ...(stuckLocks.length > 0 && { stuckLocks }),
    ...(waited.length > 0 && { waited }),
  };
  const seemsAbsent = impact.outcome === 'gone' ? impact.ending !== 'refused' : hung;
  if (seemsAbsent && program.hasLookalike)
    return { ...impact, hung: undefined, ending: undefined, waited: undefined, isAmbiguous: true };
  // A program that sent nothing at all until the fault was undone may have stalled, or had nothing to do.
  const isUnproven = stateAtFaultEnd?.silentWork !== undefined && hasUnrecoveredWork(stateAtFaultEnd);
  return isUnproven && programVerdict(impact) === 'survived' ? { ...impact, cutShort: true } : impact;
}

/** Returns the work that had not reached the new master when the program's time to move was up. */
function findWaitsAtFaultEnd(
  program: ProgramEvidence,
  stateAtFaultEnd: ProgramWorkState,
): StalledProgramWork[] {
  const stuckCommands = stuckWaits(stateAtFaultEnd);
  // If work is still missing after the fault was undone, it was not just waiting for the old master to return.
  if (stuckCommands.length > 0 || unrecoveredWork(program).length > 0) return stuckCommands;
  return workInStates(stateAtFaultEnd, 'refused', 'missing').flatMap((item): StalledProgramWork[] => {
    const { label: work, kind, isCertain, hasFailedSinceServed, hasClientMoved, error } = item;
    if (!isCertain || !hasFailedSinceServed) return [];
    if (hasClientMoved) return error ? [] : [{ work, kind, on: 'program' }];
    // Our endpoint leads only to the new master, so a program that uses it cannot have been waiting for the old one.
    return program.facts.via === 'endpoint' ? [] : [{ work, kind, on: 'oldMaster' }];
  });
}

/** The most work items that a report names in each of its lists. */
const MAX_REPORTED_WORK = 20;

function distinctWaits(waits: readonly StalledProgramWork[]): StalledProgramWork[] {
  return distinctBy(waits, ({ work, kind, library }) => `${work} ${kind} ${library}`)
    .map(({ work, kind, on, node, blockMs, library }) => ({ work, kind, on, node, blockMs, library }))
    .filter(({ kind }, i) => kind !== 'command' || i < MAX_REPORTED_WORK);
}

const labelsOf = (work: readonly Pick<WorkEvidence, 'label'>[]): string[] =>
  [...new Set(work.flatMap(({ label }) => label ?? []))].slice(0, MAX_REPORTED_WORK);

/** Names the work that is not back, and the work that could not be judged. */
function summarizeWork(program: ProgramEvidence): Partial<ProgramImpact> {
  const missingWork = labelsOf([...unrecoveredWork(program), { label: program.silentWork }]);
  const judgedLabels = labelsOf(program.work.filter((one) => workStateOf(one) !== 'unjudged'));
  const unjudgedWork = labelsOf(workInStates(program, 'unjudged').filter(({ error }) => !error)).filter(
    (label) => !judgedLabels.includes(label) && !missingWork.includes(label),
  );
  const changedItems = workInStates(program, 'changed');
  const changedWork = labelsOf(changedItems).flatMap((work) => {
    const change = changedItems.find(({ label }) => label === work)?.change;
    return change ? [{ work, change }] : [];
  });
  const workWithSuspectErrors = [
    ...workInStates(program, 'suspect'),
    ...workInStates(program, 'refused').filter((one) => !one.isCertain),
    // Missing work may go on under another name, such as in another database, and fail there.
    ...(workInStates(program, 'missing').length > 0 ? workInStates(program, 'unjudged') : []).filter(
      ({ baseline, error }) => !baseline && error && !isTransientFailoverError(error.code),
    ),
  ];
  const suspectedError = workWithSuspectErrors[0]?.error?.code;
  return {
    ...(missingWork.length > 0 && { missingWork }),
    ...(unjudgedWork.length > 0 && { unjudgedWork }),
    ...(changedWork.length > 0 && { changedWork }),
    ...(suspectedError && { suspectedError }),
  };
}

type OutcomeFields = Pick<ProgramImpact, 'outcome' | 'ending' | 'node' | 'silentMs' | 'fromMs'> &
  Partial<ProgramImpact>;

/** Undefined unless the program is known not to work. */
function failedOutcomeOf(program: ProgramEvidence, { at, until }: JudgedPeriod): OutcomeFields | undefined {
  const stuckCommands = stuckWaits(program);
  // Work that seems to be missing may go on over a connection that could not be followed.
  const failedWork = workInStates(program, 'refused', 'missing').filter(
    ({ isCertain, error }) => isCertain && (error || !program.facts.unreadable),
  );
  const silentSince = Math.min(
    until,
    ...failedWork.map(({ missedSince }) => missedSince),
    ...stuckCommands.map(({ since }) => Math.max(at, since)),
  );
  const goneOutcome = {
    outcome: 'gone',
    silentMs: Math.round(until - silentSince),
    fromMs: Math.round(silentSince - at),
  } as const;
  if (stuckCommands[0]) return { ...goneOutcome, ending: 'silent', node: stuckCommands[0].node };
  const [worstWork] = failedWork;
  if (!worstWork) return undefined;
  const { error, label, connectedTo, shard } = worstWork;
  if (error) {
    // Readers of a report take a node's last refusal for the cause.
    const rank = ({ node, code }: RefusedCommands): number =>
      Number(node === error.node && code === error.code);
    const refusals = program.facts.refusals.toSorted((a, b) => rank(a) - rank(b));
    return { ...goneOutcome, ending: 'refused', node: error.node, refusals };
  }
  if (label === undefined)
    return {
      ...goneOutcome,
      ending: connectedTo === undefined ? 'disconnected' : 'silent',
      node: connectedTo,
    };
  const isStillConnected =
    connectedTo !== undefined ||
    failedWork.some(({ kind }) => kind !== 'command') ||
    workInStates(program, 'served').some((one) => one.baseline && one.shard === shard);
  if (!isStillConnected) return { ...goneOutcome, ending: 'disconnected', node: undefined };
  return { ...goneOutcome, ending: 'stopped', node: undefined, ...findStoppedWork(program, failedWork) };
}

/** The work that no shard serves any more, with the rate that it had. */
function findStoppedWork(
  program: ProgramEvidence,
  failedWork: readonly WorkEvidence[],
): Pick<ProgramImpact, 'stoppedWork'> {
  const servedWork = workInStates(program, 'served').filter(({ baseline }) => baseline?.perSecond);
  const stoppedItems = labelsOf(failedWork).flatMap((work) => {
    const rate = failedWork.reduce(
      (sum, { label, baseline }) => sum + (label === work && baseline ? baseline.perSecond : 0),
      0,
    );
    const isStopped = rate > 0 && !servedWork.some(({ label }) => label === work);
    return isStopped ? [{ work, perSecond: Number(rate.toPrecision(2)) }] : [];
  });
  return stoppedItems.length > 0 ? { stoppedWork: stoppedItems } : {};
}

function recoveredOutcomeOf(
  { work, locks = [], facts, pauseMs }: ProgramEvidence,
  { at }: JudgedPeriod,
  hung: boolean,
): OutcomeFields {
  // If the wait for a lock also shows in the work that it held up, the work's outage is the more exact figure.
  const locksWithLongerOutage = locks.filter((lock) =>
    work.every(({ outage }) => lock.outage.ms > outage.ms + MIN_NOTICEABLE_OUTAGE_MS),
  );
  const [longestOutageItem] = [...work, ...locksWithLongerOutage].sort((a, b) => b.outage.ms - a.outage.ms);
  const outage =
    longestOutageItem && longestOutageItem.outage.ms >= MIN_NOTICEABLE_OUTAGE_MS
      ? longestOutageItem.outage
      : { from: at, ms: 0 };
  const silentMs = Math.round(outage.ms);
  const times = { silentMs, fromMs: Math.round(outage.from - at), ending: undefined };
  if (!hung && !facts.unreadable && !work.some(({ baseline }) => baseline))
    return { ...times, outcome: 'idle', node: undefined };
  return {
    ...times,
    outcome: silentMs > 0 ? 'back' : 'unaffected',
    node: longestOutageItem?.node,
    ...(Math.round(pauseMs) > Math.max(MIN_NOTICEABLE_OUTAGE_MS, silentMs) && {
      pauseMs: Math.round(pauseMs),
    }),
  };
}
