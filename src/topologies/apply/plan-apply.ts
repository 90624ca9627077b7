import { isLoadingData } from '../../core/model/answers/node-answers';
import { namesIn } from '../../core/model/config/directives';
import { announcedFor } from '../../core/model/connection-info';
import { Failure } from '../../core/model/failure';
import { isFullCache, type Memory } from '../../core/model/memory-limits';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { lacksContext, machineToWaitFor } from '../create/placement';
import { stillMigrating } from '../slots/plans/moves';
import {
  type ApplyPlan,
  type ApplyStep,
  CannotChangeInPlace,
  type Difference,
  type SizeStep,
} from './apply-plan';
import { differencesFrom, goalOf } from './differences';
import { planSize, releasedNodes, withoutReleased } from './plan-size';
import { type NodeChange, pendingNodes } from './rolling-restart/restart-plan';
import {
  changedDirectives,
  FIELD_OF_DIRECTIVE,
  isTighter,
  memoryLoss,
  SENTINEL_OPTIONS,
  type Values,
  type WantedSetting,
  wantedValue,
} from './settings';
import type { ApplyRequest, Goal } from './wanted-spec';

/** What the responding servers of a topology have now. */
export interface Running {
  readonly topology: TopologySnapshot;
  /** The settings of each data node, and the options of each sentinel. */
  readonly data: readonly Values[];
  readonly sentinels: readonly Values[];
  /** Of the masters, by name. */
  readonly memory: ReadonlyMap<string, Memory>;
}

/** Resolves a request that can be carried out now. @throws CannotChangeInPlace, Failure */
export function reachableGoal(topology: TopologySnapshot, request: ApplyRequest): Goal {
  const { name, origin, state, spec } = topology;
  if (origin !== 'created')
    throw new Failure(text('{0} was created elsewhere, so it cannot be changed here', name), {
      next: text('Change it with the tool that created it.'),
    });
  if (state !== 'complete' || !spec) throw new Failure(text('{0} is incomplete', name));
  const goal = goalOf(topology, request);
  const impossible = differencesFrom(topology, goal).filter(({ inPlace }) => !inPlace);
  if (impossible.length > 0) throw new CannotChangeInPlace(goal.wanted, impossible);
  // An interrupted restart begins by starting its node, and then checks the others.
  if (!topology.unfinishedChange?.restarting) assertStable(topology);
  if (!topology.unfinishedChange) assertNothingUnfinished(topology);
  return goal;
}

/** Whether to finish or to undo what another operation has begun is for the user to decide. @throws Failure */
function assertNothingUnfinished(topology: TopologySnapshot): void {
  const joining = topology.joining?.map(({ name }) => name).join(', ');
  if (joining)
    throw new Failure(text('{0} is still being added. First finish adding it, or remove it', joining));
  const open = openSlots(topology);
  if (open.length > 0) throw new Failure(stillMigrating(open));
}

/** A node that missed a change would bring the old state back. @throws Failure */
export function assertStable(topology: TopologySnapshot): void {
  const { name, nodes, shape } = withoutReleased(topology);
  const loading = nodes.find(isLoadingData);
  if (loading)
    throw new Failure(text('{0} is loading its data', loading.name), {
      next: text('Wait until it is ready.'),
      remedies: ['retry'],
    });
  const silent = nodes.find((node) => !observedRole(node))?.name ?? machineToWaitFor(topology);
  if (silent !== undefined)
    throw new Failure(text('{0} cannot be changed while {1} is not responding', name, silent), {
      next: lacksContext(topology, silent)
        ? text(
            'Nodes of this topology may be on {0}. Create a Docker context for that machine, then try again.',
            silent,
          )
        : text('Use {0}, then try again.', userAction('startAll')),
    });
  const masters = nodes.filter((node) => observedRole(node) === 'master').length;
  if (shape !== 'cluster' && masters !== 1)
    throw new Failure(text('{0} nodes claim to be master, but there must be exactly one master', masters), {
      next: text('Use {0} to see what is wrong.', userAction('showStatus')),
    });
}

