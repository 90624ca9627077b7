import type { MonitorFeedCommand } from '../parse/monitor';
import { asArray } from '../util/json';
import type { ByteString } from './key-names';

export type CommandArgs = Pick<MonitorFeedCommand, 'name' | 'argCount' | 'argAt'>;

/** By command, or command and subcommand. `last` counts from the end if it is negative. */
export type KeyPositionTable = ReadonlyMap<string, KeyPositionSpec>;

type KeyPositionSpec =
  { readonly first: number; readonly last: number; readonly step: number } | 'movable' | 'container';

/** Reads the reply to COMMAND. */
export function parseKeyPositions(reply: unknown): KeyPositionTable {
  const positions = new Map<string, KeyPositionSpec>();
  const add = (entry: unknown): void => {
    const [name, , flags, first, last, step, , , , subcommands] = asArray(entry);
    const staticPositions = { first: Number(first), last: Number(last), step: Math.max(Number(step), 1) };
    const spec = asArray(flags).includes('movablekeys') ? 'movable' : staticPositions;
    positions.set(String(name).toUpperCase(), asArray(subcommands).length > 0 ? 'container' : spec);
    asArray(subcommands).forEach(add);
  };
  asArray(reply).forEach(add);
  return positions;
}

export const isScriptOrFunctionCall = (name: string): boolean =>
  /^(?:EVAL|EVALSHA|FCALL)(?:_RO)?$/.test(name);

export function sliceArgs(
  command: CommandArgs,
  first: number,
  last: number = command.argCount - 1,
  step = 1,
): ByteString[] {
  const args: ByteString[] = [];
  for (let i = first; i <= last && i < command.argCount; i += step) args.push(command.argAt(i));
  return args;
}

/** Commands for which modules declare only the first key, at least in some versions. */
function moduleKeys(command: CommandArgs): ByteString[] | undefined {
  switch (command.name) {
    case 'JSON.MGET':
      return sliceArgs(command, 1, command.argCount - 2);
    case 'CMS.MERGE':
    case 'TDIGEST.MERGE':
      return [command.argAt(1), ...sliceArgs(command, 3, 2 + Number(command.argAt(2)))];
    case 'TS.CREATERULE':
    case 'TS.DELETERULE':
      return sliceArgs(command, 1, 2);
    default:
      return undefined;
  }
}

/** The keys of a command; undefined if only COMMAND GETKEYS can tell. */
export function commandKeysOf(command: CommandArgs, table: KeyPositionTable): ByteString[] | undefined {
  const { name, argCount: length } = command;
  // Asking would send every script and its values back to the server.
  if (isScriptOrFunctionCall(name)) return sliceArgs(command, 3, 2 + Number(command.argAt(2)));
  if (name === 'COMMAND') return [];
  const keysOfModuleCommand = moduleKeys(command);
  if (keysOfModuleCommand) return keysOfModuleCommand;
  const commandSpec = table.get(name);
  const spec =
    commandSpec === 'container' ? table.get(`${name}|${command.argAt(1).toUpperCase()}`) : commandSpec;
  if (typeof spec !== 'object') return undefined;
  return spec.first === 0
    ? []
    : sliceArgs(command, spec.first, spec.last < 0 ? length + spec.last : spec.last, spec.step);
}
