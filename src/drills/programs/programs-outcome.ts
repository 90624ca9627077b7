import { formatCount, formatDuration } from '../../core/model/format';
import type { ProgramImpact } from '../../core/model/observed/program-impact';
import { joinTexts, type Text, text } from '../../core/model/text';
import {
  compareImpactsWorstFirst,
  describeWorkProblems,
  hasOnlyLauncherName,
  isLockedOut,
  isUnnamedProgram,
  MIN_NOTICEABLE_OUTAGE_MS,
  programName,
  programTitle,
  programVerdict,
  wasObserved,
} from './program-impact';

/** A headline names this many programs. */
const MAX_NAMED_PROGRAMS = 3;

const nameInSentence = (program: ProgramImpact): Text | string =>
  program.builtWith && hasOnlyLauncherName(program)
    ? text('your {0} program', program.builtWith)
    : programName(program);

function formatProgramNames(programs: readonly ProgramImpact[]): Text | string {
  const names = joinTexts(programs.slice(0, MAX_NAMED_PROGRAMS).map(nameInSentence), ', ') ?? '';
  return programs.length > MAX_NAMED_PROGRAMS
    ? text('{0} and {1} more', names, programs.length - MAX_NAMED_PROGRAMS)
    : names;
}

/** The writes that a program lost, to follow its name in a headline; undefined if it is not known to have lost any. */
function headlineLoss({ lostWrites = 0, possiblyLostWrites = 0 }: ProgramImpact): Text | undefined {
  const least = formatCount(lostWrites);
  const most = formatCount(lostWrites + possiblyLostWrites);
  if (lostWrites === 0) return possiblyLostWrites ? text('may have lost up to {0} writes', most) : undefined;
  return possiblyLostWrites ? text('lost {0} to {1} writes', least, most) : text('lost {0} writes', least);
}

/**
 * Such as "shop hung for 37 s." If the program lost writes, the time includes the period in which a replaced master
 * answered it.
 */
function failureSentence(program: ProgramImpact, programs: readonly ProgramImpact[]): Text {
  const { outcome, cutShort, hung, silentMs, pauseMs = MIN_NOTICEABLE_OUTAGE_MS } = program;
  const name = programTitle(program, programs);
  const loss = headlineLoss(program);
  const time = silentMs > 0 ? formatDuration(silentMs) : text('less than {0}', formatDuration(pauseMs));
  if (program.isAmbiguous && loss) return text('{0} may have been interrupted, and {1}.', name, loss);
  if (isLockedOut(program) && !hung && (outcome !== 'gone' || program.ending === 'stopped'))
    return loss
      ? text('{0} no longer gets a lock, and {1}.', name, loss)
      : text('{0} no longer gets a lock.', name);
  if (outcome === 'gone' && !cutShort)
    return loss ? text('{0} did not come back and {1}.', name, loss) : text('{0} did not come back.', name);
  if (hung && silentMs > 0)
    return loss
      ? text('{0} hung, was interrupted for {1}, and {2}.', name, time, loss)
      : text('{0} hung for {1}.', name, time);
  return loss
    ? text('{0} was interrupted for {1} and {2}.', name, time, loss)
    : text('{0} hung until the fault was undone.', name);
}

const troubleSentences = (program: ProgramImpact): Text[] =>
  program.cutShort || program.isAmbiguous
    ? []
    : describeWorkProblems(program).map((one) => text('{0}.', one));

/** Sums up what happened to all programs, the worst first. */
export function summarizePrograms(programs: readonly ProgramImpact[]): Text {
  const judged = programs.filter(wasObserved);
  const [firstJudged] = judged;
  if (!firstJudged) return text('None of your programs was using the topology.');
  const failed = judged.filter((one) => programVerdict(one) === 'failed').sort(compareImpactsWorstFirst);
  const unknown = judged.filter((one) => programVerdict(one) === 'unknown');
  const [failedInDetail, otherFailed] =
    failed.length > 2 ? [failed.slice(0, 1), failed.slice(1)] : [failed, []];
  const sentences = [
    ...failedInDetail.flatMap((one) => [failureSentence(one, programs), ...troubleSentences(one)]),
    otherFailed.length > 0 &&
      text('{0} more programs failed: {1}.', otherFailed.length, formatProgramNames(otherFailed)),
    unknown.length > 0 &&
      text('It is not certain that {0} came back without losing anything.', formatProgramNames(unknown)),
    ...(unknown.length === 1 ? unknown.flatMap(troubleSentences) : []),
  ].filter((sentence) => sentence !== false);
  const [first, ...more] = sentences;
  if (first) return (more.length > 0 && joinTexts(sentences, ' ')) || first;
  const passed = passedSentence(judged, programs, firstJudged);
  const unjudged = [...new Set(judged.flatMap(({ unjudgedWork = [] }) => unjudgedWork))];
  const unjudgedList =
    unjudged.slice(0, MAX_NAMED_PROGRAMS).join(', ') + (unjudged.length > MAX_NAMED_PROGRAMS ? ', …' : '');
  const caveats = [
    ...(judged.some(mayMissMessages) ? [text('Messages that subscribers missed are not counted.')] : []),
    ...(unjudged.length > 0 ? [text('Work that did not run again was not judged: {0}.', unjudgedList)] : []),
  ];
  return (caveats.length > 0 && joinTexts([passed, ...caveats], ' ')) || passed;
}

const mayMissMessages = ({ work = [], silentMs }: ProgramImpact): boolean =>
  silentMs > 0 && work.some((one) => /^[PS]?SUBSCRIBE /.test(one));

/** @param judged the programs that were seen working, and came back; `firstJudged` is the first of them */
function passedSentence(
  judged: readonly ProgramImpact[],
  programs: readonly ProgramImpact[],
  firstJudged: ProgramImpact,
): Text {
  if (judged.some((one) => isUnnamedProgram(one) && one.connections > 1))
    return text(
      'No failure was seen in your programs. Their connections without a name cannot be told apart, so they were judged together.',
    );
  const longest = Math.max(...judged.map(({ silentMs }) => silentMs));
  if (judged.length < programs.length)
    return text(
      'The programs that were active came back. The effect on {0} is unknown.',
      formatProgramNames(programs.filter((one) => !wasObserved(one))),
    );
  if (longest === 0 && judged.some(({ pauseMs }) => pauseMs))
    return text('Your programs work, but some send too seldom to show a short interruption.');
  if (judged.length > 1)
    return longest === 0
      ? text('No program of yours was interrupted.')
      : text('All your programs came back, the last one after {0}.', formatDuration(longest));
  const name = programTitle(firstJudged, programs);
  return longest === 0
    ? text('{0} was not interrupted and lost no writes.', name)
    : text('{0} came back after {1} and lost no writes.', name, formatDuration(longest));
}
