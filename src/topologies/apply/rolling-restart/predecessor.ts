import * as z from 'zod/mini';
import type { Engine } from '../../../core/docker/engine';
import { putFiles, readFile } from '../../../core/docker/files/files';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { containerOf, masterOf } from '../../../core/model/topology';
import { serverFile } from '../../servers/node-config';
import { imageIdOf } from '../../servers/running-image';
import { type NodeChange, needsImage } from './restart-plan';

/** Outside the volume, so it goes away with the container. */
const FILE = '.topology-predecessor';

const schema = z.object({
  image: z.string(),
  imageId: z.string(),
  /** The id of the container of its master, which did not have the change yet. */
  master: z.string(),
  conf: z.string(),
  nodesConf: z.optional(z.string()),
});

/**
 * What a replica was before it got a change ahead of its master. It cannot return with its present files, which the old
 * server may be unable to read. But it can with these, and with a new copy of the master's data.
 */
export type Predecessor = z.infer<typeof schema>;

/** @throws Failure */
export const keepPredecessor = (
  engine: Engine,
  containerId: string,
  predecessor: Predecessor,
): Promise<void> => putFiles(engine, containerId, '/', [serverFile(FILE, JSON.stringify(predecessor))]);

/** Undefined unless the node is a replica whose master is still the same. @throws Failure */
export async function predecessorOf(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
): Promise<Predecessor | undefined> {
  const master = masterOf(node, topology);
  const file = master && (await readFile(engine, containerOf(node).id, `/${FILE}`));
  if (!file?.length) return undefined;
  const found = schema.parse(JSON.parse(file.toString('latin1')));
  if (found.master !== master?.container?.id) return undefined;
  return (await imageIdOf(engine, found.image)) === found.imageId
    ? found
    : { ...found, image: found.imageId };
}

/** The predecessor of a replica, if a change takes it back to that image. @throws Failure */
export async function returnOf(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  change: NodeChange,
): Promise<Predecessor | undefined> {
  if (change.image === undefined || !needsImage(node, change)) return undefined;
  const found = await predecessorOf(engine, topology, node);
  return found && found.imageId === (await imageIdOf(engine, change.image)) ? found : undefined;
}
