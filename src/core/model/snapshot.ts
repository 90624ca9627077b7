import type { Failure } from './failure';
import type { ManualMode } from './manual-mode';
import type { NodeEvidence } from './observed/evidence/node-evidence';
import type { Partition, UnhealedPartition } from './observed/partition';
import type { PodFacts } from './observed/pod-facts';
import type { UnfinishedChange } from './observed/unfinished-change';
import type { SlotRange } from './slot-ranges';
import type { Spec, TopologyShape } from './spec';
import type { Text } from './text';
import type { WriteCount } from './write-count';

/** The role a node was created for, from its labels. */
export type IntendedRole = 'master' | 'replica' | 'sentinel';

export type ContainerState = 'created' | 'running' | 'paused' | 'restarting' | 'exited' | 'dead' | 'removing';

/**
 * Who created a topology: this extension (`created`), or anyone else, by hand, with Compose or otherwise
 * (`discovered`). Servers that are watched by `address` or in `kubernetes` have no engine. sources.ts says what each
 * source can do.
 */
type TopologyOrigin = 'created' | 'discovered' | 'address' | 'kubernetes';

/** The container a node runs in, as the engine last described it. */
export interface ContainerFacts {
  readonly id: string;
  readonly name: string;
  /** Its service, if Compose has created it. */
  readonly composeService?: string;
  readonly image: string;
  readonly state: ContainerState;
  /** The engine's status text, such as "Exited (137) 3 seconds ago". */
  readonly status: string;
  /** Address on the topology's network; undefined if the container is not running and has no fixed address. */
  readonly ip: string | undefined;
  /** Port on the engine's host; undefined if not published. */
  readonly publishedPort: number | undefined;
  /** The host address the port is published on, such as 127.0.0.1 or 0.0.0.0; undefined if unknown. */
  readonly publishedHostIp?: string | undefined;
  readonly networkName: string | undefined;
  readonly networkId?: string | undefined;
  /** The engine host's address in its networks. Nodes in other networks seem to come from there. */
  readonly gateways?: readonly string[];
  /** The subnets of its networks, such as 172.18.0.2/16. */
  readonly subnets?: readonly string[];
  /**
   * The network it was created in, if it runs but is no longer connected to any: neither clients nor other nodes can
   * reach its server.
   */
  readonly disconnectedFromNetwork?: string | undefined;
  /**
   * Set if it shares the network of another container: that container's name and address. If all nodes of its topology
   * meet there, `ip` is 127.0.0.1. `disconnectedFromNetwork` names the holder if that stopped while this node kept
   * running.
   */
  readonly sharedNetwork?: { readonly holderName: string; readonly ip: string | undefined } | undefined;
  /**
   * The address at which programs in the container reach its server while a partition keeps the server off 127.0.0.1.
   */
  readonly alternateLoopbackIp?: string;
  readonly volumeName: string | undefined;
  /** The machine that it is on, if the engine is a Swarm. */
  readonly machine?: string | undefined;
  /** The machine does not respond, so all other fields have their last known values. */
  readonly isMachineUnreachable?: boolean;
}

/** One replica as its master sees it (`slaveN` in INFO replication). */
export interface ConnectedReplica {
  readonly ip: string;
  readonly port: number;
  readonly state: string;
  /** Last acknowledged replication offset, bytes. */
  readonly offset: number;
  /** Seconds since its last acknowledgment. */
  readonly lagSeconds: number;
  /** Set while it has not acknowledged the `offset` that its master had at `since`. It is at least `ms` behind. */
  readonly ackDelay?: { readonly offset: number; readonly since: number; readonly ms: number };
}

