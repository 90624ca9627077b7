import { X509Certificate } from 'node:crypto';
import { inspectContainer } from '../../core/docker/containers/containers';
import { readLogTail } from '../../core/docker/containers/logs';
import { bundledModulesOf } from '../../core/docker/containers/start-server';
import type { Engine } from '../../core/docker/engine';
import { isFolder, readFile, readPlainFile } from '../../core/docker/files/files';
import { copiedPaths } from '../../core/docker/images/images';
import { listeningPorts } from '../../core/docker/networks/ports';
import { HOST_NAME } from '../../core/model/addresses/addresses';
import { bundledLines } from '../../core/model/config/bundled-modules';
import { dataFilesOf, mountAt, sourceOf } from '../../core/model/config/data-files';
import { isAnnouncedSearch } from '../../core/model/config/loopback-relay';
import { CA_CERTIFICATE, DATA_DIR } from '../../core/model/config/node-paths';
import {
  type CertificateEvidence,
  type ContainerEvidence,
  isBelow,
  type ModulesEvidence,
  type Mount,
  type NetworkEvidence,
  type NodeEvidence,
  type OtherServer,
  type UnreadConfig,
} from '../../core/model/observed/evidence';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import { askDataEvidence } from '../../core/redis/queries/query-evidence';
import { imageNamed } from '../../core/startup/images';
import type { Startup } from '../../core/startup/read-startup';
import { NODE_CERTIFICATE } from '../../topologies/create/tls';
import type { EvidenceRound } from './evidence-round';

export type Inspected = Awaited<ReturnType<typeof inspectContainer>>;

export function mountsOf({ Mounts, HostConfig }: Inspected): Mount[] {
  // `docker inspect` shows a volume's subpath only in HostConfig.Mounts, not in Mounts.
  const asked: readonly { Target: string; VolumeOptions?: { Subpath?: string } }[] = HostConfig.Mounts ?? [];
  return (Mounts ?? []).map((m) => ({
    type: m.Type ?? 'bind',
    destination: m.Destination,
    source: m.Name ?? m.Source ?? '',
    subpath: asked.find(({ Target }) => Target === m.Destination)?.VolumeOptions?.Subpath,
    writable: m.RW !== false,
  }));
}

const SERVER_FILE = /\/(?![^/]*sentinel)[^/]*(redis|valkey)[^/]*\.conf$/i;

/**
 * A configuration file, mounted or built into the image, whose settings the server does not have.
 * @param path the file in its command
 * @throws Failure
 */
export async function unreadConfig(
  engine: Engine,
  inspected: Inspected,
  path: string | undefined,
  startup: Startup | undefined,
  { configFile }: Partial<NodeEvidence> = {},
): Promise<UnreadConfig | undefined> {
  const binds = mountsOf(inspected).filter(({ type }) => type === 'bind');
  const named = configFile || path;
  if (named) {
    const mount = mountAt(named, binds);
    return mount && (await isFolder(engine, inspected.Id, named))
      ? { path: named, source: sourceOf(named, mount), isFolder: true, isNamed: true }
      : undefined;
  }
  // A script may pass the file on in another way, so this takes a command that is understood completely.
  if (configFile !== '' || startup?.persistence === undefined) return undefined;
  const isUnnamed = (file: string): boolean =>
    SERVER_FILE.test(file) && !inspected.Args.some((arg) => arg.includes(file));
  const mounted = binds.find(({ destination }) => isUnnamed(destination));
  if (mounted)
    return {
      path: mounted.destination,
      source: mounted.source,
      isFolder: await isFolder(engine, inspected.Id, mounted.destination),
    };
  const copied = imageNamed(inspected.Config.Image)
    ? undefined
    : (await copiedPaths(engine, inspected.Image)).find(isUnnamed);
  return copied === undefined ? undefined : { path: copied, source: undefined, isFolder: false };
}

/** Other servers that mount this node's data folder. */
export function serversNear(
  node: NodeSnapshot,
  evidence: NodeEvidence,
  others: readonly NodeSnapshot[],
  { rows }: EvidenceRound,
): NodeSnapshot[] {
  const files = dataFilesOf(node, evidence, evidence.container?.mounts ?? []);
  if (files.length === 0) return [];
  const near = rows.filter(
    ({ facts, mountSources = [] }) =>
      facts.id === node.container?.id ||
      mountSources.some((source) => files.some(({ place }) => isBelow(place, source))),
  );
  const ids = new Set<string | undefined>(near.map(({ facts }) => facts.id));
  return others.filter(({ answer, container }) => answer.kind === 'data' && ids.has(container?.id));
}

/** Where a server of another topology keeps its data. @throws Failure, NoRoute, NoReply, ServerError */
export async function otherServer(
  engine: Engine,
  node: NodeSnapshot,
  { connectionTo, now }: EvidenceRound,
): Promise<OtherServer> {
  const [inspected, asked] = await Promise.all([
    inspectContainer(engine, containerOf(node).id),
    connectionTo(node.id).then((connection) => askDataEvidence(connection, now)),
  ]);
  return { id: node.id, name: node.name, files: dataFilesOf(node, asked, mountsOf(inspected)) };
}

const LOG_LINES = 60;

