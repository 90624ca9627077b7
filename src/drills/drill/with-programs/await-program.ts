import type { Application } from '../../../core/application';
import type { ProgramIdentity } from '../../../core/model/observed/program-impact';
import type { OperationContext } from '../../../core/model/operation-context';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { dataNodes, observedRole } from '../../../core/model/topology';
import { rest, waitWhile } from '../../../core/wait';
import { NotYet, waitUntil } from '../../../topologies/nodes/wait';
import { connectedPrograms, connectionCount, directClientNames } from '../../programs/connected-programs';
import type { ProgramTraffic } from '../../programs/forwarded/program-traffic';
import type { TrafficLog } from '../../programs/forwarded/traffic-log';
import { ProgramObserver } from '../../programs/observe-programs';
import { type ConnectedProgram, mayBeSameProgram, programKey } from '../../programs/program-identity';
import { wasObserved } from '../../programs/program-impact';
import { type DrillDeadline, steadyWaitEnd } from '../deadline';
import type { DrillTimes } from './drill-programs';

/** Time for a program that has begun to work to open its other connections, ms. */
const STARTING_MS = 2000;

/** How long a program may take to send its first command, unless the whole drill has a time limit. ms */
export const firstCommandMs = (deadline: DrillDeadline | undefined): number =>
  deadline ? Number.POSITIVE_INFINITY : 60_000;

/** Where a program is expected to connect. */
interface Destination {
  readonly monitor: Application['monitor'];
  readonly topology: TopologySnapshot;
  /** What passes through us, if the program was given such addresses. It may still dial the nodes. */
  readonly traffic: TrafficLog | undefined;
}

/** How many connections other programs had before the awaited one was started. Their work says nothing about it. */
interface ProgramsBefore extends Destination {
  readonly listed: readonly ConnectedProgram[];
  readonly forwarded: ReadonlyMap<ProgramTraffic, number>;
}

/** To be called before a program is started. */
export async function programsBefore({ monitor, topology, traffic }: Destination): Promise<ProgramsBefore> {
  const listed = await connectedPrograms(monitor, dataNodes(topology).filter(observedRole));
  const forwarded = new Map(traffic?.programs.map((program) => [program, program.connections.size]));
  return { monitor, topology, traffic, listed, forwarded };
}

/** How many connections the nodes listed for a program before the awaited one was started. */
export function connectionsBefore({ listed }: ProgramsBefore, program: ProgramIdentity): number {
  const isSame = (one: ConnectedProgram): boolean =>
    one.isLibraryUnknown ? mayBeSameProgram(one, program) : programKey(one) === programKey(program);
  return listed.filter(isSame).reduce((sum, one) => sum + connectionCount(one), 0);
}

/** Whether a program has connected since `before`. Without `traffic`, only connections that are still open show. */
export async function hasConnected(before: ProgramsBefore): Promise<boolean> {
  const now = await programsBefore(before);
  return (
    [...now.forwarded.keys()].some((one) => !before.forwarded.has(one)) ||
    now.listed.some((one) => connectionsBefore(now, one) > connectionsBefore(before, one))
  );
}

/** A program that has begun to work. */
export interface StartingProgram {
  /**
   * Resolves once it works so steadily that a fault would show, with the name of a master that it uses, if any: breaking
   * another one would prove nothing. Rejects with Cancelled.
   */
  readonly steady: Promise<string | undefined>;
}

/**
 * Waits until a program works with a topology.
 * @param next what the user can do if none does in time
 * @throws Failure if none does in time; Cancelled
 */
export async function awaitProgram(
  before: ProgramsBefore,
  next: Text,
  { signal, step, deadline }: OperationContext & DrillTimes,
): Promise<StartingProgram> {
  const { monitor, topology, traffic } = before;
  const { id, name, nodes } = topology;
  const what = text('Waiting for your program to use {0}', name);
  const observer = new ProgramObserver(monitor, id);
  const worksDirectly = async (): Promise<boolean> => {
    const working = observer
      .since(Date.now())
      .filter((one) => wasObserved(one) && one.connections > connectionsBefore(before, one));
    if (!traffic || working.length === 0) return working.length > 0;
    const direct = await directClientNames(monitor, topology, traffic);
    return working.some((program) => direct.has(program.name));
  };
  const worksForwarded = (): boolean =>
    traffic?.isSteady(
      Date.now(),
      traffic.programs.filter((one) => one.connections.size > (before.forwarded.get(one) ?? -1)),
    ) ?? false;
  const test = async (): Promise<true | NotYet> =>
    worksForwarded() ||
    (await worksDirectly()) ||
    new NotYet(
      traffic?.programs.length
        ? 'it sends commands too seldom, or they are refused'
        : 'it has not sent a command that reads, writes or subscribes',
    );
  const isSteady = (): boolean => traffic?.isSteady(Date.now()) || observer.isSteady();
  const awaitSteady = async (): Promise<string | undefined> => {
    await rest(STARTING_MS, signal);
    // A program may read its settings long before it begins to work. The verdict says so if it never does.
    const now = Date.now();
    await waitWhile(() => !isSteady(), {
      timeoutMs: steadyWaitEnd(deadline, now) - now,
      everyMs: 100,
      signal,
    });
    const used = [...(traffic?.nodesInUse(Date.now()) ?? []), ...observer.nodesInUse()];
    return used.find((one) => nodes.some((node) => node.name === one && observedRole(node) === 'master'));
  };
  try {
    step(what);
    await observer.start();
    await waitUntil(what, test, { signal, timeoutMs: firstCommandMs(deadline), everyMs: 100, next });
  } catch (error) {
    observer.stop();
    throw error;
  }
  return { steady: awaitSteady().finally(() => observer.stop()) };
}
