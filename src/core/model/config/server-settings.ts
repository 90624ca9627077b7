import { canonicalDirectiveName } from './directives';
/** How a running server is configured. Contains passwords, so it must not be shown, logged or stored. */
export interface ServerSettings {
  /** Undefined if the server refuses CONFIG. */
  readonly config: ReadonlyMap<string, string> | undefined;
  /**
   * The rules of each ACL user; undefined if the server refuses ACL LIST. Valkey's roles are copied and compared with
   * them, under keys such as `role readers`, which no user can have.
   */
  readonly users: ReadonlyMap<string, readonly string[]> | undefined;
}

const ACL_ROLE_KEY_PREFIX = 'role ';

/** Parses ACL LIST. No rule contains a space, and ACL SETUSER joins the words of a selector again. */
export function parseAclList(lines: readonly string[]): Map<string, string[]> {
  return new Map(
    lines.map((line) => {
      const [kind, name = '', ...rules] = line.split(' ');
      return [kind === 'role' ? ACL_ROLE_KEY_PREFIX + name : name, rules];
    }),
  );
}

/** A key of {@link ServerSettings.users} as ACL LIST has it: `user NAME` or `role NAME`. */
export const aclEntryName = (key: string): string =>
  key.startsWith(ACL_ROLE_KEY_PREFIX) ? key : `user ${key}`;

/** The keys of the roles that a user with these rules has. */
export const aclRolesIn = (rules: readonly string[]): string[] =>
  rules
    .flatMap((rule) => /^role=(.*)/.exec(rule)?.[1]?.split(',') ?? [])
    .map((name) => ACL_ROLE_KEY_PREFIX + name);

/** ACL SETROLE adds to a role's rules, and has no `reset`. */
const RESET_ROLE_RULES = ['clearselectors', 'resetkeys', 'resetchannels', 'alldbs', '-@all'];

/**
 * The commands that give a server the wanted users and roles, by {@link aclEntryName}. A role has to exist before a
 * user gets it, and cannot be deleted while a user has it.
 */
export function aclCommandsToMatch(wanted: ServerSettings, current: ServerSettings): [string, string[]][] {
  const steps = differingAclUsers(wanted, current).map((key) => {
    const rules = wanted.users?.get(key);
    const role = key.startsWith(ACL_ROLE_KEY_PREFIX) ? key.slice(ACL_ROLE_KEY_PREFIX.length) : undefined;
    if (role === undefined)
      return { key, order: 1, command: rules ? ['SETUSER', key, 'reset', ...rules] : ['DELUSER', key] };
    return rules
      ? { key, order: 0, command: ['SETROLE', role, ...RESET_ROLE_RULES, ...rules] }
      : { key, order: 2, command: ['DELROLE', role] };
  });
  return steps
    .sort((a, b) => a.order - b.order)
    .map(({ key, command }) => [aclEntryName(key), ['ACL', ...command]]);
}

/** Defaults that only some versions list. */
const IMPLIED_RULES = ['sanitize-payload', 'resetchannels', 'alldbs'];

/** Ignores the order: up to Redis 7.0, each process lists the same commands in a different one. */
export function areSameAclRules(a: readonly string[], b: readonly string[]): boolean {
  const normalize = (rules: readonly string[]): string =>
    rules
      .map((rule) => rule.replace(/^\(|\)$/g, ''))
      .filter((rule) => !IMPLIED_RULES.includes(rule))
      .sort()
      .join(' ');
  return normalize(a) === normalize(b);
}

/** The settings whose values differ, among those that both servers know. A node's role is not a setting. */
export function differingSettingNames(a: ServerSettings, b: ServerSettings): string[] {
  const isOnBothServers = (name: string): boolean => Boolean(a.config?.has(name) && b.config?.has(name));
  const isAlias = (name: string): boolean => {
    const canonical = canonicalDirectiveName(name);
    return canonical !== name.toLowerCase() && isOnBothServers(canonical);
  };
  return [...(a.config ?? [])]
    .filter(([name, value]) => isOnBothServers(name) && !isAlias(name) && b.config?.get(name) !== value)
    .map(([name]) => name)
    .filter((name) => name !== 'replicaof' && name !== 'slaveof')
    .sort();
}

/** The users that only one of two servers has, or that have different rules. */
export function differingAclUsers({ users: a }: ServerSettings, { users: b }: ServerSettings): string[] {
  if (!a || !b) return [];
  const names = new Set([...a.keys(), ...b.keys()]);
  // Nobody can use the rights of a default user that is off, and those of our nodes depend on when they last started.
  if (a.get('default')?.includes('off') && b.get('default')?.includes('off')) names.delete('default');
  return [...names].filter((name) => !areSameAclRules(a.get(name) ?? [], b.get(name) ?? []));
}

/** Settings that say where one node is, or where its files are. */
const IDENTITY_SETTINGS = [
  /(^|-)port$/,
  /(^|-)bind(-|$)/,
  /announce-(client-)?(ip|ipv4|ipv6|human-nodename)$/,
  /^(dir|unixsocket|pidfile|logfile|cluster-config-file)$/,
  /^tls-.*-(file|file-pass|dir)$/,
];

export const isIdentitySetting = (name: string): boolean =>
  IDENTITY_SETTINGS.some((pattern) => pattern.test(name));

/** Settings that mean nothing on another node: its identity, and which master it follows with which login. */
export const isNodeSpecificSetting = (name: string): boolean =>
  isIdentitySetting(name) || /^(replicaof|slaveof|(master|primary)(auth|user))$/.test(name);

export const turnsPersistenceOff = (name: string, value: string): boolean =>
  (name === 'appendonly' && value === 'no') || (name === 'save' && value === '');

/** Settings that are often meant to set one node apart. */
const MAY_DIFFER_BY_NODE_PATTERN =
  /(replica|slave)-(priority|no-failover|announced)$|^cluster-announce-hostname$|^availability-zone$/;

/** Whether a new node keeps its own value of a setting instead of taking that of its peers. */
export function shouldSkipCopyingSetting(name: string, peers: readonly ServerSettings[]): boolean {
  if (isIdentitySetting(name)) return true;
  return (
    MAY_DIFFER_BY_NODE_PATTERN.test(name) && new Set(peers.map(({ config }) => config?.get(name))).size > 1
  );
}

/** Numeric settings that a running server cannot change, with their defaults. */
const STARTUP_DEFAULTS = { databases: 16, 'cluster-databases': 1, 'io-threads': 1, 'tcp-backlog': 511 };

/** The configuration lines that a new node needs before it starts to be like this peer. */
export function startupOnlyConfigLines({ config }: ServerSettings): string[] {
  return Object.entries(STARTUP_DEFAULTS).flatMap(([name, defaultValue]) => {
    const value = Number(config?.get(name) ?? defaultValue);
    return value === defaultValue ? [] : [`${name} ${value}`];
  });
}
