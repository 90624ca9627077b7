import { directiveNamesIn } from '../../core/model/config/directives';
import { announcedClientLocation } from '../../core/model/connection-info';
import { Failure } from '../../core/model/failure';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { findMachineBlockingChange, lacksDockerContext } from '../create/unlisted-machines';
import { isFullCache, type ServerMemory } from '../nodes/memory-limits';
import type { RollingRestartChange, SettingValues } from '../servers/node-change';
import { describeStillMigrating } from '../slots/plans/moves';
import {
  type ApplyPlan,
  type ApplyStep,
  CannotChangeInPlaceFailure,
  type ResizeStep,
  type SpecDifference,
} from './apply-plan';
import { applyGoalOf, findSpecDifferences } from './differences';
import { nodesPendingRemoval, planResizeSteps, withoutNodesPendingRemoval } from './plan-size';
import { nodesToRestart } from './rolling-restart/restart-plan';
import {
  changedExtraDirectives,
  describeMemoryLoss,
  FIELD_OF_DIRECTIVE,
  isLowerMemoryLimit,
  SENTINEL_SET_OPTIONS,
  type WantedSetting,
  wantedSettingValue,
} from './settings';
import type { ApplyGoal, ApplyRequest } from './wanted-spec';

/** The settings and memory that the responding servers of a topology have now. */
export interface RunningSettings {
  readonly topology: TopologySnapshot;
  /** The settings of each data node, and the options of each sentinel. */
  readonly data: readonly SettingValues[];
  readonly sentinelSettings: readonly SettingValues[];
  /** The memory of the masters, by name. */
  readonly memoryByMaster: ReadonlyMap<string, ServerMemory>;
}

/** Resolves a request that can be carried out now. @throws CannotChangeInPlaceFailure, Failure */
export function resolveApplyGoal(topology: TopologySnapshot, request: ApplyRequest): ApplyGoal {
  const { name, origin, state, spec } = topology;
  if (origin !== 'created')
    throw new Failure(text('{0} was created elsewhere, so it cannot be changed here', name), {
      next: text('Change it with the tool that created it.'),
    });
  if (state !== 'complete' || !spec) throw new Failure(text('{0} is incomplete', name));
  const goal = applyGoalOf(topology, request);
  const impossibleDifferences = findSpecDifferences(topology, goal).filter(
    ({ canChangeInPlace: inPlace }) => !inPlace,
  );
  if (impossibleDifferences.length > 0)
    throw new CannotChangeInPlaceFailure(goal.wantedSpec, impossibleDifferences);
  // An interrupted restart begins by starting its node, and then checks the others.
  if (!topology.unfinishedChange?.restarting) assertAllNodesReady(topology);
  if (!topology.unfinishedChange) assertNothingUnfinished(topology);
  return goal;
}

/** Whether to finish or to undo what another operation has begun is for the user to decide. @throws Failure */
function assertNothingUnfinished(topology: TopologySnapshot): void {
  const joiningNames = topology.joiningNodes?.map(({ name }) => name).join(', ');
  if (joiningNames)
    throw new Failure(text('{0} is still being added. First finish adding it, or remove it', joiningNames));
  const migratingSlots = openSlots(topology);
  if (migratingSlots.length > 0) throw new Failure(describeStillMigrating(migratingSlots));
}

/** A node that missed a change would bring the old state back. @throws Failure */
export function assertAllNodesReady(topology: TopologySnapshot): void {
  const { name, nodes, shape } = withoutNodesPendingRemoval(topology);
  const loadingNode = nodes.find(isLoadingData);
  if (loadingNode)
    throw new Failure(text('{0} is loading its data', loadingNode.name), {
      next: text('Wait until it is ready.'),
      remedies: ['retry'],
    });
  const unresponsiveName =
    nodes.find((node) => !observedRole(node))?.name ?? findMachineBlockingChange(topology);
  if (unresponsiveName !== undefined)
    throw new Failure(text('{0} cannot be changed while {1} is not responding', name, unresponsiveName), {
      next: lacksDockerContext(topology, unresponsiveName)
        ? text(
            'Nodes of this topology may be on {0}. Create a Docker context for that machine, then try again.',
            unresponsiveName,
          )
        : text('Use {0}, then try again.', userActionTitle('startAll')),
    });
  const masterCount = nodes.filter((node) => observedRole(node) === 'master').length;
  if (shape !== 'cluster' && masterCount !== 1)
    throw new Failure(
      text('{0} nodes claim to be master, but there must be exactly one master', masterCount),
      {
        next: text('Use {0} to see what is wrong.', userActionTitle('showStatus')),
      },
    );
}

