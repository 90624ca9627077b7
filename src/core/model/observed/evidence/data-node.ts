import type { TimeSeriesCommandUsage } from '../time-series';
import type { MaskedLogin, ServerAuthRules } from './auth-rules';

/** The facts about a master or replica that responds, from INFO, CONFIG GET and MODULE LIST. */
export interface DataNodeEvidence {
  /** Undefined if the server refuses CONFIG. */
  readonly config?: ConfigEvidence | undefined;
  /** The file that it was started with, according to INFO; empty if there is none. */
  readonly configFile?: string | undefined;
  /** Whether a command may have changed its settings or its role since it started; undefined if it does not say. */
  readonly changedSinceStart?: { readonly settings: boolean; readonly role: boolean } | undefined;
  /**
   * Its counters now and about a minute ago. Not compared from round to round: rounds are most frequent when things
   * are worst.
   */
  readonly counters?: ReplicationCounters | undefined;
  readonly earlierCounters?: ReplicationCounters | undefined;
  readonly misdirectedCommands?: MisdirectedCommandCounts | undefined;
  /** Commands that a failover needs and that the server does not know, for example because they were renamed. */
  readonly missingCommands?: readonly string[] | undefined;
  /** The modules that are not part of the server itself, sorted by name. */
  readonly loadedModules?: readonly string[] | undefined;
  /** The version of its module `search`, as MODULE LIST reports it. */
  readonly searchVersion?: number | undefined;
  /** Only if its time series module has to be told about the cluster. */
  readonly timeSeries?: TimeSeriesCommandUsage | undefined;
  /** Set for masters. `unknown`: it refused the command that shows it. */
  readonly writesPaused?: boolean | 'unknown' | undefined;
  /** Whether the engine runs on another machine, so that ports published on its loopback address are out of reach. */
  readonly isEngineRemote?: boolean | undefined;
}

/** How many commands a server has refused since it started, because their clients took it for something else. */
export interface MisdirectedCommandCounts {
  /** Requests for the map of a cluster, while cluster mode is off. */
  readonly cluster: number;
  readonly writesToReplica: number;
  /** Commands whose keys are in several slots of its cluster. */
  readonly crossSlot: number;
}

export interface ConfigEvidence {
  /** Whether the server writes RDB snapshots on a schedule or keeps an append-only file. */
  readonly hasPersistence: boolean;
  /** The directory it writes its data to. */
  readonly dir: string;
  readonly authRules: ServerAuthRules;
  /** How it logs in to its master; undefined: without a password. */
  readonly masterLogin: MaskedLogin | undefined;
  /** 0: a master accepts writes even without replicas. */
  readonly minReplicasToWrite: number;
  /** Seconds. */
  readonly minReplicasMaxLag: number;
  readonly requireFullCoverage: boolean;
  /** Addresses it announces instead of its own; empty: none. */
  readonly announceIp: string;
  readonly announceHostname: string;
  readonly announceClientIp: string;
  /** The settings that make it announce another address or port than its own, with their values. */
  readonly announceSettings: Readonly<Record<string, string>>;
  /** `client-output-buffer-limit` for replicas as the server reports it, such as "268435456 67108864 60". */
  readonly replicaBufferLimit: string;
}

/** Values that only grow, so that two samples give a rate. */
export interface ReplicationCounters {
  /** ms since 1970. */
  readonly at: number;
  /** Full syncs it has served to replicas since it started. */
  readonly fullSyncs: number;
  /** Bytes written to its replication stream. */
  readonly offset: number;
  /** Id of that stream. */
  readonly replicationId: string;
  /** Bytes per second that it is replicating, by its own measurement of the last two seconds. */
  readonly currentBytesPerSecond?: number;
  readonly systemMemoryBytes: number;
}
