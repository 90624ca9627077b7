import { joinNames } from '../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import {
  authoritativeMaster,
  keyCountOf,
  masterOf,
  mastersOf,
  observedRole,
  replicationOf,
  rootMaster,
} from '../../core/model/topology';
import { connectedMasterOf, directReplicasOf } from './nodes';
import {
  chainGoalChecks,
  checkAllNodesRespond,
  type GoalCheck,
  mistakeShortcoming,
  type StepShortcoming,
  shortcomingForNodes,
  unfinishedShortcoming,
} from './shortcoming';

/** A node, the one that it replicates, and so on. */
function replicationChainOf(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot[] {
  const chain: NodeSnapshot[] = [];
  for (
    let current: NodeSnapshot | undefined = node;
    current && !chain.includes(current);
    current = masterOf(current, snapshot)
  )
    chain.push(current);
  return chain;
}

function findLinkShortcomings(node: NodeSnapshot, snapshot: TopologySnapshot): StepShortcoming[] {
  const replication = replicationOf(node);
  if (replication?.role !== 'replica' || connectedMasterOf(node, snapshot)) return [];
  const source = masterOf(node, snapshot);
  const affectedNodes = snapshot.nodes.filter((one) => replicationChainOf(one, snapshot).includes(node));
  if (source === node)
    return mistakeShortcoming(
      text(
        '{0} is set to replicate itself. Run REPLICAOF NO ONE on it, or give it the address of another node.',
        node.name,
      ),
      affectedNodes,
    );
  const pointsToLoopback =
    ['127.0.0.1', 'localhost'].includes(replication.masterHost) && replication.linkStatus === 'down';
  if (!source || source.intendedRole === 'sentinel' || pointsToLoopback)
    return mistakeShortcoming(
      text(
        '{0} is set to replicate {1}, but there is no master at that address. Use the address on the master’s card.',
        node.name,
        `${replication.masterHost}:${replication.masterPort}`,
      ),
      affectedNodes,
    );
  if (observedRole(source) !== 'replica')
    return unfinishedShortcoming(
      text('{0} is connecting to {1}. Wait a few seconds.', node.name, source.name),
    );
  if (rootMaster(node, snapshot))
    return mistakeShortcoming(
      text(
        '{0} replicates {1}, which is itself a replica. Use the address on the master’s card.',
        node.name,
        source.name,
      ),
      affectedNodes,
    );
  // If no master is at the top, the mistake is further up. A loop is reported only for its first node.
  const upstreamChain = replicationChainOf(node, snapshot);
  const loopNodes = snapshot.nodes.filter((one) => upstreamChain.includes(one));
  if (!affectedNodes.includes(source) || loopNodes[0] !== node) return [];
  return mistakeShortcoming(
    text(
      'These nodes replicate each other: {0}. Run REPLICAOF NO ONE on the one that should be master.',
      joinNames(loopNodes),
    ),
    affectedNodes,
  );
}

const checkHasMaster: GoalCheck = (snapshot) =>
  mastersOf(snapshot).length > 0
    ? []
    : mistakeShortcoming(
        text('Every node is a replica, so none takes writes. Run REPLICAOF NO ONE on one of them.'),
      );

export const checkReplicationLinksAreUp: GoalCheck = (snapshot) =>
  snapshot.nodes.flatMap((node) => findLinkShortcomings(node, snapshot));

const noReplicaShortcoming: GoalCheck = () =>
  unfinishedShortcoming(
    text('No node is a replica yet. Choose a master, and make another node its replica.'),
  );

export const checkHasConnectedReplica: GoalCheck = (snapshot) =>
  snapshot.nodes.some((node) => connectedMasterOf(node, snapshot))
    ? []
    : chainGoalChecks(
        checkAllNodesRespond,
        checkHasMaster,
        checkReplicationLinksAreUp,
        noReplicaShortcoming,
      )(snapshot);

const checkOneMaster: GoalCheck = (snapshot) => {
  const master = authoritativeMaster(snapshot);
  if (!master) return noReplicaShortcoming(snapshot);
  const otherMasters = mastersOf(snapshot).filter((node) => node !== master);
  return shortcomingForNodes(otherMasters, (names) =>
    text('Make {0} a replica of {1} too.', names, master.name),
  );
};

export const checkAllReplicate: GoalCheck = chainGoalChecks(
  checkAllNodesRespond,
  checkHasMaster,
  checkReplicationLinksAreUp,
  checkOneMaster,
);

export const checkKeysAreReplicated: GoalCheck = (snapshot) =>
  mastersOf(snapshot).flatMap((master) =>
    shortcomingForNodes(
      directReplicasOf(master, snapshot).filter((replica) => keyCountOf(replica) < keyCountOf(master)),
      (names) => text('Not all keys of {0} have reached {1}. Wait a moment.', master.name, names),
    ),
  );

export const checkMastersHaveKeys: GoalCheck = (snapshot) =>
  shortcomingForNodes(
    mastersOf(snapshot).filter((master) => keyCountOf(master) === 0),
    (names) =>
      snapshot.shape === 'cluster'
        ? text('There is no key on {0} yet. Write more keys with different names.', names)
        : text('There is no key on the master, {0}. Click that node, and write a key.', names),
  );
