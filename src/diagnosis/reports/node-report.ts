import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readContainerFile } from '../../core/docker/files/files';
import {
  formatEngineTime,
  formatTimestamp,
  noteReportPart,
  type ReportDocument,
  type ReportSection,
} from '../../core/document';
import { withoutLoopbackRelay } from '../../core/model/config/loopback-relay';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { describeWithCause, errorMessage, Failure } from '../../core/model/failure';
import { shortId } from '../../core/model/format';
import { maskCommand } from '../../core/model/mask';
import { parseClusterView } from '../../core/model/parse/cluster-nodes';
import { parseInfo } from '../../core/model/parse/info';
import { flatReplyToMap, parseSentinelView } from '../../core/model/parse/sentinel';
import type { ClusterView, NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeAt, requireContainer } from '../../core/model/topology';
import type { TopologySource } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import type { InspectedContainer } from '../evidence/mounts';
import { configReportSection, type NodeConfigFile } from './config-section';
import {
  clusterViewSection,
  keyspaceSection,
  memorySection,
  type NodeNameLookup,
  nameValueSection,
  type OptionalReportRow,
  persistenceSection,
  replicationSection,
  type SentinelDetails,
  sentinelSections,
  serverInfoSection,
} from './server-sections';

/** Everything known about a node. Where something could not be read, the report says why. */
export function nodeReportDocument(
  node: NodeSnapshot,
  topology: TopologySnapshot,
  { readAt: at, container, server, configFile: file }: NodeReportDetails,
): ReportDocument {
  const nameOf: NodeNameLookup = (ip, port) => findNodeAt(topology, ip, port)?.name;
  const runningConfig =
    server.kind === 'known' && server.value.kind === 'data' ? server.value.config : undefined;
  return {
    heading: node.container?.name ?? node.name,
    introduction: [...describeTls(node, topology), text('As of {0}.', formatTimestamp(at))],
    sections: [
      ...(server.kind === 'known'
        ? serverSections(server.value, nameOf)
        : [{ title: text('Server'), parts: [noteReportPart(server.why)] }]),
      ...(container.kind === 'known' ? containerSections(container.value, node.port) : []),
      ...(node.container && container.kind !== 'known'
        ? [{ title: text('Container'), parts: [noteReportPart(container.why)] }]
        : []),
      ...(node.container ? [configReportSection(file, runningConfig)] : []),
    ],
  };
}

function describeTls(node: NodeSnapshot, { spec }: TopologySnapshot): Text[] {
  if (spec?.tls)
    return [
      text('Accepts TLS connections only, with a certificate from the topology’s own certificate authority.'),
    ];
  if (node.tls === undefined || !node.container) return [];
  const tlsNote = text(
    'Accessed over TLS, with the certificates that are specified in the node’s configuration.',
  );
  return node.tls === 'mutual' ? [tlsNote, text('It also requires client certificates.')] : [tlsNote];
}

function serverSections(server: QueriedServerDetails, nameOf: NodeNameLookup): ReportSection[] {
  const { info } = server;
  if (server.kind === 'sentinel') return [...sentinelSections(server, nameOf), serverInfoSection(info)];
  return [
    replicationSection(info, nameOf),
    ...(server.cluster ? [clusterViewSection(server.cluster, nameOf)] : []),
    serverInfoSection(info),
    memorySection(info),
    persistenceSection(info),
    keyspaceSection(info),
  ];
}

/** The result of a query, or the reason why there is none. */
type ReadResult<T> =
  { readonly kind: 'known'; readonly value: T } | { readonly kind: 'unknown'; readonly why: Text };

interface DataNodeDetails {
  readonly kind: 'data';
  readonly info: ReadonlyMap<string, string>;
  /** Result of CONFIG GET; undefined if the server refuses the command. */
  readonly config: ReadonlyMap<string, string> | undefined;
  readonly cluster: ClusterView | undefined;
}