/** The counters that tell how much a server has written. losses/write-history.ts compares two readings. */
export interface WriteCounters {
  /** Calls of commands that write, also those from its master; undefined if the server does not report them. */
  readonly writeCommandCount: number | undefined;
  /** Changes to keys since the last save. Expiry and eviction do not count. */
  readonly changesSinceSave: number;
  /** Differs between two readings if a save may have reset `changesSinceSave`. */
  readonly lastSaveMarker: string;
  /** `master_repl_offset`, which a former master keeps until it has copied another. */
  readonly offset: number;
  /** It found no key on disk when it started. Only true of a server that has not copied a master since. */
  readonly startedWithoutKeys: boolean;
}

/** Counted since a server started. */
export interface SyncCounters {
  /** The resynchronizations that it has served. */
  readonly fullSyncsServed: number;
  readonly partialSyncsServed: number;
  /** The bytes that it has received from masters. Unknown before Redis 7. */
  readonly receivedBytes: number | undefined;
}

export interface ServerFacts {
  readonly version: string;
  readonly product: 'redis' | 'valkey';
  /** The managed service that names itself in INFO. */
  readonly managedService?: string;
  readonly runId: string;
  readonly uptimeSeconds: number | undefined;
  /** When it answered, in ms since 1970 on its own clock. */
  readonly serverTimeMs?: number | undefined;
  /** 1 if it is the first process of its container, which alone gets the signal to stop. */
  readonly processId?: number | undefined;
  readonly isLoading: boolean;
  /** Bytes. */
  readonly usedMemory: number | undefined;
  /** Bytes; 0: no limit. */
  readonly maxMemory: number;
  /** In a node's poll result, this and `connectedClients` count only programs (core/redis/usage-meter.ts). */
  readonly opsPerSecond: number;
  readonly keyCount: number;
  /** It has functions, or a module that can keep data outside of keys. */
  readonly mayHaveNonKeyData?: true;
  readonly connectedClients: number;
  /** Whether it writes every change to an append-only file. */
  readonly isAofEnabled: boolean;
  readonly syncCounters?: SyncCounters;
  /** The connections that count towards maxclients, and that limit. */
  readonly connections?: { readonly used: number; readonly limit: number };
  /** The bytes that count towards maxmemory. Set if there is a limit, and no key that the server may evict. */
  readonly unevictableBytes?: number;
  /** The field of INFO that reports a failure to write to disk. */
  readonly failedSaveInfoField?: string;
  /** The error with which it rejects writes because of that failure. */
  readonly diskError?: string;
  /** The sample traffic whose sender is connected to it. */
  readonly sampleTraffic?: { readonly rate: number; readonly hotKey: boolean };
  /** Set on one master if the topology has sample data. */
  readonly hasSampleData?: boolean;
  /** Set in the poll result of a data node. */
  readonly writeCounters?: WriteCounters;
}

/** The replication history a node continued under a new replication id when its master changed (`master_replid2`). */
export interface FormerReplicationHistory {
  readonly id: string;
  /** The first offset that no longer belongs to it, in bytes. */
  readonly endOffset: number;
  /** It may have accepted writes since, which its offset does not count, because it has no backlog. */
  readonly hasUncountedWrites?: true;
  /** It may have dropped that data for a full synchronization that then failed, which leaves the ids as they were. */
  readonly mayBeDropped?: true;
}

/** Progress of a full sync, as reported by the replica. */
export interface SyncProgress {
  readonly readBytes: number;
  /**
   * `preparing`: the master is still writing the RDB file. `streamed`: it sends while it writes (diskless), so the size
   * is unknown.
   */
  readonly totalBytes: number | 'preparing' | 'streamed';
}

export interface MasterFacts {
  readonly role: 'master';
  readonly replicationId: string;
  readonly formerHistory: FormerReplicationHistory | undefined;
  /** Bytes written to the replication stream. */
  readonly offset: number;
  readonly replicas: readonly ConnectedReplica[];
  /** Bytes held in the backlog, and its capacity. */
  readonly backlogUsedBytes: number;
  readonly backlogSize: number;
}

