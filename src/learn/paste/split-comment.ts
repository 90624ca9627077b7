import { splitCommandLine } from '../console/command-line';
import { findCommand, type ListedCommand } from '../console/command-list';
import { decodeUtf8 } from '../console/typed-command';

export function matchesArity({ arity }: ListedCommand, { length }: readonly string[]): boolean {
  // A line with an unclosed quote, such as `SET a "b`, yields no words. It gets its own error, not one about arity.
  return arity === undefined || length === 0 || (arity < 0 ? length >= -arity : length === arity);
}

/** Words in parentheses at the end of a line. One word alone may be a value. */
export const TRAILING_REMARK_PATTERN = / [(（](?:\p{sc=Han}|[a-z]+ ).{0,200}[)）]$/iu;

/** Text in quotes, or else what may begin a comment. */
const COMMENT_MARK_PATTERN =
  /(?<!\\)"(?:[^"\\]|\\.)*"|(?<!\S)'[^']*'|((?<!\S)(?:#+|＃|\/\/|--)(?= \S|\p{sc=Han})|#(?= \p{sc=Han}))/gu;

/** The line is split again at each comment mark. No command needs this many marks as its arguments. */
const MAX_COMMENT_MARKS = 16;

/** Separates a comment and a final semicolon. `#` and `--` can be arguments too, if the command needs them. */
export function splitComment(
  typed: string,
  commandList: readonly ListedCommand[],
): { line: string; args: string[]; comment: string } {
  const splitAt = (offset: number) => {
    const line = typed
      .slice(0, offset)
      .trim()
      .replace(/ ?[;；]$/, '');
    return { line, args: splitCommandLine(line)?.map(decodeUtf8) ?? [], comment: typed.slice(offset) };
  };
  const marks = [...typed.matchAll(COMMENT_MARK_PATTERN)]
    .filter(([, mark]) => mark !== undefined)
    .slice(0, MAX_COMMENT_MARKS);
  const remark = TRAILING_REMARK_PATTERN.exec(typed);
  for (const { index } of remark ? [...marks, remark] : marks) {
    const candidate = splitAt(index);
    if (index === 0) return candidate;
    const listedCommand = findCommand(commandList, candidate.args);
    const isPattern = /^sort/i.test(candidate.line) && / get$/i.test(candidate.line);
    if (
      candidate.args.length > 0 &&
      !isPattern &&
      (!listedCommand || matchesArity(listedCommand, candidate.args))
    )
      return candidate;
  }
  return splitAt(typed.length);
}