/** The directives that a request is about. All others stay as they are, also if they were set by hand. */
export function directivesCoveredByGoal(
  topology: TopologySnapshot,
  { currentSpec: current, wantedSpec: wanted, coversField }: ApplyGoal,
): string[] {
  const fieldDirectives = [...FIELD_OF_DIRECTIVE]
    .filter(([, field]) => coversField(field) && (field !== 'nodeTimeoutMs' || wanted.shape === 'cluster'))
    .map(([directive]) => directive);
  const extraConfigLines = coversField('extraConfig') ? [...current.extraConfig, ...wanted.extraConfig] : [];
  return directiveNamesIn([
    ...fieldDirectives,
    ...extraConfigLines,
    ...(topology.unfinishedChange?.directives ?? []),
  ]);
}

/**
 * Plans the steps from the running settings to the wanted ones.
 * @param testedSettings the wanted state of the {@link directivesCoveredByGoal}
 */
export function planApply(
  running: RunningSettings,
  goal: ApplyGoal,
  testedSettings: readonly WantedSetting[],
): ApplyPlan {
  const settings = testedSettings.filter(({ isIgnoredByServer }) => !isIgnoredByServer);
  const { topology } = running;
  const specDifferences = findSpecDifferences(topology, goal);
  // A node may have the wanted value without having saved it.
  const editedDirectiveNames = editedDirectives(topology, goal);
  const isInSpecDifferences = ({ name }: WantedSetting): boolean =>
    editedDirectiveNames.includes(name) ||
    specDifferences.some(({ field }) => field === FIELD_OF_DIRECTIVE.get(name));
  const differingSettings = settings.filter((setting) =>
    differsOnAnyNode(running.data, setting.name, wantedSettingValue(setting)),
  );
  const runtimeValues: SettingValues = new Map(
    settings
      .filter(
        (setting) =>
          setting.canChangeAtRuntime && (isInSpecDifferences(setting) || differingSettings.includes(setting)),
      )
      .map((setting) => [setting.name, wantedSettingValue(setting)]),
  );
  const isResumed = topology.unfinishedChange?.restarting;
  const restartSettings = settings.filter(
    (setting) =>
      !setting.canChangeAtRuntime &&
      (differingSettings.includes(setting) || (isResumed && isInSpecDifferences(setting))),
  );

  const remainingTopology = withoutNodesPendingRemoval(topology);
  const sizeSteps = planResizeSteps(remainingTopology, goal);
  const namesToSetAfterResize = settingsToSetAfterResize(running, runtimeValues, sizeSteps);
  const configureSteps = (isAfterResize: boolean): ApplyStep[] => {
    const values = new Map(
      [...runtimeValues].filter(([name]) => namesToSetAfterResize.includes(name) === isAfterResize),
    );
    return values.size > 0 ? [{ kind: 'configure', values }] : [];
  };
  const optionChanges = sentinelOptionChanges(running, goal);
  const sentinelValues: SettingValues = new Map(optionChanges.map(({ option, to }) => [option, to]));
  const steps: ApplyStep[] = [
    ...leftoverCleanupSteps(topology),
    ...restartSteps(remainingTopology, goal, restartSettings),
    ...configureSteps(false),
    ...(optionChanges.length > 0 ? [{ kind: 'configureSentinels' as const, values: sentinelValues }] : []),
    ...announceSteps(topology, goal, specDifferences),
    ...(sizeSteps.length > 0 ? [{ kind: 'resize' as const, steps: sizeSteps }] : []),
    ...configureSteps(true),
  ];
  const driftDifferences = [
    ...differingSettings
      .filter((setting) => !isInSpecDifferences(setting))
      .map((setting) => driftOf(running, setting)),
    ...optionChanges
      .filter(({ field }) => !specDifferences.some((difference) => difference.field === field))
      .map(({ field, option, to }) => ({
        field,
        from: describeValues(running.sentinelSettings, option),
        to,
        canChangeInPlace: true,
      })),
  ];
  return {
    topology,
    goal,
    wantedSettings: testedSettings,
    differences: [...specDifferences, ...driftDifferences],
    steps,
    losses: predictMemoryLosses(running, sizeSteps, runtimeValues),
  };
}

/** The settings that would stop writes or evict keys until the new nodes are there. */
function settingsToSetAfterResize(
  { data }: RunningSettings,
  wanted: SettingValues,
  sizeSteps: readonly ResizeStep[],
): string[] {
  const ifStricter = (name: string, isStricter: (to: number, from: number) => boolean): string[] =>
    data.some((values) => isStricter(Number(wanted.get(name)), Number(values.get(name)))) ? [name] : [];
  const spreadsSlots = sizeSteps.some(
    (step) => step.kind === 'moveSlots' && step.drainedMasters.length === 0,
  );
  const gainsReplicas = sizeSteps.some(({ kind }) => kind === 'addReplica' || kind === 'addShard');
  const minReplicaSettings = gainsReplicas ? ['min-replicas-to-write', 'min-slaves-to-write'] : [];
  return [
    ...(spreadsSlots ? ifStricter('maxmemory', isLowerMemoryLimit) : []),
    ...minReplicaSettings.flatMap((name) => ifStricter(name, (to, from) => to > from)),
  ];
}

