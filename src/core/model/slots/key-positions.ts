import type { SentCommand } from '../parse/monitor';
import { itemsIn } from '../util/json';
import type { Bytes } from './key-names';

export type CommandWords = Pick<SentCommand, 'name' | 'length' | 'word'>;

/** By command, or command and subcommand. `last` counts from the end if it is negative. */
export type KeyPositions = ReadonlyMap<string, Positions>;

type Positions =
  { readonly first: number; readonly last: number; readonly step: number } | 'movable' | 'container';

/** Reads the reply to COMMAND. */
export function keyPositions(reply: unknown): KeyPositions {
  const positions = new Map<string, Positions>();
  const add = (entry: unknown): void => {
    const [name, , flags, first, last, step, , , , subcommands] = itemsIn(entry);
    const fixed = { first: Number(first), last: Number(last), step: Math.max(Number(step), 1) };
    const own = itemsIn(flags).includes('movablekeys') ? 'movable' : fixed;
    positions.set(String(name).toUpperCase(), itemsIn(subcommands).length > 0 ? 'container' : own);
    itemsIn(subcommands).forEach(add);
  };
  itemsIn(reply).forEach(add);
  return positions;
}

export const callsScript = (name: string): boolean => /^(?:EVAL|EVALSHA|FCALL)(?:_RO)?$/.test(name);

export function wordsOf(
  command: CommandWords,
  first: number,
  last: number = command.length - 1,
  step = 1,
): Bytes[] {
  const words: Bytes[] = [];
  for (let i = first; i <= last && i < command.length; i += step) words.push(command.word(i));
  return words;
}

/** Commands for which modules declare only the first key, at least in some versions. */
function moduleKeys(command: CommandWords): Bytes[] | undefined {
  switch (command.name) {
    case 'JSON.MGET':
      return wordsOf(command, 1, command.length - 2);
    case 'CMS.MERGE':
    case 'TDIGEST.MERGE':
      return [command.word(1), ...wordsOf(command, 3, 2 + Number(command.word(2)))];
    case 'TS.CREATERULE':
    case 'TS.DELETERULE':
      return wordsOf(command, 1, 2);
    default:
      return undefined;
  }
}

/** The keys of a command; undefined if only COMMAND GETKEYS can tell. */
export function keysOf(command: CommandWords, table: KeyPositions): Bytes[] | undefined {
  const { name, length } = command;
  // Asking would send every script and its values back to the server.
  if (callsScript(name)) return wordsOf(command, 3, 2 + Number(command.word(2)));
  if (name === 'COMMAND') return [];
  const ofModule = moduleKeys(command);
  if (ofModule) return ofModule;
  const own = table.get(name);
  const at = own === 'container' ? table.get(`${name}|${command.word(1).toUpperCase()}`) : own;
  if (typeof at !== 'object') return undefined;
  return at.first === 0 ? [] : wordsOf(command, at.first, at.last < 0 ? length + at.last : at.last, at.step);
}
