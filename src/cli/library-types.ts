// The types of the npm package. This file has no imports: it is published as it is.

/**
 * Creates a topology for a test, and resolves once it is verified as ready. It is removed with `await using`, by
 * `remove()`, or, if the process dies first, by the next run.
 */
export declare function startTopology(options?: TopologyOptions): Promise<TestTopology>;

/** The fields of a topology file (`*.redis-topology.json`), and how to create it. Omitted fields have usual defaults. */
export interface TopologyOptions {
  /** `replication` if omitted. */
  readonly shape?: 'replication' | 'sentinel' | 'cluster';
  /** A Redis or Valkey image; `redis:8` if omitted. */
  readonly image?: string;
  /** Lowercase letters, digits and hyphens; unique if omitted. */
  readonly name?: string;
  /** Replicas of the master of a replication or Sentinel topology. */
  readonly replicas?: number;
  readonly sentinels?: number;
  readonly masters?: number;
  /** Replicas of each master of a cluster. */
  readonly replicasPerMaster?: number;
  /** With `password`, a random one; with `users`, the user is `app`. */
  readonly auth?: 'none' | 'password' | 'users';
  readonly tls?: true;
  /** Any free ports if omitted. */
  readonly firstPort?: number;
  /** How long a master may be silent before the sentinels replace it, ms. */
  readonly downAfterMs?: number;
  /** How long a master may be silent before a cluster replaces it, ms. */
  readonly nodeTimeoutMs?: number;
  /** Lines for the configuration file of every data node. */
  readonly extraConfig?: readonly string[];
  /**
   * A Docker context, the address of an engine, `built-in`, or `swarm:` and a context, for all machines of a Docker
   * Swarm; if omitted, the engine that `docker` uses.
   */
  readonly engine?: string;
  /**
   * The address on which ports are published; `127.0.0.1` if omitted. With an engine on another machine, use `0.0.0.0` and
   * require a password: everyone who can reach that machine can connect.
   */
  readonly publishOn?: string;
  /** Encrypts the traffic between the machines of a Swarm with IPsec. */
  readonly encryptNetwork?: boolean;
  /** Cancels the creation. */
  readonly signal?: AbortSignal;
  /** Called at the start of each step of every operation. */
  readonly onStep?: (step: string) => void;
  readonly [field: string]: unknown;
}

export interface Address {
  host: string;
  port: number;
}

/** A topology that exists for the length of a test. All its addresses work on this machine. */
export interface TestTopology extends AsyncDisposable {
  readonly name: string;
  /** Masters and replicas, masters first. For a cluster: `new Redis.Cluster(topology.nodes)`. */
  readonly nodes: Address[];
  readonly sentinels: Address[];
  /** The name under which the sentinels know the master. */
  readonly masterName: string;
  /**
   * Where to reach nodes that announce themselves with addresses for containers. Needed on machines that do not reach
   * these, such as those with Docker Desktop: `natMap` of ioredis, `nodeAddressMap` of node-redis.
   */
  readonly natMap: Record<string, Address>;
  /** Of the first master. Contains the password. */
  readonly url: string;
  readonly password: string | undefined;
  /** `REDIS_URL` and related variables, for programs that the test starts. */
  readonly env: Record<string, string>;

  /** Fails over to a replica without losing an acknowledged write. `node`: as in {@link kill}. */
  failover(node?: string): Promise<{ readonly from: string; readonly to: string }>;
  /** Ends nodes like a crash. `node`: a name, or `master`, `replica` or `sentinel` for the first that has this role. */
  kill(node: string): Promise<void>;
  /** Freezes a node: connections stay open, but nothing answers. */
  pause(node: string): Promise<void>;
  unpause(node: string): Promise<void>;
  /** Starts a node that was killed or stopped. */
  start(node: string): Promise<void>;
  stop(node: string): Promise<void>;
  /**
   * Waits until clients can use it again, for example because a replica has taken over. Nodes that are stopped or paused
   * stay so.
   */
  ready(): Promise<void>;
  /**
   * Cancels what is still being done with the topology, and removes it with its data. May be called more than once. If it
   * fails, the next `startTopology` or `redis-topology-lab run` removes it.
   */
  remove(): Promise<void>;
}
