import { randomBytes, randomUUID } from 'node:crypto';
import { hasImage } from '../../core/docker/images/images';
import { assertPossible } from '../../core/model/conditions';
import { existing, Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { slotOwners } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { containerOf, topologyStructure } from '../../core/model/topology';
import { freeName } from '../../core/model/validate-spec';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { freePortsFor, highestPort } from '../create/choose-ports';
import { specOfUnused } from '../rebuild/unused-remains';
import { serverStartOf, serverVersionOf } from '../servers/inspect-image';
import { newAuthority } from '../tls/authority';
import {
  type Blueprint,
  blueprintOf,
  blueprintSpec,
  type ExportedFile,
  plainName,
  publishedPort,
} from './blueprint';
import { composeFiles } from './compose';
import { intendedSpec } from './current-spec';
import { type ExportedSpec, runningSpec } from './running-settings';

/** A folder for Docker Compose, or a shell script. */
export type ExportForm = 'compose' | 'script';

/**
 * The files of a folder in which `docker compose up` creates the topology. If it uses TLS, it gets a new authority: the
 * keys of the original are never exported.
 * @param withSecrets whether to include the topology's passwords; otherwise the user fills them in
 */
export async function composeFolder(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  blueprint: Blueprint,
  withSecrets: boolean,
): Promise<ExportedFile[]> {
  const secrets = withSecrets ? await monitor.credentials.secretsOf(topology.id) : undefined;
  const issuer = blueprint.tls
    ? newAuthority({ id: randomUUID(), name: topology.name }, monitor.now())
    : undefined;
  return composeFiles(blueprint, secrets, () => randomBytes(20).toString('hex'), issuer);
}

/**
 * Describes a topology for an export: the current state of its nodes, but free ports, so that the export can run next
 * to the original.
 * @throws Failure if the topology no longer exists, or if a node is not responding, because its role is then unknown
 */
export async function blueprintNow(
  monitor: EngineMonitor,
  topologyId: string,
  signal: AbortSignal,
  form: ExportForm = 'compose',
): Promise<Blueprint & Pick<ExportedSpec, 'remarks'>> {
  const engine = await monitor.connect();
  const found = existing(await monitor.askAll(topologyId));
  assertPossible(found, 'export');
  const first = existing(found.nodes[0]);
  const topology = withStandIns(found, first);
  const silent = [...found.nodes, ...lostMasters(topology)].find(
    (n) => n.answer.kind !== 'data' && n.answer.kind !== 'sentinel',
  );
  if (silent)
    throw new Failure(text('{0} cannot be exported: {1} is not responding', topology.name, silent.name), {
      why: silent.answer.kind === 'unreachable' ? silent.answer.cause : undefined,
      next: text('Start all its nodes first.'),
    });
  const { image } = containerOf(first);
  const { modules, exportedEntryPoint, moduleConf } = await serverStartOf(engine, image, signal);
  const published = topology.nodes.flatMap((node) => publishedPort(node) ?? []);
  const { spec, remarks } = await runningSpec(monitor, found, blueprintSpec(topology), signal);
  const blueprint = blueprintOf(topology, {
    spec,
    // Compose prefixes everything it creates with the project's name, but a script's containers would clash with these.
    name: form === 'script' ? freeName(plainName(topology.name), namesInUse(monitor)) : undefined,
    ports: await freePortsFor(engine, published, highestPort(topology.shape)),
    server: await serverVersionOf(engine, image, signal),
    modules,
    entryPoint: exportedEntryPoint,
    moduleConf,
    password: (await monitor.credentials.loginOf(topologyId, 'app')) !== undefined,
  });
  return { ...blueprint, remarks };
}

/** Gives the nodes whose containers were removed one like that of another node, so that they are exported too. */
function withStandIns(topology: TopologySnapshot, model: NodeSnapshot): TopologySnapshot {
  if (!topology.missing) return topology;
  const nodes = topology.missing.nodes.map(({ remains: { containerName: name }, ...node }) => ({
    ...node,
    container: { ...containerOf(model), id: name, name, ip: undefined, publishedPort: node.port },
  }));
  return { ...topology, nodes: [...topology.nodes, ...nodes].sort((a, b) => a.index - b.index) };
}

/** A removed node can be exported as a replica, but not as a master that nothing has replaced: only it knows its slots. */
function lostMasters(topology: TopologySnapshot): NodeSnapshot[] {
  const { shards } = topologyStructure(topology);
  const isLed = shards.every(({ master }) => master !== undefined);
  if (isLed && (topology.shape !== 'cluster' || slotOwners(topology).unservedCount === 0)) return [];
  return [...(topology.missing?.nodes ?? [])].filter(({ intended }) => intended !== 'sentinel');
}

/** The spec for a topology file that creates what a topology is meant to be. @throws Failure, Cancelled */
export async function specToExport(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<Spec> {
  const { spec, state, nodes } = topology;
  if (!spec && nodes.length === 0) assertPossible(topology, 'export');
  // Only its volumes tell whether the others were never created. Reading them is not worth a download.
  const canTell = spec && state === 'partial' && (await hasImage(await monitor.connect(), spec.image));
  return (canTell && (await specOfUnused({ monitor, topology, operation }))) || intendedSpec(topology);
}

/** {@link specToExport}, with the settings that the servers have now. @throws Failure, Cancelled */
export const specForFile = async (
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<ExportedSpec> =>
  runningSpec(monitor, topology, await specToExport(monitor, topology, operation), operation.signal);

const namesInUse = ({ store }: EngineMonitor): string[] =>
  store.topologies.flatMap(({ name, nodes }) => [
    plainName(name),
    ...nodes.flatMap(({ container }) => container?.networkName ?? []),
  ]);
