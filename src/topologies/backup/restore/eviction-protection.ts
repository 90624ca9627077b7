/**
 * Since Redis 8.12, `BLESS SET key NO-EVICT` protects a key from eviction. Snapshots and replication keep that, but a DUMP
 * does not (tests/unit/bless.tcl), so whoever copies keys with RESTORE or MIGRATE has to set it again.
 */

import { errorMessage } from '../../../core/model/failure';
import { parseInfo } from '../../../core/model/parse/info';
import { type Text, text } from '../../../core/model/text';
import type { NodeConnection } from '../../../core/redis/connection';
import { type BytesReply, type RedisCommand, ServerError } from '../../../core/redis/reply';
import { BULK_TIMEOUT_MS, replyItems } from '../../nodes/keyspace';

/** Sends commands to the database and the slots in question. @returns the replies; of the target's, only errors count */
export type SendBatch = (commands: readonly RedisCommand[]) => Promise<(BytesReply | ServerError)[]>;

const NO_EVICT_FLAG = 'NO-EVICT';

/** The key has expired, or was deleted, evicted or moved. */
const KEY_GONE_PATTERN = /no such key|^ASK /;

/** False for servers that lack the feature, so that they are sent none of its commands. */
export async function hasEvictionProtectedKeys(connection: NodeConnection): Promise<boolean> {
  return Number(parseInfo(String(await connection.run(['INFO'], BULK_TIMEOUT_MS))).get('blessed_keys')) > 0;
}

/**
 * Runs `copy`, and gives the copies the protection that their originals had. A key that cannot be protected is still
 * better copied than not.
 * @param onUnprotected called with the error if protection may be lost
 */
export async function copyKeepingEvictionProtection<T>(
  keys: readonly Buffer[],
  { source, target }: { readonly source: SendBatch; readonly target: SendBatch },
  copy: () => Promise<T>,
  onUnprotected: (why: string) => void,
): Promise<T> {
  const reportFirstError = (replies: readonly (BytesReply | ServerError)[]): void => {
    const error = replies.find(
      (reply) => reply instanceof ServerError && !KEY_GONE_PATTERN.test(reply.message),
    );
    if (error instanceof ServerError) onUnprotected(error.message);
  };
  const flags = await source(keys.map((key) => ['BLESS', 'GET', key]));
  reportFirstError(flags);
  const blessed = keys.filter((_, i) => replyItems(flags[i]).map(String).includes(NO_EVICT_FLAG));
  try {
    return await copy();
  } finally {
    // Also after a failure, because some of the keys may have arrived.
    if (blessed.length > 0)
      await target(blessed.map((key) => ['BLESS', 'SET', key, NO_EVICT_FLAG])).then(
        reportFirstError,
        (error: unknown) => onUnprotected(errorMessage(error)),
      );
  }
}

export const lostEvictionProtectionRemark = (serverName: string, why: string): Text =>
  text(
    'Keys that were copied to {0} may no longer be protected from eviction by “BLESS SET key NO-EVICT”: {1}',
    serverName,
    why,
  );
