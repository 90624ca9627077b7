import { ANNOUNCED_LOOPBACK } from '../../core/model/addresses/addresses';
import {
  type AclUserOptions,
  dataNodeAclLines,
  sentinelAclLines,
  sentinelPasswordLines,
} from '../../core/model/config/acl';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { serverSupports } from '../../core/model/images/server-capabilities';
import type { ServerVersion } from '../../core/model/images/server-version';
import { quoteConfigString } from '../../core/model/quoting';
import { type Login, passwordForSentinels, type TopologySecrets } from '../../core/model/secrets';
import {
  DEFAULT_APP_RIGHTS,
  type Persistence,
  type Spec,
  type TopologyShape,
  type UserPasswords,
} from '../../core/model/spec';
import { withBusProtectedModeAdapted } from './cluster-bus';
import { clusterFormationConfigLines } from './cluster-config';
import { portConfigLines } from './tls';

/**
 * The redis.conf of a data node. It has no `replicaof`: a replica that starts before its master waits a second before
 * it tries again, so replication is set up by command once both respond (measured: 0.9 s to create a replication
 * topology and 1.7 s for Sentinel, against 2.4 s and more with everything in the files).
 * @param nodeTimeoutMs node timeout of a cluster node; by default the one for forming a cluster
 */
export function dataNodeConf(
  spec: Spec,
  port: number,
  secrets: TopologySecrets,
  server: ServerVersion,
  nodeTimeoutMs?: number,
): string {
  const lines = [
    ...portConfigLines(spec, port, spec.shape === 'cluster'),
    // Access is controlled by where ports are published and by users or a password. Nodes must be able to reach each
    // other.
    'protected-mode no',
    'dir /data',
    // Sync through a file on disk. After a diskless sync, a replica may acknowledge before the master notices that its
    // child has exited; it then gets data only after its next acknowledgment, a second later (measured on Redis 7.0,
    // Valkey 8.1 and 9.1).
    'repl-diskless-sync no',
    // The replica loads the received data at once, not at its next tick.
    'repl-diskless-load on-empty-db',
    ...PERSISTENCE_LINES[spec.persistence],
  ];
  if (serverSupports(server, 'enableDebugCommand')) lines.push('enable-debug-command local');
  if (spec.maxmemoryMb !== undefined) lines.push(`maxmemory ${spec.maxmemoryMb}mb`);
  lines.push(...dataNodeAuthLines(spec, secrets, server));
  if (spec.shape === 'cluster') {
    lines.push(
      'cluster-enabled yes',
      'cluster-config-file nodes.conf',
      ...(nodeTimeoutMs === undefined
        ? clusterFormationConfigLines(spec)
        : [`cluster-node-timeout ${nodeTimeoutMs}`]),
    );
    if (spec.clients === 'host')
      lines.push(
        `cluster-announce-hostname ${ANNOUNCED_LOOPBACK}`,
        'cluster-preferred-endpoint-type hostname',
      );
  }
  return withBusProtectedModeAdapted(`${[...lines, ...spec.extraConfig].join('\n')}\n`, server);
}

export const confFileName = (isSentinel: boolean): string => (isSentinel ? 'sentinel.conf' : 'redis.conf');

/** The command that starts a server with the configuration file in a folder. */
export function serverStartCommand(
  { product }: ServerVersion,
  isSentinel: boolean,
  folder = DATA_DIR,
): [program: string, file: string] {
  return [`${product}-${isSentinel ? 'sentinel' : 'server'}`, `${folder}/${confFileName(isSentinel)}`];
}

const PERSISTENCE_LINES: Readonly<Record<Persistence, readonly string[]>> = {
  none: ['save ""', 'appendonly no'],
  aof: ['save ""', 'appendonly yes', 'appendfsync everysec'],
  // Redis 6.2 ignores several pairs on one line, and then never saves.
  rdb: ['save 900 1', 'save 300 10', 'save 60 1000', 'appendonly no'],
};

/**
 * The sentinel.conf that a sentinel starts with. It gets its master with SENTINEL MONITOR once the replication links
 * are up.
 */
export function initialSentinelConf(
  spec: Spec,
  port: number,
  secrets: TopologySecrets,
  server: ServerVersion,
): string {
  const auth = sentinelAuthLines(spec, secrets, server);
  return [...portConfigLines(spec, port), 'protected-mode no', 'dir /data', ...auth, ''].join('\n');
}

/** Pairs of a spec's field and the matching option of a monitored master. */
export const SENTINEL_OPTIONS_BY_SPEC_FIELD = [
  ['downAfterMs', 'down-after-milliseconds'],
  ['failoverTimeoutMs', 'failover-timeout'],
  ['parallelSyncs', 'parallel-syncs'],
] as const;

/** The command that tells a sentinel how to log in to the servers of a master name. */
export function sentinelAuthCommand(masterName: string, { user, password }: Login): string[] {
  const userArgs = user === undefined ? [] : ['auth-user', user];
  return ['SENTINEL', 'SET', masterName, ...userArgs, 'auth-pass', password];
}

/**
 * Who can log in to a data node, and how it logs in to its master. The same on every node, since any of them can become
 * master or replica.
 */
export function dataNodeAuthLines(spec: Spec, secrets: TopologySecrets, server: ServerVersion): string[] {
  const users = aclUserOptionsOf(spec, secrets, server);
  if (users) return dataNodeAclLines(users);
  return secrets.password === undefined ? [] : requirepassConfigLines(secrets.password, spec.shape);
}

/** The configuration lines of a data node that is protected by a password alone. */
export function requirepassConfigLines(password: string, shape: TopologyShape): string[] {
  const lines = [`requirepass ${quoteConfigString(password)}`, `masterauth ${quoteConfigString(password)}`];
  const sentinelPassword = passwordForSentinels(password);
  // Sentinels can be added to a replication topology later, but never to a cluster.
  if (shape === 'cluster' || sentinelPassword === password) return lines;
  return [...lines, `user default on ${quoteConfigString(`>${password}`)} >${sentinelPassword} ~* &* +@all`];
}

/** Who can log in to a sentinel, and how it logs in to other sentinels. */
export function sentinelAuthLines(spec: Spec, secrets: TopologySecrets, server: ServerVersion): string[] {
  const users = aclUserOptionsOf(spec, secrets, server);
  if (users) return sentinelAclLines(users);
  return secrets.password === undefined ? [] : sentinelPasswordLines(secrets.password, server);
}

/** For files in which a placeholder stands for the password of each user. */
export function samePasswordForAllUsers(password: string): UserPasswords {
  return { admin: password, app: password, replication: password, sentinel: password };
}

function aclUserOptionsOf(
  spec: Spec,
  { userPasswords: users }: TopologySecrets,
  server: ServerVersion,
): AclUserOptions | undefined {
  return (
    users && { shape: spec.shape, appRights: spec.appRights ?? DEFAULT_APP_RIGHTS, server, passwords: users }
  );
}
