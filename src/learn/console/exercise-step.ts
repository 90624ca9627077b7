import {
  claimedSlotsOf,
  clusterPeersOf,
  hasMetClusterPeer,
  myselfEntryOf,
} from '../../core/model/cluster-facts';
import { containerCapabilities } from '../../core/model/container-capabilities';
import { isBeingDemotedBySentinels } from '../../core/model/health/node-health';
import {
  countSlots,
  includesSlot,
  intersectSlots,
  type SlotRange,
  subtractSlots,
} from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import { slotOwners } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  authoritativeMaster,
  dataNodes,
  isNodeAtAddress,
  keyCountOf,
  masterOf,
  mastersOf,
  observedRole,
  sentinelNodes,
  sentinelViewsOf,
  slotOwningMasters,
} from '../../core/model/topology';
import type { BuiltInExerciseStepId } from '../../core/stored/built-in-steps';
import { replicaOfCommand, toNodeRef } from '../../topologies/failover/failover-plan';
import type { RedisCommand } from '../../topologies/nodes/commands';
import { splitSlotsEvenly } from '../../topologies/server-config/cluster-config';
import { mastersWithOnlyReplicatedKeys } from '../goals/copied-keys';
import { EXERCISE_MASTER_NAME } from '../goals/exercise-steps';
import {
  directReplicasOf,
  EXERCISE_MASTER_COUNT,
  EXERCISE_SENTINEL_SETTINGS,
  MIN_SLOTS_PER_MASTER,
} from '../goals/nodes';
import { isStepGoalMet } from '../goals/progress';
import { findFailedMaster, hasShortDownAfter } from '../goals/sentinel-goals';

/** Something to do on a node: start it, or type a command into its terminal. */
export type ExerciseStepAction =
  | { readonly kind: 'start'; readonly node: NodeSnapshot }
  | {
      readonly kind: 'command';
      readonly node: NodeSnapshot;
      readonly command: RedisCommand;
      /** The master whose data replaces the node's own. */
      readonly syncsFrom?: NodeSnapshot;
    };

type StagePlanner = (snapshot: TopologySnapshot) => ExerciseStepAction[];

const commandAction = (node: NodeSnapshot, ...args: (string | number)[]): ExerciseStepAction => ({
  kind: 'command',
  node,
  command: args.map(String),
});

const startActions = (nodes: readonly NodeSnapshot[]): ExerciseStepAction[] =>
  nodes
    .filter((node) => containerCapabilities(node).includes('startable'))
    .map((node) => ({ kind: 'start', node }));

/** Keeps the master that the learner has chosen, or else the one with the most keys. */
const attachReplicas: StagePlanner = (snapshot) => {
  const nodesByKeyCount = dataNodes(snapshot).sort((a, b) => keyCountOf(b) - keyCountOf(a));
  const master =
    authoritativeMaster(snapshot) ?? nodesByKeyCount.find((node) => observedRole(node) === 'master');
  if (!master)
    return nodesByKeyCount.slice(0, 1).map((node) => commandAction(node, 'REPLICAOF', 'NO', 'ONE'));
  return dataNodes(snapshot)
    .filter((node) => node !== master && masterOf(node, snapshot) !== master)
    .map((node) => ({
      kind: 'command',
      node,
      command: replicaOfCommand(toNodeRef(master)),
      syncsFrom: master,
    }));
};

/** Corrects the node that the learner has tried, before it touches another. */
const attachFirstReplica: StagePlanner = (snapshot) => {
  const actions = attachReplicas(snapshot);
  if (snapshot.nodes.every((node) => observedRole(node) === 'master')) return actions.slice(0, 1);
  return actions.filter(({ node }) => observedRole(node) === 'replica');
};

const writeKey: StagePlanner = (snapshot) =>
  mastersWithOnlyReplicatedKeys(snapshot).map((node) =>
    commandAction(
      node,
      'SET',
      keyCountOf(node) === 0 ? 'greeting' : `greeting:${keyCountOf(node) + 1}`,
      'hello',
    ),
  );

const writeNewKey: StagePlanner = (snapshot) =>
  mastersWithOnlyReplicatedKeys(snapshot).map((node) =>
    commandAction(node, 'SET', `greeting:${keyCountOf(node) + 1}`, 'hello'),
  );

const monitorMaster: StagePlanner = (snapshot) => {
  const master = authoritativeMaster(snapshot);
  if (!master) return [];
  const { quorum } = EXERCISE_SENTINEL_SETTINGS;
  return sentinelNodes(snapshot).flatMap((node) => {
    const correctView = sentinelViewsOf(node).find(
      (view) =>
        view.masterName === EXERCISE_MASTER_NAME && isNodeAtAddress(master, view.masterIp, view.masterPort),
    );
    const actions = sentinelViewsOf(node)
      .filter((view) => view !== correctView)
      .map((view) => commandAction(node, 'SENTINEL', 'REMOVE', view.masterName));
    if (!correctView)
      actions.push(
        commandAction(
          node,
          'SENTINEL',
          'MONITOR',
          EXERCISE_MASTER_NAME,
          toNodeRef(master).ip,
          master.port,
          quorum,
        ),
      );
    else if (correctView.quorum !== quorum)
      actions.push(commandAction(node, 'SENTINEL', 'SET', EXERCISE_MASTER_NAME, 'quorum', quorum));
    return actions;
  });
};

