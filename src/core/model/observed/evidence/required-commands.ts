/**
 * The commands that sentinels send to data nodes. The last five form the transaction that changes a role
 * (sentinelSendSlaveOf).
 */
export const SENTINEL_TO_DATA_NODE_COMMANDS = [
  'ping',
  'info',
  'subscribe',
  'publish',
  'multi',
  'slaveof',
  'config|rewrite',
  'client|kill',
  'exec',
] as const;

/** The commands that sentinels send to each other to agree on a failover. */
export const SENTINEL_PEER_COMMANDS = ['ping', 'sentinel|is-master-down-by-addr'] as const;

export const REPLICA_TO_MASTER_COMMANDS = ['psync', 'replconf'] as const;

/** A user who may run none of these is taken to be unable to write. */
export const SAMPLE_WRITE_COMMANDS = ['set', 'hset', 'lpush', 'xadd'] as const;
