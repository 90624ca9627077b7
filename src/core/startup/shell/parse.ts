/** Parses a start script in time that is proportional to its length (POSIX, "Shell Grammar"). */

import { text } from '../../model/text';
import { type Char, spanOf, type Traced, textOf, withoutEmptyMarks } from '../traced';
import { invalidSyntax, LIMITS, tooComplex, Unknown, unlistedSyntax } from '../unknown';
import { WordParser } from './parse-words';
import {
  type Assignment,
  assignmentOf,
  type Branch,
  type Command,
  type Dialect,
  type Redirection,
  type ShellWord,
} from './syntax';

/** @throws Unknown */
export function parseScript(source: Traced, dialect: Dialect): Command {
  const chars = withoutEmptyMarks(source);
  if (chars.length > LIMITS.script) throw tooComplex(chars[0]?.spans[0]);
  // A variable that Compose would fill in counts as one value, as it does outside a script.
  if (chars.some(({ isUnknown, unset }) => isUnknown && !unset))
    throw new Unknown(text('a part of the script is known only when it runs'), spanOf(chars));
  const odd = chars.find(({ char }) => char === '\r' || char === '\0');
  if (odd) throw new Unknown(text('the script has Windows line endings, or is not text'), odd.spans[0]);
  return new Parser(chars, dialect, 0).script();
}

/** The words with which some text begins, up to the first operator or the first syntax that is not followed. */
export function leadingWords(chars: Traced): ShellWord[] {
  return new Parser(chars, 'bash', 0).leadingWords();
}

const KEYWORD =
  /(?:if|then|elif|else|fi|while|until|for|do|done|case|esac|in|function|select|time|coproc|[{}!])(?=[ \t\n;&|<>()]|$)/y;

const CLOSING = new Set(['then', 'elif', 'else', 'fi', 'do', 'done', 'esac', '}']);

const NOTHING: Command = { kind: 'list', commands: [] };

interface Document {
  readonly redirection: Redirection;
  readonly stripsTabs: boolean;
}

class Parser extends WordParser {
  /** The here-documents whose lines begin after the present line. */
  #documents: Document[] = [];

  script(): Command {
    const body = this.#list();
    const [open] = this.#documents;
    if (open && this.at >= this.code.length) throw this.#unended(open.redirection.target);
    if (this.at < this.code.length || this.#documents.length > 0) throw invalidSyntax(this.span);
    return body;
  }

  leadingWords(): ShellWord[] {
    const words: ShellWord[] = [];
    try {
      for (let word = this.#nextWord(); word && !this.peek(/[<>]/y); word = this.#nextWord())
        words.push(word);
    } catch (error) {
      if (!(error instanceof Unknown)) throw error;
    }
    return words;
  }

  protected substitution(): Command {
    const outer = this.#documents;
    this.#documents = [];
    const body = this.#list();
    if (!this.take(/\)/y) || this.#documents.length > 0) throw invalidSyntax(this.span);
    this.#documents = outer;
    return body;
  }

  protected backquoted(chars: Traced): Command {
    return new Parser(chars, this.dialect, this.depth).script();
  }

  #skipBlanks(): void {
    while (this.take(/[ \t]+|\\\n/y));
    this.take(/#[^\n]*/y);
  }

  #skipLines(): void {
    for (this.#skipBlanks(); this.take(/\n/y); this.#skipBlanks())
      for (const document of this.#documents.splice(0)) this.#readDocument(document);
  }

  #nextWord(): ShellWord | undefined {
    this.#skipBlanks();
    return this.word();
  }

  #expectWord(): ShellWord {
    const word = this.#nextWord();
    if (!word) throw invalidSyntax(this.span);
    return word;
  }

  #takeKeyword(keyword: string): boolean {
    this.#skipBlanks();
    return this.peek(KEYWORD) === keyword && this.take(KEYWORD) !== undefined;
  }

  #expect(keyword: string): void {
    if (!this.#takeKeyword(keyword)) throw invalidSyntax(this.span);
  }

  /** Commands up to whatever closes a block. */
  #list(): Command & { kind: 'list' | 'pipeline' } {
    const commands: Command[] = [];
    for (this.#skipLines(); !this.#isAtEnd(); this.#skipLines()) {
      commands.push(this.#chain());
      if (this.peek(/&/y)) throw unlistedSyntax('&', this.span);
      if (!this.take(/;(?!;)/y) && !this.peek(/\n/y)) break;
    }
    return { kind: 'list', commands };
  }