const monitorOnEmptySentinels: StagePlanner = (snapshot) =>
  monitorMaster(snapshot).filter(({ node }) => sentinelViewsOf(node).length === 0);

const shortenTimeouts: StagePlanner = (snapshot) => {
  const { downAfterMs, failoverTimeoutMs } = EXERCISE_SENTINEL_SETTINGS;
  const options = ['down-after-milliseconds', downAfterMs, 'failover-timeout', failoverTimeoutMs];
  return sentinelNodes(snapshot)
    .filter((node) => sentinelViewsOf(node).some((view) => !hasShortDownAfter(view)))
    .map((node) => commandAction(node, 'SENTINEL', 'SET', EXERCISE_MASTER_NAME, ...options));
};

const stopMaster: StagePlanner = (snapshot) =>
  isStepGoalMet('monitor', snapshot)
    ? mastersOf(snapshot).map((node) => commandAction(node, 'SHUTDOWN'))
    : [];

/** A node that was reset has forgotten the others, although they still know it. */
const meetNodes: StagePlanner = ({ nodes: [first, ...others] }) =>
  first
    ? others
        .filter((node) => !hasMetClusterPeer(first, node) || !hasMetClusterPeer(node, first))
        .map((node) => commandAction(first, 'CLUSTER', 'MEET', toNodeRef(node).ip, node.port))
    : [];

/** Keys would stay behind, out of reach, on a master that gives up their slots. */
const flushActions = (master: NodeSnapshot): ExerciseStepAction[] =>
  keyCountOf(master) > 0 ? [commandAction(master, 'FLUSHALL')] : [];

/** Three nodes stay masters: first those that the learner gave slots or replicas. */
const pairReplicas: StagePlanner = (snapshot) => {
  const hasReplica = (master: NodeSnapshot): boolean => directReplicasOf(master, snapshot).length > 0;
  const allMasters = mastersOf(snapshot);
  const mastersWithSlots = slotOwningMasters(snapshot);
  const rankedMasters = new Set([
    ...mastersWithSlots.filter(hasReplica),
    ...mastersWithSlots,
    ...allMasters.filter(hasReplica),
    ...allMasters.filter(({ intendedRole: intended }) => intended === 'master'),
    ...allMasters,
  ]);
  const masters = [...rankedMasters].slice(0, EXERCISE_MASTER_COUNT);
  const pairedNodes = masters.flatMap((master) => [master, directReplicasOf(master, snapshot)[0]]);
  const spareNodes = snapshot.nodes.filter((node) => !pairedNodes.includes(node));
  // Only a reset turns a replica into a master without replacing its own master.
  if (masters.length < EXERCISE_MASTER_COUNT)
    return spareNodes.slice(-1).map((node) => commandAction(node, 'CLUSTER', 'RESET'));
  const spareSlotOwners = spareNodes.filter((node) => mastersWithSlots.includes(node));
  if (spareSlotOwners.length > 0)
    return spareSlotOwners.flatMap((node) => [
      ...flushActions(node),
      commandAction(node, 'CLUSTER', 'FLUSHSLOTS'),
    ]);
  const unpairedMasterIds = masters
    .filter((master) => !hasReplica(master))
    .map((master) => myselfEntryOf(master)?.id);
  return spareNodes.flatMap((node, i) => {
    // A node refuses CLUSTER REPLICATE until it has heard that the other node is a master.
    const master = clusterPeersOf(node).find(
      ({ id, flags }) => id === unpairedMasterIds[i] && flags.includes('master'),
    );
    return master ? [commandAction(node, 'CLUSTER', 'REPLICATE', master.id)] : [];
  });
};

/**
 * Each master's third of the slots. A master that already has slots keeps to the third in which they begin, whatever
 * order the learner chose.
 */
function slotSharesOf(
  snapshot: TopologySnapshot,
): { readonly node: NodeSnapshot; readonly share: SlotRange }[] {
  const masters = mastersOf(snapshot);
  if (masters.length !== EXERCISE_MASTER_COUNT) return [];
  const shares = splitSlotsEvenly(masters.length);
  const owners = shares.map((share) =>
    masters.find((node) =>
      intersectSlots(claimedSlotsOf(node), [share]).some(([first]) => first === claimedSlotsOf(node)[0]?.[0]),
    ),
  );
  const mastersWithoutShare = masters.filter((node) => !owners.includes(node));
  return shares.flatMap((share, i) => {
    const node = owners[i] ?? mastersWithoutShare.shift();
    return node ? [{ node, share }] : [];
  });
}

