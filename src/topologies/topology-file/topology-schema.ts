/**
 * The fields of a topology, for files, flags, tools and libraries alike. The editor's JSON schema, the tools' schemas and
 * the table in docs/topology-file.md are generated from them. Rules that involve several fields are in validate-spec.ts.
 */

// Unlike `zod` itself, this is bundled only as far as it is used.
import * as z from 'zod/mini';
import { APP_RIGHTS } from '../../core/model/spec';

export const SHAPE_NAMES = ['replication', 'sentinel', 'cluster'] as const;

/** The fields that say which nodes there are. */
export const TOPOLOGY_SIZE_FIELDS = [
  'shape',
  'replicas',
  'sentinels',
  'quorum',
  'masters',
  'replicasPerMaster',
];

const optionalField = <T extends z.ZodMiniType>(type: T, description: string): z.ZodMiniOptional<T> =>
  z.optional(type).check(z.describe(description));

const integerAtLeast = (minimum: number): z.ZodMiniNumberFormat => z.int().check(z.gte(minimum));

const portNumber = (): z.ZodMiniNumberFormat => integerAtLeast(1024).check(z.lte(65_535));

const commonFields = {
  shape: z.enum(SHAPE_NAMES).register(z.globalRegistry, {
    description:
      'Replication: a master with replicas. Sentinel: the same, monitored by sentinels that promote a replica if the master fails. Cluster: keys distributed over masters by slot.',
  }),
  name: optionalField(
    z.string(),
    'Name of its network, and prefix of its containers and volumes: up to 40 lowercase letters, digits and hyphens.',
  ),
  image: optionalField(z.string(), 'A Redis or Valkey image.'),
  replicas: optionalField(
    integerAtLeast(0),
    'Replicas of the master; 0 gives a single server. In a cluster, another name for `replicasPerMaster`.',
  ),
  firstPort: optionalField(
    portNumber(),
    'Port of the first data node. The others use the next free ones, both in their containers and on the host.',
  ),
  auth: optionalField(
    z.enum(['none', 'password', 'users']),
    'How clients authenticate. `password`: one password, generated unless you provide it at creation. `users`: the default user is disabled; programs log in as `app`, and replicas, sentinels and administrators have their own users. Passwords are never stored in a topology file.',
  ),
  appRights: optionalField(
    z.enum(APP_RIGHTS),
    'Only with `users`: what the user `app` may do. `readWrite` and `readOnly` exclude administration and dangerous commands such as KEYS and FLUSHALL.',
  ),
  tls: optionalField(
    z.boolean(),
    "Servers accept TLS connections only, with certificates from the topology's own certificate authority.",
  ),
  persistence: optionalField(
    z.enum(['none', 'aof', 'rdb']),
    'How data nodes persist their data: not at all, in an append-only file, or in snapshots.',
  ),
  maxmemoryMb: optionalField(integerAtLeast(1), 'Memory limit of each data node, in MB (2^20 bytes).'),
  extraConfig: optionalField(
    z.array(z.string()),
    'Lines added to the configuration of every data node, such as `maxmemory-policy allkeys-lru`. No secrets.',
  ),
  seed: optionalField(
    z.array(z.string()),
    'RDB or append-only files, or folders with them, whose data a new topology starts with. Paths are relative to the topology file. An existing topology keeps its data.',
  ),
};

const clientsField = optionalField(
  z.enum(['host', 'containers']),
  'Where clients run. With `host`, sentinels and cluster nodes announce 127.0.0.1 and the published ports. With `containers`, they announce container addresses. Default: `host` where this machine cannot reach containers, as with Docker Desktop, and otherwise `containers`.',
);

const sentinelFields = {
  sentinels: optionalField(
    integerAtLeast(1),
    'Number of sentinels. You need three to survive the loss of one.',
  ),
  quorum: optionalField(
    integerAtLeast(1),
    'How many sentinels must consider the master down before one may replace it. Default: their majority.',
  ),
  masterName: optionalField(
    z.string(),
    "The name by which clients ask the sentinels for the master, such as `mymaster`. Default: the topology's name.",
  ),
  firstSentinelPort: optionalField(portNumber(), 'Port of the first sentinel.'),
  downAfterMs: optionalField(
    integerAtLeast(100),
    'How long a node may be unreachable before a sentinel considers it down, in ms.',
  ),
  failoverTimeoutMs: optionalField(
    integerAtLeast(1000),
    'How long a failover may take, in ms. A failed one is retried after twice this time.',
  ),
  parallelSyncs: optionalField(
    integerAtLeast(1),
    'How many replicas synchronize with a new master at the same time.',
  ),
  clients: clientsField,
};

const clusterFields = {
  masters: optionalField(
    integerAtLeast(1),
    'Number of masters, which share the slots. Automatic failover needs at least three masters.',
  ),
  replicasPerMaster: optionalField(integerAtLeast(0), 'Replicas of each master.'),
  nodeTimeoutMs: optionalField(
    integerAtLeast(100),
    'How long a node may be unreachable before the others consider it failed, in ms.',
  ),
  clients: clientsField,
};

export const SHAPE_SCHEMAS = {
  replication: z.strictObject(commonFields),
  sentinel: z.strictObject({ ...commonFields, ...sentinelFields }),
  cluster: z.strictObject({ ...commonFields, ...clusterFields }),
};

/** The fields of all shapes together. */
export const topologySchema = z.strictObject({ ...commonFields, ...sentinelFields, ...clusterFields });
