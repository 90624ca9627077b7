import type { Engine } from '../../core/docker/engine';
import { hasImage } from '../../core/docker/images/images';
import { NEWEST_REDIS_IMAGE, OFFICIAL_IMAGES, officialImage } from '../../core/model/images/official-images';
import type { ServerVersion } from '../../core/model/images/server-version';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { requireContainer } from '../../core/model/topology';
import { ensureImage, readServerVersion } from '../servers/inspect-image';
import { readContainerImageName } from '../servers/running-image';
import type { OrphanedNode } from './orphaned-nodes';

/** The images that a topology is known to run: first those of its containers, whose tags may have moved since. */
export async function listTopologyImages(
  engine: Engine,
  { nodes, unfinishedChange, spec }: TopologySnapshot,
): Promise<string[]> {
  const reachableNodes = nodes.filter(({ container }) => !container?.isMachineUnreachable);
  const runningImages = await Promise.all(
    reachableNodes.map((node) => readContainerImageName(engine, requireContainer(node).id)),
  );
  const specImages = runningImages.length > 0 ? [] : [spec?.image];
  return [...new Set([...runningImages, unfinishedChange?.image, ...specImages])].flatMap(
    (image) => image || [],
  );
}

const isSameRelease = (a: ServerVersion, b: ServerVersion): boolean =>
  a.product === b.product && a.major === b.major && a.minor === b.minor;

/** The first of these images that the engine has and that contains this release of the server. */
async function findImageWithRelease(
  engine: Engine,
  server: ServerVersion,
  images: readonly string[],
  signal: AbortSignal,
): Promise<string | undefined> {
  for (const image of images) {
    if (!(await hasImage(engine, image, signal))) continue;
    if (isSameRelease(await readServerVersion(engine, image, signal), server)) return image;
  }
  return undefined;
}

/**
 * The image for a node. If an upgrade was interrupted, the one that wrote its data: the other may be unable to read it.
 * @param topologyImages from {@link listTopologyImages}, at least one
 * @throws Failure, Cancelled
 */
export async function chooseNodeImage(
  engine: Engine,
  { dataWriterVersion: server }: OrphanedNode,
  topologyImages: readonly string[],
  operation: OperationContext,
): Promise<string> {
  for (const image of topologyImages) await ensureImage(engine, image, operation);
  const writerImage =
    server &&
    topologyImages.length > 1 &&
    (await findImageWithRelease(engine, server, topologyImages, operation.signal));
  return writerImage || (topologyImages[0] ?? NEWEST_REDIS_IMAGE);
}

/**
 * The image for a topology of which nothing records one: the newest release that has written any of its data.
 * @param suggestedImage is taken if it contains that release
 * @throws Failure, Cancelled
 */
export async function chooseImageForData(
  engine: Engine,
  nodes: readonly OrphanedNode[],
  suggestedImage: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  const [newestVersion] = nodes
    .flatMap(({ dataWriterVersion: server }) => server ?? [])
    .sort((a, b) => b.major - a.major || b.minor - a.minor);
  if (!newestVersion) return suggestedImage ?? NEWEST_REDIS_IMAGE;
  const matchingOfficialImage = officialImage(newestVersion);
  const candidateImages = [
    ...(suggestedImage ? [suggestedImage] : []),
    matchingOfficialImage,
    ...OFFICIAL_IMAGES,
  ];
  return (
    (await findImageWithRelease(engine, newestVersion, candidateImages, signal)) ?? matchingOfficialImage
  );
}
