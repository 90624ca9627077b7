/** `test` and patterns. They change nothing, so that any form that is not listed merely has an unknown result. */
import { type Traced, textOf, type Word, wordOf } from '../traced';
import { unlistedSyntax } from '../unknown';
import { hasUnknown, isKnown } from '../unknown-text';
import type { Expander, Piece } from './expand';
import type { Call, Handler } from './run';
import { type Known, type Outcome, outcomeOf } from './state';
import type { Simple } from './syntax';

const not = (known: Known): Known => (known === undefined ? undefined : !known);

/** Knows plain text with a `*` at either end. */
export function matches(value: Traced, pattern: readonly Piece[]): Known {
  const atoms = pattern.flatMap(({ chars, kind }) =>
    chars.flatMap(({ char }) =>
      char === '' ? [] : { char, isSpecial: kind !== 'quoted' && '*?[\\~'.includes(char) },
    ),
  );
  if (pattern.some(({ chars }) => hasUnknown(chars))) return undefined;
  const isStar = (at: number) => atoms.at(at)?.isSpecial === true && atoms.at(at)?.char === '*';
  if (atoms.length === 1 && isStar(0)) return true;
  const inner = atoms.slice(isStar(0) ? 1 : 0, isStar(-1) ? -1 : undefined);
  if (hasUnknown(value) || inner.some(({ isSpecial }) => isSpecial)) return undefined;
  const whole = textOf(value);
  const wanted = inner.map(({ char }) => char).join('');
  if (isStar(0)) return isStar(-1) ? whole.includes(wanted) : whole.endsWith(wanted);
  return isStar(-1) ? whole.startsWith(wanted) : whole === wanted;
}

export const test: Handler = (call) => {
  const { name, args, state } = call;
  if (name === '[' && args.at(-1)?.value !== ']')
    return outcomeOf(state, args.every(isKnown) ? false : undefined);
  return outcomeOf(state, condition(name === '[' ? args.slice(0, -1) : args, call));
};

/** bash's `[[ … ]]` with a single condition. Its words are not split, and the right side of `==` is a pattern. */
export function doubleBrackets({ words, span }: Simple, expander: Expander): Outcome {
  if (words.at(-1)?.plain !== ']]') throw unlistedSyntax('[[', span);
  const isNegated = words[1]?.plain === '!';
  const inner = words.slice(isNegated ? 2 : 1, -1);
  const pieces = inner.map(({ parts }) => expander.pieces(parts));
  const values = pieces.map((one) => wordOf(one.flatMap(({ chars }) => chars)));
  const operator = inner.at(-2)?.plain ?? '';
  const { state, context, run } = expander;
  let result: Known;
  if (inner.some(({ source }) => source[0]?.char === '~')) result = undefined;
  else if (inner.length === 3 && /^(?:==?|!=)$/.test(operator)) {
    const isSame = matches(values[0]?.chars ?? [], pieces[2] ?? []);
    result = operator === '!=' ? not(isSame) : isSame;
  } else if (inner.length === 1 || (inner.length <= 3 && /^-[a-z]+$/.test(operator)))
    result = condition(values, { name: '[[', args: values, state, context, span, run });
  else if (operator !== '=~') throw unlistedSyntax('[[', span);
  return outcomeOf(state, isNegated ? not(result) : result);
}

const COMPARISONS = new Map<string, (a: number, b: number) => boolean>([
  ['-eq', (a, b) => a === b],
  ['-ne', (a, b) => a !== b],
  ['-lt', (a, b) => a < b],
  ['-le', (a, b) => a <= b],
  ['-gt', (a, b) => a > b],
  ['-ge', (a, b) => a >= b],
]);

function condition(words: readonly Word[], call: Call): Known {
  const [first = '', second = '', third = ''] = words.map(({ value }) => value);
  if (words.length > 4 || !words.every(isKnown)) return undefined;
  if (words.length <= 1) return first !== '';
  if (
    words.length === 3 &&
    (second === '=' || second === '!=' || (second === '==' && call.context.dialect === 'bash'))
  )
    return (first === third) !== (second === '!=');
  if (first === '!') return second === '!' ? undefined : not(condition(words.slice(1), call));
  if (words.length === 3) {
    const areNumbers = [first, third].every((one) => /^(?:0|[1-9]\d{0,8})$/.test(one));
    return areNumbers ? COMPARISONS.get(second)?.(Number(first), Number(third)) : undefined;
  }
  const [, operand] = words;
  if (words.length > 2 || !operand) return undefined;
  if (first === '-n' || first === '-z') return (second === '') === (first === '-z');
  return /^-[defrswx]$/.test(first) ? fileCondition(first, operand, call) : undefined;
}

function fileCondition(operator: string, word: Word, { state, run }: Call): Known {
  if (word.value === '') return false;
  if (state.folder === undefined || word.value.endsWith('/') || word.value.startsWith('/dev/'))
    return undefined;
  const path = run.path(state, word);
  const kind = run.kindOf(state, path);
  const mayBeFolder = operator !== '-f' && operator !== '-s' && kind !== 'text';
  const file = mayBeFolder ? { kind } : run.file(state, path);
  if (file.kind === 'unseen') return undefined;
  if (file.kind === 'absent') return false;
  if (operator === '-e') return true;
  if (operator === '-d' || operator === '-f') return (file.kind === 'folder') === (operator === '-d');
  if (operator !== '-s' || file.kind !== 'text' || !file.content.every((line) => line.isKnown))
    return undefined;
  return file.content.some((line) => line.text !== '');
}
