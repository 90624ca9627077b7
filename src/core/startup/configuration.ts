import { type Directive, directivesIn, lastOf, sentinelLines } from '../model/config/directives';
import type { Login } from '../model/secrets';
import type { Persistence } from '../model/spec';
import type { Monitored } from './container';

/** The parts of a server's configuration that discovery needs. */
export interface Configuration {
  readonly port: number | undefined;
  readonly login: Login | undefined;
  /** The path of its ACL file, as configured. */
  readonly aclFile: string | undefined;
  /** The master it replicates. */
  readonly follows: { readonly ip: string; readonly port: number } | undefined;
  /**
   * The file where a cluster node stores its view of the cluster; relative to `folder` unless it starts with a slash.
   */
  readonly clusterFile: string | undefined;
  /** The name of its snapshot, in `folder`. */
  readonly snapshotFile: string;
  /** The list of the parts of its append-only file, in `folder`. */
  readonly appendOnlyManifest: string;
  readonly folder: string | undefined;
  /** How it keeps its data on disk; undefined if another file, which it includes, may decide. */
  readonly persistence: Persistence | undefined;
  readonly tls: TlsDirectives | undefined;
  /** The masters that a sentinel monitors. */
  readonly monitors: readonly Monitored[];
}

/**
 * Reads a configuration, given as the lines of a file or as options. If a setting is repeated, the last one counts.
 * `include` and `tls-ca-cert-dir` are not supported.
 */
export function readConfiguration(content: string): Configuration {
  const directives = directivesIn(content);
  const last = (name: string) => lastOf(name, directives);
  const [host = '', at] = last('replicaof') ?? [];
  const masterPort = parsePort(at);
  const [appendOnlyFolder = 'appendonlydir'] = last('appenddirname') ?? [];
  const [appendOnlyName = 'appendonly.aof'] = last('appendfilename') ?? [];
  const inCluster = last('cluster-enabled')?.[0]?.toLowerCase() === 'yes';
  return {
    port: parsePort(last('port')?.[0]),
    login: loginOf(directives),
    aclFile: last('aclfile')?.[0] || undefined,
    follows: masterPort === undefined ? undefined : { ip: host, port: masterPort },
    clusterFile: inCluster ? (last('cluster-config-file')?.[0] ?? 'nodes.conf') : undefined,
    snapshotFile: last('dbfilename')?.[0] ?? 'dump.rdb',
    appendOnlyManifest: `${appendOnlyFolder}/${appendOnlyName}.manifest`,
    folder: last('dir')?.[0],
    persistence: last('include') ? undefined : persistenceIn(last('appendonly')?.[0], last('save')?.[0]),
    tls: tlsIn(directives),
    // With $HOST empty, `sentinel monitor m $HOST 6379 2` would read as host 6379 and port 2. So a line needs its quorum.
    monitors: sentinelLines(directives).flatMap(({ setting, name, values: [ip = '', port, quorum] }) =>
      setting === 'monitor' && quorum !== undefined ? { name, ip, port: Number(port) } : [],
    ),
  };
}

/** Servers save snapshots unless the last `save` is empty, which removes all previous ones. */
function persistenceIn(appendOnly: string | undefined, save: string | undefined): Persistence {
  if (appendOnly?.toLowerCase() === 'yes') return 'aof';
  return save === '' ? 'none' : 'rdb';
}

export { type Directive, directivesIn };

/** A valid port number, or undefined. 0 is also undefined, since it disables the port. */
export function parsePort(value: string | undefined): number | undefined {
  const port = Number(value);
  return value !== undefined && /^\d{1,5}$/.test(value) && port > 0 && port < 65_536 ? port : undefined;
}

/**
 * A login from the configuration: the default user's; otherwise that of a user with all permissions; otherwise the one
 * used by replicas or other sentinels. Hashed passwords are of no use for logging in.
 */
