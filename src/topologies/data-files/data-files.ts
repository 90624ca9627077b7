import { posix } from 'node:path';
import type { Engine } from '../../core/docker/engine';
import { execInContainer } from '../../core/docker/exec/exec';
import { Failure } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import type { RedisCommand } from '../nodes/commands';
import { type ConnectedServer, queryInfo, sendAllOrThrow } from '../nodes/keyspace';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { readConfigValues } from '../servers/node-config';
import { RDB_SAVE_TIMEOUT_MS, type ServerToSave, waitUntilNotSaving } from './consistent-save';

const RDB_PREAMBLE_SETTING = 'aof-use-rdb-preamble';

/**
 * Turns the append-only file, if there is one, into a snapshot, which is what the trial has loaded. Otherwise the next
 * server would replay every command since the last rewrite: it exits over one that it does not know, and skips one
 * whose options it does not know.
 * @param pauseCommands commands that keep writes paused, so that no command follows the snapshot
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function compactAppendOnlyFile(
  server: ServerToSave,
  pauseCommands: readonly RedisCommand[],
): Promise<void> {
  const { connection } = server;
  const values = await readConfigValues(connection, ['appendonly', RDB_PREAMBLE_SETTING]);
  if (values.get('appendonly') !== 'yes') return;
  const configSetCommand = (directive: string, value: string): RedisCommand => [
    'CONFIG',
    'SET',
    directive,
    value,
  ];
  const commandInfo = await connection.run(['COMMAND', 'INFO', 'BGREWRITEAOF']);
  // Turning it on also rewrites it. The old files stay until the new one is complete.
  const rewriteCommands =
    Array.isArray(commandInfo) && commandInfo[0]
      ? [['BGREWRITEAOF']]
      : [configSetCommand('appendonly', 'no'), configSetCommand('appendonly', 'yes')];
  await waitUntilNotSaving(server, NEVER_ABORTED);
  await sendAllOrThrow(server, [
    ...pauseCommands,
    ...(values.get(RDB_PREAMBLE_SETTING) === 'no'
      ? [
          configSetCommand(RDB_PREAMBLE_SETTING, 'yes'),
          ...rewriteCommands,
          configSetCommand(RDB_PREAMBLE_SETTING, 'no'),
        ]
      : rewriteCommands),
  ]);
  await waitUntilPersisted(server, 'aof', NEVER_ABORTED, pauseCommands);
}

/** Waits for a rewrite or snapshot that was asked for. @throws Failure, Cancelled, NoRouteError, NoReplyError, ServerError */
export async function waitUntilPersisted(
  server: ConnectedServer,
  file: 'aof' | 'rdb',
  signal: AbortSignal,
  pauseCommands: readonly RedisCommand[] = [],
): Promise<void> {
  const [progressField, statusField] =
    file === 'aof'
      ? ['aof_rewrite_in_progress', 'aof_last_bgrewrite_status']
      : ['rdb_bgsave_in_progress', 'rdb_last_bgsave_status'];
  const poll = async (): Promise<true | ConditionNotMet> => {
    if (pauseCommands.length > 0) await sendAllOrThrow(server, pauseCommands);
    const info = await queryInfo(server, 'persistence');
    if (info.get(progressField) === '1') return new ConditionNotMet(`${progressField}:1`);
    if (info.get(statusField) !== 'ok')
      throw new Failure(text('{0} could not write its data to disk', server.name), {
        why: `${statusField}:${info.get(statusField)}`,
        remedies: ['showLog'],
      });
    return (
      file === 'rdb' ||
      info.get('aof_rewrite_scheduled') !== '1' ||
      new ConditionNotMet('aof_rewrite_scheduled:1')
    );
  };
  await waitUntil(text('{0} writes its data to disk', server.name), poll, {
    signal,
    timeoutMs: RDB_SAVE_TIMEOUT_MS,
  });
}

/** For a replica that is about to stop, and then copies its master anew. @throws Failure, and connection errors */
export async function removeAppendOnlyFile(
  engine: Engine,
  containerId: string,
  { name, connection }: ServerToSave,
): Promise<void> {
  const names = ['appenddirname', 'appendfilename'];
  const values = await readConfigValues(connection, ['dir', ...names]);
  const files = names.flatMap((setting) => values.get(setting) || []);
  const paths = files.map((file) => posix.join(values.get('dir') ?? '', file));
  const { exitCode, stderr } = await execInContainer(engine, containerId, ['rm', '-rf', '--', ...paths]);
  if (exitCode !== 0)
    throw new Failure(text('The append-only file of {0} could not be removed', name), { why: stderr.trim() });
}
