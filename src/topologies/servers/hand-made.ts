import { directivesIn, lastOf } from '../../core/model/config/directives';
import {
  differingSettings,
  isOwnSetting,
  type ServerSettings,
} from '../../core/model/config/server-settings';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { containerOf } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { redisConf } from '../create/server-config';
import { readSettings } from '../nodes/server-settings';
import { serverStartOf, serverVersionOf } from './inspect-image';
import { asBytes } from './node-config';
import { runningImage } from './running-image';
import { withTrialServer } from './trial-server';

/**
 * The settings and users that a data node would have if nobody had changed it by hand. A temporary server tells, since
 * the defaults depend on the version.
 * @param options `withLogLevel` replaces the log level with which a temporary server starts
 * @throws Failure, Cancelled, and connection errors
 */
export async function describedSettings(
  monitor: NodeControl,
  topology: TopologySnapshot,
  spec: Spec,
  node: NodeSnapshot,
  signal: AbortSignal,
  { withLogLevel = false } = {},
): Promise<ServerSettings> {
  const engine = await monitor.connect();
  const image = await runningImage(engine, containerOf(node).id, signal);
  const secrets = await monitor.credentials.secretsOf(topology.id);
  const timeout = spec.shape === 'cluster' ? spec.nodeTimeoutMs : undefined;
  const conf =
    redisConf(spec, node.port, secrets, await serverVersionOf(engine, image, signal), timeout) +
    (await serverStartOf(engine, image, signal)).moduleConf;
  const trial = { topology, node, image, config: { conf: asBytes(conf) } };
  return withTrialServer(monitor, trial, signal, async ({ connection }) => {
    const [level] = lastOf('loglevel', directivesIn(conf)) ?? [];
    if (withLogLevel && level) await connection.run(['CONFIG', 'SET', 'loglevel', level]);
    return readSettings(connection);
  });
}

/** The names of the settings that were changed by hand. @param described see {@link describedSettings} */
export const handMadeSettings = (running: ServerSettings, described: ServerSettings): string[] =>
  differingSettings(running, described).filter((name) => !isOwnSetting(name));
