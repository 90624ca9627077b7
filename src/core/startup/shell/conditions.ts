/** `test` and patterns. They change nothing, so that any form that is not listed merely has an unknown result. */
import { type TracedText, type TracedWord, toTracedWord, tracedTextToString } from '../traced';
import { unsupportedSyntaxError } from '../unknown';
import { hasUnknownChars, isFullyKnownWord } from '../unknown-text';
import type { ExpandedPiece, WordExpander } from './expand';
import type { ShellCommandCall, ShellCommandHandler } from './shell-simulation';
import { type MaybeBoolean, outcomeOfStatus, type ShellCommandOutcome } from './state';
import type { SimpleCommand } from './syntax';

const not = (result: MaybeBoolean): MaybeBoolean => (result === undefined ? undefined : !result);

/** Whether a value matches a shell pattern. Supports plain text with a `*` at either end. */
export function matchesShellPattern(value: TracedText, pattern: readonly ExpandedPiece[]): MaybeBoolean {
  const atoms = pattern.flatMap(({ chars, kind }) =>
    chars.flatMap(({ char }) =>
      char === '' ? [] : { char, isSpecial: kind !== 'quoted' && '*?[\\~'.includes(char) },
    ),
  );
  if (pattern.some(({ chars }) => hasUnknownChars(chars))) return undefined;
  const isStar = (index: number) => atoms.at(index)?.isSpecial === true && atoms.at(index)?.char === '*';
  if (atoms.length === 1 && isStar(0)) return true;
  const inner = atoms.slice(isStar(0) ? 1 : 0, isStar(-1) ? -1 : undefined);
  if (hasUnknownChars(value) || inner.some(({ isSpecial }) => isSpecial)) return undefined;
  const valueText = tracedTextToString(value);
  const literal = inner.map(({ char }) => char).join('');
  if (isStar(0)) return isStar(-1) ? valueText.includes(literal) : valueText.endsWith(literal);
  return isStar(-1) ? valueText.startsWith(literal) : valueText === literal;
}

export const testBuiltin: ShellCommandHandler = (call) => {
  const { name, args, state } = call;
  if (name === '[' && args.at(-1)?.value !== ']')
    return outcomeOfStatus(state, args.every(isFullyKnownWord) ? false : undefined);
  return outcomeOfStatus(state, evaluateCondition(name === '[' ? args.slice(0, -1) : args, call));
};

/** bash's `[[ … ]]` with a single condition. Its words are not split, and the right side of `==` is a pattern. */
export function evaluateDoubleBrackets(
  { words, span }: SimpleCommand,
  expander: WordExpander,
): ShellCommandOutcome {
  if (words.at(-1)?.literalText !== ']]') throw unsupportedSyntaxError('[[', span);
  const isNegated = words[1]?.literalText === '!';
  const inner = words.slice(isNegated ? 2 : 1, -1);
  const pieces = inner.map(({ parts }) => expander.expandPieces(parts));
  const values = pieces.map((one) => toTracedWord(one.flatMap(({ chars }) => chars)));
  const operator = inner.at(-2)?.literalText ?? '';
  const { state, context, simulation } = expander;
  let result: MaybeBoolean;
  if (inner.some(({ source }) => source[0]?.char === '~')) result = undefined;
  else if (inner.length === 3 && /^(?:==?|!=)$/.test(operator)) {
    const isSame = matchesShellPattern(values[0]?.chars ?? [], pieces[2] ?? []);
    result = operator === '!=' ? not(isSame) : isSame;
  } else if (inner.length === 1 || (inner.length <= 3 && /^-[a-z]+$/.test(operator)))
    result = evaluateCondition(values, { name: '[[', args: values, state, context, span, simulation });
  else if (operator !== '=~') throw unsupportedSyntaxError('[[', span);
  return outcomeOfStatus(state, isNegated ? not(result) : result);
}

const COMPARISONS = new Map<string, (a: number, b: number) => boolean>([
  ['-eq', (a, b) => a === b],
  ['-ne', (a, b) => a !== b],
  ['-lt', (a, b) => a < b],
  ['-le', (a, b) => a <= b],
  ['-gt', (a, b) => a > b],
  ['-ge', (a, b) => a >= b],
]);

function evaluateCondition(words: readonly TracedWord[], call: ShellCommandCall): MaybeBoolean {
  const [first = '', second = '', third = ''] = words.map(({ value }) => value);
  if (words.length > 4 || !words.every(isFullyKnownWord)) return undefined;
  if (words.length <= 1) return first !== '';
  if (
    words.length === 3 &&
    (second === '=' || second === '!=' || (second === '==' && call.context.dialect === 'bash'))
  )
    return (first === third) !== (second === '!=');
  if (first === '!') return second === '!' ? undefined : not(evaluateCondition(words.slice(1), call));
  if (words.length === 3) {
    const areNumbers = [first, third].every((one) => /^(?:0|[1-9]\d{0,8})$/.test(one));
    return areNumbers ? COMPARISONS.get(second)?.(Number(first), Number(third)) : undefined;
  }
  const [, operand] = words;
  if (words.length > 2 || !operand) return undefined;
  if (first === '-n' || first === '-z') return (second === '') === (first === '-z');
  return /^-[defrswx]$/.test(first) ? evaluateFileCondition(first, operand, call) : undefined;
}

function evaluateFileCondition(
  operator: string,
  word: TracedWord,
  { state, simulation }: ShellCommandCall,
): MaybeBoolean {
  if (word.value === '') return false;
  if (state.workingDir === undefined || word.value.endsWith('/') || word.value.startsWith('/dev/'))
    return undefined;
  const path = simulation.resolvePath(state, word);
  const kind = simulation.entryKindAt(state, path);
  const mayBeFolder = operator !== '-f' && operator !== '-s' && kind !== 'text';
  const file = mayBeFolder ? { kind } : simulation.fileState(state, path);
  if (file.kind === 'unseen') return undefined;
  if (file.kind === 'absent') return false;
  if (operator === '-e') return true;
  if (operator === '-d' || operator === '-f') return (file.kind === 'folder') === (operator === '-d');
  if (operator !== '-s' || file.kind !== 'text' || !file.content.every((line) => line.isFullyKnown))
    return undefined;
  return file.content.some((line) => line.text !== '');
}
