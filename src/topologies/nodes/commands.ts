export type RedisCommand = readonly string[];

export const CONFIG_REWRITE_COMMAND: RedisCommand = ['CONFIG', 'REWRITE'];

/** Normal clients only. Replicas, subscribers and the connection that sends this stay. */
export const KILL_NORMAL_CLIENTS_COMMAND: RedisCommand = [
  'CLIENT',
  'KILL',
  'TYPE',
  'normal',
  'SKIPME',
  'yes',
];
