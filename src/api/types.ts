// The API that Topology Lab for Redis & Valkey offers other extensions. This file has no imports, so you can copy it
// into your own project. Within one version the API only grows; nothing in it changes.

/** What `await extensions.getExtension('topology-lab.redis-topology-lab')?.activate()` resolves to. */
export interface TopologyLabApi {
  readonly version: 1;
  /** All topologies on the engines shown in the editor. Every node is queried first. */
  list(): Promise<readonly Topology[]>;
  /** One topology by id or name. Its nodes are queried first; undefined if there is no such topology. */
  snapshot(idOrName: string): Promise<Topology | undefined>;
  /** A topology's findings, worst first, including problems that have only just appeared. */
  findings(id: string): Promise<readonly TopologyFinding[]>;
  /**
   * Calls `listener` when a topology appears, disappears or changes. Nodes are only watched while the editor shows
   * them, so call {@link snapshot} for their current state.
   */
  onDidChange(listener: () => void): { dispose(): void };

  // The methods below change topologies without asking the user: getting consent is up to the caller.

  /**
   * Creates a topology and resolves once it is verified as ready. Ports in use are skipped. On failure nothing is left
   * behind.
   */
  create(spec: TopologySpec, options?: CreateOptions): Promise<Topology>;
  /**
   * Changes the size, settings or image of a topology created by this extension, while clients keep working.
   * @param changes fields of a topology file. Omitted ones stay as they are; null resets one to its default.
   */
  apply(
    id: string,
    changes: Readonly<Record<string, unknown>>,
    options?: ChangeOptions,
  ): Promise<ApplyResult>;
  /**
   * Fails over to a replica without losing an acknowledged write.
   * @param nodeId the replica to promote, or the master whose most up-to-date replica is to be promoted; required for
   * clusters
   */
  failOver(id: string, nodeId?: string, options?: ChangeOptions): Promise<FailoverResult>;
  /** Moves slots of a cluster while clients keep working; resolves once all nodes know the new owners. */
  reshard(id: string, request: ReshardRequest, options?: ChangeOptions): Promise<ReshardResult>;
  /**
   * Repairs a finding that is `repairable`, and resolves once it is gone. A key with two different values is left
   * untouched.
   */
  repair(id: string, findingId: string, options?: RepairOptions): Promise<void>;
  /** Repairs every finding that is `repairable`, examines the topology again, and reports what is left. */
  repairAll(id: string, options?: Omit<RepairOptions, 'way'>): Promise<RepairResult>;
  /** Removes a topology created by this extension, along with its data. */
  remove(id: string, options?: CallOptions): Promise<void>;
}

/** Cancellation and progress of a call. Every call rejects with an Error that says what failed, where and why. */
export interface CallOptions {
  readonly signal?: AbortSignal;
  /** Called at the start of each step, with a description in English. */
  readonly onStep?: (step: string) => void;
}

export interface ChangeOptions extends CallOptions {
  /** Goes ahead even if data would be lost, for example because the receiving node has no room for it. */
  readonly acceptLoss?: boolean;
}

export interface RepairOptions extends ChangeOptions {
  /** The name of the repair to use, if there are several; the error lists them. */
  readonly strategy?: string;
  /** The position of a {@link strategy}, counted from 1. */
  readonly way?: number;
}

export interface CreateOptions extends CallOptions {
  /**
   * Required by all data nodes: up to 255 characters, without line breaks. Generated if omitted and the spec says
   * `auth: 'password'`.
   */
  readonly password?: string;
  /** Name of one of the engines shown in the editor; the current engine if omitted. */
  readonly engine?: string;
}

export type TopologyShape = 'replication' | 'sentinel' | 'cluster';

/** The fields of a topology file (`*.redis-topology.json`). Omitted fields have the wizard's defaults. */
export interface TopologySpec {
  readonly shape: TopologyShape;
  /** Lowercase letters, digits and hyphens. */
  readonly name: string;
  /** For example `redis:8.8`. */
  readonly image: string;
  readonly [field: string]: unknown;
}

