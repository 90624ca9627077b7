import { randomUUID } from 'node:crypto';
import { DATA_DIR } from '../../model/config/node-paths';
import { LABEL } from '../../stored/labels';
import type { NodeVolume } from '../../stored/node-volumes';
import { createContainer } from '../containers/containers';
import { removeUnstartedHelpersOfVolume } from '../containers/helper-container';
import type { Engine } from '../engine';

/**
 * Creates a container that never runs, through which the files in a node's volume can be read and written. If the
 * caller dies before removing it, it goes with the next call or with the topology.
 * @param image any that the engine has
 * @returns its id
 * @throws Failure, Cancelled
 */
export async function createVolumeAccessContainer(
  engine: Engine,
  { volume, topology }: NodeVolume,
  image: string,
  signal: AbortSignal,
): Promise<string> {
  await removeUnstartedHelpersOfVolume(engine, volume);
  const options = {
    name: `${volume}-files`,
    image,
    command: ['true'],
    labels: { [LABEL.held]: randomUUID(), [LABEL.topology]: topology },
    volume: { name: volume, target: DATA_DIR },
  };
  return createContainer(engine, options, signal);
}