export type QueriedServerDetails = DataNodeDetails | SentinelDetails;

/** Everything that was read about a node at one time. */
export interface NodeReportDetails {
  /** ms since 1970. */
  readonly readAt: number;
  readonly container: ReadResult<InspectedContainer>;
  readonly server: ReadResult<QueriedServerDetails>;
  /** The configuration file; undefined if the node has none. */
  readonly configFile: NodeConfigFile | undefined;
}

/**
 * Reads everything about a node now. Queries that fail are part of the result, with the cause.
 * @throws Failure only if the engine itself is unavailable
 */
export async function readNodeDetails(
  monitor: TopologySource & { connect?(): Promise<Engine> },
  node: NodeSnapshot,
): Promise<NodeReportDetails> {
  const engine = await monitor.connect?.();
  if (!engine) {
    const why = text('{0} has no container on this engine', node.name);
    const container = { kind: 'unknown', why } as const;
    return {
      readAt: monitor.now(),
      container,
      server: await queryServer(monitor, node),
      configFile: undefined,
    };
  }
  const [container, server] = await Promise.all([
    toReadResult(inspectContainer(engine, requireContainer(node).id)),
    queryServer(monitor, node),
  ]);
  return {
    readAt: monitor.now(),
    container,
    server,
    configFile: await readConfigFile(monitor, engine, node, server),
  };
}

async function queryServer(
  monitor: TopologySource,
  node: NodeSnapshot,
): Promise<ReadResult<QueriedServerDetails>> {
  const { state = 'running', status = '' } = node.container ?? {};
  // A paused server would not answer before the timeout, and a stopped one has no address.
  if (state !== 'running')
    return { kind: 'unknown', why: text('Not queried: the container is {0} ({1}).', state, status) };
  const query = monitor
    .connectionTo(node.id)
    .then((connection) =>
      node.intendedRole === 'sentinel' ? querySentinel(connection) : queryDataNode(connection),
    );
  return toReadResult(query);
}

/** The file named by the server; if that is not responding, the path that this extension would have used. */
async function readConfigFile(
  monitor: TopologySource,
  engine: Engine,
  node: NodeSnapshot,
  server: ReadResult<QueriedServerDetails>,
): Promise<NodeConfigFile | undefined> {
  const defaultPath = `${DATA_DIR}/${node.intendedRole === 'sentinel' ? 'sentinel.conf' : 'redis.conf'}`;
  const path = server.kind === 'known' ? (server.value.info.get('config_file') ?? '') : defaultPath;
  if (path === '') return undefined;
  try {
    const content = await readContainerFile(engine, requireContainer(node).id, path);
    return { path, content: content?.toString('utf8') };
  } catch (error) {
    monitor.log.debug(`${node.name}: ${path} could not be read: ${errorMessage(error)}`);
    return { path, content: undefined };
  }
}

async function toReadResult<T>(query: Promise<T>): Promise<ReadResult<T>> {
  try {
    return { kind: 'known', value: await query };
  } catch (error) {
    const why =
      error instanceof Failure
        ? describeWithCause(error)
        : text('It is not responding: {0}', errorMessage(error));
    return { kind: 'unknown', why };
  }
}

/** @throws NoRouteError, NoReplyError, ServerError */
async function queryDataNode(connection: NodeConnection): Promise<QueriedServerDetails> {
  const [info, config, nodes, clusterInfo] = await connection.runAllSettled([
    ['INFO', 'everything'],
    ['CONFIG', 'GET', '*'],
    ['CLUSTER', 'NODES'],
    ['CLUSTER', 'INFO'],
  ]);
  if (info instanceof ServerError) throw info;
  const cluster =
    typeof nodes === 'string' && typeof clusterInfo === 'string'
      ? parseClusterView(nodes, clusterInfo)
      : undefined;
  return { kind: 'data', info: parseInfo(String(info)), config: flatReplyToMap(config), cluster };
}

