// The one rule for all observers: a program has survived if its regular work is served again as it was before the fault.

import type {
  ClientProgramImpact,
  RefusedCommands,
  StalledWorkload,
} from '../../core/model/observed/program-impact';
import { distinctBy } from '../../core/model/util/collections';
import type { ProgramEvidence, ProgramWorkloadState, WaitingCommand, WorkloadEvidence } from './evidence';
import { MIN_NOTICEABLE_OUTAGE_MS, programVerdict } from './program-impact';
import { isTransientFailoverError } from './workloads/reply-stats';

/**
 * - `unjudged`: it was too rare, or it came back and has since finished.
 * - `due`: it is not back yet, which may still be chance.
 * - `changed`: it is served, but not as before.
 * - `suspect`: it is too rare to tell whether its error lasts.
 */
type WorkloadState = 'served' | 'unjudged' | 'due' | 'changed' | 'suspect' | 'missing' | 'refused';

function workloadStateOf({
  baseline,
  servedSinceRecovery: servedAgain,
  unservedMs: quietMs,
  hasFailedSinceServed,
  error,
  degradation: change,
}: WorkloadEvidence): WorkloadState {
  if (error?.recurrence === 'lasting') return 'refused';
  if (!baseline) {
    if (error?.recurrence === 'suspect') return 'suspect';
    return servedAgain === 'never' ? 'unjudged' : 'served';
  }
  const isOverdue = quietMs > baseline.stoppedAfterMs;
  if (servedAgain === 'regularly' && !isOverdue) return change ? 'changed' : 'served';
  if (servedAgain === 'regularly' && !hasFailedSinceServed) return 'unjudged';
  if (error) return 'refused';
  return isOverdue ? 'missing' : 'due';
}

const workloadsInStates = (
  { workloadEvidence }: ProgramWorkloadState,
  ...states: WorkloadState[]
): WorkloadEvidence[] =>
  states.flatMap((state) => workloadEvidence.filter((one) => workloadStateOf(one) === state));

/** The work that has yet to show that it is served as before, the worst first. */
const unrecoveredWorkloads = (program: ProgramWorkloadState): WorkloadEvidence[] =>
  workloadsInStates(program, 'refused', 'missing', 'changed', 'suspect', 'due').filter(
    (one) => !(one.servedSinceRecovery === 'once' && workloadStateOf(one) === 'due'),
  );

/** A command that was left on an old connection is no hang once that work goes on elsewhere. */
const stuckWaits = ({ waitingCommands: waits }: ProgramWorkloadState): WaitingCommand[] =>
  waits.filter(({ continuesOnOtherConnections: goesOnElsewhere }) => !goesOnElsewhere);

/** Whether a program is not yet known to do all that it did before the fault. */
export const hasUnrecoveredWorkload = (program: ProgramWorkloadState): boolean =>
  unrecoveredWorkloads(program).length > 0 ||
  stuckWaits(program).length > 0 ||
  (program.locks ?? []).some(({ isTooEarlyToJudge: isDue, stuckLock: stuck }) => isDue || stuck);

/** Whether it is too early to tell if some of a program's work is back. */
export const hasWorkloadTooEarlyToJudge = (program: ProgramWorkloadState): boolean =>
  workloadsInStates(program, 'due').length > 0 ||
  (program.locks ?? []).some(({ isTooEarlyToJudge: isDue }) => isDue);

export interface JudgedPeriod {
  /** When the fault began and when observation ended, ms since 1970. */
  readonly faultAt: number;
  readonly until: number;
  /** Masters that may have lost writes that nobody has seen, such as their last ones before a crash. */
  readonly mastersWithPossibleLoss?: readonly string[];
}

