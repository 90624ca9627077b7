import { atLeast, type ServerVersion } from '../images/server-version';
import type { ServerAccess } from '../observed/evidence';
import { configString } from '../quoting';
import { passwordForSentinels, passwordProblem, SENTINEL_ADMIN } from '../secrets';
import { type AppRights, type Shape, USER_NAMES, type UserName, type UserPasswords } from '../spec';

/**
 * Where each node keeps the users' passwords, next to its configuration file. A server that rewrites its configuration
 * keeps only their hashes, which are no use for logging in or copying a password.
 */
export const USERS_FILE = '.topology-users';

/** One line per user: name, space, password. Also read by shells inside the container (topologies/nodes/cli-command.ts). */
export function usersFile(passwords: UserPasswords): string {
  return USER_NAMES.map((name) => `${name} ${passwords[name]}\n`).join('');
}

/** Parses {@link usersFile}; undefined if a user is missing or has a password that a configuration file cannot hold. */
export function readUsersFile(content: string): UserPasswords | undefined {
  const found: Partial<Record<UserName, string>> = {};
  for (const name of USER_NAMES) {
    const line = content.split('\n').find((l) => l.startsWith(`${name} `));
    const password = line?.slice(name.length + 1) ?? '';
    if (passwordProblem(password)) return undefined;
    found[name] = password;
  }
  return found as UserPasswords;
}

/** What determines the users of a topology. */
export interface Users {
  readonly shape: Shape;
  readonly rights: AppRights;
  readonly server: ServerVersion;
  readonly passwords: UserPasswords;
}

const EVERYTHING = ['~*', '&*', '+@all'];

const NOBODY = 'user default off resetpass resetkeys resetchannels -@all';

/**
 * Nobody can log in as this user either. But before Redis 8.6 and Valkey 9.1, a server that loads its append-only file
 * silently skips every transaction and script in it that the default user may not run (redis/redis#14545).
 */
export const LOADER = 'user default off resetpass ~* &* +@all';

/** Whether the rules of a default user may keep a server from loading all of its append-only file. */
export const restrictsLoading = (rules: readonly string[]): boolean =>
  !rules.includes('~*') || !rules.includes('+@all') || rules.some((rule) => rule.startsWith('-'));

/**
 * The configuration lines of a data node that create its users and log it in to its master.
 *
 * They go into the configuration file rather than an ACL file because CONFIG REWRITE, which every node runs after a
 * role change, keeps them there, as hashes. Only the password of `app` can be chosen, and so may need quotes.
 */
export function dataUserLines({ shape, rights, server, passwords }: Users): string[] {
  const user = lineWith(passwords);
  return [
    LOADER,
    user('admin', EVERYTHING),
    user('app', appRules(rights, server)),
    user('replication', replicationRules(shape, server)),
    // Sentinels can be added to a replication topology later, but never to a cluster.
    ...(shape === 'cluster' ? [] : [user('sentinel', sentinelRules(server))]),
    'masteruser replication',
    `masterauth ${passwords.replication}`,
  ];
}

/** The same for a sentinel, including how it logs in to other sentinels. */
export function sentinelUserLines({ server, passwords }: Users): string[] {
  const user = lineWith(passwords);
  return [
    NOBODY,
    user('admin', EVERYTHING),
    user('app', appAtSentinelRules(server)),
    user('sentinel', PEER_RULES),
    'sentinel sentinel-user sentinel',
    `sentinel sentinel-pass ${passwords.sentinel}`,
  ];
}

/**
 * The configuration lines of a sentinel in a topology with one password. Many clients never log in to sentinels, so the
 * default user stays open, but may only ask. Whoever can change a sentinel, or publish to it, can name another master,
 * to which the sentinel then sends the password.
 * @param forSentinels the form of the password that a sentinel can store
 */
export function sentinelPasswordLines(
  password: string,
  server: ServerVersion,
  forSentinels: string = passwordForSentinels(password),
): string[] {
  if (!sentinelsKnowUsers(server)) return [];
  const passwords = [...new Set([password, forSentinels])].map((one) => configString(`>${one}`));
  return [
    `user default on nopass ${guestRules(server).join(' ')}`,
    `user ${SENTINEL_ADMIN} on ${passwords.join(' ')} ${EVERYTHING.join(' ')}`,
    `sentinel sentinel-user ${SENTINEL_ADMIN}`,
    `sentinel sentinel-pass ${configString(forSentinels)}`,
  ];
}

/** Older sentinels exit on those lines. They can only refuse a client everything, or nothing. */
export const sentinelsKnowUsers = (server: ServerVersion): boolean => atLeast(server, 6, 2);

/** What a client may do on a sentinel without the password. Redis 6.2 checks even AUTH and HELLO against these rules. */
const guestRules = (server: ServerVersion): string[] => [
  ...appAtSentinelRules(server),
  '+auth',
  '+hello',
  '+command',
  '+sentinel|ckquorum',
  ...(server.product === 'valkey' && atLeast(server, 8, 0)
    ? ['get-primary-addr-by-name', 'primary', 'primaries'].map((command) => `+sentinel|${command}`)
    : []),
];

