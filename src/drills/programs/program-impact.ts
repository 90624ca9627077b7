import { formatCount, formatDuration } from '../../core/model/format';
import {
  type ClientProgramIdentity,
  type ClientProgramImpact,
  type DegradedWorkload,
  PROGRAM_OUTCOMES,
  type StoppedWorkload,
  type StuckLock,
} from '../../core/model/observed/program-impact';
import { TERMINAL_CLIENT_NAME } from '../../core/model/parse/client-list';
import { joinTexts, type Text, text } from '../../core/model/text';
import { bullQueueOf } from './bullmq';

/** Shorter interruptions cannot be told from the time between two samples. */
export const MIN_NOTICEABLE_OUTAGE_MS = 700;

/** Whether a program has had its time to recover, and still asks in vain for a lock. */
export const isBlockedByStuckLock = ({ stuckLocks = [], cutShort }: ClientProgramImpact): boolean =>
  !cutShort && stuckLocks.some(({ state }) => state !== 'held');

/** Whether a program got through an event: `survived` only if it was seen to work again, and nothing speaks against it. */
export function programVerdict(program: ClientProgramImpact): 'survived' | 'failed' | 'unknown' {
  const { outcome, hung, lostWrites, possiblyLostWrites, missingConnections, suspectedError, name } = program;
  if (
    (outcome === 'gone' && !program.cutShort && !program.isAmbiguous) ||
    hung ||
    lostWrites ||
    isBlockedByStuckLock(program)
  )
    return 'failed';
  const isInconclusive =
    outcome === 'idle' ||
    program.cutShort ||
    program.isAmbiguous ||
    lostWrites === undefined ||
    possiblyLostWrites ||
    suspectedError ||
    program.missingConsumers ||
    program.missingWork ||
    program.limitedWork ||
    program.stuckLocks ||
    program.unreadable ||
    // Say 3 of 5 connections are back. With a client name, that may be a pool that has shrunk.
    // Without one, the other two may be separate programs that have failed.
    (missingConnections && name === '');
  return isInconclusive ? 'unknown' : 'survived';
}

const severityRankOf = (program: ClientProgramImpact): number =>
  PROGRAM_OUTCOMES.indexOf(program.outcome) +
  (programVerdict(program) === 'failed' ? 0 : PROGRAM_OUTCOMES.length);

/** Sorts programs by how they fared. */
export const compareImpactsWorstFirst = (a: ClientProgramImpact, b: ClientProgramImpact): number =>
  severityRankOf(a) - severityRankOf(b) || b.silentMs - a.silentMs;

/** Whether anything is known about a program, beyond that it was connected. */
export function wasProgramActive(program: ClientProgramImpact): boolean {
  const { outcome, lostWrites, possiblyLostWrites, stuckLocks } = program;
  return outcome !== 'idle' || Boolean(lostWrites || possiblyLostWrites || stuckLocks);
}

/** Whether a program that was working did not survive, or may not have. */
export const hasFailedOrUncertainProgram = (programs: readonly ClientProgramImpact[]): boolean =>
  programs.some((one) => wasProgramActive(one) && programVerdict(one) !== 'survived');

/** Whether a program has neither a client name nor a command to be called by. */
export const isUnnamedProgram = ({ name, command }: ClientProgramIdentity): boolean =>
  name === '' && !command;

/** go-redis adds the version of Go to its name, as in `go-redis(,go1.26.3)`. */
const withoutGoVersion = (library: string): string => library.replace(/\(,go[^)]*\)/, '');

const libraryName = (library: string): string => withoutGoVersion(library).split(' ', 1)[0] ?? '';

/** The name that a program gave itself, or the best there is. */
export function programDisplayName({ name, command, library, host }: ClientProgramIdentity): Text | string {
  const queue = bullQueueOf(name)?.queue;
  if (queue !== undefined) return text('BullMQ queue {0}', queue);
  if (name === TERMINAL_CLIENT_NAME) return text('your terminal');
  if (name !== '') return name;
  if (command) return command;
  return library === ''
    ? text('unnamed program at {0}', host)
    : text('unnamed {0} program at {1}', libraryName(library), host);
}

/** A shell, an interpreter, or a script whose name says only that it starts something. */
const LAUNCHER_PATTERN =
  /^(?:(?:ba|da|z)?sh|env|node|python[\d.]*|php[\d.]*|ruby|java|(?:run|start|(?:docker-)?entrypoint)\.(?:sh|cmd|bat))$/;

