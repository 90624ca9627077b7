import { errorMessage } from '../../core/model/failure';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { nameList, type Text, text } from '../../core/model/text';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { NoReplyError } from '../../core/redis/reply';
import { readNodeInfo } from '../nodes/node-state';
import { awaitAllThenThrow } from '../nodes/wait';

/**
 * Names the sentinels that cannot act yet in the topologies of nodes that have just come back. Nothing else shows that the
 * next failover would be late, and waiting it out would cost every caller 30 seconds.
 */
export async function describeTiltedSentinels(
  monitor: ServerAndContainerAccess,
  resumedNodes: readonly NodeSnapshot[],
): Promise<Text[]> {
  const sentinels = monitor.store.topologies
    .filter(({ nodes }) => nodes.some(({ id }) => resumedNodes.some((node) => node.id === id)))
    .flatMap(({ nodes }) => nodes)
    .filter(
      ({ intendedRole: intended, container }) => intended === 'sentinel' && container?.state === 'running',
    );
  const states = await awaitAllThenThrow(sentinels.map((node) => readTiltState(monitor, node)));
  const describeSentinelsInState = (state: TiltState, formatMessage: (names: Text) => Text): Text[] => {
    const names = sentinels.filter((_, i) => states[i] === state).map(({ name }) => name);
    return names.length > 0 ? [formatMessage(nameList(names))] : [];
  };
  return [
    ...describeSentinelsInState('tilt', (names) =>
      text(
        'TILT mode on {0}: a sentinel that was paused or blocked starts no failover for 30 seconds.',
        names,
      ),
    ),
    ...describeSentinelsInState('silent', (names) =>
      text(
        'No reply from {0}: a sentinel that is blocked enters TILT mode, and then starts no failover for 30 seconds.',
        names,
      ),
    ),
  ];
}

type TiltState = 'tilt' | 'silent' | undefined;

async function readTiltState(monitor: ServerAndContainerAccess, node: NodeSnapshot): Promise<TiltState> {
  try {
    return (await readNodeInfo(monitor, node, 'sentinel')).get('sentinel_tilt') === '1' ? 'tilt' : undefined;
  } catch (error) {
    if (error instanceof NoReplyError) return 'silent';
    // A sentinel that we cannot reach or log in to must not fail a start that has succeeded. `status` reports it.
    monitor.log.warn(`TILT mode of ${node.name}: ${errorMessage(error)}`);
    return undefined;
  }
}
