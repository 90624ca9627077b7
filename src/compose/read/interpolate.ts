/** `$NAME` and `${NAME:-default}` in Compose's values and env files (compose-spec, "Interpolation"). */

import { text } from '../../core/model/text';
import {
  type Span,
  standingFor,
  substituted,
  type Traced,
  textOf,
  withoutEmptyMarks,
} from '../../core/startup/traced';
import { hasUnknown, unknownValue } from '../../core/startup/unknown-text';
import { type Budget, MAX_DEPTH, tooDeep } from './limits';

export type Lookup = (name: string) => Traced | undefined;

const START = /\$(?:\$|([a-z_]\w*)|\{(?:([a-z_]\w*)(\}|:?[-+?]))?)/gi;

export interface Interpolation {
  readonly variables: Lookup;
  readonly budget: Budget;
  /** Whether a variable that is not set is unknown. Otherwise it is empty, as for Compose. */
  readonly isUnsetUnknown?: boolean | undefined;
}

/** Whether a name, an address or a path has an unknown part, for which a question mark stands. */
export const hasGap = (value: string | undefined): boolean => value?.includes('?') === true;

/**
 * A variable that is required but not set is no error: the user's shell may define it.
 * @throws UnreadableFile
 */
export function interpolate(source: Traced, scope: Interpolation, depth = 0): Traced {
  const { variables: lookUp, budget, isUnsetUnknown } = scope;
  if (!source.some(({ char }) => char === '$')) return source;
  const chars = withoutEmptyMarks(source);
  const written = textOf(chars);
  const parts: Traced[] = [];
  let closers: ReadonlyMap<number, number> | undefined;
  let done = 0;
  for (const { 0: start, 1: bare, 2: braced, 3: operator = '}', index } of written.matchAll(START)) {
    if (index < done) continue;
    parts.push(chars.slice(done, index));
    done = index + start.length;
    if (start === '$$') {
      parts.push([standingFor('$', chars.slice(index, done))]);
      continue;
    }
    const at: Span = chars[index]?.spans[0] ?? { file: '', start: 0, end: 0 };
    const name = bare ?? braced;
    if (operator !== '}') {
      closers ??= closingBraces(written);
      done = (closers.get(index + 1) ?? lastBraceInLine(written, done)) + 1;
    }
    if (name === undefined || done === 0)
      return budget.refuse(text('{0} has an invalid reference to a variable', at.file), at);
    if (depth > MAX_DEPTH) budget.refuse(tooDeep(at.file), at);
    budget.spend(done - index, at);
    const value = lookUp(name);
    const isSet = value !== undefined && (!operator.startsWith(':') || value.some(({ char }) => char !== ''));
    const takesOther = operator.endsWith('-') ? !isSet : operator.endsWith('+') && isSet;
    const result = takesOther
      ? interpolate(chars.slice(index + start.length, done - 1), scope, depth + 1)
      : (value ?? (isUnsetUnknown && !operator.endsWith('+') ? unknownValue() : []));
    // Each character remembers every definition that it has come through.
    budget.spend(
      result.reduce((size, { spans }) => size + 1 + spans.length, 0),
      at,
    );
    // In `${A:-$B}`, the variable that is missing is B.
    const isOwn = value === undefined && !(takesOther && hasUnknown(result));
    parts.push(substituted(result, chars.slice(index, done), name, isOwn ? name : undefined));
  }
  parts.push(chars.slice(done));
  return parts.flat();
}

/** By the position of each opening brace. Compose skips the character after one, and stops at the end of a line. */
function closingBraces(written: string): Map<number, number> {
  const closers = new Map<number, number>();
  let open: number[] = [];
  for (const { 0: char, index } of written.matchAll(/\{[^\n]?|[}\n]/g)) {
    if (char === '\n') open = [];
    else if (char !== '}') open.push(index);
    else closers.set(open.pop() ?? -1, index);
  }
  return closers;
}

/** Where Compose ends a reference whose braces do not match; -1 if nowhere. */
function lastBraceInLine(written: string, from: number): number {
  const lineEnd = written.indexOf('\n', from);
  const last = written.lastIndexOf('}', lineEnd < 0 ? undefined : lineEnd);
  return last < from ? -1 : last;
}
