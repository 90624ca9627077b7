import type { ProcessFacts } from './process-facts';

/**
 * The container that a node had when its recreation was interrupted. `unreplaced`: it still is the node's container.
 * `replaced`: a new one has been started.
 */
export type LeftoverContainer = { readonly name: string; readonly status: string } & (
  | { readonly kind: 'unreplaced' }
  | { readonly kind: 'replaced'; readonly hasOwnData: boolean }
);

/** How the user reaches a node from a shell, for the commands that we print. */
export interface ClientEvidence {
  /** The `docker` command with the options that select the node's engine; undefined if it is watched by address. */
  readonly docker: readonly string[] | undefined;
  /** The options with which our command line selects that engine; empty if it does so by itself. */
  readonly engineOptions?: readonly string[];
  /** The options of redis-cli: in the node's container, or else on this machine. */
  readonly options: readonly string[];
  /** Undefined for the default user. */
  readonly user: string | undefined;
  /** Whether the user has to give it. */
  readonly needsPassword: boolean;
  /** A shell word that expands to the password in the server's pod. */
  readonly passwordInPod?: string | undefined;
}

/** The settings that rules look at. None of them is secret. */
const SETTING_NAMES = [
  'aclfile',
  'appenddirname',
  'appendfilename',
  'appendonly',
  'bind',
  'bind-source-addr',
  'cluster-announce-bus-port',
  'cluster-announce-client-ipv4',
  'cluster-announce-client-port',
  'cluster-announce-client-tls-port',
  'cluster-announce-hostname',
  'cluster-announce-ip',
  'cluster-announce-port',
  'cluster-announce-tls-port',
  'cluster-config-file',
  'cluster-databases',
  'cluster-enabled',
  'cluster-node-timeout',
  'cluster-port',
  'cluster-preferred-endpoint-type',
  'cluster-replica-no-failover',
  'cluster-require-full-coverage',
  'daemonize',
  'databases',
  'dbfilename',
  'dir',
  'include',
  'logfile',
  'maxclients',
  'maxmemory',
  'maxmemory-policy',
  'min-replicas-to-write',
  'notify-keyspace-events',
  'port',
  'protected-mode',
  'replica-announce-ip',
  'replica-announce-port',
  'replica-announced',
  'replica-serve-stale-data',
  'save',
  'sentinel announce-ip',
  'sentinel announce-port',
  'sentinel resolve-hostnames',
  'tls-auth-clients',
  'tls-ca-cert-dir',
  'tls-ca-cert-file',
  'tls-cert-file',
  'tls-client-cert-file',
  'tls-client-key-file',
  'tls-cluster',
  'tls-key-file',
  'tls-port',
  'tls-protocols',
  'tls-replication',
  'user',
  'user default',
] as const;

export type SettingName = (typeof SETTING_NAMES)[number];

export type ObservedSettings = Readonly<Partial<Record<SettingName, string>>>;

/** The settings of a data node that may be its owner's choice. */
export const OWNER_CHOICE_SETTINGS = [
  'cluster-replica-no-failover',
  'repl-backlog-size',
  'replica-read-only',
  'replicaof',
] as const;

/** The values that a node's command and configuration file give these settings. */
export type StartupChoices = Readonly<Partial<Record<(typeof OWNER_CHOICE_SETTINGS)[number], string>>>;

/** Picks the settings from the lines of a configuration, each split into words. The last of several counts. */
export function pickObservedSettings(directives: Iterable<readonly string[]>): ObservedSettings {
  const settings: Partial<Record<SettingName, string>> = {};
  for (const words of directives) {
    const nameLength = (words[0] === 'sentinel' || words[0] === 'user') && words.length > 2 ? 2 : 1;
    const rawName = words.slice(0, nameLength).join(' ').toLowerCase();
    const name = SETTING_NAMES.find((known) => known === rawName);
    // The other rules of a user include its passwords.
    if (name === 'user default') settings[name] = words.findLast((w) => w === 'on' || w === 'off') ?? '';
    else if (words[0] === 'user') settings.user = words[1] ?? '';
    else if (name) settings[name] = words.slice(nameLength).join(' ');
  }
  return settings;
}

