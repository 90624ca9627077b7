import { isNodeSpecificSetting } from '../../../core/model/config/server-settings';
import { quoteConfigArg } from '../../../core/model/quoting';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { requireContainer } from '../../../core/model/topology';
import { readLoadedModules } from '../../backup/restore/modules';
import { CONFIG_REWRITE_COMMAND } from '../../nodes/commands';
import { applyServerSettings, readServerSettings } from '../../nodes/server-settings';
import { isDataNode } from '../../servers/node-change';
import { configAfterChange, type NodeConfigFiles, readNodeConfig } from '../../servers/node-config';
import { readContainerImageName } from '../../servers/running-image';
import { DATA_LOAD_TIMEOUT_MS } from '../../servers/temporary-server';
import {
  isolateConfForTrial,
  TRIAL_DIR,
  TRIAL_OVERRIDDEN_DIRECTIVES,
  withTrialServer,
} from '../../servers/trial-server';
import type { RollingRestartScope } from './rolling-restart-scope';

/** A server refuses to exit while it writes its first append-only file. */
const isExcludedFromTrial = (name: string): boolean =>
  isNodeSpecificSetting(name) || TRIAL_OVERRIDDEN_DIRECTIVES.includes(name) || name === 'appendonly';

/**
 * Reads the files that nodes would have after CONFIG REWRITE, for a trial. On the nodes, that command would make every
 * CONFIG SET permanent, so a temporary twin with their settings and users runs it.
 * @returns a function that throws Failure, Cancelled, and connection errors
 */
export function createLiveConfigReader(
  rollout: RollingRestartScope,
): (node: NodeSnapshot) => Promise<NodeConfigFiles> {
  const { monitor, topology, operation } = rollout;
  const confCache = new Map<string, string>();
  return async (node) => {
    const engine = await monitor.connect();
    const files = await readNodeConfig(engine, node);
    // A sentinel saves each change by itself.
    if (!isDataNode(node)) return files;
    const connection = await monitor.connectionTo(node.id);
    const settings = await readServerSettings(connection);
    const modules = (await readLoadedModules({ name: node.name, connection }))
      .filter(({ loadArgs: [path] }) => path !== undefined && !files.conf.includes(path))
      .map(({ loadArgs }) => `loadmodule ${loadArgs.map(quoteConfigArg).join(' ')}\n`);
    const image = await readContainerImageName(engine, requireContainer(node).id, operation.signal);
    const withModules = { ...files, conf: `${files.conf}\n${modules.join('')}` };
    const config = await configAfterChange(engine, topology.spec, node, withModules, {});
    const cacheKey = JSON.stringify([
      image,
      isolateConfForTrial(config.conf, 0).split('\n').sort(),
      [...(settings.config ?? [])].filter(([name]) => !isExcludedFromTrial(name)).sort(),
      [...(settings.users ?? [])].map(([name, rules]) => [name, rules.toSorted()]),
    ]);
    const conf =
      confCache.get(cacheKey) ??
      (await withTrialServer(
        monitor,
        { topology, node, image, config },
        operation.signal,
        async (trialServer) => {
          await applyServerSettings(trialServer.connection, settings, isExcludedFromTrial);
          await trialServer.connection.run(CONFIG_REWRITE_COMMAND, DATA_LOAD_TIMEOUT_MS);
          return (await readNodeConfig(engine, node, trialServer.containerId, TRIAL_DIR)).conf;
        },
      ));
    confCache.set(cacheKey, conf);
    return { conf, nodesConf: files.nodesConf };
  };
}
