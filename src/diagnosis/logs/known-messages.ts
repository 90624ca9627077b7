import type { SettingName } from '../../core/model/observed/evidence/settings';
import { type Text, text } from '../../core/model/text';

/** What a log message means. Valkey says "primary" where Redis says "master". */
export interface LogMessageExplanation {
  readonly pattern: RegExp;
  /** Follows a colon after the name of the node. */
  readonly cause: Text;
  readonly advice: Text;
  /** The settings that cause the message, although it does not name them. */
  readonly causingSettings?: readonly SettingName[];
}

/** Why a server cannot write a file. */
export const DISK_ERROR_EXPLANATIONS: readonly LogMessageExplanation[] = [
  {
    pattern: /No space left on device|Disk quota exceeded|File too large/i,
    cause: text('its disk is full'),
    advice: text('Free up space on its volume. “docker system df” shows what Docker uses.'),
  },
  {
    pattern: /Read-only file system/i,
    cause: text('it has to write to a read-only file system'),
    advice: text('Mount a writable volume at that path, without “:ro”.'),
  },
  {
    pattern: /Permission denied|Operation not permitted/i,
    cause: text('it has no permission to use a file or folder'),
    advice: text(
      'Use a named volume, or make the server’s user the owner of the file or folder. That user has uid 999 in the official images and 1001 in Bitnami’s.',
    ),
  },
  {
    pattern: /resource busy/i,
    cause: text('it cannot replace a file that is bind-mounted on its own'),
    advice: text('Mount the folder that contains the file instead.'),
  },
  {
    pattern: /Cannot allocate memory|Out of memory|terminated by signal 9/i,
    cause: text('it ran out of memory'),
    advice: text(
      'Give it more memory or lower maxmemory, and set vm.overcommit_memory=1 on the engine’s host.',
    ),
  },
];

/** Why a server cannot load a snapshot, whether from its disk or from its master. */
const SNAPSHOT_ERROR_EXPLANATIONS: readonly LogMessageExplanation[] = [
  {
    pattern: /Can't handle RDB format version|Unknown RDB encoding type|Unknown object type/i,
    cause: text('it cannot read the RDB format of a newer or different server'),
    advice: text(
      'Use the product and version that wrote the data, or a later one. Valkey reads the snapshots of Redis up to 7.2 only.',
    ),
  },
  {
    pattern: /Wrong signature trying to load DB|unsupported RDB stream envelope/i,
    cause: text('the snapshot is not in an RDB format that it knows'),
    advice: text(
      'Use the product and version that wrote the data. Only Valkey 9 reads the snapshots of Valkey 9, and snapshots compressed with lz4 or zstd need Valkey 9.2 or later. If the product and version already match, restore a backup.',
    ),
  },
  {
    pattern:
      /RDB file contains .*module|Unknown command .* reading the append only file|reading the append only file .*unknown command/i,
    cause: text('the data needs a module or command that the server does not have'),
    advice: text('Use the same modules and renamed commands as the server that wrote the data.'),
  },
  {
    pattern: /configured to handle more than \d+ databases|keys in a DB different than DB 0/i,
    cause: text('the data uses more databases than the server has'),
    advice: text(
      'Use the same “databases” and “cluster-enabled” settings as the server that wrote the data.',
    ),
  },
];

export const UNRESOLVED_NAME_EXPLANATION: LogMessageExplanation = {
  pattern:
    /Can't resolve .*hostname|(Failed to|cannot|could not) resolve|Name or service not known|Name does not resolve|failure in name resolution|no such host/i,
  cause: text('it cannot resolve a host name'),
  advice: text(
    'A name resolves only while its container runs on the same network. Check the spelling, and start that container first (depends_on).',
  ),
};

export const CRASH_EXPLANATION: LogMessageExplanation = {
  pattern: /crashed by signal|Guru Meditation|==> .* is not true|BUG REPORT END|Segmentation fault/i,
  cause: text('it crashed'),
  advice: text(
    'Its log contains a crash report. Try the latest patch release of the server and its modules.',
  ),
};

export const DAMAGED_AOF_EXPLANATION: LogMessageExplanation = {
  pattern: /(Bad file format|Unexpected end of file) reading the append only file|AOF MANIFEST FILE ERROR/i,
  cause: text('its append-only file is damaged'),
  advice: text(
    'If a replica has the data, promote it. Otherwise copy the file and run “redis-check-aof --fix”, which discards everything after the damage.',
  ),
};