const lineWith = (passwords: UserPasswords) => (name: UserName, rules: readonly string[]) =>
  `user ${name} on ${passwordRule(passwords[name])} ${rules.join(' ')}`;

const passwordRule = (password: string): string =>
  /^\w+$/.test(password) ? `>${password}` : configString(`>${password}`);

/** Whether a server supports all the rules used here: `%R~` and individually allowed subcommands. */
export const knowsRules = (server: ServerVersion): boolean => atLeast(server, 7, 0);

const SUBSCRIPTIONS = ['+subscribe', '+psubscribe', '+unsubscribe', '+punsubscribe'];

const WRITES = [...EVERYTHING, '-@admin', '-@dangerous'];

const READS = [
  '%R~*',
  '&*',
  '-@all',
  '+@read',
  '+@connection',
  '+@transaction',
  '+@scripting',
  ...SUBSCRIPTIONS,
  '+wait',
  '-@admin',
  '-@dangerous',
];

/** CLUSTER subcommands that clients use to locate keys. */
const WAY_THROUGH_CLUSTER = ['slots', 'shards', 'nodes', 'myid', 'info', 'keyslot', 'countkeysinslot'];

/** What the user `app` may do on data nodes. */
function appRules(rights: AppRights, server: ServerVersion): string[] {
  if (rights === 'full') return EVERYTHING;
  return [
    ...(rights === 'readWrite' ? WRITES : READS),
    // Read-only, but in @dangerous because they reveal information about others.
    '+info',
    '+role',
    ...introduction(server),
    ...WAY_THROUGH_CLUSTER.map((command) => `+cluster|${command}`),
  ];
}

/**
 * What a replica does on its master. Cluster masters that move whole slots also connect to each other as this user. In
 * Redis 8.4 the target fetches the slots like a replica. In Valkey 9 the source sends keys and concurrent client writes
 * as commands, and the target checks them against this user's permissions.
 */
function replicationRules(shape: Shape, server: ServerVersion): string[] {
  const fetch = ['-@all', '+ping', '+psync', '+replconf'];
  if (shape !== 'cluster') return fetch;
  if (server.product === 'redis') return atLeast(server, 8, 4) ? [...fetch, '+cluster|syncslots'] : fetch;
  if (!atLeast(server, 9, 0)) return fetch;
  const take = ['+cluster|syncslots', '+select', '+@write', '+@transaction'];
  return ['~*', ...fetch, ...take, '-flushall', '-flushdb', '-swapdb'];
}

const HELLO_ONLY = ['resetchannels', '&__sentinel__:hello', '-@all'];

/** What sentinels do on data nodes (https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/). */
function sentinelRules(server: ServerVersion): string[] {
  const coordinates = server.product === 'valkey' && atLeast(server, 9, 0);
  return [
    ...HELLO_ONLY,
    '+multi',
    '+exec',
    '+slaveof',
    '+ping',
    '+subscribe',
    '+publish',
    '+info',
    '+role',
    '+config|rewrite',
    '+client|setname',
    '+client|kill',
    '+script|kill',
    ...(coordinates ? ['+failover'] : []),
  ];
}

/** What sentinels do on each other. */
const PEER_RULES = [
  ...HELLO_ONLY,
  '+ping',
  '+publish',
  '+sentinel|is-master-down-by-addr',
  '+client|setname',
];

/** What applications ask sentinels: who is master, and to be notified when that changes. */
function appAtSentinelRules(server: ServerVersion): string[] {
  const asked = ['get-master-addr-by-name', 'master', 'masters', 'replicas', 'slaves', 'sentinels', 'myid'];
  return [
    '&*',
    '-@all',
    '+ping',
    '+info',
    '+role',
    ...SUBSCRIPTIONS,
    ...introduction(server),
    ...asked.map((command) => `+sentinel|${command}`),
  ];
}

/** The CLIENT subcommands that client libraries send when they connect. */
function introduction(server: ServerVersion): string[] {
  const told = ['setname', 'getname', 'id', ...(atLeast(server, 7, 2) ? ['setinfo'] : [])];
  return told.map((command) => `+client|${command}`);
}

/**
 * Reads from the lines of ACL LIST who can log in. The lines contain password hashes, which go no further than this.
 */
export function parseServerAccess(lines: readonly string[]): ServerAccess {
  const users = lines.flatMap((line) => {
    const [, name, ...rules] = line.split(' ');
    if (name === undefined || !rules.includes('on')) return [];
    const open = rules.includes('nopass');
    return open || rules.some((rule) => rule.startsWith('#')) ? [{ name, open }] : [];
  });
  const standard = users.find(({ name }) => name === 'default');
  return {
    unnamed: standard === undefined ? 'closed' : standard.open ? 'open' : 'password',
    users: users.map(({ name }) => name),
  };
}