/** Whether a program's only name is a generic command such as `java` or `run.sh`. */
export const hasOnlyLauncherName = ({ name, command = '' }: ClientProgramIdentity): boolean =>
  name === '' && command.split(' ').every((word) => LAUNCHER_PATTERN.test(word));

/**
 * `programDisplayName` for the start of a sentence. A program without a name needs its address only if others look like
 * it.
 */
export function programSentenceSubject(
  program: ClientProgramIdentity,
  programs: readonly ClientProgramIdentity[],
): Text | string {
  if (hasOnlyLauncherName(program)) {
    if (program.builtWith) return text('Your {0} program', program.builtWith);
    if (programs.length === 1) return text('Your program');
  }
  const libraryOf = ({ library }: ClientProgramIdentity): string => libraryName(library);
  const library = libraryOf(program);
  const similarPrograms = programs.filter(
    (one) => library === '' || (isUnnamedProgram(one) && libraryOf(one) === library),
  );
  if (!isUnnamedProgram(program) || similarPrograms.length > 1) return programDisplayName(program);
  return library === '' ? text('Your program') : text('Your {0} program', library);
}

/** The most commands that a sentence names. */
const MAX_LISTED_COMMANDS = 3;

export const formatCommandList = (labels: readonly string[]): Text | string =>
  labels.length > MAX_LISTED_COMMANDS
    ? text(
        '{0} and {1} more',
        labels.slice(0, MAX_LISTED_COMMANDS).join(', '),
        labels.length - MAX_LISTED_COMMANDS,
      )
    : labels.join(', ');

/** Which work keeps a program from having survived, if that is known. */
export function describeWorkloadProblems(program: ClientProgramImpact): Text[] {
  const {
    ending,
    node,
    refusals,
    stoppedWork: stoppedWorkloads = [],
    changedWork: degradedWorkloads = [],
    missingWork: [firstMissingCommand] = [],
  } = program;
  const code = refusals.findLast((refusal) => refusal.node === node)?.code;
  if (ending === 'refused')
    return firstMissingCommand && code ? [text('{0} now gets {1}', firstMissingCommand, code)] : [];
  if (program.limitedWork)
    return [
      text(
        '{0} was not judged, because the drill’s own requests hit a rate limit',
        formatCommandList(program.limitedWork),
      ),
    ];
  const problems = program.stuckLocks?.map(describeStuckLock) ?? [
    ...stoppedWorkloads.map(describeStoppedWorkload),
    ...degradedWorkloads.map(describeDegradedWorkload),
  ];
  return problems.slice(0, MAX_LISTED_COMMANDS);
}

/** What happened to a program, in a few words. */
function describeOutcome(program: ClientProgramImpact): Text {
  const { outcome, node = '?', hung, missingConnections, suspectedError } = program;
  const missingCommands = formatCommandList(program.missingWork ?? []);
  const problems = joinTexts(describeWorkloadProblems(program), '; ');
  if (outcome === 'idle' && !program.stuckLocks) return text('sent too little, so the effect is unknown');
  if (program.isAmbiguous)
    return text(
      'cannot be told from another program, because servers before Redis 7.2 do not list client libraries',
    );
  if (program.cutShort && !hung) return text('the drill ended too early to tell whether it recovers');
  if (outcome === 'gone') return describeUnrecoveredProgram(program, missingCommands, problems);
  if (hung) return text('hung until the fault was undone');
  if (program.unreadable) return text('its traffic could not be analyzed, so the effect is unknown');
  if (suspectedError) return text('may still get {0} errors from {1}', suspectedError, node);
  if (problems) return problems;
  if (missingCommands)
    return text('may not have resumed sending {0}: no such command was seen', missingCommands);
  if (program.missingConsumers)
    return text('back on {0}, but with fewer connections waiting for data than before', node);
  if (missingConnections) return text('back on {0}, but without {1} connections', node, missingConnections);
  if (outcome === 'back') return text('back on {0}', node);
  return program.pauseMs
    ? text('works, but sends too seldom to show a short interruption')
    : text('kept working');
}

