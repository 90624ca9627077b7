import { formatTimestamp, noteReportPart, type ReportCell, type ReportPart } from '../../core/document';
import { type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { BuiltInExerciseStepId } from '../../core/stored/built-in-steps';
import { type ConsoleEntry, consolePromptOf, hasEntrySucceeded } from '../console/entry';
import { INFO_REPLICATION_LINE_PATTERN } from '../goals/evidence';
import type { ReportNodeInfo } from '../goals/layout';
import {
  attributeCommandsToSteps,
  type CommandStepAttribution,
  isReadOnlyRefusal,
} from './command-attribution';

/** How a report shows that a step was done. */
interface StepDescription {
  /** Why the step is there. */
  readonly purpose: Text;
  /** The exact condition that ticks the step. */
  readonly doneCondition: Text;
  /** The commands that do it. */
  readonly commandPattern: RegExp;
}

const REPLICA_OF_STEP = {
  doneCondition: text('All replicas are connected to the same master.'),
  commandPattern: /^(replica|slave)of /i,
} satisfies Partial<StepDescription>;

const WRITE_KEY_STEP = {
  doneCondition: text('The master’s keys have reached both replicas.'),
  commandPattern: /^set /i,
};

const STEP_DESCRIPTIONS: Readonly<Record<BuiltInExerciseStepId, StepDescription>> = {
  firstReplica: {
    purpose: text('A replica copies its master’s data. What it has copied survives the loss of the master.'),
    doneCondition: text('One replica is connected to its master.'),
    commandPattern: /^(replica|slave)of /i,
  },
  secondReplica: {
    ...REPLICA_OF_STEP,
    purpose: text('A second replica holds one more copy of the data, and can share the read load.'),
  },
  write: {
    ...WRITE_KEY_STEP,
    purpose: text('Only the master takes writes, and it passes each one on to its replicas.'),
  },
  replicas: {
    ...REPLICA_OF_STEP,
    purpose: text('Sentinels can only promote a node that already has the data.'),
  },
  monitor: {
    purpose: text(
      'Sentinels monitor the master. The master counts as down when enough sentinels (the quorum) agree that it is.',
    ),
    doneCondition: text(
      'Every sentinel monitors the master, knows all other nodes, and can reach its quorum.',
    ),
    commandPattern: /^sentinel +monitor /i,
  },
  timeouts: {
    purpose: text(
      'A shorter timeout than the default of 30 seconds shortens the outage when the master fails.',
    ),
    doneCondition: text('No sentinel waits longer than 10 seconds before it considers the master down.'),
    commandPattern: /^sentinel +set .*(down-after|failover-timeout|parallel-syncs)/i,
  },
  failover: {
    purpose: text('When the master fails, the sentinels elect a leader, which promotes a replica.'),
    doneCondition: text('The sentinels have failed over, and agree on the new master.'),
    commandPattern: /^(shutdown|docker (stop|kill|pause) )/i,
  },
  rejoin: {
    doneCondition: text('The old master replicates the new one.'),
    commandPattern: /^docker (start|unpause) /,
    purpose: text('When the old master returns, the sentinels make it a replica of the new one.'),
  },
  writeAgain: {
    ...WRITE_KEY_STEP,
    purpose: text('After a failover, writes go to the new master and reach the old one too.'),
  },
  meet: {
    purpose: text(
      'Each node starts as a cluster of its own. Once introduced, nodes learn about each other by gossip.',
    ),
    doneCondition: text('Every node knows all others.'),
    commandPattern: /^cluster +meet /i,
  },
  pair: {
    purpose: text('If a master fails, the remaining masters elect its replica to serve its slots.'),
    doneCondition: text('Every master has a connected replica.'),
    commandPattern: /^cluster +replicate /i,
  },
  slots: {
    purpose: text(
      'Every key belongs to one of 16384 slots. The cluster serves keys only when every slot has a master.',
    ),
    doneCondition: text('Every node reports that all slots are assigned and the cluster is up.'),
    commandPattern: /^cluster +addslots|--cluster +(fix|check)/i,
  },
  spread: {
    doneCondition: text('Each master and its replicas have keys.'),
    commandPattern: /^set /i,
    purpose: text('A key is stored on the master of its slot; any other node redirects the client there.'),
  },
};

export interface StepCommands {
  readonly id: BuiltInExerciseStepId;
  readonly commands: ConsoleEntry[];
  readonly attributions: ReadonlyMap<ConsoleEntry, CommandStepAttribution>;
  /** Checks that were recorded without evidence. By node: two windows may both have recorded it. */
  readonly checkEntryByNode: Map<string, ConsoleEntry>;
}

/** A longer reply goes into the appendix. */
const MAX_INLINE_REPLY = { lines: 8, characters: 1200 } as const;

const READ_COMMAND_PATTERN =
  /^(info|role|ping|get|keys|dbsize|cluster +(nodes|info|slots|myid|keyslot)|sentinel +(ckquorum|master|get-master))\b/i;

/** CLUSTER NODES has the times of the last ping and pong, which differ each time. */
const replyWithoutTimes = ({ reply }: ConsoleEntry): string[] =>
  reply.map((line) => line.replace(/ \d+ \d+(?= \d+ connected)/, ''));

/** Whether two entries have the same command, on the same node and database. Case counts only where keys may stand. */
export function isSameConsoleCommand(a: ConsoleEntry, b: ConsoleEntry): boolean {
  const normalizedLine = ({ line }: ConsoleEntry): string =>
    line.replace(/^(?:(?:cluster|info) +\w+|\w+)/i, (name) => name.toUpperCase());
  return consolePromptOf(a) === consolePromptOf(b) && normalizedLine(a) === normalizedLine(b);
}

/** Whether the later entry says all that the earlier one does. An INCR or a pop that is repeated has counted twice. */
function isRepeatOf(later: ConsoleEntry, earlier: ConsoleEntry | undefined): boolean {
  if (!earlier || earlier.by !== later.by || !isSameConsoleCommand(earlier, later)) return false;
  if (!hasEntrySucceeded(earlier) || !hasEntrySucceeded(later)) return false;
  return (
    (later.reply[0] === 'OK' || READ_COMMAND_PATTERN.test(later.line)) &&
    deepEqual(replyWithoutTimes(earlier), replyWithoutTimes(later))
  );
}

/** Courses print a run of commands as an instruction, and then again as a transcript. A paste runs both. */
function withoutRepeats(entries: readonly ConsoleEntry[]): ConsoleEntry[] {
  const keptEntries: ConsoleEntry[] = [];
  for (const entry of entries) {
    const runLength = keptEntries.length - keptEntries.findLastIndex((one) => isRepeatOf(entry, one));
    const runStart = keptEntries.push(entry) - 2 * runLength;
    if (
      runStart >= 0 &&
      keptEntries.slice(-runLength).every((one, i) => isRepeatOf(one, keptEntries[runStart + i]))
    )
      keptEntries.splice(runStart, runLength);
  }
  return keptEntries;
}

/**
 * A command belongs to the step whose state it brought about. Others go by when they were typed, and by their kind: a
 * tick can come before a step's last command, and after the next step's first.
 */
export function groupCommandsByStep(
  entries: readonly ConsoleEntry[],
  stepIds: readonly BuiltInExerciseStepId[],
  nodes: readonly ReportNodeInfo[],
): StepCommands[] {
  const commands = withoutRepeats(entries.filter(({ by }) => by !== 'check'));
  const attributions = attributeCommandsToSteps(commands, { stepIds, nodes });
  const steps = stepIds.map(
    (id): StepCommands => ({ id, commands: [], attributions, checkEntryByNode: new Map() }),
  );
  const stepWhenTyped = ({ step = 0 }: ConsoleEntry): number => Math.min(step, steps.length - 1);
  for (const entry of entries)
    if (entry.by === 'check' && !entry.evidence)
      steps[stepWhenTyped(entry)]?.checkEntryByNode.set(entry.node, entry);
  let previousStep = 0;
  for (const entry of commands) {
    const { by, line, step = 0 } = entry;
    const typedAtStep = stepWhenTyped(entry);
    const recentStep = Math.max(previousStep, step - 1);
    const isReadOrTestWrite =
      READ_COMMAND_PATTERN.test(line) || entry.path !== undefined || isReadOnlyRefusal(entry);
    // After the last tick, a learner may still try out the result. Whatever else is done closes the steps.
    if (step > typedAtStep && !hasEntrySucceeded(entry) && !isReadOnlyRefusal(entry)) continue;
    if (step > typedAtStep && !isReadOrTestWrite && by !== 'lab') break;
    const attributedStep = by === 'lab' ? undefined : attributions.get(entry)?.stepIndex;
    if (attributedStep !== undefined) {
      steps[attributedStep]?.commands.push(entry);
      // What follows a command that is far ahead of its step is still about the open one.
      previousStep = Math.min(attributedStep, typedAtStep + (attributedStep === previousStep + 1 ? 1 : 0));
      continue;
    }
    const candidates = hasEntrySucceeded(entry) ? [typedAtStep, recentStep, recentStep + 1] : [typedAtStep];
    const matchingStep = candidates.find(
      (i) => stepIds[i] && STEP_DESCRIPTIONS[stepIds[i]].commandPattern.test(line),
    );
    previousStep =
      by === 'lab' ? typedAtStep : (matchingStep ?? (isReadOrTestWrite ? recentStep : typedAtStep));
    steps[previousStep]?.commands.push(entry);
  }
  return steps;
}

/** The commands that a step shows as having worked. A command that got a warning counts only if the step was ticked. */
export const successfulCommandsOf = (
  { commands, attributions }: StepCommands,
  isDone: boolean,
): ConsoleEntry[] =>
  commands.filter((entry) => {
    const outcome = attributions.get(entry)?.outcome;
    return outcome ? outcome === 'stands' && isDone : hasEntrySucceeded(entry) || isReadOnlyRefusal(entry);
  });

const usedDoItForMe = ({ commands }: StepCommands): boolean => commands.some(({ by }) => by === 'lab');

const OUTCOME_REMARKS: Readonly<
  Record<NonNullable<CommandStepAttribution['outcome']>, (entry: ConsoleEntry) => Text>
> = {
  stands: () => text('This command stayed in force, and later ones completed it.'),
  discarded: ({ node }) => text('{0} became a replica afterwards, which replaced its data.', node),
  undone: () => text('A later command undid this.'),
  refused: ({ node }) => text('{0} was a replica by mistake.', node),
  undoes: () => text('This undid an earlier attempt.'),
};

/** Says where a reply is that is too long for its step. */
export type ReferToAppendix = (entry: ConsoleEntry) => Text;

export function setupStepReportParts(
  step: StepCommands,
  title: Text,
  isDone: boolean,
  referToAppendix: ReferToAppendix,
): ReportPart[] {
  const { id, commands, attributions, checkEntryByNode } = step;
  const { purpose, doneCondition: condition } = STEP_DESCRIPTIONS[id];
  const solution = successfulCommandsOf(step, isDone);
  const linesOf = (entry: ConsoleEntry): ReportCell[] => {
    const outcome = attributions.get(entry)?.outcome;
    const showsOutcome = outcome && (isDone || outcome !== 'stands');
    const verifiedComment =
      outcome === 'refused' ? [] : [asComment(text('Verified: a replica refuses writes.'))];
    const lines = isReadOnlyRefusal(entry)
      ? [...commandAndReplyLines(entry), ...verifiedComment]
      : consoleEntryReportLines(entry, referToAppendix);
    return [...lines, ...(showsOutcome ? [asComment(OUTCOME_REMARKS[outcome](entry))] : [])];
  };
  const mistakes = commands.filter((entry) => !solution.includes(entry));
  const isUnrecorded = isDone && solution.every(({ line }) => READ_COMMAND_PATTERN.test(line));
  return [
    {
      kind: 'subheading',
      title: usedDoItForMe(step) ? text('{0} (the “Do It for Me” button was used)', title) : title,
    },
    noteReportPart(purpose),
    ...(isUnrecorded ? [noteReportPart(text('No command was recorded for this step.'))] : []),
    { kind: 'lines', lines: solution.flatMap(linesOf) },
    noteReportPart(isDone ? text('Check passed: {0}', condition) : text('This step is not done.')),
    {
      kind: 'lines',
      lines: [...checkEntryByNode.values()].flatMap((entry, i) => [
        ...(i === 0 ? [asComment(text('Collected by Topology Lab, {0}', formatTimestamp(entry.at)))] : []),
        ...commandAndReplyLines(entry),
      ]),
    },
    {
      kind: 'folded',
      summary: text('Attempts that did not work: {0}', mistakes.length),
      parts: [{ kind: 'lines', lines: mistakes.flatMap(linesOf) }],
    },
  ];
}

export function consoleEntryReportLines(entry: ConsoleEntry, referToAppendix: ReferToAppendix): ReportCell[] {
  const { note, state } = entry;
  const isInfoReplication = /^info +replication$/i.test(entry.line) && entry.reply[0] === '# Replication';
  const reply = isInfoReplication
    ? [...entry.reply.filter((line) => INFO_REPLICATION_LINE_PATTERN.test(line)), '…']
    : entry.reply;
  const hasEscapes = reply.some((line) => line.includes('\\x'));
  const isLong =
    !isInfoReplication &&
    (reply.length > MAX_INLINE_REPLY.lines || reply.join('').length > MAX_INLINE_REPLY.characters);
  return [
    ...(isLong
      ? [formatCommandWithPrompt(entry), asComment(referToAppendix(entry))]
      : commandAndReplyLines({ ...entry, reply })),
    ...(note && (note.tone === 'warning' || state === 'failed' || hasEscapes) ? [asComment(note.what)] : []),
  ];
}

const asComment = (message: Text): Text => text('// {0}', message);

function formatCommandWithPrompt(entry: ConsoleEntry): ReportCell {
  const line = `${consolePromptOf(entry)} ${entry.line}`;
  if (entry.by === 'action')
    return text(
      '{0}  {1}',
      line,
      asComment(text('Done with a node action of Topology Lab, {0}', formatTimestamp(entry.at))),
    );
  return entry.by === 'lab' ? text('{0}  {1}', line, asComment(text('Do It for Me'))) : line;
}

export const commandAndReplyLines = (entry: ConsoleEntry): ReportCell[] => [
  formatCommandWithPrompt(entry),
  ...entry.reply,
  ...(entry.isCut ? [asComment(text('The reply was truncated here.'))] : []),
];
