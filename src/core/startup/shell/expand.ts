/** Turns words as they are written into the arguments that a program gets (POSIX, "Word Expansions"). */
import { charsOf, lengthOf } from '../content';
import { type Char, spanOf, substituted, type Traced, textOf, untraced, type Word, wordOf } from '../traced';
import { unlistedSyntax, wouldFail } from '../unknown';
import { hasUnknown, isKnown, isOneValue, isOpenEnded, unknownText, unknownValue } from '../unknown-text';
import { type Context, inProcess, type Run } from './run';
import type { Known, State } from './state';
import type { Parameter, Part, ShellWord } from './syntax';

/** `bare`: written without quotes. `split`: the result of an expansion without quotes. */
export interface Piece {
  readonly chars: Traced;
  readonly kind: 'quoted' | 'bare' | 'split';
}

/** Expands the words of one command. Expansions can assign and run commands, so its state moves on. */
export class Expander {
  /** Of the last command substitution, which is the status of a command that only assigns. */
  succeeds: Known = true;

  constructor(
    public state: State,
    readonly context: Context,
    readonly run: Run,
  ) {}

  /** The arguments for which a word stands. */
  fields({ parts, source }: ShellWord): readonly Word[] {
    const [only] = parts;
    if (parts.length === 1 && only?.kind === 'parameter' && only.name === '@' && only.isQuoted) {
      this.run.budget.spend(this.state.args.reduce((sum, { chars }) => sum + chars.length + 1, 0));
      return this.state.args.slice(1);
    }
    const pieces = this.pieces(parts);
    if (hasBraces(pieces) || hasTilde(pieces)) return [wordOf(unknownText(source))];
    const fields = splitFields(pieces);
    return fields.map((chars) => wordOf(chars, spanOf(fields.length === 1 ? source : chars)));
  }

  /** A value that is not split, as in an assignment. */
  value(parts: readonly Part[]): Traced {
    const pieces = this.pieces(parts);
    return hasTilde(pieces) ? unknownText() : pieces.flatMap(({ chars }) => chars);
  }

  pieces(parts: readonly Part[]): Piece[] {
    return parts.flatMap((part): Piece[] => {
      const pieces = this.#pieces(part);
      for (const { chars } of pieces) this.run.budget.spend(1 + chars.length * (chars[0]?.spans.length || 1));
      return pieces;
    });
  }

