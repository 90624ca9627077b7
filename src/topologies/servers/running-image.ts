import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { ignoreNotFound } from '../../core/docker/engine-errors';
import { inspectImage } from '../../core/docker/images/images';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, requireContainer } from '../../core/model/topology';
import type { EngineAccess } from '../../core/monitor/monitor-interfaces';

/** The id of the image that a name means now; undefined if the engine has none. @throws Failure, Cancelled */
export function imageIdOf(engine: Engine, image: string, signal?: AbortSignal): Promise<string | undefined> {
  return inspectImage(engine, image, signal).then(({ id }) => id, ignoreNotFound);
}

/**
 * Names the image that a container runs: by its tag, or by its id once a pull has moved the tag. If the image itself was
 * deleted by force, the tag is all that is left.
 * @throws Failure, Cancelled
 */
export async function readContainerImageName(
  engine: Engine,
  containerId: string,
  signal?: AbortSignal,
): Promise<string> {
  const { Image: id, Config } = await inspectContainer(engine, containerId, signal);
  const runningId = await imageIdOf(engine, id, signal);
  return runningId === undefined || runningId === (await imageIdOf(engine, Config.Image, signal))
    ? Config.Image
    : id;
}

/**
 * Returns a remark if a tag refers to another image than the one that the topology runs under that name.
 * @throws Failure, Cancelled
 */
export async function movedImageTagRemarks(
  monitor: EngineAccess,
  topology: TopologySnapshot,
  image: string,
): Promise<Text[]> {
  const [node] = dataNodes(topology);
  if (!node || image !== topology.spec?.image || topology.unfinishedChange?.image !== undefined) return [];
  const engine = await monitor.connect();
  const taggedId = await imageIdOf(engine, image);
  const runningId = await imageIdOf(engine, await readContainerImageName(engine, requireContainer(node).id));
  return taggedId === undefined || taggedId === runningId
    ? []
    : [text('{0} now refers to a different image from the one that {1} is running.', image, topology.name)];
}
