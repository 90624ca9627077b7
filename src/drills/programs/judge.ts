// The one rule for all observers: a program has survived if its regular work is served again as it was before the fault.

import type { ProgramImpact, Refusal, WaitedWork } from '../../core/model/observed/program-impact';
import { distinctBy } from '../../core/model/util/collections';
import type { ProgramEvidence, ProgramState, Wait, WorkEvidence } from './evidence';
import { isPassing } from './forwarded/reply-record';
import { NOTICED_MS, programVerdict } from './program-impact';

/**
 * - `unjudged`: it was too rare, or it came back and has since finished.
 * - `due`: it is not back yet, which may still be chance.
 * - `changed`: it is served, but not as before.
 * - `suspect`: it is too rare to tell whether its error lasts.
 */
type WorkState = 'served' | 'unjudged' | 'due' | 'changed' | 'suspect' | 'missing' | 'refused';

function stateOf({ baseline, servedAgain, quietMs, isInTrouble, error, change }: WorkEvidence): WorkState {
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

const workIn = ({ work }: ProgramState, ...states: WorkState[]): WorkEvidence[] =>
  states.flatMap((state) => work.filter((one) => stateOf(one) === state));

/** The work that has yet to show that it is served as before, the worst first. */
const workBehind = (situation: ProgramState): WorkEvidence[] =>
  workIn(situation, 'refused', 'missing', 'changed', 'suspect', 'due').filter(
    (one) => !(one.servedAgain === 'once' && stateOf(one) === 'due'),
  );

/** A command that was left on an old connection is no hang once that work goes on elsewhere. */
const stuckWaits = ({ waits }: ProgramState): Wait[] =>
  waits.filter(({ goesOnElsewhere }) => !goesOnElsewhere);

/** Whether a program is not yet known to do all that it did before the fault. */
export const isBehind = (situation: ProgramState): boolean =>
  workBehind(situation).length > 0 ||
  stuckWaits(situation).length > 0 ||
  (situation.locks ?? []).some(({ isDue, stuck }) => isDue || stuck);

/** Whether some of its work has not had the time that it takes to tell if it is back. */
export const hasWorkDue = (situation: ProgramState): boolean =>
  workIn(situation, 'due').length > 0 || (situation.locks ?? []).some(({ isDue }) => isDue);

export interface JudgedPeriod {
  /** When the fault began and when observation ended, ms since 1970. */
  readonly at: number;
  readonly until: number;
  /** Masters that may have lost writes that nobody has seen, such as their last ones before a crash. */
  readonly lossy?: readonly string[];
}

/** What a fault meant for a program. */
export function judge(program: ProgramEvidence, period: JudgedPeriod): ProgramImpact {
  const { facts, atRelease } = program;
  const held = atRelease ? waitedAtRelease(program, atRelease) : [];
  const waited = distinct([...held, ...stuckWaits(program)]);
  const hung = held.some(({ on }) => on !== 'program');
  const isLossUnknown = facts.unreadable || period.lossy?.some((node) => program.wroteTo(node));
  const stuckLocks = (program.locks ?? []).flatMap(({ stuck }) => stuck ?? []).slice(0, MAX_NAMED);
  const impact: ProgramImpact = {
    ...facts,
    ...workReport(program),
    ...(failureOf(program, period) ?? recoveryOf(program, period, hung)),
    lostWrites: facts.lostWrites || (isLossUnknown ? undefined : 0),
    ...(hung && { hung }),
    ...(stuckLocks.length > 0 && { stuckLocks }),
    ...(waited.length > 0 && { waited }),
  };
  const isMissed = impact.outcome === 'gone' ? impact.ending !== 'refused' : hung;
  if (isMissed && program.hasLookalike)
    return { ...impact, hung: undefined, ending: undefined, waited: undefined, isAmbiguous: true };
  // If it sent nothing at all until the fault was undone, it may have stalled, or had nothing to do.
  const isUnproven = atRelease?.silentWork !== undefined && isBehind(atRelease);
  return isUnproven && programVerdict(impact) === 'survived' ? { ...impact, cutShort: true } : impact;
}

/** What had not reached the new master when the program's time to move was up. */
function waitedAtRelease(program: ProgramEvidence, atRelease: ProgramState): WaitedWork[] {
  const stuck = stuckWaits(atRelease);
  // If work is still missing after the fault was undone, it was not just waiting for the old master to return.
  if (stuck.length > 0 || workBehind(program).length > 0) return stuck;
  return workIn(atRelease, 'refused', 'missing').flatMap((one): WaitedWork[] => {
    const { label: work, kind, isCertain, isInTrouble, hasClientMoved, error } = one;
    if (!isCertain || !isInTrouble) return [];
    if (hasClientMoved) return error ? [] : [{ work, kind, on: 'program' }];
    // Our endpoint leads only to the new master, so a program that uses it cannot have been waiting for the old one.
    return program.facts.via === 'endpoint' ? [] : [{ work, kind, on: 'oldMaster' }];
  });
}

/** A report names this much work in each of its lists. */
const MAX_NAMED = 20;

function distinct(waits: readonly WaitedWork[]): WaitedWork[] {
  return distinctBy(waits, ({ work, kind, library }) => `${work} ${kind} ${library}`)
    .map(({ work, kind, on, node, blockMs, library }) => ({ work, kind, on, node, blockMs, library }))
    .filter(({ kind }, i) => kind !== 'command' || i < MAX_NAMED);
}

const labelsOf = (work: readonly Pick<WorkEvidence, 'label'>[]): string[] =>
  [...new Set(work.flatMap(({ label }) => label ?? []))].slice(0, MAX_NAMED);

/** Names the work that is not back, and that which could not be judged. */
function workReport(program: ProgramEvidence): Partial<ProgramImpact> {
  const missingWork = labelsOf([...workBehind(program), { label: program.silentWork }]);
  const judged = labelsOf(program.work.filter((one) => stateOf(one) !== 'unjudged'));
  const unjudgedWork = labelsOf(workIn(program, 'unjudged').filter(({ error }) => !error)).filter(
    (label) => !judged.includes(label) && !missingWork.includes(label),
  );
  const changed = workIn(program, 'changed');
  const changedWork = labelsOf(changed).flatMap((work) => {
    const change = changed.find(({ label }) => label === work)?.change;
    return change ? [{ work, change }] : [];
  });
  const doubted = [
    ...workIn(program, 'suspect'),
    ...workIn(program, 'refused').filter((one) => !one.isCertain),
    // Missing work may go on under another name, such as in another database, and fail there.
    ...(workIn(program, 'missing').length > 0 ? workIn(program, 'unjudged') : []).filter(
      ({ baseline, error }) => !baseline && error && !isPassing(error.code),
    ),
  ];
  const suspectedError = doubted[0]?.error?.code;
  return {
    ...(missingWork.length > 0 && { missingWork }),
    ...(unjudgedWork.length > 0 && { unjudgedWork }),
    ...(changedWork.length > 0 && { changedWork }),
    ...(suspectedError && { suspectedError }),
  };
}

type Outcome = Pick<ProgramImpact, 'outcome' | 'ending' | 'node' | 'silentMs' | 'fromMs'> &
  Partial<ProgramImpact>;

/** Undefined unless the program is known not to work. */
function failureOf(program: ProgramEvidence, { at, until }: JudgedPeriod): Outcome | undefined {
  const stuck = stuckWaits(program);
  // Work that seems to be missing may go on over a connection that could not be followed.
  const failed = workIn(program, 'refused', 'missing').filter(
    ({ isCertain, error }) => isCertain && (error || !program.facts.unreadable),
  );
  const from = Math.min(
    until,
    ...failed.map(({ missedSince }) => missedSince),
    ...stuck.map(({ since }) => Math.max(at, since)),
  );
  const gone = {
    outcome: 'gone',
    silentMs: Math.round(until - from),
    fromMs: Math.round(from - at),
  } as const;
  if (stuck[0]) return { ...gone, ending: 'silent', node: stuck[0].node };
  const [worst] = failed;
  if (!worst) return undefined;
  const { error, label, connectedTo, shard } = worst;
  if (error) {
    // Readers of a report take a node's last refusal for the cause.
    const rank = ({ node, code }: Refusal): number => Number(node === error.node && code === error.code);
    const refusals = program.facts.refusals.toSorted((a, b) => rank(a) - rank(b));
    return { ...gone, ending: 'refused', node: error.node, refusals };
  }
  if (label === undefined)
    return { ...gone, ending: connectedTo === undefined ? 'disconnected' : 'silent', node: connectedTo };
  const isAround =
    connectedTo !== undefined ||
    failed.some(({ kind }) => kind !== 'command') ||
    workIn(program, 'served').some((one) => one.baseline && one.shard === shard);
  if (!isAround) return { ...gone, ending: 'disconnected', node: undefined };
  return { ...gone, ending: 'stopped', node: undefined, ...stoppedWork(program, failed) };
}

/** The work that no shard serves any more, with the rate that it had. */
function stoppedWork(
  program: ProgramEvidence,
  failed: readonly WorkEvidence[],
): Pick<ProgramImpact, 'stoppedWork'> {
  const served = workIn(program, 'served').filter(({ baseline }) => baseline?.perSecond);
  const stopped = labelsOf(failed).flatMap((work) => {
    const rate = failed.reduce(
      (sum, { label, baseline }) => sum + (label === work && baseline ? baseline.perSecond : 0),
      0,
    );
    const isStopped = rate > 0 && !served.some(({ label }) => label === work);
    return isStopped ? [{ work, perSecond: Number(rate.toPrecision(2)) }] : [];
  });
  return stopped.length > 0 ? { stoppedWork: stopped } : {};
}

function recoveryOf(
  { work, locks = [], facts, pauseMs }: ProgramEvidence,
  { at }: JudgedPeriod,
  hung: boolean,
): Outcome {
  // If the wait for a lock also shows in the work that it held up, that is timed more exactly.
  const unseen = locks.filter((lock) => work.every(({ outage }) => lock.outage.ms > outage.ms + NOTICED_MS));
  const [worst] = [...work, ...unseen].sort((a, b) => b.outage.ms - a.outage.ms);
  const outage = worst && worst.outage.ms >= NOTICED_MS ? worst.outage : { from: at, ms: 0 };
  const silentMs = Math.round(outage.ms);
  const times = { silentMs, fromMs: Math.round(outage.from - at), ending: undefined };
  if (!hung && !facts.unreadable && !work.some(({ baseline }) => baseline))
    return { ...times, outcome: 'idle', node: undefined };
  return {
    ...times,
    outcome: silentMs > 0 ? 'back' : 'unaffected',
    node: worst?.node,
    ...(Math.round(pauseMs) > Math.max(NOTICED_MS, silentMs) && { pauseMs: Math.round(pauseMs) }),
  };
}
