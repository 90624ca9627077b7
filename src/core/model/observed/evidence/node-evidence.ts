import type { ClusterEvidence } from './cluster';
import type { DataNodeEvidence } from './data-node';
import type { EngineEvidence } from './engine';
import type { LogEvidence } from './log';
import type { SentinelEvidence } from './sentinel';
import type { ServerEvidence } from './server';
import type { StartupEvidence } from './startup';

/**
 * The facts that the rules in `findings` need beyond a node's regular answers. Collected once a minute, and only while
 * a view shows the topology. Never holds a password, only whether one is set and for which user.
 *
 * Which parts a node has depends on its role and on where it runs:
 * - any server: `ServerEvidence`
 * - a master or replica: `DataNodeEvidence`
 * - a node of a cluster: `DataNodeEvidence`, `ClusterEvidence`
 * - a sentinel: `SentinelEvidence`
 * - a server in a container: `EngineEvidence`, `StartupEvidence`, `LogEvidence`
 * - a server in a pod: `LogEvidence`
 *
 * Even within those parts every fact is optional, because a server may be down or refuse the command that shows it.
 */
export interface NodeEvidence
  extends ServerEvidence,
    DataNodeEvidence,
    ClusterEvidence,
    SentinelEvidence,
    EngineEvidence,
    StartupEvidence,
    LogEvidence {
  /** When it was collected, ms since 1970. */
  readonly at: number;
}
