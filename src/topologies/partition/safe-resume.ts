/** Finds out whether a master whose writes are paused will stay one, once the nodes reach each other again. */

import { myselfEntryOf } from '../../core/model/cluster-facts';
import { errorMessage, requireTopologyExists } from '../../core/model/failure';
import { clientAddressOf, parseClientList } from '../../core/model/parse/client-list';
import { parseClusterNodes, respondingPeerIds } from '../../core/model/parse/cluster-nodes';
import { flatReplyToMap, parseSentinelView } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { isNodeAtAddress, observedRole, sentinelViewsOf } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { isServerRequestError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';

/**
 * Checks whether every node that could help to replace a master knows it as master, and hears from it again.
 * @param reconnectedAt by `performance.now()`, like the result
 * @returns 0 if not; otherwise the time from which the pause could make a sentinel consider the master down again
 */
export async function readSafeResumeDeadline(
  { monitor, topology }: TopologyOperationScope<RedisServerAccess>,
  master: NodeSnapshot,
  masterConnection: NodeConnection,
  reconnectedAt: number,
): Promise<number> {
  const readDeadlineOf = async (node: NodeSnapshot): Promise<number> => {
    const connection = await monitor.connectionTo(node.id);
    if (topology.shape === 'cluster') {
      const reply = String(await connection.run(['CLUSTER', 'NODES']));
      const peer = parseClusterNodes(reply).peers.find(({ id }) => id === myselfEntryOf(master)?.id);
      const isHealthy = peer?.flags.includes('master') && !peer.flags.some((flag) => /^fail\??$/.test(flag));
      return peer && isHealthy && respondingPeerIds(reply).includes(peer.id) ? Number.POSITIVE_INFINITY : 0;
    }
    const masterName = sentinelViewsOf(node)[0]?.masterName;
    if (masterName === undefined) return Number.POSITIVE_INFINITY;
    const sentAt = performance.now();
    const fields = requireTopologyExists(
      flatReplyToMap(await connection.run(['SENTINEL', 'MASTER', masterName])),
    );
    const { masterIp, masterPort, flags, downAfterMs } = parseSentinelView(fields, [], [], '');
    const lastPongAt = sentAt - Number(fields.get('last-ok-ping-reply'));
    const isMasterHealthy =
      isNodeAtAddress(master, masterIp, masterPort) && !flags.some((flag) => /_down|failover/.test(flag));
    return isMasterHealthy && lastPongAt > reconnectedAt ? lastPongAt + downAfterMs : 0;
  };
  const others = topology.nodes.filter((node) => node !== master && node.container?.state === 'running');
  try {
    await disconnectBlockedSentinels(masterConnection);
    return others.every(observedRole)
      ? Math.min(...(await awaitAllThenThrow(others.map(readDeadlineOf))))
      : 0;
  } catch (error) {
    if (!isServerRequestError(error)) throw error;
    monitor.log.debug(`asking about ${master.name}: ${errorMessage(error)}`);
    return 0;
  }
}

/**
 * The pause also holds back a sentinel's PUBLISH, and the pings queued behind it, so the sentinel would replace a
 * healthy master. On a new connection, a sentinel pings first.
 */
async function disconnectBlockedSentinels(masterConnection: NodeConnection): Promise<void> {
  for (const client of parseClientList(String(await masterConnection.run(['CLIENT', 'LIST']))))
    if (client.name.startsWith('sentinel-') && client.command === 'publish')
      await masterConnection.runAllSettled([['CLIENT', 'KILL', 'ADDR', clientAddressOf(client)]]);
}
