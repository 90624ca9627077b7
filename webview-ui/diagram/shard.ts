import { isSilent } from '../../src/domain/health/node-health';
import { chainDepths, isInLoop } from '../../src/domain/health/replica-chains';
import type { NodeSnapshot } from '../../src/domain/snapshot';
import type { Shard } from '../../src/domain/topology';
import { type Child, el, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { isFollowing, nodeRow } from './node-row';

/** Duration of the dashes' animation, s: the more bytes, the faster, up to what the eye can follow. */
const pace = (bytesPerSecond: number): number => Math.max(0.5, 2.4 - Math.log10(bytesPerSecond + 1) * 0.4);

/**
 * Bytes per second below which nothing but the servers themselves writes: an idle master sends a PING of 14 bytes, and
 * passes on what each sentinel publishes every 2 s, 134 bytes with short addresses (measured on Redis 7.0.15).
 */
const idleRate = (sentinels: number): number => 15 + 200 * sentinels;

/**
 * A master with its replicas, connected by a line that shows the replication traffic. The line is broken if no replica
 * receives any: it also passes replicas that are stopped on its way to others, and those show their own state.
 * A replica of a replica is not on that line, but indented.
 * @param order the same nodes in the order shown; by default, each follows the node that it replicates
 */
export function shardRows(shards: readonly Shard[], scene: Scene, order?: readonly NodeSnapshot[]): VNode {
  const depths = new Map(shards.flatMap((shard) => [...chainDepths(shard, scene.snapshot)]));
  const rows = order ?? [...depths.keys()];
  const [master] = depths.keys();
  const isDirect = (node: NodeSnapshot): boolean => depths.get(node) === 0;
  const rate = (master && scene.history.of(master.id, 'bytesPerSecond')?.last?.value) || 0;
  const isOff = scene.health.level === 'off';
  const at = master ? rows.indexOf(master) : 0;
  const flow = (direction: 'up' | 'down', from: number, to: number): Child => {
    const replicas = rows.slice(from, to + 1).filter((node) => node !== master && isDirect(node));
    if (replicas.length === 0) return undefined;
    const isCut =
      isSilent(master) ||
      replicas.every(
        (replica) =>
          replica.answer.kind !== 'pending' &&
          replica.answer.kind !== 'notAsked' &&
          (!isFollowing(replica) || isInLoop(replica, scene.snapshot)),
      );
    // Moving dashes make the browser draw 60 frames a second; they do so only while clients write.
    const still = rate <= idleRate(scene.structure.sentinels.length) || isCut;
    return el('i', {
      key: direction,
      class: `flow${direction === 'up' ? ' up' : ''}${still ? ' still' : ''}${isCut && !isOff && !scene.doing ? ' cut' : ''}`,
      css: { '--pace': `${pace(rate).toFixed(1)}s`, '--from': `${from}`, '--to': `${to}` },
    });
  };
  return el(
    'div',
    { key: 'branch', class: 'branch' },
    flow('up', rows.findIndex(isDirect), at),
    flow('down', at, rows.findLastIndex(isDirect)),
    el('ul', { key: 'nodes' }, ...rows.map((node) => nodeRow(node, scene, depths.get(node)))),
  );
}
