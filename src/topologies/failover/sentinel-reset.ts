/** SENTINEL RESET is the only command that ends a sentinel's failover. */

export const isFailoverBeforeReplicaSelection = (failoverState: string | undefined): boolean =>
  failoverState === 'wait_start' || failoverState === 'select_slave';

/** Whether a sentinel has sent nothing to a replica yet in this state of its failover. */
export const isFailoverBeforePromotion = (failoverState: string | undefined): boolean =>
  isFailoverBeforeReplicaSelection(failoverState) || failoverState === 'send_slaveof_noone';

/** The command takes a pattern, in which a name such as `main[1]` would not match itself. */
export const sentinelResetCommand = (masterName: string): string[] => [
  'SENTINEL',
  'RESET',
  masterName.replace(/[*?[\\]/g, '\\$&'),
];
