import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { parseInfo } from '../../../src/core/model/parse/info';
import { messageOf } from '../../lab/say';
import { connectTo } from '../states/servers';

export type Info = ReadonlyMap<string, string>;

export type Command = readonly [name: string, ...args: (string | number)[]];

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

/** Sends commands in one go. @returns their replies */
export async function sendOn(connection: Redis, commands: readonly Command[]): Promise<unknown[]> {
  const pipeline = connection.pipeline();
  for (const [name, ...args] of commands) pipeline.call(name, ...args);
  return ((await pipeline.exec()) ?? []).map(([cause, reply], i) => {
    if (!cause) return reply;
    throw new Error(`${commands[i]?.join(' ')} on ${connection.options.port}: ${cause.message}`, { cause });
  });
}

/** One connection to each server, by its port. */
export class Connections {
  readonly #open = new Map<number, Redis>();

  constructor(private readonly timeoutMs = 20_000) {}

  sendAll(port: number, commands: readonly Command[]): Promise<unknown[]> {
    let connection = this.#open.get(port);
    if (!connection || connection.status === 'end') {
      connection = connectTo(port, undefined, this.timeoutMs);
      this.#open.set(port, connection);
    }
    return sendOn(connection, commands);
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

  /** Closes them all; the next command opens a new one. */
  close(): void {
    for (const connection of this.#open.values()) connection.disconnect();
    this.#open.clear();
  }
}
