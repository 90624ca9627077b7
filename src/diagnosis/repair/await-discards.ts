import type { Overwrite } from '../../core/model/copies/compare-replies';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { rest } from '../../core/wait';
import { seen } from './await-effect';
import { clusteredIn } from './plans/cluster';
import { claimSameSlot } from './plans/meet';
import type { RunningRepair } from './repair-context';

/** Replicas reconnect every second, and a master may delay a synchronization for 5 s. In ms. */
const BEGUN_MS = 15_000;

/**
 * The servers discard data some time after the last step, such as when a replica has reconnected. This keeps the writes
 * of those nodes blocked until then.
 * @throws Failure, Cancelled
 */
export async function awaitDiscards(
  repair: RunningRepair,
  topologyId: string,
  overwrites: readonly Overwrite[],
): Promise<void> {
  const { blocks, operation, remarks } = repair;
  const isBlocked = ({ node }: Overwrite): boolean => blocks.isActive({ id: node });
  for (
    let end = performance.now() + BEGUN_MS;
    overwrites.some(isBlocked);
    await rest(200, operation.signal)
  ) {
    const topology = await seen(repair, topologyId);
    const pending = overwrites.filter((one) => isBlocked(one) && !isDecided(one, topology));
    const nodes = topology.nodes.filter(({ id }) => pending.some(({ node }) => node === id));
    if (nodes.length === 0) return;
    const names = nodes.map(({ name }) => name).join(', ');
    const isSynchronizing = nodes.some(
      ({ answer }) =>
        answer.kind === 'data' && answer.replication.role === 'replica' && answer.replication.syncInProgress,
    );
    if (isSynchronizing) end = performance.now() + BEGUN_MS;
    if (performance.now() > end)
      return void remarks.push(
        text(
          'The data of {0} has not been replaced yet, and no backup has what is written there from now on.',
          names,
        ),
      );
    operation.step(text('Waiting for the data of {0} to be replaced', names));
  }
}

/** A cluster master that is left with slots of its own, or with none, stays a master. */
function isDecided({ node, by }: Overwrite, topology: TopologySnapshot): boolean {
  const members = clusteredIn(topology);
  const [own, other] = [node, by].map((id) => members.find((one) => one.node.id === id));
  if (own?.node.answer.kind !== 'data' || own.node.answer.replication.role !== 'master') return false;
  return other !== undefined && !claimSameSlot(own, other);
}
