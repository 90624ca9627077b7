import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import type { Login } from '../../../src/core/model/secrets';
import type { Spec } from '../../../src/core/model/spec';
import { messageOf } from '../../lab/say';

export const HOST = '127.0.0.1';

const LOOK_EVERY_MS = 500;

/** A data node or a sentinel. Its container has the same name. */
export interface Server {
  readonly name: string;
  readonly port: number;
  readonly isSentinel: boolean;
  /** The fields of its last reply to INFO; undefined while it does not answer. */
  info: ReadonlyMap<string, string> | undefined;
}

export const isMaster = ({ info }: Server): boolean => info?.get('role') === 'master';

export const isLinked = ({ info }: Server): boolean => info?.get('master_link_status') === 'up';

/** One connection that fails instead of waiting or trying again. */
export function connectTo(port: number, login: Login | undefined, commandTimeout: number): Redis {
  const connection = new Redis({
    ...{ host: HOST, port, username: login?.user, password: login?.password, protocol: 2, commandTimeout },
    ...{ retryStrategy: () => null, enableReadyCheck: false, disableClientInfo: true },
  });
  // Its commands are rejected too, which is where the error is handled.
  return connection.on('error', () => {});
}

/** The servers of a topology as an administrator sees them, without the product. */
export class Servers {
  all: readonly Server[] = [];
  readonly #connections = new Map<Server, Redis>();
  readonly #states = new Map<Server, string>();
  /** By run id, because a restart resets the count. */
  readonly #evicted = new Map<string, number>();
  #isOpen = true;

  constructor(
    private readonly spec: Spec,
    readonly admin: Login | undefined,
    private readonly say: (line: string) => void,
  ) {}

  get data(): Server[] {
    return this.all.filter(({ isSentinel }) => !isSentinel);
  }

  get masters(): Server[] {
    return this.data.filter(isMaster);
  }

  /** How many keys the servers say that they have evicted. */
  get evicted(): number {
    return [...this.#evicted.values()].reduce((sum, count) => sum + count, 0);
  }

  /** Whether all data nodes answer, each replica is in sync, and clients have one place to go. */
  get areSettled(): boolean {
    if (!this.data.every((server) => isMaster(server) || isLinked(server))) return false;
    return this.spec.shape === 'cluster' || this.masters.length === 1;
  }

  replicasOf({ port }: Server): Server[] {
    return this.data.filter(({ info }) => Number(info?.get('master_port')) === port);
  }

  /** Watches these nodes from now on, and no others. */
  async watch(nodes: readonly Pick<Server, 'name' | 'port'>[]): Promise<void> {
    const before = this.all;
    this.all = nodes.map(
      ({ name, port }) =>
        before.find((server) => server.name === name) ?? {
          ...{ name, port, info: undefined },
          // Each kind has a block of ports, and that of the sentinels is the lower one.
          isSentinel: port < this.spec.firstPort,
        },
    );
    await this.look();
    for (const server of this.data) if (!before.includes(server)) void this.#follow(server);
  }

  async look(): Promise<void> {
    await Promise.all(this.data.map((server) => this.#lookAt(server)));
  }

  /** Sends commands over a connection of their own. */
  async on<T>({ port }: Server, send: (connection: Redis) => Promise<T>): Promise<T> {
    const connection = connectTo(port, this.admin, 10_000);
    try {
      return await send(connection);
    } finally {
      connection.disconnect();
    }
  }

  /** Sends commands one after another. @returns the last reply */
  send(
    server: Server,
    ...commands: readonly (readonly [string, ...(string | number)[]])[]
  ): Promise<unknown> {
    return this.on(server, async (connection) => {
      let reply: unknown;
      for (const [name, ...args] of commands) reply = await connection.call(name, ...args);
      return reply;
    });
  }

  close(): void {
    this.#isOpen = false;
    for (const connection of this.#connections.values()) connection.disconnect();
  }

  async #follow(server: Server): Promise<void> {
    for (; this.#isOpen && this.all.includes(server); await sleep(LOOK_EVERY_MS)) await this.#lookAt(server);
    this.#connections.get(server)?.disconnect();
  }

  async #lookAt(server: Server): Promise<void> {
    let connection = this.#connections.get(server);
    if (!connection || connection.status === 'end') {
      connection = connectTo(server.port, this.admin, 2000);
      this.#connections.set(server, connection);
    }
    let state: string;
    try {
      const lines = (await connection.info('server', 'stats', 'replication', 'keyspace')).split('\r\n');
      const info = new Map(lines.map((line) => line.split(':', 2) as [string, string]));
      server.info = info;
      this.#evicted.set(info.get('run_id') ?? '', Number(info.get('evicted_keys')));
      state = isMaster(server)
        ? 'master'
        : `replica of ${info.get('master_port')}, link ${info.get('master_link_status')}`;
    } catch (error) {
      server.info = undefined;
      state = `silent: ${messageOf(error)}`;
    }
    const keys = /keys=(\d+)/.exec(server.info?.get('db0') ?? '')?.[1] ?? 0;
    if (this.#isOpen && this.#states.get(server) !== state)
      this.say(`        (${server.port} is ${state}${server.info ? `, ${keys} keys` : ''})`);
    this.#states.set(server, state);
  }
}