/** Why a container exits, the most specific first. Add a sample of each new message to `test/unit/diagnosis/findings/logs.test.ts`. */
export const FATAL_ERROR_EXPLANATIONS: readonly LogMessageExplanation[] = [
  {
    pattern: /cluster-bus-port-protected-mode is enabled/,
    cause: text(
      'cluster-bus-port-protected-mode, which is on since Redis 8.12, forbids a cluster bus without TLS',
    ),
    advice: text(
      'If only trusted hosts can reach its bus port, add “cluster-bus-port-protected-mode no” to its configuration, or “--cluster-bus-port-protected-mode no” to its command. Otherwise use TLS, with “tls-cluster yes”. Then start it again.',
    ),
  },
  {
    // Redis 8 takes an unknown directive for a module's setting, and rejects it only once the modules are loaded.
    pattern: /^>>> '|Module Configuration detected/,
    cause: text('it does not recognize a setting in its configuration'),
    advice: text('Check the spelling of the quoted line, and whether it needs another version or a module.'),
  },
  UNRESOLVED_NAME_EXPLANATION,
  ...SNAPSHOT_ERROR_EXPLANATIONS,
  {
    pattern: /Sentinel (config file .* is not writable|needs config file|started without a config file)/i,
    cause: text('a sentinel needs a configuration file that it can write to'),
    advice: text(
      'Copy the file to a writable folder such as /data before the sentinel starts, and start the sentinel with that copy.',
    ),
  },
  {
    pattern: /sentinel directive while not in sentinel mode/i,
    cause: text('it has a sentinel’s configuration, but was not started as a sentinel'),
    advice: text('Add --sentinel to its command.'),
  },
  {
    pattern: /Duplicated? ((master|primary) name|hostname and port|runid)/i,
    cause: text('its configuration names the same master or node twice'),
    advice: text(
      'Remove the repeated line. A start script must not append to a file that the sentinel has saved.',
    ),
  },
  {
    pattern: /No such (master|primary) with specified name/i,
    cause: text('the master names in its configuration do not match'),
    advice: text(
      'Keep one “sentinel monitor” line for each master, and use the master name from that line in the other lines.',
    ),
  },
  {
    pattern: /(replicaof|slaveof) directive not allowed in cluster mode/i,
    cause: text('replicaof is not allowed in cluster mode'),
    advice: text(
      'Remove replicaof or cluster-enabled. Cluster nodes become replicas with CLUSTER REPLICATE.',
    ),
  },
  {
    pattern: /already used by a different .*Cluster node/i,
    cause: text('another node is using its cluster configuration file'),
    advice: text('Give each node its own volume.'),
  },
  {
    pattern: /corrupted cluster config file/i,
    cause: text('its cluster configuration file is damaged or from a newer version'),
    advice: text(
      'Use the version that wrote the file. Otherwise move the file away, and add the node to the cluster again.',
    ),
  },
  {
    pattern: /port number too high/i,
    cause: text('its cluster bus port would be above 65535'),
    advice: text('Use a port up to 55535, or set cluster-port.'),
  },
  {
    pattern: /Address (already )?in use|port is already allocated/i,
    cause: text('its port is already in use'),
    causingSettings: ['port', 'tls-port', 'cluster-port'],
    advice: text('Choose another port, or stop what is using this one.'),
  },
  {
    pattern: /Cannot assign requested address|Address not available|Configured to not listen anywhere/i,
    cause: text('it cannot listen on the configured address'),
    causingSettings: ['bind', 'port', 'tls-port'],
    advice: text(
      'A container does not have its host’s addresses. Use “bind 0.0.0.0”, and set port or tls-port.',
    ),
  },
  DAMAGED_AOF_EXPLANATION,
  {
    pattern: /Unable to obtain the AOF file .* No such file|append log file .* doesn't exist/i,
    cause: text('a part of its append-only file is missing'),
    advice: text(
      'If a replica has the data, promote it. Otherwise put back the file that the log message names, or restore a backup.',
    ),
  },
  {
    pattern:
      /Short read or OOM loading DB|Wrong RDB checksum|Unexpected EOF reading RDB|RDB CRC error|rdb file reading failure|Corrupt streaming-compressed RDB/i,
    cause: text('its snapshot is damaged'),
    advice: text('If a replica has the data, promote it. Otherwise restore a backup.'),
  },
  {
    pattern: /Module .* (failed to load|initialization failed)|Can't load module/i,
    cause: text('it cannot load a module'),
    advice: text('Use an image that contains the module, or remove its lines from the configuration.'),
  },
  {
    pattern:
      /Failed to (load (certificate|private key)|configure (TLS|CA))|No tls-\S+ configured|tls-ca-cert-dir must be|X\.509|to use TLS|private key file/i,
    cause: text('it cannot load its TLS certificates'),
    causingSettings: [
      'tls-cert-file',
      'tls-key-file',
      'tls-ca-cert-file',
      'tls-client-cert-file',
      'tls-port',
      'tls-replication',
      'tls-cluster',
    ],
    advice: text(
      'Check that the certificate, key and CA files are mounted, and that the server’s user can read them.',
    ),
  },
  {
    pattern:
      /because of ACL errors|while loading ACLs|setting an ACL file path is invalid|Error in (user|role) declaration|Duplicate role/i,
    cause: text('its ACL users cannot be loaded'),
    causingSettings: ['aclfile'],
    advice: text(
      'Correct the rule or path that the log message names. Define users either in the configuration or in an ACL file, not in both.',
    ),
  },
  {
    pattern: /variable is empty or not set/i,
    cause: text('its image requires a password'),
    advice: text(
      'Set the variable that the log message names, or set ALLOW_EMPTY_PASSWORD to yes for development.',
    ),
  },
  {
    pattern:
      /timeout reached before the port went into state|Could not connect to (Redis|Valkey) at|Node \S+ not ready/i,
    cause: text('its start script cannot reach another node'),
    advice: text(
      'Check the host and port in its environment variables, and that the other node is running on the same network.',
    ),
  },
  {
    pattern:
      /(REDIS|VALKEY)_\w+ (is required|cannot be empty|env var)|Invalid replication mode|invalid port was specified|you need to provide|unbound variable/i,
    cause: text('an environment variable is missing or invalid'),
    advice: text('Set the variable as the message says, and recreate the container.'),
  },
  {
    pattern: /Failed to configure LOCALE/i,
    cause: text('its locale is not installed in the image'),
    advice: text('Remove LANG and LC_ALL from its environment, or set LC_ALL=C.'),
  },
  {
    pattern: /exec format error|Unsupported system page size|ARM64-COW-BUG|Can't initialize Background Jobs/i,
    cause: text('its image does not work on this machine'),
    advice: text('Use an image for this machine’s architecture, and update Docker and the kernel.'),
  },
  {
    pattern: /'ulimit -n' of \d+ is not enough|Too many open files/i,
    cause: text('its limit on open files is too low'),
    advice: text('Raise the container’s nofile limit (ulimits).'),
  },
  ...DISK_ERROR_EXPLANATIONS,
  {
    pattern: /Is a directory|not a directory/i,
    cause: text('a file was mounted as a folder, or a folder as a file'),
    advice: text('Check the host path of the mount: Docker creates a folder if nothing is there.'),
  },
  {
    pattern: /No such file or directory|: (command )?not found|executable file not found|bad interpreter/i,
    cause: text('a file, folder or program is missing'),
    advice: text(
      'Check the path and the mounts. A script also fails this way if it has Windows line endings.',
    ),
  },
  {
    pattern: /FATAL CONFIG FILE ERROR/,
    cause: text('it rejects a line of its configuration'),
    advice: text(
      'Correct the quoted line in the node’s configuration file or command. Check that this version supports the setting, and that no variable in the line is empty or unexpanded.',
    ),
  },
  CRASH_EXPLANATION,
];

