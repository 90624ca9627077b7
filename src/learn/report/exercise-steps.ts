import { type Cell, note, type SectionPart, stamp } from '../../core/document';
import type { StepId } from '../../core/model/exercise-steps';
import { type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { type ConsoleEntry, hasWorked, promptOf } from '../console/entry';
import { REPLICATION_FIELDS } from '../exercises/goals/evidence';
import type { NodeLayout } from '../exercises/goals/layout';
import { type Credit, creditsOf, isRefusal } from './exercise-credit';

/** How a report shows that a step was done. */
interface StepCheck {
  /** Why the step is there. */
  readonly purpose: Text;
  /** Exactly what ticks the step. */
  readonly shows: Text;
  /** The commands that do it. */
  readonly commands: RegExp;
}

const LINKED = {
  shows: text('All replicas are connected to the same master.'),
  commands: /^(replica|slave)of /i,
} satisfies Partial<StepCheck>;

const COPIED = { shows: text('The master’s keys have reached both replicas.'), commands: /^set /i };

const STEP_CHECKS: Readonly<Record<StepId, StepCheck>> = {
  firstReplica: {
    purpose: text('A replica copies its master’s data. What it has copied survives the loss of the master.'),
    shows: text('One replica is connected to its master.'),
    commands: /^(replica|slave)of /i,
  },
  secondReplica: {
    ...LINKED,
    purpose: text('A second replica holds one more copy of the data, and can share the read load.'),
  },
  write: {
    ...COPIED,
    purpose: text('Only the master takes writes, and it passes each one on to its replicas.'),
  },
  replicas: { ...LINKED, purpose: text('Sentinels can only promote a node that already has the data.') },
  monitor: {
    purpose: text(
      'Sentinels monitor the master. The master counts as down when enough sentinels (the quorum) agree that it is.',
    ),
    shows: text('Every sentinel monitors the master, knows all other nodes, and can reach its quorum.'),
    commands: /^sentinel +monitor /i,
  },
  timeouts: {
    purpose: text(
      'A shorter timeout than the default of 30 seconds shortens the outage when the master fails.',
    ),
    shows: text('No sentinel waits longer than 10 seconds before it considers the master down.'),
    commands: /^sentinel +set .*(down-after|failover-timeout|parallel-syncs)/i,
  },
  failover: {
    purpose: text('When the master fails, the sentinels elect a leader, which promotes a replica.'),
    shows: text('The sentinels have failed over, and agree on the new master.'),
    commands: /^(shutdown|docker (stop|kill|pause) )/i,
  },
  rejoin: {
    shows: text('The old master replicates the new one.'),
    commands: /^docker (start|unpause) /,
    purpose: text('When the old master returns, the sentinels make it a replica of the new one.'),
  },
  writeAgain: {
    ...COPIED,
    purpose: text('After a failover, writes go to the new master and reach the old one too.'),
  },
  meet: {
    purpose: text(
      'Each node starts as a cluster of its own. Once introduced, nodes learn about each other by gossip.',
    ),
    shows: text('Every node knows all others.'),
    commands: /^cluster +meet /i,
  },
  pair: {
    purpose: text('If a master fails, the remaining masters elect its replica to serve its slots.'),
    shows: text('Every master has a connected replica.'),
    commands: /^cluster +replicate /i,
  },
  slots: {
    purpose: text(
      'Every key belongs to one of 16384 slots. The cluster serves keys only when every slot has a master.',
    ),
    shows: text('Every node reports that all slots are assigned and the cluster is up.'),
    commands: /^cluster +addslots|--cluster +(fix|check)/i,
  },
  spread: {
    shows: text('Each master and its replicas have keys.'),
    commands: /^set /i,
    purpose: text('A key is stored on the master of its slot; any other node redirects the client there.'),
  },
};

export interface StepWork {
  readonly id: StepId;
  readonly sent: ConsoleEntry[];
  readonly credits: ReadonlyMap<ConsoleEntry, Credit>;
  /** Checks that were recorded without evidence. By node: two windows may both have recorded it. */
  readonly checks: Map<string, ConsoleEntry>;
}

/** A longer reply goes into the appendix. */
const SHORT = { lines: 8, characters: 1200 } as const;

const LOOKS =
  /^(info|role|ping|get|keys|dbsize|cluster +(nodes|info|slots|myid|keyslot)|sentinel +(ckquorum|master|get-master))\b/i;

/** CLUSTER NODES has the times of the last ping and pong, which differ each time. */
const timeless = ({ reply }: ConsoleEntry): string[] =>
  reply.map((line) => line.replace(/ \d+ \d+(?= \d+ connected)/, ''));

/** On the same node and database. Case counts only where keys may stand. */
export function isSameCommand(a: ConsoleEntry, b: ConsoleEntry): boolean {
  const spelled = ({ line }: ConsoleEntry): string =>
    line.replace(/^(?:(?:cluster|info) +\w+|\w+)/i, (name) => name.toUpperCase());
  return promptOf(a) === promptOf(b) && spelled(a) === spelled(b);
}

/** Whether the later entry says all that the earlier one does. An INCR or a pop that is repeated has counted twice. */
function repeats(later: ConsoleEntry, earlier: ConsoleEntry | undefined): boolean {
  if (!earlier || earlier.by !== later.by || !isSameCommand(earlier, later)) return false;
  if (!hasWorked(earlier) || !hasWorked(later)) return false;
  return (later.reply[0] === 'OK' || LOOKS.test(later.line)) && deepEqual(timeless(earlier), timeless(later));
}

/** Courses print a run of commands as an instruction, and then again as a transcript. A paste runs both. */
function withoutRepeats(entries: readonly ConsoleEntry[]): ConsoleEntry[] {
  const kept: ConsoleEntry[] = [];
  for (const entry of entries) {
    const length = kept.length - kept.findLastIndex((one) => repeats(entry, one));
    const first = kept.push(entry) - 2 * length;
    if (first >= 0 && kept.slice(-length).every((one, i) => repeats(one, kept[first + i])))
      kept.splice(first, length);
  }
  return kept;
}

/**
 * A command belongs to the step whose state it brought about. Others go by when they were typed, and by their kind: a
 * tick can come before a step's last command, and after the next step's first.
 */
export function byStep(
  entries: readonly ConsoleEntry[],
  ids: readonly StepId[],
  nodes: readonly NodeLayout[],
): StepWork[] {
  const commands = withoutRepeats(entries.filter(({ by }) => by !== 'check'));
  const credits = creditsOf(commands, { ids, nodes });
  const steps = ids.map((id): StepWork => ({ id, sent: [], credits, checks: new Map() }));
  const openAt = ({ step = 0 }: ConsoleEntry): number => Math.min(step, steps.length - 1);
  for (const entry of entries)
    if (entry.by === 'check' && !entry.evidence) steps[openAt(entry)]?.checks.set(entry.node, entry);
  let previous = 0;
  for (const entry of commands) {
    const { by, line, step = 0 } = entry;
    const open = openAt(entry);
    const recent = Math.max(previous, step - 1);
    const triesOut = LOOKS.test(line) || entry.path !== undefined || isRefusal(entry);
    // After the last tick, a learner may still try out the result. Whatever else is done closes the steps.
    if (step > open && !hasWorked(entry) && !isRefusal(entry)) continue;
    if (step > open && !triesOut && by !== 'lab') break;
    const credited = by === 'lab' ? undefined : credits.get(entry)?.step;
    if (credited !== undefined) {
      steps[credited]?.sent.push(entry);
      // What follows a command that is far ahead of its step is still about the open one.
      previous = Math.min(credited, open + (credited === previous + 1 ? 1 : 0));
      continue;
    }
    const candidates = hasWorked(entry) ? [open, recent, recent + 1] : [open];
    const fitting = candidates.find((i) => ids[i] && STEP_CHECKS[ids[i]].commands.test(line));
    previous = by === 'lab' ? open : (fitting ?? (triesOut ? recent : open));
    steps[previous]?.sent.push(entry);
  }
  return steps;
}

/** The commands that a step shows as having worked. Only its tick proves one right that was followed by a warning. */
export const solutionOf = ({ sent, credits }: StepWork, isDone: boolean): ConsoleEntry[] =>
  sent.filter((entry) => {
    const outcome = credits.get(entry)?.outcome;
    return outcome ? outcome === 'stands' && isDone : hasWorked(entry) || isRefusal(entry);
  });

const wasHelped = ({ sent }: StepWork): boolean => sent.some(({ by }) => by === 'lab');

const OUTCOMES: Readonly<Record<NonNullable<Credit['outcome']>, (entry: ConsoleEntry) => Text>> = {
  stands: () => text('This command stayed in force, and later ones completed it.'),
  discarded: ({ node }) => text('{0} became a replica afterwards, which replaced its data.', node),
  undone: () => text('A later command undid this.'),
  refused: ({ node }) => text('{0} was a replica by mistake.', node),
  undoes: () => text('This undid an earlier attempt.'),
};

/** Says where a reply is that is too long for its step. */
export type Refer = (entry: ConsoleEntry) => Text;

export function stepParts(step: StepWork, title: Text, isDone: boolean, refer: Refer): SectionPart[] {
  const { id, sent, credits, checks } = step;
  const { purpose, shows } = STEP_CHECKS[id];
  const worked = solutionOf(step, isDone);
  const linesOf = (entry: ConsoleEntry): Cell[] => {
    const outcome = credits.get(entry)?.outcome;
    const isTold = outcome && (isDone || outcome !== 'stands');
    const verified = outcome === 'refused' ? [] : [remark(text('Verified: a replica refuses writes.'))];
    const lines = isRefusal(entry) ? [...quoted(entry), ...verified] : entryLines(entry, refer);
    return [...lines, ...(isTold ? [remark(OUTCOMES[outcome](entry))] : [])];
  };
  const mistakes = sent.filter((entry) => !worked.includes(entry));
  const isUnrecorded = isDone && worked.every(({ line }) => LOOKS.test(line));
  return [
    {
      kind: 'subheading',
      title: wasHelped(step) ? text('{0} (the “Do It for Me” button was used)', title) : title,
    },
    note(purpose),
    ...(isUnrecorded ? [note(text('No command was recorded for this step.'))] : []),
    { kind: 'lines', lines: worked.flatMap(linesOf) },
    note(isDone ? text('Check passed: {0}', shows) : text('This step is not done.')),
    {
      kind: 'lines',
      lines: [...checks.values()].flatMap((entry, i) => [
        ...(i === 0 ? [remark(text('Collected by Topology Lab, {0}', stamp(entry.at)))] : []),
        ...quoted(entry),
      ]),
    },
    {
      kind: 'folded',
      summary: text('Attempts that did not work: {0}', mistakes.length),
      parts: [{ kind: 'lines', lines: mistakes.flatMap(linesOf) }],
    },
  ];
}

export function entryLines(entry: ConsoleEntry, refer: Refer): Cell[] {
  const { note, state } = entry;
  const isRoles = /^info +replication$/i.test(entry.line) && entry.reply[0] === '# Replication';
  const reply = isRoles ? [...entry.reply.filter((line) => REPLICATION_FIELDS.test(line)), '…'] : entry.reply;
  const hasEscapes = reply.some((line) => line.includes('\\x'));
  const isLong = !isRoles && (reply.length > SHORT.lines || reply.join('').length > SHORT.characters);
  return [
    ...(isLong ? [commandOf(entry), remark(refer(entry))] : quoted({ ...entry, reply })),
    ...(note && (note.tone === 'warning' || state === 'failed' || hasEscapes) ? [remark(note.what)] : []),
  ];
}

const remark = (what: Text): Text => text('// {0}', what);

function commandOf(entry: ConsoleEntry): Cell {
  const line = `${promptOf(entry)} ${entry.line}`;
  if (entry.by === 'action')
    return text(
      '{0}  {1}',
      line,
      remark(text('Done with a node action of Topology Lab, {0}', stamp(entry.at))),
    );
  return entry.by === 'lab' ? text('{0}  {1}', line, remark(text('Do It for Me'))) : line;
}

export const quoted = (entry: ConsoleEntry): Cell[] => [
  commandOf(entry),
  ...entry.reply,
  ...(entry.isCut ? [remark(text('The reply was truncated here.'))] : []),
];
