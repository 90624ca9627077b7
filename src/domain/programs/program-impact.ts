import { formatCount, formatDuration } from '../format';
import type { Shape } from '../spec';
import { isText, joinTexts, type Text, text } from '../text';
import type { ConnectedProgram, ProgramIdentity, ProgramRecord, Span } from './program-log';

/** How a program that did not come back ended. */
type Ending =
  /** It still sends commands, and its node refuses them. */
  | 'refused'
  /** It is connected, but sends nothing. */
  | 'silent'
  /** It has no connection anymore. */
  | 'disconnected';

/** Refused commands of a node while a program was connected to it. */
export interface Refusal {
  readonly node: string;
  /** Such as READONLY. */
  readonly code: string;
  readonly times: number;
}

/** What a failure, a failover or a migration meant for one program. */
export interface ProgramImpact extends ProgramIdentity {
  readonly connections: number;
  /** Commands per second before; undefined if the servers do not count them for each connection. */
  readonly perSecond: number | undefined;
  /** `idle`: it sent nothing before either, so nothing can be said about it. */
  readonly outcome: 'unaffected' | 'back' | 'gone' | 'idle';
  /** The longest time in which no command of the program was executed, in ms; 0 if it was not interrupted. */
  readonly silentMs: number;
  /** When that began and, unless it is gone, ended: ms after the event. */
  readonly fromMs: number;
  /** The node that served it afterwards; if it is gone, the one that it is still connected to. */
  readonly node: string | undefined;
  readonly ending: Ending | undefined;
  readonly refusals: readonly Refusal[];
}

/** What an event meant for the user's programs, as stored in its timeline entry. */
export interface ProgramsReport {
  /** When it happened, ms since 1970. Identifies the report. */
  readonly at: number;
  /** What happened, such as a failover. */
  readonly cause: Text;
  readonly shape: Shape;
  readonly programs: readonly ProgramImpact[];
}

interface Period {
  /** When the event happened that may have affected programs, ms since 1970. */
  readonly at: number;
  /** When observation ended, ms since 1970. */
  readonly until: number;
  /**
   * The shard of a node. In a cluster, a program can lose one shard and go on using the others. Slots that move from one
   * shard to another take their commands with them; then all nodes count as one shard.
   */
  readonly shardOf: (node: string) => number;
  /** A program counts as gone if its last interruption has lasted this long, in ms. */
  readonly goneAfterMs?: number;
}

/** Shorter pauses at the end of the observation may be coincidence. ms */
const GONE_MS = 3000;

/** Shorter interruptions cannot be told from the time between two looks. ms */
const NOTICED_MS = 700;

/** How much longer than usual a break must be to count as an interruption: requests do not arrive evenly. */
const UNUSUAL = 5;

/** Works out what happened to each program, those that did not come back first. */
export function programImpacts(records: readonly ProgramRecord[], period: Period): ProgramImpact[] {
  const order = ['gone', 'back', 'unaffected', 'idle'];
  return (
    records
      .map((record) => impactOn(record, period))
      // Such as a health check, or a connection that has only just been opened.
      .filter(({ outcome, name, library }) => outcome !== 'idle' || name !== '' || library !== '')
      .sort((a, b) => order.indexOf(a.outcome) - order.indexOf(b.outcome) || b.silentMs - a.silentMs)
  );
}

function impactOn(record: ProgramRecord, period: Period): ProgramImpact {
  const { program, served, subscribed, refused, connections, mostConnections } = record;
  const { at, until, shardOf } = period;
  const isBefore = ({ from }: Span) => from <= at;
  // A subscriber cannot be judged by its commands, unless the program sends some too.
  const telling = served.some(isBefore) ? served : subscribed;
  const shards = new Set(telling.filter(isBefore).map(({ node }) => shardOf(node)));
  const breaks = [...shards].map((shard) => {
    const isIn = (node: string) => shardOf(node) === shard;
    const rate = [...record.usualRates].reduce((sum, [node, one]) => sum + (isIn(node) ? one : 0), 0);
    const spans = telling.filter(({ node }) => isIn(node));
    return { shard, ...longestBreak(spans, rate > 0 ? 1000 / rate : 0, period) };
  });
  const [worst] = breaks.sort((a, b) => Number(a.isOver) - Number(b.isOver) || b.forMs - a.forMs);
  const refusals = refused.filter(({ to }) => to >= at);
  const told = {
    ...program,
    connections: mostConnections,
    perSecond: rateBefore(record, at),
    refusals: totals(refusals),
  };
  const none = { silentMs: 0, fromMs: 0, ending: undefined };
  if (!worst) return { ...told, ...none, outcome: 'idle', node: undefined };
  if (worst.forMs === 0) return { ...told, ...none, outcome: 'unaffected', node: worst.node };
  const silence = { silentMs: Math.round(worst.forMs), fromMs: Math.round(worst.from - at) };
  if (worst.isOver) return { ...told, ...silence, outcome: 'back', node: worst.node, ending: undefined };
  const still = refusals.findLast(({ to }) => until - to <= STILL_MS);
  const connected = [...connections.keys()].find((node) => shardOf(node) === worst.shard);
  const ending = still ? 'refused' : connected === undefined ? 'disconnected' : 'silent';
  return { ...told, ...silence, outcome: 'gone', node: still?.node ?? connected, ending };
}

