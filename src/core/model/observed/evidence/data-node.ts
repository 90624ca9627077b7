import type { ConfigEvidence, MisdirectedCommandCounts, ReplicationCounters } from '../evidence';
import type { TimeSeriesUse } from '../time-series';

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
  readonly earlier?: ReplicationCounters | undefined;
  readonly wrongClients?: MisdirectedCommandCounts | undefined;
  /** Commands that a failover needs and that the server does not know, for example because they were renamed. */
  readonly missingCommands?: readonly string[] | undefined;
  /** The modules that are not part of the server itself, sorted by name. */
  readonly loadedModules?: readonly string[] | undefined;
  /** The version of its module `search`, as MODULE LIST reports it. */
  readonly searchVersion?: number | undefined;
  /** Only if its time series module has to be told about the cluster. */
  readonly timeSeries?: TimeSeriesUse | undefined;
  /** Set for masters. `unknown`: it refused the command that shows it. */
  readonly writesPaused?: boolean | 'unknown' | undefined;
  /** Whether the engine runs on another machine, so that ports published on its loopback address are out of reach. */
  readonly engineIsAway?: boolean | undefined;
}
