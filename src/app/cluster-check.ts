import type { ClusterCheck } from '../domain/cluster-check/finding';
import { FindingTally } from '../domain/cluster-check/finding-tally';
import { Cancelled, errorMessage, existing, Failure, throwIfCancelled } from '../domain/failure';
import type { OperationContext } from '../domain/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../domain/snapshot';
import { text } from '../domain/text';
import { dataNodes, observedRole } from '../domain/topology';
import { explained } from '../operations/node-handle';
import { settleAll } from '../operations/wait';
import { Recorder } from '../redis/recorder';
import type { Application } from './application';

/** What programs send to a topology is being recorded. */
export interface Recording {
  /** How many commands they have sent so far. */
  commands(): number;
  /** Resolves when the recording has ended. If it broke off, {@link stop} says why. */
  readonly ended: Promise<unknown>;
  /** Ends it with its result. @throws Failure if it broke off or is empty; Cancelled */
  stop(operation: OperationContext): Promise<ClusterCheck>;
  /** Ends it without a result. */
  close(): void;
}

/**
 * Starts to record what programs send to a topology, including its replicas. It changes nothing, so it takes no lock.
 * @param accepted the ids of findings that the user has accepted
 * @throws Failure, Cancelled
 */
export async function startClusterCheck(
  { monitor }: Application,
  id: string,
  accepted: readonly string[],
  { signal }: OperationContext,
): Promise<Recording> {
  const topology = await monitor.query(id);
  demandRecordable(topology);
  const tally = new FindingTally(accepted);
  const recorders = new Map<string, Recorder>();
  const close = (): void => {
    for (const recorder of recorders.values()) recorder.close();
  };
  const record = async (node: NodeSnapshot): Promise<void> => {
    const target = existing(monitor.targetTo(node.id));
    recorders.set(node.name, await Recorder.open(target, (incident) => tally.add(incident)));
  };
  try {
    await settleAll(
      dataNodes(topology)
        .filter((node) => observedRole(node) !== undefined)
        .map(record),
    );
    throwIfCancelled(signal);
  } catch (error) {
    close();
    throw explained(text('{0} cannot be recorded', topology.name), error);
  }
  const commands = (): number => [...recorders.values()].reduce((sum, one) => sum + one.commands, 0);
  const stop = async (operation: OperationContext): Promise<ClusterCheck> => {
    operation.step(text('Reading the rest of the recording'));
    operation.signal.addEventListener('abort', close);
    try {
      throwIfCancelled(operation.signal);
      await Promise.all([...recorders].map(([name, recorder]) => catchUp(name, recorder, operation.signal)));
    } finally {
      operation.signal.removeEventListener('abort', close);
      close();
    }
    if (commands() === 0)
      throw new Failure(text('No program used {0}, so nothing was checked', topology.name), {
        next: text(
          'Make sure that your program connects to the address in REDIS_URL, and reads or writes keys.',
        ),
      });
    const unrecorded = dataNodes(monitor.store.get(id) ?? topology)
      .map(({ name }) => name)
      .filter((name) => !recorders.has(name));
    return { commands: commands(), findings: tally.findings, unused: tally.unused, unrecorded };
  };
  return { commands, ended: Promise.race([...recorders.values()].map(({ ended }) => ended)), stop, close };
}

async function catchUp(node: string, recorder: Recorder, signal: AbortSignal): Promise<void> {
  try {
    await recorder.catchUp();
  } catch (error) {
    if (signal.aborted) throw new Cancelled();
    throw new Failure(text('The recording of {0} broke off, so there is no result', node), {
      why: errorMessage(error),
      next: text('Check again without restarts, failovers or CLIENT KILL.'),
      cause: error,
    });
  }
}

function demandRecordable({ name, origin, shape, nodes }: TopologySnapshot): void {
  const next = text('Create a single server, and check your program on that.');
  if (origin !== 'created')
    throw new Failure(text('{0} was created elsewhere, and such servers are never recorded', name), { next });
  if (shape === 'cluster') throw new Failure(text('{0} is a cluster already', name), { next });
  if (!nodes.some((node) => observedRole(node) === 'master'))
    throw new Failure(text('{0} cannot be recorded', name), {
      next: text('Its master does not respond. Start it first.'),
    });
}
