// The types as they were released. Do not change them.

declare global {
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

export declare function startTopology<N = never, P = never, R = never>(
  options?: CommonOptions & FurtherFields<N, P, R>,
): Promise<TestTopology>;

export interface TopologyOptions extends CommonOptions, FurtherFields<unknown, unknown, unknown> {
  readonly [field: string]: unknown;
}

type Checked<Given, Valid> =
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

type Whole<Given> = Checked<Given, number | `${number}`>;

export interface FurtherFields<N = never, P = never, R = never> {
  readonly quorum?: Whole<N>;
  readonly firstSentinelPort?: Whole<N>;
  readonly failoverTimeoutMs?: Whole<N>;
  readonly parallelSyncs?: Whole<N>;
  readonly maxmemoryMb?: Whole<N>;
  readonly persistence?: Checked<P, 'none' | 'aof' | 'rdb'>;
  readonly appRights?: Checked<R, 'full' | 'readWrite' | 'readOnly'>;
  readonly $schema?: unknown;
}

export interface CommonOptions {
  readonly shape?: 'replication' | 'sentinel' | 'cluster';
  readonly image?: string;
  readonly name?: string;
  readonly replicas?: number;
  readonly sentinels?: number;
  readonly masterName?: string | undefined;
  readonly clients?: 'host' | 'containers' | undefined;
  readonly masters?: number;
  readonly replicasPerMaster?: number;
  readonly auth?: 'none' | 'password' | 'users';
  readonly password?: string | undefined;
  readonly tls?: boolean;
  readonly firstPort?: number;
  readonly downAfterMs?: number;
  readonly nodeTimeoutMs?: number;
  readonly extraConfig?: readonly string[];
  readonly seed?: string | readonly string[] | undefined;
  readonly engine?: string;
  readonly publishOn?: string;
  readonly encryptNetwork?: boolean;
  readonly reuse?: boolean | undefined;
  readonly endpoint?: boolean | { readonly host?: string; readonly port?: number } | undefined;
  readonly forward?: boolean | undefined;
  readonly signal?: AbortSignal;
  readonly onStep?: (step: string) => void;
}

export interface Address {
  host: string;
  port: number;
}

export interface TestTopology {
  readonly name: string;
  readonly nodes: Address[];
  readonly sentinels: Address[];
  readonly masterName: string;
  readonly natMap: Record<string, Address>;
  readonly url: string;
  readonly endpoint?: Address | undefined;
  readonly password: string | undefined;
  readonly env: Record<string, string>;

  status(): Promise<NodeStatus[]>;
  failover(node?: string, options?: ChangeOptions): Promise<{ readonly from: string; readonly to: string }>;
  kill(node: string): Promise<void>;
  pause(node: string): Promise<void>;
  unpause(node: string, options?: ChangeOptions): Promise<void>;
  start(node: string, options?: ChangeOptions): Promise<void>;
  stop(node: string, options?: ChangeOptions): Promise<void>;
  restart(node: string, options?: ChangeOptions): Promise<void>;
  partition(...nodes: readonly string[]): Promise<void>;
  heal(options?: ChangeOptions): Promise<void>;
  reshard(request: ReshardRequest, options?: ChangeOptions): Promise<ReshardResult>;
  apply<N = never, P = never, R = never>(
    changes: TopologyChanges & FurtherFields<N, P, R>,
    options?: ChangeOptions,
  ): Promise<ApplyResult>;
  drill(request?: DrillRequest): Promise<DrillResult>;
  checkCluster(options?: ClusterCheckOptions): Promise<ClusterRecording>;
  logs(node?: string, options?: { readonly tail?: number }): Promise<string>;
  ready(): Promise<void>;
  remove(): Promise<void>;
  [Symbol.asyncDispose](): PromiseLike<void>;
}

export interface NodeStatus {
  readonly name: string;
  readonly role: 'master' | 'replica' | 'sentinel' | undefined;
  readonly state: string;
  readonly port: number | undefined;
  readonly slots: readonly (readonly [first: number, last: number])[];
}

export interface ChangeOptions {
  readonly acceptLoss?: boolean;
}

export interface TopologyChanges
  extends Pick<
    TopologyOptions,
    'image' | 'replicas' | 'sentinels' | 'masters' | 'downAfterMs' | 'nodeTimeoutMs' | 'extraConfig'
  > {
  readonly maxmemoryMb?: number | null;
  readonly [field: string]: unknown;
}

export interface ApplyResult {
  readonly changed: boolean;
  readonly differences: readonly { readonly field: string; readonly from: string; readonly to: string }[];
  readonly summary: string;
  readonly notes: readonly string[];
}

export type ReshardRequest =
  | {
      readonly how: 'move';
      readonly to: string;
      readonly slots: number;
      readonly from?: readonly string[];
    }
  | { readonly how: 'drain'; readonly from: readonly [string] }
  | { readonly how: 'rebalance' };

export interface ReshardResult {
  readonly outcome: 'done' | 'cancelled';
  readonly slotsMoved: number;
  readonly keysMoved: number;
  readonly tookMs: number;
  readonly notes: readonly string[];
}

export interface DrillRequest {
  readonly node?: string;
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
  readonly holdMs?: number;
  readonly slowJobsMs?: number;
  readonly oldConnections?: 'keep' | 'close' | 'silent';
}

export interface DrillResult {
  readonly outcome: string;
  readonly recovered: boolean;
  readonly longestOutageMs: number;
  readonly lostWrites: number | undefined;
  readonly programs: readonly ProgramResult[];
  readonly notes: readonly string[];
  readonly report: string;
}

export interface ProgramResult {
  readonly name: string;
  readonly label: string;
  readonly library: string;
  readonly verdict: 'survived' | 'failed' | 'unknown';
  readonly summary: string;
  readonly outcome: 'unaffected' | 'back' | 'gone' | 'idle';
  readonly silentMs: number;
  readonly pauseMs?: number | undefined;
  readonly hung: boolean;
  readonly cutShort?: boolean | undefined;
  readonly lostWrites: number | undefined;
  readonly possiblyLostWrites: number;
  readonly lostCommands?:
    | readonly { readonly command: string; readonly certain: number; readonly possible: number }[]
    | undefined;
  readonly missingWork?: readonly string[] | undefined;
  readonly stoppedWork?: readonly { readonly work: string; readonly perSecond: number }[] | undefined;
  readonly changedWork?:
    | readonly { readonly work: string; readonly change: 'slower' | 'empty' | 'errors' | 'silent' }[]
    | undefined;
  readonly unjudgedWork?: readonly string[] | undefined;
  readonly limitedWork?: readonly string[] | undefined;
  readonly stuckLocks?:
    | readonly {
        readonly key: string;
        readonly state: 'blocked' | 'monopolized' | 'held';
        readonly expiresInMs?: number | undefined;
      }[]
    | undefined;
  readonly abandonedWrites?: number | undefined;
  readonly refusals: readonly { readonly node: string; readonly code: string; readonly times: number }[];
  readonly advice: readonly {
    readonly what: string;
    readonly code: readonly { readonly library: string; readonly line: string }[];
  }[];
}

export interface ClusterCheckOptions {
  readonly accept?: string | readonly string[];
}

export interface ClusterRecording {
  stop(): Promise<ClusterCheckResult>;
}

export interface ClusterCheckResult {
  readonly verdict: 'passed' | 'depends' | 'failed';
  readonly summary: string;
  readonly commands: number;
  readonly findings: readonly ClusterCheckFinding[];
  readonly unusedAccepted: readonly string[];
  readonly unrecordedNodes: readonly string[];
  readonly report: string;
}

export interface ClusterCheckFinding {
  readonly id: string;
  readonly outcome: 'refused' | 'different' | 'depends';
  readonly rule: string;
  readonly command: string;
  readonly patterns: readonly string[];
  readonly count: number;
  readonly programs: readonly string[];
  readonly example: readonly { readonly key: string; readonly slot: number }[];
  readonly accepted: boolean;
  readonly what: string;
  readonly fix: string;
  readonly hashTag:
    | { readonly tag: string; readonly spreads: boolean; readonly keys: readonly string[] }
    | undefined;
}
