import type { Engine } from '../../core/docker/engine';
import { readFile } from '../../core/docker/files/files';
import { directivesIn } from '../../core/model/config/directives';
import { type NodeEvidence, settingsIn } from '../../core/model/observed/evidence';
import { readSentinelFile } from '../../core/model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import { passwordFingerprint } from '../../core/redis/queries/query-access';

export async function sentinelFile(
  engine: Engine,
  node: NodeSnapshot,
  path: string,
): Promise<Pick<NodeEvidence, 'file' | 'settings'>> {
  const content = (await readFile(engine, containerOf(node).id, path))?.toString('utf8');
  if (content === undefined) return {};
  return {
    file: readSentinelFile(path, content, passwordFingerprint),
    settings: settingsIn(directivesIn(content)),
  };
}

export const sharesSentinelId = ({ id, answer: own }: NodeSnapshot, { nodes }: TopologySnapshot): boolean =>
  own.kind === 'sentinel' &&
  nodes.some(
    (other) => other.id !== id && other.answer.kind === 'sentinel' && other.answer.myId === own.myId,
  );

/** The configuration file in a sentinel's command, for sentinels that do not respond. */
export const pathInCommand = (args: readonly string[] | undefined): string | undefined =>
  args?.find((arg) => arg.startsWith('/') && arg.endsWith('.conf'));