const releaseSlotActions = (node: NodeSnapshot, slots: readonly SlotRange[]): ExerciseStepAction[] =>
  slots.length > 0 ? [commandAction(node, 'CLUSTER', 'DELSLOTSRANGE', ...slots.flat())] : [];

/** If a master could not get enough slots otherwise, all give up those outside their thirds. */
const releaseSurplusSlots: StagePlanner = (snapshot) => {
  const { unservedSlots: unserved } = slotOwners(snapshot);
  const shares = slotSharesOf(snapshot);
  const canAllGetEnoughSlots = shares.every(
    ({ node, share }) =>
      countSlots(claimedSlotsOf(node)) + countSlots(intersectSlots(unserved, [share])) >=
      MIN_SLOTS_PER_MASTER,
  );
  if (canAllGetEnoughSlots) return [];
  return shares.flatMap(({ node, share }) => {
    const actions = releaseSlotActions(node, subtractSlots(claimedSlotsOf(node), [share]));
    return actions.length > 0 ? [...flushActions(node), ...actions] : [];
  });
};

/** A node does not tell the others that it has released slots, and they refuse to take what they think is still owned. */
const forgetReleasedSlots: StagePlanner = (snapshot) => {
  const { unservedSlots: unserved } = slotOwners(snapshot);
  const staleSlotsKnownTo = (node: NodeSnapshot): SlotRange[] =>
    clusterPeersOf(node).flatMap(({ slots }) => intersectSlots(slots, unserved));
  return snapshot.nodes.flatMap((node) => releaseSlotActions(node, staleSlotsKnownTo(node)));
};

const assignSlots: StagePlanner = (snapshot) =>
  slotSharesOf(snapshot).flatMap(({ node, share }) => {
    const ranges = intersectSlots(slotOwners(snapshot).unservedSlots, [share]);
    return ranges.length > 0 ? [commandAction(node, 'CLUSTER', 'ADDSLOTSRANGE', ...ranges.flat())] : [];
  });

function findKeyInSlots(ranges: readonly SlotRange[]): string {
  for (let n = 1; ; n++) {
    const slot = keySlot(`user:${n}`);
    if (includesSlot(ranges, slot)) return `user:${n}`;
  }
}

const writeKeyToEachMaster: StagePlanner = (snapshot) =>
  !isStepGoalMet('slots', snapshot)
    ? []
    : slotOwningMasters(snapshot)
        .filter((node) => keyCountOf(node) === 0)
        .map((node) => commandAction(node, 'SET', findKeyInSlots(claimedSlotsOf(node)), 'hello'));

/** Each step's own stage comes last. The others restore what it builds on, in case the learner has undone that. */
const STAGES_BY_STEP: Readonly<Record<BuiltInExerciseStepId, readonly StagePlanner[]>> = {
  firstReplica: [attachFirstReplica],
  secondReplica: [attachReplicas],
  write: [attachReplicas, writeKey],
  replicas: [attachReplicas],
  monitor: [attachReplicas, monitorMaster],
  timeouts: [attachReplicas, monitorMaster, shortenTimeouts],
  failover: [attachReplicas, monitorMaster, shortenTimeouts, stopMaster],
  // The sentinels turn the old master into a replica.
  rejoin: [monitorOnEmptySentinels],
  writeAgain: [attachReplicas, monitorMaster, writeNewKey],
  meet: [meetNodes],
  pair: [meetNodes, pairReplicas],
  slots: [meetNodes, pairReplicas, releaseSurplusSlots, forgetReleasedSlots, assignSlots],
  spread: [
    meetNodes,
    pairReplicas,
    releaseSurplusSlots,
    forgetReleasedSlots,
    assignSlots,
    writeKeyToEachMaster,
  ],
};

/** Plans the next actions of a step, given what the learner has done. There are none while it is up to the servers. */
export function planExerciseStep(
  step: BuiltInExerciseStepId,
  snapshot: TopologySnapshot,
): readonly ExerciseStepAction[] {
  const failedMaster = step === 'failover' && findFailedMaster(snapshot);
  if (failedMaster) return startActions(snapshot.nodes.filter((node) => node !== failedMaster));
  // A silent node may be the master, or own slots.
  if (!snapshot.nodes.every(observedRole)) return startActions(snapshot.nodes);
  if (
    snapshot.nodes
      .flatMap(sentinelViewsOf)
      .some(({ failoverState, masterRunId }) => failoverState && masterRunId)
  )
    return [];
  if (snapshot.nodes.some((node) => isBeingDemotedBySentinels(node, snapshot))) return [];
  return STAGES_BY_STEP[step].map((stage) => stage(snapshot)).find((actions) => actions.length > 0) ?? [];
}