function describeUnrecoveredProgram(
  program: ClientProgramImpact,
  missingCommands: Text | string,
  problems: Text | undefined,
): Text {
  const { node = '?', ending, refusals, silentMs } = program;
  const duration = formatDuration(silentMs);
  if (ending === 'disconnected') return text('not back after {0}: it is no longer connected', duration);
  if (ending === 'stopped' && problems) return text('not back after {0}: {1}', duration, problems);
  if (ending === 'stopped' && program.missingConsumers)
    return text(
      'not back after {0}: fewer of its connections send {1} than before',
      duration,
      missingCommands,
    );
  if (ending === 'stopped')
    return text('not back after {0}: it no longer sends {1}', duration, missingCommands);
  if (ending === 'silent' && program.waited?.some(({ on }) => on === 'oldMaster'))
    return text('not back after {0}: it still waits for the old master', duration);
  if (ending === 'silent')
    return text(
      'not back after {0}: it is connected to {1}, but sends no commands or gets no replies',
      duration,
      node,
    );
  const code = refusals.findLast((refusal) => refusal.node === node)?.code ?? '';
  const refusingNode = code === 'READONLY' && program.via ? text('the old master') : node;
  const message = text('not back after {0}: {1} refuses its commands ({2})', duration, refusingNode, code);
  return program.missingWork?.[0] ? text('{0}, such as {1}', message, program.missingWork[0]) : message;
}

function lostWritesCell({ lostWrites, possiblyLostWrites = 0 }: ClientProgramImpact): Text | string {
  return lostWrites === undefined ? text('unknown') : formatCountRange(lostWrites, possiblyLostWrites);
}

/** A range from 0 would read as a loss, although there may have been none. */
export function formatCountRange(certain: number, possible: number): Text | string {
  if (possible === 0) return formatCount(certain);
  if (certain === 0) return text('possibly up to {0}', formatCount(possible));
  return text('{0} to {1}', formatCount(certain), formatCount(certain + possible));
}

function describeLostWrites({ lostWrites, possiblyLostWrites }: ClientProgramImpact): Text {
  if (lostWrites && possiblyLostWrites)
    return text(
      'lost {0} to {1} acknowledged writes',
      formatCount(lostWrites),
      formatCount(lostWrites + possiblyLostWrites),
    );
  if (lostWrites === 1) return text('lost 1 acknowledged write');
  if (lostWrites) return text('lost {0} acknowledged writes', formatCount(lostWrites));
  if (possiblyLostWrites) return text('may have lost up to {0} writes', formatCount(possiblyLostWrites));
  return lostWrites === 0 ? text('lost no writes') : text('may have lost writes');
}

/** What happened to a program, on one line that follows its name. */
export function summarizeProgramImpact(program: ClientProgramImpact): Text {
  const { outcome, silentMs } = program;
  if (!wasProgramActive(program)) return describeOutcome(program);
  return outcome === 'back' && !program.isAmbiguous
    ? text(
        '{0}; interrupted for {1}; {2}',
        describeOutcome(program),
        formatDuration(silentMs),
        describeLostWrites(program),
      )
    : text('{0}; {1}', describeOutcome(program), describeLostWrites(program));
}

const PROGRAM_COLUMNS = [
  text('Program'),
  text('Connections'),
  text('Commands before'),
  text('Interrupted for'),
  text('Lost writes'),
  text('Afterwards'),
  text('Refused commands'),
  text('Not judged'),
];

/** Describes the library, user and host of a program's connections. */
export const describeProgramIdentity = ({
  library,
  user,
  host,
}: ClientProgramIdentity): (Text | string)[] => [
  ...(library === '' ? [] : [withoutGoVersion(library)]),
  ...(user === '' || user === 'default' ? [] : [text('as {0}', user)]),
  text('from {0}', host),
];

/** The connections of a program: how many, with which library, as whom and from where. */
const describeConnections = (count: number, program: ClientProgramIdentity): Text | string =>
  joinTexts([`${count}`, ...describeProgramIdentity(program)], ' · ') ?? '';

/** One program in a report, with a cell for each of {@link PROGRAM_COLUMNS}. */
export function programImpactRow(
  program: ClientProgramImpact,
  programs: readonly ClientProgramImpact[] = [program],
): (Text | string)[] {
  const { connections, perSecond, outcome, silentMs, pauseMs = MIN_NOTICEABLE_OUTAGE_MS, refusals } = program;
  const interruption =
    silentMs > 0 ? formatDuration(silentMs) : text('less than {0}', formatDuration(pauseMs));
  return [
    hasOnlyLauncherName(program) ? programSentenceSubject(program, programs) : programDisplayName(program),
    describeConnections(connections, program),
    perSecond === undefined || outcome === 'idle' ? '' : text('{0} per second', formatRate(perSecond)),
    outcome === 'idle' || program.isAmbiguous ? '' : interruption,
    wasProgramActive(program) ? lostWritesCell(program) : '',
    describeOutcome(program),
    joinTexts(
      refusals.map(({ node, code, times, doubtful }) =>
        doubtful
          ? text('perhaps {0} × {1} by {2}', formatCount(times), code, node)
          : text('{0} × {1} by {2}', formatCount(times), code, node),
      ),
      ', ',
    ) ?? '',
    unjudgedCell(program),
  ];
}

