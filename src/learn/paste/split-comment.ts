import { splitCommandLine } from '../console/command-line';
import { findServerCommandInfo, type ServerCommandInfo } from '../console/command-list';
import { decodeUtf8 } from '../console/typed-command';

export function matchesArity({ arity }: ServerCommandInfo, { length }: readonly string[]): boolean {
  // A line with an unclosed quote, such as `SET a "b`, yields no words. It gets its own error, not one about arity.
  return arity === undefined || length === 0 || (arity < 0 ? length >= -arity : length === arity);
}

/** Words in parentheses at the end of a line. One word alone may be a value. */
export const TRAILING_PARENTHETICAL_PATTERN = / [(（](?:\p{sc=Han}|[a-z]+ ).{0,200}[)）]$/iu;

/** Text in quotes, or else what may begin a comment. */
const COMMENT_MARK_PATTERN =
  /(?<!\\)"(?:[^"\\]|\\.)*"|(?<!\S)'[^']*'|((?<!\S)(?:#+|＃|\/\/|--)(?= \S|\p{sc=Han})|#(?= \p{sc=Han}))/gu;

/** The line is split again at each comment mark. No command needs this many marks as its arguments. */
const MAX_COMMENT_MARKS = 16;

/** Separates a comment and a final semicolon. `#` and `--` can be arguments too, if the command needs them. */
export function splitCommandAndComment(
  commandText: string,
  commandList: readonly ServerCommandInfo[],
): { line: string; args: string[]; comment: string } {
  const splitAt = (offset: number) => {
    const line = commandText
      .slice(0, offset)
      .trim()
      .replace(/ ?[;；]$/, '');
    return { line, args: splitCommandLine(line)?.map(decodeUtf8) ?? [], comment: commandText.slice(offset) };
  };
  const commentStarts = [...commandText.matchAll(COMMENT_MARK_PATTERN)]
    .filter(([, mark]) => mark !== undefined)
    .slice(0, MAX_COMMENT_MARKS);
  const remark = TRAILING_PARENTHETICAL_PATTERN.exec(commandText);
  for (const { index } of remark ? [...commentStarts, remark] : commentStarts) {
    const candidate = splitAt(index);
    if (index === 0) return candidate;
    const listedCommand = findServerCommandInfo(commandList, candidate.args);
    const isSortGetPattern = /^sort/i.test(candidate.line) && / get$/i.test(candidate.line);
    if (
      candidate.args.length > 0 &&
      !isSortGetPattern &&
      (!listedCommand || matchesArity(listedCommand, candidate.args))
    )
      return candidate;
  }
  return splitAt(commandText.length);
}
