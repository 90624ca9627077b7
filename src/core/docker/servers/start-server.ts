import { posix } from 'node:path';
import type Dockerode from 'dockerode';
import {
  handlesDuplicateModules,
  modulePathsIn,
  parseScriptedServerCommand,
  withoutBundledModules,
} from '../../model/config/bundled-modules';
import { DATA_CONF_PATH } from '../../model/config/node-paths';
import { withMastersShardIds } from '../../model/config/shard-ids';
import { Failure } from '../../model/failure';
import type { BundledModules } from '../../model/observed/evidence/engine';
import { sharesNetworkNamespace } from '../../model/spec';
import { getOrCreate } from '../../model/util/collections';
import { readNodeLabels } from '../../stored/labels';
import { withUpgradedDefaultUser } from '../../stored/node-files';
import { inspectContainer, startContainer } from '../containers/containers';
import { withAdviceForFixedPorts } from '../containers/port-holders';
import type { Engine } from '../engine';
import { isEngineErrorResponse, isNotFoundError } from '../engine-errors';
import { replaceContainerFile } from '../files/file-owners';
import { readRegularFile } from '../files/files';
import { connectNetwork, readAttachedNetworks } from '../networks/networks';
import { requireNetworkHolder } from '../networks/shared-network';

/** Where our cluster nodes keep this file, and by default those of the official images. */
const NODES_CONF = '/data/nodes.conf';

/**
 * Starts a server's container, which may have run before. Modules that its entry point loads are first removed from its
 * configuration file, because the server exits if a module is loaded twice (redis/redis#14178); CONFIG REWRITE writes
 * them there. Shard ids that would keep a cluster node from starting are corrected, and so is a default
 * user that would keep it from loading its data. No error if it is already running.
 * If it is a node that shares a network, the holder of that network is started first.
 * @throws Failure, Cancelled
 */
export async function startServerContainer(engine: Engine, id: string, signal?: AbortSignal): Promise<void> {
  const container = await inspectContainer(engine, id, signal);
  const modules = container.State.Running ? undefined : await readBundledModules(engine, container, signal);
  if (modules)
    await editContainerFile(
      engine,
      id,
      modules.configFile,
      (conf) => withoutBundledModules(conf, modules.modulePaths),
      signal,
    );
  const node = readNodeLabels(container.Config.Labels ?? {});
  // A new container of ours may have the volume of an earlier one.
  if (container.State.Status === 'exited' || (node?.shape === 'cluster' && !container.State.Running))
    await editContainerFile(engine, id, NODES_CONF, withMastersShardIds, signal);
  if (node?.spec?.auth === 'users' && node.role !== 'sentinel' && !container.State.Running)
    await editContainerFile(engine, id, DATA_CONF_PATH, withUpgradedDefaultUser, signal);
  if (
    node &&
    sharesNetworkNamespace(node.spec) &&
    container.HostConfig.NetworkMode?.startsWith('container:')
  ) {
    const { facts: holder } = await requireNetworkHolder(engine, node, signal);
    if (holder.state !== 'paused') await startNetworkHolder(engine, holder.id);
  }
  await startExistingContainer(engine, container, signal);
}

/** By container id. An engine may reply "already started" to a second request before the container is running. */
const startingHolders = new Map<string, Promise<void>>();

/** Nodes that start together share one request. */
function startNetworkHolder(engine: Engine, id: string): Promise<void> {
  return getOrCreate(startingHolders, id, () =>
    inspectContainer(engine, id)
      .then((holder) => startExistingContainer(engine, holder))
      .finally(() => startingHolders.delete(id)),
  );
}

