import {
  type ConfigDirective,
  lastDirectiveArgs,
  parseDirectives,
  sentinelDirectivesIn,
} from '../model/config/directives';
import type { Login } from '../model/secrets';
import type { Persistence } from '../model/spec';
import type { MonitoredMaster } from './container';

/** The parts of a server's configuration that discovery needs. */
export interface ServerConfiguration {
  readonly port: number | undefined;
  readonly login: Login | undefined;
  /** The path of its ACL file, as configured. */
  readonly aclFile: string | undefined;
  readonly replicaOf: { readonly ip: string; readonly port: number } | undefined;
  /**
   * The file where a cluster node stores its view of the cluster; relative to `dataFolder` unless it starts with a
   * slash.
   */
  readonly clusterConfigFile: string | undefined;
  /** The name of its snapshot, in `dataFolder`. */
  readonly rdbFileName: string;
  /** The list of the parts of its append-only file, in `dataFolder`. */
  readonly appendOnlyManifest: string;
  readonly dataFolder: string | undefined;
  /** How it keeps its data on disk; undefined if another file, which it includes, may decide. */
  readonly persistence: Persistence | undefined;
  readonly tls: TlsDirectives | undefined;
  /** The masters that a sentinel monitors. */
  readonly monitoredMasters: readonly MonitoredMaster[];
}

/**
 * Reads a configuration, given as the lines of a file or as options. If a setting is repeated, the last one counts.
 * `include` and `tls-ca-cert-dir` are not supported.
 */
export function parseServerConfiguration(content: string): ServerConfiguration {
  const directives = parseDirectives(content);
  const lastValues = (name: string) => lastDirectiveArgs(name, directives);
  const [host = '', masterPortText] = lastValues('replicaof') ?? [];
  const masterPort = parsePort(masterPortText);
  const [appendOnlyFolder = 'appendonlydir'] = lastValues('appenddirname') ?? [];
  const [appendOnlyName = 'appendonly.aof'] = lastValues('appendfilename') ?? [];
  const inCluster = lastValues('cluster-enabled')?.[0]?.toLowerCase() === 'yes';
  return {
    port: parsePort(lastValues('port')?.[0]),
    login: findLogin(directives),
    aclFile: lastValues('aclfile')?.[0] || undefined,
    replicaOf: masterPort === undefined ? undefined : { ip: host, port: masterPort },
    clusterConfigFile: inCluster ? (lastValues('cluster-config-file')?.[0] ?? 'nodes.conf') : undefined,
    rdbFileName: lastValues('dbfilename')?.[0] ?? 'dump.rdb',
    appendOnlyManifest: `${appendOnlyFolder}/${appendOnlyName}.manifest`,
    dataFolder: lastValues('dir')?.[0],
    persistence: lastValues('include')
      ? undefined
      : persistenceIn(lastValues('appendonly')?.[0], lastValues('save')?.[0]),
    tls: readTlsDirectives(directives),
    // With $HOST empty, `sentinel monitor m $HOST 6379 2` would read as host 6379 and port 2. So a line needs its quorum.
    monitoredMasters: sentinelDirectivesIn(directives).flatMap(
      ({ setting, name, values: [ip = '', port, quorum] }) =>
        setting === 'monitor' && quorum !== undefined ? { name, ip, port: Number(port) } : [],
    ),
  };
}

/** Servers save snapshots unless the last `save` is empty, which removes all previous ones. */
function persistenceIn(appendOnly: string | undefined, save: string | undefined): Persistence {
  if (appendOnly?.toLowerCase() === 'yes') return 'aof';
  return save === '' ? 'none' : 'rdb';
}

export { type ConfigDirective, parseDirectives };

/** A valid port number, or undefined. 0 is also undefined, since it disables the port. */
export function parsePort(value: string | undefined): number | undefined {
  const port = Number(value);
  return value !== undefined && /^\d{1,5}$/.test(value) && port > 0 && port < 65_536 ? port : undefined;
}

/**
 * A login from the configuration: the default user's; otherwise that of a user with all permissions; otherwise the one
 * used by replicas or other sentinels. Hashed passwords are of no use for logging in.
 */