function loginOf(directives: readonly Directive[]): Login | undefined {
  const users = directives.flatMap(([what, name = '', ...rules]) =>
    what === 'user' ? [{ name, rules }] : [],
  );
  const value = (name: string) => lastOf(name, directives)?.[0] || undefined;
  const standard = users.find((u) => u.name === 'default');
  const isOff = standard?.rules.includes('off');
  const plain = value('requirepass') ?? (standard && passwordAmong(standard.rules));
  if (plain !== undefined && !isOff) return { password: plain };
  // The users with which servers log in to each other may have fewer permissions than an open default user.
  if (['on', 'nopass', '+@all'].every((rule) => standard?.rules.includes(rule))) return undefined;
  for (const { name, rules } of users) {
    const password = passwordAmong(rules);
    const mayAll = rules.some((rule) => rule === '+@all' || rule === 'allcommands');
    if (name !== 'default' && password !== undefined && mayAll && rules.includes('on'))
      return { user: name, password };
  }
  // `masteruser` is a user on the master. It can be a login for this replica only if the replica defines users too.
  const mayHaveUsers = directives.some(([name]) => ['user', 'aclfile', 'include'].includes(name));
  return (
    (mayHaveUsers ? pair(value('masteruser'), value('masterauth')) : undefined) ??
    pair(sentinelOwn(directives, 'sentinel-user'), sentinelOwn(directives, 'sentinel-pass'))
  );
}

/** The plain password among the rules of a `user` line (`>password`). */
const passwordAmong = (rules: readonly string[]) => rules.find((rule) => rule.startsWith('>'))?.slice(1);

const sentinelOwn = (directives: readonly Directive[], name: string) =>
  sentinelLines(directives).findLast(({ setting }) => setting === name)?.name;

const pair = (user: string | undefined, password: string | undefined): Login | undefined =>
  user === undefined || password === undefined ? undefined : { user, password };

/** A server's TLS configuration. Paths are as configured. */
export interface TlsDirectives {
  readonly port: number | undefined;
  /** Whether it accepts only TLS connections. */
  readonly alone: boolean;
  /**
   * Whether to connect with TLS: if it accepts nothing else, or if its peers use TLS. In the latter case, all of them
   * refer to the same port.
   */
  readonly wanted: boolean;
  readonly files: TlsFilePaths;
}

export interface TlsFilePaths {
  /** The authority's certificate, or else the server's own certificate, which may be self-signed. */
  readonly authority: string | undefined;
  /**
   * The certificate that the server presents as a client, which we can present to it in turn. Undefined if it does not
   * require client certificates.
   */
  readonly own: OwnFiles | undefined;
  /** Whether it requires client certificates. */
  readonly mutual: boolean;
}

interface OwnFiles {
  readonly certificate: string;
  readonly key: string;
  /** The passphrase that encrypts the key. */
  readonly passphrase: string | undefined;
}

/** Reads the TLS settings (redis.conf, "TLS/SSL"), or returns undefined if there are none. */
export function tlsIn(directives: readonly Directive[]): TlsDirectives | undefined {
  const last = (name: string) => lastOf(name, directives)?.[0] || undefined;
  const at = last('tls-port');
  if (at === undefined && last('tls-cert-file') === undefined) return undefined;
  const isOpen = at !== undefined && at !== '0';
  const peersCome = ['tls-replication', 'tls-cluster'].some((name) => last(name)?.toLowerCase() === 'yes');
  const alone = isOpen && last('port') === '0';
  const mutual = !['no', 'optional'].includes(last('tls-auth-clients') ?? 'yes');
  return {
    port: parsePort(at),
    alone,
    wanted: alone || (isOpen && peersCome),
    files: {
      authority: last('tls-ca-cert-file') ?? last('tls-cert-file'),
      own: mutual ? ownFiles(last) : undefined,
      mutual,
    },
  };
}

/** As a client, a server presents its client certificate if configured, and otherwise its server certificate. */
function ownFiles(last: (name: string) => string | undefined): OwnFiles | undefined {
  const as = last('tls-client-cert-file') && last('tls-client-key-file') ? 'tls-client' : 'tls';
  const certificate = last(`${as}-cert-file`);
  const key = last(`${as}-key-file`);
  return certificate && key ? { certificate, key, passphrase: last(`${as}-key-file-pass`) } : undefined;
}

/** The options with which redis-cli, in a server's container, connects to it. */
export const tlsWords = ({ authority, own }: Pick<TlsFilePaths, 'authority' | 'own'>): string[] => [
  '--tls',
  ...(authority === undefined ? [] : ['--cacert', authority]),
  ...(own ? ['--cert', own.certificate, '--key', own.key] : []),
];
