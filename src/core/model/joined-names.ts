import { nameList, type Text, type TextArg } from './text';

/** A node, a file, an address, a number or a range; a command with its subcommand; or one of them with a remark. */
const NAME = String.raw`[\p{L}\d_.:/\\@*–…-]+(?: [A-Z-]+| \([^(),]*\))?`;
const NAMES = new RegExp(`^${NAME}(?:, ${NAME})+$`, 'u');

/**
 * Turns arguments such as `a, b` into lists, so that they get the display language's separator. Stored texts have such
 * arguments too. One that its template quotes is someone's own words, and stays.
 */
export function withNameLists(what: Text): Text {
  const args = what.args.map((arg, i): TextArg => {
    if (typeof arg !== 'string') return typeof arg === 'number' ? arg : withNameLists(arg);
    const isQuoted = [...'“"`'].some((quote) => what.key.includes(`${quote}{${i}}`));
    return !isQuoted && NAMES.test(arg) ? nameList(arg.split(', ')) : arg;
  });
  return { ...what, args };
}
