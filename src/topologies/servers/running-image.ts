import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { ignoreNotFound } from '../../core/docker/engine-errors';
import { inspectImage } from '../../core/docker/images/images';

/** The id of the image that a name means now; undefined if the engine has none. @throws Failure, Cancelled */
export function imageIdOf(engine: Engine, image: string, signal?: AbortSignal): Promise<string | undefined> {
  return inspectImage(engine, image, signal).then(({ id }) => id, ignoreNotFound);
}

/**
 * Names the image that a container runs: by its tag, or by its id once a pull has moved the tag. If the image itself was
 * deleted by force, the tag is all that is left.
 * @throws Failure, Cancelled
 */
export async function runningImage(
  engine: Engine,
  containerId: string,
  signal?: AbortSignal,
): Promise<string> {
  const { Image: id, Config } = await inspectContainer(engine, containerId, signal);
  const actual = await imageIdOf(engine, id, signal);
  return actual === undefined || actual === (await imageIdOf(engine, Config.Image, signal))
    ? Config.Image
    : id;
}
