import { posix } from 'node:path';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readPlainFile } from '../../core/docker/files/files';
import { readStartup } from '../../core/docker/servers/read-startup';
import { editContainerFile } from '../../core/docker/servers/start-server';
import { type ConfigSetting, withSetting } from '../../core/model/config/edit';
import { findSaveObstacle, type SaveObstacle, type StartConfig } from '../../core/model/config/saving';
import { Failure } from '../../core/model/failure';
import { parseInfo } from '../../core/model/parse/info';
import type { ContainerNode, TopologySnapshot } from '../../core/model/snapshot';
import { hasContainer, observedRole } from '../../core/model/topology';
import { isWithinPath } from '../../core/model/util/is-within-path';
import type { EngineAccess, NodeControl, ServerAccess } from '../../core/monitor/roles';
import { OFFICIAL_ENTRY_POINT } from '../../core/startup/images';
import { settleAll } from './wait';

export interface NodeStartConfig extends StartConfig {
  readonly containerId: string;
}

/** How each node is configured when it starts, by node id. @throws Failure, and connection errors */
export async function readStartConfigs(
  monitor: NodeControl,
  { nodes }: TopologySnapshot,
): Promise<Map<string, NodeStartConfig>> {
  const reachable = nodes.filter(hasContainer).filter(({ container }) => !container.machineIsAway);
  const results = await settleAll(reachable.map((node) => readStartConfig(monitor, node)));
  return new Map(
    results.map(({ id, fileLocation, start }) => [
      id,
      { ...start, isShared: results.some((other) => other.id !== id && other.fileLocation === fileLocation) },
    ]),
  );
}

async function readStartConfig(
  monitor: NodeControl,
  node: ContainerNode,
): Promise<{ id: string; fileLocation: string; start: Omit<NodeStartConfig, 'isShared'> }> {
  const engine = await monitor.connect();
  const containerId = node.container.id;
  const { Path, Args, Mounts, HostConfig } = await inspectContainer(engine, containerId);
  const { configFile, source, isScripted } = await readStartup(engine, containerId);
  const path = (observedRole(node) ? await readConfigFilePath(monitor, node.id) : configFile) ?? '';
  const file = path ? await readPlainFile(engine, containerId, path) : undefined;
  const [mount] = Mounts.filter(({ Destination }) => isWithinPath(path, Destination)).sort(
    (a, b) => b.Destination.length - a.Destination.length,
  );
  const isReplaceable = mount ? mount.RW && mount.Destination !== path : !HostConfig.ReadonlyRootfs;
  const hasEntryPoint = [Path, ...Args].some((arg) => arg.endsWith(posix.basename(OFFICIAL_ENTRY_POINT)));
  return {
    id: node.id,
    fileLocation: mount
      ? (mount.Name ?? mount.Source) + path.slice(mount.Destination.length)
      : containerId + path,
    start: {
      containerId,
      path: path || undefined,
      content: file?.content.toString('utf8') ?? '',
      options: source.options,
      isWritable: isReplaceable && ((file?.mode ?? 0) & 0o222) !== 0,
      isScripted: isScripted || (hasEntryPoint && (await entryPointMayWrite(engine, containerId, path))),
    },
  };
}

async function readConfigFilePath(monitor: ServerAccess, nodeId: string): Promise<string | undefined> {
  const info = await (await monitor.connectionTo(nodeId)).run(['INFO', 'server']);
  const path = parseInfo(String(info)).get('config_file');
  return path && posix.normalize(path);
}

/** An image that is built on an official one may have replaced its entry point by one that mentions the file. */
async function entryPointMayWrite(engine: Engine, containerId: string, path: string): Promise<boolean> {
  if (path === '') return false;
  const script = await readPlainFile(engine, containerId, OFFICIAL_ENTRY_POINT);
  const code = script?.content.toString('utf8').replace(/^[ \t]*#.*$/gm, '');
  return code?.includes(posix.basename(path)) ?? true;
}

/**
 * Changes single lines of a user's configuration file. CONFIG REWRITE would also add the secrets of the server's
 * command, and the modules of its image, with which it does not start again.
 * @returns why a restart may undo the changes; undefined if it keeps them
 */
export async function saveSettings(
  monitor: EngineAccess,
  startConfig: NodeStartConfig,
  changes: readonly ConfigSetting[],
): Promise<SaveObstacle | undefined> {
  const obstacle = findSaveObstacle(startConfig, changes);
  const { containerId, path, isWritable, isShared } = startConfig;
  if (path === undefined || !isWritable || isShared || obstacle === 'overridden') return obstacle;
  try {
    const edit = (conf: string): string => changes.reduce(withSetting, conf);
    await editContainerFile(await monitor.connect(), containerId, path, edit, undefined);
    return obstacle;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    monitor.log.warn(error.message);
    return 'readOnly';
  }
}
