/** Commands that wait for data, as workers of a queue do. This list is used until a server has reported its own. */
export const KNOWN_BLOCKING_COMMANDS: ReadonlySet<string> = new Set(
  'blpop brpop brpoplpush blmove blmovem blmpop bzmove bzmpop bzpopmin bzpopmax xread xreadgroup ts.read'.split(
    ' ',
  ),
);

/** Whether a command waits only if it has the option BLOCK. */
export const blocksOnlyWithOption = (command: string): boolean =>
  /^(?:xread|xreadgroup|ts\.read)$/.test(command);

/** The names of the commands and subcommands with a flag or ACL category, from the reply to `COMMAND`. */
function commandsWithFlag(entries: unknown, ...wantedFlags: string[]): string[] {
  return (Array.isArray(entries) ? entries : []).flatMap((entry: unknown) => {
    const [name, , flags, , , , categories, , , subcommands] = Array.isArray(entry) ? entry : [];
    const hasFlag = [flags, categories].flat().some((flag) => wantedFlags.includes(flag));
    return [
      ...(hasFlag ? [String(name).toLowerCase()] : []),
      ...commandsWithFlag(subcommands, ...wantedFlags),
    ];
  });
}

/**
 * The commands that can wait for data, from the reply to `COMMAND`. Redis 6.2 has only the category, and TS.READ has
 * neither that nor the flag. WAIT and WAITAOF have them, but wait for replicas.
 */
export function parseBlockingCommands(reply: unknown): Set<string> {
  const blocking = commandsWithFlag(reply, 'blocking', '@blocking').filter(
    (name) => !/^wait(?:aof)?$/.test(name),
  );
  return new Set([...KNOWN_BLOCKING_COMMANDS, ...blocking]);
}

/**
 * The names of the commands that write, from the reply to `COMMAND`. Those that wait for data are left out: mostly they
 * find none, and what they took from a master that was replaced is still on the new one.
 */
export function parseWriteCommands(reply: unknown): Set<string> {
  const blocking = parseBlockingCommands(reply);
  return new Set(commandsWithFlag(reply, 'write').filter((name) => !blocking.has(name)));
}
