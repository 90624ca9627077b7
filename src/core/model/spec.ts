export type TopologyShape = 'replication' | 'sentinel' | 'cluster';

export type Persistence = 'none' | 'aof' | 'rdb';

interface CommonSpec {
  /** Name of the topology and its network, and the prefix of its containers and volumes. */
  readonly name: string;
  readonly image: string;
  /**
   * First port of the data nodes. Each further node takes the next free port, the same inside the container and on the
   * host.
   */
  readonly firstPort: number;
  /** With `users`, the default user is off and every client logs in as one of {@link USER_NAMES}. */
  readonly auth: 'none' | 'password' | 'users';
  /** The rights of the user `app`. Only with `users`; absent: {@link DEFAULT_APP_RIGHTS}. */
  readonly appRights?: AppRights;
  /** Only TLS connections, with certificates from the topology's own authority; absent: no TLS. */
  readonly tls?: true;
  readonly persistence: Persistence;
  /** Memory limit per data node in MB (2^20 bytes); undefined: the server's default, which is no limit. */
  readonly maxmemoryMb?: number;
  /** Validated lines to add to every data node's configuration file. */
  readonly extraConfig: readonly string[];
  /** Its creation includes loading data, and so cannot be finished later. Not a field of topology files. */
  readonly seeded?: true;
}

export interface ReplicationSpec extends CommonSpec {
  readonly shape: 'replication';
  readonly replicas: number;
}

export interface SentinelSpec extends CommonSpec {
  readonly shape: 'sentinel';
  readonly replicas: number;
  readonly sentinels: number;
  readonly quorum: number;
  readonly firstSentinelPort: number;
  readonly downAfterMs: number;
  readonly failoverTimeoutMs: number;
  readonly parallelSyncs: number;
  /** The name under which the sentinels monitor the master; absent: the topology's name. */
  readonly masterName?: string;
  /**
   * Where clients run; absent: in containers. With `host`, all nodes share one network namespace and know each other as
   * 127.0.0.1, so that the addresses which sentinels hand out are those of the published ports.
   */
  readonly clients?: 'host' | 'containers';
}

export interface ClusterSpec extends CommonSpec {
  readonly shape: 'cluster';
  readonly masters: number;
  readonly replicasPerMaster: number;
  readonly nodeTimeoutMs: number;
  /**
   * Where clients run, which decides the address that nodes announce; absent: in containers. A creation sets `host` only
   * where containers cannot be reached, because clients in other containers cannot follow 127.0.0.1.
   */
  readonly clients?: 'host' | 'containers';
}

/** What a user asks for. Never holds a password: those travel separately (`Secrets` in secrets.ts). */
export type Spec = ReplicationSpec | SentinelSpec | ClusterSpec;

/** The spec you get by pressing Enter all the way through the wizard: 1+2, 1+2+3 or 3+3 nodes. */
export function defaultSpec(shape: TopologyShape, name: string, image: string): Spec {
  // AOF by default: a master that restarts empty would wipe its replicas.
  const common = { name, image, auth: 'none', persistence: 'aof', extraConfig: [] } as const;
  switch (shape) {
    case 'replication':
      return { shape, ...common, firstPort: 6379, replicas: 2 };
    case 'sentinel':
      return {
        shape,
        ...common,
        firstPort: 6379,
        replicas: 2,
        sentinels: 3,
        quorum: 2,
        firstSentinelPort: 26379,
        downAfterMs: 5000,
        failoverTimeoutMs: 60_000,
        parallelSyncs: 1,
      };
    case 'cluster':
      return { shape, ...common, firstPort: 7000, masters: 3, replicasPerMaster: 1, nodeTimeoutMs: 5000 };
  }
}

/** A spec in another shape, whose default sizes and ports it gets. It keeps the settings that every shape has. */
export function convertToShape(spec: Spec, shape: TopologyShape): Spec {
  const { name, image, auth, appRights, tls, persistence, maxmemoryMb, extraConfig } = spec;
  return {
    ...defaultSpec(shape, name, image),
    auth,
    persistence,
    extraConfig,
    ...(appRights !== undefined && { appRights }),
    ...(tls && { tls }),
    ...(maxmemoryMb !== undefined && { maxmemoryMb }),
  };
}

/** The name under which the sentinels of a new topology monitor its master. */
export const masterNameOf = (spec: Spec): string =>
  (spec.shape === 'sentinel' ? spec.masterName : undefined) ?? spec.name;

/** Whether all nodes are in one network namespace, where they reach each other at 127.0.0.1. */
export const sharesNetworkNamespace = (spec: Spec | undefined): boolean =>
  spec?.shape === 'sentinel' && spec.clients === 'host';

/** The name of the container whose network all nodes share in a Sentinel topology for clients on the host. */
export const networkHolderName = (topologyName: string): string => `${topologyName}-network`;

/** Number of masters and replicas, without sentinels. */
export function dataNodeCount(spec: Spec): number {
  return spec.shape === 'cluster' ? spec.masters * (1 + spec.replicasPerMaster) : 1 + spec.replicas;
}

export const PORT_FIELDS = ['firstPort', 'firstSentinelPort'] as const;

export type PortField = (typeof PORT_FIELDS)[number];

/** The consecutive ports that a field stands for; none for the sentinels of a shape that has none. */
export const portRangeOf = (
  spec: Spec,
  field: PortField,
): { readonly first: number; readonly count: number } =>
  field === 'firstSentinelPort' && spec.shape === 'sentinel'
    ? { first: spec.firstSentinelPort, count: spec.sentinels }
    : { first: spec.firstPort, count: field === 'firstPort' ? dataNodeCount(spec) : 0 };

/** Number of nodes, sentinels included. */
export function nodeCount(spec: Spec): number {
  return dataNodeCount(spec) + (spec.shape === 'sentinel' ? spec.sentinels : 0);
}

/** Number of containers: one per node, and one that holds a shared network. */
export const containerCount = (spec: Spec): number =>
  nodeCount(spec) + (sharesNetworkNamespace(spec) ? 1 : 0);

/**
 * The users of a topology created with `auth: 'users'`, where the default user is off. `admin` is for this extension
 * and for administrators, `app` for applications. Replicas log in to their master as `replication`; sentinels log in to
 * data nodes and to each other as `sentinel`.
 */
export const USER_NAMES = ['admin', 'app', 'replication', 'sentinel'] as const;

export type UserName = (typeof USER_NAMES)[number];

export type UserPasswords = Readonly<Record<UserName, string>>;

/** What the user `app` may do. */
export const APP_RIGHTS = ['full', 'readWrite', 'readOnly'] as const;

export type AppRights = (typeof APP_RIGHTS)[number];

/** Enough for most applications, and no more. */
export const DEFAULT_APP_RIGHTS: AppRights = 'readWrite';
