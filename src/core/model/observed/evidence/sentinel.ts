import type { ForeignSentinel, MonitoredMasterEvidence, SentinelFileEvidence } from '../evidence';

/** The facts about a sentinel, from SENTINEL MASTERS, SENTINEL CONFIG GET and its configuration file. */
export interface SentinelEvidence {
  /** The masters that it monitors. */
  readonly monitored?: readonly MonitoredMasterEvidence[] | undefined;
  /**
   * Whether it may show an address for a master of which it has a host name, as it does if it resolves such names but
   * does not announce them.
   */
  readonly mayHideHostnames?: boolean | undefined;
  /** Its configuration file, which is read from its container. */
  readonly file?: SentinelFileEvidence | undefined;
  /** Sentinels of other topologies that this one is mixed up with. */
  readonly foreignSentinels?: readonly ForeignSentinel[];
  /** Whether we have paused it around the start of an old master. */
  readonly isPausedByUs?: boolean;
}