/** Works out how a fault affected a program. */
export function judgeProgram(program: ProgramEvidence, period: JudgedPeriod): ClientProgramImpact {
  const { facts, stateAtFaultEnd } = program;
  const waitsAtFaultEnd = stateAtFaultEnd ? findWaitsAtFaultEnd(program, stateAtFaultEnd) : [];
  const stalledWorkloads = distinctWaits([...waitsAtFaultEnd, ...stuckWaits(program)]);
  const hung = waitsAtFaultEnd.some(({ on }) => on !== 'program');
  const isLossUnknown =
    facts.unreadable || period.mastersWithPossibleLoss?.some((node) => program.mayHaveWrittenTo(node));
  const stuckLocks = (program.locks ?? [])
    .flatMap(({ stuckLock: stuck }) => stuck ?? [])
    .slice(0, MAX_REPORTED_WORKLOADS);
  const impact: ClientProgramImpact = {
    ...facts,
    ...summarizeWorkloads(program),
    ...(failedOutcomeOf(program, period) ?? recoveredOutcomeOf(program, period, hung)),
    lostWrites: facts.lostWrites || (isLossUnknown ? undefined : 0),
    ...(hung && { hung }),
    ...(stuckLocks.length > 0 && { stuckLocks }),
    ...(stalledWorkloads.length > 0 && { waited: stalledWorkloads }),
  };
  const seemsAbsent = impact.outcome === 'gone' ? impact.ending !== 'refused' : hung;
  if (seemsAbsent && program.mayHaveOtherIdentity)
    return { ...impact, hung: undefined, ending: undefined, waited: undefined, isAmbiguous: true };
  // A program that sent nothing at all until the fault was undone may have stalled, or had nothing to do.
  const isUnproven =
    stateAtFaultEnd?.mainCommandIfIdle !== undefined && hasUnrecoveredWorkload(stateAtFaultEnd);
  return isUnproven && programVerdict(impact) === 'survived' ? { ...impact, cutShort: true } : impact;
}

/** Returns the work that had not reached the new master when the program's time to move was up. */
function findWaitsAtFaultEnd(
  program: ProgramEvidence,
  stateAtFaultEnd: ProgramWorkloadState,
): StalledWorkload[] {
  const stuckCommands = stuckWaits(stateAtFaultEnd);
  // If work is still missing after the fault was undone, it was not just waiting for the old master to return.
  if (stuckCommands.length > 0 || unrecoveredWorkloads(program).length > 0) return stuckCommands;
  return workloadsInStates(stateAtFaultEnd, 'refused', 'missing').flatMap((item): StalledWorkload[] => {
    const { label: commandLabel, kind, isCertain, hasFailedSinceServed, hasClientMoved, error } = item;
    if (!isCertain || !hasFailedSinceServed) return [];
    if (hasClientMoved) return error ? [] : [{ work: commandLabel, kind, on: 'program' }];
    // Our endpoint leads only to the new master, so a program that uses it cannot have been waiting for the old one.
    return program.facts.via === 'endpoint' ? [] : [{ work: commandLabel, kind, on: 'oldMaster' }];
  });
}

/** The most workloads that a report names in each of its lists. */
const MAX_REPORTED_WORKLOADS = 20;

function distinctWaits(waits: readonly StalledWorkload[]): StalledWorkload[] {
  return distinctBy(waits, ({ work: commandLabel, kind, library }) => `${commandLabel} ${kind} ${library}`)
    .map(({ work: commandLabel, kind, on, node, blockMs, library }) => ({
      work: commandLabel,
      kind,
      on,
      node,
      blockMs,
      library,
    }))
    .filter(({ kind }, i) => kind !== 'command' || i < MAX_REPORTED_WORKLOADS);
}

const labelsOf = (labeledItems: readonly Pick<WorkloadEvidence, 'label'>[]): string[] =>
  [...new Set(labeledItems.flatMap(({ label }) => label ?? []))].slice(0, MAX_REPORTED_WORKLOADS);

/** Names the work that is not back, and the work that could not be judged. */
function summarizeWorkloads(program: ProgramEvidence): Partial<ClientProgramImpact> {
  const missingCommands = labelsOf([...unrecoveredWorkloads(program), { label: program.mainCommandIfIdle }]);
  const judgedLabels = labelsOf(
    program.workloadEvidence.filter((one) => workloadStateOf(one) !== 'unjudged'),
  );
  const unjudgedCommands = labelsOf(
    workloadsInStates(program, 'unjudged').filter(({ error }) => !error),
  ).filter((label) => !judgedLabels.includes(label) && !missingCommands.includes(label));
  const changedItems = workloadsInStates(program, 'changed');
  const degradedWorkloads = labelsOf(changedItems).flatMap((commandLabel) => {
    const change = changedItems.find(({ label }) => label === commandLabel)?.degradation;
    return change ? [{ work: commandLabel, change }] : [];
  });
  const workloadsWithSuspectErrors = [
    ...workloadsInStates(program, 'suspect'),
    ...workloadsInStates(program, 'refused').filter((one) => !one.isCertain),
    // Missing work may go on under another name, such as in another database, and fail there.
    ...(workloadsInStates(program, 'missing').length > 0
      ? workloadsInStates(program, 'unjudged')
      : []
    ).filter(({ baseline, error }) => !baseline && error && !isTransientFailoverError(error.code)),
  ];
  const suspectedError = workloadsWithSuspectErrors[0]?.error?.code;
  return {
    ...(missingCommands.length > 0 && { missingWork: missingCommands }),
    ...(unjudgedCommands.length > 0 && { unjudgedWork: unjudgedCommands }),
    ...(degradedWorkloads.length > 0 && { changedWork: degradedWorkloads }),
    ...(suspectedError && { suspectedError }),
  };
}