function findLogin(directives: readonly ConfigDirective[]): Login | undefined {
  const users = directives.flatMap(([directiveName, name = '', ...rules]) =>
    directiveName === 'user' ? [{ name, rules }] : [],
  );
  const lastValue = (name: string) => lastDirectiveArgs(name, directives)?.[0] || undefined;
  const defaultUser = users.find((u) => u.name === 'default');
  const isDefaultUserOff = defaultUser?.rules.includes('off');
  const defaultPassword = lastValue('requirepass') ?? (defaultUser && passwordAmong(defaultUser.rules));
  if (defaultPassword !== undefined && !isDefaultUserOff) return { password: defaultPassword };
  // The users with which servers log in to each other may have fewer permissions than an open default user.
  if (['on', 'nopass', '+@all'].every((rule) => defaultUser?.rules.includes(rule))) return undefined;
  for (const { name, rules } of users) {
    const password = passwordAmong(rules);
    const hasAllCommands = rules.some((rule) => rule === '+@all' || rule === 'allcommands');
    if (name !== 'default' && password !== undefined && hasAllCommands && rules.includes('on'))
      return { user: name, password };
  }
  // `masteruser` is a user on the master. It can be a login for this replica only if the replica defines users too.
  const mayHaveUsers = directives.some(([name]) => ['user', 'aclfile', 'include'].includes(name));
  return (
    (mayHaveUsers ? toLogin(lastValue('masteruser'), lastValue('masterauth')) : undefined) ??
    toLogin(
      sentinelGlobalSetting(directives, 'sentinel-user'),
      sentinelGlobalSetting(directives, 'sentinel-pass'),
    )
  );
}

/** The plain password among the rules of a `user` line (`>password`). */
const passwordAmong = (rules: readonly string[]) => rules.find((rule) => rule.startsWith('>'))?.slice(1);

const sentinelGlobalSetting = (directives: readonly ConfigDirective[], name: string) =>
  sentinelDirectivesIn(directives).findLast(({ setting }) => setting === name)?.name;

const toLogin = (user: string | undefined, password: string | undefined): Login | undefined =>
  user === undefined || password === undefined ? undefined : { user, password };

/** A server's TLS configuration. Paths are as configured. */
export interface TlsDirectives {
  readonly port: number | undefined;
  /** Whether it accepts only TLS connections. */
  readonly isTlsOnly: boolean;
  /**
   * Whether to connect with TLS: if it accepts nothing else, or if its peers use TLS. In the latter case, all of them
   * refer to the same port.
   */
  readonly shouldUseTls: boolean;
  readonly files: TlsFilePaths;
}

export interface TlsFilePaths {
  /** The authority's certificate, or else the server's own certificate, which may be self-signed. */
  readonly caCertificate: string | undefined;
  /**
   * The certificate that the server presents as a client, which we can present to it in turn. Undefined if it does not
   * require client certificates.
   */
  readonly clientCertificate: ClientCertificateFiles | undefined;
  readonly requiresClientCertificate: boolean;
}

interface ClientCertificateFiles {
  readonly certificate: string;
  readonly key: string;
  /** The passphrase that encrypts the key. */
  readonly passphrase: string | undefined;
}

/** Reads the TLS settings (redis.conf, "TLS/SSL"), or returns undefined if there are none. */
export function readTlsDirectives(directives: readonly ConfigDirective[]): TlsDirectives | undefined {
  const lastValue = (name: string) => lastDirectiveArgs(name, directives)?.[0] || undefined;
  const tlsPort = lastValue('tls-port');
  if (tlsPort === undefined && lastValue('tls-cert-file') === undefined) return undefined;
  const isEnabled = tlsPort !== undefined && tlsPort !== '0';
  const peersUseTls = ['tls-replication', 'tls-cluster'].some(
    (name) => lastValue(name)?.toLowerCase() === 'yes',
  );
  const isTlsOnly = isEnabled && lastValue('port') === '0';
  const isMutual = !['no', 'optional'].includes(lastValue('tls-auth-clients') ?? 'yes');
  return {
    port: parsePort(tlsPort),
    isTlsOnly,
    shouldUseTls: isTlsOnly || (isEnabled && peersUseTls),
    files: {
      caCertificate: lastValue('tls-ca-cert-file') ?? lastValue('tls-cert-file'),
      clientCertificate: isMutual ? clientCertificateFiles(lastValue) : undefined,
      requiresClientCertificate: isMutual,
    },
  };
}

/** As a client, a server presents its client certificate if configured, and otherwise its server certificate. */
function clientCertificateFiles(
  lastValue: (name: string) => string | undefined,
): ClientCertificateFiles | undefined {
  const prefix = lastValue('tls-client-cert-file') && lastValue('tls-client-key-file') ? 'tls-client' : 'tls';
  const certificate = lastValue(`${prefix}-cert-file`);
  const key = lastValue(`${prefix}-key-file`);
  return certificate && key
    ? { certificate, key, passphrase: lastValue(`${prefix}-key-file-pass`) }
    : undefined;
}

/** The options with which redis-cli, in a server's container, connects to it. */
export const tlsCliArgs = ({
  caCertificate: authority,
  clientCertificate: own,
}: Pick<TlsFilePaths, 'caCertificate' | 'clientCertificate'>): string[] => [
  '--tls',
  ...(authority === undefined ? [] : ['--cacert', authority]),
  ...(own ? ['--cert', own.certificate, '--key', own.key] : []),
];
