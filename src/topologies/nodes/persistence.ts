import { readServerStartup } from '../../core/docker/servers/read-startup';
import { errorMessage } from '../../core/model/failure';
import { parseInfo } from '../../core/model/parse/info';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Persistence } from '../../core/model/spec';
import type { RedisServerAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { timeLimits } from '../../core/time-limits';
import { hasAofWriteError } from './master-data';
import type { NodeInTopology } from './node-handle';

/** The files that a server writes to disk while it runs. */
interface ActivePersistence {
  readonly writesAof: boolean;
  /** Such a server also saves a snapshot when it is stopped. */
  readonly writesRdb: boolean;
}

/**
 * The data that a node will have when it starts again: `aof`, every write, even after a kill; `rdb`, every write only
 * after a clean stop; `none`, possibly nothing. The server and its configuration decide. The spec may be outdated, so
 * it only counts where they do not tell, and without a spec the answer is `none`.
 * @throws Failure, Cancelled
 */
export async function readPersistence(
  monitor: ServerAndContainerAccess,
  { node, topology }: NodeInTopology,
): Promise<Persistence> {
  const specPersistence = topology.spec?.persistence;
  if (!node.container) return specPersistence ?? 'none';
  const { persistence, dataFolderRisk: dataFolder } = await readServerStartup(
    await monitor.connect(),
    node.container.id,
  );
  if (dataFolder === 'tmpfs') return 'none';
  const startupPersistence = persistence ?? specPersistence;
  const activePersistence =
    node.container.state === 'running' ? await readActivePersistence(monitor, node) : undefined;
  return persistenceAfterRestart(
    activePersistence ?? lastKnownPersistence(monitor, node, startupPersistence),
    startupPersistence,
  );
}

/** The persistence that a server had when it last answered. Its file may be outdated, if CONFIG SET turned it off. */
function lastKnownPersistence(
  monitor: ServerAndContainerAccess,
  { container }: NodeSnapshot,
  startupPersistence: Persistence | undefined,
): ActivePersistence | undefined {
  const writesAof = container && monitor.hadAppendOnlyFile(container.id);
  return writesAof === undefined ? undefined : { writesAof, writesRdb: startupPersistence === 'rdb' };
}

/**
 * A server that starts with an append-only file loads nothing else, and otherwise only loads a snapshot. So the file
 * that it writes now is of no use unless it is the one that it will load.
 * @param startupPersistence how the server is configured to start; undefined: unknown
 */
export function persistenceAfterRestart(
  activePersistence: ActivePersistence | undefined,
  startupPersistence: Persistence | undefined,
): Persistence {
  if (!activePersistence) return startupPersistence ?? 'none';
  if (activePersistence.writesAof && (startupPersistence ?? 'aof') === 'aof') return 'aof';
  return activePersistence.writesRdb && startupPersistence !== 'aof' ? 'rdb' : 'none';
}

/** Undefined if the server does not respond, or refuses CONFIG. */
async function readActivePersistence(
  monitor: RedisServerAccess,
  { id, name }: NodeSnapshot,
): Promise<ActivePersistence | undefined> {
  try {
    const connection = await monitor.connectionTo(id);
    const replies = await connection.runAllSettled(
      [...['appendonly', 'save'].map((setting) => ['CONFIG', 'GET', setting]), ['INFO', 'persistence']],
      timeLimits.poll,
    );
    const appendOnly = flatReplyToMap(replies[0])?.get('appendonly');
    const save = flatReplyToMap(replies[1])?.get('save');
    if (appendOnly === undefined || save === undefined) return undefined;
    const isAofFailing = hasAofWriteError(parseInfo(String(replies[2])));
    return { writesAof: appendOnly === 'yes' && !isAofFailing, writesRdb: save !== '' };
  } catch (error) {
    monitor.log.debug(`${name} does not tell how it keeps its data: ${errorMessage(error)}`);
    return undefined;
  }
}
