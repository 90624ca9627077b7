import { type InfoFields, parseKeyValuePairs } from './info';

/** How all connections of this extension introduce themselves to servers (`CLIENT SETNAME`). */
export const TOPOLOGY_LAB_CLIENT_NAME = 'redis-topology-lab';

/** The name of redis-cli in a terminal of the editor. It counts as one of the user's programs. */
export const TERMINAL_CLIENT_NAME = 'editor-terminal';

/**
 * A connection as its server lists it. Contains no keys or arguments: `CLIENT LIST` only has the name of the last command.
 */
export interface ClientListEntry {
  /** Unique on its server, also after a restart. */
  readonly id: string;
  /** Set with `CLIENT SETNAME`; may be empty. */
  readonly name: string;
  /** The client library and its version. Empty before Redis 7.2, and for libraries that do not say. */
  readonly library: string;
  /** Set if its server lists no libraries at all. */
  readonly isLibraryUnknown?: true;
  readonly user: string;
  /** Where it comes from, without the port. Behind a published port, this is the gateway of the Docker network. */
  readonly host: string;
  /**
   * `replica` and `master` are links between servers; `module` is one between their modules, such as that for search;
   * `monitor` is a connection that sent MONITOR.
   */
  readonly kind: 'normal' | 'subscriber' | 'replica' | 'master' | 'module' | 'monitor';
  /** Whether it waits in a command such as BLPOP. */
  readonly isBlocked: boolean;
  /** Whether the server is about to close it. */
  readonly isClosing: boolean;
  /** The last command, such as `get` or `client|list`. */
  readonly command: string;
  readonly ageSeconds: number;
  /** Full seconds since it last sent or received anything. */
  readonly idleSeconds: number;
  /**
   * Commands executed so far, without refused ones. Undefined on servers that do not count them for each connection:
   * Valkey 8.1 and Redis 8.6 do, Redis 8.0 does not.
   */
  readonly commandCount: number | undefined;
}

/** Without the prefix that a cluster client of ioredis gives the connections over which it follows the cluster. */
export const withoutIoredisClusterPrefix = (name: string): string =>
  name.replace(/^ioredis-cluster\(\w+\):?/, '');

export function parseClientList(reply: string): ClientListEntry[] {
  return reply.split('\n').flatMap((line) => {
    const fields = parseKeyValuePairs(line.trim(), ' ');
    const fieldValue = (field: string) => fields.get(field) ?? '';
    const address = fieldValue('addr');
    if (fieldValue('id') === '') return [];
    const flags = fieldValue('flags');
    const commands = fields.get('tot-cmds');
    return {
      id: `${fieldValue('id')} ${address}`,
      name: withoutIoredisClusterPrefix(fieldValue('name')),
      library: [fieldValue('lib-name'), fieldValue('lib-ver')].filter(Boolean).join(' '),
      ...(!fields.has('lib-name') && { isLibraryUnknown: true as const }),
      user: fieldValue('user'),
      host: address.slice(0, address.lastIndexOf(':')),
      kind: kindOf(flags, fieldValue('user')),
      isBlocked: flags.includes('b'),
      isClosing: flags.includes('A'),
      command: fieldValue('cmd') === 'NULL' ? 'NULL' : fieldValue('cmd').toLowerCase(),
      ageSeconds: Number(fieldValue('age')),
      idleSeconds: Number(fieldValue('idle')),
      commandCount: commands === undefined ? undefined : Number(commands),
    };
  });
}

/** Where a connection comes from, with its port. */
export const clientAddressOf = ({ id }: ClientListEntry): string => id.slice(id.indexOf(' ') + 1);

/** Links that servers open to each other to move keys (MIGRATE), slots, or their data. */
const SERVER_LINK_COMMAND = /^(?:restore(?:-asking)?|syncslots|cluster\|syncslots|sync|psync|replconf)$/;

/** Whether a connection comes from Topology Lab, in any window or process, from a sentinel, or from another server. */
export const isInternalClient = ({ name, kind, command }: ClientListEntry): boolean =>
  name.split(':', 1)[0] === TOPOLOGY_LAB_CLIENT_NAME ||
  /^sentinel-[\da-f]+-/.test(name) ||
  kind === 'master' ||
  kind === 'replica' ||
  kind === 'module' ||
  SERVER_LINK_COMMAND.test(command);

