/** Reads the words of a script, from left to right and without going back. */
import { type Char, emptyAfter, type Span, spanOf, standingFor, type Traced, textOf } from '../traced';
import { invalidSyntax, LIMITS, tooComplex, unlistedSyntax } from '../unknown';
import type { Command, Dialect, Part, ShellWord } from './syntax';

const WORD_END = ' \t\n;&|<>()';

/** The characters before which a backslash escapes in double quotes and here-documents; otherwise it stays. */
const ESCAPED = '$`\\';

export abstract class WordParser {
  protected at = 0;
  protected readonly code: string;

  /** @param chars one for each character, without marks of empty values */
  constructor(
    protected readonly chars: Traced,
    protected readonly dialect: Dialect,
    protected depth: number,
  ) {
    this.code = textOf(chars);
  }

  /** The commands after `$(`, with the closing parenthesis. */
  protected abstract substitution(): Command;

  /** The commands between backquotes. */
  protected abstract backquoted(chars: Traced): Command;

  protected get span(): Span | undefined {
    return (this.chars[this.at] ?? this.chars.at(-1))?.spans[0];
  }

  protected nested<T>(read: () => T): T {
    if (++this.depth > LIMITS.nesting) throw tooComplex(this.span);
    const result = read();
    this.depth--;
    return result;
  }

  /** @param pattern a sticky one, which must not backtrack */
  protected peek(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at;
    return pattern.exec(this.code)?.[0];
  }

  protected take(pattern: RegExp): string | undefined {
    const found = this.peek(pattern);
    this.at += found?.length ?? 0;
    return found;
  }

  /** Undefined at an operator, and at the end. */
  protected word(): ShellWord | undefined {
    const from = this.at;
    const parts = this.#unquoted();
    if (this.at === from) return undefined;
    const [only] = parts;
    const isPlain = parts.length === 1 && only?.kind === 'text' && !only.isQuoted;
    return {
      parts,
      source: this.chars.slice(from, this.at),
      plain: isPlain ? textOf(only.chars) : undefined,
    };
  }

  #unquoted(): Part[] {
    const parts = new Parts();
    for (let next = this.code[this.at]; next && !WORD_END.includes(next); next = this.code[this.at]) {
      if (next === '\\') this.#escape(parts);
      else if (next === "'") parts.add({ kind: 'text', chars: this.#singleQuoted(), isQuoted: true });
      else if (next === '"') this.#doubleQuoted(parts);
      else this.#expansionOrChar(parts, false);
    }
    return parts.all;
  }

  #escape(parts: Parts): void {
    const escaped = this.code[this.at + 1];
    if (escaped === undefined) throw invalidSyntax(this.span);
    if (escaped !== '\n') parts.addChar(standingFor(escaped, this.chars.slice(this.at, this.at + 2)), true);
    this.at += 2;
  }

