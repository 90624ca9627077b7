import { serverSupports } from '../images/server-capabilities';
import type { ServerVersion } from '../images/server-version';
import type { ServerAuthRules } from '../observed/evidence/auth-rules';
import { quoteConfigString } from '../quoting';
import { passwordForSentinels, passwordProblem, SENTINEL_ADMIN_USER } from '../secrets';
import { type AppRights, type TopologyShape, USER_NAMES, type UserName, type UserPasswords } from '../spec';

/**
 * Where each node keeps the users' passwords, next to its configuration file. A server that rewrites its configuration
 * keeps only their hashes, which are no use for logging in or copying a password.
 */
export const USERS_FILE = '.topology-users';

/** One line per user: name, space, password. Also read by shells inside the container (topologies/nodes/cli-command.ts). */
export function formatUsersFile(passwords: UserPasswords): string {
  return USER_NAMES.map((name) => `${name} ${passwords[name]}\n`).join('');
}

/**
 * Parses the result of {@link formatUsersFile}; undefined if a user is missing or has a password that a configuration
 * file cannot hold.
 */
export function parseUsersFile(content: string): UserPasswords | undefined {
  const passwords: Partial<Record<UserName, string>> = {};
  for (const name of USER_NAMES) {
    const line = content.split('\n').find((l) => l.startsWith(`${name} `));
    const password = line?.slice(name.length + 1) ?? '';
    if (passwordProblem(password)) return undefined;
    passwords[name] = password;
  }
  return passwords as UserPasswords;
}

export interface AclUserOptions {
  readonly shape: TopologyShape;
  readonly appRights: AppRights;
  readonly server: ServerVersion;
  readonly passwords: UserPasswords;
}

const FULL_ACCESS_RULES = ['~*', '&*', '+@all'];

const DISABLED_DEFAULT_USER_LINE = 'user default off resetpass resetkeys resetchannels -@all';

/**
 * Nobody can log in as this default user, but it has all rights. Before Redis 8.6 and Valkey 9.1, a server that loads
 * its append-only file silently skips every transaction and script in it that the default user may not run
 * (redis/redis#14545).
 */
export const AOF_LOADING_DEFAULT_USER_LINE = 'user default off resetpass ~* &* +@all';

/** Whether the rules of a default user may keep a server from loading all of its append-only file. */
export const mayRestrictAofLoading = (rules: readonly string[]): boolean =>
  !rules.includes('~*') || !rules.includes('+@all') || rules.some((rule) => rule.startsWith('-'));

/**
 * The configuration lines of a data node that create its users and log it in to its master.
 *
 * They go into the configuration file rather than an ACL file because CONFIG REWRITE, which every node runs after a
 * role change, keeps them there, as hashes. Only the password of `app` can be chosen, and so may need quotes.
 */
export function dataNodeAclLines({ shape, appRights: rights, server, passwords }: AclUserOptions): string[] {
  const userLine = createUserLineFormatter(passwords);
  return [
    AOF_LOADING_DEFAULT_USER_LINE,
    userLine('admin', FULL_ACCESS_RULES),
    userLine('app', appRules(rights, server)),
    userLine('replication', replicationRules(shape, server)),
    // Sentinels can be added to a replication topology later, but never to a cluster.
    ...(shape === 'cluster' ? [] : [userLine('sentinel', sentinelRules(server))]),
    'masteruser replication',
    `masterauth ${passwords.replication}`,
  ];
}

/** The configuration lines of a sentinel that create its users and log it in to other sentinels. */
export function sentinelAclLines({ server, passwords }: AclUserOptions): string[] {
  const userLine = createUserLineFormatter(passwords);
  return [
    DISABLED_DEFAULT_USER_LINE,
    userLine('admin', FULL_ACCESS_RULES),
    userLine('app', appRulesOnSentinel(server)),
    userLine('sentinel', SENTINEL_PEER_RULES),
    'sentinel sentinel-user sentinel',
    `sentinel sentinel-pass ${passwords.sentinel}`,
  ];
}

/**
 * The configuration lines of a sentinel in a topology with one password. Many clients never log in to sentinels, so the
 * default user stays open, but may only ask. Whoever can change a sentinel, or publish to it, can name another master,
 * to which the sentinel then sends the password.
 * @param sentinelPassword the form of the password that a sentinel can store
 */
export function sentinelPasswordLines(
  password: string,
  server: ServerVersion,
  sentinelPassword: string = passwordForSentinels(password),
): string[] {
  if (!serverSupports(server, 'sentinelAcl')) return [];
  const passwords = [...new Set([password, sentinelPassword])].map((one) => quoteConfigString(`>${one}`));
  return [
    `user default on nopass ${unauthenticatedSentinelClientRules(server).join(' ')}`,
    `user ${SENTINEL_ADMIN_USER} on ${passwords.join(' ')} ${FULL_ACCESS_RULES.join(' ')}`,
    `sentinel sentinel-user ${SENTINEL_ADMIN_USER}`,
    `sentinel sentinel-pass ${quoteConfigString(sentinelPassword)}`,
  ];
}

