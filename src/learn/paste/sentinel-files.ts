/** Tells the files of several sentinels from one file for all of them. */

import { isCommand } from '../console/typed-command';
import { type Alias, DEFAULT_SENTINEL_PORT, splitAlias } from './aliases';
import type { ConfigFileOrigin } from './config-file';
import type { PastedCommand } from './pasted-command';

export const isSentinelCompatible = ([name = '']: readonly string[]): boolean =>
  /^(?:sentinel|ping|info|role|auth|hello|help|client|command|acl|shutdown|publish|p?(?:un)?subscribe)$/i.test(
    name,
  );

const isSentinelSetting = ({ form, args }: PastedCommand): boolean =>
  form === 'config' && isCommand(args, 'SENTINEL');

/** A machine may have a data server too, which is known by the machine's name. */
function aliasByOwner({ owner, port }: ConfigFileOrigin): Alias | undefined {
  if (owner === undefined || /sentinel|^:/i.test(owner)) return owner;
  return `${splitAlias(owner).name}:${port ?? DEFAULT_SENTINEL_PORT}`;
}

function aliasByPath({ path }: ConfigFileOrigin): Alias | undefined {
  const number = /(?:sentinel|\bs)[-_]?0?(\d)(?!\d)/i.exec(path ?? '')?.[1];
  return number ? `sentinel${number}` : path?.replace(/^.*[/\\]/, '');
}

const aliasByPort = ({ port }: ConfigFileOrigin): Alias | undefined =>
  port === undefined ? undefined : `:${port}`;

/**
 * Gives each line of a sentinel's file its own sentinel if the text has files for several, and all of them otherwise.
 * A line that is only repeated becomes undefined.
 */
export function placeSentinelFiles(commands: readonly PastedCommand[]): (PastedCommand | undefined)[] {
  // A comment inside a file may name another one, but each sentinel's file has a master.
  const monitors = commands.filter(
    (one) => isSentinelSetting(one) && /^sentinel monitor .* \d+$/i.test(one.line),
  );
  const files = (monitors.length > 0 ? monitors : commands.filter(isSentinelSetting)).map(
    ({ file = {} }) => file,
  );
  const aliasByService = ({ service }: ConfigFileOrigin): Alias | undefined => service;
  const distinguishingAlias = [aliasByService, aliasByPort, aliasByOwner, aliasByPath].find(
    (aliasOf) => new Set(files.flatMap((file) => aliasOf(file) ?? [])).size > 1,
  );
  const seenLines = new Set<string>();
  return commands.map((command) => {
    if (!isSentinelSetting(command)) return command;
    const { file = {} } = command;
    const server = distinguishingAlias?.(file);
    if (server) return { ...command, server };
    // Tutorials print the same file once for each sentinel.
    if (seenLines.has(command.line)) return undefined;
    seenLines.add(command.line);
    return { ...command, server: aliasByService(file) ?? aliasByPort(file), isForAllSentinels: true };
  });
}
