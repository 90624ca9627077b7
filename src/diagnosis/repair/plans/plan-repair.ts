import type { Repair } from '../../../core/model/rules/remedy';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { planCorrectAnnouncement } from './announcements';
import { planForgetNodes, planSeparateTwins, planTakeOver } from './cluster';
import {
  planFixAddress,
  planJoinNetwork,
  planLoadModulesOnce,
  planPublishPort,
  planRecreate,
  planRenewCertificates,
} from './containers';
import { planCreateCluster } from './create-cluster';
import { protectData } from './discarded-data';
import { planSeparateEpochs } from './epochs';
import { fragmentRefusal } from './fragment-guard';
import {
  planFinishChange,
  planFinishCreation,
  planReleaseHolds,
  planSettleAddition,
  planSettleContainers,
} from './left-behind';
import { planMeetAgain } from './meet';
import { mapPlans, type NoRepair, type Planned } from './repair-plan';
import { planAnnouncePublishedPorts, planStopAnnouncingMaster } from './replica-announcements';
import {
  planAttachReplica,
  planRepoint,
  planServerSettings,
  planSpreadMasters,
  planSpreadReplicas,
} from './replication';
import { planRenewSentinelIds } from './sentinel-ids';
import { planMonitorAnew, planResetSentinels, planSentinelSettings } from './sentinels';
import type { KeyCounts } from './settle-slots';
import { planCloseSlots, planSlotOwners, slotsRefusal } from './slots';
import { planRebuild, planWake } from './start-nodes';
import { planReturnKeys } from './stranded-keys';

/** Why a repair is not possible right now; undefined if it is. Called every second, so it does no work per slot. */
export function repairRefusal(repair: Repair, snapshot: TopologySnapshot): NoRepair | undefined {
  switch (repair.kind) {
    case 'coverSlots':
    case 'closeSlots':
    case 'agreeOnSlots':
      return fragmentRefusal(repair, snapshot) ?? slotsRefusal(repair, snapshot);
  }
  const planned = planRepair(repair, snapshot, new Map());
  return planned.kind === 'cannot' ? planned : undefined;
}

/**
 * Plans a repair: which commands go to which node, or why it is refused. Pure: the same snapshot and counts always give
 * the same plan.
 * @param keys counts for the slots that `slotsToCount` returns
 * @param unfixable the networks in which the engine allows no fixed addresses, for `fixAddress`
 * @param outdated the stopped nodes whose files lack recent writes, for `startNodes`
 */
export function planRepair(
  repair: Repair,
  snapshot: TopologySnapshot,
  keys: KeyCounts,
  unfixable: readonly string[] = [],
  outdated: readonly string[] = [],
): Planned {
  const planned =
    fragmentRefusal(repair, snapshot) ?? planByKind(repair, snapshot, keys, unfixable, outdated);
  return mapPlans(planned, (plan) => protectData(plan, snapshot));
}

function planByKind(
  repair: Repair,
  snapshot: TopologySnapshot,
  keys: KeyCounts,
  unfixable: readonly string[],
  outdated: readonly string[],
): Planned {
  switch (repair.kind) {
    case 'createCluster':
      return planCreateCluster(repair, snapshot);
    case 'renewSentinelIds':
      return planRenewSentinelIds(repair, snapshot);
    case 'coverSlots':
    case 'agreeOnSlots':
      return planSlotOwners(repair, snapshot, keys);
    case 'closeSlots':
      return planCloseSlots(repair, snapshot, keys);
    case 'returnKeys':
      return planReturnKeys(repair, snapshot);
    case 'separateEpochs':
      return planSeparateEpochs(repair, snapshot);
    case 'forgetNodes':
      return planForgetNodes(repair, snapshot);
    case 'reintroduceNodes':
      return planMeetAgain(repair, snapshot);
    case 'separateTwins':
      return planSeparateTwins(repair, snapshot);
    case 'correctAnnouncement':
      return planCorrectAnnouncement(repair, snapshot);
    case 'announcePublishedPorts':
      return planAnnouncePublishedPorts(repair, snapshot);
    case 'stopAnnouncingMaster':
      return planStopAnnouncingMaster(repair, snapshot);
    case 'takeOver':
      return planTakeOver(repair, snapshot);
    case 'attachReplica':
      return planAttachReplica(repair, snapshot);
    case 'spreadReplicas':
      return planSpreadReplicas(repair, snapshot);
    case 'spreadMasters':
      return planSpreadMasters(repair, snapshot);
    case 'monitorMaster':
      return planMonitorAnew(repair, snapshot);
    case 'resetSentinels':
      return planResetSentinels(repair, snapshot);
    case 'setQuorum':
    case 'setSentinelTimes':
    case 'setSentinelPassword':
      return planSentinelSettings(repair, snapshot);
    case 'repoint':
      return planRepoint(repair, snapshot);
    case 'settleContainers':
      return planSettleContainers(repair, snapshot);
    case 'releaseHolds':
      return planReleaseHolds(repair, snapshot);
    case 'finishCreation':
      return planFinishCreation(repair, snapshot);
    case 'finishChange':
      return planFinishChange(repair, snapshot);
    case 'settleAddition':
      return planSettleAddition(repair, snapshot);
    case 'rebuild':
      return planRebuild(repair, snapshot);
    case 'startNodes':
    case 'unpauseNodes':
      return planWake(repair, snapshot, outdated);
    case 'moveSentinelFile':
    case 'recreateWithVolume':
      return planRecreate(repair, snapshot);
    case 'loadModulesOnce':
      return planLoadModulesOnce(repair, snapshot);
    case 'fixAddress':
      return planFixAddress(repair, snapshot, unfixable);
    case 'publishPort':
      return planPublishPort(repair, snapshot);
    case 'joinNetwork':
      return planJoinNetwork(repair, snapshot);
    case 'renewCertificates':
      return planRenewCertificates(repair, snapshot);
    case 'setConfig':
    case 'allowPartialCoverage':
    case 'setMasterPassword':
    case 'allowPromotion':
    case 'makeReadOnly':
    case 'enlargeBacklog':
    case 'enlargeReplicaBuffer':
    case 'enablePersistence':
      return planServerSettings(repair, snapshot);
  }
}
