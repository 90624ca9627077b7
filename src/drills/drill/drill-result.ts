import { formatCount, formatDuration } from '../../core/model/format';
import type { DrillClientImpact, DrillOutcome } from '../../core/model/observed/drill-report';
import { joinTexts, type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { FAULT_DEFINITIONS, faultTextsOf } from '../faults/faults';
import { wasProgramActive } from '../programs/program-impact';
import { PRE_FAULT_DURATION_MS } from './drill-phases';
import { programHeadlineSentences } from './with-programs/program-run';

/** The length of the interval that one count of writes covers. */
export const WRITE_COUNT_INTERVAL_MS = 100;

/** Three minutes of counts; later writes are not counted. */
const MAX_COUNTS = 1800;

/**
 * Counts events per interval of {@link WRITE_COUNT_INTERVAL_MS}. All times are in ms on the same clock.
 * @param endAt intervals that are not complete by then are left out
 */
export function countPerInterval(timestamps: readonly number[], faultAt: number, endAt: number): number[] {
  const startAt = faultAt - PRE_FAULT_DURATION_MS;
  const length = Math.min(Math.max(0, Math.floor((endAt - startAt) / WRITE_COUNT_INTERVAL_MS)), MAX_COUNTS);
  const counts = new Array<number>(length).fill(0);
  for (const timestamp of timestamps) {
    const index = Math.floor((timestamp - startAt) / WRITE_COUNT_INTERVAL_MS);
    const count = counts[index];
    if (count !== undefined) counts[index] = count + 1;
  }
  return counts;
}

/** The longest wait of any client, in ms; 0 if none was affected. */
export function longestWaitMs(impacts: readonly DrillClientImpact[]): number {
  return Math.max(0, ...impacts.flatMap(({ waits }) => waits.map((wait) => wait.forMs)));
}

/** The acknowledged writes that were lost; undefined if that could not be determined. */
export const countLostWrites = ({ felt }: Pick<DrillOutcome, 'felt'>): number | undefined =>
  felt.some(({ lost }) => lost === undefined) ? undefined : felt.reduce((sum, { lost = 0 }) => sum + lost, 0);

export const countFailedWrites = ({ felt }: DrillOutcome): number =>
  felt.flatMap(({ writes }) => writes.failed).reduce((sum, count) => sum + count, 0);

/** What happened to the node, as the start of a sentence. */
export function describeFault(drill: DrillOutcome): Text {
  const { script, fault, victim } = drill;
  const faultText = faultTextsOf(drill).describeInPastTense(victim.name);
  if (!script) return faultText;
  const { name, exitCode } = script;
  if (fault === 'none') return exitCode === 0 ? text('{0} was run', name) : text('{0} failed', name);
  return exitCode === 0
    ? text('{0}, and {1} was run', faultText, name)
    : text('{0}, and {1} failed', faultText, name);
}

/**
 * Describes how the user's script went wrong, as the end of a sentence; undefined if it succeeded, or if there was
 * none.
 */
export function describeScriptFailure({ script }: DrillOutcome): Text | undefined {
  if (!script || script.exitCode === 0) return undefined;
  const duration = formatDuration(script.tookMs);
  if (script.ending === 'exited')
    return text('it exited with code {0} after {1}', String(script.exitCode), duration);
  return script.ending === 'timedOut'
    ? text('it was still running at its time limit, and was stopped after {0}', duration)
    : text('it was canceled after {0}', duration);
}

/** How the user's script ended, in a sentence; undefined if there was none. */
export function describeScriptOutcome(drill: DrillOutcome): Text | undefined {
  const { script } = drill;
  if (!script) return undefined;
  const failure = describeScriptFailure(drill);
  return failure
    ? text('{0} did not succeed: {1}.', script.name, failure)
    : text('{0} succeeded after {1}.', script.name, formatDuration(script.tookMs));
}

/** Describes the health at the end, unless the drill's `trouble` already does. */
export const describeFinalHealth = ({ health, trouble }: DrillOutcome): Text | undefined =>
  trouble ? undefined : health && text('Health at the end: {0}', health);

export const earlyDemotionRemark = (oldMaster: string): Text =>
  text(
    'Your program could no longer reach {0}, so the drill told a sentinel not to wait the usual 10 s before making it a replica.',
    oldMaster,
  );

/** Whether any of the user's programs was seen working. They then come first, and the test clients are named as such. */
export const hadObservedPrograms = ({ programs = [] }: DrillOutcome): boolean =>
  programs.some(wasProgramActive);

/**
 * Whether a program was seen working, or one was started for the drill: the test clients say nothing about it, even if
 * it was idle.
 */
export const isDrillAboutPrograms = (drill: DrillOutcome): boolean =>
  hadObservedPrograms(drill) || drill.run !== undefined;

/** Clients that lost writes were affected, even if they noticed nothing. */
const hadUnnoticedLoss = (impacts: readonly DrillClientImpact[]): boolean =>
  longestWaitMs(impacts) === 0 && Boolean(countLostWrites({ felt: impacts }));

/** Describes the impact on the drill's own clients, for a report that is about the user's programs. */
export function describeTestClientsOutcome(impacts: readonly DrillClientImpact[]): Text {
  const waitMs = longestWaitMs(impacts);
  const lostCount = countLostWrites({ felt: impacts });
  if (hadUnnoticedLoss(impacts))
    return text(
      'The test clients of the drill never had to wait, but lost {0} writes.',
      formatCount(lostCount ?? 0),
    );
  const waitText =
    waitMs === 0 ? text('were not affected') : text('could not write for {0}', formatDuration(waitMs));
  if (lostCount === undefined)
    return text('The test clients of the drill {0}; whether they lost writes is unknown.', waitText);
  return lostCount === 0
    ? text('The test clients of the drill {0}, and kept all their own writes.', waitText)
    : text('The test clients of the drill {0}, and lost {1} writes.', waitText, formatCount(lostCount));
}

/** Sums up a drill. */
export function describeDrillOutcome(drill: DrillOutcome): Text {
  const { felt, programs = [], run } = drill;
  // Stored texts must not be nested any deeper than the sentences of a headline already are.
  const sentences = [
    text('{0}.', describeFault(drill)),
    ...programHeadlineSentences(programs, run),
    describeTestClientsOutcome(felt),
  ];
  const outcomeWithPrograms = isDrillAboutPrograms(drill) && joinTexts(sentences, ' ');
  if (outcomeWithPrograms) return outcomeWithPrograms;
  if (hadUnnoticedLoss(felt))
    return text('{0}: clients never had to wait, but {1}.', describeFault(drill), describeLoss(felt));
  const waitMs = longestWaitMs(felt);
  const waitText =
    waitMs === 0
      ? text('clients were not affected')
      : text('clients could not write for {0}', formatDuration(waitMs));
  return text('{0}: {1}, and {2}.', describeFault(drill), waitText, describeLoss(felt));
}

/** Sums up a drill's effect on clients, as a headline. */
export function drillVerdict(impacts: readonly DrillClientImpact[]): Text {
  const waitMs = longestWaitMs(impacts);
  const loss = impacts.every(({ lost }) => lost === 0) ? text('nothing was lost') : describeLoss(impacts);
  if (hadUnnoticedLoss(impacts)) return text('Clients never had to wait, but {0}', loss);
  if (waitMs === 0) return text('Clients were not affected, and {0}', loss);
  const worst = impacts.find(({ waits }) => waits.some(({ forMs }) => forMs === waitMs));
  return impacts.length > 1 && worst
    ? text('Clients could not write to {0} for {1}, and {2}', worst.master, formatDuration(waitMs), loss)
    : text('Clients could not write for {0}, and {1}', formatDuration(waitMs), loss);
}

function describeLoss(impacts: readonly DrillClientImpact[]): Text {
  const lostCount = impacts.reduce((sum, one) => sum + (one.lost ?? 0), 0);
  if (lostCount === 1) return text('1 acknowledged write was lost');
  if (lostCount > 0) return text('{0} acknowledged writes were lost', formatCount(lostCount));
  if (impacts.some((one) => one.lost === undefined)) return text('it is unknown whether data was lost');
  return text('no acknowledged write was lost');
}

/** The lessons of a drill: why clients had to wait or lost writes, and what would change that. */
export function drillLessons(drill: DrillOutcome): Text[] {
  const { rescue, shape, fault, victim, felt, masterAfter, lastedMs } = drill;
  const lessonTexts: Text[] = [];
  const hadToWait = longestWaitMs(felt) > 0;
  if (rescue.kind === 'failover' && masterAfter === victim.name) {
    lessonTexts.push(
      text(
        'No replica took over within {0}, although one should have. A failover can take much longer if the vote is split, or if the sentinels are in TILT mode because their machine was suspended.',
        formatDuration(lastedMs),
      ),
    );
  } else if (hadToWait && rescue.kind === 'failover') {
    const detectionTime = formatDuration(rescue.silenceMs);
    lessonTexts.push(
      shape === 'cluster'
        ? text(
            'A master is considered down after {0} without a reply (cluster-node-timeout). A smaller value makes failovers faster, but also causes more unnecessary ones.',
            detectionTime,
          )
        : text(
            'A master is considered down after {0} without a reply (down-after-milliseconds). A smaller value makes failovers faster, but also causes more unnecessary ones.',
            detectionTime,
          ),
    );
  }
  const { lesson, triggersSentinelFailover } = FAULT_DEFINITIONS[fault];
  if (lesson) lessonTexts.push(lesson);
  if (hadToWait && rescue.kind === 'none' && shape === 'replication' && triggersSentinelFailover)
    lessonTexts.push(
      text(
        'With sentinels, a replica would take over automatically: use {0}.',
        userActionTitle('convertToSentinel'),
      ),
    );
  if (felt.slice(1).some(({ refusals }) => refusals.some(({ words }) => words.startsWith('CLUSTERDOWN'))))
    lessonTexts.push(
      text(
        'Clients of the other masters had to wait too: a cluster rejects all commands while some slots are not served (cluster-require-full-coverage).',
      ),
    );
  const reason =
    (felt[0]?.lost ?? 0) > 0 && masterAfter !== undefined && whyWritesWereLost(drill, masterAfter);
  if (reason) lessonTexts.push(reason);
  return lessonTexts;
}

/** Why the master that serves the data afterwards lacks acknowledged writes. Nobody knows all that a script has done. */
function whyWritesWereLost({ fault, shape, victim }: DrillOutcome, masterAfter: string): Text | undefined {
  const wasReplaced = masterAfter !== victim.name;
  if (fault === 'none') return wasReplaced && shape === 'sentinel' ? SENTINEL_FAILOVER_LESSON : undefined;
  if (!wasReplaced)
    return text(
      '{0} came back as master, but some acknowledged writes were missing. With an append-only file (appendonly yes), a server that is killed keeps every acknowledged write.',
      victim.name,
    );
  return fault === 'partition'
    ? text(
        'This was a split brain: {1} went on accepting writes without its replicas, and discarded them when it became a replica of {0}. To limit such losses, set min-replicas-to-write to 1: a master then refuses writes once its replicas have been silent for min-replicas-max-lag seconds.',
        masterAfter,
        victim.name,
      )
    : text(
        '{0} became master, but some writes were missing, because {1} had acknowledged them before its replicas received them. For data that must not be lost, use WAIT 1 after the write, or min-replicas-to-write for all writes.',
        masterAfter,
        victim.name,
      );
}

const SENTINEL_FAILOVER_LESSON = text(
  'After SENTINEL FAILOVER, the old master accepts writes for about 10 s more, and then discards them. To lose none, send it CLIENT PAUSE with WRITE first. Once the sentinel names the new master, send the old one REPLICAOF, and then CLIENT UNPAUSE.',
);