export interface ReplicaFacts {
  readonly role: 'replica';
  readonly replicationId: string;
  readonly formerHistory: FormerReplicationHistory | undefined;
  readonly masterHost: string;
  readonly masterPort: number;
  readonly linkStatus: 'up' | 'down';
  /** Seconds since the link broke; undefined while it is up. */
  readonly linkDownSeconds: number | undefined;
  /** Seconds since the replica last heard from its master; undefined while the link is down. */
  readonly lastIoSeconds: number | undefined;
  readonly syncInProgress: boolean;
  /** Undefined unless a full sync is running. */
  readonly fullSyncProgress: SyncProgress | undefined;
  /** Bytes read and applied. */
  readonly offset: number;
  readonly readOnly: boolean;
  readonly priority: number | undefined;
  /** Its own replicas, if it has any. */
  readonly replicas?: readonly ConnectedReplica[];
}

/** What a node answered in one round. */
export type PollResult =
  | {
      readonly kind: 'data';
      /** When the reply arrived, in ms since 1970 on this machine's clock. */
      readonly at: number;
      /** How long the round took, ms. */
      readonly tookMs: number;
      readonly server: ServerFacts;
      readonly replication: MasterFacts | ReplicaFacts;
      readonly cluster: ClusterView | undefined;
      /** Set if it is a cluster node, but did not tell its view. */
      readonly refusedCommand?: 'CLUSTER';
    }
  | {
      readonly kind: 'sentinel';
      readonly at: number;
      readonly tookMs: number;
      readonly server: ServerFacts;
      readonly myId: string;
      readonly isInTilt: boolean;
      /** The masters it monitors; empty if none yet. */
      readonly masterViews: readonly SentinelView[];
      readonly refusedCommand?: 'SENTINEL CKQUORUM';
    }
  /** The container runs, but the node did not answer. `cause` quotes the transport or the server. */
  | {
      readonly kind: 'unreachable';
      readonly since: number;
      readonly cause: string;
      readonly reason: UnreachableReason;
      /** Set when the failure was on our side, such as an unreadable TLS file: the cause as translatable text. */
      readonly failure?: Pick<Failure, 'what' | 'why' | 'next'>;
      /** Set if nothing refused us or hung up: for how long we have waited, and the poll result before that. */
      readonly unanswered?: { readonly forMs: number; readonly last?: PollResult | undefined };
    }
  /** The container is stopped or paused, so the node was not asked. */
  | { readonly kind: 'notRunning'; readonly since: number }
  /**
   * We have no way to ask it, which is no fault of the node. What others say about it is in
   * poll-results/peer-reports.ts.
   */
  | {
      readonly kind: 'notAsked';
      readonly reason: NotAskedReason;
      readonly cause?: string;
      /** A Secret whose password the server rejects, and which was written after the server had started. */
      readonly changedSecret?: string | undefined;
    }
  /** Not asked yet. */
  | { readonly kind: 'pending' };

export type DataPollResult = Extract<PollResult, { kind: 'data' }>;
export type SentinelPollResult = Extract<PollResult, { kind: 'sentinel' }>;
export type UnreachablePollResult = Extract<PollResult, { kind: 'unreachable' }>;

/**
 * `elsewhere`: no container of this engine has its address. `outOfReach`: this machine cannot connect to it, as behind a
 * port forward. `noConsent`: it requires a password, and the user has not allowed sending it there. `noLogin`: it does
 * not accept the login that we have. `untrusted`: one side rejected the other's certificate. `noPod`: no pod of the
 * namespace has its address.
 */
export type NotAskedReason = 'elsewhere' | 'noPod' | 'outOfReach' | 'noConsent' | 'noLogin' | 'untrusted';

/**
 * `trust`: one side of the TLS connection rejected the other's certificate. `cutOff`: its container is connected to no
 * network. It would still answer through the engine, but nobody else can reach it.
 */
export type UnreachableReason =
  'timeout' | 'refused' | 'auth' | 'loading' | 'protocol' | 'route' | 'trust' | 'cutOff';

