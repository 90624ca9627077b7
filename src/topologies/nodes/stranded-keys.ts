import { formatCount } from '../../core/model/format';
import {
  isVersionAtLeast,
  type ServerVersion,
  serverVersionOf,
} from '../../core/model/images/server-version';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { queryStrandedKeys } from '../../core/redis/queries/query-stranded-keys';

/** Which servers delete the keys of other masters' slots: when a master starts, and when a replica becomes one. */
export const DELETES_STRANDED_KEYS = {
  start: (version: ServerVersion): boolean =>
    isVersionAtLeast(version, 8, version.product === 'valkey' ? 0 : 4),
  failover: (version: ServerVersion): boolean =>
    version.product === 'valkey' && isVersionAtLeast(version, 9, 0),
};

/**
 * Describes the keys that a cluster master would lose in slots that it does not own.
 * @throws Failure, NoRoute, NoReply
 */
export async function describeStrandedKeyLoss(
  monitor: ServerAccess,
  { id, name, answer }: NodeSnapshot,
  occasion: keyof typeof DELETES_STRANDED_KEYS,
): Promise<Text[]> {
  if (answer.kind !== 'data' || !answer.cluster || answer.replication.role !== 'master') return [];
  const version = serverVersionOf(answer.server);
  if (version && !DELETES_STRANDED_KEYS[occasion](version)) return [];
  const stranded = await queryStrandedKeys(await monitor.connectionTo(id));
  if (stranded.kind !== 'found') return [];
  const keyCount = formatCount(stranded.keys);
  return [
    occasion === 'start'
      ? text(
          '{0} has keys in slots that it does not own, and would delete them at its next start (keys: {1}).',
          name,
          keyCount,
        )
      : text(
          '{0} has keys in slots that it does not own, and a failover would delete them (keys: {1}).',
          name,
          keyCount,
        ),
  ];
}
