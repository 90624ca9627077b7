import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { isContainerFolder } from '../../core/docker/files/files';
import { listImageCopyTargets } from '../../core/docker/images/images';
import type { ServerStartup } from '../../core/docker/servers/read-startup';
import { dataFilesOf, findMountOf, mountSourcePath } from '../../core/model/config/data-files';
import type { DataNodeEvidence } from '../../core/model/observed/evidence/data-node';
import type {
  EngineEvidence,
  ServerSharingDataFiles,
  UnreadConfigFile,
} from '../../core/model/observed/evidence/engine';
import type { ServerEvidence } from '../../core/model/observed/evidence/server';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { requireContainer } from '../../core/model/topology';
import { isWithinPath } from '../../core/model/util/is-within-path';
import { queryDataEvidence } from '../../core/redis/queries/query-evidence';
import { findKnownImageByName } from '../../core/startup/images';
import type { EvidenceGatheringContext } from './evidence-round';
import { type InspectedContainer, inspectedMountsOf } from './mounts';

const SERVER_CONFIG_PATTERN = /\/(?![^/]*sentinel)[^/]*(redis|valkey)[^/]*\.conf$/i;

/**
 * A configuration file, mounted or built into the image, whose settings the server does not have.
 * @param path the file in its command
 * @throws Failure
 */
export async function findUnreadConfigFile(
  engine: Engine,
  inspected: InspectedContainer,
  path: string | undefined,
  startup: ServerStartup | undefined,
  { configFile }: DataNodeEvidence,
): Promise<UnreadConfigFile | undefined> {
  const binds = inspectedMountsOf(inspected).filter(({ type }) => type === 'bind');
  const namedPath = configFile || path;
  if (namedPath) {
    const mount = findMountOf(namedPath, binds);
    return mount && (await isContainerFolder(engine, inspected.Id, namedPath))
      ? {
          path: namedPath,
          hostPath: mountSourcePath(namedPath, mount),
          isFolder: true,
          isNamedInCommand: true,
        }
      : undefined;
  }
  // A script may pass the file on in another way, so this takes a command that is understood completely.
  if (configFile !== '' || startup?.persistence === undefined) return undefined;
  const isUnusedConfigFile = (file: string): boolean =>
    SERVER_CONFIG_PATTERN.test(file) && !inspected.Args.some((arg) => arg.includes(file));
  const configMount = binds.find(({ destination }) => isUnusedConfigFile(destination));
  if (configMount)
    return {
      path: configMount.destination,
      hostPath: configMount.source,
      isFolder: await isContainerFolder(engine, inspected.Id, configMount.destination),
    };
  const copiedPath = findKnownImageByName(inspected.Config.Image)
    ? undefined
    : (await listImageCopyTargets(engine, inspected.Image)).find(isUnusedConfigFile);
  return copiedPath === undefined ? undefined : { path: copiedPath, hostPath: undefined, isFolder: false };
}

/** Other servers that mount this node's data folder. */
export function findServersSharingData(
  node: NodeSnapshot,
  evidence: ServerEvidence & DataNodeEvidence & EngineEvidence,
  otherNodes: readonly NodeSnapshot[],
  { containers: rows }: EvidenceGatheringContext,
): NodeSnapshot[] {
  const files = dataFilesOf(node, evidence, evidence.container?.mounts ?? []);
  if (files.length === 0) return [];
  const sharingRows = rows.filter(
    ({ facts, mountSources = [] }) =>
      facts.id === node.container?.id ||
      mountSources.some((source) => files.some(({ hostPath: place }) => isWithinPath(place, source))),
  );
  const ids = new Set<string | undefined>(sharingRows.map(({ facts }) => facts.id));
  return otherNodes.filter(
    ({ pollResult, container }) => pollResult.kind === 'data' && ids.has(container?.id),
  );
}

/** Where a server of another topology keeps its data. @throws Failure, NoRouteError, NoReplyError, ServerError */
export async function readOtherServerDataFiles(
  engine: Engine,
  node: NodeSnapshot,
  { connectionTo, now }: EvidenceGatheringContext,
): Promise<ServerSharingDataFiles> {
  const [inspected, dataEvidence] = await Promise.all([
    inspectContainer(engine, requireContainer(node).id),
    connectionTo(node.id).then((connection) => queryDataEvidence(connection, now)),
  ]);
  return {
    id: node.id,
    name: node.name,
    files: dataFilesOf(node, dataEvidence, inspectedMountsOf(inspected)),
  };
}
