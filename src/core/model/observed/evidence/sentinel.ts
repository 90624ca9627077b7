import type { MaskedLogin } from './auth-rules';

/** The facts about a sentinel, from SENTINEL MASTERS, SENTINEL CONFIG GET and its configuration file. */
export interface SentinelEvidence {
  readonly monitoredMasters?: readonly MonitoredMasterEvidence[] | undefined;
  /**
   * Whether it may show an address for a master of which it has a host name, as it does if it resolves such names but
   * does not announce them.
   */
  readonly mayHideHostnames?: boolean | undefined;
  /** Its configuration file, which is read from its container. */
  readonly sentinelConfigFile?: SentinelFileEvidence | undefined;
  /** Sentinels of other topologies that this one is mixed up with. */
  readonly foreignSentinels?: readonly ForeignSentinel[];
  /** Whether we have paused it around the start of an old master. */
  readonly isPausedByUs?: boolean;
}

export interface ForeignSentinel {
  readonly name: string;
  /** The address of its master. */
  readonly master: string;
  /** The address of a replica that both take for their own. */
  readonly sharedReplica: string | undefined;
}

export interface MonitoredMasterEvidence {
  readonly name: string;
  readonly quorum: number;
  readonly downAfterMs: number;
  readonly failoverTimeoutMs: number;
}

export interface SentinelFileEvidence {
  readonly path: string;
  /** Names in `sentinel monitor` lines. */
  readonly masterNames: readonly string[];
  /** Other settings in the file, each with the master name it applies to. */
  readonly settings: readonly { readonly setting: string; readonly name: string }[];
  /** How it logs in to the servers of each master name; names without a password are left out. */
  readonly logins: readonly (MaskedLogin & { readonly name: string })[];
  /** How it logs in to other sentinels. */
  readonly peerLogin?: MaskedLogin | undefined;
  /** The commands that it sends under another name, in lower case. */
  readonly renamedCommands?: readonly string[];
  /** Whether a sentinel has ever saved its state in the file, as it does when it first starts. */
  readonly wasSaved?: boolean;
}
