import type { Engine } from '../../core/docker/engine';
import { readFile } from '../../core/docker/files/files';
import type { TarFile } from '../../core/docker/files/tar';
import { withoutBundled } from '../../core/model/config/bundled-modules';
import { directivesIn, linesOf } from '../../core/model/config/directives';
import { type ConfigChange, changedDirectives, withChange } from '../../core/model/config/edit';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { withMastersShardIds } from '../../core/model/config/shard-ids';
import { Failure } from '../../core/model/failure';
import { atLeast, type ServerVersion } from '../../core/model/images/server-version';
import { NEVER } from '../../core/model/operation-context';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import type { NodeControl, ServerAccess } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { timeLimits } from '../../core/time-limits';
import { isDataNode, type NodeChange, needsImage } from '../apply/rolling-restart/restart-plan';
import type { Values } from '../apply/settings';
import { withBusSetting } from '../create/cluster-bus';
import { confName, dataAuthLines, samePasswords, sentinelAuthLines } from '../create/server-config';
import { REWRITE } from '../failover/failover-plan';
import { failWith } from '../nodes/node-handle';
import { PRIVATE_FILE, serverStartOf, serverVersionOf } from './inspect-image';
import { runningImage } from './running-image';

/** The files that configure a server, as Latin-1, which preserves every byte: a password may not be valid text. */
export interface NodeConfig {
  readonly conf: string;
  readonly nodesConf?: string | undefined;
}

const NODES_CONF = 'nodes.conf';

const confOf = (node: NodeSnapshot): string => confName(!isDataNode(node));

/** Makes a server write what was set while it ran, and its role, to its file. @throws Failure */
export async function saveConfig(monitor: ServerAccess, node: NodeSnapshot): Promise<void> {
  const connection = await monitor.connectionTo(node.id);
  await connection
    .run(isDataNode(node) ? REWRITE : ['SENTINEL', 'FLUSHCONFIG'], timeLimits.stalledReply)
    .catch(failWith(text('{0} could not save its configuration', node.name)));
}

/** Reads a node's files, or their copies in another container. @throws Failure */
export async function readConfig(
  engine: Engine,
  node: NodeSnapshot,
  containerId: string = containerOf(node).id,
  folder: string = DATA_DIR,
): Promise<NodeConfig> {
  const read = async (name: string): Promise<string | undefined> =>
    (await readFile(engine, containerId, `${folder}/${name}`))?.toString('latin1');
  const conf = await read(confOf(node));
  if (conf === undefined) throw new Failure(text('{0} no longer has a file {1}', node.name, confOf(node)));
  return {
    conf,
    nodesConf: linesOf('cluster-enabled', conf).length > 0 ? await read(NODES_CONF) : undefined,
  };
}

export const serverFile = (path: string, latin1: string): TarFile => ({
  path,
  content: Buffer.from(latin1, 'latin1'),
  ...PRIVATE_FILE,
});

export const configFiles = (node: NodeSnapshot, { conf, nodesConf }: NodeConfig): TarFile[] => [
  serverFile(confOf(node), conf),
  ...(nodesConf === undefined ? [] : [serverFile(NODES_CONF, nodesConf)]),
];

/** Text as the bytes of its UTF-8 form, which is how {@link NodeConfig} holds it. */
export const asBytes = (lines: string): string => Buffer.from(lines).toString('latin1');

const inLatin1 = ({ remove, add }: ConfigChange): ConfigChange => ({
  remove,
  add: add.map((line) => asBytes(line.trim())),
});

/** A node's files after a change. @param writer the image whose server wrote them, if not its own @throws Failure */
export async function changedConfig(
  engine: Engine,
  spec: Spec | undefined,
  node: NodeSnapshot,
  { conf, nodesConf }: NodeConfig,
  { image, config }: NodeChange,
  writer?: string,
): Promise<NodeConfig> {
  const from = writer ?? (await runningImage(engine, containerOf(node).id));
  const kind = isDataNode(node) ? 'data' : 'sentinel';
  const before = await traitsOf(engine, from);
  const adapted = forImage(conf, kind, spec, before, await traitsOf(engine, image ?? from));
  return {
    conf: config && kind === 'data' ? withChange(adapted, inLatin1(config)) : adapted,
    nodesConf: nodesConf && withMastersShardIds(nodesConf),
  };
}

