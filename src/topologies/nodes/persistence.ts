import { errorMessage } from '../../core/model/failure';
import { parseInfo } from '../../core/model/parse/info';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Persistence } from '../../core/model/spec';
import type { NodeControl, ServerAccess } from '../../core/monitor/roles';
import { readStartup } from '../../core/startup/read-startup';
import { timeLimits } from '../../core/time-limits';
import { failsToAppend } from '../start-stop/master-data';
import type { Server } from './node-handle';

/** What a server writes to disk while it runs. */
interface Written {
  readonly appendOnlyFile: boolean;
  /** It saves a snapshot when it is stopped, too. */
  readonly snapshots: boolean;
}

/**
 * What a data node will have when it starts again: `aof`, every write, even after a kill; `rdb`, every write only after
 * a clean stop; `none`, possibly nothing. The server and its configuration decide. What it was created with may have
 * changed since, so that only counts where they do not tell, and without it the answer is `none`.
 * @throws Failure, Cancelled
 */
export async function persistenceOf(monitor: NodeControl, { node, topology }: Server): Promise<Persistence> {
  const created = topology.spec?.persistence;
  if (!node.container) return created ?? 'none';
  const { persistence, dataFolder } = await readStartup(await monitor.connect(), node.container.id);
  if (dataFolder === 'tmpfs') return 'none';
  const atStart = persistence ?? created;
  const now = node.container.state === 'running' ? await writtenNow(monitor, node) : undefined;
  return afterRestart(now ?? writtenLast(monitor, node, atStart), atStart);
}

/** What a server wrote when it last answered. Its file may be outdated, if CONFIG SET turned it off. */
function writtenLast(
  monitor: NodeControl,
  { container }: NodeSnapshot,
  atStart: Persistence | undefined,
): Written | undefined {
  const appendOnlyFile = container && monitor.hadAppendOnlyFile(container.id);
  return appendOnlyFile === undefined ? undefined : { appendOnlyFile, snapshots: atStart === 'rdb' };
}

/**
 * A server that starts with an append-only file loads nothing else, and otherwise only loads a snapshot. So what it
 * writes now is of no use if it is not what it will load.
 * @param atStart how it is configured to start; undefined: unknown
 */
export function afterRestart(now: Written | undefined, atStart: Persistence | undefined): Persistence {
  if (!now) return atStart ?? 'none';
  if (now.appendOnlyFile && (atStart ?? 'aof') === 'aof') return 'aof';
  return now.snapshots && atStart !== 'aof' ? 'rdb' : 'none';
}

/** Undefined if the server does not respond, or refuses CONFIG. */
async function writtenNow(monitor: ServerAccess, { id, name }: NodeSnapshot): Promise<Written | undefined> {
  try {
    const connection = await monitor.connectionTo(id);
    const replies = await connection.batch(
      [...['appendonly', 'save'].map((setting) => ['CONFIG', 'GET', setting]), ['INFO', 'persistence']],
      timeLimits.poll,
    );
    const appendOnly = fieldsOf(replies[0])?.get('appendonly');
    const save = fieldsOf(replies[1])?.get('save');
    if (appendOnly === undefined || save === undefined) return undefined;
    const isFailing = failsToAppend(parseInfo(String(replies[2])));
    return { appendOnlyFile: appendOnly === 'yes' && !isFailing, snapshots: save !== '' };
  } catch (error) {
    monitor.log.debug(`${name} does not tell how it keeps its data: ${errorMessage(error)}`);
    return undefined;
  }
}
