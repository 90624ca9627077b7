import { posix } from 'node:path';
import pLimit from 'p-limit';
import {
  type ContainerSettings,
  createContainer,
  limitsFrom,
  startContainer,
} from '../../core/docker/containers/containers';
import { exitReport } from '../../core/docker/containers/logs';
import type { Engine } from '../../core/docker/engine';
import { putFiles } from '../../core/docker/files/files';
import { OFF_LOOPBACK, writeNodeLabels } from '../../core/docker/labels';
import { networkAddresses } from '../../core/docker/networks/networks';
import { assertHolder, startNewHolder } from '../../core/docker/networks/shared-network';
import { MARKED_CONTAINER, markFile } from '../../core/docker/records/temporary-marks';
import { DATA_CONF, DATA_DIR } from '../../core/model/config/node-paths';
import type { OperationContext } from '../../core/model/operation-context';
import { type Login, ownLogin, type Secrets } from '../../core/model/secrets';
import type { ContainerFacts } from '../../core/model/snapshot';
import { type Spec, sharesNetwork } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { type Reachable, serverTarget } from '../../core/monitor/server-target';
import { NodeConnection } from '../../core/redis/connection';
import { preloadClient } from '../../core/redis/open-client';
import { writeVolumeLabels } from '../../core/stored/node-volumes';
import type { NodeHandle } from '../nodes/node-handle';
import { forEachLimit, settleAll } from '../nodes/wait';
import { PRIVATE_FILE, SERVER_GID, SERVER_UID, type ServerStart } from '../servers/inspect-image';
import type { PlannedNode } from './plan-topology';

/** The engine sets up networks one at a time, and can create the next few containers meanwhile. */
const AT_A_TIME = 6;
const CREATED_AT_A_TIME = 3;

export interface LaunchOptions {
  readonly topologyId: string;
  readonly spec: Spec;
  /** Identifies the topology file it is created from, if any. */
  readonly file?: string | undefined;
  /** The image to run, if it is not what the spec's tag means now. */
  readonly image?: string | undefined;
  readonly network: string;
  readonly nodes: readonly PlannedNode[];
  readonly start: ServerStart | Promise<ServerStart>;
  /** Resource limits of the containers, and the address their ports are published on. */
  readonly containers: ContainerSettings;
  /** Id of the addition to an existing topology; undefined when creating a topology. */
  readonly addition: string | undefined;
  /** The lease under which the nodes are created (core/locks/work-lease.ts). */
  readonly creator: string;
  /** Marks it as the topology of a run, which the next run removes if this process is killed. */
  readonly temporary?: boolean;
  /** The port on which the first node is published, if its own has to stay free on the host. */
  readonly firstPublishedAs?: number | undefined;
  /** The only user who may read and write, if the nodes start with a lockout (seed-lockout.ts). */
  readonly loader?: Login | undefined;
}

/** Creates and starts the containers of all nodes. @param opened receives each connection, for the caller to close */
export async function launchNodes(
  engine: Engine,
  what: LaunchOptions,
  secrets: Secrets,
  operation: OperationContext,
  opened: NodeConnection[],
): Promise<NodeHandle[]> {
  const members = new Map<PlannedNode, NodeHandle>();
  const { id: networkId } = await networkAddresses(engine, what.network, operation.signal);
  const holder = sharesNetwork(what.spec)
    ? (await assertHolder(engine, { topology: what.topologyId, name: what.spec.name }, operation.signal))
        .facts
    : undefined;
  const publishedOn = holder?.publishedOn ?? what.containers.publishOn;
  const creating = pLimit(holder ? AT_A_TIME : CREATED_AT_A_TIME);
  let count = 0;
  // A new holder starts while the containers are created, which then have no network to set up.
  const holderUp = Promise.resolve(holder && startHolder(engine, holder, what.network, operation.signal));
  const launched = forEachLimit(what.nodes, AT_A_TIME, async (node) => {
    const id = await creating(() => {
      operation.step(text('Starting {0} ({1} of {2})', node.name, ++count, what.nodes.length));
      return createNode(engine, what, node, holder?.id, operation.signal);
    });
    const sharedNetwork = await holderUp;
    await startContainer(engine, id, operation.signal);
    const { address: ip, container: name } = node;
    const publishedPort = otherHostPort(what, node) ?? node.port;
    const container = { id, name, ip, networkId, publishedPort, publishedOn, sharedNetwork };
    const place = { ...node, container };
    members.set(node, connectTo(engine, place, secrets, opened, secrets.issuer?.certificate, what.loader));
  });
  await settleAll<unknown>([holderUp, launched, preloadClient()]);
  return what.nodes.flatMap((node) => members.get(node) ?? []);
}