/** The directives that a request is about. All others stay as they are, also if they were set by hand. */
export function concernedDirectives(
  topology: TopologySnapshot,
  { current, wanted, concerns }: Goal,
): string[] {
  const ofFields = [...FIELD_OF_DIRECTIVE]
    .filter(([, field]) => concerns(field) && (field !== 'nodeTimeoutMs' || wanted.shape === 'cluster'))
    .map(([directive]) => directive);
  const extra = concerns('extraConfig') ? [...current.extraConfig, ...wanted.extraConfig] : [];
  return namesIn([...ofFields, ...extra, ...(topology.unfinishedChange?.directives ?? [])]);
}

/**
 * Plans the way from what is running to what is wanted.
 * @param tried the wanted state of the {@link concernedDirectives}
 */
export function planApply(running: Running, goal: Goal, tried: readonly WantedSetting[]): ApplyPlan {
  const settings = tried.filter(({ isIgnored }) => !isIgnored);
  const { topology } = running;
  const known = differencesFrom(topology, goal);
  // A node may have the wanted value without having saved it.
  const edited = editedDirectives(topology, goal);
  const isKnown = ({ name }: WantedSetting): boolean =>
    edited.includes(name) || known.some(({ field }) => field === FIELD_OF_DIRECTIVE.get(name));
  const differing = settings.filter((setting) => differs(running.data, setting.name, wantedValue(setting)));
  const live: Values = new Map(
    settings
      .filter((setting) => setting.isLive && (isKnown(setting) || differing.includes(setting)))
      .map((setting) => [setting.name, wantedValue(setting)]),
  );
  const isResumed = topology.unfinishedChange?.restarting;
  const atStart = settings.filter(
    (setting) => !setting.isLive && (differing.includes(setting) || (isResumed && isKnown(setting))),
  );

  const remaining = withoutReleased(topology);
  const size = planSize(remaining, goal);
  const late = lateSettings(running, live, size);
  const configure = (isLate: boolean): ApplyStep[] => {
    const values = new Map([...live].filter(([name]) => late.includes(name) === isLate));
    return values.size > 0 ? [{ kind: 'configure', values }] : [];
  };
  const options = sentinelOptions(running, goal);
  const sentinelValues: Values = new Map(options.map(({ option, to }) => [option, to]));
  const steps: ApplyStep[] = [
    ...leftoverSteps(topology),
    ...restartSteps(remaining, goal, atStart),
    ...configure(false),
    ...(options.length > 0 ? [{ kind: 'configureSentinels' as const, values: sentinelValues }] : []),
    ...announceSteps(topology, goal, known),
    ...(size.length > 0 ? [{ kind: 'resize' as const, steps: size }] : []),
    ...configure(true),
  ];
  const drifted = [
    ...differing.filter((setting) => !isKnown(setting)).map((setting) => driftOf(running, setting)),
    ...options
      .filter(({ field }) => !known.some((difference) => difference.field === field))
      .map(({ field, option, to }) => ({
        field,
        from: valuesOf(running.sentinels, option),
        to,
        inPlace: true,
      })),
  ];
  return {
    topology,
    goal,
    settings: tried,
    differences: [...known, ...drifted],
    steps,
    losses: lossesOf(running, size, live),
  };
}

/** The settings that would stop writes or evict keys until the new nodes are there. */
function lateSettings({ data }: Running, wanted: Values, size: readonly SizeStep[]): string[] {
  const ifStricter = (name: string, isStricter: (to: number, from: number) => boolean): string[] =>
    data.some((values) => isStricter(Number(wanted.get(name)), Number(values.get(name)))) ? [name] : [];
  const spreads = size.some((step) => step.kind === 'moveSlots' && step.drained.length === 0);
  const gainsReplicas = size.some(({ kind }) => kind === 'addReplica' || kind === 'addShard');
  const quorums = gainsReplicas ? ['min-replicas-to-write', 'min-slaves-to-write'] : [];
  return [
    ...(spreads ? ifStricter('maxmemory', isTighter) : []),
    ...quorums.flatMap((name) => ifStricter(name, (to, from) => to > from)),
  ];
}

