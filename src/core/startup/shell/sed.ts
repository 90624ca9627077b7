/** sed, as far as it replaces plain text or deletes lines. GNU's and BusyBox's agree on that. */
import { type Content, contentOf, joined, Line } from '../content';
import { substituted, type Traced, textOf, withoutEmptyMarks } from '../traced';
import { type Budget, unlistedSyntax } from '../unknown';
import { isOneValue, isOpenEnded, unknownText } from '../unknown-text';
import { optionsOf } from './options';
import type { Handler } from './run';

interface Pattern {
  /** A regular expression for each character. */
  readonly atoms: readonly string[];
  readonly isAtStart: boolean;
  /** What follows the characters: nothing, `$`, or `.*`. */
  readonly end: '' | '$' | '.*';
}

interface Edit {
  /** Undefined if it is a regular expression beyond that. */
  readonly pattern: Pattern | undefined;
  /** Undefined if the line is deleted. */
  readonly replacement: Traced | undefined;
  readonly isGlobal: boolean;
}

const MAX_PATTERN = 256;

export const sed: Handler = (call) => {
  const { args, context, run, span } = call;
  const options = optionsOf(args, 'i', 'e');
  // In `-ie`, the e would be the suffix of a backup.
  const hasSuffix = args.some(({ value }) => /^-i./.test(value));
  if (!options || hasSuffix) throw unlistedSyntax('sed', span);
  const { flags, values, operands } = options;
  const scripts = values.length > 0 ? values : operands.slice(0, 1);
  const files = operands.slice(values.length > 0 ? 0 : 1);
  const parsed = scripts.map(({ chars }) => editsIn(withoutEmptyMarks(chars)));
  const isInPlace = flags.includes('i');
  const hasRightFiles = isInPlace ? files.length > 0 : files.length <= 1;
  if (scripts.length === 0 || parsed.includes(undefined) || !hasRightFiles) throw unlistedSyntax('sed', span);
  const edits = parsed.flatMap((one) => one ?? []);
  let { state } = call;
  if (!isInPlace) {
    const [file] = files;
    if (file && run.path(state, file) === context.output) throw unlistedSyntax('sed', span);
    const content = file ? run.read(state, file) : (context.input ?? contentOf(unknownText()));
    return { ok: run.print(state, context.output, edited(content, edits, run.budget)) };
  }
  for (const file of files) {
    const content = edited(run.read(state, file), edits, run.budget);
    state = run.write({ ...call, state }, run.path(state, file), { kind: 'text', content }, 'replace');
  }
  return { ok: state };
};

