/** Turns words as they are written into the arguments that a program gets (POSIX, "Word Expansions"). */
import { contentChars, contentLength } from '../content';
import {
  sourceSpanOf,
  type TracedChar,
  type TracedText,
  type TracedWord,
  toTracedWord,
  toUntracedText,
  tracedTextToString,
  traceThroughVariable,
} from '../traced';
import { commandWouldFailError, unsupportedSyntaxError } from '../unknown';
import {
  hasUnknownChars,
  isFullyKnownWord,
  isSingleValue,
  mayBeSeveralValues,
  unknownTextPlaceholder,
  unknownWordPlaceholder,
} from '../unknown-text';
import { evaluateInChildProcess, type ShellContext, type ShellSimulation } from './shell-simulation';
import type { MaybeBoolean, ShellState } from './state';
import type { ParameterExpansion, ScriptWord, WordPart } from './syntax';

/** `bare`: written without quotes. `split`: the result of an expansion without quotes. */
export interface ExpandedPiece {
  readonly chars: TracedText;
  readonly kind: 'quoted' | 'bare' | 'split';
}

/** Expands the words of one command. Expansions can assign and run commands, so its state moves on. */
export class WordExpander {
  /** Whether the last command substitution succeeds. That is the status of a command that only assigns. */
  lastSubstitutionSucceeds: MaybeBoolean = true;

  constructor(
    public state: ShellState,
    readonly context: ShellContext,
    readonly simulation: ShellSimulation,
  ) {}

  /** The arguments for which a word stands. */
  expandFields({ parts, source }: ScriptWord): readonly TracedWord[] {
    const [firstPart] = parts;
    if (
      parts.length === 1 &&
      firstPart?.kind === 'parameter' &&
      firstPart.name === '@' &&
      firstPart.isQuoted
    ) {
      this.simulation.budget.spend(this.state.args.reduce((sum, { chars }) => sum + chars.length + 1, 0));
      return this.state.args.slice(1);
    }
    const pieces = this.expandPieces(parts);
    if (hasBraceExpansion(pieces) || hasTildeExpansion(pieces))
      return [toTracedWord(unknownTextPlaceholder(source))];
    const fields = splitFields(pieces);
    return fields.map((chars) => toTracedWord(chars, sourceSpanOf(fields.length === 1 ? source : chars)));
  }

  /** A value that is not split, as in an assignment. */
  expandValue(parts: readonly WordPart[]): TracedText {
    const pieces = this.expandPieces(parts);
    return hasTildeExpansion(pieces) ? unknownTextPlaceholder() : pieces.flatMap(({ chars }) => chars);
  }

  expandPieces(parts: readonly WordPart[]): ExpandedPiece[] {
    return parts.flatMap((part): ExpandedPiece[] => {
      const pieces = this.#expandPart(part);
      for (const { chars } of pieces)
        this.simulation.budget.spend(1 + chars.length * (chars[0]?.spans.length || 1));
      return pieces;
    });
  }

