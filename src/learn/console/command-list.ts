import { itemsIn } from '../../core/model/util/json';

/** A command or subcommand, as its server describes it. */
export interface ListedCommand {
  /** In capitals, such as `CLUSTER MEET`. */
  readonly name: string;
  /** Its arguments; undefined before Redis 7.0. */
  readonly syntax?: string | undefined;
  /** Its number of words, including the name; negative for at least that many. */
  readonly arity?: number | undefined;
  readonly isReadOnly: boolean;
  readonly hasKeys: boolean;
}

const pairsOf = (reply: unknown): Map<unknown, unknown> =>
  new Map(itemsIn(reply).flatMap((name, i, all) => (i % 2 === 0 ? [[name, all[i + 1]] as const] : [])));

/** Reads the replies to COMMAND and COMMAND DOCS, either of which may be an error. */
export function parseCommandList(commands: unknown, docs: unknown): ListedCommand[] {
  const documented = pairsOf(docs);
  return itemsIn(commands)
    .flatMap((row) => {
      const [name, arity, flags, firstKey, , , , , , subcommands] = itemsIn(row);
      const doc = pairsOf(documented.get(name));
      const command: ListedCommand = {
        name: String(name).replace('|', ' ').toUpperCase(),
        syntax: doc.size > 0 ? itemsIn(doc.get('arguments')).map(syntaxOf).join(' ') : undefined,
        arity: Number(arity),
        isReadOnly: itemsIn(flags).includes('readonly'),
        hasKeys: Number(firstKey) > 0 || itemsIn(flags).includes('movablekeys'),
      };
      return [command, ...parseCommandList(subcommands, doc.get('subcommands'))];
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function syntaxOf(argument: unknown): string {
  const fields = pairsOf(argument);
  const type = fields.get('type');
  const token = fields.get('token');
  const flags = itemsIn(fields.get('flags'));
  const parts = itemsIn(fields.get('arguments')).map(syntaxOf);
  const name = type === 'pure-token' ? '' : (fields.get('display_text') ?? fields.get('name'));
  const value = parts.length > 0 ? parts.join(type === 'oneof' ? '|' : ' ') : name;
  const once = [token, value].filter(Boolean).join(' ');
  const all = flags.includes('multiple')
    ? `${once} [${flags.includes('multiple_token') ? once : value} ...]`
    : once;
  return flags.includes('optional') ? `[${all}]` : all;
}

/** The subcommand that these words begin with, or else the command. */
export function findCommand(
  list: readonly ListedCommand[],
  words: readonly string[],
): ListedCommand | undefined {
  const [long, short] = [2, 1].map((count) => words.slice(0, count).join(' ').toUpperCase());
  return list.find(({ name }) => name === long) ?? list.find(({ name }) => name === short);
}

/** The names that complete the word at the end of a line. */
export function completions(list: readonly ListedCommand[], line: string): string[] {
  const begun = line.trimStart().replace(/ +/g, ' ').toUpperCase();
  if (begun === '') return [];
  return list
    .map(({ name }) => name)
    .filter((name) => name.startsWith(begun) && !name.includes(' ', begun.length));
}
