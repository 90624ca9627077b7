import type { PlannedOverwrite } from '../../core/model/copies/compare-replies';
import { joinNames } from '../../core/model/node-names';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { cancelableDelay } from '../../core/wait';
import { sortedClusterMembersIn } from '../repair-plans/cluster';
import { claimSameSlot } from '../repair-plans/meet';
import type { RunningRepair } from './repair-context';
import { refreshExaminedTopology } from './wait-for-effect';

/** Replicas reconnect every second, and a master may delay a synchronization for 5 s. */
const SYNC_START_TIMEOUT_MS = 15_000;

/**
 * The servers discard data some time after the last step, such as when a replica has reconnected. This keeps the writes
 * of those nodes blocked until then.
 * @throws Failure, Cancelled
 */
export async function waitUntilDataOverwritten(
  runningRepair: RunningRepair,
  topologyId: string,
  overwrites: readonly PlannedOverwrite[],
): Promise<void> {
  const { writeBlocks, operation, remarks } = runningRepair;
  const isBlocked = ({ node }: PlannedOverwrite): boolean => writeBlocks.isActive({ id: node });
  for (
    let deadline = performance.now() + SYNC_START_TIMEOUT_MS;
    overwrites.some(isBlocked);
    await cancelableDelay(200, operation.signal)
  ) {
    const topology = await refreshExaminedTopology(runningRepair, topologyId);
    const pendingOverwrites = overwrites.filter(
      (one) => isBlocked(one) && !staysMasterWithoutConflict(one, topology),
    );
    const nodes = topology.nodes.filter(({ id }) => pendingOverwrites.some(({ node }) => node === id));
    if (nodes.length === 0) return;
    const names = joinNames(nodes);
    const isSynchronizing = nodes.some(
      ({ pollResult }) =>
        pollResult.kind === 'data' &&
        pollResult.replication.role === 'replica' &&
        pollResult.replication.syncInProgress,
    );
    if (isSynchronizing) deadline = performance.now() + SYNC_START_TIMEOUT_MS;
    if (performance.now() > deadline)
      return void remarks.push(
        text(
          'The data of {0} has not been replaced yet, and no backup has what is written there from now on.',
          names,
        ),
      );
    operation.reportStep(text('Waiting for the data of {0} to be replaced', names));
  }
}

/** A cluster master that is left with slots of its own, or with none, stays a master. */
function staysMasterWithoutConflict(
  { node, sourceNodeId: by }: PlannedOverwrite,
  topology: TopologySnapshot,
): boolean {
  const members = sortedClusterMembersIn(topology);
  const [overwritten, source] = [node, by].map((id) => members.find((one) => one.node.id === id));
  if (
    overwritten?.node.pollResult.kind !== 'data' ||
    overwritten.node.pollResult.replication.role !== 'master'
  )
    return false;
  return source !== undefined && !claimSameSlot(overwritten, source);
}