/**
 * The commands that sentinels send to data nodes. The last five form the transaction that changes a role
 * (sentinelSendSlaveOf).
 */
export const SENTINEL_COMMANDS = [
  'ping',
  'info',
  'subscribe',
  'publish',
  'multi',
  'slaveof',
  'config|rewrite',
  'client|kill',
  'exec',
] as const;

/** The commands that sentinels send to each other to agree on a failover. */
export const SENTINEL_PEER_COMMANDS = ['ping', 'sentinel|is-master-down-by-addr'] as const;

export const REPLICA_COMMANDS = ['psync', 'replconf'] as const;

/** A user who may run none of these is taken to be unable to write. */
export const WRITE_COMMANDS = ['set', 'hset', 'lpush', 'xadd'] as const;

/** Those of the commands above that a user may not run. */
export interface DeniedCommands {
  readonly user: string;
  readonly commands: readonly string[];
}

export interface AclLogEntry {
  readonly reason: 'auth' | 'command' | 'channel';
  /** The command or channel, in lower case. */
  readonly object: string;
  /** Undefined for a failed login. */
  readonly user: string | undefined;
  /** Where the latest attempt came from. */
  readonly host: string;
  readonly count: number;
  /** The time since the latest attempt. */
  readonly ageSeconds: number;
}

/** How many commands a server has refused since it started, because their clients took it for something else. */
export interface MisdirectedCommandCounts {
  /** Requests for the map of a cluster, while cluster mode is off. */
  readonly cluster: number;
  /** Writes while it was a replica. */
  readonly readOnly: number;
  /** Commands whose keys are in several slots of its cluster. */
  readonly crossSlot: number;
}

/** Refused connections, logins and commands, by their field in INFO. */
export type ErrorCounts = Readonly<Record<string, number>>;

export interface DnsLookupEvidence {
  /**
   * The master's host name, or its IP address if the node is known to have no name for it. Nothing is looked up then.
   */
  readonly name: string;
  /**
   * Set if it is not known whether the node has a name for its master. The name of the master's container is tried
   * instead.
   */
  readonly isGuess?: boolean | undefined;
  /** When it was tried, ms since 1970. */
  readonly at: number;
  /** Whether looking up a name that has gone away would block it; undefined if that could not be tried. */
  readonly blocks: boolean | undefined;
}

export interface ForeignSentinel {
  readonly name: string;
  /** The address of its master. */
  readonly master: string;
  /** The address of a replica that both take for their own. */
  readonly sharedReplica: string | undefined;
}

/** The address a node announces, and what is there instead of the node. */
export interface MisannouncedEvidence {
  readonly ip: string;
  readonly port: number;
  /** Quotes whoever answered there, or the connection error. */
  readonly met: string;
}

export interface CertificateEvidence {
  /** Until when the certificate and its authority's certificate are valid, ms since 1970. */
  readonly until: number;
  readonly authorityUntil: number;
  /** The addresses it is valid for. */
  readonly addresses: readonly string[];
}

export interface ConfigEvidence {
  /** Whether the server writes RDB snapshots on a schedule or keeps an append-only file. */
  readonly persistent: boolean;
  /** The directory it writes its data to. */
  readonly dir: string;
  readonly access: ServerAuthRules;
  /** How it logs in to its master; undefined: without a password. */
  readonly masterLogin: MaskedLogin | undefined;
  /** 0: a master accepts writes even without replicas. */
  readonly minReplicasToWrite: number;
  /** Seconds. */
  readonly minReplicasMaxLag: number;
  readonly requireFullCoverage: boolean;
  /** Addresses it announces instead of its own; empty: none. */
  readonly announceIp: string;
  readonly announceHostname: string;
  readonly announceClientIp: string;
  /** The settings that make it announce another address or port than its own, with their values. */
  readonly announced: Readonly<Record<string, string>>;
  /** `client-output-buffer-limit` for replicas as the server reports it, such as "268435456 67108864 60". */
  readonly replicaBufferLimit: string;
}

