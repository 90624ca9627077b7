import type { StepId } from '../../core/model/exercise-steps';
import { type ConsoleEntry, hasWorked } from '../console/entry';
import type { NodeLayout } from '../exercises/goals/layout';

/** What a command turned out to be good for, which the commands after it decide. */
export interface Credit {
  /** The index of the step whose state it brought about, or was meant to. */
  readonly step: number;
  /**
   * `stands`: the step builds on it despite its warning. `discarded`: a write that a master's data replaced.
   * `undone`: it was taken back before it counted. `undoes`: it only took back such commands.
   * `refused`: a write on a node that was a replica by mistake, which verifies nothing.
   */
  readonly outcome?: 'stands' | 'discarded' | 'undone' | 'undoes' | 'refused' | undefined;
}

type Credits = Map<ConsoleEntry, Credit>;

const LINK = /^(?:replica|slave)of /i;

const isAccepted = ({ state }: ConsoleEntry): boolean => state !== 'failed';

const isPromotion = ({ line }: ConsoleEntry): boolean => /^\w+of +no +one/i.test(line);

export const isRefusal = ({ reply }: ConsoleEntry): boolean => /^\(error\) READONLY/.test(reply[0] ?? '');

const openAt = ({ step = 0 }: ConsoleEntry): number => step;

/** The steps of a wiring exercise, and its nodes. */
interface Wiring {
  readonly ids: readonly StepId[];
  readonly nodes: readonly NodeLayout[];
}

/** Commands that are missing from the result belong where they were typed. */
export function creditsOf(entries: readonly ConsoleEntry[], wiring: Wiring): Credits {
  const { ids, nodes } = wiring;
  const during = entries.filter((entry) => isAccepted(entry) && openAt(entry) < ids.length);
  const credits = new Map([...creditLinks(during, wiring), ...creditStates(during, wiring)]);
  for (const [i, entry] of during.entries()) {
    if (!isWrite(entry)) continue;
    const follows = (later: ConsoleEntry): boolean =>
      later.node === entry.node && LINK.test(later.line) && !isPromotion(later) && credits.has(later);
    // Sentinels demote the old master without a command.
    const isBack = (earlier: ConsoleEntry): boolean =>
      ids[openAt(entry)] === 'rejoin' &&
      ids[openAt(earlier)] === 'failover' &&
      STOP.test(earlier.line) &&
      !credits.get(earlier)?.outcome &&
      nodeOf(earlier, nodes) === entry.node;
    if (during.slice(i + 1).some(follows) || during.some(isBack))
      credits.set(entry, { step: credits.get(entry)?.step ?? openAt(entry), outcome: 'discarded' });
  }
  for (const [i, entry] of entries.entries()) {
    const promotes = (later: ConsoleEntry): boolean =>
      later.node === entry.node && isPromotion(later) && during.includes(later);
    if (isRefusal(entry) && entries.slice(i + 1).some(promotes))
      credits.set(entry, { step: openAt(entry), outcome: 'refused' });
  }
  return credits;
}

/** The name of the node whose address a REPLICAOF or a CLUSTER MEET gives. */
function sourceOf({ line }: ConsoleEntry, nodes: readonly NodeLayout[]): string | undefined {
  const [, host = '', port] = /(?:of|meet) +(\S+) +(\S+)/i.exec(line) ?? [];
  return nodes.find(
    ({ name, container, address }) =>
      address === `${host}:${port}` || ([name, container].includes(host) && address.endsWith(`:${port}`)),
  )?.name;
}

/** The name of the node that a command took effect on. */
const nodeOf = ({ node, line, path }: ConsoleEntry, nodes: readonly NodeLayout[]): string | undefined =>
  node
    ? (path?.stops.find(({ seen }) => seen !== 'redirected')?.node ?? node)
    : nodes.find(({ container }) => line.endsWith(` ${container}`))?.name;

/** Replays who follows whom. A link takes effect once its source is a master, which may be many commands later. */
function creditLinks(entries: readonly ConsoleEntry[], { ids, nodes }: Wiring): Credits {
  const credits: Credits = new Map();
  const last = ids.findIndex((id) => id === 'secondReplica' || id === 'replicas');
  // From the failover on, the sentinels change the links.
  const until = ids.includes('failover') ? ids.indexOf('failover') : ids.length;
  const commands = entries.filter((entry) => LINK.test(entry.line) && last >= 0 && openAt(entry) < until);
  const latest = new Map<string, ConsoleEntry>();
  let step = 0;
  const credit = (entry: ConsoleEntry): unknown =>
    credits.set(entry, {
      step: credits.get(entry)?.step ?? step,
      outcome: hasWorked(entry) ? undefined : 'stands',
    });
  for (const [i, entry] of commands.entries()) {
    step = Math.max(step, entry.by === 'lab' ? openAt(entry) : Math.min(openAt(entry), last));
    latest.delete(entry.node);
    latest.set(entry.node, entry);
    if (isPromotion(entry)) {
      const links = commands.slice(0, i).filter((one) => one.node === entry.node && !isPromotion(one));
      const isUndoing = links.length > 0 && links.every((link) => !credits.has(link) && !hasWorked(link));
      credits.set(entry, { step, outcome: isUndoing ? 'undoes' : undefined });
    }
    for (const link of latest.values()) {
      const source = sourceOf(link, nodes);
      const ofSource = latest.get(source ?? '');
      if (credits.has(link) || source === undefined || (ofSource && !isPromotion(ofSource))) continue;
      // The address is right, so its warning had another cause, which may never have ended.
      const isDoubtful = link === entry && !hasWorked(link);
      if (isDoubtful && commands.slice(i + 1).some(({ node }) => node === link.node)) continue;
      credit(link);
      const isOnlyUndoing = ofSource && ofSource !== entry && credits.get(ofSource)?.outcome === 'undoes';
      if (ofSource && !isOnlyUndoing) credit(ofSource);
      step = Math.max(step, last);
    }
  }
  return credits;
}