async function traitsOf(engine: Engine, image: string): Promise<ImageTraits> {
  const server = await serverVersionOf(engine, image, NEVER);
  const { modules, moduleConf } = await serverStartOf(engine, image, NEVER);
  const loaded = directivesIn(moduleConf).flatMap(([, path]) => path ?? []);
  return { server, moduleConf, modulePaths: [...(modules?.from ?? []), ...loaded] };
}

/**
 * The values of those directives that a server reports. Asks for each by name, because a pattern leaves out hidden ones.
 * @throws NoRoute, NoReply, ServerError
 */
export async function reportedValues(
  connection: NodeConnection,
  directives: readonly string[],
): Promise<Values> {
  const replies = await Promise.all(directives.map((name) => connection.run(['CONFIG', 'GET', name])));
  return new Map(replies.flatMap((reply) => [...(fieldsOf(reply) ?? [])]));
}

/**
 * The ids of the nodes that lack a change.
 * @param settings what a server with the change reports. Other directives, such as `rename-command`, are looked up in
 *   the node's file
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function nodesLacking(
  monitor: NodeControl,
  { nodes }: TopologySnapshot,
  change: NodeChange,
  settings: Values,
): Promise<Set<string>> {
  const lacksConfig = async (node: NodeSnapshot, config: ConfigChange): Promise<boolean> => {
    const directives = changedDirectives(config);
    const values = await reportedValues(await monitor.connectionTo(node.id), directives);
    const { conf } = await readConfig(await monitor.connect(), node);
    const wanted = withChange(conf, inLatin1(config));
    return directives.some((name) =>
      settings.has(name)
        ? values.get(name) !== settings.get(name)
        : linesOf(name, conf).join('\n') !== linesOf(name, wanted).join('\n'),
    );
  };
  const lacking = new Set<string>();
  for (const node of nodes)
    if (
      needsImage(node, change) ||
      (change.config && isDataNode(node) && (await lacksConfig(node, change.config)))
    )
      lacking.add(node.id);
  return lacking;
}

/** What a configuration file has to take into account about an image. */
export interface ImageTraits {
  readonly server: ServerVersion;
  /** The files and folders of the modules that come with it. */
  readonly modulePaths: readonly string[];
  /** The lines that load those which its entry point does not load. */
  readonly moduleConf: string;
}

/** Adapts what we wrote for one image to another: its modules, and the permissions and settings that depend on the version. */
export function forImage(
  conf: string,
  kind: 'data' | 'sentinel',
  spec: Spec | undefined,
  from: ImageTraits,
  to: ImageTraits,
): string {
  const lines = withoutBundled(conf, [...from.modulePaths, ...to.modulePaths])
    .trimEnd()
    .split('\n');
  const before = ownUsers(kind, spec, from);
  const after = ownUsers(kind, spec, to);
  const adapted = lines.map((line) => {
    const words = line.split(' ');
    const [old, wanted] = [before, after].map((users) => users.find(([, name]) => name === words[1]));
    if (words[0] !== 'user' || !old || !wanted) return line;
    return [
      ...words.filter((rule) => wanted.includes(rule) || !old.includes(rule)),
      ...wanted.filter((rule) => !old.includes(rule) && !words.includes(rule)),
    ].join(' ');
  });
  const lacksDebug =
    !atLeast(from.server, 7, 0) && !lines.some((line) => /^enable-debug-command /.test(line));
  if (kind === 'data' && lacksDebug && atLeast(to.server, 7, 0)) adapted.push('enable-debug-command local');
  const joined = `${adapted.join('\n')}\n`;
  return kind === 'data' ? withBusSetting(joined, to.server) + to.moduleConf : joined;
}

/** The words of the `user` lines that a new node would get, without passwords. */
function ownUsers(kind: 'data' | 'sentinel', spec: Spec | undefined, { server }: ImageTraits): string[][] {
  if (!spec || spec.auth === 'none') return [];
  const secrets = spec.auth === 'users' ? { users: samePasswords('') } : { password: '' };
  const authLines = kind === 'data' ? dataAuthLines : sentinelAuthLines;
  return authLines(spec, secrets, server)
    .map((line) => line.split(' '))
    .filter(([directive]) => directive === 'user');
}
