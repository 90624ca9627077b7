import { X509Certificate } from 'node:crypto';
import { readLogTail } from '../../core/docker/containers/logs';
import type { Engine } from '../../core/docker/engine';
import { readContainerFile, readRegularFile } from '../../core/docker/files/files';
import { readListeningPorts } from '../../core/docker/networks/ports';
import { readBundledModules } from '../../core/docker/servers/start-server';
import { ANNOUNCED_LOOPBACK } from '../../core/model/addresses/addresses';
import { bundledModuleLines } from '../../core/model/config/bundled-modules';
import { searchVersionNeedsRelay } from '../../core/model/config/loopback-relay';
import { CA_CERTIFICATE_PATH, DATA_DIR } from '../../core/model/config/node-paths';
import type { ContainerEvidence, NetworkEvidence } from '../../core/model/observed/evidence/container';
import type { DataNodeEvidence } from '../../core/model/observed/evidence/data-node';
import type {
  CertificateEvidence,
  DuplicateModulesEvidence,
} from '../../core/model/observed/evidence/engine';
import type { ServerEvidence } from '../../core/model/observed/evidence/server';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { NODE_CERTIFICATE_PATH } from '../../topologies/server-config/tls';
import type { EvidenceGatheringContext } from './evidence-round';
import { type InspectedContainer, inspectedMountsOf } from './mounts';

const LOG_TAIL_LINES = 60;

/** @param port the port of the container's server */
export function toContainerEvidence(
  inspected: InspectedContainer,
  round: EvidenceGatheringContext,
  port: number,
): ContainerEvidence {
  const { HostConfig, State, NetworkSettings } = inspected;
  const requestedBindings = (HostConfig.PortBindings ?? {}) as Record<string, { HostPort?: string }[] | null>;
  return {
    image: inspected.Config.Image,
    imageId: inspected.Image,
    restartPolicy: HostConfig.RestartPolicy?.Name || 'no',
    restartCount: inspected.RestartCount ?? 0,
    exitCode: State.Running && !State.Restarting ? undefined : State.ExitCode,
    isAutoRemoved: HostConfig.AutoRemove === true,
    oomKilled: State.OOMKilled === true,
    memoryLimit: HostConfig.Memory ?? 0,
    networks: Object.entries(NetworkSettings.Networks ?? {}).map(
      ([name, network]): NetworkEvidence => ({
        name,
        address: network?.IPAddress ?? '',
        ipv6: network?.GlobalIPv6Address || undefined,
        isStatic: Boolean((network?.IPAMConfig as { IPv4Address?: string } | null | undefined)?.IPv4Address),
      }),
    ),
    networkContainerId: /^container:(.+)/.exec(HostConfig.NetworkMode ?? '')?.[1],
    hostNames: [
      inspected.Config.Hostname,
      ...Object.values(NetworkSettings.Networks ?? {}).flatMap((network): string[] => network?.Aliases ?? []),
    ],
    mounts: inspectedMountsOf(inspected),
    ports: Object.entries(NetworkSettings.Ports ?? {}).flatMap(([inside, bindings]) =>
      (bindings ?? []).map(({ HostIp, HostPort }) => ({
        containerPort: Number.parseInt(inside, 10),
        hostPort: Number(HostPort),
        hostIp: HostIp,
        ...(!requestedBindings[inside]?.some((binding) => binding.HostPort === HostPort) && {
          isRandom: true as const,
        }),
      })),
    ),
    portConflict: findPortConflict(inspected, round, port),
  };
}

