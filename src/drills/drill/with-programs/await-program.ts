import type { Application } from '../../../core/application';
import type { ClientProgramIdentity } from '../../../core/model/observed/program-impact';
import type { OperationContext } from '../../../core/model/operation-context';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { dataNodes, observedRole } from '../../../core/model/topology';
import { cancelableDelay, waitWhile } from '../../../core/wait';
import { ConditionNotMet, waitUntil } from '../../../topologies/nodes/wait';
import {
  findNamesOfClientsBypassingForwarders,
  listConnectedPrograms,
  programConnectionCount,
} from '../../programs/connected-programs';
import type { ProgramTraffic } from '../../programs/forwarded/program-traffic';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';
import { ProgramObserver } from '../../programs/observe-programs';
import { type ConnectedProgram, mayBeSameProgram, programIdentityKey } from '../../programs/program-identity';
import { wasProgramActive } from '../../programs/program-impact';
import { type DrillDeadline, steadyWorkloadDeadline } from '../deadline';
import type { DrillTimeOptions } from './drill-programs';

/** The time for a program that has begun to work to open its other connections. */
const CONNECTION_GRACE_MS = 2000;

/** How long a program may take to send its first command, unless the whole drill has a time limit. ms */
export const firstCommandTimeoutMs = (deadline: DrillDeadline | undefined): number =>
  deadline ? Number.POSITIVE_INFINITY : 60_000;

/** Where a program is expected to connect. */
interface ProgramDestination {
  readonly monitor: Application['monitor'];
  readonly topology: TopologySnapshot;
  /**
   * The traffic that passes through us, if the program was given such addresses. The program may still dial the nodes.
   */
  readonly traffic: TrafficLog | undefined;
}

/** How many connections other programs had before the awaited one was started. Their work says nothing about it. */
interface ProgramBaseline extends ProgramDestination {
  readonly listedPrograms: readonly ConnectedProgram[];
  readonly forwardedConnectionCounts: ReadonlyMap<ProgramTraffic, number>;
}

/** To be called before a program is started. */
export async function readProgramBaseline({
  monitor,
  topology,
  traffic,
}: ProgramDestination): Promise<ProgramBaseline> {
  const listedPrograms = await listConnectedPrograms(monitor, dataNodes(topology).filter(observedRole));
  const forwardedConnectionCounts = new Map(
    traffic?.programs.map((program) => [program, program.connections.size]),
  );
  return { monitor, topology, traffic, listedPrograms, forwardedConnectionCounts };
}

/** How many connections the nodes listed for a program before the awaited one was started. */
export function baselineConnectionCountOf(
  { listedPrograms }: ProgramBaseline,
  program: ClientProgramIdentity,
): number {
  const isSameProgram = (one: ConnectedProgram): boolean =>
    one.isLibraryUnknown
      ? mayBeSameProgram(one, program)
      : programIdentityKey(one) === programIdentityKey(program);
  return listedPrograms.filter(isSameProgram).reduce((sum, one) => sum + programConnectionCount(one), 0);
}

/** Whether a program has connected since the baseline. Without `traffic`, only connections that are still open show. */
export async function hasProgramConnected(baseline: ProgramBaseline): Promise<boolean> {
  const current = await readProgramBaseline(baseline);
  return (
    [...current.forwardedConnectionCounts.keys()].some(
      (one) => !baseline.forwardedConnectionCounts.has(one),
    ) ||
    current.listedPrograms.some(
      (one) => baselineConnectionCountOf(current, one) > baselineConnectionCountOf(baseline, one),
    )
  );
}

/** A program that has begun to work. */
export interface StartingProgram {
  /**
   * Resolves once it works so steadily that a fault would show, with the name of a master that it uses, if any: breaking
   * another one would prove nothing. Rejects with Cancelled.
   */
  readonly masterOnceSteady: Promise<string | undefined>;
}

/**
 * Waits until a program works with a topology.
 * @param next what the user can do if none does in time
 * @throws Failure if none does in time; Cancelled
 */
export async function waitForProgramCommands(
  baseline: ProgramBaseline,
  next: Text,
  { signal, reportStep: step, deadline }: OperationContext & DrillTimeOptions,
): Promise<StartingProgram> {
  const { monitor, topology, traffic } = baseline;
  const { id, name, nodes } = topology;
  const what = text('Waiting for your program to use {0}', name);
  const observer = new ProgramObserver(monitor, id);
  const sendsCommandsDirectly = async (): Promise<boolean> => {
    const workingPrograms = observer
      .impactsSince(Date.now())
      .filter((one) => wasProgramActive(one) && one.connections > baselineConnectionCountOf(baseline, one));
    if (!traffic || workingPrograms.length === 0) return workingPrograms.length > 0;
    const directNames = await findNamesOfClientsBypassingForwarders(monitor, topology, traffic);
    return workingPrograms.some((program) => directNames.has(program.name));
  };
  const sendsThroughForwarder = (): boolean =>
    traffic?.hasSteadyProgram(
      Date.now(),
      traffic.programs.filter(
        (one) => one.connections.size > (baseline.forwardedConnectionCounts.get(one) ?? -1),
      ),
    ) ?? false;
  const checkProgramSendsCommands = async (): Promise<true | ConditionNotMet> =>
    sendsThroughForwarder() ||
    (await sendsCommandsDirectly()) ||
    new ConditionNotMet(
      traffic?.programs.length
        ? 'it sends commands too seldom, or they are refused'
        : 'it has not sent a command that reads, writes or subscribes',
    );
  const isSteady = (): boolean => traffic?.hasSteadyProgram(Date.now()) || observer.hasSteadyProgram();
  const waitUntilSteady = async (): Promise<string | undefined> => {
    await cancelableDelay(CONNECTION_GRACE_MS, signal);
    // A program may read its settings long before it begins to work. The verdict says so if it never does.
    const now = Date.now();
    await waitWhile(() => !isSteady(), {
      timeoutMs: steadyWorkloadDeadline(deadline, now) - now,
      intervalMs: 100,
      signal,
    });
    const usedNodes = [...(traffic?.nodesInUse(Date.now()) ?? []), ...observer.nodesInUse()];
    return usedNodes.find((one) =>
      nodes.some((node) => node.name === one && observedRole(node) === 'master'),
    );
  };
  try {
    step(what);
    await observer.start();
    await waitUntil(what, checkProgramSendsCommands, {
      signal,
      timeoutMs: firstCommandTimeoutMs(deadline),
      pollIntervalMs: 100,
      timeoutAdvice: next,
    });
  } catch (error) {
    observer.stop();
    throw error;
  }
  return { masterOnceSteady: waitUntilSteady().finally(() => observer.stop()) };
}
