import type { Text } from './text';

/** What stands in the way of an action, and what the user can do about it. */
export interface ActionObstacle {
  readonly what: Text;
  readonly next: Text;
}

/**
 * Describes a topology that the user wires and runs by hand, to see what the servers do by themselves. Operations do
 * not wire it, do not wait for it, and do not spare it a failover.
 */
export interface ManualMode {
  /** The name under which the sentinels are meant to monitor the master. */
  readonly masterName: string;
  /** Changes whenever the user gets further. */
  readonly progressKey: string;
  /** How far the user is. Undefined if nothing is left to do. */
  readonly progress: Text | undefined;
  /** Set until the user has connected the nodes. */
  readonly setupObstacle: ActionObstacle | undefined;
  /** Set while sample traffic would do the user's work. */
  readonly trafficObstacle: ActionObstacle | undefined;
  /** Set while the user is meant to find a fault without help. `reason` goes into the list of what was not checked. */
  readonly findingsObstacle: (ActionObstacle & { readonly reason: Text }) | undefined;
  /** The rules that would only report what the user has yet to do. */
  readonly expectedRuleIds: readonly string[];
  /** What the user is told before the topology is removed. */
  readonly removalRemark: Text;
}

/** Whether the user has yet to connect the nodes. */
export const awaitsManualSetup = ({
  manualMode: manual,
}: {
  readonly manualMode?: ManualMode | undefined;
}): boolean => manual?.setupObstacle !== undefined;

export const hidesFindings = ({
  manualMode: manual,
}: {
  readonly manualMode?: ManualMode | undefined;
}): boolean => manual?.findingsObstacle !== undefined;
