import { claimedSlotsOf } from '../../src/core/model/cluster-facts';
import { includesSlot } from '../../src/core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import type { KeyRoute } from '../../src/learn/console/entry';

/** Differs once a node has restarted, taken another master's data, or gained or lost the slot. Undefined without a reply. */
function dataFingerprintOf(node: NodeSnapshot, { slot }: KeyRoute): string | undefined {
  const { pollResult } = node;
  if (pollResult.kind !== 'data') return undefined;
  const hasSlot = slot !== undefined && includesSlot(claimedSlotsOf(node), slot);
  return [pollResult.server.runId, pollResult.replication.replicationId, hasSlot].join(' ');
}

/**
 * Whether the nodes on the path of a key may no longer have what they had after the command.
 * @param before the topology when that path became known
 */
export function isKeyPathOutdated(
  path: KeyRoute,
  before: TopologySnapshot,
  current: TopologySnapshot,
): boolean {
  if (current.runningOperations?.some(({ effects, endedAt }) => effects.loads && endedAt === undefined))
    return true;
  return path.stops.some((stop) => {
    const [previousFingerprint, currentFingerprint] = [before, current].map(({ nodes }) => {
      const node = nodes.find(({ name }) => name === stop.node);
      return node && dataFingerprintOf(node, path);
    });
    return currentFingerprint !== undefined && currentFingerprint !== previousFingerprint;
  });
}
