/** Tells the files of several sentinels from one file for all of them. */

import { matchesCommandName } from '../console/typed-command';
import { DEFAULT_SENTINEL_PORT, type PastedServerAlias, splitServerAlias } from './aliases';
import type { ConfigFileOrigin } from './config-file';
import type { PastedCommand } from './pasted-command';

export const isCommandAcceptedBySentinels = ([name = '']: readonly string[]): boolean =>
  /^(?:sentinel|ping|info|role|auth|hello|help|client|command|acl|shutdown|publish|p?(?:un)?subscribe)$/i.test(
    name,
  );

const isSentinelSetting = ({ sourceForm, args }: PastedCommand): boolean =>
  sourceForm === 'config' && matchesCommandName(args, 'SENTINEL');

/** A machine may have a data server too, which is known by the machine's name. */
function aliasByOwner({ hostAlias: owner, port }: ConfigFileOrigin): PastedServerAlias | undefined {
  if (owner === undefined || /sentinel|^:/i.test(owner)) return owner;
  return `${splitServerAlias(owner).name}:${port ?? DEFAULT_SENTINEL_PORT}`;
}

function aliasByPath({ path }: ConfigFileOrigin): PastedServerAlias | undefined {
  const number = /(?:sentinel|\bs)[-_]?0?(\d)(?!\d)/i.exec(path ?? '')?.[1];
  return number ? `sentinel${number}` : path?.replace(/^.*[/\\]/, '');
}

const aliasByPort = ({ port }: ConfigFileOrigin): PastedServerAlias | undefined =>
  port === undefined ? undefined : `:${port}`;

/**
 * Gives each line of a sentinel's file its own sentinel if the text has files for several, and all of them otherwise.
 * A line that is only repeated becomes undefined.
 */
export function assignSentinelConfigLines(commands: readonly PastedCommand[]): (PastedCommand | undefined)[] {
  // A comment inside a file may name another one, but each sentinel's file has a master.
  const monitorLines = commands.filter(
    (one) => isSentinelSetting(one) && /^sentinel monitor .* \d+$/i.test(one.line),
  );
  const files = (monitorLines.length > 0 ? monitorLines : commands.filter(isSentinelSetting)).map(
    ({ configFile: file = {} }) => file,
  );
  const aliasByService = ({ inlineConfigServer: service }: ConfigFileOrigin): PastedServerAlias | undefined =>
    service;
  const distinguishingAlias = [aliasByService, aliasByPort, aliasByOwner, aliasByPath].find(
    (aliasOf) => new Set(files.flatMap((file) => aliasOf(file) ?? [])).size > 1,
  );
  const seenLines = new Set<string>();
  return commands.map((command) => {
    if (!isSentinelSetting(command)) return command;
    const { configFile: file = {} } = command;
    const server = distinguishingAlias?.(file);
    if (server) return { ...command, server };
    // Tutorials print the same file once for each sentinel.
    if (seenLines.has(command.line)) return undefined;
    seenLines.add(command.line);
    return { ...command, server: aliasByService(file) ?? aliasByPort(file), isForAllSentinels: true };
  });
}
