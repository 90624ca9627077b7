import { exec } from '../../core/docker/exec/exec';
import { errorMessage, Failure } from '../../core/model/failure';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { ServerError } from '../../core/redis/reply';
import { cliCommand } from '../nodes/cli-command';

/** A sentinel trusts a reply for only two or three periods, so this must not be shorter than its timer's tick. ms */
const SHORT_MS = 100;

/** Runs in the sentinel's container, so it sets the period back even if this process dies or stands still. */
const SCRIPT = `exec >/dev/null 2>&1
"$@" SENTINEL DEBUG INFO-PERIOD ${SHORT_MS}; sleep 0.2; "$@" SENTINEL DEBUG INFO-PERIOD "$0"`;

/**
 * Makes a sentinel that was created here ask its master for replicas now, instead of within 10 s. Only the period decides
 * when it asks (sentinel.c, sentinelSendPeriodicCommands): a new connection does not, and SENTINEL RESET makes it forget
 * the other sentinels. Before Redis 7 the period is fixed, and this does nothing.
 * @throws NoRoute, NoReply, ServerError
 */
export async function hurrySentinel(monitor: NodeControl, sentinel: NodeSnapshot): Promise<void> {
  const connection = await monitor.connectionTo(sentinel.id);
  const [periods] = await connection.batch([['SENTINEL', 'DEBUG']]);
  const usual = periods instanceof ServerError ? undefined : fieldsOf(periods)?.get('INFO-PERIOD');
  // The script of a process that was just killed may not have ended yet.
  if (usual === undefined || Number(usual) <= SHORT_MS) return;
  const command = ['sh', '-c', SCRIPT, usual, ...cliCommand(sentinel, false)];
  await exec(await monitor.connect(), containerOf(sentinel).id, command).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    monitor.log.warn(`${sentinel.name} looks for replicas at its usual time: ${errorMessage(error)}`);
  });
  // In case the script was cut short.
  await connection.run(['SENTINEL', 'DEBUG', 'INFO-PERIOD', usual]);
}
