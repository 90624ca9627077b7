import type { BuiltInStepId } from '../../core/stored/built-in-steps';
import { type ConsoleEntry, hasEntrySucceeded } from '../console/entry';
import type { NodeLayout } from '../goals/layout';

/** The step that a command counts for, and with which outcome. The commands after it decide that. */
export interface CommandCredit {
  /** The index of the step whose state it brought about, or was meant to. */
  readonly step: number;
  /**
   * `stands`: the step builds on it despite its warning. `discarded`: a write that a master's data replaced.
   * `undone`: it was taken back before it counted. `undoes`: it only took back such commands.
   * `refused`: a write on a node that was a replica by mistake, which verifies nothing.
   */
  readonly outcome?: 'stands' | 'discarded' | 'undone' | 'undoes' | 'refused' | undefined;
}

type Credits = Map<ConsoleEntry, CommandCredit>;

const REPLICA_OF_PATTERN = /^(?:replica|slave)of /i;

const isAccepted = ({ state }: ConsoleEntry): boolean => state !== 'failed';

const isPromotion = ({ line }: ConsoleEntry): boolean => /^\w+of +no +one/i.test(line);

export const isReadOnlyRefusal = ({ reply }: ConsoleEntry): boolean =>
  /^\(error\) READONLY/.test(reply[0] ?? '');

const openStepOf = ({ step = 0 }: ConsoleEntry): number => step;

/** The steps of a wiring exercise, and its nodes. */
interface WiringExercise {
  readonly ids: readonly BuiltInStepId[];
  readonly nodes: readonly NodeLayout[];
}