type ProgramOutcomeFields = Pick<ClientProgramImpact, 'outcome' | 'ending' | 'node' | 'silentMs' | 'fromMs'> &
  Partial<ClientProgramImpact>;

/** Undefined unless the program is known not to work. */
function failedOutcomeOf(
  program: ProgramEvidence,
  { faultAt: at, until }: JudgedPeriod,
): ProgramOutcomeFields | undefined {
  const stuckCommands = stuckWaits(program);
  // Work that seems to be missing may go on over a connection that could not be followed.
  const failedWorkloads = workloadsInStates(program, 'refused', 'missing').filter(
    ({ isCertain, error }) => isCertain && (error || !program.facts.unreadable),
  );
  const silentSince = Math.min(
    until,
    ...failedWorkloads.map(({ missedSince }) => missedSince),
    ...stuckCommands.map(({ since }) => Math.max(at, since)),
  );
  const goneOutcome = {
    outcome: 'gone',
    silentMs: Math.round(until - silentSince),
    fromMs: Math.round(silentSince - at),
  } as const;
  if (stuckCommands[0]) return { ...goneOutcome, ending: 'silent', node: stuckCommands[0].node };
  const [worstWorkload] = failedWorkloads;
  if (!worstWorkload) return undefined;
  const { error, label, connectedTo, shard } = worstWorkload;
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
    failedWorkloads.some(({ kind }) => kind !== 'command') ||
    workloadsInStates(program, 'served').some((one) => one.baseline && one.shard === shard);
  if (!isStillConnected) return { ...goneOutcome, ending: 'disconnected', node: undefined };
  return {
    ...goneOutcome,
    ending: 'stopped',
    node: undefined,
    ...findStoppedWorkloads(program, failedWorkloads),
  };
}

/** The work that no shard serves any more, with the rate that it had. */
function findStoppedWorkloads(
  program: ProgramEvidence,
  failedWorkloads: readonly WorkloadEvidence[],
): Pick<ClientProgramImpact, 'stoppedWork'> {
  const servedWorkloads = workloadsInStates(program, 'served').filter(({ baseline }) => baseline?.perSecond);
  const stoppedItems = labelsOf(failedWorkloads).flatMap((commandLabel) => {
    const rate = failedWorkloads.reduce(
      (sum, { label, baseline }) => sum + (label === commandLabel && baseline ? baseline.perSecond : 0),
      0,
    );
    const isStopped = rate > 0 && !servedWorkloads.some(({ label }) => label === commandLabel);
    return isStopped ? [{ work: commandLabel, perSecond: Number(rate.toPrecision(2)) }] : [];
  });
  return stoppedItems.length > 0 ? { stoppedWork: stoppedItems } : {};
}

function recoveredOutcomeOf(
  { workloadEvidence, locks = [], facts, longestIdleMs: pauseMs }: ProgramEvidence,
  { faultAt: at }: JudgedPeriod,
  hung: boolean,
): ProgramOutcomeFields {
  // If the wait for a lock also shows in the work that it held up, the work's outage is the more exact figure.
  const locksWithLongerOutage = locks.filter((lock) =>
    workloadEvidence.every(
      ({ longestOutage: outage }) => lock.longestOutage.ms > outage.ms + MIN_NOTICEABLE_OUTAGE_MS,
    ),
  );
  const [longestOutageItem] = [...workloadEvidence, ...locksWithLongerOutage].sort(
    (a, b) => b.longestOutage.ms - a.longestOutage.ms,
  );
  const outage =
    longestOutageItem && longestOutageItem.longestOutage.ms >= MIN_NOTICEABLE_OUTAGE_MS
      ? longestOutageItem.longestOutage
      : { from: at, ms: 0 };
  const silentMs = Math.round(outage.ms);
  const times = { silentMs, fromMs: Math.round(outage.from - at), ending: undefined };
  if (!hung && !facts.unreadable && !workloadEvidence.some(({ baseline }) => baseline))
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
