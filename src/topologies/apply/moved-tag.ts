import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import type { EngineAccess } from '../../core/monitor/roles';
import { imageIdOf, runningImage } from '../servers/running-image';
import { isDataNode } from './rolling-restart/restart-plan';

/** Says that a tag means another image than a topology runs under that name. @throws Failure, Cancelled */
export async function movedTag(
  monitor: EngineAccess,
  topology: TopologySnapshot,
  image: string,
): Promise<Text[]> {
  const node = topology.nodes.find(isDataNode);
  if (!node || image !== topology.spec?.image || topology.unfinishedChange?.image !== undefined) return [];
  const engine = await monitor.connect();
  const meant = await imageIdOf(engine, image);
  const running = await imageIdOf(engine, await runningImage(engine, containerOf(node).id));
  return meant === undefined || meant === running
    ? []
    : [text('{0} now refers to a different image from the one that {1} is running.', image, topology.name)];
}