/** Commands that are missing from the result belong where they were typed. */
export function creditCommands(entries: readonly ConsoleEntry[], wiring: WiringExercise): Credits {
  const { ids, nodes } = wiring;
  const stepCommands = entries.filter((entry) => isAccepted(entry) && openStepOf(entry) < ids.length);
  const credits = new Map([...creditLinks(stepCommands, wiring), ...creditStates(stepCommands, wiring)]);
  for (const [i, entry] of stepCommands.entries()) {
    if (!isWrite(entry)) continue;
    const becomesReplica = (later: ConsoleEntry): boolean =>
      later.node === entry.node &&
      REPLICA_OF_PATTERN.test(later.line) &&
      !isPromotion(later) &&
      credits.has(later);
    // Sentinels demote the old master without a command.
    const stoppedThisNode = (earlier: ConsoleEntry): boolean =>
      ids[openStepOf(entry)] === 'rejoin' &&
      ids[openStepOf(earlier)] === 'failover' &&
      STOP_PATTERN.test(earlier.line) &&
      !credits.get(earlier)?.outcome &&
      nodeOf(earlier, nodes) === entry.node;
    if (stepCommands.slice(i + 1).some(becomesReplica) || stepCommands.some(stoppedThisNode))
      credits.set(entry, { step: credits.get(entry)?.step ?? openStepOf(entry), outcome: 'discarded' });
  }
  for (const [i, entry] of entries.entries()) {
    const promotes = (later: ConsoleEntry): boolean =>
      later.node === entry.node && isPromotion(later) && stepCommands.includes(later);
    if (isReadOnlyRefusal(entry) && entries.slice(i + 1).some(promotes))
      credits.set(entry, { step: openStepOf(entry), outcome: 'refused' });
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
function creditLinks(entries: readonly ConsoleEntry[], { ids, nodes }: WiringExercise): Credits {
  const credits: Credits = new Map();
  const lastLinkStep = ids.findIndex((id) => id === 'secondReplica' || id === 'replicas');
  // From the failover on, the sentinels change the links.
  const failoverStep = ids.includes('failover') ? ids.indexOf('failover') : ids.length;
  const commands = entries.filter(
    (entry) => REPLICA_OF_PATTERN.test(entry.line) && lastLinkStep >= 0 && openStepOf(entry) < failoverStep,
  );
  const latestByNode = new Map<string, ConsoleEntry>();
  let step = 0;
  const credit = (entry: ConsoleEntry): unknown =>
    credits.set(entry, {
      step: credits.get(entry)?.step ?? step,
      outcome: hasEntrySucceeded(entry) ? undefined : 'stands',
    });
  for (const [i, entry] of commands.entries()) {
    step = Math.max(step, entry.by === 'lab' ? openStepOf(entry) : Math.min(openStepOf(entry), lastLinkStep));
    latestByNode.delete(entry.node);
    latestByNode.set(entry.node, entry);
    if (isPromotion(entry)) {
      const links = commands.slice(0, i).filter((one) => one.node === entry.node && !isPromotion(one));
      const isUndoing =
        links.length > 0 && links.every((link) => !credits.has(link) && !hasEntrySucceeded(link));
      credits.set(entry, { step, outcome: isUndoing ? 'undoes' : undefined });
    }
    for (const link of latestByNode.values()) {
      const source = sourceOf(link, nodes);
      const sourceCommand = latestByNode.get(source ?? '');
      if (credits.has(link) || source === undefined || (sourceCommand && !isPromotion(sourceCommand)))
        continue;
      // The address is right, so its warning had another cause, which may never have ended.
      const isDoubtful = link === entry && !hasEntrySucceeded(link);
      if (isDoubtful && commands.slice(i + 1).some(({ node }) => node === link.node)) continue;
      credit(link);
      const isOnlyUndoing =
        sourceCommand && sourceCommand !== entry && credits.get(sourceCommand)?.outcome === 'undoes';
      if (sourceCommand && !isOnlyUndoing) credit(sourceCommand);
      step = Math.max(step, lastLinkStep);
    }
  }
  return credits;
}

/** A state that a step needs of a node, and the commands that change it. */
interface StepState {
  readonly id: BuiltInStepId;
  readonly isSetBy: (entry: ConsoleEntry) => boolean;
  /** The commands that end the state on that node; on a sentinel, for the master that they name. */
  readonly endedBy?: RegExp;
  /** Whether a later line takes the place of an earlier one, or takes back just that. Both are in lower case. */
  readonly replaces?: (later: string, earlier: string) => boolean;
  /** While an earlier step is open, its commands are not about this one. */
  readonly since?: BuiltInStepId;
}

const lineMatches =
  (pattern: RegExp): StepState['isSetBy'] =>
  ({ line }) =>
    pattern.test(line);

const isWrite: StepState['isSetBy'] = ({ path, line }) => path !== undefined || /^set /i.test(line);

const KEY_STATE = { isSetBy: isWrite, endedBy: /^flushall/i };

const STOP_PATTERN = /^(shutdown|docker (stop|kill|pause) )/i;

const SENTINEL_REMOVE_PATTERN = /^sentinel +remove /i;

const optionsOf = (line: string): string[] => line.match(/(?<= )[a-z-]+(?= \d+\b)/g) ?? [];

const STEP_STATES: readonly StepState[] = [
  { id: 'write', ...KEY_STATE },
  {
    id: 'monitor',
    isSetBy: lineMatches(/^sentinel +(monitor |set +\S+ +quorum +\d+$)/i),
    endedBy: SENTINEL_REMOVE_PATTERN,
  },
  {
    id: 'timeouts',
    isSetBy: lineMatches(/^sentinel +set .*(down-after|failover-timeout|parallel-syncs)/i),
    endedBy: SENTINEL_REMOVE_PATTERN,
    replaces: (later, earlier) => optionsOf(earlier).every((one) => optionsOf(later).includes(one)),
  },
  {
    id: 'failover',
    isSetBy: lineMatches(STOP_PATTERN),
    endedBy: /^docker (start|unpause) /,
    since: 'timeouts',
  },
  { id: 'writeAgain', ...KEY_STATE, since: 'rejoin' },
  { id: 'meet', isSetBy: lineMatches(/^cluster +meet /i) },
  {
    id: 'pair',
    isSetBy: lineMatches(/^cluster +replicate /i),
    endedBy: /^cluster +reset/i,
    replaces: () => true,
  },
  {
    id: 'slots',
    isSetBy: lineMatches(/^cluster +(add|del)slots/i),
    endedBy: /^cluster +(flushslots|reset|replicate)/i,
    replaces: (later, earlier) => later === earlier.replace('addslots', 'delslots'),
  },
  { id: 'spread', ...KEY_STATE },
];

const normalizedLine = ({ line }: ConsoleEntry): string => line.toLowerCase().replace(/ +/g, ' ');

/**
 * A command counts when its state's step is ticked, or at the next tick if it came later. If it is undone before that,
 * it is no part of the solution. The other commands go to their state's step, but never to a step before an undoing
 * that preceded them.
 */
function creditStates(entries: readonly ConsoleEntry[], { ids, nodes }: WiringExercise): Credits {
  const states = STEP_STATES.filter(({ id }) => ids.includes(id));
  const isAbout = ({ since }: StepState, entry: ConsoleEntry): boolean =>
    !since || openStepOf(entry) >= ids.indexOf(since);
  const subjectOf = (entry: ConsoleEntry): string =>
    `${nodeOf(entry, nodes)} ${/^sentinel +\w+ +(\S+)/i.exec(entry.line)?.[1]}`;
  const credits: Credits = new Map();
  /** For each undoing, the steps of what it took back; undefined for one that had counted. */
  const undoneSteps = new Map<ConsoleEntry, (number | undefined)[]>();
  let minStep = 0;
  for (const [i, entry] of entries.entries()) {
    const state = states.find((one) => one.isSetBy(entry) && isAbout(one, entry));
    if (!state) {
      if (!states.some((one) => one.endedBy?.test(entry.line) && isAbout(one, entry))) continue;
      const [firstStep, ...otherSteps] = undoneSteps.get(entry) ?? [];
      if (firstStep !== undefined && !otherSteps.includes(undefined))
        credits.set(entry, { step: firstStep, outcome: 'undoes' });
      else {
        minStep = openStepOf(entry);
        credits.set(entry, { step: minStep });
      }
      continue;
    }
    const step = Math.max(ids.indexOf(state.id), minStep);
    const undoing = entries
      .slice(i + 1)
      .filter((later) => subjectOf(later) === subjectOf(entry))
      .find(
        (later) =>
          state.endedBy?.test(later.line) ||
          (state.isSetBy(later) &&
            normalizedLine(later) !== normalizedLine(entry) &&
            state.replaces?.(normalizedLine(later), normalizedLine(entry))),
      );
    const isUndone = undoing && openStepOf(undoing) <= Math.max(step, openStepOf(entry));
    if (undoing) undoneSteps.set(undoing, [...(undoneSteps.get(undoing) ?? []), isUndone ? step : undefined]);
    const isRelease = /delslots/i.test(entry.line) && undoneSteps.get(entry)?.includes(undefined) === false;
    const isFutile = state.id === 'meet' && [undefined, entry.node].includes(sourceOf(entry, nodes));
    const keptOutcome = hasEntrySucceeded(entry) || isFutile ? undefined : 'stands';
    credits.set(entry, { step, outcome: isRelease ? 'undoes' : isUndone ? 'undone' : keptOutcome });
  }
  return credits;
}
