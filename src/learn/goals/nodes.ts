import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { masterOf, observedRole, replicationOf } from '../../core/model/topology';

/**
 * The settings that the learner is told to configure. After a split vote, sentinels wait for twice the failover
 * timeout.
 */
export const EXERCISE_SENTINEL_SETTINGS = {
  quorum: 2,
  downAfterMs: 5000,
  failoverTimeoutMs: 10_000,
} as const;

/** The values of down-after-milliseconds that count as shortened. The default is 30,000. */
export const SHORT_DOWN_AFTER_RANGE_MS = { min: 1000, max: 10_000 } as const;

/** With fewer masters, a cluster has no majority once one has failed. */
export const EXERCISE_MASTER_COUNT = 3;

/** The fewest slots that count as about a third: a quarter of all. */
export const MIN_SLOTS_PER_MASTER = 4096;

export const directReplicasOf = (master: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot[] =>
  snapshot.nodes.filter((node) => masterOf(node, snapshot) === master);

/** The master to which a replica is connected. */
export function connectedMasterOf(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const replication = replicationOf(node);
  const master =
    replication?.role === 'replica' && replication.linkStatus === 'up' ? masterOf(node, snapshot) : undefined;
  return master && observedRole(master) === 'master' ? master : undefined;
}
