/** Turns words as they are written into the arguments that a program gets (POSIX, "Word Expansions"). */
import { contentChars, contentLength } from '../content';
import {
  spanOf,
  substituteVariable,
  type TracedChar,
  type TracedText,
  textOf,
  untraced,
  type Word,
  wordOf,
} from '../traced';
import { unsupportedSyntaxError, wouldFailError } from '../unknown';
import {
  hasUnknownChars,
  isKnownWord,
  isOpenEnded,
  isSingleValue,
  unknownText,
  unknownValue,
} from '../unknown-text';
import { evaluateInChildProcess, type ShellContext, type ShellRun } from './run';
import type { MaybeBoolean, ShellState } from './state';
import type { ParameterExpansion, ScriptWord, WordPart } from './syntax';

/** `bare`: written without quotes. `split`: the result of an expansion without quotes. */
export interface ExpandedPiece {
  readonly chars: TracedText;
  readonly kind: 'quoted' | 'bare' | 'split';
}

/** Expands the words of one command. Expansions can assign and run commands, so its state moves on. */
export class Expander {
  /** Whether the last command substitution succeeds. That is the status of a command that only assigns. */
  lastSubstitutionSucceeds: MaybeBoolean = true;

  constructor(
    public state: ShellState,
    readonly context: ShellContext,
    readonly run: ShellRun,
  ) {}

  /** The arguments for which a word stands. */
  expandFields({ parts, source }: ScriptWord): readonly Word[] {
    const [firstPart] = parts;
    if (
      parts.length === 1 &&
      firstPart?.kind === 'parameter' &&
      firstPart.name === '@' &&
      firstPart.isQuoted
    ) {
      this.run.budget.spend(this.state.args.reduce((sum, { chars }) => sum + chars.length + 1, 0));
      return this.state.args.slice(1);
    }
    const pieces = this.expandPieces(parts);
    if (hasBraces(pieces) || hasTilde(pieces)) return [wordOf(unknownText(source))];
    const fields = splitFields(pieces);
    return fields.map((chars) => wordOf(chars, spanOf(fields.length === 1 ? source : chars)));
  }

  /** A value that is not split, as in an assignment. */
  expandValue(parts: readonly WordPart[]): TracedText {
    const pieces = this.expandPieces(parts);
    return hasTilde(pieces) ? unknownText() : pieces.flatMap(({ chars }) => chars);
  }

  expandPieces(parts: readonly WordPart[]): ExpandedPiece[] {
    return parts.flatMap((part): ExpandedPiece[] => {
      const pieces = this.#expandPart(part);
      for (const { chars } of pieces) this.run.budget.spend(1 + chars.length * (chars[0]?.spans.length || 1));
      return pieces;
    });
  }

