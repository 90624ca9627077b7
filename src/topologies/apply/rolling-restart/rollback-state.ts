import * as z from 'zod/mini';
import type { Engine } from '../../../core/docker/engine';
import { readContainerFile, writeContainerFiles } from '../../../core/docker/files/files';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { masterOf, requireContainer } from '../../../core/model/topology';
import { needsImageChange, type RollingRestartChange } from '../../servers/node-change';
import { serverOwnedTarFile } from '../../servers/node-config';
import { imageIdOf } from '../../servers/running-image';

/** The file that holds a replica's rollback state. It is outside the volume, so it goes away with the container. */
const ROLLBACK_STATE_FILE = '.topology-predecessor';

const rollbackStateSchema = z.object({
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
export type ReplicaRollbackState = z.infer<typeof rollbackStateSchema>;

/** @throws Failure */
export const writeRollbackState = (
  engine: Engine,
  containerId: string,
  rollbackState: ReplicaRollbackState,
): Promise<void> =>
  writeContainerFiles(engine, containerId, '/', [
    serverOwnedTarFile(ROLLBACK_STATE_FILE, JSON.stringify(rollbackState)),
  ]);

/** Undefined unless the node is a replica whose master is still the same. @throws Failure */
export async function readRollbackState(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
): Promise<ReplicaRollbackState | undefined> {
  const master = masterOf(node, topology);
  const file =
    master && (await readContainerFile(engine, requireContainer(node).id, `/${ROLLBACK_STATE_FILE}`));
  if (!file?.length) return undefined;
  const rollbackState = rollbackStateSchema.parse(JSON.parse(file.toString('latin1')));
  if (rollbackState.master !== master?.container?.id) return undefined;
  return (await imageIdOf(engine, rollbackState.image)) === rollbackState.imageId
    ? rollbackState
    : { ...rollbackState, image: rollbackState.imageId };
}

/** The rollback state of a replica, if a change takes it back to that image. @throws Failure */
export async function findRollbackStateForImage(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  change: RollingRestartChange,
): Promise<ReplicaRollbackState | undefined> {
  if (change.image === undefined || !needsImageChange(node, change)) return undefined;
  const rollbackState = await readRollbackState(engine, topology, node);
  return rollbackState && rollbackState.imageId === (await imageIdOf(engine, change.image))
    ? rollbackState
    : undefined;
}