/** After a failed start, Docker 29 forgets a container's networks, and the next start succeeds without any (moby/moby#51758). */
async function restoreNetworks(
  engine: Engine,
  { Id, NetworkSettings }: Dockerode.ContainerInspectInfo,
): Promise<void> {
  const stillAttached = await readAttachedNetworks(engine, Id);
  for (const [name, { IPAMConfig, Aliases }] of Object.entries(NetworkSettings.Networks ?? {}))
    if (!stillAttached.has(name))
      await connectNetwork(engine, Id, name, {
        address: IPAMConfig?.IPv4Address || undefined,
        aliases: Aliases ?? [],
      });
}

async function startExistingContainer(
  engine: Engine,
  container: Dockerode.ContainerInspectInfo,
  signal?: AbortSignal,
): Promise<void> {
  await startContainer(engine, container.Id, signal).catch(async (error: unknown) => {
    if (isEngineErrorResponse(error) && !isNotFoundError(error)) await restoreNetworks(engine, container);
    throw error instanceof Failure ? withAdviceForFixedPorts(error) : error;
  });
}

/** Changes a file, if it exists. @throws Failure, Cancelled */
export async function editContainerFile(
  engine: Engine,
  id: string,
  path: string,
  edit: (content: string) => string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const file = await readRegularFile(engine, id, path, signal);
  // Latin-1 preserves every byte: a password may not be valid text.
  const content = file?.content.toString('latin1') ?? '';
  const edited = edit(content);
  if (!file || edited === content) return;
  await replaceContainerFile(engine, id, path, file, Buffer.from(edited, 'latin1'), signal);
}

/** Matches the line in which a script hands over to another one. */
const EXEC_NEXT_SCRIPT = /\bexec\s+([\w./-]+\.sh)\s+"\$@"/;

/** The engine's default search path if the image does not set one. */
const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/**
 * The modules that a container's entry point loads, as read from its scripts. Undefined if the configuration file
 * cannot load any of them a second time. The container need not be running.
 * @throws Failure, Cancelled
 */
export async function readBundledModules(
  engine: Engine,
  container: Dockerode.ContainerInspectInfo,
  signal?: AbortSignal,
): Promise<BundledModules | undefined> {
  const start = parseScriptedServerCommand([container.Path, ...container.Args]);
  if (!start || start.scripts.some(handlesDuplicateModules)) return undefined;
  const scripts = await readContainerScripts(engine, container, start.scripts, signal);
  const modulePaths = scripts.some(handlesDuplicateModules) ? [] : scripts.flatMap(modulePathsIn);
  const configFile = posix.resolve(container.Config.WorkingDir || '/', start.configFile);
  return modulePaths.length === 0 ? undefined : { modulePaths, configFile };
}

/**
 * The content of the scripts among some words of a command, and of those that they hand over to. The container need not
 * be running.
 * @throws Failure, Cancelled
 */
export async function readContainerScripts(
  engine: Engine,
  { Id, Config }: Dockerode.ContainerInspectInfo,
  args: readonly string[],
  signal?: AbortSignal,
): Promise<string[]> {
  const folder = Config.WorkingDir || '/';
  const searchPath = (/^PATH=(.*)$/m.exec((Config.Env ?? []).join('\n'))?.[1] ?? DEFAULT_PATH).split(':');
  const scripts: string[] = [];
  const names = new Set(args.filter((word) => word.endsWith('.sh')));
  for (const name of names) {
    const paths = (name.includes('/') ? [folder] : searchPath).map((directory) =>
      posix.resolve(directory, name),
    );
    const script = await readFirstExistingFile(engine, Id, paths, signal);
    scripts.push(script);
    const nextScript = EXEC_NEXT_SCRIPT.exec(script)?.[1];
    if (nextScript) names.add(nextScript);
  }
  return scripts;
}

/** The content of the first of these files that exists, or an empty string. */
async function readFirstExistingFile(
  engine: Engine,
  containerId: string,
  paths: readonly string[],
  signal: AbortSignal | undefined,
): Promise<string> {
  for (const path of paths) {
    const file = await readRegularFile(engine, containerId, path, signal);
    if (file) return file.content.toString('utf8');
  }
  return '';
}