/** @param port that of its server */
export function containerEvidence(
  inspected: Inspected,
  round: EvidenceRound,
  port: number,
): ContainerEvidence {
  const { HostConfig, State, NetworkSettings } = inspected;
  const askedFor = (HostConfig.PortBindings ?? {}) as Record<string, { HostPort?: string }[] | null>;
  return {
    image: inspected.Config.Image,
    imageId: inspected.Image,
    restartPolicy: HostConfig.RestartPolicy?.Name || 'no',
    restartCount: inspected.RestartCount ?? 0,
    exitCode: State.Running && !State.Restarting ? undefined : State.ExitCode,
    deletedOnceStopped: HostConfig.AutoRemove === true,
    oomKilled: State.OOMKilled === true,
    memoryLimit: HostConfig.Memory ?? 0,
    networks: Object.entries(NetworkSettings.Networks ?? {}).map(
      ([name, network]): NetworkEvidence => ({
        name,
        address: network?.IPAddress ?? '',
        ipv6: network?.GlobalIPv6Address || undefined,
        isFixed: Boolean((network?.IPAMConfig as { IPv4Address?: string } | null | undefined)?.IPv4Address),
      }),
    ),
    networkOwner: /^container:(.+)/.exec(HostConfig.NetworkMode ?? '')?.[1],
    names: [
      inspected.Config.Hostname,
      ...Object.values(NetworkSettings.Networks ?? {}).flatMap((network): string[] => network?.Aliases ?? []),
    ],
    mounts: mountsOf(inspected),
    ports: Object.entries(NetworkSettings.Ports ?? {}).flatMap(([inside, bindings]) =>
      (bindings ?? []).map(({ HostIp, HostPort }) => ({
        inside: Number.parseInt(inside, 10),
        outside: Number(HostPort),
        on: HostIp,
        ...(!askedFor[inside]?.some((asked) => asked.HostPort === HostPort) && { isRandom: true as const }),
      })),
    ),
    portTaken: takenPort(inspected, round, port),
  };
}

/** A port that this container needs but another one has published. A running container has all of its ports. */
function takenPort({ Id, State, HostConfig }: Inspected, { rows, allNodes }: EvidenceRound, port: number) {
  if (State.Running) return undefined;
  const bindings = Object.values((HostConfig.PortBindings ?? {}) as Record<string, { HostPort?: string }[]>);
  const wanted =
    HostConfig.NetworkMode === 'host' ? [port] : bindings.flat().map((b) => Number(b?.HostPort ?? 0));
  // The engine lists no ports for servers on the host's network.
  const holders = [
    ...rows.map(({ facts }) => facts),
    ...allNodes.flatMap(({ container, answer }) => ('server' in answer && container) || []),
  ];
  const holder = holders.find(
    ({ id, publishedPort }) => id !== Id && wanted.some((one) => one === publishedPort),
  );
  return holder?.publishedPort === undefined ? undefined : { port: holder.publishedPort, by: holder.name };
}

/**
 * Reads the certificate in a node's volume, even if the node is not running. Undefined if there is none.
 * @throws Failure; Error if the files are not certificates
 */
export async function certificateEvidence(
  engine: Engine,
  containerId: string,
): Promise<CertificateEvidence | undefined> {
  const [own, authority] = await Promise.all(
    [NODE_CERTIFICATE, CA_CERTIFICATE].map((file) => readFile(engine, containerId, `${DATA_DIR}/${file}`)),
  );
  if (!own || !authority) return undefined;
  const certificate = new X509Certificate(own);
  return {
    until: Date.parse(certificate.validTo),
    authorityUntil: Date.parse(new X509Certificate(authority).validTo),
    addresses: [...(certificate.subjectAltName ?? '').matchAll(/IP Address:([^,]+)/g)].map(
      ([, address = '']) => address,
    ),
  };
}

/**
 * The modules that a container's server would load twice if anyone other than this extension started it. Undefined if
 * there are none.
 * @param answers whether its server responds, and thus has not exited
 * @throws Failure
 */
export async function modulesEvidence(
  engine: Engine,
  container: Inspected,
  answers: boolean,
): Promise<ModulesEvidence | undefined> {
  const modules = await bundledModulesOf(engine, container);
  const file = modules && (await readPlainFile(engine, container.Id, modules.configFile));
  const lines = file ? bundledLines(file.content.toString('utf8'), modules.from) : [];
  if (!modules || lines.length === 0) return undefined;
  return {
    ...modules,
    lines,
    ended: answers ? undefined : refusedModule(await readLogTail(engine, container.Id, LOG_LINES)),
  };
}

/** The server's last log message, if it was about a module that could not be loaded. */
function refusedModule(log: string): string | undefined {
  const since = log.slice(Math.max(0, log.lastIndexOf('Ready to accept connections')));
  return /Can't load module from .*/.exec(since)?.[0].trim();
}

/**
 * The ports of masters that a node's search module dials at 127.0.0.1, although nothing listens there in its container.
 * Undefined if it does not dial that address, or if the container does not show its sockets.
 * @throws Failure
 */
export async function portsSearchMisses(
  engine: Engine,
  { answer, container, port }: NodeSnapshot,
  { searchVersion = 0, settings }: Pick<NodeEvidence, 'searchVersion' | 'settings'>,
): Promise<number[] | undefined> {
  if (!isAnnouncedSearch(searchVersion) || settings?.['cluster-preferred-endpoint-type'] !== 'hostname')
    return undefined;
  const peers = (answer.kind === 'data' && answer.cluster?.peers) || [];
  const dialed = peers.filter(({ hostname, slots }) => hostname === HOST_NAME && slots.length > 0);
  if (!container || dialed.length === 0) return undefined;
  const open = await listeningPorts(engine, container.id, false);
  if (!open.includes(port)) return undefined;
  return dialed.map((peer) => peer.port).filter((wanted) => !open.includes(wanted));
}
