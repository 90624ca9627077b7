import type { OperationStart } from '../../core/activity/activity-logs';
import type { Application } from '../../core/application';
import type { ActivitySeverity } from '../../core/model/activity-entry';
import type { OperationEffects, TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';

export interface OperationOutcome {
  readonly severity: ActivitySeverity;
  readonly what: Text;
}

/** How an operation appears to others. */
export interface OperationOptions<T> {
  /** Shown to anyone who tries to start another operation on the topology. */
  readonly progressTitle: Text;
  /**
   * The operation's intended effects, which views then show under its `progressTitle`. Without them, it explains no
   * symptom.
   */
  readonly intendedEffects?: OperationEffects | undefined;
  /** For an operation that also returns when it was canceled. */
  readonly hasSucceeded?: (result: T) => boolean;
  /**
   * Whether the topology is locked meanwhile; true by default. False for fault injection, which must be possible at any
   * time, and for operations that only read. With `ifNeeded`, only the steps that ask for it in locks.ts are locked.
   */
  readonly takesLock?: boolean | 'ifNeeded';
  /** Set if the operation starts servers, whose modules then lack the settings that they were sent before. */
  readonly startsNodes?: boolean;
  /** True if it leaves nothing in the topology that the user would miss, so that runs may still reuse or remove it. */
  readonly leavesNoUserChanges?: boolean;
  /** Set if it may lock a topology that is partitioned. So may removals, and operations that leave nothing. */
  readonly isAllowedDuringPartition?: boolean;
  /**
   * The activity entry, which also collects the engine events of the topology's nodes. Without it, the operation writes
   * to the activity itself.
   */
  readonly activityEntry?: Omit<OperationStart, 'what'> & {
    readonly describeOutcome: (result: T) => OperationOutcome;
  };
}

/** One call of `runOperation`, as its stages see it. */
export interface OperationRun<T = never> {
  readonly app: Application;
  readonly topology: TopologySnapshot;
  readonly options: OperationOptions<T>;
}

/** The monitor's latest snapshot of the topology, or the caller's if the topology is no longer listed. */
export const latestSnapshot = ({ app, topology }: OperationRun): TopologySnapshot =>
  app.monitor.store.get(topology.id) ?? topology;

/** Whether the operation changes the topology. Others only read, or inject a fault. */
export const operationChangesNodes = ({
  options: { takesLock: exclusive = true, startsNodes = false },
}: OperationRun): boolean => exclusive === true || startsNodes;
