/** A server's settings, as it reads them from its file and its arguments. */
import { canonicalDirectiveName } from '../model/config/directives';
import { splitConfigWords, wordPieceText } from '../model/quoting';
import { text } from '../model/text';
import type { TracedFileContent, TracedLine } from './content';
import {
  emptyValuePlaceholderAfter,
  sourceSpanOf,
  type TracedText,
  type TracedWord,
  toTracedWord,
  toUntracedWord,
  tracedTextToString,
  unescapedChar,
  withoutEmptyValuePlaceholders,
} from './traced';
import { type StepBudget, UnknownStartError } from './unknown';
import { hasUnknownChars, isFullyKnownWord, mayBeSeveralValues } from './unknown-text';

export type DirectiveOrigin =
  /** A line of a file, which a script may have printed. */
  | { readonly kind: 'line'; readonly chars: TracedText }
  /** Words among the server's arguments, or among those in a variable for further ones. */
  | {
      readonly kind: 'argument';
      readonly args: readonly TracedWord[];
      readonly from: number;
      readonly to: number;
    }
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'image' };

export interface TracedDirective {
  /** Its name, and its values. */
  readonly words: readonly TracedWord[];
  readonly origin: DirectiveOrigin;
}

const unknownPartError = (chars: TracedText): UnknownStartError =>
  new UnknownStartError(
    text('a part of the configuration is known only when the script runs'),
    chars.find(({ isUnknown }) => isUnknown)?.spans[0],
  );

const rejectedLineError = (chars: TracedText): UnknownStartError =>
  new UnknownStartError(
    text('the server would reject a line or an argument, or its versions read it differently'),
    sourceSpanOf(chars),
  );

/** Splits a line as the server does, keeping where each character is written. @throws UnknownStart where the server gives up */
export function splitTracedConfigLine(source: TracedText): TracedWord[] {
  const line = withoutEmptyValuePlaceholders(source);
  return Array.from(splitConfigWords(tracedTextToString(line)), ({ start, end, pieces, isMalformed }) => {
    if (isMalformed) throw rejectedLineError(line);
    const chars = pieces.flatMap((piece) => {
      const sourceChars = line.slice(piece.start, piece.end);
      if (piece.value.length === sourceChars.length) return sourceChars;
      const escaped = unescapedChar('', sourceChars);
      return wordPieceText(piece)
        .split('')
        .map((char) => ({ ...escaped, char }));
    });
    const endsInEmptyQuotes = pieces.at(-1)?.end === end - 2;
    return toTracedWord(
      endsInEmptyQuotes ? [...chars, emptyValuePlaceholderAfter(line[end - 2])] : chars,
      sourceSpanOf(line.slice(start, end)),
    );
  });
}

/** How many values a directive can have if one of them is unknown. Any further one may be another option. */
const MAX_VALUES_BY_DIRECTIVE = new Map([
  ['replicaof', 2],
  ['sentinel', 5],
]);

/** @throws UnknownStart */
function toValidatedDirective(words: readonly TracedWord[], origin: DirectiveOrigin): TracedDirective {
  const chars = words.flatMap((word) => word.chars);
  const [name, setting] = words;
  if (hasUnknownChars(chars)) {
    const canonicalName = canonicalDirectiveName(name?.value ?? '');
    const hasKnownName =
      name &&
      isFullyKnownWord(name) &&
      canonicalName !== 'include' &&
      (canonicalName !== 'sentinel' || (setting && isFullyKnownWord(setting)));
    if (
      !hasKnownName ||
      mayBeSeveralValues(chars) ||
      words.length - 1 > (MAX_VALUES_BY_DIRECTIVE.get(canonicalName) ?? 1)
    )
      throw unknownPartError(chars);
  }
  if (origin.kind === 'line' && name?.value.includes('=')) throw missingValueError(name, true);
  if (!/^[\w.-]+$/.test(name?.value ?? '') || tracedTextToString(chars).includes('\0'))
    throw rejectedLineError(chars);
  return { words, origin };
}

const directivesByLine = new WeakMap<TracedLine, TracedDirective>();

/** The directives of a file, without those that it includes. @throws UnknownStart */
export function directivesOfFile(content: TracedFileContent, budget: StepBudget): TracedDirective[] {
  if (content[0]?.text.startsWith('\uFEFF'))
    throw new UnknownStartError(
      text('its configuration file begins with a byte order mark'),
      content[0].chars[0]?.spans[0],
      { kind: 'byteOrderMark' },
    );
  return content.flatMap((line) => {
    const isComment = /^[ \t\r]*(?:#|\n|$)/.test(line.text);
    budget.spend(isComment ? 1 : line.text.length);
    if (isComment && !line.isFullyKnown && mayBeSeveralValues(line.chars)) throw unknownPartError(line.chars);
    if (isComment) return [];
    const directive =
      directivesByLine.get(line) ??
      toValidatedDirective(splitTracedConfigLine(line.chars), {
        kind: 'line',
        chars: withoutEmptyValuePlaceholders(line.chars),
      });
    directivesByLine.set(line, directive);
    return directive;
  });
}

/** Since Redis 7, these may be given as one argument with spaces. */
const MULTI_VALUE_DIRECTIVES = /^(?:replicaof|slaveof|bind|client-output-buffer-limit)$/i;

/** With these options, the server does something other than start. */
const NON_START_OPTIONS = /^--(?:version|help|test-memory|check-system)$/;

/**
 * The directives among a server's arguments, from `start` on (`main` in its server.c).
 * @throws UnknownStart
 */
export function directivesOfArguments(args: readonly TracedWord[], start: number): TracedDirective[] {
  const optionIndexes = args.flatMap(({ value }, i) => (i >= start && value.startsWith('--') ? i : []));
  const firstArg = args[start];
  if (firstArg && optionIndexes[0] !== start)
    throw isFullyKnownWord(firstArg) ? rejectedLineError(firstArg.chars) : unknownPartError(firstArg.chars);
  return optionIndexes.flatMap((from, i): TracedDirective[] => {
    const to = optionIndexes[i + 1] ?? args.length;
    const [option = toUntracedWord(''), ...values] = args.slice(from, to);
    const [name = toUntracedWord(''), ...inlineValues] = splitTracedConfigLine(
      withoutEmptyValuePlaceholders(option.chars).slice(2),
    );
    const origin: DirectiveOrigin = { kind: 'argument', args, from, to };
    const readsStdin = to === args.length && values.at(-1)?.value === '-';
    if (readsStdin || NON_START_OPTIONS.test(option.value) || option.value.includes('\n'))
      throw rejectedLineError(option.chars);
    if (inlineValues.length + values.length === 0) {
      if (name.value === 'sentinel') return [];
      if (name.value.toLowerCase() === 'save') return [{ words: [name, toUntracedWord('')], origin }];
      // Redis 7 takes the next option for the value. Otherwise the server exits.
      throw missingValueError(option, to === args.length);
    }
    const [multiValueArg] =
      inlineValues.length === 0 && values.length === 1 && MULTI_VALUE_DIRECTIVES.test(name.value)
        ? values
        : [];
    const rest = multiValueArg?.value.includes(' ') ? splitTracedConfigLine(multiValueArg.chars) : values;
    return [toValidatedDirective([name, ...inlineValues, ...rest], origin)];
  });
}

const missingValueError = (
  { value: option, spanWithQuotes }: TracedWord,
  isLast: boolean,
): UnknownStartError =>
  new UnknownStartError(text('an option of the server has no value'), spanWithQuotes, {
    kind: 'noValue',
    option,
    isLast,
  });
