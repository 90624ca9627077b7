import type { Engine } from '../../core/docker/engine';
import { hasImage } from '../../core/docker/images/images';
import { NEWEST_REDIS, OFFICIAL_IMAGES, officialImage } from '../../core/model/images/official-images';
import type { ServerVersion } from '../../core/model/images/server-version';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import { fetchImage, serverVersionOf } from '../servers/inspect-image';
import { runningImage } from '../servers/running-image';
import type { LeftNode } from './left-nodes';

/** The images that a topology is known to run: first those of its containers, whose tags may have moved since. */
export async function knownImages(
  engine: Engine,
  { nodes, unfinishedChange, spec }: TopologySnapshot,
): Promise<string[]> {
  const reached = nodes.filter(({ container }) => !container?.machineIsAway);
  const running = await Promise.all(reached.map((node) => runningImage(engine, containerOf(node).id)));
  const described = running.length > 0 ? [] : [spec?.image];
  return [...new Set([...running, unfinishedChange?.image, ...described])].flatMap((image) => image || []);
}

const isSameRelease = (a: ServerVersion, b: ServerVersion): boolean =>
  a.product === b.product && a.major === b.major && a.minor === b.minor;

/** The first of these images that the engine has and that contains this release of the server. */
async function imageWith(
  engine: Engine,
  server: ServerVersion,
  images: readonly string[],
  signal: AbortSignal,
): Promise<string | undefined> {
  for (const image of images) {
    if (!(await hasImage(engine, image, signal))) continue;
    if (isSameRelease(await serverVersionOf(engine, image, signal), server)) return image;
  }
  return undefined;
}

/**
 * The image for a node. If an upgrade was interrupted, the one that wrote its data: the other may be unable to read it.
 * @param known from {@link knownImages}, at least one
 * @throws Failure, Cancelled
 */
export async function imageFor(
  engine: Engine,
  { server }: LeftNode,
  known: readonly string[],
  operation: OperationContext,
): Promise<string> {
  for (const image of known) await fetchImage(engine, image, operation);
  const writer = server && known.length > 1 && (await imageWith(engine, server, known, operation.signal));
  return writer || (known[0] ?? NEWEST_REDIS);
}

/**
 * The image for a topology of which nothing records one: the newest release that has written any of its data.
 * @param suggested is taken if it contains that release
 * @throws Failure, Cancelled
 */
export async function imageForData(
  engine: Engine,
  nodes: readonly LeftNode[],
  suggested: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  const [newest] = nodes
    .flatMap(({ server }) => server ?? [])
    .sort((a, b) => b.major - a.major || b.minor - a.minor);
  if (!newest) return suggested ?? NEWEST_REDIS;
  const official = officialImage(newest);
  const preferred = [...(suggested ? [suggested] : []), official, ...OFFICIAL_IMAGES];
  return (await imageWith(engine, newest, preferred, signal)) ?? official;
}
