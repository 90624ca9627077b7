/** `$NAME` and `${NAME:-default}` in Compose's values and env files (compose-spec, "Interpolation"). */

import { text } from '../../core/model/text';
import {
  type SourceSpan,
  type TracedText,
  tracedTextToString,
  traceThroughVariable,
  unescapedChar,
  withoutEmptyValuePlaceholders,
} from '../../core/startup/traced';
import { hasUnknownChars, unknownWordPlaceholder } from '../../core/startup/unknown-text';
import { describeNestingTooDeep, MAX_NESTING_DEPTH, type ProjectReadBudget } from './limits';

export type VariableLookup = (name: string) => TracedText | undefined;

const REFERENCE_START_PATTERN = /\$(?:\$|([a-z_]\w*)|\{(?:([a-z_]\w*)(\}|:?[-+?]))?)/gi;

export interface InterpolationScope {
  readonly lookUpVariable: VariableLookup;
  readonly readBudget: ProjectReadBudget;
  /** Whether a variable that is not set is unknown. Otherwise it is empty, as for Compose. */
  readonly isUnsetUnknown?: boolean | undefined;
}

/** Whether a name, an address or a path has an unknown part, for which a question mark stands. */
export const hasUnknownPart = (value: string | undefined): boolean => value?.includes('?') === true;

/**
 * A variable that is required but not set is no error: the user's shell may define it.
 * @throws UnreadableFileFailure
 */
export function interpolateVariables(source: TracedText, scope: InterpolationScope, depth = 0): TracedText {
  const { lookUpVariable: lookUp, readBudget: budget, isUnsetUnknown } = scope;
  if (!source.some(({ char }) => char === '$')) return source;
  const chars = withoutEmptyValuePlaceholders(source);
  const sourceText = tracedTextToString(chars);
  const parts: TracedText[] = [];
  let closingBraceIndexes: ReadonlyMap<number, number> | undefined;
  let position = 0;
  for (const {
    0: referenceStart,
    1: bareName,
    2: bracedName,
    3: operator = '}',
    index,
  } of sourceText.matchAll(REFERENCE_START_PATTERN)) {
    if (index < position) continue;
    parts.push(chars.slice(position, index));
    position = index + referenceStart.length;
    if (referenceStart === '$$') {
      parts.push([unescapedChar('$', chars.slice(index, position))]);
      continue;
    }
    const span: SourceSpan = chars[index]?.spans[0] ?? { file: '', start: 0, end: 0 };
    const name = bareName ?? bracedName;
    if (operator !== '}') {
      closingBraceIndexes ??= findClosingBraceIndexes(sourceText);
      position = (closingBraceIndexes.get(index + 1) ?? lastBraceInLine(sourceText, position)) + 1;
    }
    if (name === undefined || position === 0)
      return budget.throwUnreadable(text('{0} has an invalid reference to a variable', span.file), span);
    if (depth > MAX_NESTING_DEPTH) budget.throwUnreadable(describeNestingTooDeep(span.file), span);
    budget.spend(position - index, span);
    const value = lookUp(name);
    const isSet = value !== undefined && (!operator.startsWith(':') || value.some(({ char }) => char !== ''));
    const usesAlternative = operator.endsWith('-') ? !isSet : operator.endsWith('+') && isSet;
    const result = usesAlternative
      ? interpolateVariables(chars.slice(index + referenceStart.length, position - 1), scope, depth + 1)
      : (value ?? (isUnsetUnknown && !operator.endsWith('+') ? unknownWordPlaceholder() : []));
    // Each character remembers every definition that it has come through.
    budget.spend(
      result.reduce((size, { spans }) => size + 1 + spans.length, 0),
      span,
    );
    // In `${A:-$B}`, the variable that is missing is B.
    const isThisVariableUnset = value === undefined && !(usesAlternative && hasUnknownChars(result));
    parts.push(
      traceThroughVariable(
        result,
        chars.slice(index, position),
        name,
        isThisVariableUnset ? name : undefined,
      ),
    );
  }
  parts.push(chars.slice(position));
  return parts.flat();
}

/**
 * The position of each closing brace, by that of its opening brace. Compose skips the character after an opening brace,
 * and stops at the end of a line.
 */
function findClosingBraceIndexes(sourceText: string): Map<number, number> {
  const closingBraceIndexes = new Map<number, number>();
  let openIndexes: number[] = [];
  for (const { 0: char, index } of sourceText.matchAll(/\{[^\n]?|[}\n]/g)) {
    if (char === '\n') openIndexes = [];
    else if (char !== '}') openIndexes.push(index);
    else closingBraceIndexes.set(openIndexes.pop() ?? -1, index);
  }
  return closingBraceIndexes;
}

/** Where Compose ends a reference whose braces do not match; -1 if nowhere. */
function lastBraceInLine(sourceText: string, from: number): number {
  const lineEnd = sourceText.indexOf('\n', from);
  const last = sourceText.lastIndexOf('}', lineEnd < 0 ? undefined : lineEnd);
  return last < from ? -1 : last;
}
