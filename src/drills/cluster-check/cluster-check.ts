import type { Application } from '../../core/application';
import { inspectContainer } from '../../core/docker/containers/containers';
import {
  Cancelled,
  causeOptionsOf,
  Failure,
  requireDefined,
  requireTopologyExists,
  throwIfCancelled,
} from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, observedRole } from '../../core/model/topology';
import { wrapServerError } from '../../topologies/nodes/server-errors';
import { awaitAllThenThrow } from '../../topologies/nodes/wait';
import {
  type CheckForwarderRequest,
  type ClusterCheckForwarder,
  openCheckForwarder,
} from './check-forwarder';
import {
  type ClusterIncident,
  isFlushCommand,
  type RecordedClusterCheck,
  type RefusedCommand,
} from './finding';
import { ClusterFindingTally } from './finding-tally';
import { ForwardedTraffic } from './forwarded-traffic';
import { MonitorRecorder } from './recorder';

/** A running recording of the commands that programs send to a topology. */
export interface ClusterCheckRecording {
  /** Environment variables that lead a program through the forwarder; undefined if there is none. */
  readonly variables: Readonly<Record<string, string>> | undefined;
  /** How many commands the programs have sent so far. */
  commandCount(): number;
  /** Resolves when the recording has ended. If it broke off, {@link stop} says why. */
  readonly ended: Promise<unknown>;
  /** Ends the recording and returns its result. @throws Failure if it broke off or is empty; Cancelled */
  stop(operation: OperationContext): Promise<RecordedClusterCheck>;
  /** Ends the recording without a result. */
  close(): void;
}

/** For a program that the caller starts once the recording has begun. */
export interface CheckedProgramRequest extends CheckForwarderRequest {
  /** Advice for the case that the program does not use the topology. */
  readonly adviceIfUnused?: Text | undefined;
}

/**
 * Starts to record what programs send to a topology, including its replicas. It changes nothing, so it takes no lock.
 * @param acceptedFindingIds the ids of findings that the user has accepted
 * @param program if given, it gets a forwarder, which sees batches and rejected commands. MONITOR is needed as well:
 * only it shows the commands of scripts, and of programs that connect directly
 * @throws Failure, Cancelled
 */
