import { isOwnSetting } from '../../../core/model/config/server-settings';
import { configWord } from '../../../core/model/quoting';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { containerOf } from '../../../core/model/topology';
import { loadedModules } from '../../backup/restore/modules';
import { REWRITE } from '../../failover/failover-plan';
import { applySettings, readSettings } from '../../nodes/server-settings';
import { changedConfig, type NodeConfig, readConfig } from '../../servers/node-config';
import { runningImage } from '../../servers/running-image';
import { LOADED_MS } from '../../servers/temporary-server';
import { OVERRIDDEN, TRIAL_DIR, trialConf, withTrialServer } from '../../servers/trial-server';
import { isDataNode } from './restart-plan';
import type { Rollout } from './rollout';

/** A server refuses to exit while it writes its first append-only file. */
const isLeftOut = (name: string): boolean =>
  isOwnSetting(name) || OVERRIDDEN.includes(name) || name === 'appendonly';

/**
 * Reads the files that nodes would have after CONFIG REWRITE, for a trial. On the nodes, that command would make every
 * CONFIG SET permanent, so a temporary twin with their settings and users runs it.
 * @returns a function that throws Failure, Cancelled, and connection errors
 */
export function liveConfigReader(rollout: Rollout): (node: NodeSnapshot) => Promise<NodeConfig> {
  const { monitor, topology, operation } = rollout;
  const known = new Map<string, string>();
  return async (node) => {
    const engine = await monitor.connect();
    const files = await readConfig(engine, node);
    // A sentinel saves each change by itself.
    if (!isDataNode(node)) return files;
    const connection = await monitor.connectionTo(node.id);
    const settings = await readSettings(connection);
    const modules = (await loadedModules({ name: node.name, connection }))
      .filter(({ load: [path] }) => path !== undefined && !files.conf.includes(path))
      .map(({ load }) => `loadmodule ${load.map(configWord).join(' ')}\n`);
    const image = await runningImage(engine, containerOf(node).id, operation.signal);
    const withModules = { ...files, conf: `${files.conf}\n${modules.join('')}` };
    const config = await changedConfig(engine, topology.spec, node, withModules, {});
    const essence = JSON.stringify([
      image,
      trialConf(config.conf, 0).split('\n').sort(),
      [...(settings.config ?? [])].filter(([name]) => !isLeftOut(name)).sort(),
      [...(settings.users ?? [])].map(([name, rules]) => [name, rules.toSorted()]),
    ]);
    const conf =
      known.get(essence) ??
      (await withTrialServer(monitor, { topology, node, image, config }, operation.signal, async (twin) => {
        await applySettings(twin.connection, settings, isLeftOut);
        await twin.connection.run(REWRITE, LOADED_MS);
        return (await readConfig(engine, node, twin.containerId, TRIAL_DIR)).conf;
      }));
    known.set(essence, conf);
    return { conf, nodesConf: files.nodesConf };
  };
}
