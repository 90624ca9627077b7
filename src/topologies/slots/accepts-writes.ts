import { Failure } from '../../core/model/failure';
import type { MigrationMethod } from '../../core/model/slots/migration-progress';
import { type Text, text } from '../../core/model/text';
import { type RedisCommand, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { poll } from '../../core/wait';
import { rethrowAsFailure } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import type { SlotMoveWithKeyCounts } from './count-keys';
import type { MigrationNode, MigrationNodePool } from './migration-node';

/** A replica that has just connected counts once it has acknowledged, which it does every second. */
const REPLICA_ACK_TIMEOUT_MS = 2500;

/** The advice for each error with which a server rejects writes. */
const ADVICE_BY_ERROR_CODE: Readonly<Record<string, () => Text>> = {
  NOREPLICAS: () => text('Start or add a replica of this master, or lower its min-replicas-to-write.'),
  MISCONF: () => text('Check that its data folder exists, is writable and has free space.'),
  OOM: () => text('Raise the memory limit, delete keys, or move fewer slots.'),
  READONLY: () => text('It has become a replica. Try again with the current master.'),
  NOPERM: () => text('Give the user that Topology Lab logs in with the ACL permission +@write.'),
};

/**
 * From version 7 on, a script that has this first line is rejected whenever a write would be (script.c,
 * scriptPrepareForRun), so nothing has to be written to find out.
 */
const writeProbeScript = (flags: string): string => `#!lua${flags}
if #ARGV > 0 and not redis.acl_check_cmd(unpack(ARGV)) then
  return redis.error_reply('NOPERM this user may not run ' .. ARGV[1])
end`;

/**
 * Why a master rejects writes; undefined if it shows no sign of that.
 * @param side a source only deletes keys, which it also does when it is full
 * @param command a command that the ACL must allow
 * @throws Failure if the master does not respond
 */
export async function probeWriteRefusal(
  { name, controlConnection }: MigrationNode,
  side: 'source' | 'target',
  command: RedisCommand = [],
): Promise<ServerError | undefined> {
  const script = writeProbeScript(side === 'source' ? ' flags=allow-oom' : '');
  const [pong, info, scriptReply] = await controlConnection
    .runAllSettledAsBytes(
      [['PING'], ['INFO', 'replication'], ['EVAL', script, '0', ...command]],
      timeLimits.stalledReply,
    )
    .catch(rethrowAsFailure(text('{0} does not respond to writes', name)));
  const refusal = [pong, scriptReply].find(
    (reply): reply is ServerError =>
      reply instanceof ServerError &&
      reply.code in ADVICE_BY_ERROR_CODE &&
      !/'(eval|ping)'/.test(reply.message),
  );
  // Without scripts, this is all that can be known.
  if (!refusal && /^min_slaves_good_slaves:0\s/m.test(String(info)))
    return new ServerError('NOREPLICAS Not enough good replicas to write.');
  return refusal;
}

/**
 * Checks that the targets of keys accept writes. To send keys one by one, their sources have to as well.
 * @throws Failure with the server's reason
 */
export async function assertMigrationNodesWritable(
  nodes: Pick<MigrationNodePool, 'nodeById'>,
  moves: readonly SlotMoveWithKeyCounts[],
  method: MigrationMethod,
): Promise<void> {
  await awaitAllThenThrow(
    moves.map(async ({ from, to, slots }) => {
      const slotWithKeys = slots.find(({ keyCount: keys }) => keys > 0);
      if (!slotWithKeys) return;
      const source = nodes.nodeById(from);
      const target = nodes.nodeById(to);
      const targetRejectsMessage = text('{0} rejects writes, so no keys can be moved to it', target.name);
      if (method === 'atomic') return assertWritable(target, 'target', [], targetRejectsMessage);
      // The ACL may depend on the key.
      const [keysReply] = await source.controlConnection.runAllSettledAsBytes(
        [['CLUSTER', 'GETKEYSINSLOT', String(slotWithKeys.slot), '1']],
        timeLimits.stalledReply,
      );
      const key = [keysReply].flat().find(Buffer.isBuffer);
      await assertWritable(
        target,
        'target',
        key ? ['RESTORE-ASKING', key, '0', ''] : [],
        targetRejectsMessage,
      );
      const sourceRejectsMessage = text(
        '{0} rejects writes, so no keys can be moved away from it',
        source.name,
      );
      await assertWritable(
        source,
        'source',
        key ? ['MIGRATE', '', '0', key, '0', '0'] : [],
        sourceRejectsMessage,
      );
    }),
  );
}

async function assertWritable(
  node: MigrationNode,
  side: 'source' | 'target',
  command: RedisCommand,
  what: Text,
): Promise<void> {
  const pollOptions = { timeoutMs: REPLICA_ACK_TIMEOUT_MS, intervalMs: 100 };
  const refusal = await poll(
    () => probeWriteRefusal(node, side, command),
    (error) => error?.code !== 'NOREPLICAS',
    pollOptions,
  );
  if (!refusal) return;
  throw new Failure(what, {
    why: refusal.message,
    next: ADVICE_BY_ERROR_CODE[refusal.code]?.(),
    remedies: ['retry', 'openDashboard'],
  });
}
