import { randomBytes, randomUUID } from 'node:crypto';
import {
  type Blueprint,
  blueprintOf,
  type ExportedFile,
  plainName,
  publishedPort,
} from '../domain/export/blueprint';
import { composeFiles } from '../domain/export/compose';
import { existing, Failure } from '../domain/failure';
import type { TopologySnapshot } from '../domain/snapshot';
import { text } from '../domain/text';
import { containerOf } from '../domain/topology';
import { freeName } from '../domain/validate-spec';
import type { EngineMonitor } from '../monitor/engine-monitor';
import { freePortsFor, highestPort } from '../operations/create/choose-ports';
import { serverStartOf, serverVersionOf } from '../operations/create/inspect-image';
import { newAuthority } from '../operations/tls/authority';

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
): Promise<Blueprint> {
  const engine = await monitor.connect();
  const topology = existing(await monitor.askAll(topologyId));
  const first = existing(topology.nodes[0]);
  const silent = topology.nodes.find((n) => n.answer.kind !== 'data' && n.answer.kind !== 'sentinel');
  if (silent) {
    throw new Failure(text('{0} cannot be exported: {1} is not responding', topology.name, silent.name), {
      why: silent.answer.kind === 'unreachable' ? silent.answer.cause : undefined,
      next: text('Start all its nodes first.'),
    });
  }
  const { modules, exportedEntryPoint, moduleConf } = await serverStartOf(
    engine,
    containerOf(first).image,
    signal,
  );
  const published = topology.nodes.flatMap((node) => publishedPort(node) ?? []);
  return blueprintOf(topology, {
    // Compose prefixes everything it creates with the project's name, but a script's containers would clash with these.
    name: form === 'script' ? freeName(plainName(topology.name), namesInUse(monitor)) : undefined,
    ports: await freePortsFor(engine, published, highestPort(topology.shape)),
    server: await serverVersionOf(engine, containerOf(first).image, signal),
    modules,
    entryPoint: exportedEntryPoint,
    moduleConf,
    password: (await monitor.credentials.loginOf(topologyId, 'app')) !== undefined,
  });
}

const namesInUse = ({ store }: EngineMonitor): string[] =>
  store.topologies.flatMap(({ name, nodes }) => [
    plainName(name),
    ...nodes.flatMap(({ container }) => container?.networkName ?? []),
  ]);
