import { randomBytes, randomUUID } from 'node:crypto';
import { hasImage } from '../../core/docker/images/images';
import { assertActionPossible } from '../../core/model/conditions';
import { Failure, requireTopologyExists } from '../../core/model/failure';
import { slotOwners } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { requireContainer, topologyStructure } from '../../core/model/topology';
import { findFreeName } from '../../core/model/validate-spec';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { findFreePorts } from '../create/choose-ports';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { readSpecIfNeverUsed } from '../rebuild/interrupted-creation';
import { readImageStartOptions, readServerVersion } from '../servers/inspect-image';
import { createCertificateAuthority } from '../tls/authority';
import {
  blueprintSpec,
  buildExportBlueprint,
  type ExportBlueprint,
  type ExportedFile,
  hostPortOf,
  toDockerName,
} from './blueprint';
import { composeExportFiles } from './compose';
import { intendedSpec } from './current-spec';
import { type ExportedSpec, readRunningSpec } from './running-settings';

/** A folder for Docker Compose, or a shell script. */
export type ExportFormat = 'compose' | 'script';

/**
 * The files of a folder in which `docker compose up` creates the topology. If it uses TLS, it gets a new authority: the
 * keys of the original are never exported.
 * @param withSecrets whether to include the topology's passwords; otherwise the user fills them in
 */
export async function createComposeExport(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  blueprint: ExportBlueprint,
  withSecrets: boolean,
): Promise<ExportedFile[]> {
  const secrets = withSecrets ? await monitor.credentials.secretsOf(topology.id) : undefined;
  const issuer = blueprint.tls
    ? createCertificateAuthority({ id: randomUUID(), name: topology.name }, monitor.now())
    : undefined;
  return composeExportFiles(blueprint, secrets, () => randomBytes(20).toString('hex'), issuer);
}

/**
 * Describes a topology for an export: the current state of its nodes, but free ports, so that the export can run next
 * to the original.
 * @throws Failure if the topology no longer exists, or if a node is not responding, because its role is then unknown
 */
export async function readExportBlueprint(
  monitor: EngineMonitor,
  topologyId: string,
  signal: AbortSignal,
  format: ExportFormat = 'compose',
): Promise<ExportBlueprint & Pick<ExportedSpec, 'remarks'>> {
  const engine = await monitor.connect();
  const snapshot = requireTopologyExists(await monitor.queryNodes(topologyId));
  assertActionPossible(snapshot, 'export');
  const firstNode = requireTopologyExists(snapshot.nodes[0]);
  const topology = withPlaceholderContainers(snapshot, firstNode);
  const unresponsiveNode = [...snapshot.nodes, ...unreplacedMissingMasters(topology)].find(
    (n) => n.pollResult.kind !== 'data' && n.pollResult.kind !== 'sentinel',
  );
  if (unresponsiveNode)
    throw new Failure(
      text('{0} cannot be exported: {1} is not responding', topology.name, unresponsiveNode.name),
      {
        why:
          unresponsiveNode.pollResult.kind === 'unreachable' ? unresponsiveNode.pollResult.cause : undefined,
        next: text('Start all its nodes first.'),
      },
    );
  const { image } = requireContainer(firstNode);
  const { modules, exportedEntryPoint, moduleConf } = await readImageStartOptions(engine, image, signal);
  const publishedPorts = topology.nodes.flatMap((node) => hostPortOf(node) ?? []);
  const { spec, remarks } = await readRunningSpec(monitor, snapshot, blueprintSpec(topology), signal);
  const blueprint = buildExportBlueprint(topology, {
    spec,
    // Compose prefixes everything it creates with the project's name, but a script's containers would clash with these.
    name: format === 'script' ? findFreeName(toDockerName(topology.name), namesInUse(monitor)) : undefined,
    publishedPortMap: await findFreePorts(engine, publishedPorts, {
      isClusterNode: topology.shape === 'cluster',
    }),
    serverVersion: await readServerVersion(engine, image, signal),
    bundledModules: modules,
    entryPoint: exportedEntryPoint,
    moduleConf,
    requiresPassword: (await monitor.credentials.loginOf(topologyId, 'app')) !== undefined,
  });
  return { ...blueprint, remarks };
}

/** Gives each node whose container was removed a container like that of `templateNode`, so that it is exported too. */
function withPlaceholderContainers(topology: TopologySnapshot, templateNode: NodeSnapshot): TopologySnapshot {
  if (!topology.missingParts) return topology;
  const nodes = topology.missingParts.nodes.map(({ leftoverVolume: { containerName: name }, ...node }) => ({
    ...node,
    container: { ...requireContainer(templateNode), id: name, name, ip: undefined, publishedPort: node.port },
  }));
  return { ...topology, nodes: [...topology.nodes, ...nodes].sort((a, b) => a.index - b.index) };
}

/** A removed node can be exported as a replica, but not as a master that nothing has replaced: only it knows its slots. */
function unreplacedMissingMasters(topology: TopologySnapshot): NodeSnapshot[] {
  const { shards } = topologyStructure(topology);
  const allShardsHaveMaster = shards.every(({ master }) => master !== undefined);
  if (allShardsHaveMaster && (topology.shape !== 'cluster' || slotOwners(topology).unservedCount === 0))
    return [];
  return [...(topology.missingParts?.nodes ?? [])].filter(
    ({ intendedRole: intended }) => intended !== 'sentinel',
  );
}

/** The spec for a topology file that creates what a topology is meant to be. @throws Failure, Cancelled */
export async function specToExport(scope: TopologyOperationScope<EngineMonitor>): Promise<Spec> {
  const { monitor, topology } = scope;
  const { spec, state, nodes } = topology;
  if (!spec && nodes.length === 0) assertActionPossible(topology, 'export');
  // Only the volumes show whether the missing nodes were never created. Reading them is not worth downloading the
  // image.
  const canReadVolumes = spec && state === 'partial' && (await hasImage(await monitor.connect(), spec.image));
  return (canReadVolumes && (await readSpecIfNeverUsed(scope))) || intendedSpec(topology);
}

/** {@link specToExport}, with the settings that the servers have now. @throws Failure, Cancelled */
export const specWithRunningSettings = async (
  scope: TopologyOperationScope<EngineMonitor>,
): Promise<ExportedSpec> =>
  readRunningSpec(scope.monitor, scope.topology, await specToExport(scope), scope.operation.signal);

const namesInUse = ({ store }: EngineMonitor): string[] =>
  store.topologies.flatMap(({ name, nodes }) => [
    toDockerName(name),
    ...nodes.flatMap(({ container }) => container?.networkName ?? []),
  ]);
