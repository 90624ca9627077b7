import { lastDirectiveArgs, parseDirectives } from '../../core/model/config/directives';
import {
  differingSettingNames,
  isNodeSpecificSetting,
  type ServerSettings,
} from '../../core/model/config/server-settings';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { requireContainer } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readServerSettings } from '../nodes/server-settings';
import { dataNodeConf } from '../server-config/server-config';
import { readImageStartOptions, readServerVersion } from './inspect-image';
import { utf8AsLatin1 } from './node-config';
import { readContainerImageName } from './running-image';
import { withTrialServer } from './trial-server';

/**
 * The settings and users that a data node would have if nobody had changed it by hand. They are read from a temporary
 * server, since the defaults depend on the version.
 * @param options `withLogLevel` replaces the log level with which a temporary server starts
 * @throws Failure, Cancelled, and connection errors
 */
export async function readSettingsOfFreshServer(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  spec: Spec,
  node: NodeSnapshot,
  signal: AbortSignal,
  { withLogLevel = false } = {},
): Promise<ServerSettings> {
  const engine = await monitor.connect();
  const image = await readContainerImageName(engine, requireContainer(node).id, signal);
  const secrets = await monitor.credentials.secretsOf(topology.id);
  const nodeTimeoutMs = spec.shape === 'cluster' ? spec.nodeTimeoutMs : undefined;
  const conf =
    dataNodeConf(spec, node.port, secrets, await readServerVersion(engine, image, signal), nodeTimeoutMs) +
    (await readImageStartOptions(engine, image, signal)).moduleConf;
  const trial = { topology, node, image, config: { conf: utf8AsLatin1(conf) } };
  return withTrialServer(monitor, trial, signal, async ({ connection }) => {
    const [level] = lastDirectiveArgs('loglevel', parseDirectives(conf)) ?? [];
    if (withLogLevel && level) await connection.run(['CONFIG', 'SET', 'loglevel', level]);
    return readServerSettings(connection);
  });
}

/** The names of the settings that were changed by hand. @param baseline see {@link readSettingsOfFreshServer} */
export const manuallyChangedSettings = (running: ServerSettings, baseline: ServerSettings): string[] =>
  differingSettingNames(running, baseline).filter((name) => !isNodeSpecificSetting(name));
