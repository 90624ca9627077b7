// What the servers of a topology hold, written and read with the `docker` command and the image's own redis-cli.
import { run } from '../lab/run';

export const PASSWORD = 'of-the-search';

/** A data node, as its container. */
export interface Server {
  readonly container: string;
  readonly port: number;
}

/** Sends commands, one a line. @returns the lines of their replies */
export async function send({ container, port }: Server, commands: readonly string[]): Promise<string[]> {
  const script = `printf '%s\\n' "$@" | redis-cli -p ${port}`;
  // A server without a password answers AUTH with an error, and goes on.
  const all = [`AUTH ${PASSWORD}`, 'READONLY', 'ECHO begin', ...commands];
  const said = await run('docker', ['exec', container, 'sh', '-c', script, 'sh', ...all], {
    timeoutMs: 60_000,
  });
  const lines = said.split(/\r?\n/);
  return lines.slice(lines.indexOf('begin') + 1);
}

export const isMaster = async (server: Server): Promise<boolean> =>
  (await send(server, ['ROLE']))[0] === 'master';

/** With keys whose names end in these hash tags, each of three masters gets some. */
const TAGS = ['{a}', '{b}', '{c}'];

/** The later ones are known to some servers only. The others reject them, as a master does keys of another. */
const writesOf = (key: string): string[] => [
  `SET s${key} old`,
  `SET d${key} doomed`,
  `SET e${key} expiring EX 86400`,
  `HSET h${key} a 1 b 2 c 3`,
  `RPUSH l${key} a b`,
  `XADD x${key} 1-1 a 1`,
  `XADD x${key} 2-1 b 2`,
  `SET s${key} new IFEQ old`,
  `DELIFEQ d${key} doomed`,
  `DELEX d${key} IFEQ doomed`,
  `HGETDEL h${key} FIELDS 1 a`,
  `XDELEX x${key} IDS 1 1-1`,
  `BITOP DIFF b${key} s${key} e${key}`,
  `MSETEX 1 m${key} value EX 86400`,
];

/** @param rare also gives fields an expiry, which many servers cannot load */
export const write = (server: Server, step: number, rare: boolean): Promise<unknown> =>
  send(
    server,
    TAGS.flatMap((tag) => [
      ...writesOf(`:${step}${tag}`),
      ...(rare ? [`HEXPIRE h:${step}${tag} 86400 FIELDS 1 b`] : []),
    ]),
  );

const READ: Readonly<Record<string, (key: string) => string>> = {
  h: (key) => `HMGET ${key} a b c`,
  l: (key) => `LRANGE ${key} 0 -1`,
  x: (key) => `XRANGE ${key} - +`,
};

/** Valkey 9.1 runs MSETEX on a master that does not have the slot. No client can ever read such a key. */
const isReadable = (entry: string): boolean => entry !== '' && !entry.includes(' MOVED ');

/** Each key with its value and its time of expiry, sorted. */
export async function contentsOf(server: Server): Promise<string[]> {
  const keys = (await send(server, ['KEYS ?:*'])).filter(Boolean);
  const read = (key: string) => READ[key.charAt(0)]?.(key) ?? `GET ${key}`;
  const lines = await send(
    server,
    keys.flatMap((key) => [`ECHO ---${key}`, read(key), `EXPIRETIME ${key}`]),
  );
  return lines
    .join(' ')
    .split('---')
    .map((entry) => entry.trim())
    .filter(isReadable)
    .sort();
}

/** What is made by hand: its name, which a message must give if it is not kept, how to make it, and how to find it. */
export const BY_HAND = [
  {
    name: 'notify-keyspace-events',
    make: 'CONFIG SET notify-keyspace-events Ex',
    find: 'CONFIG GET notify-keyspace-events',
    found: 'xE',
  },
  { name: 'reporter', make: 'ACL SETUSER reporter on nopass ~* +get', find: 'ACL USERS', found: 'reporter' },
  {
    name: 'byhand',
    make: String.raw`FUNCTION LOAD REPLACE "#!lua name=byhand\nredis.register_function('one', function() return 1 end)"`,
    find: 'FUNCTION LIST',
    found: 'byhand',
  },
] as const;
