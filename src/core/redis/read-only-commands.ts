import type { RedisCommand } from './reply';

const READ_ONLY_PATTERN =
  /^(PING|INFO|TIME|EXISTS|TYPE|DUMP|ASKING|SELECT|MEMORY USAGE|CONFIG GET|(CLIENT|MODULE|FUNCTION) LIST|CLUSTER (INFO|NODES|(COUNT|GET)KEYSINSLOT|GETSLOTMIGRATIONS|MIGRATION STATUS)|SENTINEL (MYID|MASTERS?|REPLICAS|SENTINELS|CKQUORUM))( |$)/;

/** The words that name a command, and perhaps some of its arguments. */
export const commandPrefixOf = (command: RedisCommand): string =>
  command
    .slice(0, 3)
    .filter((word) => typeof word === 'string')
    .join(' ');

/** Whether a command is known to change nothing on the server, so that it may be executed late, or twice. */
export const isReadOnlyCommand = (command: RedisCommand): boolean =>
  READ_ONLY_PATTERN.test(commandPrefixOf(command));
