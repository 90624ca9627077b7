// The types as they were released. Do not change them.

export declare function startTopology(options?: TopologyOptions): Promise<TestTopology>;

export interface TopologyOptions {
  readonly shape?: 'replication' | 'sentinel' | 'cluster';
  readonly image?: string;
  readonly name?: string;
  readonly replicas?: number;
  readonly sentinels?: number;
  readonly masterName?: string;
  readonly clients?: 'host' | 'containers';
  readonly masters?: number;
  readonly replicasPerMaster?: number;
  readonly auth?: 'none' | 'password' | 'users';
  readonly password?: string | undefined;
  readonly tls?: boolean;
  readonly firstPort?: number;
  readonly downAfterMs?: number;
  readonly nodeTimeoutMs?: number;
  readonly extraConfig?: readonly string[];
  readonly seed?: string | readonly string[];
  readonly engine?: string;
  readonly publishOn?: string;
  readonly encryptNetwork?: boolean;
  readonly signal?: AbortSignal;
  readonly onStep?: (step: string) => void;
  readonly [field: string]: unknown;
}

export interface Address {
  host: string;
  port: number;
}

export interface TestTopology extends AsyncDisposable {
  readonly name: string;
  readonly nodes: Address[];
  readonly sentinels: Address[];
  readonly masterName: string;
  readonly natMap: Record<string, Address>;
  readonly url: string;
  readonly password: string | undefined;
  readonly env: Record<string, string>;

  status(): Promise<NodeStatus[]>;
  failover(node?: string, options?: ChangeOptions): Promise<{ readonly from: string; readonly to: string }>;
  kill(node: string): Promise<void>;
  pause(node: string): Promise<void>;
  unpause(node: string): Promise<void>;
  start(node: string): Promise<void>;
  stop(node: string): Promise<void>;
  restart(node: string): Promise<void>;
  reshard(request: ReshardRequest, options?: ChangeOptions): Promise<ReshardResult>;
  apply(changes: TopologyChanges, options?: ChangeOptions): Promise<ApplyResult>;
  drill(request?: DrillRequest): Promise<DrillResult>;
  logs(node?: string, options?: { readonly tail?: number }): Promise<string>;
  ready(): Promise<void>;
  remove(): Promise<void>;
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
    | 'restart'
    | 'maxmemory'
    | 'busy'
    | 'slow'
    | 'save-error'
    | 'flaky'
    | 'machine';
}

export interface DrillResult {
  readonly outcome: string;
  readonly recovered: boolean;
  readonly longestOutageMs: number;
  readonly lostWrites: number | undefined;
  readonly notes: readonly string[];
  readonly report: string;
}