  #expandPart(part: WordPart): ExpandedPiece[] {
    if (part.kind === 'text') return [{ chars: part.chars, kind: part.isQuoted ? 'quoted' : 'bare' }];
    if (part.kind === 'parameter') return this.#expandParameter(part);
    const chars = part.kind === 'output' ? this.#expandCommandSubstitution(part) : unknownValue(part.source);
    return [{ chars, kind: part.isQuoted ? 'quoted' : 'split' }];
  }

  #expandParameter(part: ParameterExpansion): ExpandedPiece[] {
    const { name, operator, operand, source, isQuoted } = part;
    const kind = isQuoted ? 'quoted' : 'split';
    const span = spanOf(source);
    const toPieces = (chars: TracedText): ExpandedPiece[] => [
      { chars: substituteVariable(chars, source, name), kind },
    ];
    const value = this.#lookUp(part);
    if (operator === '' || /[#%]/.test(operator)) {
      if (!value && this.state.mayHaveNounset) throw wouldFailError(span);
      if (operator === '') return toPieces(value ?? []);
      this.#expandOperandWithoutEffects(part);
      return toPieces(isSingleValue(value ?? []) ? unknownValue() : unknownText());
    }
    if (value && hasUnknownChars(value) && textOf(value.filter(({ isUnknown }) => !isUnknown)) === '') {
      if (operator.endsWith('?')) return toPieces(value);
      // The value may be empty, so the operand may or may not be used.
      const operandValue = this.#expandOperandWithoutEffects(part);
      const chars =
        isSingleValue(value) && isSingleValue(operandValue) && !operator.endsWith('+')
          ? unknownValue()
          : unknownText();
      if (operator.endsWith('='))
        this.state = this.run.withVariable(this.state, name, { value: chars }, span);
      return toPieces(chars);
    }
    const isSet = value !== undefined && !(operator.startsWith(':') && textOf(value) === '');
    if (operator.endsWith('+')) return isSet ? this.#expandOperand(operand, kind) : toPieces([]);
    if (isSet) return toPieces(value);
    if (operator.endsWith('?') || (operator.endsWith('=') && /^\d/.test(name))) throw wouldFailError(span);
    if (operator.endsWith('-'))
      return this.#expandOperand(operand, kind).map((piece) => ({
        ...piece,
        chars: substituteVariable(piece.chars, source, name),
      }));
    const chars = this.expandValue(operand);
    this.state = this.run.withVariable(this.state, name, { value: chars }, span);
    return toPieces(chars);
  }

  #expandOperand(parts: readonly WordPart[], kind: 'quoted' | 'split'): ExpandedPiece[] {
    const pieces = this.expandPieces(parts).map(
      (one): ExpandedPiece => (one.kind === 'bare' ? { ...one, kind } : one),
    );
    return pieces.length > 0 ? pieces : [{ chars: [], kind }];
  }

  /** The value of an operand that may or may not be expanded. */
  #expandOperandWithoutEffects({ operand, source }: ParameterExpansion): TracedText {
    const { variables, files } = this.state;
    const value = this.expandValue(operand);
    if (this.state.variables !== variables || this.state.files !== files)
      throw unsupportedSyntaxError('${', spanOf(source));
    return value;
  }

  #lookUp({ name, isQuoted }: ParameterExpansion): TracedText | undefined {
    const { args } = this.state;
    if (/^\d/.test(name)) {
      // An unknown argument may be none or several, which moves those after it.
      const before = args.slice(1, Number(name) + 1);
      const mayBeShifted = before.some(
        (one, i) => isOpenEnded(one.chars) || (!isKnownWord(one) && i + 1 < Number(name)),
      );
      return mayBeShifted ? unknownText() : args[Number(name)]?.chars;
    }
    if (name === '@' && isQuoted) return unknownText();
    if (name === '@' || name === '*')
      return args.slice(1).flatMap(({ chars }, i) => (i > 0 ? untraced(' ').concat(chars) : chars));
    if (name === '#' && args.every(isKnownWord)) return untraced(String(args.length - 1));
    return /^\w/.test(name) ? this.run.readVariable(this.state, name) : unknownValue();
  }

  #expandCommandSubstitution({ body, source }: WordPart & { kind: 'output' }): TracedText {
    const { run } = this;
    const before = this.state;
    const accessCount = run.fileAccesses.length;
    const pipe = run.openPipe(before, 'value');
    // bash turns `set -e` off in here, and the others do not.
    const start: ShellState = {
      ...pipe.state,
      exitsOnError: before.exitsOnError === false ? false : undefined,
    };
    const context: ShellContext = {
      ...this.context,
      input: undefined,
      output: pipe.name,
      isCondition: false,
      isLast: false,
      isInPipeline: true,
    };
    const outcome = evaluateInChildProcess(body, start, context, run, pipe.state);
    const after = run.merge.okOrFailed(outcome);
    if (!after) throw wouldFailError(spanOf(source));
    this.lastSubstitutionSucceeds = outcome.ok && outcome.failed ? undefined : outcome.ok !== undefined;
    const hasWritten = run.fileAccesses.slice(accessCount).some(({ isWrite }) => isWrite);
    run.budget.spend(run.fileAccesses.length - accessCount);
    if (hasWritten) this.state = run.withFile(after, pipe.name, undefined);
    const printed = after.files.get(pipe.name);
    if (printed?.kind !== 'text') return unknownText(source);
    run.budget.spend(contentLength(printed.content));
    const chars = contentChars(printed.content);
    const end = chars.findLastIndex(({ char }) => char !== '\n' && char !== '') + 1;
    const span = spanOf(source);
    return chars.slice(0, end).map((one) => ({ ...one, spans: span ? [span, ...one.spans] : one.spans }));
  }
}

/** The text that is written without quotes, with a mark for everything else. */
const bareText = (pieces: readonly ExpandedPiece[]): string =>
  pieces.map(({ chars, kind }) => (kind === 'bare' ? textOf(chars) : '"')).join('');

/** bash expands `{a,b}` and `{1..3}`, even as `sh`. */
function hasBraces(pieces: readonly ExpandedPiece[]): boolean {
  const bare = bareText(pieces);
  return bare.includes('{') && bare.includes('}') && /,|\.\./.test(bare);
}

const hasTilde = (pieces: readonly ExpandedPiece[]): boolean => /(?:^|[=:])~/.test(bareText(pieces));

/** Splits at blanks. A pattern for file names is unknown, since it depends on the files that there are. */
export function splitFields(pieces: readonly ExpandedPiece[]): TracedText[] {
  const fields: TracedText[] = [];
  let chars: TracedChar[] | undefined;
  let isPattern = false;
  let hasBracket = false;
  const finish = (): void => {
    if (chars) fields.push(isPattern ? unknownText(chars) : chars);
    chars = undefined;
    isPattern = false;
    hasBracket = false;
  };
  for (const { chars: pieceChars, kind } of pieces) {
    if (kind === 'quoted') chars ??= [];
    for (const tracedChar of pieceChars) {
      const char = kind === 'quoted' || tracedChar.isUnknown ? 'x' : tracedChar.char;
      if (kind === 'split' && (char === ' ' || char === '\t' || char === '\n')) finish();
      else if (char !== '') {
        isPattern ||= char === '*' || char === '?' || (char === ']' && hasBracket);
        hasBracket ||= char === '[';
        chars ??= [];
        chars.push(tracedChar);
      }
    }
  }
  finish();
  return fields;
}