/** Our own connections and those of sentinels look like this until they have set their name. */
export const mayBeUnnamedInternalClient = ({ name, ageSeconds, command }: ClientListEntry): boolean =>
  name === '' && ageSeconds < 3 && /^(?:NULL|ping|auth)$/.test(command);

/** The flags are documented at redis.io/commands/client-list. */
function kindOf(flags: string, user: string): ClientListEntry['kind'] {
  if (flags.includes('O')) return 'monitor';
  if (flags.includes('S')) return 'replica';
  if (flags.includes('M')) return 'master';
  // Valkey sets the same flag for a tool that imports data.
  if (flags.includes('I') && user === '(superuser)') return 'module';
  return flags.includes('P') ? 'subscriber' : 'normal';
}

/** How often a server executed a command, and how often it refused it or the command failed. */
export interface CommandCount {
  readonly executed: number;
  readonly refusedOrFailed: number;
}

/** Counts by command, as in `CLIENT LIST`, from `INFO commandstats`. */
export function parseCommandCounts(info: InfoFields): ReadonlyMap<string, CommandCount> {
  const counts = new Map<string, CommandCount>();
  for (const [field, value] of info) {
    if (!field.startsWith('cmdstat_')) continue;
    const failed = countIn(value, 'failed_calls');
    // A rejected command is not called; a failed one is.
    counts.set(field.slice('cmdstat_'.length).toLowerCase(), {
      executed: countIn(value, 'calls') - failed,
      refusedOrFailed: countIn(value, 'rejected_calls') + failed,
    });
  }
  return counts;
}

/**
 * The errors with which servers refuse commands for reasons of their own, not because of the command. Other codes may be
 * words of a program's scripts.
 */
const REFUSAL_CODES = [
  'READONLY',
  'MOVED',
  'ASK',
  'TRYAGAIN',
  'CLUSTERDOWN',
  'LOADING',
  'MASTERDOWN',
  'NOREPLICAS',
  'MISCONF',
  'OOM',
  'BUSY',
  'UNBLOCKED',
  'NOSCRIPT',
  'NOPERM',
];

/** How often a server refused commands, by code, from `INFO errorstats`. */
export function parseRefusalCounts(info: InfoFields): ReadonlyMap<string, number> {
  return new Map(
    REFUSAL_CODES.flatMap((code) => {
      const value = info.get(`errorstat_${code}`);
      return value === undefined ? [] : [[code, countIn(value, 'count')]];
    }),
  );
}

/**
 * How often a server returned any other error, by code. Scripts can return any text as an error, so only a word in
 * capitals counts as a code.
 */
export function parseOtherErrorCounts(info: InfoFields): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const [field, value] of info) {
    if (!field.startsWith('errorstat_')) continue;
    const code = /^errorstat_([A-Z]+)$/.exec(field)?.[1] ?? 'ERR';
    if (!REFUSAL_CODES.includes(code)) counts.set(code, (counts.get(code) ?? 0) + countIn(value, 'count'));
  }
  return counts;
}

const countIn = (value: string, name: string): number =>
  Number(new RegExp(`(?:^|,)${name}=(\\d+)`).exec(value)?.[1] ?? 0);

/**
 * The first commands of a connection, and `NULL` before it has sent any. With the last of them, it names its library and
 * then its version.
 */
const HANDSHAKE_COMMAND = /^(?:NULL|hello|auth|select|client\|set(?:name|info))$/;

/** A connection that may not have named its library yet would count as another program than the others of its name. */
const isInHandshake = ({ ageSeconds, command }: ClientListEntry): boolean =>
  ageSeconds < 1 && HANDSHAKE_COMMAND.test(command);

/** Whether a connection belongs to a program, not to this extension, a sentinel, or another server. */
export const isProgramClient = (client: ClientListEntry): boolean =>
  !isInternalClient(client) &&
  client.kind !== 'monitor' &&
  !mayBeUnnamedInternalClient(client) &&
  !isInHandshake(client);