export const differs = (nodes: readonly Values[], name: string, value: string): boolean =>
  nodes.some((values) => values.get(name) !== value);

const valuesOf = (nodes: readonly Values[], name: string): string =>
  [...new Set(nodes.map((values) => values.get(name) || '""'))].join(', ');

/** A setting that was changed on the servers, and not in the spec. */
const driftOf = ({ data }: Running, setting: WantedSetting): Difference => ({
  field: FIELD_OF_DIRECTIVE.get(setting.name) ?? 'extraConfig',
  from: `${setting.name} ${valuesOf(data, setting.name)}`,
  to: `${setting.name} ${wantedValue(setting) || '""'}`,
  inPlace: true,
});

/** What an interrupted change has left half done. */
function leftoverSteps(topology: TopologySnapshot): ApplyStep[] {
  const { unfinishedChange, joining = [] } = topology;
  if (!unfinishedChange) return [];
  const steps: ApplyStep[] = [];
  if (joining.length > 0) steps.push({ kind: 'discardAdditions', nodes: joining });
  if (unfinishedChange.rebalance && openSlots(topology).length > 0) steps.push({ kind: 'finishMigration' });
  const nodes = releasedNodes(topology);
  return nodes.length > 0 ? [...steps, { kind: 'remove', nodes }] : steps;
}

function restartSteps(
  topology: TopologySnapshot,
  { current, wanted }: Goal,
  settings: readonly WantedSetting[],
): ApplyStep[] {
  // The containers alone do not tell: once a tag has moved on, the engine lists them with an image id.
  const isNewImage = wanted.image !== current.image || topology.unfinishedChange?.image !== undefined;
  const change: NodeChange = {
    ...(isNewImage && { image: wanted.image }),
    ...(settings.length > 0 && {
      config: { remove: settings.map(({ name }) => name), add: settings.flatMap(({ lines }) => lines) },
    }),
  };
  const isDue = topology.unfinishedChange?.restarting || pendingNodes(topology, change).length > 0;
  return isDue ? [{ kind: 'restart', change }] : [];
}

function sentinelOptions(
  { sentinels }: Running,
  { wanted, concerns }: Goal,
): { field: string; option: string; to: string }[] {
  if (wanted.shape !== 'sentinel') return [];
  // A higher quorum could not be reached until the new sentinels are there, so their addition sets it.
  const grows = wanted.sentinels > sentinels.length;
  return SENTINEL_OPTIONS.filter(([field]) => concerns(field) && !(grows && field === 'quorum'))
    .map(([field, option]) => ({ field, option, to: String(wanted[field]) }))
    .filter(({ option, to }) => differs(sentinels, option, to));
}

function announceSteps(
  topology: TopologySnapshot,
  { wanted }: Goal,
  differences: readonly Difference[],
): ApplyStep[] {
  if (wanted.shape !== 'cluster' || !differences.some(({ field }) => field === 'clients')) return [];
  const { clients = 'containers' } = wanted;
  return announcedFor(topology) === clients ? [] : [{ kind: 'announce', clients }];
}

/** Assumes that the data ends up evenly spread if slots move. Each step checks again with the real figures. */
function lossesOf({ memory }: Running, size: readonly SizeStep[], values: Values): Text[] {
  const move = size.find((step) => step.kind === 'moveSlots');
  const total = [...memory.values()].reduce((sum, { data }) => sum + data, 0);
  const incoming = (now: Memory): number =>
    move && !isFullCache(now, [...memory.values()]) ? total / move.masters - now.data : 0;
  return [...memory]
    .filter(([name]) => !move?.drained.some((node) => node.name === name))
    .flatMap(([name, now]) => memoryLoss(name, now, values, incoming(now)) ?? []);
}

/** The directives that the user has changed, now or in a change that did not finish. */
export const editedDirectives = ({ unfinishedChange }: TopologySnapshot, goal: Goal): string[] => [
  ...changedDirectives(goal.current, goal.wanted),
  ...(unfinishedChange?.directives ?? []),
];
