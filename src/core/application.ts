import type { ActivityLogs } from './activity/activity-logs';
import type { MigrationRegistry } from './activity/running-migrations';
import type { Log } from './model/log';
import type { NextStartPrediction } from './model/observed/next-start';
import type { OperationContext } from './model/operation-context';
import type { TopologyExamination } from './model/rules/examination';
import type { Finding } from './model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from './model/snapshot';
import type { Text } from './model/text';
import type { EngineMonitor } from './monitor/engine-monitor';
import type { Diagnoser } from './monitor/monitor-interfaces';
import type { EngineSessions } from './sessions/engine-sessions';
import type { TopologyLocks } from './sessions/topology-locks';

/** The functions that use cases need from folders that they may not import. src/features.ts hands them in. */
export interface FeatureHooks {
  /** Runs an operation that may interrupt the user's programs, and adds its impact on them to the activity. */
  observeClientPrograms<T>(
    app: Application,
    topology: TopologySnapshot,
    cause: Text,
    operation: OperationContext,
    action: () => Promise<T>,
    options?: { readonly slotsMove?: boolean; readonly failoverShard?: number },
  ): Promise<T>;
  /** The names of the user's programs that are connected to these nodes. */
  clientProgramNames(monitor: EngineMonitor, nodes: readonly NodeSnapshot[]): Promise<(Text | string)[]>;
  /** Undoes the faults of the drills on a topology whose processes died. @returns sentences for the user */
  undoInterruptedDrills(app: Application, topologyId: string, operation: OperationContext): Promise<Text[]>;
  /**
   * Is called right before a node action applies Docker's `verb` to these nodes.
   * @returns a function to call once the action has succeeded
   */
  beforeNodeAction(
    monitor: EngineMonitor,
    verb: string,
    targets: readonly { readonly node: NodeSnapshot; readonly topology: TopologySnapshot }[],
  ): Promise<() => void>;
  /** Is called when a proposed removal runs, so that a feature can save what should outlive the topology. */
  beforeTopologyRemoval(app: Application, topologyId: string): Promise<void>;
  /**
   * The predicted state of a topology after `docker compose down` and `up`; undefined unless Compose has started it.
   */
  predictNextComposeStart(
    app: Application,
    examination: TopologyExamination,
    repairedFindings: readonly Finding[],
    ignoredRules?: readonly string[],
  ): Promise<NextStartPrediction | undefined>;
}

/** Everything the use cases need on one engine. The editor, the API and the assistant tools share it. */
export interface Application {
  readonly monitor: EngineMonitor;
  /** All engines of this process. */
  readonly engineSessions: EngineSessions;
  /**
   * The application for the engine that hosts the row, topology or node with this id; this one if the id is unknown.
   */
  contextForEngineOf(id: unknown): Application;
  readonly featureHooks: FeatureHooks;
  readonly log: Log;
  /** Records what operations did. */
  readonly activity: ActivityLogs;
  /** Slot migrations running in this process. */
  readonly migrations: MigrationRegistry;
  /** Findings of the topologies being watched. */
  readonly diagnostics: Diagnoser;
  readonly locks: TopologyLocks;
  readonly version: string;
  /** The longest that a single call that moves keys may block a server, ms. */
  maxBlockingCallMs(): number;
  /** Tells the user of a side effect that no result mentions. */
  notify(message: Text): void;
  /** Whether the files that containers name in their labels may be read. By default, they may. */
  isWorkspaceTrusted?(): boolean;
}

/** An application that must be closed, or the process would not exit. */
export interface ClosableApplication extends Application {
  close(): Promise<void>;
}