export const differsOnAnyNode = (nodes: readonly SettingValues[], name: string, value: string): boolean =>
  nodes.some((values) => values.get(name) !== value);

const describeValues = (nodes: readonly SettingValues[], name: string): string =>
  [...new Set(nodes.map((values) => values.get(name) || '""'))].join(', ');

/** A setting that was changed on the servers, and not in the spec. */
const driftOf = ({ data }: RunningSettings, setting: WantedSetting): SpecDifference => ({
  field: FIELD_OF_DIRECTIVE.get(setting.name) ?? 'extraConfig',
  from: `${setting.name} ${describeValues(data, setting.name)}`,
  to: `${setting.name} ${wantedSettingValue(setting) || '""'}`,
  canChangeInPlace: true,
});

/** The steps that clean up what an interrupted change has left half done. */
function leftoverCleanupSteps(topology: TopologySnapshot): ApplyStep[] {
  const { unfinishedChange, joiningNodes: joining = [] } = topology;
  if (!unfinishedChange) return [];
  const steps: ApplyStep[] = [];
  if (joining.length > 0) steps.push({ kind: 'discardAdditions', nodes: joining });
  if (unfinishedChange.rebalance && openSlots(topology).length > 0) steps.push({ kind: 'finishMigration' });
  const nodes = nodesPendingRemoval(topology);
  return nodes.length > 0 ? [...steps, { kind: 'remove', nodes }] : steps;
}

function restartSteps(
  topology: TopologySnapshot,
  { currentSpec: current, wantedSpec: wanted }: ApplyGoal,
  settings: readonly WantedSetting[],
): ApplyStep[] {
  // The containers alone do not tell: once a tag has moved on, the engine lists them with an image id.
  const isNewImage = wanted.image !== current.image || topology.unfinishedChange?.image !== undefined;
  const change: RollingRestartChange = {
    ...(isNewImage && { image: wanted.image }),
    ...(settings.length > 0 && {
      config: {
        directivesToRemove: settings.map(({ name }) => name),
        linesToAdd: settings.flatMap(({ configLines: lines }) => lines),
      },
    }),
  };
  const needsRestart = topology.unfinishedChange?.restarting || nodesToRestart(topology, change).length > 0;
  return needsRestart ? [{ kind: 'restart', change }] : [];
}

function sentinelOptionChanges(
  { sentinelSettings: sentinels }: RunningSettings,
  { wantedSpec: wanted, coversField }: ApplyGoal,
): { field: string; option: string; to: string }[] {
  if (wanted.shape !== 'sentinel') return [];
  // A higher quorum could not be reached until the new sentinels are there, so their addition sets it.
  const addsSentinels = wanted.sentinels > sentinels.length;
  return SENTINEL_SET_OPTIONS.filter(
    ([field]) => coversField(field) && !(addsSentinels && field === 'quorum'),
  )
    .map(([field, option]) => ({ field, option, to: String(wanted[field]) }))
    .filter(({ option, to }) => differsOnAnyNode(sentinels, option, to));
}

function announceSteps(
  topology: TopologySnapshot,
  { wantedSpec: wanted }: ApplyGoal,
  differences: readonly SpecDifference[],
): ApplyStep[] {
  if (wanted.shape !== 'cluster' || !differences.some(({ field }) => field === 'clients')) return [];
  const { clients = 'containers' } = wanted;
  return announcedClientLocation(topology) === clients ? [] : [{ kind: 'announce', clients }];
}

/** Assumes that the data ends up evenly spread if slots move. Each step checks again with the real figures. */
function predictMemoryLosses(
  { memoryByMaster: memory }: RunningSettings,
  sizeSteps: readonly ResizeStep[],
  values: SettingValues,
): Text[] {
  const move = sizeSteps.find((step) => step.kind === 'moveSlots');
  const total = [...memory.values()].reduce((sum, { data }) => sum + data, 0);
  const incomingBytes = (usage: ServerMemory): number =>
    move && !isFullCache(usage, [...memory.values()]) ? total / move.masters - usage.data : 0;
  return [...memory]
    .filter(([name]) => !move?.drainedMasters.some((node) => node.name === name))
    .flatMap(([name, usage]) => describeMemoryLoss(name, usage, values, incomingBytes(usage)) ?? []);
}

/** The directives that the user has changed, now or in a change that did not finish. */
export const editedDirectives = ({ unfinishedChange }: TopologySnapshot, goal: ApplyGoal): string[] => [
  ...changedExtraDirectives(goal.currentSpec, goal.wantedSpec),
  ...(unfinishedChange?.directives ?? []),
];
