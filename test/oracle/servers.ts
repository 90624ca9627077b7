/** Writes and reads data as any client would. To be a check on the product, it imports none of it and avoids DUMP. */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis, type RedisOptions } from 'ioredis';
import type { Command, DataSet, Features } from './data-set';

/** A description of every key by database and name, and of the functions. */
export type Contents = ReadonlyMap<string, string>;

interface Server {
  readonly client: Redis;
  readonly isMaster: boolean;
}

/** A port on this machine, if necessary with what it takes to log in. */
type Port = number | Pick<RedisOptions, 'port' | 'username' | 'password' | 'tls'>;

/** @param ports of all data nodes */
async function withServers<T>(ports: readonly Port[], act: (servers: Server[]) => Promise<T>): Promise<T> {
  const clients = ports.map(
    (port) =>
      new Redis({
        ...(typeof port === 'number' ? { port } : port),
        host: '127.0.0.1',
        retryStrategy: null,
        protocol: 2,
      }),
  );
  try {
    return await act(
      await Promise.all(
        clients.map(async (client) => ({ client, isMaster: (await client.role())[0] === 'master' })),
      ),
    );
  } finally {
    for (const client of clients) client.disconnect();
  }
}

/** Errors are returned in place of their replies. */
async function attempt(client: Redis, commands: readonly Command[]): Promise<unknown[]> {
  const pipeline = client.pipeline();
  for (const [name, ...args] of commands) pipeline.callBuffer(name, ...args);
  return ((await pipeline.exec()) ?? []).map(([error, reply]) => error ?? reply);
}

async function send(client: Redis, commands: readonly Command[]): Promise<unknown[]> {
  const replies = await attempt(client, commands);
  for (const reply of replies) if (reply instanceof Error) throw reply;
  return replies;
}

const infoField = async (client: Redis, name: string): Promise<string> =>
  new RegExp(`^${name}:(.*)`, 'm').exec(await client.info())?.[1] ?? '';

async function featuresOf(client: Redis): Promise<Features> {
  const [selected, known] = await attempt(client, [
    ['SELECT', 15],
    ['COMMAND', 'INFO', 'hpexpireat', 'function'],
  ]);
  const [fieldExpiry = false, functions = false] = (known as unknown[]).map(Boolean);
  return { databases: !(selected instanceof Error), fieldExpiry, functions };
}

/** Replaces all data. Every master is offered every key, so the servers decide where it belongs. */
export function writeData(
  ports: readonly Port[],
  generate: (features: Features) => DataSet,
): Promise<DataSet> {
  return withServers(ports, async (servers) => {
    const masters = servers.filter(({ isMaster }) => isMaster).map(({ client }) => client);
    if (!masters[0]) throw new Error('there is no master');
    const features = await featuresOf(masters[0]);
    const data = generate(features);
    for (const client of masters) {
      await client.flushall('SYNC');
      if (features.functions) await client.function('FLUSH');
      for (const code of data.libraries) await client.function('LOAD', code);
      const replies = await attempt(
        client,
        data.keys.flatMap(({ db, commands }): Command[] => [['SELECT', db], ...commands]),
      );
      for (const reply of replies)
        if (reply instanceof Error && !reply.message.startsWith('MOVED')) throw reply;
    }
    return data;
  });
}

/** Sets every server's maxmemory to what it uses plus the headroom, or lifts the limit. */
export function limitMemory(ports: readonly Port[], policy: string, headroom?: number): Promise<void> {
  return withServers(ports, async (servers) => {
    for (const { client } of servers) {
      const limit = headroom === undefined ? 0 : Number(await infoField(client, 'used_memory')) + headroom;
      await send(client, [
        ['CONFIG', 'SET', 'maxmemory-policy', policy],
        ['CONFIG', 'SET', 'maxmemory', limit],
      ]);
    }
  });
}

/** What the masters hold together. @throws if a key is on the wrong master, or a replica differs from its master */
export function readData(ports: readonly Port[]): Promise<Contents> {
  return withServers(ports, async (servers) => {
    const all = new Map<string, string>();
    const masters = new Map<Redis, Contents>();
    for (const { client } of servers.filter(({ isMaster }) => isMaster)) {
      const own = await contentsOf(client);
      masters.set(client, own);
      for (const [name, value] of own) {
        if (all.has(name) && (name !== 'functions' || all.get(name) !== value))
          throw new Error(`two masters disagree about ${name}`);
        all.set(name, value);
      }
    }
    for (const { client } of servers.filter(({ isMaster }) => !isMaster)) {
      const wanted = await caughtUp(client, masters);
      if ((await infoField(client, 'cluster_enabled')) === '1') await client.readonly();
      const [first] = differences(wanted, await contentsOf(client));
      if (first)
        throw new Error(`the replica on port ${client.options.port} differs from its master: ${first}`);
    }
    return all;
  });
}

