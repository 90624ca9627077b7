/** Reads the words of a script, from left to right and without going back. */
import {
  emptyValuePlaceholderAfter,
  type SourceSpan,
  sourceSpanOf,
  type TracedChar,
  type TracedText,
  tracedTextToString,
  unescapedChar,
} from '../traced';
import { invalidSyntaxError, SCRIPT_LIMITS, scriptTooComplexError, unsupportedSyntaxError } from '../unknown';
import type { ScriptDialect, ScriptWord, ShellSyntaxNode, WordPart } from './syntax';

const WORD_END_CHARS = ' \t\n;&|<>()';

/** The characters before which a backslash escapes in double quotes and here-documents; otherwise it stays. */
const ESCAPABLE_CHARS = '$`\\';

export abstract class ShellWordParser {
  protected position = 0;
  protected readonly code: string;

  /** @param chars one for each character, without placeholders of empty values */
  constructor(
    protected readonly chars: TracedText,
    protected readonly dialect: ScriptDialect,
    protected depth: number,
  ) {
    this.code = tracedTextToString(chars);
  }

  /** The commands after `$(`, with the closing parenthesis. */
  protected abstract parseSubstitution(): ShellSyntaxNode;

  /** The commands between backquotes. */
  protected abstract parseBackquoted(chars: TracedText): ShellSyntaxNode;

  protected get currentSpan(): SourceSpan | undefined {
    return (this.chars[this.position] ?? this.chars.at(-1))?.spans[0];
  }

  protected withNestingLimit<T>(parse: () => T): T {
    if (++this.depth > SCRIPT_LIMITS.maxNestingDepth) throw scriptTooComplexError(this.currentSpan);
    const result = parse();
    this.depth--;
    return result;
  }

  /** @param pattern a sticky regular expression, which must not backtrack */
  protected peek(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.position;
    return pattern.exec(this.code)?.[0];
  }

  protected consume(pattern: RegExp): string | undefined {
    const match = this.peek(pattern);
    this.position += match?.length ?? 0;
    return match;
  }

  /** Undefined at an operator, and at the end. */
  protected parseWord(): ScriptWord | undefined {
    const from = this.position;
    const parts = this.#parseUnquoted();
    if (this.position === from) return undefined;
    const [firstPart] = parts;
    const isPlain = parts.length === 1 && firstPart?.kind === 'text' && !firstPart.isQuoted;
    return {
      parts,
      source: this.chars.slice(from, this.position),
      literalText: isPlain ? tracedTextToString(firstPart.chars) : undefined,
    };
  }

  #parseUnquoted(): WordPart[] {
    const parts = new WordPartsBuilder();
    for (
      let next = this.code[this.position];
      next && !WORD_END_CHARS.includes(next);
      next = this.code[this.position]
    ) {
      if (next === '\\') this.#parseEscape(parts);
      else if (next === "'") parts.add({ kind: 'text', chars: this.#parseSingleQuoted(), isQuoted: true });
      else if (next === '"') this.#parseDoubleQuoted(parts);
      else this.#parseExpansionOrChar(parts, false);
    }
    return parts.parts;
  }

  #parseEscape(parts: WordPartsBuilder): void {
    const escaped = this.code[this.position + 1];
    if (escaped === undefined) throw invalidSyntaxError(this.currentSpan);
    if (escaped !== '\n')
      parts.addChar(unescapedChar(escaped, this.chars.slice(this.position, this.position + 2)), true);
    this.position += 2;
  }

