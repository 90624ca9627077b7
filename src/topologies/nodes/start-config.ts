import { posix } from 'node:path';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readRegularFile } from '../../core/docker/files/files';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { editContainerFile } from '../../core/docker/servers/start-server';
import { type ConfigSetting, withConfigSetting } from '../../core/model/config/edit';
import {
  type ConfigSaveObstacle,
  findConfigSaveObstacle,
  type ServerStartConfig,
} from '../../core/model/config/saving';
import { Failure } from '../../core/model/failure';
import { parseInfo } from '../../core/model/parse/info';
import type { ContainerNode, TopologySnapshot } from '../../core/model/snapshot';
import { hasContainer, observedRole } from '../../core/model/topology';
import { isWithinPath } from '../../core/model/util/is-within-path';
import type {
  EngineAccess,
  RedisServerAccess,
  ServerAndContainerAccess,
} from '../../core/monitor/monitor-interfaces';
import { OFFICIAL_ENTRY_POINT } from '../../core/startup/images';
import { awaitAllThenThrow } from './wait';

export interface NodeStartConfig extends ServerStartConfig {
  readonly containerId: string;
}

/** How each node is configured when it starts, by node id. @throws Failure, and connection errors */
export async function readStartConfigs(
  monitor: ServerAndContainerAccess,
  { nodes }: TopologySnapshot,
): Promise<Map<string, NodeStartConfig>> {
  const reachableNodes = nodes
    .filter(hasContainer)
    .filter(({ container }) => !container.isMachineUnreachable);
  const results = await awaitAllThenThrow(reachableNodes.map((node) => readStartConfig(monitor, node)));
  return new Map(
    results.map(({ id, fileLocation, start }) => [
      id,
      {
        ...start,
        isSharedWithOtherNode: results.some(
          (other) => other.id !== id && other.fileLocation === fileLocation,
        ),
      },
    ]),
  );
}

async function readStartConfig(
  monitor: ServerAndContainerAccess,
  node: ContainerNode,
): Promise<{ id: string; fileLocation: string; start: Omit<NodeStartConfig, 'isSharedWithOtherNode'> }> {
  const engine = await monitor.connect();
  const containerId = node.container.id;
  const { Path, Args, Mounts, HostConfig } = await inspectContainer(engine, containerId);
  const {
    configFile,
    configSource: source,
    isConfiguredByScript,
  } = await readServerStartup(engine, containerId);
  const path = (observedRole(node) ? await readConfigFilePath(monitor, node.id) : configFile) ?? '';
  const file = path ? await readRegularFile(engine, containerId, path) : undefined;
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
      commandLineConfig: source.optionsAsConfigLines,
      isWritable: isReplaceable && ((file?.mode ?? 0) & 0o222) !== 0,
      mayBeWrittenByScript:
        isConfiguredByScript || (hasEntryPoint && (await entryPointMayWrite(engine, containerId, path))),
    },
  };
}

async function readConfigFilePath(monitor: RedisServerAccess, nodeId: string): Promise<string | undefined> {
  const info = await (await monitor.connectionTo(nodeId)).run(['INFO', 'server']);
  const path = parseInfo(String(info)).get('config_file');
  return path && posix.normalize(path);
}

/** An image that is built on an official one may have replaced its entry point by one that mentions the file. */
async function entryPointMayWrite(engine: Engine, containerId: string, path: string): Promise<boolean> {
  if (path === '') return false;
  const script = await readRegularFile(engine, containerId, OFFICIAL_ENTRY_POINT);
  const code = script?.content.toString('utf8').replace(/^[ \t]*#.*$/gm, '');
  return code?.includes(posix.basename(path)) ?? true;
}

/**
 * Changes single lines of a user's configuration file. CONFIG REWRITE would also add the secrets of the server's
 * command, and the modules of its image, with which it does not start again.
 * @returns why a restart may undo the changes; undefined if it keeps them
 */
export async function saveSettingsToConfigFile(
  monitor: EngineAccess,
  startConfig: NodeStartConfig,
  changes: readonly ConfigSetting[],
): Promise<ConfigSaveObstacle | undefined> {
  const obstacle = findConfigSaveObstacle(startConfig, changes);
  const { containerId, path, isWritable, isSharedWithOtherNode } = startConfig;
  if (path === undefined || !isWritable || isSharedWithOtherNode || obstacle === 'overridden')
    return obstacle;
  try {
    const edit = (conf: string): string => changes.reduce(withConfigSetting, conf);
    await editContainerFile(await monitor.connect(), containerId, path, edit, undefined);
    return obstacle;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    monitor.log.warn(error.message);
    return 'readOnly';
  }
}
