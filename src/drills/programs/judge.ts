// The one rule for all observers: a program has survived if its regular work is served again as it was before the fault.

import type { ProgramImpact, RefusedCommands, WaitedWork } from '../../core/model/observed/program-impact';
import { distinctBy } from '../../core/model/util/collections';
import type { ProgramEvidence, ProgramState, WaitingCommand, WorkEvidence } from './evidence';
import { MIN_NOTICEABLE_OUTAGE_MS, programVerdict } from './program-impact';
import { isTransientError } from './work/reply-record';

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
  isInTrouble,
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
  if (servedAgain === 'regularly' && !isInTrouble) return 'unjudged';
  if (error) return 'refused';
  return isOverdue ? 'missing' : 'due';
}

const workInStates = ({ work }: ProgramState, ...states: WorkState[]): WorkEvidence[] =>
  states.flatMap((state) => work.filter((one) => workStateOf(one) === state));

/** The work that has yet to show that it is served as before, the worst first. */
const unrecoveredWork = (program: ProgramState): WorkEvidence[] =>
  workInStates(program, 'refused', 'missing', 'changed', 'suspect', 'due').filter(
    (one) => !(one.servedAgain === 'once' && workStateOf(one) === 'due'),
  );

/** A command that was left on an old connection is no hang once that work goes on elsewhere. */
const stuckWaits = ({ waits }: ProgramState): WaitingCommand[] =>
  waits.filter(({ goesOnElsewhere }) => !goesOnElsewhere);

/** Whether a program is not yet known to do all that it did before the fault. */
export const hasUnrecoveredWork = (program: ProgramState): boolean =>
  unrecoveredWork(program).length > 0 ||
  stuckWaits(program).length > 0 ||
  (program.locks ?? []).some(({ isDue, stuck }) => isDue || stuck);

/** Whether it is too early to tell if some of a program's work is back. */
export const hasWorkDue = (program: ProgramState): boolean =>
  workInStates(program, 'due').length > 0 || (program.locks ?? []).some(({ isDue }) => isDue);

export interface JudgedPeriod {
  /** When the fault began and when observation ended, ms since 1970. */
  readonly at: number;
  readonly until: number;
  /** Masters that may have lost writes that nobody has seen, such as their last ones before a crash. */
  readonly lossy?: readonly string[];
}

/** Works out how a fault affected a program. */
export function judgeProgram(program: ProgramEvidence, period: JudgedPeriod): ProgramImpact {
  const { facts, atRelease } = program;
  const waitsAtRelease = atRelease ? findWaitsAtRelease(program, atRelease) : [];
  const waited = distinctWaits([...waitsAtRelease, ...stuckWaits(program)]);
  const hung = waitsAtRelease.some(({ on }) => on !== 'program');
  const isLossUnknown = facts.unreadable || period.lossy?.some((node) => program.wroteTo(node));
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
  const isUnproven = atRelease?.silentWork !== undefined && hasUnrecoveredWork(atRelease);
  return isUnproven && programVerdict(impact) === 'survived' ? { ...impact, cutShort: true } : impact;
}

/** Returns the work that had not reached the new master when the program's time to move was up. */
function findWaitsAtRelease(program: ProgramEvidence, atRelease: ProgramState): WaitedWork[] {
  const stuck = stuckWaits(atRelease);
  // If work is still missing after the fault was undone, it was not just waiting for the old master to return.
  if (stuck.length > 0 || unrecoveredWork(program).length > 0) return stuck;
  return workInStates(atRelease, 'refused', 'missing').flatMap((item): WaitedWork[] => {
    const { label: work, kind, isCertain, isInTrouble, hasClientMoved, error } = item;
    if (!isCertain || !isInTrouble) return [];
    if (hasClientMoved) return error ? [] : [{ work, kind, on: 'program' }];
    // Our endpoint leads only to the new master, so a program that uses it cannot have been waiting for the old one.
    return program.facts.via === 'endpoint' ? [] : [{ work, kind, on: 'oldMaster' }];
  });
}

/** The most work items that a report names in each of its lists. */
const MAX_REPORTED_WORK = 20;

function distinctWaits(waits: readonly WaitedWork[]): WaitedWork[] {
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
  const changed = workInStates(program, 'changed');
  const changedWork = labelsOf(changed).flatMap((work) => {
    const change = changed.find(({ label }) => label === work)?.change;
    return change ? [{ work, change }] : [];
  });
  const doubtfulWork = [
    ...workInStates(program, 'suspect'),
    ...workInStates(program, 'refused').filter((one) => !one.isCertain),
    // Missing work may go on under another name, such as in another database, and fail there.
    ...(workInStates(program, 'missing').length > 0 ? workInStates(program, 'unjudged') : []).filter(
      ({ baseline, error }) => !baseline && error && !isTransientError(error.code),
    ),
  ];
  const suspectedError = doubtfulWork[0]?.error?.code;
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
  const stuck = stuckWaits(program);
  // Work that seems to be missing may go on over a connection that could not be followed.
  const failedWork = workInStates(program, 'refused', 'missing').filter(
    ({ isCertain, error }) => isCertain && (error || !program.facts.unreadable),
  );
  const silentSince = Math.min(
    until,
    ...failedWork.map(({ missedSince }) => missedSince),
    ...stuck.map(({ since }) => Math.max(at, since)),
  );
  const goneOutcome = {
    outcome: 'gone',
    silentMs: Math.round(until - silentSince),
    fromMs: Math.round(silentSince - at),
  } as const;
  if (stuck[0]) return { ...goneOutcome, ending: 'silent', node: stuck[0].node };
  const [worst] = failedWork;
  if (!worst) return undefined;
  const { error, label, connectedTo, shard } = worst;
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
  const stopped = labelsOf(failedWork).flatMap((work) => {
    const rate = failedWork.reduce(
      (sum, { label, baseline }) => sum + (label === work && baseline ? baseline.perSecond : 0),
      0,
    );
    const isStopped = rate > 0 && !servedWork.some(({ label }) => label === work);
    return isStopped ? [{ work, perSecond: Number(rate.toPrecision(2)) }] : [];
  });
  return stopped.length > 0 ? { stoppedWork: stopped } : {};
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
  const [worst] = [...work, ...locksWithLongerOutage].sort((a, b) => b.outage.ms - a.outage.ms);
  const outage = worst && worst.outage.ms >= MIN_NOTICEABLE_OUTAGE_MS ? worst.outage : { from: at, ms: 0 };
  const silentMs = Math.round(outage.ms);
  const times = { silentMs, fromMs: Math.round(outage.from - at), ending: undefined };
  if (!hung && !facts.unreadable && !work.some(({ baseline }) => baseline))
    return { ...times, outcome: 'idle', node: undefined };
  return {
    ...times,
    outcome: silentMs > 0 ? 'back' : 'unaffected',
    node: worst?.node,
    ...(Math.round(pauseMs) > Math.max(MIN_NOTICEABLE_OUTAGE_MS, silentMs) && {
      pauseMs: Math.round(pauseMs),
    }),
  };
}