/** One total for each node and error, the most recent last. */
function totals(refusals: readonly Refusal[]): Refusal[] {
  const found = new Map<string, Refusal>();
  for (const { node, code, times } of refusals) {
    const key = `${node} ${code}`;
    const before = found.get(key)?.times ?? 0;
    found.delete(key);
    found.set(key, { node, code, times: before + times });
  }
  return [...found.values()];
}

/** A program whose commands were refused this recently is still trying. ms */
const STILL_MS = 5000;

/**
 * The longest break after the event, or the one that still lasts.
 * @param usualMs the average time between two commands
 */
function longestBreak(spans: readonly Span[], usualMs: number, { at, until, goneAfterMs = GONE_MS }: Period) {
  const [first, ...rest] = [...spans].sort((a, b) => a.from - b.from);
  let servedUntil = first?.to ?? until;
  let usual = usualMs;
  let longest = { from: at, forMs: 0, node: rest.at(-1)?.node ?? first?.node, isOver: true };
  for (const { from, to, node } of rest) {
    const forMs = from - servedUntil;
    if (from <= at) usual = Math.max(usual, forMs);
    else if (forMs > longest.forMs && forMs > Math.max(NOTICED_MS, usual * UNUSUAL))
      longest = { from: servedUntil, forMs, node, isOver: true };
    servedUntil = Math.max(servedUntil, to);
  }
  const forMs = until - servedUntil;
  const isLasting = forMs > Math.max(goneAfterMs, usual * UNUSUAL);
  return isLasting ? { from: servedUntil, forMs, node: undefined, isOver: false } : longest;
}

function rateBefore({ served, usualRates }: ProgramRecord, at: number): number | undefined {
  const before = served.filter(({ from }) => from <= at);
  if (before.some(({ commands }) => commands === undefined)) return undefined;
  const nodes = [...new Set(before.map(({ node }) => node))];
  const rate = nodes.reduce((sum, name) => {
    const spans = before.filter(({ node }) => node === name);
    const ms = Math.max(...spans.map(({ to }) => to)) - Math.min(...spans.map(({ from }) => from));
    const commands = spans.reduce((total, span) => total + (span.commands ?? 0), 0);
    return sum + (ms > 0 ? (commands * 1000) / ms : (usualRates.get(name) ?? 0));
  }, 0);
  return Math.round(rate * 10) / 10;
}

/** How BullMQ names the connections of a queue and its workers: the queue's name in Base64 follows the prefix. */
const BULLMQ = /^bull:((?:[\w+/]{4})*(?:[\w+/]{2}==|[\w+/]{3}=)?)(?::|$)/;

/** The name that a program gave itself, or the best there is. */
export function programName({ name, library, host }: ProgramIdentity): Text | string {
  const queue = BULLMQ.exec(name)?.[1];
  if (queue !== undefined) return text('BullMQ queue {0}', atob(queue));
  if (name !== '') return name;
  return library === ''
    ? text('unnamed program at {0}', host)
    : text('unnamed {0} program at {1}', library.split(' ', 1)[0] ?? '', host);
}

/** What happened to a program, in a few words. */
function programOutcome({ outcome, node = '?', ending, refusals, silentMs }: ProgramImpact): Text {
  switch (outcome) {
    case 'unaffected':
      return text('not interrupted');
    case 'idle':
      return text('was idle before, so the effect is unknown');
    case 'back':
      return text('back on {0}', node);
    case 'gone': {
      const after = formatDuration(silentMs);
      if (ending === 'disconnected') return text('not back after {0}: it is no longer connected', after);
      if (ending === 'silent')
        return text('not back after {0}: it is connected to {1}, but sends nothing', after, node);
      const code = refusals.findLast((refusal) => refusal.node === node)?.code ?? '';
      return text('not back after {0}: {1} refuses its commands ({2})', after, node, code);
    }
  }
}

/** The table of a report. */
export const PROGRAM_COLUMNS = [
  text('Program'),
  text('Connections'),
  text('Commands before'),
  text('Interrupted for'),
  text('Afterwards'),
  text('Refused commands'),
];

