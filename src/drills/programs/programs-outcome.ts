import { formatCount, formatDuration } from '../../core/model/format';
import type { ClientProgramImpact } from '../../core/model/observed/program-impact';
import { joinTexts, nameList, type Text, text } from '../../core/model/text';
import {
  compareImpactsWorstFirst,
  describeWorkloadProblems,
  hasOnlyLauncherName,
  isBlockedByStuckLock,
  isUnnamedProgram,
  MIN_NOTICEABLE_OUTAGE_MS,
  programDisplayName,
  programSentenceSubject,
  programVerdict,
  wasProgramActive,
} from './program-impact';

/** A headline names this many programs. */
const MAX_NAMED_PROGRAMS = 3;

const nameInSentence = (program: ClientProgramImpact): Text | string =>
  program.builtWith && hasOnlyLauncherName(program)
    ? text('your {0} program', program.builtWith)
    : programDisplayName(program);

function formatProgramNames(programs: readonly ClientProgramImpact[]): Text | string {
  const names = joinTexts(programs.slice(0, MAX_NAMED_PROGRAMS).map(nameInSentence), ', ') ?? '';
  return programs.length > MAX_NAMED_PROGRAMS
    ? text('{0} and {1} more', names, programs.length - MAX_NAMED_PROGRAMS)
    : names;
}

/** The writes that a program lost, to follow its name in a headline; undefined if it is not known to have lost any. */
function describeLostWritesBriefly({
  lostWrites = 0,
  possiblyLostWrites = 0,
}: ClientProgramImpact): Text | undefined {
  const minLost = formatCount(lostWrites);
  const maxLost = formatCount(lostWrites + possiblyLostWrites);
  if (lostWrites === 0)
    return possiblyLostWrites ? text('may have lost up to {0} writes', maxLost) : undefined;
  return possiblyLostWrites
    ? text('lost {0} to {1} writes', minLost, maxLost)
    : text('lost {0} writes', minLost);
}

/**
 * Such as "shop hung for 37 s." If the program lost writes, the time includes the period in which a replaced master
 * answered it.
 */
function failureSentence(program: ClientProgramImpact, programs: readonly ClientProgramImpact[]): Text {
  const { outcome, cutShort, hung, silentMs, pauseMs = MIN_NOTICEABLE_OUTAGE_MS } = program;
  const name = programSentenceSubject(program, programs);
  const loss = describeLostWritesBriefly(program);
  const interruption =
    silentMs > 0 ? formatDuration(silentMs) : text('less than {0}', formatDuration(pauseMs));
  if (program.isAmbiguous && loss) return text('{0} may have been interrupted, and {1}.', name, loss);
  if (isBlockedByStuckLock(program) && !hung && (outcome !== 'gone' || program.ending === 'stopped'))
    return loss
      ? text('{0} no longer gets a lock, and {1}.', name, loss)
      : text('{0} no longer gets a lock.', name);
  if (outcome === 'gone' && !cutShort)
    return loss ? text('{0} did not come back and {1}.', name, loss) : text('{0} did not come back.', name);
  if (hung && silentMs > 0)
    return loss
      ? text('{0} hung, was interrupted for {1}, and {2}.', name, interruption, loss)
      : text('{0} hung for {1}.', name, interruption);
  return loss
    ? text('{0} was interrupted for {1} and {2}.', name, interruption, loss)
    : text('{0} hung until the fault was undone.', name);
}

const workloadProblemSentences = (program: ClientProgramImpact): Text[] =>
  program.cutShort || program.isAmbiguous
    ? []
    : describeWorkloadProblems(program).map((one) => text('{0}.', one));

