import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { parseInfo } from '../../../src/domain/parse/info';
import { messageOf } from '../../lab/say';
import { connectTo } from '../states/servers';
import { type Data, type Entry, placeOf } from './data';

export type Info = ReadonlyMap<string, string>;

type Command = readonly [name: string, ...args: (string | number)[]];

const LOOK_EVERY_MS = 150;

/**
 * Waits until nothing is missing. An error counts as missing, since servers that start or synchronize reject commands.
 * @param missing says what is still missing
 * @returns what was missing when the time was up
 */
export async function waitFor(
  limitMs: number,
  missing: () => Promise<string | undefined>,
): Promise<string | undefined> {
  for (const end = Date.now() + limitMs; ; await sleep(LOOK_EVERY_MS)) {
    const what = await missing().catch(messageOf);
    if (what === undefined || Date.now() > end) return what;
  }
}

/** One connection to each server, by its port. */
export class Connections {
  readonly #open = new Map<number, Redis>();

  /** Sends commands in one go. @returns their replies */
  async sendAll(port: number, commands: readonly Command[]): Promise<unknown[]> {
    let connection = this.#open.get(port);
    if (!connection || connection.status === 'end') {
      connection = connectTo(port, undefined, 20_000);
      this.#open.set(port, connection);
    }
    const pipeline = connection.pipeline();
    for (const [name, ...args] of commands) pipeline.call(name, ...args);
    return ((await pipeline.exec()) ?? []).map(([error, reply], i) => {
      if (error) throw new Error(`${commands[i]?.join(' ')} on ${port}: ${error.message}`);
      return reply;
    });
  }

  async send(port: number, ...command: Command): Promise<unknown> {
    return (await this.sendAll(port, [command]))[0];
  }

  async info(port: number): Promise<Info> {
    return parseInfo(String(await this.send(port, 'INFO')));
  }

  async setting(port: number, name: string): Promise<string> {
    return ((await this.send(port, 'CONFIG', 'GET', name)) as string[])[1] ?? '';
  }

  /** All that a master or a replica has, even in a cluster that is down. */
  async read(port: number): Promise<Data> {
    const info = await this.info(port);
    if (info.get('cluster_enabled') !== '1') return this.#readDatabases(port, info);
    const name = 'cluster-allow-reads-when-down';
    const before = await this.setting(port, name);
    await this.sendAll(port, [['READONLY'], ['CONFIG', 'SET', name, 'yes']]);
    try {
      return await this.#readDatabases(port, info);
    } finally {
      await this.send(port, 'CONFIG', 'SET', name, before);
    }
  }

  async #readDatabases(port: number, info: Info): Promise<Data> {
    const data = new Map<string, Entry>();
    for (const field of [...info.keys()].filter((name) => /^db\d+$/.test(name))) {
      const db = Number(field.slice(2));
      const [, keys] = (await this.sendAll(port, [
        ['SELECT', db],
        ['KEYS', '*'],
      ])) as [string, string[]];
      const reads = keys.flatMap((key): Command[] => [
        ['GET', key],
        ['PEXPIRETIME', key],
      ]);
      const replies = await this.sendAll(port, reads);
      for (const [i, key] of keys.entries())
        data.set(placeOf(db, key), { value: String(replies[2 * i]), expiresAt: Number(replies[2 * i + 1]) });
    }
    return data;
  }

  /** Closes them all; the next command opens a new one. */
  close(): void {
    for (const connection of this.#open.values()) connection.disconnect();
    this.#open.clear();
  }
}
