// The directives about networking, TLS, login, replication, Sentinel and Cluster in the sample configurations of Redis
// and Valkey, each with values that someone might give it. Nothing here says whether a value does harm.
import {
  OTHER_PASSWORD,
  PASSWORD,
  PORTS,
  REPLICA_RIGHTS,
  SENTINEL_RIGHTS,
  type Setup,
  serviceNamed,
} from './setup';

/** As a value: the directive's line is deleted. */
export const REMOVED = '(removed)';

export interface Directive {
  /** The words with which its line begins. */
  readonly name: string;
  readonly values: readonly string[];
  readonly on: 'servers' | 'sentinels' | 'any';
}

type Table = Readonly<Record<string, readonly string[]>>;

const rows = (on: Directive['on'], applies: boolean, table: Table): Directive[] =>
  Object.entries(applies ? table : {}).flatMap(([name, values]) =>
    values.length > 0 ? { name, values, on } : [],
  );

/** Directives that say who connects to whom, how, and who may take over. */
export function wiringOf(setup: Setup): Directive[] {
  const { shape, style, image, subnet, firstPort } = setup;
  const [master, replica] = [serviceNamed(setup), serviceNamed(setup, 'node2')];
  // On the host's network, any other address or name would lead out of the setup.
  const inNetwork = (...values: string[]): string[] => (style === 'host network' ? [] : values);
  const ips = inNetwork(`${subnet}.99`, '127.0.0.1', replica.ip);
  const hosts = [...ips, ...inNetwork('nowhere.invalid')];
  const port = String(firstPort + PORTS - 1);
  const masters = [...hosts.map((host) => `${host} ${master.port}`), `${master.host} ${port}`];
  const passwords = [OTHER_PASSWORD, REMOVED];
  return [
    ...rows('any', true, {
      bind: ['::1', ...inNetwork('127.0.0.1', '127.0.0.1 -::1', '::', '0.0.0.0', `${subnet}.99`)],
      'bind-source-addr': inNetwork('127.0.0.1', `${subnet}.99`),
      'protected-mode': ['yes'],
      port: [port, ...inNetwork('0')],
      requirepass: passwords,
      'user default': ['off', 'on nopass ~* +@all resetchannels'],
      maxclients: ['3'],
      'tls-replication': ['yes', 'no'],
    }),
    ...rows('any', style === 'tls', {
      'tls-port': [port, REMOVED],
      'tls-cert-file': ['/tls/missing.crt', '/tls/other.crt'],
      'tls-key-file': ['/tls/other.key', REMOVED],
      'tls-client-cert-file': ['/tls/other.crt'],
      'tls-ca-cert-file': ['/tls/other.crt', REMOVED],
      'tls-auth-clients': ['no', 'optional'],
      'tls-protocols': ['TLSv1.1', 'TLSv1.2', 'TLSv1.3'],
    }),
    ...rows('servers', true, {
      masterauth: passwords,
      masteruser: ['nobody', REMOVED],
      aclfile: ['/conf/missing.acl'],
      'rename-command': ['CONFIG', 'PSYNC', 'REPLCONF', 'SLAVEOF', 'PUBLISH', 'FLUSHALL'].map(
        (c) => `${c} ""`,
      ),
      'replica-announce-ip': [...hosts, REMOVED],
      'replica-announce-port': [port],
      'replica-priority': ['0', '10'],
      'min-replicas-to-write': ['1', '2', '3'],
      'cluster-enabled': ['yes', REMOVED],
    }),
    ...rows('servers', style === 'users', {
      'user copier': [REMOVED, `on >${OTHER_PASSWORD} ${REPLICA_RIGHTS}`, `on >${PASSWORD} +ping +replconf`],
      'user watcher': [
        `off >${PASSWORD} ${SENTINEL_RIGHTS}`,
        ...['resetchannels', '-slaveof', '-info'].map((less) => `on >${PASSWORD} ${SENTINEL_RIGHTS} ${less}`),
      ],
    }),
    ...rows('servers', shape !== 'cluster', { replicaof: [...masters, REMOVED] }),
    ...rows('sentinels', shape === 'sentinel', {
      'sentinel monitor': [
        ...masters.map((address) => `main ${address} 2`),
        ...[1, 3, 4].map((quorum) => `main ${master.host} ${master.port} ${quorum}`),
      ],
      'sentinel announce-ip': [...hosts, REMOVED],
      'sentinel announce-port': [port],
      'sentinel auth-pass': [`main ${OTHER_PASSWORD}`, REMOVED],
      'sentinel auth-user': ['main nobody', REMOVED],
      'sentinel sentinel-pass': [OTHER_PASSWORD],
      'sentinel sentinel-user': ['nobody'],
      'sentinel resolve-hostnames': ['yes', REMOVED],
      'sentinel announce-hostnames': ['yes', REMOVED],
      'sentinel rename-command': ['main SLAVEOF FOLLOW', 'main CONFIG SETUP'],
      'sentinel notification-script': ['main /conf/missing.sh'],
      'sentinel client-reconfig-script': ['main /conf/missing.sh'],
    }),
    ...rows('servers', shape === 'cluster', {
      'cluster-port': [port],
      'cluster-config-file': ['other-nodes.conf', '/missing/nodes.conf'],
      'cluster-announce-ip': ips,
      'cluster-announce-port': [port],
      'cluster-announce-tls-port': [port],
      'cluster-announce-bus-port': [port],
      'cluster-announce-hostname': inNetwork('nowhere.invalid', REMOVED),
      'cluster-announce-client-ipv4': image.includes('valkey') ? ips : [],
      'cluster-preferred-endpoint-type': ['hostname', 'ip'],
      'cluster-replica-no-failover': ['yes'],
      'tls-cluster': ['yes', REMOVED],
    }),
  ];
}

