/** SENTINEL RESET is the only command that ends a sentinel's failover. */

/** Whether a sentinel has sent nothing to a replica yet in this state of its failover. */
export const isBeforePromotion = (failoverState: string | undefined): boolean =>
  ['wait_start', 'select_slave', 'send_slaveof_noone'].includes(failoverState ?? '');

/** The command takes a pattern, in which a name such as `main[1]` would not match itself. */
export const resetCommand = (masterName: string): string[] => [
  'SENTINEL',
  'RESET',
  masterName.replace(/[*?[\\]/g, '\\$&'),
];
