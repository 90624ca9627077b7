import type { Engine } from '../../core/docker/engine';
import { readFile } from '../../core/docker/files/files';
import { directivesIn, sentinelLines } from '../../core/model/config/directives';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeHandle } from './node-handle';

/** Options of SENTINEL SET that no command reports. */
const UNREPORTED = ['auth-user', 'auth-pass', 'rename-command', 'master-reboot-down-after-period'];

/**
 * The commands that set those options of a monitored master that only the sentinel's file shows. They may contain a
 * password.
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function savedMonitorOptions(
  engine: Engine,
  sentinel: NodeHandle,
  masterName: string,
): Promise<string[][]> {
  const path = parseInfo(String(await sentinel.connection.run(['INFO', 'server']))).get('config_file');
  const file = path ? await readFile(engine, sentinel.containerId, path) : undefined;
  return sentinelLines(directivesIn(file?.toString('utf8') ?? ''))
    .filter(({ setting, name }) => name === masterName && UNREPORTED.includes(setting))
    .map(({ setting, name, values }) => ['SENTINEL', 'SET', name, setting, ...values]);
}
