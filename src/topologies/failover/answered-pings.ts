import type { Check } from '../../core/model/checks';
import { text } from '../../core/model/text';
import type { NodeHandle } from '../nodes/node-handle';
import { checkUntil } from '../verify/checks';

/**
 * Waits until cluster nodes that are about to change roles have no ping under way. A link to a node that has just
 * restarted counts as connected while TCP is still retrying, and the ping that waits in it names the sender's old role.
 * If that arrives after the failover, the receiver makes the two each other's replica and hangs (seen on Redis 8.0.2;
 * see `mastersTakeOver`).
 * @param receivers the nodes that can be expected to answer
 * @throws Cancelled
 */
export function provePingsAnswered(
  senders: readonly Pick<NodeHandle, 'name' | 'connection'>[],
  receivers: readonly Pick<NodeHandle, 'connection'>[],
  patienceMs: number,
  signal: AbortSignal,
): Promise<Check> {
  // Once for each link is enough: in a large cluster, some ping is always under way.
  const answered = new Set<string>();
  let ids: unknown[] | undefined;
  const what = text('The nodes answer each other on the cluster bus');
  return checkUntil(what, { timeoutMs: patienceMs, signal }, async () => {
    ids ??= await Promise.all(receivers.map(({ connection }) => connection.run(['CLUSTER', 'MYID'])));
    const evidence: string[] = [];
    for (const { name, connection } of senders)
      for (const line of String(await connection.run(['CLUSTER', 'NODES'])).split('\n')) {
        const [id, address, flags, , pingSent, , , state] = line.split(' ');
        if (!ids.includes(id) || flags?.includes('myself')) continue;
        const link = `${name} to ${address}`;
        if (pingSent === '0' && state === 'connected') answered.add(link);
        if (!answered.has(link)) evidence.push(`${link}: no pong`);
      }
    return { passed: evidence.length === 0, evidence };
  });
}
