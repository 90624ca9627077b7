import type { BuiltInExerciseStepId } from '../../core/stored/built-in-steps';
import { type ConsoleEntry, hasEntrySucceeded } from '../console/entry';
import type { ReportNodeInfo } from '../goals/layout';

/** The step that a command counts for, and with which outcome. The commands after it decide that. */
export interface CommandStepAttribution {
  /** The index of the step whose state it brought about, or was meant to. */
  readonly stepIndex: number;
  /**
   * `stands`: the step builds on it despite its warning. `discarded`: a write that a master's data replaced.
   * `undone`: it was taken back before it counted. `undoes`: it only took back such commands.
   * `refused`: a write on a node that was a replica by mistake, which verifies nothing.
   */
  readonly outcome?: 'stands' | 'discarded' | 'undone' | 'undoes' | 'refused' | undefined;
}

type AttributionByEntry = Map<ConsoleEntry, CommandStepAttribution>;

const REPLICA_OF_PATTERN = /^(?:replica|slave)of /i;

const wasAcceptedByServer = ({ state }: ConsoleEntry): boolean => state !== 'failed';

const isPromotion = ({ line }: ConsoleEntry): boolean => /^\w+of +no +one/i.test(line);

export const isReadOnlyRefusal = ({ reply }: ConsoleEntry): boolean =>
  /^\(error\) READONLY/.test(reply[0] ?? '');

const stepWhenTyped = ({ step = 0 }: ConsoleEntry): number => step;

/** The steps of a wiring exercise, and its nodes. */
interface SetupExercise {
  readonly stepIds: readonly BuiltInExerciseStepId[];
  readonly nodes: readonly ReportNodeInfo[];
}

/** Commands that are missing from the result belong where they were typed. */
export function attributeCommandsToSteps(
  entries: readonly ConsoleEntry[],
  exercise: SetupExercise,
): AttributionByEntry {
  const { stepIds, nodes } = exercise;
  const stepCommands = entries.filter(
    (entry) => wasAcceptedByServer(entry) && stepWhenTyped(entry) < stepIds.length,
  );
  const attributions = new Map([
    ...attributeReplicaOfCommands(stepCommands, exercise),
    ...attributeStateCommands(stepCommands, exercise),
  ]);
  for (const [i, entry] of stepCommands.entries()) {
    if (!isWrite(entry)) continue;
    const becomesReplica = (later: ConsoleEntry): boolean =>
      later.node === entry.node &&
      REPLICA_OF_PATTERN.test(later.line) &&
      !isPromotion(later) &&
      attributions.has(later);
    // Sentinels demote the old master without a command.
    const stoppedThisNode = (earlier: ConsoleEntry): boolean =>
      stepIds[stepWhenTyped(entry)] === 'rejoin' &&
      stepIds[stepWhenTyped(earlier)] === 'failover' &&
      STOP_PATTERN.test(earlier.line) &&
      !attributions.get(earlier)?.outcome &&
      affectedNodeNameOf(earlier, nodes) === entry.node;
    if (stepCommands.slice(i + 1).some(becomesReplica) || stepCommands.some(stoppedThisNode))
      attributions.set(entry, {
        stepIndex: attributions.get(entry)?.stepIndex ?? stepWhenTyped(entry),
        outcome: 'discarded',
      });
  }
  for (const [i, entry] of entries.entries()) {
    const promotes = (later: ConsoleEntry): boolean =>
      later.node === entry.node && isPromotion(later) && stepCommands.includes(later);
    if (isReadOnlyRefusal(entry) && entries.slice(i + 1).some(promotes))
      attributions.set(entry, { stepIndex: stepWhenTyped(entry), outcome: 'refused' });
  }
  return attributions;
}

/** The name of the node whose address a REPLICAOF or a CLUSTER MEET gives. */
function argumentNodeNameOf({ line }: ConsoleEntry, nodes: readonly ReportNodeInfo[]): string | undefined {
  const [, host = '', port] = /(?:of|meet) +(\S+) +(\S+)/i.exec(line) ?? [];
  return nodes.find(
    ({ name, container, address }) =>
      address === `${host}:${port}` || ([name, container].includes(host) && address.endsWith(`:${port}`)),
  )?.name;
}

/** The name of the node that a command took effect on. */
const affectedNodeNameOf = (
  { node, line, path }: ConsoleEntry,
  nodes: readonly ReportNodeInfo[],
): string | undefined =>
  node
    ? (path?.stops.find(({ seen }) => seen !== 'redirected')?.node ?? node)
    : nodes.find(({ container }) => line.endsWith(` ${container}`))?.name;

