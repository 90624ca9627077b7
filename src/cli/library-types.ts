// The types of the npm package. This file has no imports: it is published as it is.

declare global {
  // TypeScript knows it only from version 5.2 on, and only with some settings of `lib`.
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

/**
 * Creates a topology for a test, and resolves once it is verified as ready. It is removed with `await using`, by
 * `remove()`, or when this process ends.
 */
export declare function startTopology<N = never, P = never, R = never>(
  options?: CommonOptions & FurtherFields<N, P, R>,
): Promise<TestTopology>;

/** The fields of a topology file (`*.redis-topology.json`), and how to create it. Omitted fields have usual defaults. */
export interface TopologyOptions extends CommonOptions, FurtherFields<unknown, unknown, unknown> {
  readonly [field: string]: unknown;
}

/** Any string, such as one from the environment, is checked at run time. A literal has to be valid, in any case. */
type ValidatedLiteral<Given, Valid> =
  | Valid
  | null
  | undefined
  | (Given &
      (string extends Given
        ? unknown
        : Given extends string
          ? Lowercase<Given> extends Lowercase<Valid & string>
            ? unknown
            : never
          : never));

type WholeNumberOption<Given> = ValidatedLiteral<Given, number | `${number}`>;

/** The parameters are the types of the given values, which TypeScript infers. */
export interface FurtherFields<N = never, P = never, R = never> {
  /** How many sentinels must consider the master down before one may replace it; their majority if omitted. */
  readonly quorum?: WholeNumberOption<N>;
  /** The start fails if it is taken. */
  readonly firstSentinelPort?: WholeNumberOption<N>;
  /** How long a failover of the sentinels may take, ms. */
  readonly failoverTimeoutMs?: WholeNumberOption<N>;
  /** How many replicas synchronize with a new master at the same time. */
  readonly parallelSyncs?: WholeNumberOption<N>;
  /** The memory limit of each data node, in MB. */
  readonly maxmemoryMb?: WholeNumberOption<N>;
  /** `aof` if omitted. */
  readonly persistence?: ValidatedLiteral<P, 'none' | 'aof' | 'rdb'>;
  /** With `auth: 'users'`, what the user `app` may do; `readWrite` if omitted, which rules out FLUSHALL and KEYS. */
  readonly appRights?: ValidatedLiteral<R, 'full' | 'readWrite' | 'readOnly'>;
  /** Ignored, so that a topology file can be passed as it is. */
  readonly $schema?: unknown;
}

export interface CommonOptions {
  /** `replication` if omitted. */
  readonly shape?: 'replication' | 'sentinel' | 'cluster';
  /** A Redis or Valkey image; `redis:8.8` if omitted. */
  readonly image?: string;
  /** Lowercase letters, digits and hyphens; unique if omitted. */
  readonly name?: string;
  /** Replicas of each master; 0 gives a single server. */
  readonly replicas?: number;
  readonly sentinels?: number;
  /** The name under which the sentinels know the master, such as `mymaster`; that of the topology if omitted. */
  readonly masterName?: string | undefined;
  /** Whether sentinels and cluster nodes announce published ports or the addresses of their containers. */
  readonly clients?: 'host' | 'containers' | undefined;
  readonly masters?: number;
  /** Replicas of each master of a cluster. */
  readonly replicasPerMaster?: number;
  /** With `users`, the user is `app`. */
  readonly auth?: 'none' | 'password' | 'users';
  /** Implies `auth: 'password'`. Random if `auth` requires one and this is omitted. */
  readonly password?: string | undefined;
  readonly tls?: boolean;
  /** The start fails if it is taken. Any free ports if omitted. */
  readonly firstPort?: number;
  /** How long a master may be silent before the sentinels replace it, ms. */
  readonly downAfterMs?: number;
  /** How long a master may be silent before a cluster replaces it, ms. */
  readonly nodeTimeoutMs?: number;
  /** Lines for the configuration file of every data node. */
  readonly extraConfig?: readonly string[];
  /** RDB or append-only files, or folders with them, whose data it starts with. Relative to the working directory. */
  readonly seed?: string | readonly string[] | undefined;
  /**
   * A Docker context, the address of an engine, `built-in`, or `swarm:` and a context, for all machines of a Docker
   * Swarm; if omitted, the engine that `docker` uses.
   */
  readonly engine?: string;
  /**
   * The address on which ports are published; `127.0.0.1` if omitted. With an engine on another machine, use `0.0.0.0` with
   * `auth: 'users'`: everyone who can reach that machine can connect, and a password alone leaves sentinels open.
   */
  readonly publishOn?: string;
  /** Encrypts the traffic between the machines of a Swarm with IPsec. */
  readonly encryptNetwork?: boolean;
  /**
   * Takes the topology of an earlier test with the same options, if it is proven to be as new. `remove()` then empties it and
   * leaves it to the next test. Any run removes one that has been unused for an hour.
   */
  readonly reuse?: boolean | undefined;
  /**
   * Puts one address in front of the topology that follows its master, as a managed service does. `url` and `env` then
   * lead there, and the shape is `sentinel` if omitted. It listens on a free port of 127.0.0.1 by default.
   */
  readonly endpoint?: boolean | { readonly host?: string; readonly port?: number } | undefined;
  /**
   * Puts a forwarder in front of each node, so that `drill()` judges your clients by their commands and replies. `url`,
   * `nodes`, `sentinels` and `env` then lead to the forwarders.
   */
  readonly forward?: boolean | undefined;
  /** Cancels the creation. */
  readonly signal?: AbortSignal;
  /** Called at the start of each step of every operation, and with each warning about a node's start or stop. */
  readonly onStep?: (step: string) => void;
}

export interface Address {
  host: string;
  port: number;
}

/** A topology that exists for the length of a test. All its addresses work on this machine. */
export interface TestTopology {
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
  /** Of the endpoint if there is one, or else of the first master. Contains the password. */
  readonly url: string;
  /** The address that follows the master, with the option `endpoint`. */
  readonly endpoint?: Address | undefined;
  readonly password: string | undefined;
  /** `REDIS_URL` and related variables, for programs that the test starts. */
  readonly env: Record<string, string>;

  /** Queries all nodes. */
  status(): Promise<NodeStatus[]>;
  /** Fails over to a replica without losing an acknowledged write. `node`: as in {@link kill}. */
  failover(node?: string, options?: ChangeOptions): Promise<{ readonly from: string; readonly to: string }>;
  /** Ends nodes like a crash. `node`: a name, or `master`, `replica` or `sentinel` for the first that has this role. */
  kill(node: string): Promise<void>;
  /** Freezes a node: connections stay open, but nothing answers. */
  pause(node: string): Promise<void>;
  /** A role means the node that had it when it was paused. */
  unpause(node: string, options?: ChangeOptions): Promise<void>;
  /** Starts a node that was killed or stopped. */
  start(node: string, options?: ChangeOptions): Promise<void>;
  /** What the node has only in memory is lost. Any other loss needs `acceptLoss`. */
  stop(node: string, options?: ChangeOptions): Promise<void>;
  /** Restarts a node, which may save its data first. A master without persistence fails over beforehand. */
  restart(node: string, options?: ChangeOptions): Promise<void>;
  /** Cuts nodes off from the others, while clients still reach both sides. Needs Docker. `nodes`: as in {@link kill}. */
  partition(...nodes: readonly string[]): Promise<void>;
  /** Ends the partition. Needs `acceptLoss` if a master may have been replaced, because that discards its writes. */
  heal(options?: ChangeOptions): Promise<void>;
  /** Moves slots of a cluster while clients keep working. */
  reshard(request: ReshardRequest, options?: ChangeOptions): Promise<ReshardResult>;
  /** Changes its size, settings or image while clients keep working. Another image is rolled out node by node. */
  apply<N = never, P = never, R = never>(
    changes: TopologyChanges & FurtherFields<N, P, R>,
    options?: ChangeOptions,
  ): Promise<ApplyResult>;
  /** Breaks a node, undoes the fault, and reports what your programs and the drill's test clients went through. */
  drill(request?: DrillRequest): Promise<DrillResult>;
  /** Starts to record what your programs send, to tell what a cluster would do with it. Not for clusters. */
  checkCluster(options?: ClusterCheckOptions): Promise<ClusterRecording>;
  /**
   * The last lines of a node's log, 1,000 by default, without secrets. Without `node`, those of all nodes, each line
   * beginning with a name.
   */
  logs(node?: string, options?: { readonly tail?: number }): Promise<string>;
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
  [Symbol.asyncDispose](): PromiseLike<void>;
}

export interface NodeStatus {
  readonly name: string;
  /** Undefined if the node is not responding. */
  readonly role: 'master' | 'replica' | 'sentinel' | undefined;
  /** Of its container: `running`, `paused`, `exited` … */
  readonly state: string;
  /** The published port. */
  readonly port: number | undefined;
  /** Those that a master of a cluster serves, as inclusive ranges. */
  readonly slots: readonly (readonly [first: number, last: number])[];
}

export interface ChangeOptions {
  /** Goes ahead even if data would be lost, for example because the receiving node has no room for it. */
  readonly acceptLoss?: boolean;
}

/** Fields of a topology file. Omitted ones stay as they are; null resets one to its default. */
export interface TopologyChanges
  extends Pick<
    TopologyOptions,
    'image' | 'replicas' | 'sentinels' | 'masters' | 'downAfterMs' | 'nodeTimeoutMs' | 'extraConfig'
  > {
  /** Of each data node; null for no limit. */
  readonly maxmemoryMb?: number | null;
  readonly [field: string]: unknown;
}

export interface ApplyResult {
  /** False if everything was as requested already. */
  readonly changed: boolean;
  /** The values are for display; empty if not set. */
  readonly differences: readonly { readonly field: string; readonly from: string; readonly to: string }[];
  /** In a sentence. */
  readonly summary: string;
  /** What else the user should know, such as a loss that was accepted. */
  readonly notes: readonly string[];
}

/** Which slots to move where. Nodes are given by name. */
export type ReshardRequest =
  /** `from`: the masters to take slots from; all others if omitted. */
  | {
      readonly how: 'move';
      readonly to: string;
      readonly slots: number;
      readonly from?: readonly string[];
    }
  /** Moves all slots away from one master. */
  | { readonly how: 'drain'; readonly from: readonly [string] }
  /** Gives every master an equal share, including new ones. */
  | { readonly how: 'rebalance' };

export interface ReshardResult {
  readonly outcome: 'done' | 'cancelled';
  readonly slotsMoved: number;
  readonly keysMoved: number;
  readonly tookMs: number;
  /** What else the user should know, such as a loss that was accepted. */
  readonly notes: readonly string[];
}

export interface DrillRequest {
  /** As in {@link TestTopology.kill}; the first master if omitted. */
  readonly node?: string;
  /** `kill` if omitted. */
  readonly fault?:
    | 'kill'
    | 'freeze'
    | 'disconnect'
    | 'partition'
    | 'restart'
    | 'maxmemory'
    | 'busy'
    | 'slow'
    | 'save-error'
    | 'flaky'
    | 'machine';
  /**
   * How long your programs get to move to the new master before the fault is undone, ms; 20,000 if omitted, 600,000 at
   * most.
   */
  readonly holdMs?: number;
  /** The interval of your slowest job, ms. The drill watches that long after the failover, and the hold begins then. */
  readonly slowJobsMs?: number;
  /**
   * What the endpoint does with connections to the old master: they stay with it (`keep`, the default), are closed, or go
   * silent.
   */
  readonly oldConnections?: 'keep' | 'close' | 'silent';
}

export interface DrillResult {
  /** In a sentence. */
  readonly outcome: string;
  /** Whether the topology was ready again afterwards. */
  readonly recovered: boolean;
  /** Of the drill's test clients. */
  readonly longestOutageMs: number;
  /** How many acknowledged writes of the test clients were lost; undefined if that could not be determined. */
  readonly lostWrites: number | undefined;
  /** Your programs that were connected, those that fared worst first. */
  readonly programs: readonly ProgramResult[];
  /** Where the drill differed from what was asked for. */
  readonly notes: readonly string[];
  /** The whole report, as Markdown. */
  readonly report: string;
}

/** What a drill meant for the connections that have the same name, library, user and address. */
export interface ProgramResult {
  /** As set with CLIENT SETNAME; may be empty. */
  readonly name: string;
  /** For display: the name, or the best there is. */
  readonly label: string;
  /** With its version; empty if the server or the library does not tell. */
  readonly library: string;
  /** `failed`: it did not come back, hung, or lost writes. */
  readonly verdict: 'survived' | 'failed' | 'unknown';
  /** What happened, in a few words. */
  readonly summary: string;
  /** `idle`: it sent too little for an interruption to show. */
  readonly outcome: 'unaffected' | 'back' | 'gone' | 'idle';
  /** The longest time in which the current master did not serve it without errors. */
  readonly silentMs: number;
  /** Set if it sends so seldom that an interruption of up to this length may not have shown. */
  readonly pauseMs?: number | undefined;
  /** Whether it stayed with the old master until the fault was undone. */
  readonly hung: boolean;
  /** Set if the drill ran out of time, or was canceled, before it could tell whether the program recovers. */
  readonly cutShort?: boolean | undefined;
  /** Writes that a replaced master acknowledged and then dropped; undefined if unknown. */
  readonly lostWrites: number | undefined;
  /** Further dropped writes that may have been acknowledged to it. */
  readonly possiblyLostWrites: number;
  /** Only with `forward` or `endpoint`: the lost writes by command and key pattern, such as `RPUSH jobs:*`. */
  readonly lostCommands?:
    | readonly { readonly command: string; readonly certain: number; readonly possible: number }[]
    | undefined;
  /** The work that it was not seen to do again as before: commands and key patterns. */
  readonly missingWork?: readonly string[] | undefined;
  /** Regular work that never came again, with its rate before the fault. */
  readonly stoppedWork?: readonly { readonly work: string; readonly perSecond: number }[] | undefined;
  /** Regular work that came again, but far less often, or gets only empty replies, only errors, or no messages. */
  readonly changedWork?:
    | readonly { readonly work: string; readonly change: 'slower' | 'empty' | 'errors' | 'silent' }[]
    | undefined;
  /** Work that was too rare to judge and did not come again, or that has finished. */
  readonly unjudgedWork?: readonly string[] | undefined;
  /** Work that was not judged, because a rate limit turned the drill's own requests away. */
  readonly limitedWork?: readonly string[] | undefined;
  /** Only with `forward` or `endpoint`: locks that are no longer released. `expiresInMs` is -1 if one never expires. */
  readonly stuckLocks?:
    | readonly {
        readonly key: string;
        readonly state: 'blocked' | 'monopolized' | 'held';
        readonly expiresInMs?: number | undefined;
      }[]
    | undefined;
  /** Writes that the old master answered on connections that the program had left. They do not count as lost. */
  readonly abandonedWrites?: number | undefined;
  /** Errors such as READONLY and NOSCRIPT. Without `forward` or `endpoint`, they are counted for all clients together. */
  readonly refusals: readonly { readonly node: string; readonly code: string; readonly times: number }[];
  /** What to change, with a line to copy for each library that it may be using. */
  readonly advice: readonly {
    readonly what: string;
    readonly code: readonly { readonly library: string; readonly line: string }[];
  }[];
}

export interface ClusterCheckOptions {
  /** Findings that do not count, such as `['FLUSHDB', 'KEYS session:*']`, or a JSON file that lists them. */
  readonly accept?: string | readonly string[];
}

export interface ClusterRecording {
  /** Ends the recording. Rejects if it broke off, or if nothing was recorded. */
  stop(): Promise<ClusterCheckResult>;
}

export interface ClusterCheckResult {
  /**
   * Leaves out accepted findings. `failed`: something is refused or silently different.
   * `depends`: on your client, or on a node that ran unrecorded.
   */
  readonly verdict: 'passed' | 'depends' | 'failed';
  readonly summary: string;
  /** How many commands of your programs were checked. */
  readonly commands: number;
  /** The worst first. */
  readonly findings: readonly ClusterCheckFinding[];
  /** Entries of `accept` that nothing matched. */
  readonly unusedAccepted: readonly string[];
  /** Nodes that were not running when the recording began. */
  readonly unrecordedNodes: readonly string[];
  /** The whole report, as Markdown. */
  readonly report: string;
}

/** A command and key pattern that would not work in the same way on a cluster. */
export interface ClusterCheckFinding {
  /** The command and its patterns, as `accept` takes them. */
  readonly id: string;
  /** `different`: another result, without an error. `depends`: some cluster clients make it work. */
  readonly outcome: 'refused' | 'different' | 'depends';
  /** Such as `cross-slot`, `transaction` or `one-node`. */
  readonly rule: string;
  readonly command: string;
  readonly patterns: readonly string[];
  readonly count: number;
  /** The names and libraries of up to four clients that sent it. */
  readonly programs: readonly string[];
  /** Keys that were used together. Spaces, and bytes that are not text, appear as `\xNN`. */
  readonly example: readonly { readonly key: string; readonly slot: number }[];
  readonly accepted: boolean;
  /** What would happen. */
  readonly what: string;
  readonly fix: string;
  /** `keys`: those of the example, with the tag. `spreads`: whether it is an id, so that other ids get other slots. */
  readonly hashTag:
    | { readonly tag: string; readonly spreads: boolean; readonly keys: readonly string[] }
    | undefined;
}
