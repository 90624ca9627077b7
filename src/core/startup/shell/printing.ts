/** The output of echo, printf and envsubst. */
import { type FileContent, TracedLine, toFileContent } from '../content';
import {
  substituteVariable,
  type TracedChar,
  type TracedText,
  textOf,
  unescapedChar,
  untraced,
  type Word,
  withoutEmptyMarks,
} from '../traced';
import { unsupportedSyntaxError, wouldFailError } from '../unknown';
import { hasUnknownChars, isKnownWord, isOpenEnded, unknownText } from '../unknown-text';
import { type CommandCall, type CommandHandler, outcomeWithOutput } from './run';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', '\\': '\\' };

/** Replaces `\n`, `\t` and `\\`. Undefined if there is another escape. */
function replaceEscapes(source: TracedText): TracedText | undefined {
  const chars = withoutEmptyMarks(source);
  const result: TracedChar[] = [];
  for (let index = 0; index < chars.length; index++) {
    const current = chars[index];
    if (current && current.char !== '\\') result.push(current);
    else {
      const char = ESCAPES[chars[index + 1]?.char ?? ''];
      if (char === undefined) return undefined;
      result.push(unescapedChar(char, chars.slice(index, ++index + 1)));
    }
  }
  return result;
}

export const echo: CommandHandler = (call) => {
  const { args, context, span } = call;
  const isOption = (word: Word | undefined) => /^-[neE]+$/.test(word?.value ?? '');
  const option = isOption(args[0]) ? (args[0]?.value ?? '') : '';
  const words = args.slice(option === '' ? 0 : 1);
  const line = words.flatMap(({ chars }, i) => (i > 0 ? untraced(' ').concat(chars) : chars));
  // dash takes -e for text and always replaces escapes; bash and BusyBox do the opposite.
  const isPortable =
    context.dialect === 'bash'
      ? !option.includes('E')
      : /^(?:-n)?$/.test(option) && !textOf(line).includes('\\');
  const printed = isPortable && !isOption(words[0]) && (option.includes('e') ? replaceEscapes(line) : line);
  if (!printed) return outcomeWithOutput(call, unknownText(line), true);
  const newline: TracedChar = { char: '\n', spans: [], printedBy: span && { span, isCommand: true } };
  return outcomeWithOutput(call, option.includes('n') ? printed : printed.concat(newline), true);
};

export const printf: CommandHandler = (call) => {
  const [format, ...values] = call.args;
  // bash's -v assigns, and so does %n.
  if (!format || !isKnownWord(format) || /^-|%[^sd%]/.test(format.value.replaceAll('%%', '')))
    throw unsupportedSyntaxError('printf', call.span);
  const printed = values.some(({ chars }) => isOpenEnded(chars))
    ? undefined
    : applyFormat(format, values, call);
  return outcomeWithOutput(call, printed ?? unknownText(format.chars), true);
};

/**
 * Applies a printf format. Supports `%s`, `%%`, and `%d` for a plain number. The format is used again as long as there
 * are values.
 */
function applyFormat(
  format: Word,
  values: readonly Word[],
  { run, span }: CommandCall,
): TracedText | undefined {
  const chars = replaceEscapes(format.chars);
  if (!chars) return undefined;
  if (textOf(chars) === '%s\n' && values.length > 0)
    return values.flatMap(({ chars: valueChars, outerSpan }) =>
      valueChars.concat({
        char: '\n',
        spans: [],
        printedBy: outerSpan && { span: outerSpan, isCommand: false },
      }),
    );
  const parts: TracedText[] = [];
  let nextValue = 0;
  do {
    run.budget.spend(chars.length);
    for (let index = 0; index < chars.length; index++) {
      const kind = chars[index]?.char === '%' ? chars[++index]?.char : '%';
      const value = kind === '%' ? chars.slice(index, index + 1) : (values[nextValue++]?.chars ?? []);
      if (kind !== '%' && kind !== 's' && !(kind === 'd' && /^(?:0|[1-9]\d{0,8})$/.test(textOf(value))))
        throw unsupportedSyntaxError('printf', span);
      parts.push(value);
    }
  } while (nextValue > 0 && nextValue < values.length);
  return parts.flat();
}

const VARIABLE_REFERENCE = /\$(?:([a-z_]\w*)|\{([a-z_]\w*)\})/gi;

/** GNU's envsubst, which sees only exported variables. Its argument names those to replace. */
export const envsubst: CommandHandler = (call) => {
  const { args, state, context, run, span } = call;
  const [shellFormat] = args;
  if (args.length > 1 || (shellFormat && (!isKnownWord(shellFormat) || shellFormat.value.startsWith('-'))))
    throw unsupportedSyntaxError('envsubst', span);
  if (run.container.kindOf('/usr/bin/envsubst') === 'absent') throw wouldFailError(span);
  const names =
    shellFormat &&
    new Set([...shellFormat.value.matchAll(VARIABLE_REFERENCE)].map(([, bare, braced]) => bare ?? braced));
  const exportedValue = (name: string): TracedText => {
    const isHidden = state.variables.get(name)?.isExported === false;
    return (!isHidden && run.readVariable(state, name)) || [];
  };
  const substituteLine = (line: TracedLine): FileContent => {
    run.budget.spend(1);
    if (!line.text.includes('$')) return [line];
    const chars = withoutEmptyMarks(line.chars);
    if (hasUnknownChars(chars)) return [TracedLine.of(unknownText(chars))];
    const parts: TracedText[] = [];
    let copiedUntil = 0;
    for (const { 0: reference, 1: bare, 2: braced = '', index } of line.text.matchAll(VARIABLE_REFERENCE)) {
      const name = bare ?? braced;
      if (names && !names.has(name)) continue;
      const value = exportedValue(name);
      run.budget.spend(value.length * (value[0]?.spans.length || 1));
      parts.push(
        chars.slice(copiedUntil, index),
        substituteVariable(value, chars.slice(index, index + reference.length), name),
      );
      copiedUntil = index + reference.length;
    }
    run.budget.spend(chars.length);
    return toFileContent(parts.flat().concat(chars.slice(copiedUntil)));
  };
  return {
    ok: run.print(
      state,
      context.output,
      (context.input ?? toFileContent(unknownText())).flatMap(substituteLine),
    ),
  };
};
