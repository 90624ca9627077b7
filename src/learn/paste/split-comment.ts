import { decode } from '../../core/model/parse/typed-command';
import { splitLine } from '../console/command-line';
import { findCommand, type ListedCommand } from '../console/command-list';

export function fits({ arity }: ListedCommand, { length }: readonly string[]): boolean {
  // A line with an unclosed quote, such as `SET a "b`, yields no words. It gets its own error, not one about arity.
  return arity === undefined || length === 0 || (arity < 0 ? length >= -arity : length === arity);
}

/** Words in parentheses at the end of a line. One word alone may be a value. */
export const REMARK = / [(（](?:\p{sc=Han}|[a-z]+ ).{0,200}[)）]$/iu;

/** Text in quotes, or else what may begin a comment. */
const MARK =
  /(?<!\\)"(?:[^"\\]|\\.)*"|(?<!\S)'[^']*'|((?<!\S)(?:#+|＃|\/\/|--)(?= \S|\p{sc=Han})|#(?= \p{sc=Han}))/gu;

/** The line is split again at each. No command needs that many as its arguments. */
const MAX_MARKS = 16;

/** Separates a comment and a final semicolon. `#` and `--` can be arguments too, if the command needs them. */
export function splitComment(
  typed: string,
  list: readonly ListedCommand[],
): { line: string; words: string[]; comment: string } {
  const split = (at: number) => {
    const line = typed
      .slice(0, at)
      .trim()
      .replace(/ ?[;；]$/, '');
    return { line, words: splitLine(line)?.map(decode) ?? [], comment: typed.slice(at) };
  };
  const marks = [...typed.matchAll(MARK)].filter(([, mark]) => mark !== undefined).slice(0, MAX_MARKS);
  const remark = REMARK.exec(typed);
  for (const { index } of remark ? [...marks, remark] : marks) {
    const before = split(index);
    if (index === 0) return before;
    const found = findCommand(list, before.words);
    const isPattern = /^sort/i.test(before.line) && / get$/i.test(before.line);
    if (before.words.length > 0 && !isPattern && (!found || fits(found, before.words))) return before;
  }
  return split(typed.length);
}
