import type { PromotionBlock } from '../promotion-block';
import type { ContainerEvidence } from './container';

/** The facts about a server in a container, from the engine. Pods and servers that are watched by address have none. */
export interface EngineEvidence {
  readonly container?: ContainerEvidence | undefined;
  /** The names of the other servers in its container, also those of other topologies. */
  readonly sharesContainerWith?: readonly string[];
  /** The servers of other topologies that can get at its data files. */
  readonly serversSharingDataFiles?: readonly ServerSharingDataFiles[];
  readonly unreadConfig?: UnreadConfigFile | undefined;
  /** Set for a data node that would load its modules twice unless this extension starts it. */
  readonly duplicateModules?: DuplicateModulesEvidence | undefined;
  /** Set for nodes with TLS that this extension created. Read from the volume, so it is known for stopped nodes too. */
  readonly certificate?: CertificateEvidence | undefined;
  /** Set for nodes that do not answer in time: CPU use, where 1 is one full core. */
  readonly cpuCoresUsed?: number | undefined;
  /** Set for a sentinel, or a replica under sentinels, that has or may have a host name for its master. */
  readonly masterDnsLookup?: MasterDnsLookupEvidence | undefined;
  readonly interruptedRecreationContainer?: InterruptedRecreationContainer | undefined;
  /** A setting that we have changed on it, and not set back. */
  readonly promotionBlock?: PromotionBlock | undefined;
}

/**
 * The container that a node had when its recreation was interrupted. `unreplaced`: it still is the node's container.
 * `replaced`: a new one has been started.
 */
export type InterruptedRecreationContainer = { readonly name: string; readonly status: string } & (
  | { readonly kind: 'unreplaced' }
  | { readonly kind: 'replaced'; readonly hasOwnData: boolean }
);

export interface MasterDnsLookupEvidence {
  /**
   * The master's host name, or its IP address if the node is known to have no name for it. Nothing is looked up then.
   */
  readonly name: string;
  /**
   * Set if it is not known whether the node has a name for its master. The name of the master's container is tried
   * instead.
   */
  readonly isGuess?: boolean | undefined;
  /** When it was tried, ms since 1970. */
  readonly at: number;
  /** Whether looking up a name that has gone away would block it; undefined if that could not be tried. */
  readonly wouldBlock: boolean | undefined;
}

export interface CertificateEvidence {
  /** Until when the certificate and its authority's certificate are valid, ms since 1970. */
  readonly expiresAt: number;
  readonly caExpiresAt: number;
  /** The addresses it is valid for. */
  readonly addresses: readonly string[];
}

export interface DuplicateModulesEvidence extends BundledModules {
  /** The lines of its configuration file that load these modules a second time. */
  readonly lines: readonly string[];
  /** The message with which the server exited because of the duplicates. */
  readonly exitMessage: string | undefined;
}

/** A configuration file that its server has not read: it is a folder, or the command does not name it. */
export interface UnreadConfigFile {
  /** In the container, and on the engine's host. Without the latter, the file is built into the image. */
  readonly path: string;
  readonly hostPath: string | undefined;
  readonly isFolder: boolean;
  /** Set if the server's command names it. */
  readonly isNamedInCommand?: boolean;
}

/** A file in which a server keeps its state. */
export interface ServerDataFile {
  /** The setting that names it. */
  readonly setting: 'dbfilename' | 'appendfilename' | 'cluster-config-file';
  /** Where it is on its machine, whatever a container calls it. */
  readonly hostPath: string;
  readonly machine: string | undefined;
  /** If false, the server only loads the file when it starts. */
  readonly isWrittenByServer: boolean;
}

export interface ServerSharingDataFiles {
  readonly id: string;
  readonly name: string;
  readonly files: readonly ServerDataFile[];
}

export interface BundledModules {
  /** Files and folders the entry point loads modules from. */
  readonly modulePaths: readonly string[];
  /** Absolute path in the container of the server's configuration file, which the server can rewrite. */
  readonly configFile: string;
}
