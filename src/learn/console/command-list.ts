import { asArray } from '../../core/model/util/json';

/** A command or subcommand, as its server describes it. */
export interface ServerCommandInfo {
  /** In capitals, such as `CLUSTER MEET`. */
  readonly name: string;
  /** Its arguments; undefined before Redis 7.0. */
  readonly syntax?: string | undefined;
  /** Its number of words, including the name; negative for at least that many. */
  readonly arity?: number | undefined;
  readonly isReadOnly: boolean;
  readonly hasKeys: boolean;
}

const flatPairsToMap = (reply: unknown): Map<unknown, unknown> =>
  new Map(asArray(reply).flatMap((name, i, all) => (i % 2 === 0 ? [[name, all[i + 1]] as const] : [])));

/** Reads the replies to COMMAND and COMMAND DOCS, either of which may be an error. */
export function parseCommandList(commands: unknown, docs: unknown): ServerCommandInfo[] {
  const docsByName = flatPairsToMap(docs);
  return asArray(commands)
    .flatMap((row) => {
      const [name, arity, flags, firstKey, , , , , , subcommands] = asArray(row);
      const doc = flatPairsToMap(docsByName.get(name));
      const command: ServerCommandInfo = {
        name: String(name).replace('|', ' ').toUpperCase(),
        syntax: doc.size > 0 ? asArray(doc.get('arguments')).map(syntaxOf).join(' ') : undefined,
        arity: Number(arity),
        isReadOnly: asArray(flags).includes('readonly'),
        hasKeys: Number(firstKey) > 0 || asArray(flags).includes('movablekeys'),
      };
      return [command, ...parseCommandList(subcommands, doc.get('subcommands'))];
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function syntaxOf(argument: unknown): string {
  const fields = flatPairsToMap(argument);
  const type = fields.get('type');
  const token = fields.get('token');
  const flags = asArray(fields.get('flags'));
  const parts = asArray(fields.get('arguments')).map(syntaxOf);
  const name = type === 'pure-token' ? '' : (fields.get('display_text') ?? fields.get('name'));
  const value = parts.length > 0 ? parts.join(type === 'oneof' ? '|' : ' ') : name;
  const singleSyntax = [token, value].filter(Boolean).join(' ');
  const syntax = flags.includes('multiple')
    ? `${singleSyntax} [${flags.includes('multiple_token') ? singleSyntax : value} ...]`
    : singleSyntax;
  return flags.includes('optional') ? `[${syntax}]` : syntax;
}

/** The subcommand that these arguments begin with, or else the command. */
export function findServerCommandInfo(
  list: readonly ServerCommandInfo[],
  args: readonly string[],
): ServerCommandInfo | undefined {
  const [subcommandName, commandName] = [2, 1].map((count) => args.slice(0, count).join(' ').toUpperCase());
  return list.find(({ name }) => name === subcommandName) ?? list.find(({ name }) => name === commandName);
}

/** The names that complete the word at the end of a line. */
export function completeCommandName(list: readonly ServerCommandInfo[], line: string): string[] {
  const prefix = line.trimStart().replace(/ +/g, ' ').toUpperCase();
  if (prefix === '') return [];
  return list
    .map(({ name }) => name)
    .filter((name) => name.startsWith(prefix) && !name.includes(' ', prefix.length));
}
