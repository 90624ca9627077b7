import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { shardsIn } from '../roles';

// Rules for setups that work at present, but would make a failover fail or leave a node behind.

export const isMasterOrPromotable = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'data' &&
  (pollResult.replication.role === 'master' || pollResult.replication.priority !== 0);

/** Each data node with every other node of its shard that it may have to replicate. */
export const possibleReplicationLinks = (
  snapshot: TopologySnapshot,
): { replica: NodeSnapshot; master: NodeSnapshot }[] =>
  shardsIn(snapshot).flatMap(({ nodes }) =>
    nodes
      .filter(isMasterOrPromotable)
      .flatMap((master) => nodes.filter((n) => n !== master).map((replica) => ({ replica, master }))),
  );
