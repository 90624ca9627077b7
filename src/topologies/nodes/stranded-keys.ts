import { formatCount } from '../../core/model/format';
import { atLeast, type ServerVersion, versionOf } from '../../core/model/images/server-version';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { askStrandedKeys } from '../../core/redis/queries/query-stranded-keys';

/** Which servers delete the keys of other masters' slots: when a master starts, and when a replica becomes one. */
export const DELETES_STRANDED_KEYS = {
  start: (version: ServerVersion): boolean => atLeast(version, 8, version.product === 'valkey' ? 0 : 4),
  failover: (version: ServerVersion): boolean => version.product === 'valkey' && atLeast(version, 9, 0),
};

/** What a cluster master would lose of the keys in slots that it does not own. @throws Failure, NoRoute, NoReply */
export async function lossOfStrandedKeys(
  monitor: ServerAccess,
  { id, name, answer }: NodeSnapshot,
  at: keyof typeof DELETES_STRANDED_KEYS,
): Promise<Text[]> {
  if (answer.kind !== 'data' || !answer.cluster || answer.replication.role !== 'master') return [];
  const version = versionOf(answer.server);
  if (version && !DELETES_STRANDED_KEYS[at](version)) return [];
  const stranded = await askStrandedKeys(await monitor.connectionTo(id));
  if (stranded.kind !== 'found') return [];
  const keys = formatCount(stranded.keys);
  return [
    at === 'start'
      ? text(
          '{0} has keys in slots that it does not own, and would delete them at its next start (keys: {1}).',
          name,
          keys,
        )
      : text(
          '{0} has keys in slots that it does not own, and a failover would delete them (keys: {1}).',
          name,
          keys,
        ),
  ];
}