  #pieces(part: Part): Piece[] {
    if (part.kind === 'text') return [{ chars: part.chars, kind: part.isQuoted ? 'quoted' : 'bare' }];
    if (part.kind === 'parameter') return this.#parameter(part);
    const chars = part.kind === 'output' ? this.#output(part) : unknownValue(part.source);
    return [{ chars, kind: part.isQuoted ? 'quoted' : 'split' }];
  }

  #parameter(part: Parameter): Piece[] {
    const { name, operator, operand, source, isQuoted } = part;
    const kind = isQuoted ? 'quoted' : 'split';
    const span = spanOf(source);
    const result = (chars: Traced): Piece[] => [{ chars: substituted(chars, source, name), kind }];
    const value = this.#lookUp(part);
    if (operator === '' || /[#%]/.test(operator)) {
      if (!value && this.state.needsVariables) throw wouldFail(span);
      if (operator === '') return result(value ?? []);
      this.#withoutEffects(part);
      return result(isOneValue(value ?? []) ? unknownValue() : unknownText());
    }
    if (value && hasUnknown(value) && textOf(value.filter(({ isUnknown }) => !isUnknown)) === '') {
      if (operator.endsWith('?')) return result(value);
      // It may be empty, and so either way may be taken.
      const other = this.#withoutEffects(part);
      const chars =
        isOneValue(value) && isOneValue(other) && !operator.endsWith('+') ? unknownValue() : unknownText();
      if (operator.endsWith('='))
        this.state = this.run.withVariable(this.state, name, { value: chars }, span);
      return result(chars);
    }
    const isSet = value !== undefined && !(operator.startsWith(':') && textOf(value) === '');
    if (operator.endsWith('+')) return isSet ? this.#operand(operand, kind) : result([]);
    if (isSet) return result(value);
    if (operator.endsWith('?') || (operator.endsWith('=') && /^\d/.test(name))) throw wouldFail(span);
    if (operator.endsWith('-'))
      return this.#operand(operand, kind).map((one) => ({
        ...one,
        chars: substituted(one.chars, source, name),
      }));
    const chars = this.value(operand);
    this.state = this.run.withVariable(this.state, name, { value: chars }, span);
    return result(chars);
  }

  #operand(parts: readonly Part[], kind: 'quoted' | 'split'): Piece[] {
    const pieces = this.pieces(parts).map((one): Piece => (one.kind === 'bare' ? { ...one, kind } : one));
    return pieces.length > 0 ? pieces : [{ chars: [], kind }];
  }

  /** The value of an operand that may or may not be expanded. */
  #withoutEffects({ operand, source }: Parameter): Traced {
    const { variables, files } = this.state;
    const value = this.value(operand);
    if (this.state.variables !== variables || this.state.files !== files)
      throw unlistedSyntax('${', spanOf(source));
    return value;
  }

  #lookUp({ name, isQuoted }: Parameter): Traced | undefined {
    const { args } = this.state;
    if (/^\d/.test(name)) {
      // An unknown argument may be none or several, which moves those after it.
      const before = args.slice(1, Number(name) + 1);
      const isMoved = before.some(
        (one, i) => isOpenEnded(one.chars) || (!isKnown(one) && i + 1 < Number(name)),
      );
      return isMoved ? unknownText() : args[Number(name)]?.chars;
    }
    if (name === '@' && isQuoted) return unknownText();
    if (name === '@' || name === '*')
      return args.slice(1).flatMap(({ chars }, i) => (i > 0 ? untraced(' ').concat(chars) : chars));
    if (name === '#' && args.every(isKnown)) return untraced(String(args.length - 1));
    return /^\w/.test(name) ? this.run.variable(this.state, name) : unknownValue();
  }

  #output({ body, source }: Part & { kind: 'output' }): Traced {
    const { run } = this;
    const before = this.state;
    const accesses = run.accesses.length;
    const pipe = run.pipe(before, 'value');
    // bash turns `set -e` off in here, and the others do not.
    const start: State = { ...pipe.state, exitsOnError: before.exitsOnError === false ? false : undefined };
    const context: Context = {
      ...this.context,
      input: undefined,
      output: pipe.name,
      isCondition: false,
      isLast: false,
      isInPipeline: true,
    };
    const outcome = inProcess(body, start, context, run, pipe.state);
    const after = run.merge.either(outcome);
    if (!after) throw wouldFail(spanOf(source));
    this.succeeds = outcome.ok && outcome.failed ? undefined : outcome.ok !== undefined;
    const hasWritten = run.accesses.slice(accesses).some(({ isWrite }) => isWrite);
    run.budget.spend(run.accesses.length - accesses);
    if (hasWritten) this.state = run.withFile(after, pipe.name, undefined);
    const printed = after.files.get(pipe.name);
    if (printed?.kind !== 'text') return unknownText(source);
    run.budget.spend(lengthOf(printed.content));
    const chars = charsOf(printed.content);
    const end = chars.findLastIndex(({ char }) => char !== '\n' && char !== '') + 1;
    const at = spanOf(source);
    return chars.slice(0, end).map((one) => ({ ...one, spans: at ? [at, ...one.spans] : one.spans }));
  }
}

/** The text that is written without quotes, with a mark for everything else. */
const bareText = (pieces: readonly Piece[]): string =>
  pieces.map(({ chars, kind }) => (kind === 'bare' ? textOf(chars) : '"')).join('');

/** bash expands `{a,b}` and `{1..3}`, even as `sh`. */
function hasBraces(pieces: readonly Piece[]): boolean {
  const bare = bareText(pieces);
  return bare.includes('{') && bare.includes('}') && /,|\.\./.test(bare);
}

const hasTilde = (pieces: readonly Piece[]): boolean => /(?:^|[=:])~/.test(bareText(pieces));

/** Splits at blanks. A pattern for file names is unknown, since it depends on the files that there are. */
export function splitFields(pieces: readonly Piece[]): Traced[] {
  const fields: Traced[] = [];
  let chars: Char[] | undefined;
  let isPattern = false;
  let hasBracket = false;
  const finish = (): void => {
    if (chars) fields.push(isPattern ? unknownText(chars) : chars);
    chars = undefined;
    isPattern = false;
    hasBracket = false;
  };
  for (const { chars: own, kind } of pieces) {
    if (kind === 'quoted') chars ??= [];
    for (const one of own) {
      const char = kind === 'quoted' || one.isUnknown ? 'x' : one.char;
      if (kind === 'split' && (char === ' ' || char === '\t' || char === '\n')) finish();
      else if (char !== '') {
        isPattern ||= char === '*' || char === '?' || (char === ']' && hasBracket);
        hasBracket ||= char === '[';
        chars ??= [];
        chars.push(one);
      }
    }
  }
  finish();
  return fields;
}
