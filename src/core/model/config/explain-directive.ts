import { type Text, text } from '../text';
import { canonicalDirectiveName, parseDirectives } from './directives';

/** The name of the setting that a line sets, in its canonical spelling: `replicaof`, `sentinel monitor`. */
export function settingNameOf(line: string): string {
  const [name = '', second = ''] = parseDirectives(line)[0] ?? [];
  return canonicalDirectiveName(name === 'sentinel' ? `${name} ${second}` : name);
}

/** What the directive of a configuration line does; undefined if it is neither one that we write nor a common one. */
export function explainDirective(line: string): Text | undefined {
  const directive = settingNameOf(line);
  if (Object.hasOwn(EXPLANATIONS, directive)) return EXPLANATIONS[directive];
  return /^(search|ts|bf|cf|vset)-|\./.test(directive) ? text('A setting of a module.') : undefined;
}

/**
 * Each explanation must be true for every value of its directive. `test/engine/diagnosis/reports` names the directives
 * that are missing.
 */
const EXPLANATIONS: Readonly<Record<string, Text>> = {
  port: text('The port for connections without TLS; 0 turns it off.'),
  bind: text('The addresses on which the server accepts connections.'),
  'bind-source-addr': text('The address from which the server connects to other nodes.'),
  'protected-mode': text(
    'With yes, a server without a password accepts only local connections, so other nodes cannot connect.',
  ),
  dir: text('The folder in which the server keeps its files.'),
  include: text('Reads more directives from another file.'),
  loadmodule: text('Loads a module, which adds commands and data types.'),
  databases: text('The number of databases that SELECT can choose from.'),
  maxclients: text('The most connections that may be open at once.'),
  timeout: text('Closes connections that are idle for this many seconds; 0 keeps them open.'),
  'tcp-keepalive': text('Seconds between the probes that detect dead connections.'),
  'client-output-buffer-limit': text(
    'Disconnects a client or replica when this much data is waiting to be sent to it.',
  ),
  'io-threads': text('The number of threads for network input and output.'),
  hz: text('How often per second background tasks run, such as deleting expired keys.'),
  loglevel: text('How much the server logs.'),
  'notify-keyspace-events': text('Which changes to keys are published to subscribers.'),
  'slowlog-log-slower-than': text(
    'Commands that take longer than this many microseconds are recorded in the slow log.',
  ),
  'slowlog-max-len': text('The number of commands that the slow log keeps.'),
  'latency-monitor-threshold': text(
    'Delays of at least this many milliseconds are recorded; 0 records none.',
  ),
  'latency-tracking-info-percentiles': text(
    'The latency percentiles that INFO reports. The server adds this line when it rewrites the file.',
  ),
  'enable-debug-command': text('Who may use DEBUG; local means only connections from the server’s own host.'),
  'rename-command': text('Gives a command another name, or turns it off.'),
  maxmemory: text('The memory limit for data; 0 means none.'),
  'maxmemory-policy': text('Which keys are evicted at the memory limit; noeviction refuses writes instead.'),
  save: text(
    'Saves a snapshot after the given number of seconds if there were at least the given number of changes. An empty value turns automatic snapshots off.',
  ),
  dbfilename: text('The name of the snapshot file.'),
  'stop-writes-on-bgsave-error': text('Whether writes are refused after a snapshot has failed.'),
  appendonly: text(
    'Whether every write is logged to a file, from which the data is restored after a restart.',
  ),
  appendfsync: text(
    'How often the append-only file is flushed to disk. With everysec, a power failure loses about one second of writes.',
  ),
  replicaof: text('Makes this node a replica of the master at this address.'),
  'repl-diskless-sync': text(
    'Whether a master streams a full copy directly to its replicas, instead of saving it to disk first.',
  ),
  'repl-diskless-load': text(
    'In which cases a replica loads a full copy directly from the connection; on-empty-db means only if the replica has no data.',
  ),
  'repl-backlog-size': text(
    'The size of the buffer of recent writes, which lets a replica catch up without a full copy.',
  ),
  'repl-timeout': text('A replication link counts as broken after this many seconds without traffic.'),
  'repl-ping-replica-period': text('Seconds between a master’s pings to its replicas.'),
  'replica-priority': text(
    'Sentinels prefer to promote the replica with the lowest value, but never promote one whose value is 0.',
  ),
  'replica-read-only': text('Whether a replica refuses writes from clients.'),
  'replica-serve-stale-data': text('Whether a replica serves reads while its link to the master is down.'),
  'min-replicas-to-write': text(
    'A master refuses writes if fewer than this many replicas are connected and up to date.',
  ),
  'min-replicas-max-lag': text('The maximum lag, in seconds, at which a replica still counts as up to date.'),
  requirepass: text('The password that clients must send.'),
  masteruser: text('The user name with which this node logs in to its master.'),
  masterauth: text(
    'The password with which this node logs in to its master. Masters need it too: they may become replicas.',
  ),
  user: text(
    'An ACL account: whether it is on, its passwords, and the keys, channels and commands that it may use.',
  ),
  'tls-port': text('The port for TLS connections.'),
  'tls-cert-file': text('The certificate with which this node proves who it is.'),
  'tls-key-file': text('The private key of this node’s certificate.'),
  'tls-ca-cert-file': text('The authority whose certificates this node trusts.'),
  'tls-auth-clients': text(
    'Whether clients need a certificate; optional checks one only if it is presented.',
  ),
  'tls-replication': text('Whether replicas and sentinels use TLS to connect to other nodes.'),
  'tls-cluster': text('Whether cluster nodes use TLS among themselves.'),
  'cluster-enabled': text('Whether this is a cluster node, which serves only the keys of its own slots.'),
  'cluster-bus-port-protected-mode': text(
    'With no, the node opens its cluster bus without TLS. Anyone who reaches that port can join the cluster, so do not publish it.',
  ),
  'cluster-config-file': text(
    'The file in which the node records its id, the other nodes and their slots. Do not edit it.',
  ),
  'cluster-node-timeout': text(
    'A node is suspected to have failed after it has not responded for this many milliseconds.',
  ),
  'cluster-replica-no-failover': text('With yes, this replica does not replace a failed master by itself.'),
  'cluster-replica-validity-factor': text(
    'Limits how long a replica may have been disconnected and still take over; 0 means no limit.',
  ),
  'cluster-require-full-coverage': text(
    'Whether the whole cluster stops serving keys while a slot has no working master.',
  ),
  'cluster-allow-reads-when-down': text('Whether a node still serves reads while the cluster is down.'),
  'cluster-allow-replica-migration': text('Whether replicas move to another master by themselves.'),
  'cluster-migration-barrier': text(
    'The minimum number of replicas that a master must keep when one of its replicas moves to a master without replicas.',
  ),
  'cluster-announce-hostname': text('The host name under which clients reach this node.'),
  'cluster-preferred-endpoint-type': text('Whether clients are redirected to IP addresses or to host names.'),
  'sentinel monitor': text(
    'The master to monitor: its name, address and port, and how many sentinels must agree that it is down (the quorum).',
  ),
  'sentinel down-after-milliseconds': text(
    'How long a node may fail to respond before this sentinel considers it down.',
  ),
  'sentinel failover-timeout': text(
    'The time limit for the steps of a failover, in milliseconds. A failed attempt is repeated after twice as long.',
  ),
  'sentinel parallel-syncs': text('How many replicas are switched to a new master at a time.'),
  'sentinel auth-user': text(
    'The user name with which this sentinel logs in to the master and its replicas.',
  ),
  'sentinel auth-pass': text('The password with which this sentinel logs in to the master and its replicas.'),
  'sentinel sentinel-user': text('The user name with which this sentinel logs in to the other sentinels.'),
  'sentinel sentinel-pass': text('The password with which this sentinel logs in to the other sentinels.'),
  'sentinel resolve-hostnames': text('Whether host names are accepted in place of IP addresses.'),
  'sentinel announce-hostnames': text('Whether clients are given host names instead of IP addresses.'),
  'sentinel deny-scripts-reconfig': text(
    'Whether SENTINEL SET is forbidden to change the scripts that this sentinel runs.',
  ),
  'sentinel myid': text('Written by the sentinel: the id by which the others know it.'),
  'sentinel config-epoch': text(
    'Written by the sentinel: the number (epoch) of the election that chose the current master; 0 before the first failover.',
  ),
  'sentinel leader-epoch': text(
    'Written by the sentinel: the number (epoch) of the last election in which it voted.',
  ),
  'sentinel current-epoch': text(
    'Written by the sentinel: the number (epoch) of the latest election that it knows of.',
  ),
  'sentinel known-replica': text('Written by the sentinel: a replica that it has discovered.'),
  'sentinel known-sentinel': text('Written by the sentinel: another sentinel that it has discovered.'),
};
