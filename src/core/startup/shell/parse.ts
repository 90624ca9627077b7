/** Parses a start script in time that is proportional to its length (POSIX, "Shell Grammar"). */

import { text } from '../../model/text';
import { spanOf, type TracedChar, type TracedText, textOf, withoutEmptyMarks } from '../traced';
import {
  invalidSyntaxError,
  SCRIPT_LIMITS,
  tooComplexError,
  UnknownStart,
  unsupportedSyntaxError,
} from '../unknown';
import { WordParser } from './parse-words';
import {
  type Assignment,
  assignmentOf,
  type CaseBranch,
  type ScriptWord,
  type ShellCommand,
  type ShellDialect,
  type ShellRedirection,
} from './syntax';

/** @throws UnknownStart */
export function parseScript(source: TracedText, dialect: ShellDialect): ShellCommand {
  const chars = withoutEmptyMarks(source);
  if (chars.length > SCRIPT_LIMITS.script) throw tooComplexError(chars[0]?.spans[0]);
  // A variable that Compose would fill in counts as one value, as it does outside a script.
  if (chars.some(({ isUnknown, unset }) => isUnknown && !unset))
    throw new UnknownStart(text('a part of the script is known only when it runs'), spanOf(chars));
  const invalidChar = chars.find(({ char }) => char === '\r' || char === '\0');
  if (invalidChar)
    throw new UnknownStart(text('the script has Windows line endings, or is not text'), invalidChar.spans[0]);
  return new ScriptParser(chars, dialect, 0).parseScript();
}

/** The words with which some text begins, up to the first operator or the first syntax that is not followed. */
export function parseLeadingWords(chars: TracedText): ScriptWord[] {
  return new ScriptParser(chars, 'bash', 0).parseLeadingWords();
}

const KEYWORD =
  /(?:if|then|elif|else|fi|while|until|for|do|done|case|esac|in|function|select|time|coproc|[{}!])(?=[ \t\n;&|<>()]|$)/y;

const CLOSING_KEYWORDS = new Set(['then', 'elif', 'else', 'fi', 'do', 'done', 'esac', '}']);

const EMPTY_COMMAND: ShellCommand = { kind: 'list', commands: [] };

interface HereDocument {
  readonly redirection: ShellRedirection;
  readonly stripsTabs: boolean;
}

class ScriptParser extends WordParser {
  /** The here-documents whose lines begin after the present line. */
  #hereDocuments: HereDocument[] = [];

  parseScript(): ShellCommand {
    const body = this.#parseList();
    const [unterminated] = this.#hereDocuments;
    if (unterminated && this.position >= this.code.length)
      throw this.#unterminatedDocumentError(unterminated.redirection.target);
    if (this.position < this.code.length || this.#hereDocuments.length > 0)
      throw invalidSyntaxError(this.span);
    return body;
  }

  parseLeadingWords(): ScriptWord[] {
    const words: ScriptWord[] = [];
    try {
      for (let word = this.#nextWord(); word && !this.peek(/[<>]/y); word = this.#nextWord())
        words.push(word);
    } catch (error) {
      if (!(error instanceof UnknownStart)) throw error;
    }
    return words;
  }

  protected parseSubstitution(): ShellCommand {
    const outerDocuments = this.#hereDocuments;
    this.#hereDocuments = [];
    const body = this.#parseList();
    if (!this.take(/\)/y) || this.#hereDocuments.length > 0) throw invalidSyntaxError(this.span);
    this.#hereDocuments = outerDocuments;
    return body;
  }

  protected parseBackquoted(chars: TracedText): ShellCommand {
    return new ScriptParser(chars, this.dialect, this.depth).parseScript();
  }

  #skipBlanks(): void {
    while (this.take(/[ \t]+|\\\n/y));
    this.take(/#[^\n]*/y);
  }

  #skipLines(): void {
    for (this.#skipBlanks(); this.take(/\n/y); this.#skipBlanks())
      for (const document of this.#hereDocuments.splice(0)) this.#readDocument(document);
  }

  #nextWord(): ScriptWord | undefined {
    this.#skipBlanks();
    return this.parseWord();
  }

  #expectWord(): ScriptWord {
    const word = this.#nextWord();
    if (!word) throw invalidSyntaxError(this.span);
    return word;
  }

  #takeKeyword(keyword: string): boolean {
    this.#skipBlanks();
    return this.peek(KEYWORD) === keyword && this.take(KEYWORD) !== undefined;
  }

  #expect(keyword: string): void {
    if (!this.#takeKeyword(keyword)) throw invalidSyntaxError(this.span);
  }