  #singleQuoted(): Traced {
    const from = this.at;
    const end = this.code.indexOf("'", from + 1);
    if (end < 0) throw invalidSyntax(this.span);
    this.at = end + 1;
    return end === from + 1 ? [emptyAfter(this.chars[from])] : this.chars.slice(from + 1, end);
  }

  #doubleQuoted(parts: Parts): void {
    const open = this.chars[this.at++];
    if (this.code[this.at] === '"') parts.addChar(emptyAfter(open), true);
    for (const part of this.quoted('"')) parts.add(part);
    if (this.code[this.at++] !== '"') throw invalidSyntax(open?.spans[0]);
  }

  /** Text in which only `$`, backquotes and some backslashes are special. @param end undefined for a here-document */
  protected quoted(end: '"' | undefined): Part[] {
    const parts = new Parts();
    while (this.at < this.code.length && this.code[this.at] !== end) {
      const after = this.code[this.at + 1] ?? ' ';
      const isEscape =
        this.code[this.at] === '\\' && (ESCAPED.includes(after) || after === end || after === '\n');
      if (isEscape) this.#escape(parts);
      else this.#expansionOrChar(parts, true);
    }
    return parts.all;
  }

  #expansionOrChar(parts: Parts, isQuoted: boolean): void {
    const part = this.#expansion(isQuoted);
    const char = this.chars[this.at];
    if (part) parts.add(part);
    else if (char) {
      parts.addChar(char, isQuoted);
      this.at++;
    }
  }

  #expansion(isQuoted: boolean): Part | undefined {
    const next = this.code[this.at];
    if (next !== '$' && next !== '`') return undefined;
    const from = this.at;
    const source = () => this.chars.slice(from, this.at);
    if (next === '`') {
      const inner = this.take(/`[^`\\]*`/y);
      if (!inner) throw unlistedSyntax('`', this.span);
      const body = this.nested(() => this.backquoted(this.chars.slice(from + 1, this.at - 1)));
      return { kind: 'output', body, source: source(), isQuoted };
    }
    if (this.peek(/\$\(\(/y)) {
      // Arithmetic that assigns, or that runs a command, has effects.
      const sum = this.take(/\$\(\([\w $+*/%{}-]*\)\)/y);
      if (!sum || /\+\+|--/.test(sum)) throw unlistedSyntax('$((', this.chars[from]?.spans[0]);
      return { kind: 'number', source: source(), isQuoted };
    }
    if (this.take(/\$\(/y)) {
      const body = this.nested(() => this.substitution());
      return { kind: 'output', body, source: source(), isQuoted };
    }
    if (this.take(/\$\{#\w+\}/y)) return { kind: 'number', source: source(), isQuoted };
    if (this.take(/\$\{/y)) return this.nested(() => this.#braced(from, isQuoted));
    const other = this.peek(isQuoted ? /\$[[\\]/y : /\$['"[\\]/y);
    if (other) throw unlistedSyntax(other, this.span);
    const name = this.take(/\$(?:[a-z_]\w*|[\d@*#?$!-])/iy)?.slice(1);
    if (name === undefined) return undefined;
    // A line that is continued could continue the name.
    if (this.peek(/\\\n\w/y)) throw invalidSyntax(this.span);
    return { kind: 'parameter', name, operator: '', operand: [], source: source(), isQuoted };
  }

  #braced(from: number, isQuoted: boolean): Part {
    const name = this.take(/[a-z_]\w*|\d+|[@*]/iy);
    const operator = this.take(/:?[-=+?]|##?|%%?|(?=\})/y);
    if (name === undefined || operator === undefined || (operator !== '' && /[@*]/.test(name)))
      throw unlistedSyntax('${', spanOf(this.chars.slice(from, this.at)));
    const operand = new Parts();
    while (this.code[this.at] !== '}') {
      const next = this.code[this.at];
      // Shells disagree on what \, ', { and ~ mean inside the braces, as in "${A:-'b'}", so we do not guess.
      if (next === undefined || "\\'{~".includes(next)) throw unlistedSyntax('${', this.span);
      if (next === '"') this.#doubleQuoted(operand);
      else this.#expansionOrChar(operand, isQuoted);
    }
    const source = this.chars.slice(from, ++this.at);
    return { kind: 'parameter', name, operator, operand: operand.all, source, isQuoted };
  }
}

/** Collects the parts of a word, with neighboring characters in one part. */
class Parts {
  readonly all: Part[] = [];
  #open: { readonly kind: 'text'; readonly chars: Char[]; readonly isQuoted: boolean } | undefined;

  add(part: Part): void {
    this.all.push(part);
    this.#open = undefined;
  }

  addChar(char: Char, isQuoted: boolean): void {
    if (this.#open?.isQuoted !== isQuoted) {
      this.#open = { kind: 'text', chars: [], isQuoted };
      this.all.push(this.#open);
    }
    this.#open.chars.push(char);
  }
}