const otherHostPort = ({ firstPublishedAs }: LaunchOptions, { index }: PlannedNode): number | undefined =>
  index === 0 ? firstPublishedAs : undefined;

async function startHolder(
  engine: Engine,
  { id, name, state, ip }: ContainerFacts,
  network: string,
  signal: AbortSignal,
): Promise<ContainerFacts['sharedNetwork']> {
  return { holder: name, ip: state === 'created' ? await startNewHolder(engine, id, network, signal) : ip };
}

/** A node's role in its topology, and how its server is reached. */
type JoiningPlace = Pick<PlannedNode, 'role' | 'shard' | 'machine'> &
  Reachable & { readonly container: Pick<ContainerFacts, 'name'> };

/**
 * Connects to a node that is not yet part of a snapshot.
 * @param authority certificate of the topology's certificate authority; undefined: no TLS
 */
export function connectTo(
  engine: Engine,
  node: JoiningPlace,
  secrets: Secrets,
  opened: NodeConnection[],
  authority: string | undefined,
  loader?: Login,
): NodeHandle {
  const { name, role, shard, machine, port, container } = node;
  const login = loader && role !== 'sentinel' ? loader : ownLogin(secrets, role);
  const tls = authority === undefined ? undefined : { authority, name: container.name };
  const target = serverTarget(
    engine,
    node,
    async () => login,
    async () => tls,
  );
  const connection = new NodeConnection(target);
  opened.push(connection);
  return {
    name,
    role,
    shard,
    machine,
    address: container.ip ?? '',
    port,
    containerId: container.id,
    connection,
    postMortem: () => exitReport(engine, container.id),
  };
}

/** @param holder the id of the container whose network it shares, if any */
async function createNode(
  engine: Engine,
  what: LaunchOptions,
  node: PlannedNode,
  holder: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  const { spec, topologyId, network, containers } = what;
  const start = await what.start;
  const topology = { topology: topologyId, name: spec.name, file: what.file, machine: node.machine };
  const labels = writeNodeLabels({
    ...topology,
    shape: spec.shape,
    node: node.name,
    role: node.role,
    index: node.index,
    shard: node.shard,
    port: node.port,
    nodes: what.nodes.length,
    addition: what.addition,
    creator: what.creator,
    spec,
  });
  const hostPort = otherHostPort(what, node);
  const containerId = await createContainer(
    engine,
    {
      name: node.container,
      image: what.image ?? spec.image,
      command: node.command,
      labels: { ...labels, ...(what.temporary && MARKED_CONTAINER), ...(hostPort && OFF_LOOPBACK) },
      ...(holder
        ? { joinNetworkOf: holder }
        : {
            network: { name: network, ip: node.address, aliases: [node.name] },
            publish: [{ port: node.port, hostIp: containers.publishOn, hostPort }],
          }),
      ...start.runsAs,
      // Sentinels load no modules.
      entrypoint: node.role === 'sentinel' ? undefined : start.entryPoint,
      limits: limitsFrom(containers),
      volume: {
        name: node.volume,
        target: DATA_DIR,
        labels: writeVolumeLabels(labels, containers),
      },
    },
    signal,
  );
  const owner = { uid: SERVER_UID, gid: SERVER_GID };
  // Since Redis 8, the entry point only changes the folder's owner if it contains no configuration file.
  if (!start.ownsFolder) {
    const data = { path: posix.basename(DATA_DIR), mode: 0o755, ...owner };
    await putFiles(engine, containerId, posix.dirname(DATA_DIR), [], { folders: [data], signal });
  }
  const files = node.files.map(({ name, content }) => ({
    path: name,
    content: name === posix.basename(DATA_CONF) ? content + start.moduleConf : content,
    ...PRIVATE_FILE,
  }));
  const folders = [...new Set(node.files.map((f) => posix.dirname(f.name)))]
    .filter((path) => path !== '.')
    .map((path) => ({ path, mode: 0o700, ...owner }));
  const marks = what.temporary ? [markFile(containerId)] : [];
  await putFiles(engine, containerId, DATA_DIR, [...files, ...marks], { folders, signal });
  return containerId;
}
