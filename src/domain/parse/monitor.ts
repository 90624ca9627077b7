/** A command as MONITOR shows it, without keys and values. Commands that the server refuses are not shown. */
export interface MonitoredCommand {
  /** By the server's clock, ms since 1970. */
  readonly at: number;
  /** The address of its connection, or `lua` for the commands of the script that was shown last. */
  readonly source: string;
  /** As in `CLIENT LIST`: in lowercase, and with its subcommand if that decides whether it writes. */
  readonly name: string;
  /** The digest of the script that EVALSHA calls. */
  readonly script?: string;
}

/** How much of a line is needed, in bytes. */
export const MONITOR_LINE_START = 200;

/** Parses the start of a line of MONITOR. */
export function parseMonitorLine(line: string): MonitoredCommand | undefined {
  const [, seconds, source, word, argument = ''] =
    /^\+(\d+\.\d+) \[\d+ (\S+)\] "([^"]+)"(?: "(\w+)")?/.exec(line) ?? [];
  if (source === undefined || word === undefined) return undefined;
  const command = word.toLowerCase();
  return {
    at: Number(seconds) * 1000,
    source,
    name: /^(?:xgroup|function)$/.test(command) ? `${command}|${argument.toLowerCase()}` : command,
    ...(isScriptCall(command) && /^[\da-f]{40}$/i.test(argument) && { script: argument }),
  };
}

/** Whether a command calls a script by its digest, which fails on a server that has not loaded it. */
export const isScriptCall = (command: string): boolean => command === 'evalsha' || command === 'evalsha_ro';

/**
 * The names of the commands that write, from the reply to `COMMAND`. Those that wait for data are left out: mostly they
 * find none, and what they took from a master that was replaced is still on the new one.
 */
export function writingCommands(reply: unknown): Set<string> {
  const names = (entries: unknown): string[] =>
    (Array.isArray(entries) ? entries : []).flatMap((entry: unknown) => {
      const [name, , flags, , , , , , , subcommands] = Array.isArray(entry) ? entry : [];
      const own = String(name).toLowerCase();
      const writes = Array.isArray(flags) && flags.includes('write') && !isWaitingCommand(own);
      return [...(writes ? [own] : []), ...names(subcommands)];
    });
  return new Set(names(reply));
}

/** Whether a command waits for data, as workers of a queue do. */
export const isWaitingCommand = (command: string): boolean =>
  /^(?:b[lr]pop|brpoplpush|blmove|b[lz]mpop|bzpop(?:min|max)|xread(?:group)?)$/.test(command);
