/** What an exercise does to containers. Unlike the commands of the same names, these protect no data: the loss is the lesson. */

import {
  killContainer,
  pauseContainer,
  stopContainer,
  unpauseContainer,
} from '../../../core/docker/containers/containers';
import { startServer } from '../../../core/docker/containers/start-server';
import type { NODE_ACTIONS } from '../../../core/model/exercise-plan';
import type { OperationContext } from '../../../core/model/operation-context';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { containerOf, isPaused, isUp } from '../../../core/model/topology';
import type { NodeControl } from '../../../core/monitor/roles';
import { settleAll } from '../../../topologies/nodes/wait';
import { confirmKilled, confirmStarted, confirmStopped } from '../../../topologies/verify/node-states';

export type ContainerAction = Exclude<(typeof NODE_ACTIONS)[number], 'partition'>;

/** A node that is in the wanted state is left alone, since the learner may have been quicker. @throws Failure, Cancelled */
export async function actOnContainers(
  monitor: NodeControl,
  action: ContainerAction,
  nodes: readonly NodeSnapshot[],
  operation: OperationContext,
): Promise<void> {
  const engine = await monitor.connect();
  await settleAll(
    nodes.map(async (node) => {
      const { id } = containerOf(node);
      if (action === 'kill' && isUp(node)) await killContainer(engine, id, 'SIGKILL');
      if (action === 'stop' || action === 'restart') await stopContainer(engine, id);
      if (action === 'restart' || (action === 'start' && !isUp(node))) await startServer(engine, id);
      if (action === 'pause' && !isPaused(node)) await pauseContainer(engine, id);
      if (action === 'unpause') await unpauseContainer(engine, id);
    }),
  );
  await monitor.relist();
  const confirm = {
    kill: confirmKilled,
    stop: confirmStopped,
    start: confirmStarted,
    restart: confirmStarted,
  };
  const ids = nodes.map(({ id }) => id);
  if (action !== 'pause' && action !== 'unpause') await confirm[action](monitor, ids, operation);
}