/** Replays who follows whom. A link takes effect once its source is a master, which may be many commands later. */
function attributeReplicaOfCommands(
  entries: readonly ConsoleEntry[],
  { stepIds, nodes }: SetupExercise,
): AttributionByEntry {
  const attributions: AttributionByEntry = new Map();
  const lastReplicaOfStep = stepIds.findIndex((id) => id === 'secondReplica' || id === 'replicas');
  // From the failover on, the sentinels change the links.
  const failoverStep = stepIds.includes('failover') ? stepIds.indexOf('failover') : stepIds.length;
  const commands = entries.filter(
    (entry) =>
      REPLICA_OF_PATTERN.test(entry.line) && lastReplicaOfStep >= 0 && stepWhenTyped(entry) < failoverStep,
  );
  const latestByNode = new Map<string, ConsoleEntry>();
  let step = 0;
  const attributeToCurrentStep = (entry: ConsoleEntry): unknown =>
    attributions.set(entry, {
      stepIndex: attributions.get(entry)?.stepIndex ?? step,
      outcome: hasEntrySucceeded(entry) ? undefined : 'stands',
    });
  for (const [i, entry] of commands.entries()) {
    step = Math.max(
      step,
      entry.by === 'lab' ? stepWhenTyped(entry) : Math.min(stepWhenTyped(entry), lastReplicaOfStep),
    );
    latestByNode.delete(entry.node);
    latestByNode.set(entry.node, entry);
    if (isPromotion(entry)) {
      const earlierReplicaOfs = commands
        .slice(0, i)
        .filter((one) => one.node === entry.node && !isPromotion(one));
      const isUndoing =
        earlierReplicaOfs.length > 0 &&
        earlierReplicaOfs.every(
          (replicaOfEntry) => !attributions.has(replicaOfEntry) && !hasEntrySucceeded(replicaOfEntry),
        );
      attributions.set(entry, { stepIndex: step, outcome: isUndoing ? 'undoes' : undefined });
    }
    for (const replicaOfEntry of latestByNode.values()) {
      const masterName = argumentNodeNameOf(replicaOfEntry, nodes);
      const masterCommand = latestByNode.get(masterName ?? '');
      if (
        attributions.has(replicaOfEntry) ||
        masterName === undefined ||
        (masterCommand && !isPromotion(masterCommand))
      )
        continue;
      // The address is right, so its warning had another cause, which may never have ended.
      const gotWarning = replicaOfEntry === entry && !hasEntrySucceeded(replicaOfEntry);
      if (gotWarning && commands.slice(i + 1).some(({ node }) => node === replicaOfEntry.node)) continue;
      attributeToCurrentStep(replicaOfEntry);
      const isOnlyUndoing =
        masterCommand && masterCommand !== entry && attributions.get(masterCommand)?.outcome === 'undoes';
      if (masterCommand && !isOnlyUndoing) attributeToCurrentStep(masterCommand);
      step = Math.max(step, lastReplicaOfStep);
    }
  }
  return attributions;
}

/** A state that a step needs of a node, and the commands that change it. */
interface RequiredNodeState {
  readonly id: BuiltInExerciseStepId;
  readonly isSetBy: (entry: ConsoleEntry) => boolean;
  /** The commands that end the state on that node; on a sentinel, for the master that they name. */
  readonly undoPattern?: RegExp;
  /** Whether a later line takes the place of an earlier one, or takes back just that. Both are in lower case. */
  readonly replaces?: (later: string, earlier: string) => boolean;
  /** While an earlier step is open, its commands are not about this one. */
  readonly appliesFromStep?: BuiltInExerciseStepId;
}

const lineMatches =
  (pattern: RegExp): RequiredNodeState['isSetBy'] =>
  ({ line }) =>
    pattern.test(line);

const isWrite: RequiredNodeState['isSetBy'] = ({ path, line }) => path !== undefined || /^set /i.test(line);

const HAS_KEYS_STATE = { isSetBy: isWrite, undoPattern: /^flushall/i };

const STOP_PATTERN = /^(shutdown|docker (stop|kill|pause) )/i;

const SENTINEL_REMOVE_PATTERN = /^sentinel +remove /i;

const sentinelSetOptionsOf = (line: string): string[] => line.match(/(?<= )[a-z-]+(?= \d+\b)/g) ?? [];

