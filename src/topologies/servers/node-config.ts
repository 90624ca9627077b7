import type { Engine } from '../../core/docker/engine';
import { readContainerFile } from '../../core/docker/files/files';
import { withoutBundledModules } from '../../core/model/config/bundled-modules';
import { directiveLines, parseDirectives } from '../../core/model/config/directives';
import { applyConfigChange, type ConfigChange, changedDirectives } from '../../core/model/config/edit';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { withMastersShardIds } from '../../core/model/config/shard-ids';
import { Failure } from '../../core/model/failure';
import { serverSupports } from '../../core/model/images/server-capabilities';
import type { ServerVersion } from '../../core/model/images/server-version';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { TarFile } from '../../core/model/util/tar-file';
import type { RedisServerAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { timeLimits } from '../../core/time-limits';
import { CONFIG_REWRITE_COMMAND } from '../nodes/commands';
import { rethrowAsFailure } from '../nodes/server-errors';
import { withBusProtectedModeAdapted } from '../server-config/cluster-bus';
import {
  confFileName,
  dataNodeAuthLines,
  samePasswordForAllUsers,
  sentinelAuthLines,
} from '../server-config/server-config';
import { readImageStartOptions, readServerVersion, SERVER_ONLY_FILE_ATTRIBUTES } from './inspect-image';
import type { SettingValues } from './node-change';
import { isDataNode, needsImageChange, type RollingRestartChange } from './node-change';
import { readContainerImageName } from './running-image';

/** The files that configure a server, as Latin-1, which preserves every byte: a password may not be valid text. */
export interface NodeConfigFiles {
  readonly conf: string;
  readonly nodesConf?: string | undefined;
}

const NODES_CONF = 'nodes.conf';

const confFileNameOf = (node: NodeSnapshot): string => confFileName(!isDataNode(node));

/** Makes a server write what was set while it ran, and its role, to its file. @throws Failure */
export async function saveNodeConfig(monitor: RedisServerAccess, node: NodeSnapshot): Promise<void> {
  const connection = await monitor.connectionTo(node.id);
  await connection
    .run(isDataNode(node) ? CONFIG_REWRITE_COMMAND : ['SENTINEL', 'FLUSHCONFIG'], timeLimits.stalledReply)
    .catch(rethrowAsFailure(text('{0} could not save its configuration', node.name)));
}

/** Reads a node's files, or their copies in another container. @throws Failure */
export async function readNodeConfig(
  engine: Engine,
  node: NodeSnapshot,
  containerId: string = requireContainer(node).id,
  folder: string = DATA_DIR,
): Promise<NodeConfigFiles> {
  const read = async (name: string): Promise<string | undefined> =>
    (await readContainerFile(engine, containerId, `${folder}/${name}`))?.toString('latin1');
  const conf = await read(confFileNameOf(node));
  if (conf === undefined)
    throw new Failure(text('{0} no longer has a file {1}', node.name, confFileNameOf(node)));
  return {
    conf,
    nodesConf: directiveLines('cluster-enabled', conf).length > 0 ? await read(NODES_CONF) : undefined,
  };
}

export const serverOwnedTarFile = (path: string, latin1: string): TarFile => ({
  path,
  content: Buffer.from(latin1, 'latin1'),
  ...SERVER_ONLY_FILE_ATTRIBUTES,
});

export const nodeConfigTarFiles = (node: NodeSnapshot, { conf, nodesConf }: NodeConfigFiles): TarFile[] => [
  serverOwnedTarFile(confFileNameOf(node), conf),
  ...(nodesConf === undefined ? [] : [serverOwnedTarFile(NODES_CONF, nodesConf)]),
];

/** Text as the bytes of its UTF-8 form, which is how {@link NodeConfigFiles} holds it. */
export const utf8AsLatin1 = (lines: string): string => Buffer.from(lines).toString('latin1');

const inLatin1 = ({ directivesToRemove: remove, linesToAdd: add }: ConfigChange): ConfigChange => ({
  directivesToRemove: remove,
  linesToAdd: add.map((line) => utf8AsLatin1(line.trim())),
});

/**
 * A node's files after a change.
 * @param writerImage the image whose server wrote them, if not the node's own
 * @throws Failure
 */
export async function configAfterChange(
  engine: Engine,
  spec: Spec | undefined,
  node: NodeSnapshot,
  { conf, nodesConf }: NodeConfigFiles,
  { image, config }: RollingRestartChange,
  writerImage?: string,
): Promise<NodeConfigFiles> {
  const sourceImage = writerImage ?? (await readContainerImageName(engine, requireContainer(node).id));
  const kind = isDataNode(node) ? 'data' : 'sentinel';
  const sourceTraits = await readImageTraits(engine, sourceImage);
  const adaptedConf = adaptConfigToImage(
    conf,
    kind,
    spec,
    sourceTraits,
    await readImageTraits(engine, image ?? sourceImage),
  );
  return {
    conf: config && kind === 'data' ? applyConfigChange(adaptedConf, inLatin1(config)) : adaptedConf,
    nodesConf: nodesConf && withMastersShardIds(nodesConf),
  };
}

async function readImageTraits(engine: Engine, image: string): Promise<ImageTraits> {
  const server = await readServerVersion(engine, image, NEVER_ABORTED);
  const { modules, moduleConf } = await readImageStartOptions(engine, image, NEVER_ABORTED);
  const loadedModulePaths = parseDirectives(moduleConf).flatMap(([, path]) => path ?? []);
  return {
    serverVersion: server,
    moduleConf,
    modulePaths: [...(modules?.modulePaths ?? []), ...loadedModulePaths],
  };
}

/**
 * The values of those directives that a server reports. Asks for each by name, because a pattern leaves out hidden ones.
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function readConfigValues(
  connection: NodeConnection,
  directives: readonly string[],
): Promise<SettingValues> {
  const replies = await Promise.all(directives.map((name) => connection.run(['CONFIG', 'GET', name])));
  return new Map(replies.flatMap((reply) => [...(flatReplyToMap(reply) ?? [])]));
}

/**
 * The ids of the nodes that lack a change.
 * @param settings what a server with the change reports. Other directives, such as `rename-command`, are looked up in
 *   the node's file
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function findNodesLackingChange(
  monitor: ServerAndContainerAccess,
  { nodes }: TopologySnapshot,
  change: RollingRestartChange,
  settings: SettingValues,
): Promise<Set<string>> {
  const lacksConfig = async (node: NodeSnapshot, config: ConfigChange): Promise<boolean> => {
    const directives = changedDirectives(config);
    const values = await readConfigValues(await monitor.connectionTo(node.id), directives);
    const { conf } = await readNodeConfig(await monitor.connect(), node);
    const changedConf = applyConfigChange(conf, inLatin1(config));
    return directives.some((name) =>
      settings.has(name)
        ? values.get(name) !== settings.get(name)
        : directiveLines(name, conf).join('\n') !== directiveLines(name, changedConf).join('\n'),
    );
  };
  const nodeIds = new Set<string>();
  for (const node of nodes)
    if (
      needsImageChange(node, change) ||
      (change.config && isDataNode(node) && (await lacksConfig(node, change.config)))
    )
      nodeIds.add(node.id);
  return nodeIds;
}

/** The traits of an image that a configuration file has to take into account. */
export interface ImageTraits {
  readonly serverVersion: ServerVersion;
  /** The files and folders of the modules that come with it. */
  readonly modulePaths: readonly string[];
  /** The lines that load the modules which its entry point does not load. */
  readonly moduleConf: string;
}

/**
 * Adapts a configuration file from one image to another: its modules, and the permissions and settings that depend on
 * the version.
 */
export function adaptConfigToImage(
  conf: string,
  kind: 'data' | 'sentinel',
  spec: Spec | undefined,
  oldImage: ImageTraits,
  newImage: ImageTraits,
): string {
  const lines = withoutBundledModules(conf, [...oldImage.modulePaths, ...newImage.modulePaths])
    .trimEnd()
    .split('\n');
  const oldUsers = generatedUserLines(kind, spec, oldImage);
  const newUsers = generatedUserLines(kind, spec, newImage);
  const adaptedLines = lines.map((line) => {
    const tokens = line.split(' ');
    const [oldRules, newRules] = [oldUsers, newUsers].map((users) =>
      users.find(([, name]) => name === tokens[1]),
    );
    if (tokens[0] !== 'user' || !oldRules || !newRules) return line;
    return [
      ...tokens.filter((rule) => newRules.includes(rule) || !oldRules.includes(rule)),
      ...newRules.filter((rule) => !oldRules.includes(rule) && !tokens.includes(rule)),
    ].join(' ');
  });
  const lacksDebug =
    !serverSupports(oldImage.serverVersion, 'enableDebugCommand') &&
    !lines.some((line) => /^enable-debug-command /.test(line));
  if (kind === 'data' && lacksDebug && serverSupports(newImage.serverVersion, 'enableDebugCommand'))
    adaptedLines.push('enable-debug-command local');
  const adaptedConf = `${adaptedLines.join('\n')}\n`;
  return kind === 'data'
    ? withBusProtectedModeAdapted(adaptedConf, newImage.serverVersion) + newImage.moduleConf
    : adaptedConf;
}

/** The words of the `user` lines that a new node would get, without passwords. */
function generatedUserLines(
  kind: 'data' | 'sentinel',
  spec: Spec | undefined,
  { serverVersion: server }: ImageTraits,
): string[][] {
  if (!spec || spec.auth === 'none') return [];
  const secrets = spec.auth === 'users' ? { userPasswords: samePasswordForAllUsers('') } : { password: '' };
  const authLines = kind === 'data' ? dataNodeAuthLines : sentinelAuthLines;
  return authLines(spec, secrets, server)
    .map((line) => line.split(' '))
    .filter(([directive]) => directive === 'user');
}
