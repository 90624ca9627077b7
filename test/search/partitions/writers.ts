import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { connectTo } from '../states/servers';
import type { Write } from './account';
import type { Node } from './topology';

const EVERY_MS = 100;

/** Longer than any pause of a sequence, so that no acknowledgment is missed. In ms. */
const REPLY_MS = 600_000;

/** The tag puts all keys into the first shard of a cluster. They are too short to be compressed in a snapshot. */
export const KEY_PATTERN = /\{b\}w\d{6}/g;

/** One client at each node, which writes new keys for as long as that node accepts them, whatever its side. */
export class Writers {
  readonly acknowledged: Write[] = [];
  readonly #connections = new Map<Node, Redis>();
  readonly #running: Promise<unknown>;
  #next = 0;
  #isStopped = false;

  constructor(nodes: readonly Node[]) {
    this.#running = Promise.all(nodes.map((node) => this.#writeTo(node)));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const connection of this.#connections.values()) connection.disconnect();
    await this.#running;
  }

  async #writeTo(node: Node): Promise<void> {
    for (; !this.#isStopped; await sleep(EVERY_MS)) {
      let connection = this.#connections.get(node);
      if (!connection || connection.status === 'end') {
        connection = connectTo(node.port, undefined, REPLY_MS);
        this.#connections.set(node, connection);
      }
      const key = `{b}w${String(this.#next++).padStart(6, '0')}`;
      // Replicas and stopped nodes refuse, which is no finding.
      const [reply] = await Promise.allSettled([connection.set(key, 1)]);
      if (reply.status === 'fulfilled') this.acknowledged.push({ key, node: node.name, at: Date.now() });
    }
  }
}