/** Values that only grow, so that two samples give a rate. */
export interface ReplicationCounters {
  /** ms since 1970. */
  readonly at: number;
  /** Full syncs it has served to replicas since it started. */
  readonly fullSyncs: number;
  /** Bytes written to its replication stream. */
  readonly offset: number;
  /** Id of that stream. */
  readonly replicationId: string;
  /** Bytes per second that it is replicating, by its own measurement of the last two seconds. */
  readonly currentRate?: number;
  /** The machine's memory in bytes. */
  readonly machineMemory: number;
}

export interface MonitoredMasterEvidence {
  readonly name: string;
  readonly quorum: number;
  readonly downAfterMs: number;
  readonly failoverTimeoutMs: number;
}

export interface SentinelFileEvidence {
  readonly path: string;
  /** Names in `sentinel monitor` lines. */
  readonly monitors: readonly string[];
  /** Other settings in the file, each with the master name it applies to. */
  readonly settings: readonly { readonly setting: string; readonly name: string }[];
  /** How it logs in to the servers of each master name; names without a password are left out. */
  readonly logins: readonly (MaskedLogin & { readonly name: string })[];
  /** How it logs in to other sentinels. */
  readonly peerLogin?: MaskedLogin | undefined;
  /** The commands that it sends under another name, in lower case. */
  readonly renamed?: readonly string[];
  /** Whether a sentinel has ever saved its state in the file, as it does when it first starts. */
  readonly wasSaved?: boolean;
}

export interface ModulesEvidence extends BundledModules {
  /** The lines of its configuration file that load these modules a second time. */
  readonly lines: readonly string[];
  /** The message with which the server exited because of the duplicates. */
  readonly ended: string | undefined;
}

export interface ContainerMount {
  readonly type: string;
  readonly destination: string;
  /** The volume's name, or the path on the engine's host. */
  readonly source: string;
  /** The folder of the volume that is mounted, if not all of it is. */
  readonly subpath?: string | undefined;
  readonly writable: boolean;
}

/** A configuration file that its server has not read: it is a folder, or the command does not name it. */
export interface UnreadConfig {
  /** In the container, and on the engine's host. Without the latter, the file is built into the image. */
  readonly path: string;
  readonly source: string | undefined;
  readonly isFolder: boolean;
  /** Set if the server's command names it. */
  readonly isNamed?: boolean;
}

/** A file in which a server keeps its state. */
export interface ServerDataFile {
  /** The setting that names it. */
  readonly setting: 'dbfilename' | 'appendfilename' | 'cluster-config-file';
  /** Where it is on its machine, whatever a container calls it. */
  readonly place: string;
  readonly machine: string | undefined;
  /** If false, the server only loads the file when it starts. */
  readonly writes: boolean;
}

export interface OtherServer {
  readonly id: string;
  readonly name: string;
  readonly files: readonly ServerDataFile[];
}

/** Whether a folder is the mount point itself or lies below it. */
export const isWithinPath = (folder: string, mountPoint: string): boolean =>
  `${folder}/`.startsWith(`${mountPoint}/`);

export interface NetworkEvidence {
  readonly name: string;
  /** Its address in that network; empty while it is not running, and for the host network. */
  readonly address: string;
  /** Its second address, if the network has IPv6. */
  readonly ipv6?: string | undefined;
  /** Whether the address is fixed. If not, it can change at the next start. */
  readonly isFixed: boolean;
}

export interface PortBinding {
  readonly inside: number;
  readonly outside: number;
  /** The address of the host; empty or 0.0.0.0 for all. */
  readonly on: string;
  /** Whether the engine chooses `outside` anew at each start. */
  readonly isRandom?: true;
}

