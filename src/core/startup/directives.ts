/** A server's settings, as it reads them from its file and its arguments. */
import { usualName } from '../model/config/directives';
import { pieceText, splitWords } from '../model/quoting';
import { text } from '../model/text';
import type { Content, Line } from './content';
import {
  emptyAfter,
  plainWord,
  spanOf,
  standingFor,
  type Traced,
  textOf,
  type Word,
  withoutEmptyMarks,
  wordOf,
} from './traced';
import { type Budget, Unknown } from './unknown';
import { hasUnknown, isKnown, isOpenEnded } from './unknown-text';

export type Origin =
  /** A line of a file, which a script may have printed. */
  | { readonly kind: 'line'; readonly chars: Traced }
  /** Words among the server's arguments, or among those in a variable for further ones. */
  | { readonly kind: 'argument'; readonly among: readonly Word[]; readonly from: number; readonly to: number }
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'image' };

export interface Directive {
  /** Its name, and its values. */
  readonly words: readonly Word[];
  readonly origin: Origin;
}

const unknownPart = (chars: Traced): Unknown =>
  new Unknown(
    text('a part of the configuration is known only when the script runs'),
    chars.find(({ isUnknown }) => isUnknown)?.spans[0],
  );

const rejected = (chars: Traced): Unknown =>
  new Unknown(
    text('the server would reject a line or an argument, or its versions read it differently'),
    spanOf(chars),
  );

/** Splits a line as the server does, keeping where each character is written. @throws Unknown where the server gives up */
export function configWordsIn(source: Traced): Word[] {
  const line = withoutEmptyMarks(source);
  return Array.from(splitWords(textOf(line)), ({ start, end, pieces, isMalformed }) => {
    if (isMalformed) throw rejected(line);
    const chars = pieces.flatMap((piece) => {
      const written = line.slice(piece.start, piece.end);
      if (piece.value.length === written.length) return written;
      const escaped = standingFor('', written);
      return pieceText(piece)
        .split('')
        .map((char) => ({ ...escaped, char }));
    });
    const endsInEmptyQuotes = pieces.at(-1)?.end === end - 2;
    return wordOf(
      endsInEmptyQuotes ? [...chars, emptyAfter(line[end - 2])] : chars,
      spanOf(line.slice(start, end)),
    );
  });
}

/** How many values a directive can have if one of them is unknown. Any further one may be another option. */
const MOST_VALUES = new Map([
  ['replicaof', 2],
  ['sentinel', 5],
]);

/** @throws Unknown */
function directiveOf(words: readonly Word[], origin: Origin): Directive {
  const chars = words.flatMap((word) => word.chars);
  const [name, setting] = words;
  if (hasUnknown(chars)) {
    const known = usualName(name?.value ?? '');
    const isNamed =
      name && isKnown(name) && known !== 'include' && (known !== 'sentinel' || (setting && isKnown(setting)));
    if (!isNamed || isOpenEnded(chars) || words.length - 1 > (MOST_VALUES.get(known) ?? 1))
      throw unknownPart(chars);
  }
  if (origin.kind === 'line' && name?.value.includes('=')) throw withoutValue(name, true);
  if (!/^[\w.-]+$/.test(name?.value ?? '') || textOf(chars).includes('\0')) throw rejected(chars);
  return { words, origin };
}

const directivesByLine = new WeakMap<Line, Directive>();

/** The directives of a file, without those that it includes. @throws Unknown */
export function directivesOfFile(content: Content, budget: Budget): Directive[] {
  if (content[0]?.text.startsWith('\uFEFF'))
    throw new Unknown(
      text('its configuration file begins with a byte order mark'),
      content[0].chars[0]?.spans[0],
      { kind: 'byteOrderMark' },
    );
  return content.flatMap((line) => {
    const isComment = /^[ \t\r]*(?:#|\n|$)/.test(line.text);
    budget.spend(isComment ? 1 : line.text.length);
    if (isComment && !line.isKnown && isOpenEnded(line.chars)) throw unknownPart(line.chars);
    if (isComment) return [];
    const directive =
      directivesByLine.get(line) ??
      directiveOf(configWordsIn(line.chars), { kind: 'line', chars: withoutEmptyMarks(line.chars) });
    directivesByLine.set(line, directive);
    return directive;
  });
}

/** Since Redis 7, these may be given as one argument with spaces. */
const SEVERAL_VALUES = /^(?:replicaof|slaveof|bind|client-output-buffer-limit)$/i;

/** With these, the server does something else than start. */
const OTHER_TASKS = /^--(?:version|help|test-memory|check-system)$/;

/**
 * The directives among a server's arguments, from `start` on (`main` in its server.c).
 * @throws Unknown
 */
export function directivesOfArguments(among: readonly Word[], start: number): Directive[] {
  const starts = among.flatMap(({ value }, i) => (i >= start && value.startsWith('--') ? i : []));
  const stray = among[start];
  if (stray && starts[0] !== start) throw isKnown(stray) ? rejected(stray.chars) : unknownPart(stray.chars);
  return starts.flatMap((from, i): Directive[] => {
    const to = starts[i + 1] ?? among.length;
    const [option = plainWord(''), ...values] = among.slice(from, to);
    const [name = plainWord(''), ...joined] = configWordsIn(withoutEmptyMarks(option.chars).slice(2));
    const origin: Origin = { kind: 'argument', among, from, to };
    const readsInput = to === among.length && values.at(-1)?.value === '-';
    if (readsInput || OTHER_TASKS.test(option.value) || option.value.includes('\n'))
      throw rejected(option.chars);
    if (joined.length + values.length === 0) {
      if (name.value === 'sentinel') return [];
      if (name.value.toLowerCase() === 'save') return [{ words: [name, plainWord('')], origin }];
      // Redis 7 takes the next option for the value. Otherwise the server exits.
      throw withoutValue(option, to === among.length);
    }
    const [only] =
      joined.length === 0 && values.length === 1 && SEVERAL_VALUES.test(name.value) ? values : [];
    const rest = only?.value.includes(' ') ? configWordsIn(only.chars) : values;
    return [directiveOf([name, ...joined, ...rest], origin)];
  });
}

const withoutValue = ({ value: option, outer }: Word, isLast: boolean): Unknown =>
  new Unknown(text('an option of the server has no value'), outer, { kind: 'noValue', option, isLast });
