import type { Engine } from '../../core/docker/engine';
import { readContainerFile } from '../../core/docker/files/files';
import { parseDirectives } from '../../core/model/config/directives';
import type { AccessEvidence } from '../../core/model/observed/evidence/access';
import type { SentinelEvidence } from '../../core/model/observed/evidence/sentinel';
import type { ServerEvidence } from '../../core/model/observed/evidence/server';
import { pickObservedSettings } from '../../core/model/observed/evidence/settings';
import { parseSentinelFile } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { requireContainer } from '../../core/model/topology';
import { passwordFingerprint } from '../../core/redis/queries/query-access';
import { queryMayHideHostnames, querySentinelEvidence } from '../../core/redis/queries/query-evidence';
import type { EvidenceGatheringContext } from './evidence-round';

interface QueriedSentinel {
  readonly evidence: AccessEvidence & SentinelEvidence;
  /** The path of its configuration file in its container; empty if there is none. */
  readonly configFile: string;
}

/** Queries a sentinel, unless a name lookup has stalled it. @throws NoRouteError, NoReplyError, ServerError */
export async function readSentinelEvidence(
  node: NodeSnapshot,
  round: EvidenceGatheringContext,
): Promise<QueriedSentinel> {
  const connection = await round.connectionTo(node.id);
  const { configFile, ...evidence } = await connection.sentinelStallDetector.runUnlessStalled(() =>
    querySentinelEvidence(connection),
  );
  const mayHideHostnames =
    round.topology.origin !== 'created' &&
    (await connection.sentinelStallDetector.runUnlessStalled(() => queryMayHideHostnames(connection)));
  return { evidence: { ...evidence, mayHideHostnames }, configFile };
}

/** Reads the configuration file of a sentinel, which has no CONFIG GET to show its settings. @throws Failure */
export async function readSentinelFileEvidence(
  engine: Engine,
  node: NodeSnapshot,
  path: string,
): Promise<ServerEvidence & SentinelEvidence> {
  const content = (await readContainerFile(engine, requireContainer(node).id, path))?.toString('utf8');
  if (content === undefined) return {};
  return {
    sentinelConfigFile: parseSentinelFile(path, content, passwordFingerprint),
    settings: pickObservedSettings(parseDirectives(content)),
  };
}
