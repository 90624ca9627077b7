/** Tells the files of several sentinels from one file for all of them. */

import { isCommand } from '../../core/model/parse/typed-command';
import { type Alias, SENTINEL_PORT, splitAlias } from './aliases';
import type { FileOrigin } from './config-file';
import type { PastedCommand } from './pasted-command';

export const suitsSentinel = ([name = '']: readonly string[]): boolean =>
  /^(?:sentinel|ping|info|role|auth|hello|help|client|command|acl|shutdown|publish|p?(?:un)?subscribe)$/i.test(
    name,
  );

const isSentinelSetting = ({ form, words }: PastedCommand): boolean =>
  form === 'config' && isCommand(words, 'SENTINEL');

/** A machine may have a data server too, which is known by the machine's name. */
function ownerOf({ owner, port }: FileOrigin): Alias | undefined {
  if (owner === undefined || /sentinel|^:/i.test(owner)) return owner;
  return `${splitAlias(owner).name}:${port ?? SENTINEL_PORT}`;
}

function nameOf({ path }: FileOrigin): Alias | undefined {
  const number = /(?:sentinel|\bs)[-_]?0?(\d)(?!\d)/i.exec(path ?? '')?.[1];
  return number ? `sentinel${number}` : path?.replace(/^.*[/\\]/, '');
}

const portOf = ({ port }: FileOrigin): Alias | undefined => (port === undefined ? undefined : `:${port}`);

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
  const serviceOf = ({ service }: FileOrigin): Alias | undefined => service;
  const tellsApart = [serviceOf, portOf, ownerOf, nameOf].find(
    (aliasOf) => new Set(files.flatMap((file) => aliasOf(file) ?? [])).size > 1,
  );
  const seen = new Set<string>();
  return commands.map((command) => {
    if (!isSentinelSetting(command)) return command;
    const { file = {} } = command;
    const server = tellsApart?.(file);
    if (server) return { ...command, server };
    // Tutorials print the same file once for each sentinel.
    if (seen.has(command.line)) return undefined;
    seen.add(command.line);
    return { ...command, server: serviceOf(file) ?? portOf(file), isForAllSentinels: true };
  });
}
