import type { Command } from '../reply';

const QUESTION =
  /^(PING|INFO|TIME|EXISTS|TYPE|DUMP|ASKING|SELECT|MEMORY USAGE|CONFIG GET|(CLIENT|MODULE|FUNCTION) LIST|CLUSTER (INFO|NODES|(COUNT|GET)KEYSINSLOT|GETSLOTMIGRATIONS|MIGRATION STATUS)|SENTINEL (MYID|MASTERS?|REPLICAS|SENTINELS|CKQUORUM))( |$)/;

/** The words that name a command, and perhaps some of its arguments. */
export const headOf = (command: Command): string =>
  command
    .slice(0, 3)
    .filter((word) => typeof word === 'string')
    .join(' ');

/** Whether a command is known to change nothing on the server, so that it may be executed late, or twice. */
export const isQuestion = (command: Command): boolean => QUESTION.test(headOf(command));
