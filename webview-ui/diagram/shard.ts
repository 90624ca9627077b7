import { isSilent } from '../../src/domain/node-health';
import type { NodeSnapshot } from '../../src/domain/snapshot';
import { type Child, el, type VNode } from '../elements';
import type { Scene } from '../scene';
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
 * @param rows the same nodes in the order shown
 */
export function shardRows(nodes: readonly NodeSnapshot[], scene: Scene, rows = nodes): VNode {
  const [master] = nodes;
  const rate = (master && scene.history.of(master.id, 'bytesPerSecond')?.last?.value) || 0;
  const isOff = scene.health.level === 'off';
  const at = master ? rows.indexOf(master) : 0;
  const flow = (direction: 'up' | 'down', from: number, to: number): Child => {
    const replicas = rows.slice(from, to + 1).filter((node) => node !== master);
    if (replicas.length === 0) return undefined;
    const isCut =
      isSilent(master) ||
      replicas.every(
        (replica) =>
          replica.answer.kind !== 'pending' && replica.answer.kind !== 'notAsked' && !isFollowing(replica),
      );
    // Moving dashes make the browser draw 60 frames a second; they do so only while clients write.
    const still = rate <= idleRate(scene.structure.sentinels.length) || isCut;
    return el('i', {
      key: direction,
      class: `flow${direction === 'up' ? ' up' : ''}${still ? ' still' : ''}${isCut && !isOff ? ' cut' : ''}`,
      css: { '--pace': `${pace(rate).toFixed(1)}s`, '--from': `${from}`, '--to': `${to}` },
    });
  };
  return el(
    'div',
    { key: 'branch', class: 'branch' },
    flow('up', 0, at),
    flow('down', at, rows.length - 1),
    el('ul', { key: 'nodes' }, ...rows.map((node) => nodeRow(node, scene))),
  );
}