/** Waits until a replica has all writes of its master. @returns that master's contents */
async function caughtUp(replica: Redis, masters: ReadonlyMap<Redis, Contents>): Promise<Contents> {
  for (const end = Date.now() + 30_000; Date.now() < end; await sleep(20)) {
    for (const [master, contents] of masters) {
      const same = async (name: string): Promise<boolean> =>
        (await infoField(master, name)) === (await infoField(replica, name));
      if ((await same('master_replid')) && (await same('master_repl_offset'))) return contents;
    }
  }
  throw new Error(`the replica on port ${replica.options.port} does not catch up`);
}

const plain = (reply: unknown): unknown =>
  Array.isArray(reply) ? reply.map(plain) : Buffer.isBuffer(reply) ? reply.toString('latin1') : reply;
const json = (reply: unknown): string => JSON.stringify(plain(reply));
const unordered = (reply: unknown): string[] => (reply as unknown[]).map(json).sort();
const digest = (reply: unknown): string => createHash('sha1').update(json(reply)).digest('hex').slice(0, 12);

async function contentsOf(client: Redis): Promise<Contents> {
  const features = await featuresOf(client);
  const found = new Map([
    ['functions', digest(unordered(features.functions ? await client.function('LIST', 'WITHCODE') : []))],
  ]);
  for (const [, db = ''] of (await client.info('keyspace')).matchAll(/^db(\d+):/gm)) {
    await client.select(db);
    await Promise.all(
      (await client.keysBuffer('*')).map(async (key) => {
        const [type, expiry] = await send(client, [
          ['TYPE', key],
          ['PEXPIRETIME', key],
        ]);
        found.set(
          `db${db} ${json(key)}`,
          `${type} ${digest(await readValue(client, key, String(type), features))}, expiry ${expiry}`,
        );
      }),
    );
  }
  return found;
}

async function readValue(
  client: Redis,
  key: Buffer,
  type: string,
  { fieldExpiry }: Features,
): Promise<unknown> {
  switch (type) {
    case 'string':
      return client.getBuffer(key);
    case 'list':
      return client.lrangeBuffer(key, 0, -1);
    case 'set':
      return unordered(await client.smembersBuffer(key));
    case 'zset': {
      const [all] = await send(client, [['ZRANGE', key, 0, -1, 'WITHSCORES']]);
      // Server versions print the same score with more or fewer digits.
      return (all as Buffer[]).map((word, i) => (i % 2 === 1 && Number(word)) || word);
    }
    case 'hash': {
      const fields = (await client.hkeysBuffer(key)).sort(Buffer.compare);
      const expiry = fieldExpiry
        ? await client.call('HPEXPIRETIME', key, 'FIELDS', fields.length, ...fields)
        : fields.map(() => -1);
      return [fields, await client.hmgetBuffer(key, ...fields), expiry];
    }
    case 'stream':
      return readStream(client, key);
    default:
      throw new Error(`cannot read the type ${type}`);
  }
}

/** Leaves out idle times, and the read counters that replicas do not keep in step. */
async function readStream(client: Redis, key: Buffer): Promise<unknown> {
  const field = (reply: unknown, name: string): unknown =>
    (reply as unknown[])[(reply as unknown[]).indexOf(name) + 1];
  const groups = ((await client.xinfo('GROUPS', key)) as unknown[]).map(async (group) => [
    field(group, 'name'),
    field(group, 'last-delivered-id'),
    await client.xpending(key, String(field(group, 'name'))),
  ]);
  return [
    await Promise.all(groups),
    field(await client.xinfo('STREAM', key), 'last-generated-id'),
    await client.xrangeBuffer(key, '-', '+'),
  ];
}

function isSame(wanted = '', found = '', delayMs = 0): boolean {
  const [[value, expiry = 0], [foundValue, foundExpiry = 0]] = [
    wanted.split(', expiry '),
    found.split(', expiry '),
  ];
  const delay = Number(foundExpiry) - Number(expiry);
  return value === foundValue && delay >= 0 && delay <= delayMs;
}

/** A line for every key that differs. @param delayMs how much later a key may expire */
export const differences = (wanted: Contents, found: Contents, delayMs = 0): string[] =>
  [...new Set([...wanted.keys(), ...found.keys()])]
    .filter((name) => !isSame(wanted.get(name), found.get(name), delayMs))
    .map(
      (name) => `${name}: expected ${wanted.get(name) ?? 'nothing'}, found ${found.get(name) ?? 'nothing'}`,
    );
