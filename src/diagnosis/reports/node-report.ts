import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readFile } from '../../core/docker/files/files';
import { type Document, note, type Section, stamp, when } from '../../core/document';
import { withoutRelay } from '../../core/model/config/loopback-relay';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { errorMessage, Failure, withCause } from '../../core/model/failure';
import { shortId } from '../../core/model/format';
import { maskCommand } from '../../core/model/mask';
import { clusterView } from '../../core/model/parse/cluster-nodes';
import { parseInfo } from '../../core/model/parse/info';
import { fieldsOf, sentinelView } from '../../core/model/parse/sentinel';
import type { ClusterView, NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf, nodeAt } from '../../core/model/topology';
import type { TopologySource } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import type { Inspected } from '../evidence/container-evidence';
import { type ConfigFile, configSection } from './config-section';
import {
  clusterSection,
  type Given,
  keyspaceSection,
  memorySection,
  type NameOf,
  persistenceSection,
  replicationSection,
  rowSection,
  type SentinelFound,
  sentinelSections,
  serverSection,
} from './server-sections';

/** Everything known about a node. Where something could not be read, the report says why. */
export function nodeDocument(
  node: NodeSnapshot,
  topology: TopologySnapshot,
  { at, container, server, file }: NodeFindings,
): Document {
  const nameOf: NameOf = (ip, port) => nodeAt(topology, ip, port)?.name;
  const running = server.kind === 'known' && server.value.kind === 'data' ? server.value.config : undefined;
  return {
    heading: node.container?.name ?? node.name,
    lead: [...tlsLead(node, topology), text('As of {0}.', stamp(at))],
    sections: [
      ...(server.kind === 'known'
        ? serverSections(server.value, nameOf)
        : [{ title: text('Server'), parts: [note(server.why)] }]),
      ...(container.kind === 'known' ? containerSections(container.value, node.port) : []),
      ...(node.container && container.kind !== 'known'
        ? [{ title: text('Container'), parts: [note(container.why)] }]
        : []),
      ...(node.container ? [configSection(file, running)] : []),
    ],
  };
}

function tlsLead(node: NodeSnapshot, { spec }: TopologySnapshot): Text[] {
  if (spec?.tls)
    return [
      text('Accepts TLS connections only, with a certificate from the topology’s own certificate authority.'),
    ];
  if (node.tls === undefined || !node.container) return [];
  const known = text(
    'Accessed over TLS, with the certificates that are specified in the node’s configuration.',
  );
  return node.tls === 'mutual' ? [known, text('It also requires client certificates.')] : [known];
}

function serverSections(server: ServerFound, nameOf: NameOf): Section[] {
  const { info } = server;
  if (server.kind === 'sentinel') return [...sentinelSections(server, nameOf), serverSection(info)];
  return [
    replicationSection(info, nameOf),
    ...(server.cluster ? [clusterSection(server.cluster, nameOf)] : []),
    serverSection(info),
    memorySection(info),
    persistenceSection(info),
    keyspaceSection(info),
  ];
}

/** The result of a query, or the reason why there is none. */
type ReadResult<T> =
  { readonly kind: 'known'; readonly value: T } | { readonly kind: 'unknown'; readonly why: Text };

interface DataNodeFound {
  readonly kind: 'data';
  readonly info: ReadonlyMap<string, string>;
  /** Result of CONFIG GET; undefined if the server refuses the command. */
  readonly config: ReadonlyMap<string, string> | undefined;
  readonly cluster: ClusterView | undefined;
}

export type ServerFound = DataNodeFound | SentinelFound;

/** Everything that was read about a node at one time. */
export interface NodeFindings {
  /** ms since 1970. */
  readonly at: number;
  readonly container: ReadResult<Inspected>;
  readonly server: ReadResult<ServerFound>;
  /** Undefined if the node has none. */
  readonly file: ConfigFile | undefined;
}

/**
 * Reads everything about a node now. Queries that fail are part of the result, with the cause.
 * @throws Failure only if the engine itself is unavailable
 */
export async function readNode(
  monitor: TopologySource & { connect?(): Promise<Engine> },
  node: NodeSnapshot,
): Promise<NodeFindings> {
  const engine = await monitor.connect?.();
  if (!engine) {
    const why = text('{0} has no container on this engine', node.name);
    const container = { kind: 'unknown', why } as const;
    return { at: monitor.now(), container, server: await askNode(monitor, node), file: undefined };
  }
  const [container, server] = await Promise.all([
    found(inspectContainer(engine, containerOf(node).id)),
    askNode(monitor, node),
  ]);
  return { at: monitor.now(), container, server, file: await configFile(monitor, engine, node, server) };
}

async function askNode(monitor: TopologySource, node: NodeSnapshot): Promise<ReadResult<ServerFound>> {
  const { state = 'running', status = '' } = node.container ?? {};
  // A paused server would not answer before the timeout, and a stopped one has no address.
  if (state !== 'running')
    return { kind: 'unknown', why: text('Not queried: the container is {0} ({1}).', state, status) };
  const asking = monitor
    .connectionTo(node.id)
    .then((connection) => (node.intended === 'sentinel' ? askSentinel(connection) : askDataNode(connection)));
  return found(asking);
}

