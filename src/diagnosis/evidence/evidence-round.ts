import type { ContainerSummary } from '../../core/docker/containers/container-row';
import type { Engine } from '../../core/docker/engine';
import type { NodeShutdownRecord } from '../../core/model/copies/shutdown-record';
import type { Log } from '../../core/model/log';
import type { PausedSentinelsRecord } from '../../core/model/observed/sentinel-pause';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';

/** What is needed to gather evidence about a topology's nodes. */
export interface EvidenceGatheringContext {
  readonly topology: TopologySnapshot;
  /** Undefined for servers that are watched by address. */
  readonly engine: Engine | undefined;
  readonly log: Log;
  readonly now: () => number;
  readonly connectionTo: (nodeId: string) => Promise<NodeConnection>;
  readonly targetTo: (nodeId: string) => ServerTarget | undefined;
  /** Reads the end of a node's output, if the source has logs but no engine. */
  readonly readLogOf?: ((nodeId: string) => Promise<string>) | undefined;
  readonly containers: readonly ContainerSummary[];
  readonly shutdownRecords: readonly NodeShutdownRecord[];
  readonly sentinelPauses: readonly PausedSentinelsRecord[];
  readonly nodesOfAllTopologies: readonly NodeSnapshot[];
  /** Slots whose keys are counted on every cluster node. */
  readonly slotsNeedingKeyCounts: readonly number[];
  /** Whether the extension created the nodes' certificates. */
  readonly hasOurCertificates: boolean;
  /** Whether the timer started this round, rather than a request. */
  readonly isBackgroundPoll: boolean;
}