/** Why a replica that reaches its master cannot synchronize, apart from passwords. The most specific first. */
export const SYNC_ERROR_EXPLANATIONS: readonly LogMessageExplanation[] = [
  ...SNAPSHOT_ERROR_EXPLANATIONS,
  {
    pattern: /NOPERM/,
    cause: text('its user lacks a permission on the master'),
    advice: text('Give that user +psync +replconf +ping on every node.'),
  },
  {
    pattern: /without any password configured|no password is set/,
    cause: text('the replica sends a password, but the master has none'),
    advice: text(
      'Set the same requirepass and masterauth on every node, or remove both settings from every node.',
    ),
  },
  {
    pattern: /unknown command .P?SYNC/i,
    cause: text('the master does not know the PSYNC command'),
    advice: text('Remove the rename-command lines for PSYNC and SYNC from the master.'),
  },
  {
    pattern: /SSL routines|certificate verify failed/i,
    cause: text('the TLS handshake fails'),
    advice: text('Check that both nodes trust the same CA, and that the replica uses the master’s tls-port.'),
  },
  {
    pattern: /Timeout receiving bulk data/i,
    cause: text('the master does not send its snapshot in time'),
    advice: text('Raise repl-timeout on both nodes.'),
  },
  ...DISK_ERROR_EXPLANATIONS,
];

export const findLogMessageExplanation = (
  message: string | undefined,
  explanations: readonly LogMessageExplanation[],
): LogMessageExplanation | undefined => explanations.find(({ pattern }) => pattern.test(message ?? ''));