/** The file named by the server; if that is not responding, the path that this extension would have used. */
async function configFile(
  monitor: TopologySource,
  engine: Engine,
  node: NodeSnapshot,
  server: ReadResult<ServerFound>,
): Promise<ConfigFile | undefined> {
  const usual = `${DATA_DIR}/${node.intended === 'sentinel' ? 'sentinel.conf' : 'redis.conf'}`;
  const path = server.kind === 'known' ? (server.value.info.get('config_file') ?? '') : usual;
  if (path === '') return undefined;
  try {
    const content = await readFile(engine, containerOf(node).id, path);
    return { path, content: content?.toString('utf8') };
  } catch (error) {
    monitor.log.debug(`${node.name}: ${path} could not be read: ${errorMessage(error)}`);
    return { path, content: undefined };
  }
}

async function found<T>(asking: Promise<T>): Promise<ReadResult<T>> {
  try {
    return { kind: 'known', value: await asking };
  } catch (error) {
    const why =
      error instanceof Failure ? withCause(error) : text('It is not responding: {0}', errorMessage(error));
    return { kind: 'unknown', why };
  }
}

/** @throws NoRoute, NoReply, ServerError */
async function askDataNode(connection: NodeConnection): Promise<ServerFound> {
  const [info, config, nodes, clusterInfo] = await connection.batch([
    ['INFO', 'everything'],
    ['CONFIG', 'GET', '*'],
    ['CLUSTER', 'NODES'],
    ['CLUSTER', 'INFO'],
  ]);
  if (info instanceof ServerError) throw info;
  const cluster =
    typeof nodes === 'string' && typeof clusterInfo === 'string'
      ? clusterView(nodes, clusterInfo)
      : undefined;
  return { kind: 'data', info: parseInfo(String(info)), config: fieldsOf(config), cluster };
}

/** @throws NoRoute, NoReply, ServerError */
async function askSentinel(connection: NodeConnection): Promise<ServerFound> {
  const [info, myId, masters] = await connection.batch([
    ['INFO'],
    ['SENTINEL', 'MYID'],
    ['SENTINEL', 'MASTERS'],
  ]);
  if (info instanceof ServerError) throw info;
  const monitored = (Array.isArray(masters) ? masters : []).flatMap((reply) => fieldsOf(reply) ?? []);
  return {
    kind: 'sentinel',
    info: parseInfo(String(info)),
    myId: typeof myId === 'string' ? myId : '',
    views: await Promise.all(monitored.map((master) => askAbout(connection, master))),
  };
}

async function askAbout(
  connection: NodeConnection,
  master: ReadonlyMap<string, string>,
): Promise<SentinelView> {
  const name = master.get('name') ?? '';
  const about = ['REPLICAS', 'SENTINELS', 'CKQUORUM'].map((what) => ['SENTINEL', what, name]);
  const [replicas, sentinels, verdict] = await connection.batch(about);
  // NOQUORUM arrives as an error, but it is the verdict.
  const words = verdict instanceof ServerError ? verdict.message : String(verdict ?? '');
  return sentinelView(master, replicas, sentinels, words);
}

/** The container of a node, and how it can be reached. */
function containerSections(container: Inspected, serverPort: number): Section[] {
  const { State: state, Config: config } = container;
  const ended = state.Status !== 'running' && state.Status !== 'paused' && state.Status !== 'created';
  return [
    rowSection(
      text('Container'),
      [text('Name'), container.Name.replace(/^\//, '')],
      [text('Id'), shortId(container.Id)],
      [text('Image'), config.Image],
      [text('Image id'), shortId(container.Image.replace(/^sha256:/, ''))],
      [text('Command'), maskCommand(withoutRelay([container.Path ?? '', ...(container.Args ?? [])])).trim()],
      [text('State'), state.Status],
      [text('Started'), when(state.StartedAt)],
      [text('Exited'), ended ? when(state.FinishedAt) : undefined],
      [text('Exit code'), ended ? String(state.ExitCode) : undefined],
      [text('Killed: out of memory'), state.OOMKilled ? text('yes') : undefined],
      [text('Error'), state.Error],
      [text('Created'), when(container.Created)],
    ),
    rowSection(text('Network'), ...networkRows(container), ...portRows(container, serverPort)),
    rowSection(text('Volumes'), ...volumeRows(container)),
  ];
}

function networkRows({ NetworkSettings }: Inspected): Given[] {
  return Object.entries(NetworkSettings.Networks).flatMap(([name, network]): Given[] => [
    [text('Network'), name],
    [text('Address'), network.IPAddress],
    [text('Gateway'), network.Gateway],
  ]);
}

/** Leaves out ports that only the image declares, such as 6379 if the server listens on another. */
function portRows({ NetworkSettings }: Inspected, serverPort: number): Given[] {
  return Object.entries(NetworkSettings.Ports).map(([port, bindings]): Given => {
    const published = (bindings ?? []).map((b) => `${b.HostIp}:${b.HostPort}`).join(', ');
    const unpublished = port === `${serverPort}/tcp` ? text('not published') : undefined;
    return [text('Port {0}', port), published || unpublished];
  });
}

function volumeRows({ Mounts }: Inspected): Given[] {
  return Mounts.map((mount): Given => [text('{0}', mount.Destination), mount.Name ?? mount.Source]);
}