export interface NodeSnapshot {
  /** `<topology id>/<node name>`. Stays the same when the container is re-created. */
  readonly id: string;
  readonly name: string;
  readonly intendedRole: IntendedRole;
  /** Shard the node was created for, from 0; undefined for sentinels. */
  readonly shard: number | undefined;
  readonly index: number;
  /**
   * The host at which other nodes reach it, unless its container has the address. That need not be where we reach it,
   * and is unknown behind a port forward. Read it with `hostOf`.
   */
  readonly host?: string | undefined;
  /** The port that the server listens on; inside its container, if it has one. */
  readonly port: number;
  /** Undefined for a server outside the engine. */
  readonly container?: ContainerFacts | undefined;
  readonly pod?: PodFacts | undefined;
  /** Discovered nodes: any other `ip:port` under which other nodes mention it. */
  readonly otherAddresses?: readonly string[];
  /**
   * Discovered sentinels: the names under which it monitors this topology's master. It may monitor other masters too.
   */
  readonly monitoredMasterNames?: readonly string[];
  /** Discovered nodes that use TLS: `mutual` if they also require a client certificate. */
  readonly tls?: 'server' | 'mutual';
  readonly pollResult: PollResult;
  /**
   * Set on a master that another node has replaced, unless it has certainly accepted no write that the other lacks: the
   * writes that it discards when it becomes a replica. They are counted only while this process polls it.
   */
  readonly unreplicatedWrites?: WriteCount | undefined;
  /** Only in snapshots for views (health/shown-state.ts): it is slow, and `pollResult` is its last one. */
  readonly isSlow?: true;
  /**
   * The facts that findings need beyond the poll result; only in examined snapshots
   * (diagnosis/evidence/diagnostics.ts).
   */
  readonly evidence?: NodeEvidence | undefined;
}

/** A node that runs in a container of the engine, as every node does that was created here. */
export interface ContainerNode extends NodeSnapshot {
  readonly container: ContainerFacts;
}

/** A node of which only the volume is left. */
export interface MissingNode extends NodeSnapshot {
  readonly container?: undefined;
  readonly leftoverVolume: {
    readonly containerName: string;
    readonly volumeName: string;
    readonly machine: string | undefined;
  };
}

/** A node whose container was created to extend an existing topology, but which has not joined it yet. */
export interface JoiningNode extends Omit<ContainerNode, 'pollResult'> {
  /** The addition it belongs to. The nodes of one addition are finished or removed together. */
  readonly additionId: string;
  /** How many nodes that addition has. */
  readonly plannedNodeCount: number;
  /** `joining`: the addition is running. `abandoned`: it was interrupted. */
  readonly state: 'joining' | 'abandoned';
}

/**
 * `creating`: creation is running. `incomplete`: creation was interrupted but can still be finished. `partial`: some
 * containers were never created, or are gone, and those that are left do not show that its creation was finished.
 */
export type TopologyState = 'complete' | 'incomplete' | 'partial' | 'creating';

/**
 * `inUse`: a run has it. `reusable`: it waits for the next run with the same options. `abandoned`: its run was killed, or
 * its idle marker was pruned, and the next run removes it.
 */
export type TemporaryTopologyState = 'inUse' | 'reusable' | 'abandoned';

/** What was removed from a topology, for example by `docker system prune`, while the volumes of its nodes remained. */
export interface MissingTopologyParts {
  readonly nodes: readonly MissingNode[];
  /** Its network is gone, or is no longer the one that its containers were connected to. */
  readonly isNetworkMissing: boolean;
  /** The container whose network the nodes share is gone, or is no longer the one that they were connected to. */
  readonly isNetworkHolderMissing: boolean;
}

/** A restore or an import that has begun, and has neither finished nor put everything back. */
export interface UnfinishedRestore {
  /** The name of the backup, or those of the files. */
  readonly source: string;
  /** The name of the backup with the previous data; undefined if there was no data. */
  readonly backup: string | undefined;
  /** The volume that records it. */
  readonly volume: string;
  /** Whether clients may still be locked out of a node that is running. */
  readonly refusesClients?: boolean;
  /**
   * Whether the data is intact, so that only the lockout remains: the data had not been touched yet, or was complete.
   */
  readonly isDataWhole?: boolean;
}

