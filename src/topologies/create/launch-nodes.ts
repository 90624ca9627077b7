import { posix } from 'node:path';
import pLimit from 'p-limit';
import { createContainer, startContainer, toContainerLimits } from '../../core/docker/containers/containers';
import { readExitReport } from '../../core/docker/containers/logs';
import type { Engine } from '../../core/docker/engine';
import { writeContainerFiles } from '../../core/docker/files/files';
import { readNetworkAddresses } from '../../core/docker/networks/networks';
import { requireNetworkHolder, startNewNetworkHolder } from '../../core/docker/networks/shared-network';
import { TEMPORARY_CONTAINER_LABELS, temporaryMarkerFile } from '../../core/docker/records/temporary-marks';
import { DATA_CONF_PATH, DATA_DIR } from '../../core/model/config/node-paths';
import type { ContainerSettings } from '../../core/model/container-settings';
import type { OperationContext } from '../../core/model/operation-context';
import { adminLogin, type Login, type TopologySecrets } from '../../core/model/secrets';
import type { ContainerFacts } from '../../core/model/snapshot';
import { type Spec, sharesNetworkNamespace } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { buildServerTarget, type ReachableNode } from '../../core/monitor/server-target';
import { NodeConnection } from '../../core/redis/connection';
import { preloadIoredis } from '../../core/redis/open-client';
import { buildNodeLabels, OFF_LOOPBACK_LABELS } from '../../core/stored/labels';
import { buildNodeVolumeLabels } from '../../core/stored/node-volumes';
import type { NodeHandle } from '../nodes/node-handle';
import { awaitAllThenThrow, forEachLimit } from '../nodes/wait';
import {
  type ImageStartOptions,
  SERVER_GID,
  SERVER_ONLY_FILE_ATTRIBUTES,
  SERVER_UID,
} from '../servers/inspect-image';
import type { PlannedNode } from './plan-topology';

/** The engine sets up networks one at a time, and can create the next few containers meanwhile. */
const MAX_CONCURRENT_LAUNCHES = 6;
const MAX_CONCURRENT_CREATIONS = 3;

export interface NodeLaunchOptions {
  readonly topologyId: string;
  readonly spec: Spec;
  /** Identifies the topology file it is created from, if any. */
  readonly topologyFileId?: string | undefined;
  /** The image to run, if it is not what the spec's tag means now. */
  readonly image?: string | undefined;
  readonly network: string;
  readonly nodes: readonly PlannedNode[];
  readonly start: ImageStartOptions | Promise<ImageStartOptions>;
  /** Resource limits of the containers, and the address their ports are published on. */
  readonly containerSettings: ContainerSettings;
  /** Id of the addition to an existing topology; undefined when creating a topology. */
  readonly additionId: string | undefined;
  /** The lease under which the nodes are created (core/locks/operation-lease.ts). */
  readonly creatorLease: string;
  /** Whether the topology belongs to a run. The next run removes it if this process is killed. */
  readonly isTemporary?: boolean;
  /** The port on which the first node is published, if its own has to stay free on the host. */
  readonly firstNodeHostPort?: number | undefined;
  /** The only user who may read and write, if the nodes start with a lockout (seed-lockout.ts). */
  readonly loaderLogin?: Login | undefined;
}

/**
 * Creates and starts the containers of all nodes.
 * @param connections receives each connection, for the caller to close
 */
export async function launchNodes(
  engine: Engine,
  options: NodeLaunchOptions,
  secrets: TopologySecrets,
  operation: OperationContext,
  connections: NodeConnection[],
): Promise<NodeHandle[]> {
  const handles = new Map<PlannedNode, NodeHandle>();
  const { id: networkId } = await readNetworkAddresses(engine, options.network, operation.signal);
  const networkHolder = sharesNetworkNamespace(options.spec)
    ? (
        await requireNetworkHolder(
          engine,
          { topology: options.topologyId, name: options.spec.name },
          operation.signal,
        )
      ).facts
    : undefined;
  const publishedOn = networkHolder?.publishedHostIp ?? options.containerSettings.publishOn;
  const limitCreation = pLimit(networkHolder ? MAX_CONCURRENT_LAUNCHES : MAX_CONCURRENT_CREATIONS);
  let startedCount = 0;
  // A new holder starts while the containers are created, which then have no network to set up.
  const networkHolderStarted = Promise.resolve(
    networkHolder && ensureNetworkHolderStarted(engine, networkHolder, options.network, operation.signal),
  );
  const launched = forEachLimit(options.nodes, MAX_CONCURRENT_LAUNCHES, async (node) => {
    const id = await limitCreation(() => {
      operation.reportStep(
        text('Starting {0} ({1} of {2})', node.name, ++startedCount, options.nodes.length),
      );
      return createNodeContainer(engine, options, node, networkHolder?.id, operation.signal);
    });
    const sharedNetwork = await networkHolderStarted;
    await startContainer(engine, id, operation.signal);
    const { address: ip, container: name } = node;
    const publishedPort = hostPortOverride(options, node) ?? node.port;
    const container = { id, name, ip, networkId, publishedPort, publishedHostIp: publishedOn, sharedNetwork };
    const joiningNode = { ...node, container };
    handles.set(
      node,
      connectToNewNode(
        engine,
        joiningNode,
        secrets,
        connections,
        secrets.certificateIssuer?.certificate,
        options.loaderLogin,
      ),
    );
  });
  await awaitAllThenThrow<unknown>([networkHolderStarted, launched, preloadIoredis()]);
  return options.nodes.flatMap((node) => handles.get(node) ?? []);
}

