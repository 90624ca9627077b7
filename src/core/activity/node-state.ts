import type { SlotRange } from '../model/slot-ranges';
import type { NodeSnapshot, PollResult, TopologySnapshot } from '../model/snapshot';

/** The state of a node with which its next poll result is compared. */
export interface TrackedNodeState {
  /** The poll result this state was derived from. */
  readonly pollResult?: PollResult;
  /** `silent`: it did not answer, and that was reported. `unknown`: it was not asked, or is not expected to answer. */
  readonly reachability: 'answers' | 'silent' | 'unknown';
  /** When it last replied, ms since 1970; 0: never. */
  readonly lastReplyAt: number;
  readonly role?: 'master' | 'replica';
  /** Id of the last master to which it had a working link, since it last was a master itself. */
  readonly lastLinkedMasterId?: string;
  readonly isLinkUp: boolean;
  readonly isSyncing: boolean;
  /** In how many poll results it has asked for a synchronization that its master knew nothing of. */
  readonly unlistedSyncCount: number;
  readonly syncTracking: SyncTracking;
  readonly election?: PendingElection;
  readonly unreplacedMaster?: UnreplacedFailedMaster;
  readonly replicationId?: string;
  /** Whether it has had a replica under this replication id. */
  readonly hadReplicas: boolean;
  readonly clusterState?: 'ok' | 'fail';
  readonly slots: readonly SlotRange[];
  /** Nodes that it considers failing, by node id. */
  readonly failingPeers: ReadonlyMap<string, FailingPeer>;
}

export interface FailingPeer {
  /** In the node's own opinion (`fail?`) or by agreement (`fail`). */
  readonly flag: 'fail?' | 'fail';
  /** The failing node's id in the cluster, in hexadecimal digits. */
  readonly clusterNodeId: string;
}

export const INITIAL_NODE_STATE: TrackedNodeState = {
  reachability: 'unknown',
  lastReplyAt: 0,
  isLinkUp: false,
  isSyncing: false,
  unlistedSyncCount: 0,
  syncTracking: { servedSyncCount: undefined, checkedAt: 0, receivedByteSamples: [] },
  hadReplicas: false,
  slots: [],
  failingPeers: new Map(),
};

/** The values needed to notice a resynchronization that lies between two poll results, and to measure it. */
export interface SyncTracking {
  /** The number of resynchronizations that the node's master had served. */
  readonly servedSyncCount: number | undefined;
  /** The resynchronizations that the node asked for until this time have been looked for, ms since 1970. */
  readonly checkedAt: number;
  /** The bytes that it had received from masters, in its last few poll results outside of a resynchronization. */
  readonly receivedByteSamples: readonly (readonly [at: number, bytes: number])[];
}

/** A replica has asked the masters for their votes, and the result has not been reported yet. */
export interface PendingElection {
  /** Id of the master to be replaced. */
  readonly oldMasterId: string;
  /** The election began between these two poll results, ms since 1970. */
  readonly beganAfter: number;
  readonly noticedAt: number;
  /** The votes that the node had received in earlier elections. */
  readonly earlierVoteCount: number;
}

/** A replica's master has been marked FAIL, and has not been replaced. */
export interface UnreplacedFailedMaster {
  /** Id of the master. */
  readonly oldMasterId: string;
  /** The replica's last poll result before that, ms since 1970. */
  readonly lastReplyBeforeFailAt: number;
  /** Set once its log has said why it starts no election. */
  isExplained?: true;
}

/** A node's new poll result, and the state with which it is compared. */
export interface NodeObservation {
  readonly node: NodeSnapshot;
  readonly snapshot: TopologySnapshot;
  readonly previousState: TrackedNodeState;
  /** ms since 1970. */
  readonly at: number;
  /** Whether another source already reported that a node cannot answer. */
  readonly isReportedDown: (nodeId: string) => boolean;
}

export interface NodeStateChange extends NodeObservation {
  readonly currentState: TrackedNodeState;
  /** Whether the node was not polled for a while, so that changes in between have no known time. */
  readonly isAfterPollGap: boolean;
}
