import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import type { Login } from '../../../src/core/model/secrets';
import { masterNameOf, type Spec } from '../../../src/core/model/spec';
import { messageOf } from '../../lab/say';
import { connectTo, HOST, type Servers } from './servers';

/** Half of the keys share these hash tags, so that some slots have many keys. */
export const TAGS = Array.from({ length: 16 }, (_, i) => `{t${i}}`);

const PACE_MS = 20;

const REPLY_MS = 3000;

/** How long a reader tries to get any answer for a key. A wrong answer is never asked for again. ms */
const ANSWERED_MS = 15_000;

const READ_AT_ONCE = 500;

/** What a key may hold; null if it may be absent. There are two if a write was not acknowledged. */
type Allowed = readonly (string | null)[];

/** The keys that are not as the client's log says. */
export interface ReadBack {
  readonly missing: readonly string[];
  /** They have an overwritten value, or are back after their deletion. */
  readonly stale: readonly string[];
  /** Why some keys could not be read at all. */
  readonly unreadable: string | undefined;
}

/**
 * ioredis sends ASKING without handling its rejection, which would end this process when a connection closes. The command
 * that follows it is rejected with the same error.
 */
function handleAsking(node: Redis): void {
  const asking = node.asking.bind(node);
  node.asking = () => {
    const sent = asking();
    sent.catch(() => {});
    return sent;
  };
}

/** An application on ioredis that sets, overwrites and deletes keys, and logs what was acknowledged. */
export class StateClient {
  acknowledged = 0;
  readonly #log = new Map<string, Allowed>();
  /** A key is changed only once, so that a write that arrives late cannot overtake another. */
  readonly #changeable: string[] = [];
  #next = 0;
  #connection: Redis | Cluster | undefined;
  #running: Promise<void> | undefined;
  #isResting = false;

  constructor(
    private readonly spec: Spec,
    private readonly login: Login | undefined,
    private readonly servers: Servers,
  ) {}

  /** @throws Error if a write fails */
  async fill(keys: number): Promise<void> {
    this.#connection ??= await this.#connect();
    const connection = this.#connection;
    await Promise.all(Array.from({ length: keys }, () => this.#create(connection)));
  }

  goOn(): void {
    this.#isResting = false;
    this.#running ??= this.#run();
  }

  /** Done when no write is under way. */
  async rest(): Promise<void> {
    this.#isResting = true;
    await this.#running;
    this.#running = undefined;
  }

  async close(): Promise<void> {
    await this.rest();
    this.#disconnect();
  }

  /** Reads every key as a program would that has just started. The writer must be resting. */
  async readBack(): Promise<ReadBack> {
    const [missing, stale]: [string[], string[]] = [[], []];
    const unread = new Map(this.#log);
    const read = async (reader: Redis | Cluster, key: string, allowed: Allowed): Promise<void> => {
      const value = await reader.get(key);
      unread.delete(key);
      if (!allowed.includes(value)) (value === null ? missing : stale).push(key);
    };
    for (const end = Date.now() + ANSWERED_MS; ; await sleep(500)) {
      let reader: Redis | Cluster | undefined;
      try {
        const connected = await this.#connect();
        reader = connected;
        while (unread.size > 0) {
          const some = [...unread].slice(0, READ_AT_ONCE);
          const reads = await Promise.allSettled(some.map((entry) => read(connected, ...entry)));
          for (const one of reads) if (one.status === 'rejected') throw one.reason;
        }
        return { missing, stale, unreadable: undefined };
      } catch (error) {
        if (Date.now() > end) return { missing, stale, unreadable: messageOf(error) };
      } finally {
        reader?.disconnect();
      }
    }
  }

  async #run(): Promise<void> {
    for (let turn = 0; !this.#isResting; turn++) {
      try {
        this.#connection ??= await this.#connect();
        await (turn % 4 === 0
          ? this.#change(this.#connection, turn % 8 === 0)
          : this.#create(this.#connection));
        await sleep(PACE_MS);
      } catch (error) {
        // Writes may fail. After these replies the server is still the right one; otherwise the client looks again.
        if (!/^(NOREPLICAS|OOM|MISCONF) /.test(messageOf(error))) {
          this.#disconnect();
          await sleep(200);
        }
        await sleep(PACE_MS);
      }
    }
  }

  async #create(connection: Redis | Cluster): Promise<void> {
    const number = this.#next++;
    const key = `${number % 2 === 0 ? TAGS[(number / 2) % TAGS.length] : ''}key:${number}`;
    await connection.set(key, 'first');
    this.acknowledged++;
    this.#log.set(key, ['first']);
    if (number % 3 === 0) this.#changeable.push(key);
  }

  async #change(connection: Redis | Cluster, deletes: boolean): Promise<void> {
    const key = this.#changeable.shift();
    if (key === undefined) return;
    const value = deletes ? null : 'second';
    this.#log.set(key, ['first', value]);
    await (value === null ? connection.del(key) : connection.set(key, value));
    this.acknowledged++;
    this.#log.set(key, [value]);
  }

  #disconnect(): void {
    this.#connection?.disconnect();
    this.#connection = undefined;
  }

  async #connect(): Promise<Redis | Cluster> {
    if (this.spec.shape === 'replication') return this.#onlyMaster();
    const { user, password } = this.login ?? {};
    const options = { username: user, password, commandTimeout: REPLY_MS, connectTimeout: REPLY_MS };
    const once = { lazyConnect: true, enableReadyCheck: false };
    const entries = this.servers.all
      .filter(({ isSentinel }) => isSentinel === (this.spec.shape === 'sentinel'))
      .map(({ port }) => ({ host: HOST, port }));
    const connection =
      this.spec.shape === 'cluster'
        ? new Cluster(entries, { ...once, redisOptions: options, clusterRetryStrategy: () => null })
        : new Redis({
            ...{ ...options, ...once, retryStrategy: () => null, sentinelRetryStrategy: () => null },
            ...{ sentinels: entries, name: masterNameOf(this.spec), sentinelCommandTimeout: REPLY_MS },
            ...(user && { sentinelUsername: user, sentinelPassword: password }),
            ...{ failoverDetector: true, sentinelReconnectStrategy: () => null },
          });
    // Its commands are rejected too, which is where the error is handled.
    connection.on('error', () => {});
    if (connection instanceof Cluster) connection.on('+node', handleAsking);
    // ioredis never settles a connect() during which it has given up on all nodes.
    const late = sleep(3 * REPLY_MS, undefined, { ref: false }).then(() => {
      throw new Error('the client could not connect in time');
    });
    try {
      await Promise.race([connection.connect(), late]);
      return connection;
    } catch (error) {
      connection.disconnect();
      throw error;
    }
  }

  /** Without sentinels, a client has to ask each server whether it is the master. */
  async #onlyMaster(): Promise<Redis> {
    const all = this.servers.data.map(({ port }) => connectTo(port, this.login, REPLY_MS));
    const replies = await Promise.allSettled(all.map((connection) => connection.call('HELLO')));
    const [master, ...more] = all.filter((_, i) => {
      const reply = replies[i];
      return reply?.status === 'fulfilled' && (reply.value as unknown[]).includes('master');
    });
    for (const connection of all) if (connection !== master || more.length > 0) connection.disconnect();
    if (!master || more.length > 0)
      throw new Error(master ? 'there are several masters' : 'there is no master');
    return master;
  }
}
