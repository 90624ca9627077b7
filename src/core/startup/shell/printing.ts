/** The output of echo, printf and envsubst. */
import { type TracedFileContent, TracedLine, toTracedFileContent } from '../content';
import {
  type TracedChar,
  type TracedText,
  type TracedWord,
  toUntracedText,
  tracedTextToString,
  traceThroughVariable,
  unescapedChar,
  withoutEmptyValuePlaceholders,
} from '../traced';
import { commandWouldFailError, unsupportedSyntaxError } from '../unknown';
import {
  hasUnknownChars,
  isFullyKnownWord,
  mayBeSeveralValues,
  unknownTextPlaceholder,
} from '../unknown-text';
import { outcomeWithOutput, type ShellCommandCall, type ShellCommandHandler } from './shell-simulation';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', '\\': '\\' };

/** Replaces `\n`, `\t` and `\\`. Undefined if there is another escape. */
function replaceEscapes(source: TracedText): TracedText | undefined {
  const chars = withoutEmptyValuePlaceholders(source);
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

export const echoBuiltin: ShellCommandHandler = (call) => {
  const { args, context, span } = call;
  const isOption = (word: TracedWord | undefined) => /^-[neE]+$/.test(word?.value ?? '');
  const option = isOption(args[0]) ? (args[0]?.value ?? '') : '';
  const words = args.slice(option === '' ? 0 : 1);
  const line = words.flatMap(({ chars }, i) => (i > 0 ? toUntracedText(' ').concat(chars) : chars));
  // dash takes -e for text and always replaces escapes; bash and BusyBox do the opposite.
  const isPortable =
    context.dialect === 'bash'
      ? !option.includes('E')
      : /^(?:-n)?$/.test(option) && !tracedTextToString(line).includes('\\');
  const output = isPortable && !isOption(words[0]) && (option.includes('e') ? replaceEscapes(line) : line);
  if (!output) return outcomeWithOutput(call, unknownTextPlaceholder(line), true);
  const newline: TracedChar = { char: '\n', spans: [], printedBy: span && { span, isCommand: true } };
  return outcomeWithOutput(call, option.includes('n') ? output : output.concat(newline), true);
};

export const printfBuiltin: ShellCommandHandler = (call) => {
  const [format, ...values] = call.args;
  // bash's -v assigns, and so does %n.
  if (!format || !isFullyKnownWord(format) || /^-|%[^sd%]/.test(format.value.replaceAll('%%', '')))
    throw unsupportedSyntaxError('printf', call.span);
  const output = values.some(({ chars }) => mayBeSeveralValues(chars))
    ? undefined
    : applyFormat(format, values, call);
  return outcomeWithOutput(call, output ?? unknownTextPlaceholder(format.chars), true);
};

/**
 * Applies a printf format. Supports `%s`, `%%`, and `%d` for a plain number. The format is used again as long as there
 * are values.
 */
function applyFormat(
  format: TracedWord,
  values: readonly TracedWord[],
  { simulation, span }: ShellCommandCall,
): TracedText | undefined {
  const chars = replaceEscapes(format.chars);
  if (!chars) return undefined;
  if (tracedTextToString(chars) === '%s\n' && values.length > 0)
    return values.flatMap(({ chars: valueChars, spanWithQuotes }) =>
      valueChars.concat({
        char: '\n',
        spans: [],
        printedBy: spanWithQuotes && { span: spanWithQuotes, isCommand: false },
      }),
    );
  const parts: TracedText[] = [];
  let nextValue = 0;
  do {
    simulation.budget.spend(chars.length);
    for (let index = 0; index < chars.length; index++) {
      const kind = chars[index]?.char === '%' ? chars[++index]?.char : '%';
      const value = kind === '%' ? chars.slice(index, index + 1) : (values[nextValue++]?.chars ?? []);
      if (
        kind !== '%' &&
        kind !== 's' &&
        !(kind === 'd' && /^(?:0|[1-9]\d{0,8})$/.test(tracedTextToString(value)))
      )
        throw unsupportedSyntaxError('printf', span);
      parts.push(value);
    }
  } while (nextValue > 0 && nextValue < values.length);
  return parts.flat();
}

const VARIABLE_REFERENCE = /\$(?:([a-z_]\w*)|\{([a-z_]\w*)\})/gi;

/** GNU's envsubst, which sees only exported variables. Its argument names those to replace. */
export const envsubstHandler: ShellCommandHandler = (call) => {
  const { args, state, context, simulation, span } = call;
  const [shellFormat] = args;
  if (
    args.length > 1 ||
    (shellFormat && (!isFullyKnownWord(shellFormat) || shellFormat.value.startsWith('-')))
  )
    throw unsupportedSyntaxError('envsubst', span);
  if (simulation.container.entryKindAt('/usr/bin/envsubst') === 'absent') throw commandWouldFailError(span);
  const names =
    shellFormat &&
    new Set([...shellFormat.value.matchAll(VARIABLE_REFERENCE)].map(([, bare, braced]) => bare ?? braced));
  const exportedValue = (name: string): TracedText => {
    const isUnexported = state.variables.get(name)?.isExported === false;
    return (!isUnexported && simulation.readVariable(state, name)) || [];
  };
  const substituteLine = (line: TracedLine): TracedFileContent => {
    simulation.budget.spend(1);
    if (!line.text.includes('$')) return [line];
    const chars = withoutEmptyValuePlaceholders(line.chars);
    if (hasUnknownChars(chars)) return [TracedLine.of(unknownTextPlaceholder(chars))];
    const parts: TracedText[] = [];
    let copiedUntil = 0;
    for (const { 0: reference, 1: bare, 2: braced = '', index } of line.text.matchAll(VARIABLE_REFERENCE)) {
      const name = bare ?? braced;
      if (names && !names.has(name)) continue;
      const value = exportedValue(name);
      simulation.budget.spend(value.length * (value[0]?.spans.length || 1));
      parts.push(
        chars.slice(copiedUntil, index),
        traceThroughVariable(value, chars.slice(index, index + reference.length), name),
      );
      copiedUntil = index + reference.length;
    }
    simulation.budget.spend(chars.length);
    return toTracedFileContent(parts.flat().concat(chars.slice(copiedUntil)));
  };
  return {
    stateOnSuccess: simulation.appendOutput(
      state,
      context.stdoutPath,
      (context.stdin ?? toTracedFileContent(unknownTextPlaceholder())).flatMap(substituteLine),
    ),
  };
};