/** Where a program's connections come from, and with what. */
export const identityFacts = ({ library, user, host }: ProgramIdentity): (Text | string)[] => [
  ...(library === '' ? [] : [library]),
  ...(user === '' || user === 'default' ? [] : [text('as {0}', user)]),
  text('from {0}', host),
];

/** The connections of a program: how many, with which library, as whom and from where. */
const connectionFacts = (count: number, program: ProgramIdentity): Text | string =>
  joinTexts([`${count}`, ...identityFacts(program)], ' · ') ?? '';

/** One program in a report, with a cell for each of {@link PROGRAM_COLUMNS}. */
export function programRow(program: ProgramImpact): (Text | string)[] {
  const { connections, perSecond, outcome, silentMs, refusals } = program;
  const silent = silentMs > 0 ? formatDuration(silentMs) : text('less than {0}', formatDuration(NOTICED_MS));
  return [
    programName(program),
    connectionFacts(connections, program),
    perSecond === undefined || outcome === 'idle' ? '' : text('{0} per second', rounded(perSecond)),
    outcome === 'idle' ? '' : silent,
    programOutcome(program),
    joinTexts(
      refusals.map(({ node, code, times }) => text('{0} × {1} by {2}', formatCount(times), code, node)),
      ', ',
    ) ?? '',
  ];
}

const rounded = (rate: number): string => (rate < 10 ? rate.toFixed(1) : formatCount(Math.round(rate)));

/** Shown instead of the table. */
export const NO_PROGRAMS = text(
  'None of your programs was connected. Start one that uses this topology, and the next report shows how long it was interrupted, on which node it continued, and which commands were refused.',
);

/** How programs are observed, for readers who want to know what the figures mean. */
export const PROGRAMS_METHOD = text(
  'Your programs are observed where they connect: four times a second, each data node lists its clients (CLIENT LIST). Connections with the same name, library, user and address count as one program. Servers count refused commands for all clients together, so they may include those of other programs.',
);

/** Sums up what happened to all programs, in one sentence. */
export function programsOutcome(programs: readonly ProgramImpact[]): Text {
  const gone = programs.filter(({ outcome }) => outcome === 'gone');
  const names = joinTexts(gone.map(programName), ', ');
  if (names)
    return gone.length === 1
      ? text('{0} did not come back.', names)
      : text('{0} programs did not come back: {1}.', gone.length, names);
  const judged = programs.filter(({ outcome }) => outcome !== 'idle');
  const longest = Math.max(0, ...judged.map(({ silentMs }) => silentMs));
  if (judged.length === 0) return text('No program of yours was working with it.');
  if (longest === 0) return text('No program of yours was interrupted.');
  return text('All your programs came back, the last one after {0}.', formatDuration(longest));
}

const isRecord = (v: unknown): v is Record<string, unknown> =>
  typeof v === 'object' && v !== null && !Array.isArray(v);

const isIdentity = (v: Record<string, unknown>): boolean =>
  [v.name, v.library, v.user, v.host].every((one) => typeof one === 'string');

/** Whether a value read from a message is a list of connected programs. */
export const areConnectedPrograms = (v: unknown): v is readonly ConnectedProgram[] =>
  Array.isArray(v) &&
  v.every(
    (one) =>
      isRecord(one) &&
      isIdentity(one) &&
      isAbsentOr('number', one.goneAt) &&
      isRecord(one.connections) &&
      Object.values(one.connections).every(Number.isFinite),
  );

const isAbsentOr = (type: 'string' | 'number', v: unknown): boolean => v === undefined || typeof v === type;

/** Whether a value read from storage or a message is the impact on a program. */
export const isProgramImpact = (v: unknown): v is ProgramImpact =>
  isRecord(v) &&
  isIdentity(v) &&
  [v.connections, v.silentMs, v.fromMs].every(Number.isFinite) &&
  ['unaffected', 'back', 'gone', 'idle'].some((outcome) => outcome === v.outcome) &&
  isAbsentOr('number', v.perSecond) &&
  isAbsentOr('string', v.node) &&
  isAbsentOr('string', v.ending) &&
  Array.isArray(v.refusals) &&
  v.refusals.every(
    (one) =>
      isRecord(one) &&
      typeof one.node === 'string' &&
      typeof one.code === 'string' &&
      Number.isFinite(one.times),
  );

/** Whether a value read from storage or a message is a report on programs. */
export const isProgramsReport = (v: unknown): v is ProgramsReport =>
  isRecord(v) &&
  Number.isFinite(v.at) &&
  isText(v.cause) &&
  typeof v.shape === 'string' &&
  Array.isArray(v.programs) &&
  v.programs.every(isProgramImpact);
