import { formatCount } from '../../core/model/format';
import { serverLacks } from '../../core/model/images/server-capabilities';
import { serverVersionOf } from '../../core/model/images/server-version';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { queryStrandedKeys } from '../../core/redis/queries/query-stranded-keys';

/**
 * Describes the keys that a cluster master would lose in slots that it does not own.
 * @throws Failure, NoRouteError, NoReplyError
 */
export async function describeUnownedSlotKeyLoss(
  monitor: RedisServerAccess,
  { id, name, pollResult }: NodeSnapshot,
  occasion: 'start' | 'failover',
): Promise<Text[]> {
  if (pollResult.kind !== 'data' || !pollResult.cluster || pollResult.replication.role !== 'master')
    return [];
  const deletionFeature =
    occasion === 'start' ? 'deletesStrandedKeysOnStart' : 'deletesStrandedKeysOnFailover';
  if (serverLacks(serverVersionOf(pollResult.server), deletionFeature)) return [];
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