/** A port that this container needs but another one has published. A running container has all of its ports. */
function findPortConflict(
  { Id, State, HostConfig }: InspectedContainer,
  { containers: rows, nodesOfAllTopologies: allNodes }: EvidenceGatheringContext,
  port: number,
) {
  if (State.Running) return undefined;
  const bindings = Object.values((HostConfig.PortBindings ?? {}) as Record<string, { HostPort?: string }[]>);
  const neededPorts =
    HostConfig.NetworkMode === 'host' ? [port] : bindings.flat().map((b) => Number(b?.HostPort ?? 0));
  // The engine lists no ports for servers on the host's network.
  const containers = [
    ...rows.map(({ facts }) => facts),
    ...allNodes.flatMap(({ container, pollResult }) => ('server' in pollResult && container) || []),
  ];
  const conflictingContainer = containers.find(
    ({ id, publishedPort }) => id !== Id && neededPorts.some((one) => one === publishedPort),
  );
  return conflictingContainer?.publishedPort === undefined
    ? undefined
    : { port: conflictingContainer.publishedPort, by: conflictingContainer.name };
}

/**
 * Reads the certificate in a node's volume, even if the node is not running. Undefined if there is none.
 * @throws Failure; Error if the files are not certificates
 */
export async function readCertificateEvidence(
  engine: Engine,
  containerId: string,
): Promise<CertificateEvidence | undefined> {
  const [nodePem, authorityPem] = await Promise.all(
    [NODE_CERTIFICATE_PATH, CA_CERTIFICATE_PATH].map((file) =>
      readContainerFile(engine, containerId, `${DATA_DIR}/${file}`),
    ),
  );
  if (!nodePem || !authorityPem) return undefined;
  const certificate = new X509Certificate(nodePem);
  return {
    expiresAt: Date.parse(certificate.validTo),
    caExpiresAt: Date.parse(new X509Certificate(authorityPem).validTo),
    addresses: [...(certificate.subjectAltName ?? '').matchAll(/IP Address:([^,]+)/g)].map(
      ([, address = '']) => address,
    ),
  };
}

/**
 * The modules that a container's server would load twice if anyone other than this extension started it. Undefined if
 * there are none.
 * @param isResponding whether its server responds, and thus has not exited
 * @throws Failure
 */
export async function readModulesEvidence(
  engine: Engine,
  container: InspectedContainer,
  isResponding: boolean,
): Promise<DuplicateModulesEvidence | undefined> {
  const modules = await readBundledModules(engine, container);
  const file = modules && (await readRegularFile(engine, container.Id, modules.configFile));
  const lines = file ? bundledModuleLines(file.content.toString('utf8'), modules.modulePaths) : [];
  if (!modules || lines.length === 0) return undefined;
  return {
    ...modules,
    lines,
    exitMessage: isResponding
      ? undefined
      : findModuleLoadError(await readLogTail(engine, container.Id, LOG_TAIL_LINES)),
  };
}

/** The server's last log message, if it was about a module that could not be loaded. */
function findModuleLoadError(log: string): string | undefined {
  const logSinceLastStart = log.slice(Math.max(0, log.lastIndexOf('Ready to accept connections')));
  return /Can't load module from .*/.exec(logSinceLastStart)?.[0].trim();
}

/**
 * The ports of masters that a node's search module dials at 127.0.0.1, although nothing listens there in its container.
 * Undefined if it does not dial that address, or if the container does not show its sockets.
 * @throws Failure
 */
export async function findUnreachableSearchPorts(
  engine: Engine,
  { pollResult, container, port }: NodeSnapshot,
  { searchVersion = 0, settings }: DataNodeEvidence & ServerEvidence,
): Promise<number[] | undefined> {
  if (!searchVersionNeedsRelay(searchVersion) || settings?.['cluster-preferred-endpoint-type'] !== 'hostname')
    return undefined;
  const peers = (pollResult.kind === 'data' && pollResult.cluster?.peers) || [];
  const dialedPeers = peers.filter(
    ({ hostname, slots }) => hostname === ANNOUNCED_LOOPBACK && slots.length > 0,
  );
  if (!container || dialedPeers.length === 0) return undefined;
  const openPorts = await readListeningPorts(engine, container.id, false);
  if (!openPorts.includes(port)) return undefined;
  return dialedPeers.map((peer) => peer.port).filter((dialedPort) => !openPorts.includes(dialedPort));
}