export interface ContainerEvidence extends ProcessFacts {
  /**
   * The image name it was created with. Container lists show an image id instead once the name has moved to another
   * image.
   */
  readonly image: string;
  readonly imageId: string;
  /** Started with `--rm`: the engine deletes it, with its anonymous volumes, as soon as it stops. */
  readonly deletedOnceStopped: boolean;
  readonly networks: readonly NetworkEvidence[];
  /** The id of the container whose network it uses. */
  readonly networkOwner?: string | undefined;
  /** The host names that resolve to it while it runs. */
  readonly names?: readonly string[];
  readonly mounts: readonly ContainerMount[];
  readonly ports?: readonly PortBinding[];
  /** Another container that occupies a port this one publishes or, on the host's network, listens on. */
  readonly portTaken?: { readonly port: number; readonly by: string } | undefined;
}

export interface SlotKeys {
  readonly slot: number;
  readonly keys: number;
}

export interface FoundStrandedKeys {
  readonly kind: 'found';
  readonly keys: number;
  /** Undefined if the server does not tell in which slots they are. */
  readonly slots: readonly SlotKeys[] | undefined;
}

/** `moving`: a migration may explain such keys. `unknown`: the server did not count them. */
export type StrandedKeys = FoundStrandedKeys | { readonly kind: 'none' | 'moving' | 'unknown' };

/** The users that a server admits. Shown to users, so it never holds passwords or their hashes. */
export interface ServerAuthRules {
  /** For clients that give no user name and so become `default`: `open` to all, `password` required, or `closed`. */
  readonly unnamed: 'open' | 'password' | 'closed';
  /** Users who can log in; undefined if the server has no users (before 6.0) or does not say. */
  readonly users: readonly string[] | undefined;
  /** Equal passwords have equal fingerprints, which mean nothing outside this process. */
  readonly passwords?: readonly { readonly user: string; readonly fingerprint: string }[];
}

/** How one server logs in to another. It always sends a password; without a name it logs in as `default`. */
export interface MaskedLogin {
  readonly user: string | undefined;
  readonly fingerprint?: string | undefined;
}

export type LoginProblem = 'noPassword' | 'noName' | 'unknownName' | 'wrongPassword';

/** Why a server would refuse this login, or a client without one; undefined if nothing speaks against it. */
export function findLoginProblem(
  { unnamed, users, passwords = [] }: ServerAuthRules,
  login: MaskedLogin | undefined,
): LoginProblem | undefined {
  if (login === undefined) return unnamed === 'open' ? undefined : 'noPassword';
  if (login.user === undefined && unnamed === 'closed') return 'noName';
  if (login.user !== undefined && users && !users.includes(login.user)) return 'unknownName';
  const accepted = passwords.filter(({ user }) => user === (login.user ?? 'default'));
  if (login.fingerprint === undefined || accepted.length === 0) return undefined;
  return accepted.some(({ fingerprint }) => fingerprint === login.fingerprint) ? undefined : 'wrongPassword';
}

/** Describes the access rules in terms of the server's own settings. */
export function describeAuthRules({ unnamed, users }: ServerAuthRules): string {
  if (!users && unnamed !== 'closed')
    return unnamed === 'open' ? 'requirepass is not set' : 'requirepass is set';
  const defaultUserTexts = {
    open: 'the default user needs no password: requirepass is not set',
    password: 'the default user has a password, as with requirepass',
    closed: 'user default is off',
  };
  const namedUsers = (users ?? []).filter((user) => user !== 'default');
  return [
    defaultUserTexts[unnamed],
    ...(namedUsers.length > 0 ? [`may log in: ${namedUsers.join(', ')}`] : []),
  ].join('; ');
}

export interface BundledModules {
  /** Files and folders the entry point loads modules from. */
  readonly from: readonly string[];
  /** Absolute path in the container of the server's configuration file, which the server can rewrite. */
  readonly configFile: string;
}

/** One message in a container's log. It is a single line without secrets or control characters. */
export interface ServerLogEntry {
  /** `plain`: written without a level, as shells do. */
  readonly level: 'warning' | 'notice' | 'plain';
  /** Set for the server's own entries, in ms since 1970. Servers log local time, which is read as UTC. */
  readonly at?: number;
  readonly message: string;
}
