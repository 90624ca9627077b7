/** Finds out whether a master whose writes are paused will stay one, once the nodes reach each other again. */

import { selfPeer } from '../../core/model/cluster-facts';
import { errorMessage, existing } from '../../core/model/failure';
import { addressOf, parseClientList } from '../../core/model/parse/client-list';
import { answeredIn, parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { fieldsOf, sentinelView } from '../../core/model/parse/sentinel';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { isAt, observedRole, viewsOf } from '../../core/model/topology';
import type { NodeConnection } from '../../core/redis/connection';
import { isServerTrouble, type Task } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';

/**
 * Whether every node that could help to replace a master has it as one, and hears from it again.
 * @param reconnectedAt by `performance.now()`, like the result
 * @returns 0 if not; otherwise the time from which its pause could make a sentinel doubt it again
 */
export async function trustedUntil(
  { monitor, topology }: Task,
  master: NodeSnapshot,
  toMaster: NodeConnection,
  reconnectedAt: number,
): Promise<number> {
  const ask = async (node: NodeSnapshot): Promise<number> => {
    const connection = await monitor.connectionTo(node.id);
    if (topology.shape === 'cluster') {
      const reply = String(await connection.run(['CLUSTER', 'NODES']));
      const peer = parseClusterNodes(reply).peers.find(({ id }) => id === selfPeer(master)?.id);
      const isWell = peer?.flags.includes('master') && !peer.flags.some((flag) => /^fail\??$/.test(flag));
      return peer && isWell && answeredIn(reply).includes(peer.id) ? Number.POSITIVE_INFINITY : 0;
    }
    const name = viewsOf(node)[0]?.masterName;
    if (name === undefined) return Number.POSITIVE_INFINITY;
    const askedAt = performance.now();
    const fields = existing(fieldsOf(await connection.run(['SENTINEL', 'MASTER', name])));
    const { masterIp, masterPort, flags, downAfterMs } = sentinelView(fields, [], [], '');
    const heardAt = askedAt - Number(fields.get('last-ok-ping-reply'));
    const isWell = isAt(master, masterIp, masterPort) && !flags.some((flag) => /_down|failover/.test(flag));
    return isWell && heardAt > reconnectedAt ? heardAt + downAfterMs : 0;
  };
  const others = topology.nodes.filter((node) => node !== master && node.container?.state === 'running');
  try {
    await freeSentinels(toMaster);
    return others.every(observedRole) ? Math.min(...(await settleAll(others.map(ask)))) : 0;
  } catch (error) {
    if (!isServerTrouble(error)) throw error;
    monitor.log.debug(`asking about ${master.name}: ${errorMessage(error)}`);
    return 0;
  }
}

/**
 * The pause also holds back a sentinel's PUBLISH, and its pings behind that, so it would replace a healthy master. On a new
 * connection, it pings first.
 */
async function freeSentinels(toMaster: NodeConnection): Promise<void> {
  for (const client of parseClientList(String(await toMaster.run(['CLIENT', 'LIST']))))
    if (client.name.startsWith('sentinel-') && client.command === 'publish')
      await toMaster.batch([['CLIENT', 'KILL', 'ADDR', addressOf(client)]]);
}