export async function startClusterCheck(
  app: Application,
  id: string,
  acceptedFindingIds: readonly string[],
  { signal }: OperationContext,
  program?: CheckedProgramRequest,
): Promise<ClusterCheckRecording> {
  const { monitor } = app;
  const topology = await monitor.queryNodesOrThrow(id);
  assertRecordable(topology);
  const startedAt = Date.now();
  const tally = new ClusterFindingTally(acceptedFindingIds);
  const reportIncident = (incident: ClusterIncident): void => tally.add(incident);
  const recorders = new Map<string, MonitorRecorder>();
  let traffic: ForwardedTraffic | undefined;
  let forwarder: ClusterCheckForwarder | undefined;
  const close = (): void => {
    for (const recorder of recorders.values()) recorder.close();
    void forwarder?.close();
  };
  const startRecorder = async (node: NodeSnapshot): Promise<void> => {
    recorders.set(
      node.name,
      await MonitorRecorder.open(requireTopologyExists(monitor.targetTo(node.id)), reportIncident),
    );
  };
  try {
    await awaitAllThenThrow(
      dataNodes(topology)
        .filter((node) => observedRole(node) !== undefined)
        .map(startRecorder),
    );
    if (program) {
      traffic = new ForwardedTraffic(requireDefined([...recorders.values()][0]).keyPositions, reportIncident);
      forwarder = await openCheckForwarder(app, id, program, traffic, signal);
    }
    throwIfCancelled(signal);
  } catch (error) {
    close();
    throw wrapServerError(text('The commands sent to {0} cannot be recorded', topology.name), error);
  }
  const countCommands = (): number =>
    [...recorders.values()].reduce((sum, one) => sum + one.traffic.commandCount, 0);
  const stop = async (operation: OperationContext): Promise<RecordedClusterCheck> => {
    operation.reportStep(text('Reading the rest of the recording'));
    operation.signal.addEventListener('abort', close);
    try {
      throwIfCancelled(operation.signal);
      await forwarder?.drain();
      await Promise.all(
        [...recorders].map(([name, recorder]) => readRestOfRecording(name, recorder, operation.signal)),
      );
    } finally {
      operation.signal.removeEventListener('abort', close);
      close();
    }
    const refusedCommands = traffic?.refusedCommands ?? [];
    if (countCommands() === 0)
      throw nothingCheckedFailure(topology.name, refusedCommands, program?.adviceIfUnused);
    const unrecordedNodes = dataNodes(monitor.store.get(id) ?? topology).filter(
      ({ name }) => !recorders.has(name),
    );
    const hasRunByNode = await Promise.all(unrecordedNodes.map((node) => hasRunSince(app, node, startedAt)));
    const isCleanup = [...recorders.values()].some((one) => one.traffic.flushesLookLikeCleanup);
    const forwardedCount = traffic?.commandCount ?? 0;
    return {
      commandCount: countCommands(),
      findings: tally.findings.map((one) =>
        isCleanup && one.rule === 'one-node' && isFlushCommand(one.command)
          ? { ...one, isTestCleanup: isCleanup }
          : one,
      ),
      unusedAcceptedEntries: tally.unusedAcceptedEntries,
      unrecordedNodes: unrecordedNodes.map(({ name }) => name),
      nodesRunUnrecorded: unrecordedNodes.filter((_, i) => hasRunByNode[i]).map(({ name }) => name),
      forwardedShare: forwardedCount === 0 ? 'none' : forwardedCount < countCommands() ? 'some' : 'all',
      refusedCommands,
    };
  };
  const ended = Promise.race([...recorders.values()].map((recorder) => recorder.ended));
  return { variables: forwarder?.variables, commandCount: countCommands, ended, stop, close };
}

function nothingCheckedFailure(
  name: string,
  refusedCommands: readonly RefusedCommand[],
  adviceIfUnused: Text | undefined,
): Failure {
  if (refusedCommands.length > 0)
    return new Failure(text('{0} refused every command, so nothing was checked', name), {
      why: refusedCommands.map(({ command, reason }) => `${command} (${reason})`).join(', '),
      next: text('Make your program work on a single server first.'),
    });
  return new Failure(text('No program used {0}, so nothing was checked', name), {
    next:
      adviceIfUnused ??
      text('Make sure that your program connects to the address in REDIS_URL, and reads or writes keys.'),
  });
}

/** @param since ms since 1970 @throws Failure */
async function hasRunSince(
  { monitor }: Application,
  { container }: NodeSnapshot,
  since: number,
): Promise<boolean> {
  if (!container) return false;
  const engine = await monitor.connect();
  const { State } = await inspectContainer(engine, container.id);
  return State.Running || State.Paused || engine.toLocalTime(Date.parse(State.FinishedAt)) > since;
}

async function readRestOfRecording(
  nodeName: string,
  recorder: MonitorRecorder,
  signal: AbortSignal,
): Promise<void> {
  try {
    await recorder.catchUp();
  } catch (error) {
    if (signal.aborted) throw new Cancelled();
    throw new Failure(
      text('The recording of commands on {0} was interrupted, so there is no result', nodeName),
      {
        ...causeOptionsOf(error),
        next: text('Run the check again, and avoid restarts, failovers and CLIENT KILL while it runs.'),
      },
    );
  }
}

function assertRecordable({ name, origin, shape, nodes }: TopologySnapshot): void {
  const next = text('Create a single server, and check your program on that.');
  if (origin !== 'created')
    throw new Failure(
      text('{0} was created elsewhere, and Topology Lab never records commands on such servers', name),
      { next },
    );
  if (shape === 'cluster') throw new Failure(text('{0} is a cluster already', name), { next });
  if (!nodes.some((node) => observedRole(node) === 'master'))
    throw new Failure(text('The commands sent to {0} cannot be recorded', name), {
      next: text('Its master does not respond. Start it first.'),
    });
}
