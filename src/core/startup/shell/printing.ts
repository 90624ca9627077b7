/** What echo, printf and envsubst print. */
import { type Content, contentOf, Line } from '../content';
import {
  type Char,
  standingFor,
  substituted,
  type Traced,
  textOf,
  untraced,
  type Word,
  withoutEmptyMarks,
} from '../traced';
import { unlistedSyntax, wouldFail } from '../unknown';
import { hasUnknown, isKnown, isOpenEnded, unknownText } from '../unknown-text';
import { type Call, type Handler, printing } from './run';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', '\\': '\\' };

/** Replaces `\n`, `\t` and `\\`. Undefined if there is another escape. */
function unescaped(source: Traced): Traced | undefined {
  const chars = withoutEmptyMarks(source);
  const result: Char[] = [];
  for (let at = 0; at < chars.length; at++) {
    const one = chars[at];
    if (one && one.char !== '\\') result.push(one);
    else {
      const char = ESCAPES[chars[at + 1]?.char ?? ''];
      if (char === undefined) return undefined;
      result.push(standingFor(char, chars.slice(at, ++at + 1)));
    }
  }
  return result;
}

export const echo: Handler = (call) => {
  const { args, context, span } = call;
  const isOption = (word: Word | undefined) => /^-[neE]+$/.test(word?.value ?? '');
  const option = isOption(args[0]) ? (args[0]?.value ?? '') : '';
  const words = args.slice(option === '' ? 0 : 1);
  const line = words.flatMap(({ chars }, i) => (i > 0 ? untraced(' ').concat(chars) : chars));
  // dash takes -e for text and always replaces escapes; bash and BusyBox do the opposite.
  const isAgreed =
    context.dialect === 'bash'
      ? !option.includes('E')
      : /^(?:-n)?$/.test(option) && !textOf(line).includes('\\');
  const printed = isAgreed && !isOption(words[0]) && (option.includes('e') ? unescaped(line) : line);
  if (!printed) return printing(call, unknownText(line), true);
  const end: Char = { char: '\n', spans: [], printedBy: span && { span, isCommand: true } };
  return printing(call, option.includes('n') ? printed : printed.concat(end), true);
};

export const printf: Handler = (call) => {
  const [format, ...values] = call.args;
  // bash's -v assigns, and so does %n.
  if (!format || !isKnown(format) || /^-|%[^sd%]/.test(format.value.replaceAll('%%', '')))
    throw unlistedSyntax('printf', call.span);
  const printed = values.some(({ chars }) => isOpenEnded(chars))
    ? undefined
    : formatted(format, values, call);
  return printing(call, printed ?? unknownText(format.chars), true);
};

/** Knows `%s`, `%%`, and `%d` for a plain number. The format is used again as long as there are values. */
function formatted(format: Word, values: readonly Word[], { run, span }: Call): Traced | undefined {
  const chars = unescaped(format.chars);
  if (!chars) return undefined;
  if (textOf(chars) === '%s\n' && values.length > 0)
    return values.flatMap(({ chars: own, outer }) =>
      own.concat({ char: '\n', spans: [], printedBy: outer && { span: outer, isCommand: false } }),
    );
  const parts: Traced[] = [];
  let next = 0;
  do {
    run.budget.spend(chars.length);
    for (let at = 0; at < chars.length; at++) {
      const kind = chars[at]?.char === '%' ? chars[++at]?.char : '%';
      const value = kind === '%' ? chars.slice(at, at + 1) : (values[next++]?.chars ?? []);
      if (kind !== '%' && kind !== 's' && !(kind === 'd' && /^(?:0|[1-9]\d{0,8})$/.test(textOf(value))))
        throw unlistedSyntax('printf', span);
      parts.push(value);
    }
  } while (next > 0 && next < values.length);
  return parts.flat();
}

const REFERENCE = /\$(?:([a-z_]\w*)|\{([a-z_]\w*)\})/gi;

/** GNU's envsubst, which sees only exported variables. Its argument names those to replace. */
export const envsubst: Handler = (call) => {
  const { args, state, context, run, span } = call;
  const [only] = args;
  if (args.length > 1 || (only && (!isKnown(only) || only.value.startsWith('-'))))
    throw unlistedSyntax('envsubst', span);
  if (run.container.kindOf('/usr/bin/envsubst') === 'absent') throw wouldFail(span);
  const names =
    only && new Set([...only.value.matchAll(REFERENCE)].map(([, bare, braced]) => bare ?? braced));
  const exportedValue = (name: string): Traced => {
    const isHidden = state.variables.get(name)?.isExported === false;
    return (!isHidden && run.variable(state, name)) || [];
  };
  const replaced = (line: Line): Content => {
    run.budget.spend(1);
    if (!line.text.includes('$')) return [line];
    const chars = withoutEmptyMarks(line.chars);
    if (hasUnknown(chars)) return [Line.of(unknownText(chars))];
    const parts: Traced[] = [];
    let done = 0;
    for (const { 0: whole, 1: bare, 2: braced = '', index } of line.text.matchAll(REFERENCE)) {
      const name = bare ?? braced;
      if (names && !names.has(name)) continue;
      const value = exportedValue(name);
      run.budget.spend(value.length * (value[0]?.spans.length || 1));
      parts.push(
        chars.slice(done, index),
        substituted(value, chars.slice(index, index + whole.length), name),
      );
      done = index + whole.length;
    }
    run.budget.spend(chars.length);
    return contentOf(parts.flat().concat(chars.slice(done)));
  };
  return {
    ok: run.print(state, context.output, (context.input ?? contentOf(unknownText())).flatMap(replaced)),
  };
};
