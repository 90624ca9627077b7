import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { isFolder } from '../../core/docker/files/files';
import { copiedPaths } from '../../core/docker/images/images';
import { dataFilesOf, mountAt, sourceOf } from '../../core/model/config/data-files';
import {
  isBelow,
  type Mount,
  type NodeEvidence,
  type OtherServer,
  type UnreadConfig,
} from '../../core/model/observed/evidence';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import { askDataEvidence } from '../../core/redis/queries/query-evidence';
import { imageNamed } from '../../core/startup/images';
import type { Startup } from '../../core/startup/read-startup';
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