/** Reads `s/a/b/`, `s/a/b/g`, `/a/d` and `\|a|d`, separated by semicolons. Other commands may write files. */
function editsIn(script: Traced): Edit[] | undefined {
  const code = textOf(script);
  const edits: Edit[] = [];
  let at = 0;
  const take = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at;
    const found = pattern.exec(code)?.[0];
    at += found?.length ?? 0;
    return found;
  };
  const upTo = (delimiter: string): Traced | undefined => {
    const from = at;
    while (at < code.length && code[at] !== delimiter) at += code[at] === '\\' ? 2 : 1;
    return at < code.length ? script.slice(from, at++) : undefined;
  };
  if (isOpenEnded(script) || code.includes('\n')) return undefined;
  for (take(/[ ;]*/y); at < code.length; take(/[ ;]*/y)) {
    const start = take(/[s\\][/|#@,:!%~]|\//y);
    const delimiter = start?.at(-1);
    const written = delimiter && upTo(delimiter);
    if (!start || !delimiter || !written) return undefined;
    const replacement = start.startsWith('s') ? upTo(delimiter) : undefined;
    const end = take(start.startsWith('s') ? /g?(?= *(?:;|$))/y : /d(?= *(?:;|$))/y);
    if (end === undefined || (start.startsWith('s') && !replacement)) return undefined;
    const isPlain = !replacement || !/[&\\]/.test(textOf(replacement));
    edits.push({ pattern: isPlain ? patternOf(written) : undefined, replacement, isGlobal: end === 'g' });
  }
  return edits;
}

function patternOf(chars: Traced): Pattern | undefined {
  const code = textOf(chars);
  if (code.length > MAX_PATTERN || chars.some(({ isUnknown }) => isUnknown) || /[^ -~]/.test(code))
    return undefined;
  const tokens: string[] = code.match(/\\.|\[[\w.$]\]|\.\*|./g) ?? [];
  const isAtStart = tokens[0] === '^';
  if (isAtStart) tokens.shift();
  const last = tokens.at(-1);
  const end = last === '$' || (last === '.*' && isAtStart) ? last : '';
  if (end !== '') tokens.pop();
  const atoms: string[] = [];
  for (const token of tokens) {
    const literal = /^(?:\\([$.*[\]/\\^])|\[(.)\]|([^*[\\^.]))$/.exec(token)?.slice(1).find(Boolean);
    if (literal === undefined && token !== '.') return undefined;
    atoms.push(literal === undefined ? '.' : `\\x${literal.charCodeAt(0).toString(16)}`);
  }
  return atoms.length > 0 ? { atoms, isAtStart, end } : undefined;
}

function edited(content: Content, edits: readonly Edit[], budget: Budget): Content {
  let result = content;
  for (const edit of edits) {
    const { pattern } = edit;
    if (!pattern) return contentOf(unknownText());
    const expression = new RegExp(
      `${pattern.isAtStart ? '^' : ''}${pattern.atoms.join('')}${pattern.end}`,
      'gs',
    );
    const lines: Line[] = [];
    for (const line of result) {
      budget.spend(1 + (line.text.length >> 6));
      if (!isDecided(line, pattern, edit)) return contentOf(unknownText());
      lines.push(...editedLine(line, expression, edit, budget));
    }
    result = lines;
  }
  // After deleting a last line without a line break, GNU's and BusyBox's sed end differently.
  const isEndLost =
    content.at(-1)?.text.endsWith('\n') === false && edits.some(({ replacement }) => !replacement);
  return isEndLost && result.at(-1)?.text.endsWith('\n') ? joined(result, contentOf(unknownText())) : result;
}

/** Whether the matches in a line are known, although the locale, or a value in the line, is not. */
function isDecided(line: Line, { atoms, isAtStart, end }: Pattern, { replacement }: Edit): boolean {
  const isComment = line.text.startsWith('#') && isAtStart && atoms[0] !== '.' && atoms[0] !== '\\x23';
  if (atoms.includes('.') && !isComment && /[\u0080-\uffff]/.test(line.text)) return false;
  if (line.isKnown) return true;
  const chars = withoutEmptyMarks(line.chars);
  if (isOpenEnded(chars)) return false;
  const known = chars.findIndex(({ isUnknown }) => isUnknown);
  if (isAtStart)
    return (
      (atoms.length <= known && end !== '$') ||
      !new RegExp(`^${atoms.slice(0, known).join('')}`, 's').test(line.text)
    );
  // A placeholder such as $PORT or MASTER_HOST is part of no address, name or number.
  const isPlaceholder =
    /\\x(?:24|25|3c|5f|7b)/.test(atoms.join('')) && !/\.|\\x20|\\x3f/.test(atoms.join(''));
  return (
    isPlaceholder && replacement !== undefined && (isOneValue(replacement) || textOf(replacement) === '')
  );
}

function editedLine(line: Line, expression: RegExp, { replacement, isGlobal }: Edit, budget: Budget): Line[] {
  const own = line.text.endsWith('\n') ? line.text.slice(0, -1) : line.text;
  if (own.search(expression) < 0) return [line];
  if (!replacement) return [];
  budget.spend(own.length);
  const chars = withoutEmptyMarks(line.chars);
  const parts: Traced[] = [];
  let done = 0;
  for (const { 0: found, index } of own.matchAll(expression)) {
    budget.spend(replacement.length * (replacement[0]?.spans.length || 1));
    const placeholder = chars.slice(index, index + found.length);
    parts.push(
      chars.slice(done, index),
      substituted(replacement, placeholder, replacement[0]?.variable ?? found),
    );
    done = index + found.length;
    if (!isGlobal) break;
  }
  return [Line.of(parts.flat().concat(chars.slice(done)))];
}
