import { isNodeSpecificSetting } from '../../../core/model/config/server-settings';
import { quoteConfigArg } from '../../../core/model/quoting';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { requireContainer } from '../../../core/model/topology';
import { readLoadedModules } from '../../backup/restore/modules';
import { REWRITE_COMMAND } from '../../nodes/commands';
import { applySettings, readSettings } from '../../nodes/server-settings';
import { isDataNode } from '../../servers/node-change';
import { configAfterChange, type NodeConfig, readNodeConfig } from '../../servers/node-config';
import { runningImage } from '../../servers/running-image';
import { DATA_LOAD_TIMEOUT_MS } from '../../servers/temporary-server';
import {
  TRIAL_DIR,
  TRIAL_OVERRIDDEN_DIRECTIVES,
  trialConf,
  withTrialServer,
} from '../../servers/trial-server';
import type { Rollout } from './rollout';

/** A server refuses to exit while it writes its first append-only file. */
const isLeftOut = (name: string): boolean =>
  isNodeSpecificSetting(name) || TRIAL_OVERRIDDEN_DIRECTIVES.includes(name) || name === 'appendonly';

/**
 * Reads the files that nodes would have after CONFIG REWRITE, for a trial. On the nodes, that command would make every
 * CONFIG SET permanent, so a temporary twin with their settings and users runs it.
 * @returns a function that throws Failure, Cancelled, and connection errors
 */
export function liveConfigReader(rollout: Rollout): (node: NodeSnapshot) => Promise<NodeConfig> {
  const { monitor, topology, operation } = rollout;
  const confCache = new Map<string, string>();
  return async (node) => {
    const engine = await monitor.connect();
    const files = await readNodeConfig(engine, node);
    // A sentinel saves each change by itself.
    if (!isDataNode(node)) return files;
    const connection = await monitor.connectionTo(node.id);
    const settings = await readSettings(connection);
    const modules = (await readLoadedModules({ name: node.name, connection }))
      .filter(({ loadArgs: [path] }) => path !== undefined && !files.conf.includes(path))
      .map(({ loadArgs }) => `loadmodule ${loadArgs.map(quoteConfigArg).join(' ')}\n`);
    const image = await runningImage(engine, requireContainer(node).id, operation.signal);
    const withModules = { ...files, conf: `${files.conf}\n${modules.join('')}` };
    const config = await configAfterChange(engine, topology.spec, node, withModules, {});
    const cacheKey = JSON.stringify([
      image,
      trialConf(config.conf, 0).split('\n').sort(),
      [...(settings.config ?? [])].filter(([name]) => !isLeftOut(name)).sort(),
      [...(settings.users ?? [])].map(([name, rules]) => [name, rules.toSorted()]),
    ]);
    const conf =
      confCache.get(cacheKey) ??
      (await withTrialServer(monitor, { topology, node, image, config }, operation.signal, async (twin) => {
        await applySettings(twin.connection, settings, isLeftOut);
        await twin.connection.run(REWRITE_COMMAND, DATA_LOAD_TIMEOUT_MS);
        return (await readNodeConfig(engine, node, twin.containerId, TRIAL_DIR)).conf;
      }));
    confCache.set(cacheKey, conf);
    return { conf, nodesConf: files.nodesConf };
  };
}
