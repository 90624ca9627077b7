// The types as they were released. Do not change them.

export interface TopologyLabApi {
  readonly version: 1;
  list(): Promise<readonly Topology[]>;
  snapshot(idOrName: string): Promise<Topology | undefined>;
  findings(id: string): Promise<readonly TopologyFinding[]>;
  onDidChange(listener: () => void): { dispose(): void };

  create(spec: TopologySpec, options?: CreateOptions): Promise<Topology>;
  apply(
    id: string,
    changes: Readonly<Record<string, unknown>>,
    options?: ChangeOptions,
  ): Promise<ApplyResult>;
  failOver(id: string, nodeId?: string, options?: ChangeOptions): Promise<FailoverResult>;
  reshard(id: string, request: ReshardRequest, options?: ChangeOptions): Promise<ReshardResult>;
  repair(id: string, findingId: string, options?: RepairOptions): Promise<void>;
  repairAll(id: string, options?: Omit<RepairOptions, 'way'>): Promise<RepairResult>;
  remove(id: string, options?: CallOptions): Promise<void>;
}

export interface CallOptions {
  readonly signal?: AbortSignal;
  readonly onStep?: (step: string) => void;
}

export interface ChangeOptions extends CallOptions {
  readonly acceptLoss?: boolean;
}

export interface RepairOptions extends ChangeOptions {
  readonly strategy?: string;
  readonly way?: number;
}

export interface CreateOptions extends CallOptions {
  readonly password?: string;
  readonly engine?: string;
}

export type TopologyShape = 'replication' | 'sentinel' | 'cluster';

export interface TopologySpec {
  readonly shape: TopologyShape;
  readonly name: string;
  readonly image: string;
  readonly [field: string]: unknown;
}

export interface ApplyResult {
  readonly changed: boolean;
  readonly differences: readonly { readonly field: string; readonly from: string; readonly to: string }[];
  readonly summary: string;
  readonly notes: readonly string[];
  readonly backup: string | undefined;
}

export interface Topology {
  readonly id: string;
  readonly name: string;
  readonly shape: TopologyShape;
  readonly engine: string;
  readonly managed: boolean;
  readonly health: {
    readonly level: 'ok' | 'warning' | 'error' | 'off' | 'pending';
    readonly sentence: string;
  };
  readonly nodes: readonly TopologyNode[];
}

export interface TopologyNode {
  readonly id: string;
  readonly name: string;
  readonly role: 'master' | 'replica' | 'sentinel' | undefined;
  readonly masterId: string | undefined;
  readonly lagBytes: number | undefined;
  readonly slots: readonly (readonly [first: number, last: number])[];
  readonly unreachable: string | undefined;
  readonly container: {
    readonly id: string;
    readonly name: string;
    readonly image: string;
    readonly state: string;
  };
  readonly address: { readonly host: string | undefined; readonly port: number };
  readonly publishedPort: number | undefined;
}

export interface TopologyFinding {
  readonly id: string;
  readonly name?: string;
  readonly kind: string;
  readonly causedBy: string | undefined;
  readonly severity: 'error' | 'warning' | 'info';
  readonly what: string;
  readonly why: string;
  readonly remedy: string;
  readonly evidence: readonly { readonly node: string; readonly text: string }[];
  readonly nodeIds: readonly string[];
  readonly repairable: boolean;
}

export interface FailoverResult {
  readonly from: string;
  readonly to: string;
  readonly pausedMs: number;
  readonly lostBytes: number | undefined;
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

export interface RepairResult {
  readonly resolved: boolean;
  readonly summary: string;
  readonly repaired: readonly string[];
  readonly remaining: readonly TopologyFinding[];
  readonly unchecked: readonly string[];
  readonly edits: readonly string[];
  readonly notes?: readonly string[];
  readonly changedFiles?: readonly string[];
}
