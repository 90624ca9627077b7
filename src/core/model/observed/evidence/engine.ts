import type {
  CertificateEvidence,
  ContainerEvidence,
  DnsLookupEvidence,
  LeftoverContainer,
  ModulesEvidence,
  OtherServer,
  UnreadConfig,
} from '../evidence';
import type { Hold } from '../hold';

/** The facts about a server in a container, from the engine. Pods and servers that are watched by address have none. */
export interface EngineEvidence {
  readonly container?: ContainerEvidence | undefined;
  /** The names of the other servers in its container, also those of other topologies. */
  readonly sharesContainerWith?: readonly string[];
  /** The servers of other topologies that can get at its data files. */
  readonly otherServers?: readonly OtherServer[];
  readonly unreadConfig?: UnreadConfig | undefined;
  /** Set for a data node that would load its modules twice unless this extension starts it. */
  readonly modules?: ModulesEvidence | undefined;
  /** Set for nodes with TLS that this extension created. Read from the volume, so it is known for stopped nodes too. */
  readonly certificate?: CertificateEvidence | undefined;
  /** Set for nodes that do not answer in time: CPU use, where 1 is one full core. */
  readonly coreShare?: number | undefined;
  /** Set for a sentinel, or a replica under sentinels, that has or may have a host name for its master. */
  readonly lookup?: DnsLookupEvidence | undefined;
  readonly left?: LeftoverContainer | undefined;
  /** A setting that we have changed on it, and not set back. */
  readonly hold?: Hold | undefined;
}
