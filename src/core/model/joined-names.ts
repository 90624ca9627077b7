import { nameList, type Text, type TextArg } from './text';

/** A node, a file, an address, a number or a range; a command with its subcommand; or one of them with a remark. */
const NAME_PATTERN = String.raw`[\p{L}\d_.:/\\@*–…-]+(?: [A-Z-]+| \([^(),]*\))?`;
const NAME_LIST = new RegExp(`^${NAME_PATTERN}(?:, ${NAME_PATTERN})+$`, 'u');

/**
 * Turns arguments such as `a, b` into lists, so that they get the display language's separator. Stored texts have such
 * arguments too. An argument that the template puts in quotes is a quotation, and stays as it is.
 */
export function withLocalizedNameLists(message: Text): Text {
  const args = message.args.map((arg, i): TextArg => {
    if (typeof arg !== 'string') return typeof arg === 'number' ? arg : withLocalizedNameLists(arg);
    const isQuoted = [...'“"`'].some((quote) => message.key.includes(`${quote}{${i}}`));
    return !isQuoted && NAME_LIST.test(arg) ? nameList(arg.split(', ')) : arg;
  });
  return { ...message, args };
}