const REQUIRED_NODE_STATES: readonly RequiredNodeState[] = [
  { id: 'write', ...HAS_KEYS_STATE },
  {
    id: 'monitor',
    isSetBy: lineMatches(/^sentinel +(monitor |set +\S+ +quorum +\d+$)/i),
    undoPattern: SENTINEL_REMOVE_PATTERN,
  },
  {
    id: 'timeouts',
    isSetBy: lineMatches(/^sentinel +set .*(down-after|failover-timeout|parallel-syncs)/i),
    undoPattern: SENTINEL_REMOVE_PATTERN,
    replaces: (later, earlier) =>
      sentinelSetOptionsOf(earlier).every((one) => sentinelSetOptionsOf(later).includes(one)),
  },
  {
    id: 'failover',
    isSetBy: lineMatches(STOP_PATTERN),
    undoPattern: /^docker (start|unpause) /,
    appliesFromStep: 'timeouts',
  },
  { id: 'writeAgain', ...HAS_KEYS_STATE, appliesFromStep: 'rejoin' },
  { id: 'meet', isSetBy: lineMatches(/^cluster +meet /i) },
  {
    id: 'pair',
    isSetBy: lineMatches(/^cluster +replicate /i),
    undoPattern: /^cluster +reset/i,
    replaces: () => true,
  },
  {
    id: 'slots',
    isSetBy: lineMatches(/^cluster +(add|del)slots/i),
    undoPattern: /^cluster +(flushslots|reset|replicate)/i,
    replaces: (later, earlier) => later === earlier.replace('addslots', 'delslots'),
  },
  { id: 'spread', ...HAS_KEYS_STATE },
];

const normalizedLine = ({ line }: ConsoleEntry): string => line.toLowerCase().replace(/ +/g, ' ');

/**
 * A command counts when its state's step is ticked, or at the next tick if it came later. If it is undone before that,
 * it is no part of the solution. The other commands go to their state's step, but never to a step before an undoing
 * that preceded them.
 */
function attributeStateCommands(
  entries: readonly ConsoleEntry[],
  { stepIds, nodes }: SetupExercise,
): AttributionByEntry {
  const states = REQUIRED_NODE_STATES.filter(({ id }) => stepIds.includes(id));
  const appliesTo = ({ appliesFromStep: since }: RequiredNodeState, entry: ConsoleEntry): boolean =>
    !since || stepWhenTyped(entry) >= stepIds.indexOf(since);
  const nodeAndMasterNameOf = (entry: ConsoleEntry): string =>
    `${affectedNodeNameOf(entry, nodes)} ${/^sentinel +\w+ +(\S+)/i.exec(entry.line)?.[1]}`;
  const attributions: AttributionByEntry = new Map();
  /** For each undoing, the steps of what it took back; undefined for one that had counted. */
  const undoneSteps = new Map<ConsoleEntry, (number | undefined)[]>();
  let minStep = 0;
  for (const [i, entry] of entries.entries()) {
    const state = states.find((one) => one.isSetBy(entry) && appliesTo(one, entry));
    if (!state) {
      if (!states.some((one) => one.undoPattern?.test(entry.line) && appliesTo(one, entry))) continue;
      const [firstStep, ...otherSteps] = undoneSteps.get(entry) ?? [];
      if (firstStep !== undefined && !otherSteps.includes(undefined))
        attributions.set(entry, { stepIndex: firstStep, outcome: 'undoes' });
      else {
        minStep = stepWhenTyped(entry);
        attributions.set(entry, { stepIndex: minStep });
      }
      continue;
    }
    const step = Math.max(stepIds.indexOf(state.id), minStep);
    const undoingEntry = entries
      .slice(i + 1)
      .filter((later) => nodeAndMasterNameOf(later) === nodeAndMasterNameOf(entry))
      .find(
        (later) =>
          state.undoPattern?.test(later.line) ||
          (state.isSetBy(later) &&
            normalizedLine(later) !== normalizedLine(entry) &&
            state.replaces?.(normalizedLine(later), normalizedLine(entry))),
      );
    const isUndone = undoingEntry && stepWhenTyped(undoingEntry) <= Math.max(step, stepWhenTyped(entry));
    if (undoingEntry)
      undoneSteps.set(undoingEntry, [...(undoneSteps.get(undoingEntry) ?? []), isUndone ? step : undefined]);
    const isSlotRelease =
      /delslots/i.test(entry.line) && undoneSteps.get(entry)?.includes(undefined) === false;
    const isIneffectiveMeet =
      state.id === 'meet' && [undefined, entry.node].includes(argumentNodeNameOf(entry, nodes));
    const keptOutcome = hasEntrySucceeded(entry) || isIneffectiveMeet ? undefined : 'stands';
    attributions.set(entry, {
      stepIndex: step,
      outcome: isSlotRelease ? 'undoes' : isUndone ? 'undone' : keptOutcome,
    });
  }
  return attributions;
}
