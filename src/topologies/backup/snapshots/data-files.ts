import { posix } from 'node:path';
import type { Engine } from '../../../core/docker/engine';
import { exec } from '../../../core/docker/exec/exec';
import { Failure } from '../../../core/model/failure';
import { NEVER } from '../../../core/model/operation-context';
import { text } from '../../../core/model/text';
import { infoOf, sendAll } from '../../compare-data/keyspace';
import type { RedisCommand } from '../../failover/failover-plan';
import { NotYet, waitUntil } from '../../nodes/wait';
import { reportedValues } from '../../servers/node-config';
import { idle, type SavingMaster, WRITTEN_MS } from './consistent-save';

const PREAMBLE = 'aof-use-rdb-preamble';

/**
 * Turns the append-only file, if there is one, into a snapshot, which is what the trial has loaded. Otherwise the next
 * server would replay every command since the last rewrite: it exits over one that it does not know, and skips one whose
 * options it does not know.
 * @param hold keeps writes paused, so that no command follows the snapshot
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function compactAppendOnlyFile(
  server: SavingMaster,
  hold: readonly RedisCommand[],
): Promise<void> {
  const { name, connection } = server;
  const values = await reportedValues(connection, ['appendonly', PREAMBLE]);
  if (values.get('appendonly') !== 'yes') return;
  const set = (directive: string, value: string): RedisCommand => ['CONFIG', 'SET', directive, value];
  const known = await connection.run(['COMMAND', 'INFO', 'BGREWRITEAOF']);
  // Turning it on also rewrites it. The old files stay until the new one is complete.
  const rewrite =
    Array.isArray(known) && known[0]
      ? [['BGREWRITEAOF']]
      : [set('appendonly', 'no'), set('appendonly', 'yes')];
  await idle(server, NEVER);
  await sendAll(server, [
    ...hold,
    ...(values.get(PREAMBLE) === 'no' ? [set(PREAMBLE, 'yes'), ...rewrite, set(PREAMBLE, 'no')] : rewrite),
  ]);
  const look = async (): Promise<true | NotYet> => {
    if (hold.length > 0) await sendAll(server, hold);
    const info = await infoOf(server, 'persistence');
    const status = info.get('aof_last_bgrewrite_status');
    if (info.get('aof_rewrite_in_progress') === '1') return new NotYet('aof_rewrite_in_progress:1');
    if (status !== 'ok')
      throw new Failure(text('{0} could not write its data to disk', name), {
        why: `aof_last_bgrewrite_status:${status}`,
        remedies: ['showLog'],
      });
    return info.get('aof_rewrite_scheduled') !== '1' || new NotYet('aof_rewrite_scheduled:1');
  };
  await waitUntil(text('{0} writes its data to disk', name), look, { signal: NEVER, timeoutMs: WRITTEN_MS });
}

/** For a replica that is about to stop, and then copies its master anew. @throws Failure, and connection errors */
export async function removeAppendOnlyFile(
  engine: Engine,
  containerId: string,
  { name, connection }: SavingMaster,
): Promise<void> {
  const names = ['appenddirname', 'appendfilename'];
  const values = await reportedValues(connection, ['dir', ...names]);
  const files = names.flatMap((setting) => values.get(setting) || []);
  const paths = files.map((file) => posix.join(values.get('dir') ?? '', file));
  const { exitCode, stderr } = await exec(engine, containerId, ['rm', '-rf', '--', ...paths]);
  if (exitCode !== 0)
    throw new Failure(text('The append-only file of {0} could not be removed', name), { why: stderr.trim() });
}
