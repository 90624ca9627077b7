/** A command as MONITOR shows it; refused ones are not shown. Its words are decoded on demand, so that values need not be. */
export interface SentCommand {
  /** By the server's clock, ms since 1970. */
  readonly at: number;
  /** The address of its connection, or `lua` for the commands of the script that was called last. */
  readonly source: string;
  readonly database: number;
  /** In capitals. */
  readonly name: string;
  /** The number of its words, including the name. */
  readonly length: number;
  /** With one character for each byte. Empty beyond the last. */
  word(index: number): string;
}

/** Tells the connection of a sentinel even if it has no name. */
export const isSentinelHello = ({ name, word }: SentCommand): boolean =>
  (name === 'PUBLISH' || name === 'SUBSCRIBE') && word(1) === '__sentinel__:hello';

/** The part of a command that drills keep: neither keys nor values. */
export interface MonitoredCommand extends Pick<SentCommand, 'at' | 'source'> {
  /** As in `CLIENT LIST`: in lowercase, and with its subcommand if that decides whether it writes. */
  readonly name: string;
  /** The digest of the script that EVALSHA calls. */
  readonly script?: string;
}

export function withoutArguments({ at, source, name, word }: SentCommand): MonitoredCommand {
  const command = name.toLowerCase();
  return {
    at,
    source,
    name: /^(?:xgroup|function)$/.test(command) ? `${command}|${word(1).toLowerCase()}` : command,
    ...(isScriptCall(command) && /^[\da-f]{40}$/i.test(word(1)) && { script: word(1) }),
  };
}

/** Whether a command calls a script by its digest, which fails on a server that has not loaded it. */
export const isScriptCall = (command: string): boolean => command === 'evalsha' || command === 'evalsha_ro';