  #expandPart(part: WordPart): ExpandedPiece[] {
    if (part.kind === 'text') return [{ chars: part.chars, kind: part.isQuoted ? 'quoted' : 'bare' }];
    if (part.kind === 'parameter') return this.#expandParameter(part);
    const chars =
      part.kind === 'output' ? this.#expandCommandSubstitution(part) : unknownWordPlaceholder(part.source);
    return [{ chars, kind: part.isQuoted ? 'quoted' : 'split' }];
  }

  #expandParameter(part: ParameterExpansion): ExpandedPiece[] {
    const { name, operator, operand, source, isQuoted } = part;
    const kind = isQuoted ? 'quoted' : 'split';
    const span = sourceSpanOf(source);
    const toPieces = (chars: TracedText): ExpandedPiece[] => [
      { chars: traceThroughVariable(chars, source, name), kind },
    ];
    const value = this.#lookUpParameter(part);
    if (operator === '' || /[#%]/.test(operator)) {
      if (!value && this.state.mayHaveNounset) throw commandWouldFailError(span);
      if (operator === '') return toPieces(value ?? []);
      this.#expandOperandWithoutEffects(part);
      return toPieces(isSingleValue(value ?? []) ? unknownWordPlaceholder() : unknownTextPlaceholder());
    }
    if (
      value &&
      hasUnknownChars(value) &&
      tracedTextToString(value.filter(({ isUnknown }) => !isUnknown)) === ''
    ) {
      if (operator.endsWith('?')) return toPieces(value);
      // The value may be empty, so the operand may or may not be used.
      const operandValue = this.#expandOperandWithoutEffects(part);
      const chars =
        isSingleValue(value) && isSingleValue(operandValue) && !operator.endsWith('+')
          ? unknownWordPlaceholder()
          : unknownTextPlaceholder();
      if (operator.endsWith('='))
        this.state = this.simulation.withVariable(this.state, name, { value: chars }, span);
      return toPieces(chars);
    }
    const isSet = value !== undefined && !(operator.startsWith(':') && tracedTextToString(value) === '');
    if (operator.endsWith('+')) return isSet ? this.#expandOperand(operand, kind) : toPieces([]);
    if (isSet) return toPieces(value);
    if (operator.endsWith('?') || (operator.endsWith('=') && /^\d/.test(name)))
      throw commandWouldFailError(span);
    if (operator.endsWith('-'))
      return this.#expandOperand(operand, kind).map((piece) => ({
        ...piece,
        chars: traceThroughVariable(piece.chars, source, name),
      }));
    const chars = this.expandValue(operand);
    this.state = this.simulation.withVariable(this.state, name, { value: chars }, span);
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
    const { variables, changedFiles: files } = this.state;
    const value = this.expandValue(operand);
    if (this.state.variables !== variables || this.state.changedFiles !== files)
      throw unsupportedSyntaxError('${', sourceSpanOf(source));
    return value;
  }

  #lookUpParameter({ name, isQuoted }: ParameterExpansion): TracedText | undefined {
    const { args } = this.state;
    if (/^\d/.test(name)) {
      // An unknown argument may be none or several, which moves those after it.
      const argsUpToParameter = args.slice(1, Number(name) + 1);
      const mayBeShifted = argsUpToParameter.some(
        (one, i) => mayBeSeveralValues(one.chars) || (!isFullyKnownWord(one) && i + 1 < Number(name)),
      );
      return mayBeShifted ? unknownTextPlaceholder() : args[Number(name)]?.chars;
    }
    if (name === '@' && isQuoted) return unknownTextPlaceholder();
    if (name === '@' || name === '*')
      return args.slice(1).flatMap(({ chars }, i) => (i > 0 ? toUntracedText(' ').concat(chars) : chars));
    if (name === '#' && args.every(isFullyKnownWord)) return toUntracedText(String(args.length - 1));
    return /^\w/.test(name) ? this.simulation.readVariable(this.state, name) : unknownWordPlaceholder();
  }

  #expandCommandSubstitution({ body, source }: WordPart & { kind: 'output' }): TracedText {
    const { simulation } = this;
    const stateBefore = this.state;
    const accessCount = simulation.fileAccesses.length;
    const pipe = simulation.openPipe(stateBefore, 'value');
    // bash turns `set -e` off in here, and the others do not.
    const startState: ShellState = {
      ...pipe.state,
      exitsOnError: stateBefore.exitsOnError === false ? false : undefined,
    };
    const context: ShellContext = {
      ...this.context,
      stdin: undefined,
      stdoutPath: pipe.name,
      isCondition: false,
      isLastCommand: false,
      isInPipeline: true,
    };
    const outcome = evaluateInChildProcess(body, startState, context, simulation, pipe.state);
    const stateAfter = simulation.stateMerger.mergeOkAndFailed(outcome);
    if (!stateAfter) throw commandWouldFailError(sourceSpanOf(source));
    this.lastSubstitutionSucceeds =
      outcome.stateOnSuccess && outcome.stateOnFailure ? undefined : outcome.stateOnSuccess !== undefined;
    const hasWrittenFile = simulation.fileAccesses.slice(accessCount).some(({ isWrite }) => isWrite);
    simulation.budget.spend(simulation.fileAccesses.length - accessCount);
    if (hasWrittenFile) this.state = simulation.withFile(stateAfter, pipe.name, undefined);
    const pipedOutput = stateAfter.changedFiles.get(pipe.name);
    if (pipedOutput?.kind !== 'text') return unknownTextPlaceholder(source);
    simulation.budget.spend(contentLength(pipedOutput.content));
    const chars = contentChars(pipedOutput.content);
    const end = chars.findLastIndex(({ char }) => char !== '\n' && char !== '') + 1;
    const span = sourceSpanOf(source);
    return chars.slice(0, end).map((one) => ({ ...one, spans: span ? [span, ...one.spans] : one.spans }));
  }
}

/** The text that is written without quotes, with a `"` in the place of everything else. */
const unquotedText = (pieces: readonly ExpandedPiece[]): string =>
  pieces.map(({ chars, kind }) => (kind === 'bare' ? tracedTextToString(chars) : '"')).join('');

/** bash expands `{a,b}` and `{1..3}`, even as `sh`. */
function hasBraceExpansion(pieces: readonly ExpandedPiece[]): boolean {
  const bare = unquotedText(pieces);
  return bare.includes('{') && bare.includes('}') && /,|\.\./.test(bare);
}

const hasTildeExpansion = (pieces: readonly ExpandedPiece[]): boolean =>
  /(?:^|[=:])~/.test(unquotedText(pieces));

/** Splits at blanks. A pattern for file names is unknown, since it depends on the files that there are. */
export function splitFields(pieces: readonly ExpandedPiece[]): TracedText[] {
  const fields: TracedText[] = [];
  let chars: TracedChar[] | undefined;
  let isGlobPattern = false;
  let hasBracket = false;
  const finishField = (): void => {
    if (chars) fields.push(isGlobPattern ? unknownTextPlaceholder(chars) : chars);
    chars = undefined;
    isGlobPattern = false;
    hasBracket = false;
  };
  for (const { chars: pieceChars, kind } of pieces) {
    if (kind === 'quoted') chars ??= [];
    for (const tracedChar of pieceChars) {
      const char = kind === 'quoted' || tracedChar.isUnknown ? 'x' : tracedChar.char;
      if (kind === 'split' && (char === ' ' || char === '\t' || char === '\n')) finishField();
      else if (char !== '') {
        isGlobPattern ||= char === '*' || char === '?' || (char === ']' && hasBracket);
        hasBracket ||= char === '[';
        chars ??= [];
        chars.push(tracedChar);
      }
    }
  }
  finishField();
  return fields;
}
