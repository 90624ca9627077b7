/** A command as MONITOR shows it; refused ones are not shown. Its words are decoded on demand, so that values need not be. */
export interface MonitorFeedCommand {
  /** By the server's clock, ms since 1970. */
  readonly at: number;
  /** The address of its connection, or `lua` for the commands of the script that was called last. */
  readonly source: string;
  readonly database: number;
  /** In capitals. */
  readonly name: string;
  /** The number of its words, including the name. */
  readonly argCount: number;
  /** With one character for each byte. Empty beyond the last. */
  argAt(index: number): string;
}

/** Tells the connection of a sentinel even if it has no name. */
export const isSentinelHello = ({ name, argAt }: MonitorFeedCommand): boolean =>
  (name === 'PUBLISH' || name === 'SUBSCRIBE') && argAt(1) === '__sentinel__:hello';

/** The part of a command that drills keep: neither keys nor values. */
export interface CommandWithoutArguments extends Pick<MonitorFeedCommand, 'at' | 'source'> {
  /** As in `CLIENT LIST`: in lowercase, and with its subcommand if that decides whether it writes. */
  readonly name: string;
  /** The digest of the script that EVALSHA calls. */
  readonly scriptSha?: string;
}

export function withoutArguments({ at, source, name, argAt }: MonitorFeedCommand): CommandWithoutArguments {
  const command = name.toLowerCase();
  return {
    at,
    source,
    name: /^(?:xgroup|function)$/.test(command) ? `${command}|${argAt(1).toLowerCase()}` : command,
    ...(isEvalshaCommand(command) && /^[\da-f]{40}$/i.test(argAt(1)) && { scriptSha: argAt(1) }),
  };
}

/** Whether a command calls a script by its digest, which fails on a server that has not loaded it. */
export const isEvalshaCommand = (command: string): boolean =>
  command === 'evalsha' || command === 'evalsha_ro';