export interface ApplyResult {
  /** False if everything was as requested already. */
  readonly changed: boolean;
  /** The values are for display; empty if not set. */
  readonly differences: readonly { readonly field: string; readonly from: string; readonly to: string }[];
  /** In a sentence. */
  readonly summary: string;
  readonly notes: readonly string[];
  /** The name of the backup that was taken before the image was changed. */
  readonly backup: string | undefined;
}

export interface Topology {
  readonly id: string;
  readonly name: string;
  readonly shape: TopologyShape;
  /** How the editor identifies the Docker engine: the name of its context, or its address. */
  readonly engine: string;
  /** True if this extension created the topology; false if it discovered it. */
  readonly managed: boolean;
  readonly health: {
    /** `off`: stopped; `pending`: still being created, or not queried yet. */
    readonly level: 'ok' | 'warning' | 'error' | 'off' | 'pending';
    /** One sentence, in English. */
    readonly sentence: string;
  };
  readonly nodes: readonly TopologyNode[];
}

export interface TopologyNode {
  readonly id: string;
  readonly name: string;
  /** The role the node reports; undefined if it is not responding. */
  readonly role: 'master' | 'replica' | 'sentinel' | undefined;
  /** Id of a replica's master, if that is one of these nodes. */
  readonly masterId: string | undefined;
  /** How many bytes a replica is behind its master; undefined if unknown. */
  readonly lagBytes: number | undefined;
  /** Slots served by a cluster master, as inclusive ranges. */
  readonly slots: readonly (readonly [first: number, last: number])[];
  /** Why the node is not responding; undefined if it is. */
  readonly unreachable: string | undefined;
  readonly container: {
    readonly id: string;
    readonly name: string;
    readonly image: string;
    /** As reported by the engine: `running`, `paused`, `exited` … */
    readonly state: string;
  };
  /** On the topology's network. */
  readonly address: { readonly host: string | undefined; readonly port: number };
  /** Port on the engine's host; undefined if not published. */
  readonly publishedPort: number | undefined;
}

export interface TopologyFinding {
  /** Stable for as long as the problem persists. */
  readonly id: string;
  /** A short name, which {@link TopologyLabApi.repair} accepts like the id. */
  readonly name?: string;
  /** What kind of problem it is, such as `open-slots`. */
  readonly kind: string;
  /** The id of the finding of which this one is only a symptom. */
  readonly causedBy: string | undefined;
  readonly severity: 'error' | 'warning' | 'info';
  /** One sentence, in English, like the two below. */
  readonly what: string;
  readonly why: string;
  readonly remedy: string;
  /** Excerpts from the nodes' own output. */
  readonly evidence: readonly { readonly node: string; readonly text: string }[];
  readonly nodeIds: readonly string[];
  /** Whether {@link TopologyLabApi.repair} accepts this finding. */
  readonly repairable: boolean;
}

export interface FailoverResult {
  /** Names of the old and the new master. */
  readonly from: string;
  readonly to: string;
  /** How long writers had to wait, ms. */
  readonly pausedMs: number;
  /** Acknowledged writes that were lost, in bytes; undefined if unknown. */
  readonly lostBytes: number | undefined;
  /** What else the user should know, such as a loss that was accepted. */
  readonly notes: readonly string[];
}

/** Which slots to move where. Nodes are given by name or id. */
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

export interface RepairResult {
  /** Whether every node was examined again, and no warning or error is left. */
  readonly resolved: boolean;
  readonly summary: string;
  /** What was wrong, for each finding that is gone. */
  readonly repaired: readonly string[];
  readonly remaining: readonly TopologyFinding[];
  /** What could not be checked. */
  readonly unchecked: readonly string[];
  /** What users have to change in their own files or commands for the repair to last. */
  readonly edits: readonly string[];
  /** Backups that were made, what a restart undoes, and advice that was not followed. */
  readonly notes?: readonly string[];
  /** The mounted files that changed while the servers were repaired, as paths on the engine's host. */
  readonly changedFiles?: readonly string[];
}