/** Sums up what happened to all programs, the worst first. */
export function summarizePrograms(programs: readonly ClientProgramImpact[]): Text {
  const activePrograms = programs.filter(wasProgramActive);
  const [firstActiveProgram] = activePrograms;
  if (!firstActiveProgram) return text('None of your programs was using the topology.');
  const failed = activePrograms
    .filter((one) => programVerdict(one) === 'failed')
    .sort(compareImpactsWorstFirst);
  const uncertainPrograms = activePrograms.filter((one) => programVerdict(one) === 'unknown');
  const [failedInDetail, otherFailed] =
    failed.length > 2 ? [failed.slice(0, 1), failed.slice(1)] : [failed, []];
  const sentences = [
    ...failedInDetail.flatMap((one) => [failureSentence(one, programs), ...workloadProblemSentences(one)]),
    otherFailed.length > 0 &&
      text('{0} more programs failed: {1}.', otherFailed.length, formatProgramNames(otherFailed)),
    uncertainPrograms.length > 0 &&
      text(
        'It is not certain that {0} came back without losing anything.',
        formatProgramNames(uncertainPrograms),
      ),
    ...(uncertainPrograms.length === 1 ? uncertainPrograms.flatMap(workloadProblemSentences) : []),
  ].filter((sentence) => sentence !== false);
  const [first, ...more] = sentences;
  if (first) return (more.length > 0 && joinTexts(sentences, ' ')) || first;
  const successSentence = describeSurvivedPrograms(activePrograms, programs, firstActiveProgram);
  const unjudgedLabels = [
    ...new Set(activePrograms.flatMap(({ unjudgedWork: unjudgedCommands = [] }) => unjudgedCommands)),
  ];
  const unjudgedList =
    unjudgedLabels.slice(0, MAX_NAMED_PROGRAMS).join(', ') +
    (unjudgedLabels.length > MAX_NAMED_PROGRAMS ? ', …' : '');
  const caveats = [
    ...(activePrograms.some(mayMissMessages)
      ? [text('Messages that subscribers missed are not counted.')]
      : []),
    ...(unjudgedLabels.length > 0
      ? [text('Work that did not run again was not judged: {0}.', unjudgedList)]
      : []),
  ];
  return (caveats.length > 0 && joinTexts([successSentence, ...caveats], ' ')) || successSentence;
}

const mayMissMessages = ({ work: commandLabels = [], silentMs }: ClientProgramImpact): boolean =>
  silentMs > 0 && commandLabels.some((one) => /^[PS]?SUBSCRIBE /.test(one));

/**
 * @param activePrograms the programs that were seen working, and came back; `firstActiveProgram` is the first of them
 */
function describeSurvivedPrograms(
  activePrograms: readonly ClientProgramImpact[],
  programs: readonly ClientProgramImpact[],
  firstActiveProgram: ClientProgramImpact,
): Text {
  // Connections without a name may be those of several programs, so nothing is said of each program.
  if (activePrograms.some((one) => isUnnamedProgram(one) && one.connections > 1)) {
    const connectionCount = activePrograms.reduce((sum, { connections }) => sum + connections, 0);
    const hosts = nameList([...new Set(activePrograms.map(({ host }) => host))]);
    return text('No failure was seen on the {0} connections from {1}.', connectionCount, hosts);
  }
  const longestOutageMs = Math.max(...activePrograms.map(({ silentMs }) => silentMs));
  if (activePrograms.length < programs.length)
    return text(
      'The programs that were active came back. The effect on {0} is unknown.',
      formatProgramNames(programs.filter((one) => !wasProgramActive(one))),
    );
  if (longestOutageMs === 0 && activePrograms.some(({ pauseMs }) => pauseMs))
    return text('Your programs work, but some send too seldom to show a short interruption.');
  if (activePrograms.length > 1)
    return longestOutageMs === 0
      ? text('All your programs kept working.')
      : text('All your programs came back, the last one after {0}.', formatDuration(longestOutageMs));
  const name = programSentenceSubject(firstActiveProgram, programs);
  return longestOutageMs === 0
    ? text('{0} kept working and lost no writes.', name)
    : text('{0} came back after {1} and lost no writes.', name, formatDuration(longestOutageMs));
}