/** Timeouts, sizes and switches. */
export function tuningOf({ shape, style, image }: Setup): Directive[] {
  return [
    ...rows('any', true, {
      'tcp-backlog': ['16'],
      timeout: ['5'],
      'tcp-keepalive': ['0', '1'],
      'acllog-max-len': ['0'],
      'acl-pubsub-default': ['allchannels', 'resetchannels'],
    }),
    ...rows('any', style === 'tls', {
      'tls-ciphers': ['DEFAULT:!MEDIUM'],
      'tls-ciphersuites': ['TLS_CHACHA20_POLY1305_SHA256'],
      'tls-prefer-server-ciphers': ['yes'],
      'tls-session-caching': ['no'],
    }),
    ...rows('servers', true, {
      'enable-protected-configs': ['yes'],
      'replica-serve-stale-data': ['no'],
      'replica-read-only': ['no'],
      'replica-announced': ['no'],
      'repl-diskless-sync': ['no'],
      'repl-diskless-sync-delay': ['5'],
      'repl-diskless-sync-max-replicas': ['1'],
      'repl-diskless-load': ['swapdb', 'on-empty-db'],
      'repl-ping-replica-period': ['1', '30'],
      'repl-timeout': ['15', '600'],
      'repl-disable-tcp-nodelay': ['yes'],
      'repl-backlog-size': ['16kb'],
      'repl-backlog-ttl': ['1'],
      'propagation-error-behavior': ['panic'],
      'min-replicas-max-lag': ['1'],
      'dual-channel-replication-enabled': image.includes('valkey') ? ['yes'] : [],
    }),
    ...rows('sentinels', shape === 'sentinel', {
      'sentinel down-after-milliseconds': ['main 2000', 'main 10000'],
      'sentinel failover-timeout': ['main 3000', 'main 12000'],
      'sentinel parallel-syncs': ['main 5'],
      'sentinel deny-scripts-reconfig': ['no'],
      'sentinel master-reboot-down-after-period': ['main 5000'],
    }),
    ...rows('servers', shape === 'cluster', {
      'cluster-node-timeout': ['2000', '10000'],
      'cluster-replica-validity-factor': ['0', '1'],
      'cluster-migration-barrier': ['0', '5'],
      'cluster-allow-replica-migration': ['no'],
      'cluster-require-full-coverage': ['no'],
      'cluster-allow-reads-when-down': ['yes'],
      'cluster-allow-pubsubshard-when-down': ['no'],
      'cluster-link-sendbuf-limit': ['1mb'],
    }),
  ];
}