  #parseSingleQuoted(): TracedText {
    const from = this.position;
    const end = this.code.indexOf("'", from + 1);
    if (end < 0) throw invalidSyntaxError(this.currentSpan);
    this.position = end + 1;
    return end === from + 1
      ? [emptyValuePlaceholderAfter(this.chars[from])]
      : this.chars.slice(from + 1, end);
  }

  #parseDoubleQuoted(parts: WordPartsBuilder): void {
    const openingQuote = this.chars[this.position++];
    if (this.code[this.position] === '"') parts.addChar(emptyValuePlaceholderAfter(openingQuote), true);
    for (const part of this.parseQuoted('"')) parts.add(part);
    if (this.code[this.position++] !== '"') throw invalidSyntaxError(openingQuote?.spans[0]);
  }

  /** Text in which only `$`, backquotes and some backslashes are special. @param end undefined for a here-document */
  protected parseQuoted(end: '"' | undefined): WordPart[] {
    const parts = new WordPartsBuilder();
    while (this.position < this.code.length && this.code[this.position] !== end) {
      const nextChar = this.code[this.position + 1] ?? ' ';
      const isEscape =
        this.code[this.position] === '\\' &&
        (ESCAPABLE_CHARS.includes(nextChar) || nextChar === end || nextChar === '\n');
      if (isEscape) this.#parseEscape(parts);
      else this.#parseExpansionOrChar(parts, true);
    }
    return parts.parts;
  }

  #parseExpansionOrChar(parts: WordPartsBuilder, isQuoted: boolean): void {
    const part = this.#parseExpansion(isQuoted);
    const char = this.chars[this.position];
    if (part) parts.add(part);
    else if (char) {
      parts.addChar(char, isQuoted);
      this.position++;
    }
  }

  #parseExpansion(isQuoted: boolean): WordPart | undefined {
    const next = this.code[this.position];
    if (next !== '$' && next !== '`') return undefined;
    const from = this.position;
    const source = () => this.chars.slice(from, this.position);
    if (next === '`') {
      const inner = this.consume(/`[^`\\]*`/y);
      if (!inner) throw unsupportedSyntaxError('`', this.currentSpan);
      const body = this.withNestingLimit(() =>
        this.parseBackquoted(this.chars.slice(from + 1, this.position - 1)),
      );
      return { kind: 'output', body, source: source(), isQuoted };
    }
    if (this.peek(/\$\(\(/y)) {
      // Arithmetic that assigns, or that runs a command, has effects.
      const arithmetic = this.consume(/\$\(\([\w $+*/%{}-]*\)\)/y);
      if (!arithmetic || /\+\+|--/.test(arithmetic))
        throw unsupportedSyntaxError('$((', this.chars[from]?.spans[0]);
      return { kind: 'number', source: source(), isQuoted };
    }
    if (this.consume(/\$\(/y)) {
      const body = this.withNestingLimit(() => this.parseSubstitution());
      return { kind: 'output', body, source: source(), isQuoted };
    }
    if (this.consume(/\$\{#\w+\}/y)) return { kind: 'number', source: source(), isQuoted };
    if (this.consume(/\$\{/y)) return this.withNestingLimit(() => this.#parseBraced(from, isQuoted));
    const unsupportedForm = this.peek(isQuoted ? /\$[[\\]/y : /\$['"[\\]/y);
    if (unsupportedForm) throw unsupportedSyntaxError(unsupportedForm, this.currentSpan);
    const name = this.consume(/\$(?:[a-z_]\w*|[\d@*#?$!-])/iy)?.slice(1);
    if (name === undefined) return undefined;
    // A line that is continued could continue the name.
    if (this.peek(/\\\n\w/y)) throw invalidSyntaxError(this.currentSpan);
    return { kind: 'parameter', name, operator: '', operand: [], source: source(), isQuoted };
  }

  #parseBraced(from: number, isQuoted: boolean): WordPart {
    const name = this.consume(/[a-z_]\w*|\d+|[@*]/iy);
    const operator = this.consume(/:?[-=+?]|##?|%%?|(?=\})/y);
    if (name === undefined || operator === undefined || (operator !== '' && /[@*]/.test(name)))
      throw unsupportedSyntaxError('${', sourceSpanOf(this.chars.slice(from, this.position)));
    const operand = new WordPartsBuilder();
    while (this.code[this.position] !== '}') {
      const next = this.code[this.position];
      // Shells disagree on what \, ', { and ~ mean inside the braces, as in "${A:-'b'}", so we do not guess.
      if (next === undefined || "\\'{~".includes(next)) throw unsupportedSyntaxError('${', this.currentSpan);
      if (next === '"') this.#parseDoubleQuoted(operand);
      else this.#parseExpansionOrChar(operand, isQuoted);
    }
    const source = this.chars.slice(from, ++this.position);
    return { kind: 'parameter', name, operator, operand: operand.parts, source, isQuoted };
  }
}

/** Collects the parts of a word, with neighboring characters in one part. */
class WordPartsBuilder {
  readonly parts: WordPart[] = [];
  #currentText:
    | { readonly kind: 'text'; readonly chars: TracedChar[]; readonly isQuoted: boolean }
    | undefined;

  add(part: WordPart): void {
    this.parts.push(part);
    this.#currentText = undefined;
  }

  addChar(char: TracedChar, isQuoted: boolean): void {
    if (this.#currentText?.isQuoted !== isQuoted) {
      this.#currentText = { kind: 'text', chars: [], isQuoted };
      this.parts.push(this.#currentText);
    }
    this.#currentText.chars.push(char);
  }
}
