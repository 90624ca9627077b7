import * as z from 'zod/mini';
import type { Engine } from '../../../core/docker/engine';
import { putFiles, readContainerFile } from '../../../core/docker/files/files';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { masterOf, requireContainer } from '../../../core/model/topology';
import { needsImage, type RestartChange } from '../../servers/node-change';
import { serverFile } from '../../servers/node-config';
import { imageIdOf } from '../../servers/running-image';

/** The file that holds a replica's predecessor. It is outside the volume, so it goes away with the container. */
const PREDECESSOR_FILE = '.topology-predecessor';

const predecessorSchema = z.object({
  image: z.string(),
  imageId: z.string(),
  /** The id of the container of its master, which did not have the change yet. */
  master: z.string(),
  conf: z.string(),
  nodesConf: z.optional(z.string()),
});

/**
 * The image and configuration that a replica had before it got a change ahead of its master. It cannot go back with its
 * present files, which the old server may be unable to read. But it can with these, and with a new copy of the master's
 * data.
 */
export type Predecessor = z.infer<typeof predecessorSchema>;

/** @throws Failure */
export const writePredecessor = (
  engine: Engine,
  containerId: string,
  predecessor: Predecessor,
): Promise<void> =>
  putFiles(engine, containerId, '/', [serverFile(PREDECESSOR_FILE, JSON.stringify(predecessor))]);

/** Undefined unless the node is a replica whose master is still the same. @throws Failure */
export async function readPredecessor(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
): Promise<Predecessor | undefined> {
  const master = masterOf(node, topology);
  const file = master && (await readContainerFile(engine, requireContainer(node).id, `/${PREDECESSOR_FILE}`));
  if (!file?.length) return undefined;
  const predecessor = predecessorSchema.parse(JSON.parse(file.toString('latin1')));
  if (predecessor.master !== master?.container?.id) return undefined;
  return (await imageIdOf(engine, predecessor.image)) === predecessor.imageId
    ? predecessor
    : { ...predecessor, image: predecessor.imageId };
}

/** The predecessor of a replica, if a change takes it back to that image. @throws Failure */
export async function findRevertTarget(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  change: RestartChange,
): Promise<Predecessor | undefined> {
  if (change.image === undefined || !needsImage(node, change)) return undefined;
  const predecessor = await readPredecessor(engine, topology, node);
  return predecessor && predecessor.imageId === (await imageIdOf(engine, change.image))
    ? predecessor
    : undefined;
}