  /** Commands up to whatever closes a block. */
  #parseList(): ShellCommand & { kind: 'list' | 'pipeline' } {
    const commands: ShellCommand[] = [];
    for (this.#skipLines(); !this.#isAtEnd(); this.#skipLines()) {
      commands.push(this.#parseChain());
      if (this.peek(/&/y)) throw unsupportedSyntaxError('&', this.span);
      if (!this.take(/;(?!;)/y) && !this.peek(/\n/y)) break;
    }
    return { kind: 'list', commands };
  }

  #isAtEnd(): boolean {
    return this.peek(/\)|;;|$/y) !== undefined || CLOSING_KEYWORDS.has(this.peek(KEYWORD) ?? '');
  }

  /** @param closing the keyword that must follow, if there is only one that can */
  #parseBlock(closing?: string): ShellCommand {
    const body = this.#parseList();
    if (body.commands.length === 0) throw invalidSyntaxError(this.span);
    if (closing) this.#expect(closing);
    return body;
  }

  #parseChain(): ShellCommand {
    const first = this.#parsePipeline();
    const rest: { after: 'ok' | 'failed'; command: ShellCommand }[] = [];
    for (let operator = this.take(/&&|\|\|/y); operator; operator = this.take(/&&|\|\|/y)) {
      this.#skipLines();
      rest.push({ after: operator === '&&' ? 'ok' : 'failed', command: this.#parsePipeline() });
    }
    return rest.length === 0 ? first : { kind: 'chain', first, rest };
  }

  #parsePipeline(): ShellCommand {
    const isNegated = this.#takeKeyword('!');
    const first = this.#parseCommand();
    const commands = [first];
    while (this.take(/\|(?!\|)/y)) {
      this.#skipLines();
      commands.push(this.#parseCommand());
    }
    const body: ShellCommand = commands.length === 1 ? first : { kind: 'pipeline', commands };
    return isNegated ? { kind: 'not', body } : body;
  }

  #parseCommand(): ShellCommand {
    this.#skipBlanks();
    const body = this.nested(() => this.#parseCompound());
    if (!body) return this.#parseSimple();
    const redirections: ShellRedirection[] = [];
    while (this.#parseRedirection(redirections));
    return redirections.length === 0 ? body : { kind: 'redirected', body, redirections };
  }

  #parseCompound(): ShellCommand | undefined {
    const { span } = this;
    if (this.peek(/\(\(/y)) throw unsupportedSyntaxError('((', span);
    if (this.take(/\(/y)) {
      const body = this.#parseBlock();
      if (!this.take(/\)/y)) throw invalidSyntaxError(this.span);
      return { kind: 'subshell', body };
    }
    const keyword = this.take(KEYWORD);
    switch (keyword) {
      case undefined:
        return this.#parseFunction();
      case '{':
        return this.#parseBlock('}');
      case 'if':
        return this.#parseIf();
      case 'while':
      case 'until': {
        const conditionBlock = this.#parseBlock('do');
        const condition: ShellCommand =
          keyword === 'until' ? { kind: 'not', body: conditionBlock } : conditionBlock;
        return { kind: 'while', condition, body: this.#parseBlock('done') };
      }
      case 'for':
        return this.#parseFor();
      case 'case':
        return this.#parseCase();
      default:
        throw unsupportedSyntaxError(keyword, span);
    }
  }

  #parseFunction(): ShellCommand | undefined {
    const name = this.take(/[a-z_]\w*(?= ?\(\))/iy);
    if (name === undefined) return undefined;
    this.take(/ ?\(\)/y);
    this.#skipLines();
    this.#expect('{');
    const body = this.#parseBlock('}');
    this.#skipBlanks();
    // We do not support `f() { ...; } >log`, whose redirection would apply to every call of f.
    if (this.peek(/\d?[<>]/y)) throw invalidSyntaxError(this.span);
    return { kind: 'function', name, body };
  }

  #parseIf(): ShellCommand {
    const condition = this.#parseBlock('then');
    const body = this.#parseBlock();
    if (this.#takeKeyword('elif'))
      return { kind: 'if', condition, body, otherwise: this.nested(() => this.#parseIf()) };
    const otherwise = this.#takeKeyword('else') ? this.#parseBlock() : EMPTY_COMMAND;
    this.#expect('fi');
    return { kind: 'if', condition, body, otherwise };
  }

  #parseFor(): ShellCommand {
    const name = this.#expectWord().plainText ?? '';
    if (!/^[a-z_]\w*$/i.test(name)) throw invalidSyntaxError(this.span);
    this.#expect('in');
    const words: ScriptWord[] = [];
    for (let word = this.#nextWord(); word; word = this.#nextWord()) words.push(word);
    this.take(/;/y);
    this.#skipLines();
    this.#expect('do');
    return { kind: 'for', name, words, body: this.#parseBlock('done') };
  }

  #parseCase(): ShellCommand {
    const word = this.#expectWord();
    this.#skipLines();
    this.#expect('in');
    const branches: CaseBranch[] = [];
    for (this.#skipLines(); !this.#takeKeyword('esac'); this.#skipLines()) {
      this.take(/\(/y);
      const patterns: ScriptWord[] = [];
      do {
        patterns.push(this.#expectWord());
        this.#skipBlanks();
      } while (this.take(/\|/y));
      if (!this.take(/\)/y)) throw invalidSyntaxError(this.span);
      branches.push({ patterns, body: this.#parseList() });
      if (!this.take(/;;/y) && this.peek(KEYWORD) !== 'esac') throw invalidSyntaxError(this.span);
    }
    return { kind: 'case', word, branches };
  }

  #parseSimple(): ShellCommand {
    const from = this.position;
    const assignments: Assignment[] = [];
    const words: ScriptWord[] = [];
    const redirections: ShellRedirection[] = [];
    let end = from;
    for (; ; end = this.position) {
      if (this.#parseRedirection(redirections)) continue;
      const word = this.parseWord();
      if (!word) break;
      const assignment = words.length === 0 ? assignmentOf(word) : undefined;
      if (assignment?.appends && this.dialect !== 'bash')
        throw unsupportedSyntaxError('+=', spanOf(word.source));
      if (assignment) assignments.push(assignment);
      else words.push(word);
    }
    if (end === from || this.peek(/\(/y)) throw invalidSyntaxError(this.span);
    return { kind: 'simple', assignments, words, redirections, span: spanOf(this.chars.slice(from, end)) };
  }

  /** @returns whether there was a redirection */
  #parseRedirection(redirections: ShellRedirection[]): boolean {
    this.#skipBlanks();
    const { span } = this;
    if (this.dialect === 'bash' && this.take(/&>(?!>)/y)) {
      redirections.push({ descriptor: 1, operator: '>', target: this.#expectWord() });
      redirections.push({ descriptor: 2, operator: '>&', target: { parts: [], source: [], plainText: '1' } });
      return true;
    }
    const token = this.take(/\d{0,9}[<>][<>&|]*/y);
    if (token === undefined) return false;
    const [, output = '1', operator] = /^([12])?(>>|>&|>)$/.exec(token) ?? [];
    if (operator === '>' || operator === '>>' || operator === '>&')
      redirections.push({ descriptor: Number(output), operator, target: this.#expectWord() });
    else if (token === '<') redirections.push({ descriptor: 0, operator: '<', target: this.#expectWord() });
    else if (token === '<<') {
      const stripsTabs = this.take(/-/y) !== undefined;
      const redirection: ShellRedirection = { descriptor: 0, operator: '<<', target: this.#expectWord() };
      redirections.push(redirection);
      this.#hereDocuments.push({ redirection, stripsTabs });
    } else throw unsupportedSyntaxError(token.replace(/^\d+/, '').slice(0, 3), span);
    return true;
  }

  /** If the end of a here-document stands on the line of its start, something has joined its lines, as YAML does after `>`. */
  #unterminatedDocumentError({ source }: ScriptWord): UnknownStart {
    const delimiter = textOf(source).replace(/["'\\]/g, '');
    const from = this.chars.indexOf(source[0] as TracedChar) + source.length;
    const [rest = ''] = this.code.slice(from).split('\n', 1);
    if (!rest.split(/[\s;]+/).includes(delimiter)) return invalidSyntaxError(spanOf(source));
    return new UnknownStart(text('the lines of a here-document are joined'), spanOf(source), {
      kind: 'foldedDocument',
    });
  }

  #readDocument({ redirection, stripsTabs }: HereDocument): void {
    const { parts, source, plainText } = redirection.target;
    const delimiter = parts.map((part) => (part.kind === 'text' ? textOf(part.chars) : '$')).join('');
    if (!/^[\w.-]+$/.test(delimiter)) throw unsupportedSyntaxError('<<', spanOf(source));
    const body: TracedChar[] = [];
    for (;;) {
      if (this.position >= this.code.length) throw this.#unterminatedDocumentError(redirection.target);
      if (stripsTabs) this.take(/\t*/y);
      const from = this.position;
      const line = this.take(/[^\n]*\n?/y) ?? '';
      if (line === delimiter || line === `${delimiter}\n`) break;
      // Shells disagree about where the document ends after a continued line.
      if (plainText !== undefined && line.endsWith('\\\n')) throw unsupportedSyntaxError('\\', this.span);
      for (const char of this.chars.slice(from, this.position)) body.push(char);
    }
    redirection.target = {
      parts:
        plainText === undefined
          ? [{ kind: 'text', chars: body, isQuoted: true }]
          : new ScriptParser(body, this.dialect, this.depth).parseQuoted(undefined),
      source: body,
      plainText: undefined,
    };
  }
}
