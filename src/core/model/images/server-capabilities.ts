/** What servers can do, by their version. Code asks for a capability by name and compares no version numbers itself. */
import {
  isVersionAtLeast,
  parseMajorMinorVersion,
  type ReportedVersion,
  type ServerVersion,
} from './server-version';

type FirstRelease = readonly [major: number, minor: number];

/** The first release of each product that has a capability. A product that is left out never has it. */
type FirstReleases = { readonly [Product in ServerVersion['product']]?: FirstRelease };

/** Valkey continued Redis' numbering from 7.2 on, so one number serves both for whatever is older than the fork. */
const inBothProducts = (...release: FirstRelease): FirstReleases => ({ redis: release, valkey: release });

const CAPABILITIES = {
  // Access control

  /** Data nodes have users. */
  acl: inBothProducts(6, 0),
  /** ACL rules restrict Pub/Sub channels. */
  aclChannels: inBothProducts(6, 2),
  aclDryRun: inBothProducts(7, 0),
  /** ACL rules such as `%R~`, and those that allow a single subcommand. */
  fineGrainedAcl: inBothProducts(7, 0),
  /** In older servers, any `bind` setting turns protected mode off. */
  protectedModeDespiteBind: inBothProducts(7, 0),

  // Commands

  /** REPLICAOF and settings such as `min-replicas-to-write`, which older servers spell with "slave". */
  replicaTerminology: inBothProducts(5, 0),
  clientPauseWrite: inBothProducts(6, 2),
  clientSetInfo: inBothProducts(7, 2),
  evalReadOnly: inBothProducts(7, 0),
  pexpireTime: inBothProducts(7, 0),
  /** INFO COMMANDSTATS counts each subcommand separately. */
  subcommandStats: inBothProducts(7, 0),

  // Configuration and files

  /** Older servers connect from the first address of their `bind` setting. */
  bindSourceAddr: inBothProducts(7, 0),
  enableDebugCommand: inBothProducts(7, 0),
  /** A malformed `save` line is an error. Older servers skip it. */
  strictSaveDirective: inBothProducts(7, 0),
  /** The append-only file is a set of files in the folder `appenddirname`. */
  multiPartAof: inBothProducts(7, 0),
  /** `rdbcompression lz4`, which compresses a snapshot as a whole. */
  lz4Snapshots: { valkey: [9, 2] },

  // Sentinel

  /** Older sentinels exit on `user` lines. They can only refuse a client everything, or nothing. */
  sentinelAcl: inBothProducts(6, 2),
  /** `sentinel resolve-hostnames`. */
  sentinelHostnames: inBothProducts(6, 2),
  /** The event `+set` leaves out the value of `auth-pass`. */
  sentinelRedactsPassword: inBothProducts(7, 0),
  /** A sentinel logs in with a new password at once. Older ones do so only when they connect again. */
  sentinelReconnectsOnNewPassword: inBothProducts(7, 0),
  /** SENTINEL PRIMARY, PRIMARIES and GET-PRIMARY-ADDR-BY-NAME. */
  sentinelPrimaryCommands: { valkey: [8, 0] },
  sentinelCoordinatedFailover: { valkey: [9, 0] },

  // Cluster

  /** `redis-cli --cluster`. */
  cliCluster: inBothProducts(5, 0),
  /** `redis-cli --cluster` resolves host names. Older ones pass them on to CLUSTER MEET, which rejects them. */
  cliClusterHostnames: inBothProducts(7, 0),
  /** `redis-cli --cluster` has the nodes meet the first one on its announced bus port. */
  cliClusterBusPort: inBothProducts(7, 0),
  clusterAnnounceHostname: inBothProducts(7, 0),
  clusterAnnounceClientIp: { valkey: [8, 0] },
  clusterAnnounceClientPort: { valkey: [9, 0] },
  /** A cluster bus without TLS has to be allowed by a setting. Release candidates of 8.12 call themselves 8.11. */
  clusterBusProtectedMode: { redis: [8, 11] },
  /** The lines of nodes.conf have fields such as `tls-port` and `shard-id`. */
  nodesConfAuxFields: inBothProducts(7, 2),
  /** SORT takes BY and GET patterns in a cluster if they have the hash tag of the key. */
  taggedSortPatterns: inBothProducts(7, 4),
  /** A replica's election timer is reset when it gets another master (valkey#782). */
  resetsElectionTimer: { valkey: [8, 0] },
  /** A master votes in a manual failover however recently it has voted. */
  alwaysVotesInManualFailover: { valkey: [8, 1] },

  // Slots

  /** CLUSTER ADDSLOTSRANGE and DELSLOTSRANGE. */
  slotRanges: inBothProducts(7, 0),
  /** CLUSTER SLOT-STATS. */
  slotStats: { redis: [8, 2], valkey: [8, 0] },
  /** CLUSTER SETSLOT is replicated before it is executed (valkey#445). */
  replicatedSetSlot: { valkey: [8, 0] },
  /** CLUSTER MIGRATION IMPORT in Redis, and CLUSTER MIGRATESLOTS in Valkey. */
  atomicSlotMigration: { redis: [8, 4], valkey: [9, 0] },
  /** An atomic migration fails if the target rejects its keys (redis/redis#16176). */
  failsMigrationOnRejectedKeys: { redis: [8, 12] },
  clusterGetSlotMigrations: { valkey: [9, 0] },
  /** A master reports no keys for the slots of other masters, even if it has some. */
  hidesStrandedKeys: { redis: [8, 4] },
  /** A master that starts deletes its keys in the slots of other masters. */
  deletesStrandedKeysOnStart: { redis: [8, 4], valkey: [8, 0] },
  /** A replica that becomes a master deletes its keys in the slots of other masters. */
  deletesStrandedKeysOnFailover: { valkey: [9, 0] },

  // Official images

  /** The entry point gives up root for `redis-sentinel` too, and is selective about the files that it takes over. */
  selectiveEntryPoint: inBothProducts(8, 0),
  bundledSearch: { redis: [8, 0] },
  /** The bundled search module no longer connects to the endpoints that nodes announce to clients. */
  searchIgnoresClientEndpoints: { redis: [8, 9] },
} satisfies Record<string, FirstReleases>;

export type ServerCapability = keyof typeof CAPABILITIES;

type VersionedServer = ServerVersion | ReportedVersion;

/** Whether a server is known to have a capability. False if its version is unknown. */
export const serverSupports = (server: VersionedServer | undefined, capability: ServerCapability): boolean =>
  hasCapability(server, capability) === true;

/**
 * Whether a server is known to be without a capability. Unlike `!serverSupports(…)`, false if its version is unknown.
 */
export const serverLacks = (server: VersionedServer | undefined, capability: ServerCapability): boolean =>
  hasCapability(server, capability) === false;

function hasCapability(
  server: VersionedServer | undefined,
  capability: ServerCapability,
): boolean | undefined {
  const release = server && ('major' in server ? server : parseMajorMinorVersion(server.version));
  if (!server || !release) return undefined;
  const firstReleases: FirstReleases = CAPABILITIES[capability];
  const first = firstReleases[server.product];
  return first !== undefined && isVersionAtLeast(release, ...first);
}