/** What a step needs of a node, and the commands that change it. */
interface State {
  readonly id: StepId;
  readonly sets: (entry: ConsoleEntry) => boolean;
  /** Ends it on that node; on a sentinel, for the master that it names. */
  readonly ends?: RegExp;
  /** Whether a later line takes the place of an earlier one, or takes back just that. Both are in lower case. */
  readonly replaces?: (later: string, earlier: string) => boolean;
  /** While an earlier step is open, its commands are not about this one. */
  readonly since?: StepId;
}

const is =
  (pattern: RegExp): State['sets'] =>
  ({ line }) =>
    pattern.test(line);

const isWrite: State['sets'] = ({ path, line }) => path !== undefined || /^set /i.test(line);

const KEYS = { sets: isWrite, ends: /^flushall/i };

const STOP = /^(shutdown|docker (stop|kill|pause) )/i;

const REMOVE = /^sentinel +remove /i;

const optionsOf = (line: string): string[] => line.match(/(?<= )[a-z-]+(?= \d+\b)/g) ?? [];

const STATES: readonly State[] = [
  { id: 'write', ...KEYS },
  { id: 'monitor', sets: is(/^sentinel +(monitor |set +\S+ +quorum +\d+$)/i), ends: REMOVE },
  {
    id: 'timeouts',
    sets: is(/^sentinel +set .*(down-after|failover-timeout|parallel-syncs)/i),
    ends: REMOVE,
    replaces: (later, earlier) => optionsOf(earlier).every((one) => optionsOf(later).includes(one)),
  },
  { id: 'failover', sets: is(STOP), ends: /^docker (start|unpause) /, since: 'timeouts' },
  { id: 'writeAgain', ...KEYS, since: 'rejoin' },
  { id: 'meet', sets: is(/^cluster +meet /i) },
  { id: 'pair', sets: is(/^cluster +replicate /i), ends: /^cluster +reset/i, replaces: () => true },
  {
    id: 'slots',
    sets: is(/^cluster +(add|del)slots/i),
    ends: /^cluster +(flushslots|reset|replicate)/i,
    replaces: (later, earlier) => later === earlier.replace('addslots', 'delslots'),
  },
  { id: 'spread', ...KEYS },
];

const spelling = ({ line }: ConsoleEntry): string => line.toLowerCase().replace(/ +/g, ' ');

/**
 * A command counts at the tick of its state's step, or at the next tick if it came later. If it is undone before that,
 * it is no part of the solution. The others go to their state's step, but never to one before an undoing that preceded them.
 */
function creditStates(entries: readonly ConsoleEntry[], { ids, nodes }: Wiring): Credits {
  const states = STATES.filter(({ id }) => ids.includes(id));
  const isAbout = ({ since }: State, entry: ConsoleEntry): boolean =>
    !since || openAt(entry) >= ids.indexOf(since);
  const subjectOf = (entry: ConsoleEntry): string =>
    `${nodeOf(entry, nodes)} ${/^sentinel +\w+ +(\S+)/i.exec(entry.line)?.[1]}`;
  const credits: Credits = new Map();
  /** For each undoing, the steps of what it took back; undefined for one that had counted. */
  const takenBack = new Map<ConsoleEntry, (number | undefined)[]>();
  let floor = 0;
  for (const [i, entry] of entries.entries()) {
    const state = states.find((one) => one.sets(entry) && isAbout(one, entry));
    if (!state) {
      if (!states.some((one) => one.ends?.test(entry.line) && isAbout(one, entry))) continue;
      const [first, ...more] = takenBack.get(entry) ?? [];
      if (first !== undefined && !more.includes(undefined))
        credits.set(entry, { step: first, outcome: 'undoes' });
      else {
        floor = openAt(entry);
        credits.set(entry, { step: floor });
      }
      continue;
    }
    const step = Math.max(ids.indexOf(state.id), floor);
    const undoing = entries
      .slice(i + 1)
      .filter((later) => subjectOf(later) === subjectOf(entry))
      .find(
        (later) =>
          state.ends?.test(later.line) ||
          (state.sets(later) &&
            spelling(later) !== spelling(entry) &&
            state.replaces?.(spelling(later), spelling(entry))),
      );
    const isUndone = undoing && openAt(undoing) <= Math.max(step, openAt(entry));
    if (undoing) takenBack.set(undoing, [...(takenBack.get(undoing) ?? []), isUndone ? step : undefined]);
    const isRelease = /delslots/i.test(entry.line) && takenBack.get(entry)?.includes(undefined) === false;
    const isFutile = state.id === 'meet' && [undefined, entry.node].includes(sourceOf(entry, nodes));
    const kept = hasWorked(entry) || isFutile ? undefined : 'stands';
    credits.set(entry, { step, outcome: isRelease ? 'undoes' : isUndone ? 'undone' : kept });
  }
  return credits;
}