/** @throws NoRouteError, NoReplyError, ServerError */
async function querySentinel(connection: NodeConnection): Promise<QueriedServerDetails> {
  const [info, myId, masters] = await connection.runAllSettled([
    ['INFO'],
    ['SENTINEL', 'MYID'],
    ['SENTINEL', 'MASTERS'],
  ]);
  if (info instanceof ServerError) throw info;
  const monitoredMasters = (Array.isArray(masters) ? masters : []).flatMap(
    (reply) => flatReplyToMap(reply) ?? [],
  );
  return {
    kind: 'sentinel',
    info: parseInfo(String(info)),
    myId: typeof myId === 'string' ? myId : '',
    views: await Promise.all(monitoredMasters.map((master) => querySentinelView(connection, master))),
  };
}

async function querySentinelView(
  connection: NodeConnection,
  master: ReadonlyMap<string, string>,
): Promise<SentinelView> {
  const name = master.get('name') ?? '';
  const commands = ['REPLICAS', 'SENTINELS', 'CKQUORUM'].map((subcommand) => ['SENTINEL', subcommand, name]);
  const [replicas, sentinels, verdict] = await connection.runAllSettled(commands);
  // NOQUORUM arrives as an error, but it is the verdict.
  const quorumVerdict = verdict instanceof ServerError ? verdict.message : String(verdict ?? '');
  return parseSentinelView(master, replicas, sentinels, quorumVerdict);
}

/** The container of a node, and how it can be reached. */
function containerSections(container: InspectedContainer, serverPort: number): ReportSection[] {
  const { State: state, Config: config } = container;
  const hasExited = state.Status !== 'running' && state.Status !== 'paused' && state.Status !== 'created';
  return [
    nameValueSection(
      text('Container'),
      [text('Name'), container.Name.replace(/^\//, '')],
      [text('Id'), shortId(container.Id)],
      [text('Image'), config.Image],
      [text('Image id'), shortId(container.Image.replace(/^sha256:/, ''))],
      [
        text('Command'),
        maskCommand(withoutLoopbackRelay([container.Path ?? '', ...(container.Args ?? [])])).trim(),
      ],
      [text('State'), state.Status],
      [text('Started'), formatEngineTime(state.StartedAt)],
      [text('Exited'), hasExited ? formatEngineTime(state.FinishedAt) : undefined],
      [text('Exit code'), hasExited ? String(state.ExitCode) : undefined],
      [text('Killed: out of memory'), state.OOMKilled ? text('yes') : undefined],
      [text('Error'), state.Error],
      [text('Created'), formatEngineTime(container.Created)],
    ),
    nameValueSection(text('Network'), ...networkRows(container), ...portRows(container, serverPort)),
    nameValueSection(text('Volumes'), ...volumeRows(container)),
  ];
}

function networkRows({ NetworkSettings }: InspectedContainer): OptionalReportRow[] {
  return Object.entries(NetworkSettings.Networks).flatMap(([name, network]): OptionalReportRow[] => [
    [text('Network'), name],
    [text('Address'), network.IPAddress],
    [text('Gateway'), network.Gateway],
  ]);
}

/** Leaves out ports that only the image declares, such as 6379 if the server listens on another. */
function portRows({ NetworkSettings }: InspectedContainer, serverPort: number): OptionalReportRow[] {
  return Object.entries(NetworkSettings.Ports).map(([port, bindings]): OptionalReportRow => {
    const publishedAddresses = (bindings ?? []).map((b) => `${b.HostIp}:${b.HostPort}`).join(', ');
    const unpublishedNote = port === `${serverPort}/tcp` ? text('not published') : undefined;
    return [text('Port {0}', port), publishedAddresses || unpublishedNote];
  });
}

function volumeRows({ Mounts }: InspectedContainer): OptionalReportRow[] {
  return Mounts.map(
    (mount): OptionalReportRow => [text('{0}', mount.Destination), mount.Name ?? mount.Source],
  );
}
