import { startableNodes } from '../../core/model/capabilities';
import type { Repair } from '../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { networkHolderName } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { keyCountOf, masterOf, observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { findNodeByRef, toNodeRef } from '../../topologies/failover/failover-plan';
import { planPromotions } from '../../topologies/failover/plan-failover';
import { replicaPromotedFirstMessage } from '../../topologies/newest-copy/decision';
import { findFailingOverSentinel, shardOfNode } from '../../topologies/nodes/shard-roles';
import { whyFollowingLosesData } from './discarded-data';
import { createRepairPlan, type RepairOf, type RepairPlanResult, refuseRepair } from './repair-plan';
import { promoteStep, type RepairStep } from './repair-step';
import { masterPasswordSteps, replicaOfStep } from './replication';
import { nodeRespondsCondition } from './step-condition';

/**
 * Starts stopped nodes, or unpauses paused ones. A master that would come back with less data than its replicas would
 * make them discard theirs, so one of them is promoted first.
 * @param outdatedNodeIds the stopped nodes whose files lack recent writes
 */
export function planStartNodes(
  repair: RepairOf<'startNodes' | 'unpauseNodes'>,
  snapshot: TopologySnapshot,
  outdatedNodeIds: readonly string[],
): RepairPlanResult {
  const action = repair.kind === 'startNodes' ? 'start' : 'unpause';
  const nodes = snapshot.nodes.filter((n) => repair.nodes.includes(n.id));
  const nodeWithoutContainer = nodes.find((n) => !n.container);
  if (nodeWithoutContainer)
    return refuseRepair(text('{0} does not run in a container on this engine', nodeWithoutContainer.name));
  const nodesToStart = nodes.filter((n) => n.container?.state === (action === 'start' ? 'exited' : 'paused'));
  if (nodesToStart.length === 0) return refuseRepair(text('None of these nodes is stopped.'));
  const demotions = nodesToStart.flatMap(
    (node) => (outdatedNodeIds.includes(node.id) && planDemotion(node, snapshot)) || [],
  );
  const failingOverName = demotions.length > 0 ? findFailingOverSentinel(snapshot) : undefined;
  if (failingOverName !== undefined)
    return refuseRepair(text('{0} is failing over: wait until the failover has finished', failingOverName));
  const otherNodes = nodesToStart.filter((node) => !demotions.some((one) => one.node === node));
  return createRepairPlan(
    repair,
    [...demotions.flatMap(({ steps }) => steps), ...otherNodes.map((node) => startStep(node, action))],
    demotions.flatMap(({ sideEffects }) => sideEffects),
  );
}

/** Creates what was removed from a topology. Which node starts first is decided once their files can be read. */
export function planRebuild(repair: Repair, snapshot: TopologySnapshot): RepairPlanResult {
  const { name, missingParts: missing } = snapshot;
  const nodes = startableNodes(snapshot);
  const [firstNode] = nodes;
  if (!missing || !firstNode) return refuseRepair(text('This problem no longer exists.'));
  const containerNames = [
    ...nodes.flatMap(({ container }) => container?.name ?? []),
    ...missing.nodes.map(({ leftoverVolume: remains }) => remains.containerName),
  ];
  const commandLines = [
    ...(missing.isNetworkMissing ? [`docker network create ${name}`] : []),
    ...(missing.isNetworkHolderMissing ? [`docker create --name ${networkHolderName(name)} …`] : []),
    ...missing.nodes.map(
      ({ leftoverVolume: remains }) =>
        `docker create --name ${remains.containerName} --volume ${remains.volumeName}:/data …`,
    ),
    `docker start ${containerNames.join(' ')}`,
  ];
  return createRepairPlan(repair, [
    {
      kind: 'rebuild',
      what: text('Rebuilding {0}', name),
      node: toNodeRef(firstNode),
      displayedCommands: commandLines,
    },
  ]);
}

const startStep = (node: NodeSnapshot, action: 'start' | 'unpause'): RepairStep => ({
  kind: 'start',
  action,
  what: action === 'start' ? text('Starting {0}', node.name) : text('Unpausing {0}', node.name),
  node: toNodeRef(node),
  until: nodeRespondsCondition(node),
});

interface DemotionPlan {
  readonly node: NodeSnapshot;
  readonly steps: readonly RepairStep[];
  readonly sideEffects: readonly Text[];
}

/** Brings a stopped master back as a replica; undefined if no replica of it has data to lose. */
function planDemotion(node: NodeSnapshot, snapshot: TopologySnapshot): DemotionPlan | undefined {
  const replica = snapshot.nodes.find(
    (n) => keyCountOf(n) > 0 && observedRole(n) === 'replica' && masterOf(n, snapshot) === node,
  );
  const shard = replica && shardOfNode(snapshot, replica.id);
  const [promotion] = shard && !shard.master ? planPromotions(snapshot, shard, undefined) : [];
  const newMaster = promotion && findNodeByRef(snapshot, promotion.to);
  if (!promotion || !newMaster) return undefined;
  const steps = [
    { ...promoteStep('takeOver', promotion), startsOldMasterLater: true as const },
    startStep(node, 'start'),
  ];
  const sideEffects = [replicaPromotedFirstMessage(node.name, newMaster.name), ...promotion.losses];
  // Sentinels and cluster nodes turn a master that returns into a replica by themselves, and redirect its clients.
  if (snapshot.shape !== 'replication') return { node, steps, sideEffects };
  const followNewMaster: RepairStep = {
    ...replicaOfStep(node, promotion.to),
    // Without a configuration file, the node starts as a master, and clients may have written to it since.
    whyMustNotRun: (latest) => whyFollowingLosesData(node.id, newMaster.id, latest),
  };
  return {
    node,
    steps: [...steps, ...masterPasswordSteps(node, newMaster), followNewMaster],
    sideEffects: [
      ...sideEffects,
      text(
        'Clients must then write to {0}. Use {1} to make {2} master again.',
        newMaster.name,
        userActionTitle('failover'),
        node.name,
      ),
    ],
  };
}