/** Why servers that were found together may be only a part of their topology. */
export interface GroupingUncertainty {
  /**
   * `cluster`: a cluster node knows no other. `replica`: an empty master stands beside a master of its project.
   * `master`: replicas miss their master, and one that fits is running. `sentinels`: some that monitor the same master
   * name have not found it.
   */
  readonly kind: 'cluster' | 'replica' | 'master' | 'sentinels';
  readonly candidateContainerNames: readonly string[];
  /** Set if their names suggest that they serve different purposes. */
  readonly isUnlikely?: boolean;
}

/** The intended effects of an operation, by node id. */
export interface OperationEffects {
  readonly starts?: readonly string[];
  readonly stops?: readonly string[];
  /** The members and sentinels of shards whose master changes, or is away for a moment. */
  readonly switches?: readonly string[];
  /** Sentinels that are made to forget a node, and then have to find each other again. */
  readonly resets?: readonly string[];
  /** Nodes whose data is replaced, and their sentinels. */
  readonly loads?: readonly string[];
  /** The whole topology is removed, so nothing about it matters any more. */
  readonly removesAll?: boolean;
  /** Slots that change hands, or whose master is away for a moment. */
  readonly slots?: readonly SlotRange[];
}

/** An operation that is running, or whose servers are still settling. Times are in ms since 1970. */
export interface RunningOperation {
  readonly doing: Text;
  readonly effects: OperationEffects;
  readonly since: number;
  /** Set once it has succeeded. */
  readonly endedAt?: number;
}

export interface TopologySnapshot {
  readonly id: string;
  readonly name: string;
  readonly origin: TopologyOrigin;
  readonly shape: TopologyShape;
  readonly engineId: string;
  /** Identifies the topology file it was created from; undefined if its labels name none. */
  readonly topologyFileId?: string | undefined;
  readonly spec: Spec | undefined;
  /** Set while a change of its spec is being applied, and after that was interrupted. */
  readonly unfinishedChange?: UnfinishedChange | undefined;
  /** Whether a process is still at work on that change. */
  readonly isBeingChanged?: boolean;
  /** Set if the user wires and runs it by hand. */
  readonly manualMode?: ManualMode | undefined;
  readonly state: TopologyState;
  readonly nodes: readonly NodeSnapshot[];
  /** Set if it was created by a run, and runs will empty or remove it. */
  readonly temporaryState?: TemporaryTopologyState | undefined;
  readonly unfinishedRestore?: UnfinishedRestore | undefined;
  /**
   * Set if an operation has noted temporary changes (topologies/temporary-changes) and may have ended. `left`: it has,
   * and some of them can be undone now.
   */
  readonly temporaryChanges?: 'noted' | 'left' | undefined;
  readonly partition?: Partition | undefined;
  readonly unhealedPartition?: UnhealedPartition | undefined;
  /** Absent if nothing is missing. */
  readonly missingParts?: MissingTopologyParts | undefined;
  /** Machines of a Swarm that were down when we connected, if nodes are missing that may be there. */
  readonly machinesDownAtConnect?: readonly string[];
  /** All machines of a Swarm that cannot be asked. Any of them may have nodes that were added later. */
  readonly unreachableMachines?: readonly UnreachableMachine[];
  /** Watched by address: no sentinel is known, but the servers did not let us rule them out. */
  readonly mayHaveSentinels?: boolean;
  /** Watched by address: the addresses that the user named and that lead to several servers, as `host:port`. */
  readonly multiServerAddresses?: readonly string[];
  /** Watched by address: the addresses that the user named and that do not respond, although no member is missing. */
  readonly unresponsiveAddresses?: readonly string[];
  /** Discovered: the addresses that lead to the engine's machine. Read them with `classifyAddress`. */
  readonly engineHostAddresses?: readonly string[];
  /** Never set once the user has said which servers belong to the topology. */
  readonly groupingUncertainty?: GroupingUncertainty | undefined;
  /** Nodes of additions that are running or were interrupted; absent if there are none. */
  readonly joiningNodes?: readonly JoiningNode[];
  /** Only for views (health/shown-state.ts): no verdict depends on them. Absent if there are none. */
  readonly runningOperations?: readonly RunningOperation[] | undefined;
  /** Changes whenever anything in the snapshot does. */
  readonly revision: number;
}