const hostPortOverride = (
  { firstNodeHostPort }: NodeLaunchOptions,
  { index }: PlannedNode,
): number | undefined => (index === 0 ? firstNodeHostPort : undefined);

async function ensureNetworkHolderStarted(
  engine: Engine,
  { id, name, state, ip }: ContainerFacts,
  network: string,
  signal: AbortSignal,
): Promise<ContainerFacts['sharedNetwork']> {
  return {
    holderName: name,
    ip: state === 'created' ? await startNewNetworkHolder(engine, id, network, signal) : ip,
  };
}

/** A node's role in its topology, and how its server is reached. */
type JoiningNodeInfo = Pick<PlannedNode, 'role' | 'shard' | 'machine'> &
  ReachableNode & { readonly container: Pick<ContainerFacts, 'name'> };

/**
 * Connects to a node that is not yet part of a snapshot.
 * @param caCertificate the certificate of the topology's certificate authority; undefined without TLS
 */
export function connectToNewNode(
  engine: Engine,
  node: JoiningNodeInfo,
  secrets: TopologySecrets,
  connections: NodeConnection[],
  caCertificate: string | undefined,
  loaderUser?: Login,
): NodeHandle {
  const { name, role, shard, machine, port, container } = node;
  const login = loaderUser && role !== 'sentinel' ? loaderUser : adminLogin(secrets, role);
  const tls = caCertificate === undefined ? undefined : { caCertificate, name: container.name };
  const target = buildServerTarget(
    engine,
    node,
    async () => login,
    async () => tls,
  );
  const connection = new NodeConnection(target);
  connections.push(connection);
  return {
    name,
    role,
    shard,
    machine,
    address: container.ip ?? '',
    port,
    containerId: container.id,
    connection,
    readExitReason: () => readExitReport(engine, container.id),
  };
}

/** @param holderId the id of the container whose network the node shares, if any */
async function createNodeContainer(
  engine: Engine,
  options: NodeLaunchOptions,
  node: PlannedNode,
  holderId: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  const { spec, topologyId, network, containerSettings: containers } = options;
  const startOptions = await options.start;
  const topology = {
    topology: topologyId,
    name: spec.name,
    file: options.topologyFileId,
    machine: node.machine,
  };
  const labels = buildNodeLabels({
    ...topology,
    shape: spec.shape,
    node: node.name,
    role: node.role,
    index: node.index,
    shard: node.shard,
    port: node.port,
    nodes: options.nodes.length,
    addition: options.additionId,
    creator: options.creatorLease,
    spec,
  });
  const hostPort = hostPortOverride(options, node);
  const containerId = await createContainer(
    engine,
    {
      name: node.container,
      image: options.image ?? spec.image,
      command: node.command,
      labels: {
        ...labels,
        ...(options.isTemporary && TEMPORARY_CONTAINER_LABELS),
        ...(hostPort && OFF_LOOPBACK_LABELS),
      },
      ...(holderId
        ? { joinNetworkOf: holderId }
        : {
            network: { name: network, ip: node.address, aliases: [node.name] },
            publishedPorts: [{ port: node.port, hostIp: containers.publishOn, hostPort }],
          }),
      ...startOptions.runsAs,
      // Sentinels load no modules.
      entrypoint: node.role === 'sentinel' ? undefined : startOptions.entryPoint,
      limits: toContainerLimits(containers),
      volume: {
        name: node.volume,
        target: DATA_DIR,
        labels: buildNodeVolumeLabels(labels, containers),
      },
    },
    signal,
  );
  const owner = { uid: SERVER_UID, gid: SERVER_GID };
  // Since Redis 8, the entry point only changes the folder's owner if it contains no configuration file.
  if (!startOptions.ownsFolder) {
    const dataFolder = { path: posix.basename(DATA_DIR), mode: 0o755, ...owner };
    await writeContainerFiles(engine, containerId, posix.dirname(DATA_DIR), [], {
      folders: [dataFolder],
      signal,
    });
  }
  const files = node.files.map(({ name, content }) => ({
    path: name,
    content: name === posix.basename(DATA_CONF_PATH) ? content + startOptions.moduleConf : content,
    ...SERVER_ONLY_FILE_ATTRIBUTES,
  }));
  const folders = [...new Set(node.files.map((f) => posix.dirname(f.name)))]
    .filter((path) => path !== '.')
    .map((path) => ({ path, mode: 0o700, ...owner }));
  const markerFiles = options.isTemporary ? [temporaryMarkerFile(containerId)] : [];
  await writeContainerFiles(engine, containerId, DATA_DIR, [...files, ...markerFiles], { folders, signal });
  return containerId;
}