function unjudgedCell(program: ClientProgramImpact): Text | string {
  const {
    unjudgedWork: unjudgedCommands,
    limitedWork: rateLimitedCommands,
    abandonedWrites,
    withoutKeys,
  } = program;
  const parts = [
    ...(withoutKeys ? [text('its keys, because MONITOR could not be used')] : []),
    ...(unjudgedCommands ? [text('too rare, or finished: {0}', formatCommandList(unjudgedCommands))] : []),
    ...(rateLimitedCommands
      ? [text('behind a rate limit: {0}', formatCommandList(rateLimitedCommands))]
      : []),
    ...(abandonedWrites
      ? [text('{0} writes that it left behind on the old master', formatCount(abandonedWrites))]
      : []),
  ];
  return joinTexts(parts, '; ') ?? '';
}

/** The table of a report, without the columns that would be empty. */
export function programImpactTable(programs: readonly ClientProgramImpact[]): {
  readonly head: readonly Text[];
  readonly rows: readonly (readonly (Text | string)[])[];
} {
  const rows = programs.map((program) => programImpactRow(program, programs));
  const isColumnFilled = (_: unknown, column: number): boolean => rows.some((row) => row[column] !== '');
  return {
    head: PROGRAM_COLUMNS.filter(isColumnFilled),
    rows: rows.map((row) => row.filter(isColumnFilled)),
  };
}

function formatRate(rate: number): string {
  if (rate < 0.1) return '< 0.1';
  return rate < 10 ? rate.toFixed(1) : formatCount(Math.round(rate));
}

/** Shown instead of the table. */
export const NO_PROGRAMS_MESSAGE = text(
  'None of your programs was connected. Start one that uses this topology, and the next report shows how long it was interrupted, on which node it continued, and which commands were refused.',
);

/** How programs are observed, for readers who want to know what the figures mean. */
const SAMPLED_METHOD_TEXT = text(
  'Your programs are observed from the server side: four times a second, each data node lists its clients (CLIENT LIST). Connections with the same name, library, user and address count as one program. Once a master has been replaced, its replies do not count as successful, and the writes that it accepts count as lost (they are recorded with MONITOR, without their values). Servers count refused commands for all clients together, so the numbers may include commands of other programs.',
);

const FORWARDED_METHOD_TEXT = text(
  'Programs whose connections passed through Topology Lab were judged by their commands and replies; values are not kept. Writes that a replaced master acknowledged count as lost. If the reply took 200 ms or more, or the command may have changed nothing, they count as possibly lost.',
);

export function describeObservationMethod(programs: readonly ClientProgramImpact[]): Text {
  if (!programs.some(({ via }) => via)) return SAMPLED_METHOD_TEXT;
  if (programs.every(({ via }) => via)) return FORWARDED_METHOD_TEXT;
  return joinTexts([FORWARDED_METHOD_TEXT, SAMPLED_METHOD_TEXT], ' ');
}

function describeExpiry({ expiresInMs, state }: StuckLock): Text {
  if (expiresInMs === undefined) return text('its expiry could not be read');
  if (expiresInMs < 0) return text('it never expires');
  const timeLeft = formatDuration(expiresInMs);
  return state === 'blocked'
    ? text('it expires in {0}', timeLeft)
    : text('it expires in {0} unless it is renewed', timeLeft);
}

const describeStuckLock = (lock: StuckLock): Text =>
  lock.state === 'blocked'
    ? text('{0} has stayed locked since the fault, and {1}', lock.key, describeExpiry(lock))
    : text('{0} stays locked by one client, and {1}', lock.key, describeExpiry(lock));

/** Such as "RPUSH orders ran 10 times a second, and never again". */
function describeStoppedWorkload({ work: commandLabel, perSecond }: StoppedWorkload): Text {
  return perSecond >= 1.5
    ? text('{0} ran {1} times a second, and never again', commandLabel, formatCount(Math.round(perSecond)))
    : text('{0} ran every {1}, and never again', commandLabel, formatDuration(Math.round(1000 / perSecond)));
}

function describeDegradedWorkload({ work: commandLabel, change }: DegradedWorkload): Text {
  if (change === 'slower') return text('{0} runs far less often than before', commandLabel);
  if (change === 'silent') return text('{0} no longer gets messages', commandLabel);
  return change === 'empty'
    ? text('{0} now gets only empty replies', commandLabel)
    : text('{0} now gets only errors', commandLabel);
}
