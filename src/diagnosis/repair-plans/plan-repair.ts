import type { Repair, RepairKind } from '../../core/model/rules/remedy';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { planCorrectAnnouncement } from './announcements';
import { planForgetNodes, planSeparateDuplicateNodeIds, planTakeOver } from './cluster';
import {
  planFixAddress,
  planJoinNetwork,
  planPublishPort,
  planRecreateContainers,
  planRenewCertificates,
} from './containers';
import { planCreateCluster } from './create-cluster';
import { guardPlanAgainstDataLoss } from './discarded-data';
import { planSeparateEpochs } from './epochs';
import { refuseIfTopologyMayBeIncomplete } from './fragment-guard';
import {
  planFinishChange,
  planFinishCreation,
  planReleasePromotionBlocks,
  planResolveInterruptedAddition,
  planResolveInterruptedRecreation,
} from './interrupted-operations';
import { planReintroduceNodes } from './meet';
import { mapRepairPlans, type RepairOf, type RepairPlanResult, type RepairRefusal } from './repair-plan';
import { planAnnouncePublishedPorts, planStopAnnouncingMaster } from './replica-announcements';
import {
  planAttachReplica,
  planRepointReplicas,
  planServerSettings,
  planSpreadMasters,
  planSpreadReplicas,
} from './replication';
import { planRenewSentinelIds } from './sentinel-ids';
import { planSentinelSettings } from './sentinel-settings';
import { planMonitorMaster, planResetSentinels } from './sentinels';
import type { SlotKeyCountsByNode } from './slot-ownership-steps';
import { findSlotRepairRefusal, planCloseSlots, planReturnKeys, planSlotOwners } from './slots';
import { planRebuild, planStartNodes } from './start-nodes';

/**
 * Returns why a repair is not possible right now, or undefined if it is. It is called every second, so it does no work
 * per slot.
 */
export function findRepairRefusal(repair: Repair, snapshot: TopologySnapshot): RepairRefusal | undefined {
  switch (repair.kind) {
    case 'coverSlots':
    case 'closeSlots':
    case 'agreeOnSlots':
      return refuseIfTopologyMayBeIncomplete(repair, snapshot) ?? findSlotRepairRefusal(repair, snapshot);
  }
  const planResult = planRepair(repair, snapshot, new Map());
  return planResult.kind === 'cannot' ? planResult : undefined;
}

/**
 * Plans a repair: which commands go to which node, or why it is refused. Pure: the same snapshot and counts always give
 * the same plan.
 * @param keyCounts counts for the slots that `slotsNeedingKeyCounts` returns
 * @param networksWithoutStaticIps the networks in which the engine allows no fixed addresses, for `fixAddress`
 * @param
 * outdatedNodeIds the stopped nodes whose files lack recent writes, for `startNodes`
 */
export function planRepair(
  repair: Repair,
  snapshot: TopologySnapshot,
  keyCounts: SlotKeyCountsByNode,
  networksWithoutStaticIps: readonly string[] = [],
  outdatedNodeIds: readonly string[] = [],
): RepairPlanResult {
  const planResult =
    refuseIfTopologyMayBeIncomplete(repair, snapshot) ??
    plannerOf(repair.kind)(repair, snapshot, { keyCounts, networksWithoutStaticIps, outdatedNodeIds });
  return mapRepairPlans(planResult, (plan) => guardPlanAgainstDataLoss(plan, snapshot));
}

/** The facts that some planners need besides the snapshot. */
interface PlanningInputs {
  readonly keyCounts: SlotKeyCountsByNode;
  readonly networksWithoutStaticIps: readonly string[];
  readonly outdatedNodeIds: readonly string[];
}

type RepairPlanner<Kind extends RepairKind> = (
  repair: RepairOf<Kind>,
  snapshot: TopologySnapshot,
  inputs: PlanningInputs,
) => RepairPlanResult;

const PLANNERS: { readonly [Kind in RepairKind]: RepairPlanner<Kind> } = {
  createCluster: planCreateCluster,
  renewSentinelIds: planRenewSentinelIds,
  coverSlots: (repair, snapshot, { keyCounts: keys }) => planSlotOwners(repair, snapshot, keys),
  agreeOnSlots: (repair, snapshot, { keyCounts: keys }) => planSlotOwners(repair, snapshot, keys),
  closeSlots: (repair, snapshot, { keyCounts: keys }) => planCloseSlots(repair, snapshot, keys),
  returnKeys: planReturnKeys,
  separateEpochs: planSeparateEpochs,
  forgetNodes: planForgetNodes,
  reintroduceNodes: planReintroduceNodes,
  separateTwins: planSeparateDuplicateNodeIds,
  correctAnnouncement: planCorrectAnnouncement,
  announcePublishedPorts: planAnnouncePublishedPorts,
  stopAnnouncingMaster: planStopAnnouncingMaster,
  takeOver: planTakeOver,
  attachReplica: planAttachReplica,
  spreadReplicas: planSpreadReplicas,
  spreadMasters: planSpreadMasters,
  monitorMaster: planMonitorMaster,
  resetSentinels: planResetSentinels,
  setQuorum: planSentinelSettings,
  setSentinelTimes: planSentinelSettings,
  setSentinelPassword: planSentinelSettings,
  repoint: planRepointReplicas,
  settleContainers: planResolveInterruptedRecreation,
  releaseHolds: planReleasePromotionBlocks,
  finishCreation: planFinishCreation,
  finishChange: planFinishChange,
  settleAddition: planResolveInterruptedAddition,
  rebuild: planRebuild,
  startNodes: (repair, snapshot, { outdatedNodeIds }) => planStartNodes(repair, snapshot, outdatedNodeIds),
  unpauseNodes: (repair, snapshot, { outdatedNodeIds }) => planStartNodes(repair, snapshot, outdatedNodeIds),
  moveSentinelFile: planRecreateContainers,
  recreateWithVolume: planRecreateContainers,
  loadModulesOnce: planRecreateContainers,
  fixAddress: (repair, snapshot, { networksWithoutStaticIps }) =>
    planFixAddress(repair, snapshot, networksWithoutStaticIps),
  publishPort: planPublishPort,
  joinNetwork: planJoinNetwork,
  renewCertificates: planRenewCertificates,
  setConfig: planServerSettings,
  allowPartialCoverage: planServerSettings,
  setMasterPassword: planServerSettings,
  allowPromotion: planServerSettings,
  makeReadOnly: planServerSettings,
  enlargeBacklog: planServerSettings,
  enlargeReplicaBuffer: planServerSettings,
  enablePersistence: planServerSettings,
};

const plannerOf = <Kind extends RepairKind>(kind: Kind): RepairPlanner<Kind> => PLANNERS[kind];