/** `off`: deliberately stopped. */
export type HealthLevel = 'ok' | 'warning' | 'error' | 'off' | 'pending';

export interface Health {
  readonly level: HealthLevel;
  /** One plain sentence. */
  readonly sentence: Text;
}

/** One line of CLUSTER NODES. */
export interface ClusterPeer {
  readonly id: string;
  readonly ip: string;
  readonly port: number;
  readonly busPort: number;
  readonly hostname: string | undefined;
  readonly flags: readonly string[];
  readonly masterId: string | undefined;
  readonly configEpoch: number;
  readonly linkConnected: boolean;
  readonly slots: readonly SlotRange[];
}

/** A slot being migrated or imported. Only the node itself reports it. */
export interface OpenSlot {
  readonly slot: number;
  readonly kind: 'migrating' | 'importing';
  readonly peerId: string;
}

/** What one node reports about the cluster. */
export interface ClusterView {
  readonly myId: string;
  readonly state: 'ok' | 'fail';
  readonly slotsAssigned: number;
  readonly currentEpoch: number;
  /** The requests for a vote that it has sent, and the votes that it has received. Absent until its first election. */
  readonly voteRequests?: number;
  readonly votes?: number;
  readonly peers: readonly ClusterPeer[];
  readonly open: readonly OpenSlot[];
}

/** What one sentinel reports about a master it monitors. */
export interface SentinelView {
  readonly masterName: string;
  readonly masterIp: string;
  readonly masterPort: number;
  /** Run id of that master; empty or missing until the sentinel has reached it. */
  readonly masterRunId?: string;
  readonly flags: readonly string[];
  readonly quorum: number;
  readonly replicas: readonly SentinelReplica[];
  readonly otherSentinels: readonly SentinelPeer[];
  readonly configEpoch: number;
  /** The reply to `SENTINEL CKQUORUM`, such as "OK 3 usable Sentinels…" or "NOQUORUM …". */
  readonly ckquorumReply: string;
  readonly downAfterMs: number;
  /** For how long this sentinel has considered the master down; missing if it does not. */
  readonly downForMs?: number;
  readonly failoverTimeoutMs?: number;
  readonly failoverState: string | undefined;
}

/** A replica or another sentinel, as a sentinel lists it. */
export interface SentinelEntry {
  readonly ip: string;
  readonly port: number;
  readonly runId: string;
  readonly flags: readonly string[];
}

export interface SentinelReplica extends SentinelEntry {
  readonly isMasterLinkUp: boolean;
  readonly priority?: number;
  /** How long ago the sentinel read its priority and offset. */
  readonly infoAgeMs?: number;
  readonly offset: number;
}

export interface SentinelPeer extends SentinelEntry {
  /** ms since its last hello message. Every sentinel publishes one every two seconds. */
  readonly msSinceLastHello: number;
  /** ms since its last reply to a ping. Both times begin when the entry is created, or read from the file. */
  readonly msSinceLastReply?: number;
}

/** A machine of a Swarm that gets no nodes now. */
export interface UnreachableMachine {
  readonly name: string;
  /** Its address in the Swarm. */
  readonly address: string;
  /**
   * `silent`: it no longer responds. `down`: it did not respond even when we connected, so nobody knows its containers.
   * `unreachable`: it is up, but no context leads to its engine.
   */
  readonly state: 'silent' | 'down' | 'unreachable';
}
