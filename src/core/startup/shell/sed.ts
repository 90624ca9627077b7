/** sed, as far as it replaces plain text or deletes lines. GNU's and BusyBox's agree on that. */
import { appendContent, type TracedFileContent, TracedLine, toTracedFileContent } from '../content';
import {
  type TracedText,
  tracedTextToString,
  traceThroughVariable,
  withoutEmptyValuePlaceholders,
} from '../traced';
import { type StepBudget, unsupportedSyntaxError } from '../unknown';
import { isSingleValue, mayBeSeveralValues, unknownTextPlaceholder } from '../unknown-text';
import { parseProgramOptions } from './options';
import type { ShellCommandHandler } from './shell-simulation';

interface SedPattern {
  /** A regular expression for each character. */
  readonly atoms: readonly string[];
  readonly isAtStart: boolean;
  /** What follows the characters: nothing, `$`, or `.*`. */
  readonly end: '' | '$' | '.*';
}

interface SedEdit {
  /** Undefined if the regular expression is more complex than a {@link SedPattern}. */
  readonly pattern: SedPattern | undefined;
  /** Undefined if the line is deleted. */
  readonly replacement: TracedText | undefined;
  readonly isGlobal: boolean;
}

const MAX_PATTERN_LENGTH = 256;

export const sedHandler: ShellCommandHandler = (call) => {
  const { args, context, simulation, span } = call;
  const options = parseProgramOptions(args, 'i', 'e');
  // In `-ie`, the e would be the suffix of a backup.
  const hasSuffix = args.some(({ value }) => /^-i./.test(value));
  if (!options || hasSuffix) throw unsupportedSyntaxError('sed', span);
  const { flags, values, operands } = options;
  const scripts = values.length > 0 ? values : operands.slice(0, 1);
  const files = operands.slice(values.length > 0 ? 0 : 1);
  const parsedScripts = scripts.map(({ chars }) => parseSedScript(withoutEmptyValuePlaceholders(chars)));
  const isInPlace = flags.includes('i');
  const hasRightFiles = isInPlace ? files.length > 0 : files.length <= 1;
  if (scripts.length === 0 || parsedScripts.includes(undefined) || !hasRightFiles)
    throw unsupportedSyntaxError('sed', span);
  const edits = parsedScripts.flatMap((one) => one ?? []);
  let { state } = call;
  if (!isInPlace) {
    const [file] = files;
    if (file && simulation.resolvePath(state, file) === context.stdoutPath)
      throw unsupportedSyntaxError('sed', span);
    const content = file
      ? simulation.readFile(state, file)
      : (context.stdin ?? toTracedFileContent(unknownTextPlaceholder()));
    return {
      stateOnSuccess: simulation.appendOutput(
        state,
        context.stdoutPath,
        applyEdits(content, edits, simulation.budget),
      ),
    };
  }
  for (const file of files) {
    const content = applyEdits(simulation.readFile(state, file), edits, simulation.budget);
    state = simulation.writeFile(
      { ...call, state },
      simulation.resolvePath(state, file),
      { kind: 'text', content },
      'replace',
    );
  }
  return { stateOnSuccess: state };
};

