import type { ApplyRequest } from '../observed/unfinished-change';
import type { SlotRange } from '../slot-ranges';
import type { Text } from '../text';

/** Some sentinels, and the name under which they monitor a master. */
interface SentinelMonitoring {
  readonly sentinels: readonly string[];
  readonly masterName: string;
}

/**
 * A repair for a finding, with everything needed to plan it from a snapshot. Nodes are given by snapshot id, except
 * `clusterIds`, which are ids from CLUSTER NODES.
 */
export type Repair =
  | { readonly kind: 'createCluster' }
  | { readonly kind: 'renewSentinelIds'; readonly sentinels: readonly string[] }
  | {
      readonly kind: 'setConfig';
      readonly nodes: readonly string[];
      readonly settings: Readonly<Record<string, string>>;
    }
  | { readonly kind: 'coverSlots'; readonly slots: readonly SlotRange[] }
  | { readonly kind: 'closeSlots'; readonly slots: readonly number[] }
  | { readonly kind: 'agreeOnSlots'; readonly slots: readonly SlotRange[] }
  | { readonly kind: 'returnKeys'; readonly node: string }
  | { readonly kind: 'separateEpochs'; readonly nodes: readonly string[] }
  | { readonly kind: 'forgetNodes'; readonly clusterIds: readonly string[] }
  | { readonly kind: 'reintroduceNodes'; readonly nodes: readonly string[] }
  | { readonly kind: 'separateTwins'; readonly nodes: readonly string[] }
  | { readonly kind: 'correctAnnouncement'; readonly nodes: readonly string[] }
  | {
      readonly kind: 'stopAnnouncingMaster';
      readonly replica: string;
      readonly master: string;
      readonly directives: readonly string[];
    }
  | {
      readonly kind: 'announcePublishedPorts';
      readonly replicas: readonly string[];
      readonly master: string;
      /** The machine's address, as the user has given it to the replicas. */
      readonly host: string;
    }
  | { readonly kind: 'takeOver'; readonly replicas: readonly string[] }
  | { readonly kind: 'attachReplica'; readonly master: string }
  | { readonly kind: 'spreadReplicas' }
  | { readonly kind: 'spreadMasters' }
  | { readonly kind: 'allowPartialCoverage'; readonly nodes: readonly string[] }
  | (SentinelMonitoring & { readonly kind: 'monitorMaster' })
  | (SentinelMonitoring & { readonly kind: 'resetSentinels' })
  | (SentinelMonitoring & { readonly kind: 'setQuorum'; readonly quorum: number })
  | (SentinelMonitoring & {
      readonly kind: 'setSentinelTimes';
      readonly downAfterMs: number;
      readonly failoverTimeoutMs: number;
    })
  | (SentinelMonitoring & { readonly kind: 'setSentinelPassword' })
  | { readonly kind: 'moveSentinelFile'; readonly sentinels: readonly string[]; readonly path: string }
  | { readonly kind: 'repoint'; readonly replicas: readonly string[]; readonly master: string }
  | { readonly kind: 'setMasterPassword'; readonly nodes: readonly string[] }
  | { readonly kind: 'allowPromotion'; readonly nodes: readonly string[] }
  | { readonly kind: 'makeReadOnly'; readonly nodes: readonly string[] }
  | { readonly kind: 'enlargeBacklog'; readonly node: string; readonly bytes: number }
  | { readonly kind: 'enlargeReplicaBuffer'; readonly node: string }
  | { readonly kind: 'enablePersistence'; readonly nodes: readonly string[] }
  | { readonly kind: 'recreateWithVolume'; readonly nodes: readonly string[] }
  | { readonly kind: 'loadModulesOnce'; readonly nodes: readonly string[] }
  | { readonly kind: 'fixAddress'; readonly nodes: readonly string[] }
  | { readonly kind: 'publishPort'; readonly nodes: readonly string[] }
  | { readonly kind: 'joinNetwork'; readonly nodes: readonly string[]; readonly network: string }
  | { readonly kind: 'renewCertificates'; readonly nodes: readonly string[] }
  | { readonly kind: 'settleContainers'; readonly nodes: readonly string[] }
  | { readonly kind: 'releaseHolds'; readonly nodes: readonly string[] }
  | { readonly kind: 'rebuild' }
  | { readonly kind: 'finishCreation' }
  | { readonly kind: 'finishChange'; readonly request: ApplyRequest }
  | { readonly kind: 'settleAddition'; readonly addition: string }
  | { readonly kind: 'startNodes'; readonly nodes: readonly string[] }
  | { readonly kind: 'unpauseNodes'; readonly nodes: readonly string[] };

export type RepairKind = Repair['kind'];

/** What to do about a finding: a repair by this extension, or advice if only the user can act. */
export type Remedy =
  { readonly kind: 'action'; readonly repair: Repair } | { readonly kind: 'advice'; readonly text: Text };

/** A remedy as rules write it. A text is advice. */
export type RepairOrAdvice = Repair | Text;

export const repairRemedy = (repair: Repair): Remedy => ({ kind: 'action', repair });

export const adviceRemedy = (advice: Text): Remedy => ({ kind: 'advice', text: advice });