/** What a client may do on a sentinel without the password. Redis 6.2 checks even AUTH and HELLO against these rules. */
const unauthenticatedSentinelClientRules = (server: ServerVersion): string[] => [
  ...appRulesOnSentinel(server),
  '+auth',
  '+hello',
  '+command',
  '+sentinel|ckquorum',
  ...(serverSupports(server, 'sentinelPrimaryCommands')
    ? ['get-primary-addr-by-name', 'primary', 'primaries'].map((command) => `+sentinel|${command}`)
    : []),
];

const createUserLineFormatter = (passwords: UserPasswords) => (name: UserName, rules: readonly string[]) =>
  `user ${name} on ${passwordRule(passwords[name])} ${rules.join(' ')}`;

const passwordRule = (password: string): string =>
  /^\w+$/.test(password) ? `>${password}` : quoteConfigString(`>${password}`);

const SUBSCRIBE_RULES = ['+subscribe', '+psubscribe', '+unsubscribe', '+punsubscribe'];

const READ_WRITE_RULES = [...FULL_ACCESS_RULES, '-@admin', '-@dangerous'];

const READ_ONLY_RULES = [
  '%R~*',
  '&*',
  '-@all',
  '+@read',
  '+@connection',
  '+@transaction',
  '+@scripting',
  ...SUBSCRIBE_RULES,
  '+wait',
  '-@admin',
  '-@dangerous',
];

/** CLUSTER subcommands that clients use to locate keys. */
const CLUSTER_ROUTING_SUBCOMMANDS = [
  'slots',
  'shards',
  'nodes',
  'myid',
  'info',
  'keyslot',
  'countkeysinslot',
];

/** The rules of the user `app` on data nodes. */
function appRules(rights: AppRights, server: ServerVersion): string[] {
  if (rights === 'full') return FULL_ACCESS_RULES;
  return [
    ...(rights === 'readWrite' ? READ_WRITE_RULES : READ_ONLY_RULES),
    // Read-only, but in @dangerous because they reveal information about others.
    '+info',
    '+role',
    ...clientHandshakeRules(server),
    ...CLUSTER_ROUTING_SUBCOMMANDS.map((command) => `+cluster|${command}`),
  ];
}

/**
 * The rules for the commands that a replica runs on its master. Cluster masters that move whole slots also connect to
 * each other as this user. In Redis 8.4 the target fetches the slots like a replica. In Valkey 9 the source sends keys
 * and concurrent client writes as commands, and the target checks them against this user's permissions.
 */
function replicationRules(shape: TopologyShape, server: ServerVersion): string[] {
  const syncRules = ['-@all', '+ping', '+psync', '+replconf'];
  if (shape !== 'cluster' || !serverSupports(server, 'atomicSlotMigration')) return syncRules;
  if (server.product === 'redis') return [...syncRules, '+cluster|syncslots'];
  const importRules = ['+cluster|syncslots', '+select', '+@write', '+@transaction'];
  return ['~*', ...syncRules, ...importRules, '-flushall', '-flushdb', '-swapdb'];
}

const HELLO_CHANNEL_RULES = ['resetchannels', '&__sentinel__:hello', '-@all'];

/**
 * The rules for the commands that sentinels run on data nodes
 * (https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/).
 */
function sentinelRules(server: ServerVersion): string[] {
  const supportsCoordinatedFailover = serverSupports(server, 'sentinelCoordinatedFailover');
  return [
    ...HELLO_CHANNEL_RULES,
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
    ...(supportsCoordinatedFailover ? ['+failover'] : []),
  ];
}

/** The rules for the commands that sentinels run on each other. */
const SENTINEL_PEER_RULES = [
  ...HELLO_CHANNEL_RULES,
  '+ping',
  '+publish',
  '+sentinel|is-master-down-by-addr',
  '+client|setname',
];

/** The rules that let applications ask sentinels for the master, and be notified when it changes. */
function appRulesOnSentinel(server: ServerVersion): string[] {
  const subcommands = [
    'get-master-addr-by-name',
    'master',
    'masters',
    'replicas',
    'slaves',
    'sentinels',
    'myid',
  ];
  return [
    '&*',
    '-@all',
    '+ping',
    '+info',
    '+role',
    ...SUBSCRIBE_RULES,
    ...clientHandshakeRules(server),
    ...subcommands.map((command) => `+sentinel|${command}`),
  ];
}

/** The CLIENT subcommands that client libraries send when they connect. */
function clientHandshakeRules(server: ServerVersion): string[] {
  const subcommands = [
    'setname',
    'getname',
    'id',
    ...(serverSupports(server, 'clientSetInfo') ? ['setinfo'] : []),
  ];
  return subcommands.map((command) => `+client|${command}`);
}

/**
 * Reads from the lines of ACL LIST who can log in. The lines contain password hashes, which go no further than this.
 */
export function parseServerAuthRules(lines: readonly string[]): ServerAuthRules {
  const users = lines.flatMap((line) => {
    const [, name, ...rules] = line.split(' ');
    if (name === undefined || !rules.includes('on')) return [];
    const needsNoPassword = rules.includes('nopass');
    return needsNoPassword || rules.some((rule) => rule.startsWith('#'))
      ? [{ name, open: needsNoPassword }]
      : [];
  });
  const defaultUser = users.find(({ name }) => name === 'default');
  return {
    defaultUserAccess: defaultUser === undefined ? 'closed' : defaultUser.open ? 'open' : 'password',
    users: users.map(({ name }) => name),
  };
}