/** Reads `s/a/b/`, `s/a/b/g`, `/a/d` and `\|a|d`, separated by semicolons. Other commands may write files. */
function parseSedScript(script: TracedText): SedEdit[] | undefined {
  const code = tracedTextToString(script);
  const edits: SedEdit[] = [];
  let position = 0;
  const consume = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = position;
    const match = pattern.exec(code)?.[0];
    position += match?.length ?? 0;
    return match;
  };
  const consumeUntil = (delimiter: string): TracedText | undefined => {
    const from = position;
    while (position < code.length && code[position] !== delimiter)
      position += code[position] === '\\' ? 2 : 1;
    return position < code.length ? script.slice(from, position++) : undefined;
  };
  if (mayBeSeveralValues(script) || code.includes('\n')) return undefined;
  for (consume(/[ ;]*/y); position < code.length; consume(/[ ;]*/y)) {
    const start = consume(/[s\\][/|#@,:!%~]|\//y);
    const delimiter = start?.at(-1);
    const patternChars = delimiter && consumeUntil(delimiter);
    if (!start || !delimiter || !patternChars) return undefined;
    const replacement = start.startsWith('s') ? consumeUntil(delimiter) : undefined;
    const end = consume(start.startsWith('s') ? /g?(?= *(?:;|$))/y : /d(?= *(?:;|$))/y);
    if (end === undefined || (start.startsWith('s') && !replacement)) return undefined;
    const isLiteralReplacement = !replacement || !/[&\\]/.test(tracedTextToString(replacement));
    edits.push({
      pattern: isLiteralReplacement ? parsePattern(patternChars) : undefined,
      replacement,
      isGlobal: end === 'g',
    });
  }
  return edits;
}

function parsePattern(chars: TracedText): SedPattern | undefined {
  const code = tracedTextToString(chars);
  if (code.length > MAX_PATTERN_LENGTH || chars.some(({ isUnknown }) => isUnknown) || /[^ -~]/.test(code))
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

function applyEdits(
  content: TracedFileContent,
  edits: readonly SedEdit[],
  budget: StepBudget,
): TracedFileContent {
  let result = content;
  for (const edit of edits) {
    const { pattern } = edit;
    if (!pattern) return toTracedFileContent(unknownTextPlaceholder());
    const expression = new RegExp(
      `${pattern.isAtStart ? '^' : ''}${pattern.atoms.join('')}${pattern.end}`,
      'gs',
    );
    const lines: TracedLine[] = [];
    for (const line of result) {
      budget.spend(1 + (line.text.length >> 6));
      if (!areMatchesKnown(line, pattern, edit)) return toTracedFileContent(unknownTextPlaceholder());
      lines.push(...applyEditToLine(line, expression, edit, budget));
    }
    result = lines;
  }
  // After deleting a last line without a line break, GNU's and BusyBox's sed end differently.
  const mayDeleteUnterminatedLine =
    content.at(-1)?.text.endsWith('\n') === false && edits.some(({ replacement }) => !replacement);
  return mayDeleteUnterminatedLine && result.at(-1)?.text.endsWith('\n')
    ? appendContent(result, toTracedFileContent(unknownTextPlaceholder()))
    : result;
}

/** Whether the matches in a line are known, although the locale, or a value in the line, is not. */
function areMatchesKnown(
  line: TracedLine,
  { atoms, isAtStart, end }: SedPattern,
  { replacement }: SedEdit,
): boolean {
  const isComment = line.text.startsWith('#') && isAtStart && atoms[0] !== '.' && atoms[0] !== '\\x23';
  if (atoms.includes('.') && !isComment && /[\u0080-\uffff]/.test(line.text)) return false;
  if (line.isFullyKnown) return true;
  const chars = withoutEmptyValuePlaceholders(line.chars);
  if (mayBeSeveralValues(chars)) return false;
  const knownLength = chars.findIndex(({ isUnknown }) => isUnknown);
  if (isAtStart)
    return (
      (atoms.length <= knownLength && end !== '$') ||
      !new RegExp(`^${atoms.slice(0, knownLength).join('')}`, 's').test(line.text)
    );
  // A placeholder such as $PORT or MASTER_HOST is part of no address, name or number.
  const isPlaceholder =
    /\\x(?:24|25|3c|5f|7b)/.test(atoms.join('')) && !/\.|\\x20|\\x3f/.test(atoms.join(''));
  return (
    isPlaceholder &&
    replacement !== undefined &&
    (isSingleValue(replacement) || tracedTextToString(replacement) === '')
  );
}

function applyEditToLine(
  line: TracedLine,
  expression: RegExp,
  { replacement, isGlobal }: SedEdit,
  budget: StepBudget,
): TracedLine[] {
  const lineText = line.text.endsWith('\n') ? line.text.slice(0, -1) : line.text;
  if (lineText.search(expression) < 0) return [line];
  if (!replacement) return [];
  budget.spend(lineText.length);
  const chars = withoutEmptyValuePlaceholders(line.chars);
  const parts: TracedText[] = [];
  let copiedUntil = 0;
  for (const { 0: match, index } of lineText.matchAll(expression)) {
    budget.spend(replacement.length * (replacement[0]?.spans.length || 1));
    const placeholder = chars.slice(index, index + match.length);
    parts.push(
      chars.slice(copiedUntil, index),
      traceThroughVariable(replacement, placeholder, replacement[0]?.variable ?? match),
    );
    copiedUntil = index + match.length;
    if (!isGlobal) break;
  }
  return [TracedLine.of(parts.flat().concat(chars.slice(copiedUntil)))];
}
