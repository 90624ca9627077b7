import type { Memento } from 'vscode';
import { Failure, requireTopologyExists } from '../../core/model/failure';
import type { Fault } from '../../core/model/observed/drill-report';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { TopologyShape } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { observedRole, topologyStructure } from '../../core/model/topology';
import { possibleFaults } from '../../drills/drill/plan-drill';
import type { OldConnectionsMode } from '../../drills/programs/old-connections';
import { type ChosenProgram, findDefaultDrillProgram, readRememberedPrograms } from './choose-program';

/** How the program of a drill finds the master. */
export type ProgramConnectionMode = 'endpoint' | 'nodes';

/** The ways to connect to each shape. The default comes first. */
export const CONNECTION_MODES_BY_SHAPE: Readonly<
  Record<TopologyShape, readonly [ProgramConnectionMode, ...ProgramConnectionMode[]]>
> = {
  replication: ['endpoint'],
  sentinel: ['endpoint', 'nodes'],
  cluster: ['nodes'],
};

/** The answers that the summary of a drill shows. */
export interface DrillChoice {
  /** Undefined: only the test clients work. */
  readonly program: ChosenProgram | undefined;
  /** The path of a script to run, instead of a program. */
  readonly scriptPath?: string | undefined;
  readonly connectionMode: ProgramConnectionMode;
  readonly oldConnections: OldConnectionsMode;
  readonly fault: Fault;
  /** The id of the node to break; by default a master, and one that the program uses. */
  readonly victimId: string | undefined;
  /** Set if the program did not get to work in the previous attempt. */
  readonly startProblem?: ProgramStartProblem | undefined;
}

/** The answer that is most likely to blame, with the URL that was requested in vain. */
export interface ProgramStartProblem {
  readonly suspectedField: 'program' | 'url' | 'connection';
  readonly failedUrl?: string | undefined;
}

/** Says how to get the variables for sentinels, if the topology has sentinels and the drill hides them. */
export function sentinelConnectionAdvice(
  shape: TopologyShape,
  { connectionMode: connection }: DrillChoice,
): Text | undefined {
  return shape === 'sentinel' && connection === 'endpoint'
    ? text('If your program reads REDIS_SENTINELS, change “Connects to” from “One address” to “Sentinels”.')
    : undefined;
}

/** The question to ask again after a program did not get to work. @param isIdle false if the program has exited */
export function guessProgramStartProblem(
  shape: TopologyShape,
  choice: DrillChoice,
  isIdle: boolean,
): ProgramStartProblem {
  if (isIdle) return { suspectedField: 'url', failedUrl: choice.program?.url };
  return { suspectedField: sentinelConnectionAdvice(shape, choice) ? 'connection' : 'program' };
}

/** The answers of an earlier drill of a program. Only a drill through an endpoint has stored `oldConnections`. */
export function connectionChoiceOfEarlierDrill(
  shape: TopologyShape,
  drill: { readonly oldConnections?: OldConnectionsMode | undefined } | undefined,
): Pick<DrillChoice, 'connectionMode' | 'oldConnections'> {
  const previousConnection = drill && (drill.oldConnections ? 'endpoint' : 'nodes');
  return {
    connectionMode:
      CONNECTION_MODES_BY_SHAPE[shape].find((one) => one === previousConnection) ??
      CONNECTION_MODES_BY_SHAPE[shape][0],
    oldConnections: drill?.oldConnections ?? 'keep',
  };
}

/** The latest program that worked, or else the one that the workspace suggests. */
export async function defaultDrillChoice(
  workspaceState: Memento,
  { shape }: TopologySnapshot,
): Promise<DrillChoice> {
  return {
    program: await findDefaultDrillProgram(workspaceState),
    ...connectionChoiceOfEarlierDrill(shape, readRememberedPrograms(workspaceState)[0]?.drills[0]),
    fault: 'freeze',
    victimId: undefined,
  };
}

/** Lists masters first: breaking them affects clients most. */
export function breakableNodes(topology: TopologySnapshot): NodeSnapshot[] {
  const { shards, sentinels } = topologyStructure(topology);
  return [
    ...shards.flatMap(({ master }) => master ?? []),
    ...shards.flatMap(({ replicas }) => replicas),
    ...sentinels,
  ].filter((node) => possibleFaults(node, topology).length > 0);
}

/** @throws Failure if the node is gone, or if none is running */
export function chosenVictim(topology: TopologySnapshot, { victimId: victim }: DrillChoice): NodeSnapshot {
  if (victim !== undefined) return requireTopologyExists(topology.nodes.find(({ id }) => id === victim));
  const [node] = breakableNodes(topology);
  if (!node) throw new Failure(text('No node of {0} is running', topology.name));
  return node;
}

/** Whether the master is only chosen once the program works. */
export const isVictimUndecided = (
  { shape }: TopologySnapshot,
  { program, victimId: victim }: DrillChoice,
): boolean => shape === 'cluster' && program !== undefined && victim === undefined;

/** Settles which node is broken, so that the dialog and the drill do not each choose a master. @throws Failure */
export const withVictimDecided = (topology: TopologySnapshot, choice: DrillChoice): DrillChoice =>
  isVictimUndecided(topology, choice) ? choice : { ...choice, victimId: chosenVictim(topology, choice).id };

/** Freezing comes first: most programs survive a crash, which closes their connections, but few a silent master. */
export const offeredFaults = (topology: TopologySnapshot, choice: DrillChoice): Fault[] => [
  ...(choice.scriptPath ? (['none'] as const) : []),
  ...possibleFaults(chosenVictim(topology, choice), topology).toSorted(
    (a, b) => Number(b === 'freeze') - Number(a === 'freeze'),
  ),
];

/** Fits the other answers to the node: a program is only started for a master. @throws Failure */
export function adaptChoiceToVictim(topology: TopologySnapshot, choice: DrillChoice): DrillChoice {
  const node = chosenVictim(topology, choice);
  const faults = offeredFaults(topology, choice);
  return {
    ...choice,
    fault: faults.find((one) => one === choice.fault) ?? faults[0] ?? choice.fault,
    ...(observedRole(node) !== 'master' && { program: undefined, startProblem: undefined }),
  };
}