  #isAtEnd(): boolean {
    return this.peek(/\)|;;|$/y) !== undefined || CLOSING.has(this.peek(KEYWORD) ?? '');
  }

  /** @param closing the keyword that must follow, if there is only one that can */
  #block(closing?: string): Command {
    const body = this.#list();
    if (body.commands.length === 0) throw invalidSyntax(this.span);
    if (closing) this.#expect(closing);
    return body;
  }

  #chain(): Command {
    const first = this.#pipeline();
    const rest: { after: 'ok' | 'failed'; command: Command }[] = [];
    for (let joiner = this.take(/&&|\|\|/y); joiner; joiner = this.take(/&&|\|\|/y)) {
      this.#skipLines();
      rest.push({ after: joiner === '&&' ? 'ok' : 'failed', command: this.#pipeline() });
    }
    return rest.length === 0 ? first : { kind: 'chain', first, rest };
  }

  #pipeline(): Command {
    const isNegated = this.#takeKeyword('!');
    const first = this.#command();
    const commands = [first];
    while (this.take(/\|(?!\|)/y)) {
      this.#skipLines();
      commands.push(this.#command());
    }
    const body: Command = commands.length === 1 ? first : { kind: 'pipeline', commands };
    return isNegated ? { kind: 'not', body } : body;
  }

  #command(): Command {
    this.#skipBlanks();
    const body = this.nested(() => this.#compound());
    if (!body) return this.#simple();
    const redirections: Redirection[] = [];
    while (this.#redirection(redirections));
    return redirections.length === 0 ? body : { kind: 'redirected', body, redirections };
  }

  #compound(): Command | undefined {
    const { span } = this;
    if (this.peek(/\(\(/y)) throw unlistedSyntax('((', span);
    if (this.take(/\(/y)) {
      const body = this.#block();
      if (!this.take(/\)/y)) throw invalidSyntax(this.span);
      return { kind: 'subshell', body };
    }
    const keyword = this.take(KEYWORD);
    switch (keyword) {
      case undefined:
        return this.#function();
      case '{':
        return this.#block('}');
      case 'if':
        return this.#if();
      case 'while':
      case 'until': {
        const tested = this.#block('do');
        const condition: Command = keyword === 'until' ? { kind: 'not', body: tested } : tested;
        return { kind: 'while', condition, body: this.#block('done') };
      }
      case 'for':
        return this.#for();
      case 'case':
        return this.#case();
      default:
        throw unlistedSyntax(keyword, span);
    }
  }

  #function(): Command | undefined {
    const name = this.take(/[a-z_]\w*(?= ?\(\))/iy);
    if (name === undefined) return undefined;
    this.take(/ ?\(\)/y);
    this.#skipLines();
    this.#expect('{');
    const body = this.#block('}');
    this.#skipBlanks();
    // We do not support `f() { ...; } >log`, whose redirection would apply to every call of f.
    if (this.peek(/\d?[<>]/y)) throw invalidSyntax(this.span);
    return { kind: 'function', name, body };
  }

  #if(): Command {
    const condition = this.#block('then');
    const body = this.#block();
    if (this.#takeKeyword('elif'))
      return { kind: 'if', condition, body, otherwise: this.nested(() => this.#if()) };
    const otherwise = this.#takeKeyword('else') ? this.#block() : NOTHING;
    this.#expect('fi');
    return { kind: 'if', condition, body, otherwise };
  }

  #for(): Command {
    const name = this.#expectWord().plain ?? '';
    if (!/^[a-z_]\w*$/i.test(name)) throw invalidSyntax(this.span);
    this.#expect('in');
    const words: ShellWord[] = [];
    for (let word = this.#nextWord(); word; word = this.#nextWord()) words.push(word);
    this.take(/;/y);
    this.#skipLines();
    this.#expect('do');
    return { kind: 'for', name, words, body: this.#block('done') };
  }

  #case(): Command {
    const word = this.#expectWord();
    this.#skipLines();
    this.#expect('in');
    const branches: Branch[] = [];
    for (this.#skipLines(); !this.#takeKeyword('esac'); this.#skipLines()) {
      this.take(/\(/y);
      const patterns: ShellWord[] = [];
      do {
        patterns.push(this.#expectWord());
        this.#skipBlanks();
      } while (this.take(/\|/y));
      if (!this.take(/\)/y)) throw invalidSyntax(this.span);
      branches.push({ patterns, body: this.#list() });
      if (!this.take(/;;/y) && this.peek(KEYWORD) !== 'esac') throw invalidSyntax(this.span);
    }
    return { kind: 'case', word, branches };
  }

  #simple(): Command {
    const from = this.at;
    const assignments: Assignment[] = [];
    const words: ShellWord[] = [];
    const redirections: Redirection[] = [];
    let end = from;
    for (; ; end = this.at) {
      if (this.#redirection(redirections)) continue;
      const word = this.word();
      if (!word) break;
      const assignment = words.length === 0 ? assignmentOf(word) : undefined;
      if (assignment?.appends && this.dialect !== 'bash') throw unlistedSyntax('+=', spanOf(word.source));
      if (assignment) assignments.push(assignment);
      else words.push(word);
    }
    if (end === from || this.peek(/\(/y)) throw invalidSyntax(this.span);
    return { kind: 'simple', assignments, words, redirections, span: spanOf(this.chars.slice(from, end)) };
  }

  /** @returns whether there was one */
  #redirection(redirections: Redirection[]): boolean {
    this.#skipBlanks();
    const { span } = this;
    if (this.dialect === 'bash' && this.take(/&>(?!>)/y)) {
      redirections.push({ descriptor: 1, operator: '>', target: this.#expectWord() });
      redirections.push({ descriptor: 2, operator: '>&', target: { parts: [], source: [], plain: '1' } });
      return true;
    }
    const written = this.take(/\d{0,9}[<>][<>&|]*/y);
    if (written === undefined) return false;
    const [, output = '1', operator] = /^([12])?(>>|>&|>)$/.exec(written) ?? [];
    if (operator === '>' || operator === '>>' || operator === '>&')
      redirections.push({ descriptor: Number(output), operator, target: this.#expectWord() });
    else if (written === '<') redirections.push({ descriptor: 0, operator: '<', target: this.#expectWord() });
    else if (written === '<<') {
      const stripsTabs = this.take(/-/y) !== undefined;
      const redirection: Redirection = { descriptor: 0, operator: '<<', target: this.#expectWord() };
      redirections.push(redirection);
      this.#documents.push({ redirection, stripsTabs });
    } else throw unlistedSyntax(written.replace(/^\d+/, '').slice(0, 3), span);
    return true;
  }

  /** If the end of a here-document stands on the line of its start, something has joined its lines, as YAML does after `>`. */
  #unended({ source }: ShellWord): Unknown {
    const end = textOf(source).replace(/["'\\]/g, '');
    const from = this.chars.indexOf(source[0] as Char) + source.length;
    const [rest = ''] = this.code.slice(from).split('\n', 1);
    if (!rest.split(/[\s;]+/).includes(end)) return invalidSyntax(spanOf(source));
    return new Unknown(text('the lines of a here-document are joined'), spanOf(source), {
      kind: 'foldedDocument',
    });
  }

  #readDocument({ redirection, stripsTabs }: Document): void {
    const { parts, source, plain } = redirection.target;
    const end = parts.map((part) => (part.kind === 'text' ? textOf(part.chars) : '$')).join('');
    if (!/^[\w.-]+$/.test(end)) throw unlistedSyntax('<<', spanOf(source));
    const body: Char[] = [];
    for (;;) {
      if (this.at >= this.code.length) throw this.#unended(redirection.target);
      if (stripsTabs) this.take(/\t*/y);
      const from = this.at;
      const line = this.take(/[^\n]*\n?/y) ?? '';
      if (line === end || line === `${end}\n`) break;
      // Shells disagree about where the document ends after a continued line.
      if (plain !== undefined && line.endsWith('\\\n')) throw unlistedSyntax('\\', this.span);
      for (const char of this.chars.slice(from, this.at)) body.push(char);
    }
    redirection.target = {
      parts:
        plain === undefined
          ? [{ kind: 'text', chars: body, isQuoted: true }]
          : new Parser(body, this.dialect, this.depth).quoted(undefined),
      source: body,
      plain: undefined,
    };
  }
}
