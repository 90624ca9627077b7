/** Parses a start script in time that is proportional to its length (POSIX, "Shell Grammar"). */

import { text } from '../../model/text';
import {
  sourceSpanOf,
  type TracedChar,
  type TracedText,
  tracedTextToString,
  withoutEmptyValuePlaceholders,
} from '../traced';
import {
  invalidSyntaxError,
  SCRIPT_LIMITS,
  scriptTooComplexError,
  UnknownStartError,
  unsupportedSyntaxError,
} from '../unknown';
import { ShellWordParser } from './parse-words';
import {
  type CaseBranch,
  parseShellAssignment,
  type ScriptDialect,
  type ScriptWord,
  type ShellAssignment,
  type ShellRedirection,
  type ShellSyntaxNode,
} from './syntax';

/** @throws UnknownStart */
export function parseShellScript(source: TracedText, dialect: ScriptDialect): ShellSyntaxNode {
  const chars = withoutEmptyValuePlaceholders(source);
  if (chars.length > SCRIPT_LIMITS.script) throw scriptTooComplexError(chars[0]?.spans[0]);
  // A variable that Compose would fill in counts as one value, as it does outside a script.
  if (chars.some(({ isUnknown, unsetVariableName: unset }) => isUnknown && !unset))
    throw new UnknownStartError(text('a part of the script is known only when it runs'), sourceSpanOf(chars));
  const invalidChar = chars.find(({ char }) => char === '\r' || char === '\0');
  if (invalidChar)
    throw new UnknownStartError(
      text('the script has Windows line endings, or is not text'),
      invalidChar.spans[0],
    );
  return new ScriptParser(chars, dialect, 0).parseScript();
}

/** The words with which some text begins, up to the first operator or the first syntax that is not followed. */
export function parseLeadingWords(chars: TracedText): ScriptWord[] {
  return new ScriptParser(chars, 'bash', 0).parseLeadingWords();
}

const KEYWORD =
  /(?:if|then|elif|else|fi|while|until|for|do|done|case|esac|in|function|select|time|coproc|[{}!])(?=[ \t\n;&|<>()]|$)/y;

const CLOSING_KEYWORDS = new Set(['then', 'elif', 'else', 'fi', 'do', 'done', 'esac', '}']);

const EMPTY_COMMAND: ShellSyntaxNode = { kind: 'list', commands: [] };

interface HereDocument {
  readonly redirection: ShellRedirection;
  readonly stripsTabs: boolean;
}

class ScriptParser extends ShellWordParser {
  /** The here-documents whose lines begin after the present line. */
  #pendingHereDocuments: HereDocument[] = [];

  parseScript(): ShellSyntaxNode {
    const body = this.#parseList();
    const [unterminated] = this.#pendingHereDocuments;
    if (unterminated && this.position >= this.code.length)
      throw this.#unterminatedHereDocumentError(unterminated.redirection.target);
    if (this.position < this.code.length || this.#pendingHereDocuments.length > 0)
      throw invalidSyntaxError(this.currentSpan);
    return body;
  }

  parseLeadingWords(): ScriptWord[] {
    const words: ScriptWord[] = [];
    try {
      for (let word = this.#nextWord(); word && !this.peek(/[<>]/y); word = this.#nextWord())
        words.push(word);
    } catch (error) {
      if (!(error instanceof UnknownStartError)) throw error;
    }
    return words;
  }

  protected parseSubstitution(): ShellSyntaxNode {
    const outerDocuments = this.#pendingHereDocuments;
    this.#pendingHereDocuments = [];
    const body = this.#parseList();
    if (!this.consume(/\)/y) || this.#pendingHereDocuments.length > 0)
      throw invalidSyntaxError(this.currentSpan);
    this.#pendingHereDocuments = outerDocuments;
    return body;
  }

  protected parseBackquoted(chars: TracedText): ShellSyntaxNode {
    return new ScriptParser(chars, this.dialect, this.depth).parseScript();
  }

  #skipBlanks(): void {
    while (this.consume(/[ \t]+|\\\n/y));
    this.consume(/#[^\n]*/y);
  }

  #skipLines(): void {
    for (this.#skipBlanks(); this.consume(/\n/y); this.#skipBlanks())
      for (const document of this.#pendingHereDocuments.splice(0)) this.#readHereDocument(document);
  }

  #nextWord(): ScriptWord | undefined {
    this.#skipBlanks();
    return this.parseWord();
  }

  #expectWord(): ScriptWord {
    const word = this.#nextWord();
    if (!word) throw invalidSyntaxError(this.currentSpan);
    return word;
  }

  #consumeKeyword(keyword: string): boolean {
    this.#skipBlanks();
    return this.peek(KEYWORD) === keyword && this.consume(KEYWORD) !== undefined;
  }

  #expectKeyword(keyword: string): void {
    if (!this.#consumeKeyword(keyword)) throw invalidSyntaxError(this.currentSpan);
  }

  /** Commands up to whatever closes a block. */
  #parseList(): ShellSyntaxNode & { kind: 'list' | 'pipeline' } {
    const commands: ShellSyntaxNode[] = [];
    for (this.#skipLines(); !this.#isAtListEnd(); this.#skipLines()) {
      commands.push(this.#parseChain());
      if (this.peek(/&/y)) throw unsupportedSyntaxError('&', this.currentSpan);
      if (!this.consume(/;(?!;)/y) && !this.peek(/\n/y)) break;
    }
    return { kind: 'list', commands };
  }

  #isAtListEnd(): boolean {
    return this.peek(/\)|;;|$/y) !== undefined || CLOSING_KEYWORDS.has(this.peek(KEYWORD) ?? '');
  }

  /** @param closing the keyword that must follow, if there is only one that can */
  #parseBlock(closing?: string): ShellSyntaxNode {
    const body = this.#parseList();
    if (body.commands.length === 0) throw invalidSyntaxError(this.currentSpan);
    if (closing) this.#expectKeyword(closing);
    return body;
  }

  #parseChain(): ShellSyntaxNode {
    const first = this.#parsePipeline();
    const rest: { after: 'ok' | 'failed'; command: ShellSyntaxNode }[] = [];
    for (let operator = this.consume(/&&|\|\|/y); operator; operator = this.consume(/&&|\|\|/y)) {
      this.#skipLines();
      rest.push({ after: operator === '&&' ? 'ok' : 'failed', command: this.#parsePipeline() });
    }
    return rest.length === 0 ? first : { kind: 'chain', first, rest };
  }

  #parsePipeline(): ShellSyntaxNode {
    const isNegated = this.#consumeKeyword('!');
    const first = this.#parseCommand();
    const commands = [first];
    while (this.consume(/\|(?!\|)/y)) {
      this.#skipLines();
      commands.push(this.#parseCommand());
    }
    const body: ShellSyntaxNode = commands.length === 1 ? first : { kind: 'pipeline', commands };
    return isNegated ? { kind: 'not', body } : body;
  }

  #parseCommand(): ShellSyntaxNode {
    this.#skipBlanks();
    const body = this.withNestingLimit(() => this.#parseCompound());
    if (!body) return this.#parseSimple();
    const redirections: ShellRedirection[] = [];
    while (this.#parseRedirection(redirections));
    return redirections.length === 0 ? body : { kind: 'redirected', body, redirections };
  }

  #parseCompound(): ShellSyntaxNode | undefined {
    const { currentSpan } = this;
    if (this.peek(/\(\(/y)) throw unsupportedSyntaxError('((', currentSpan);
    if (this.consume(/\(/y)) {
      const body = this.#parseBlock();
      if (!this.consume(/\)/y)) throw invalidSyntaxError(this.currentSpan);
      return { kind: 'subshell', body };
    }
    const keyword = this.consume(KEYWORD);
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
        const condition: ShellSyntaxNode =
          keyword === 'until' ? { kind: 'not', body: conditionBlock } : conditionBlock;
        return { kind: 'while', condition, body: this.#parseBlock('done') };
      }
      case 'for':
        return this.#parseFor();
      case 'case':
        return this.#parseCase();
      default:
        throw unsupportedSyntaxError(keyword, currentSpan);
    }
  }

  #parseFunction(): ShellSyntaxNode | undefined {
    const name = this.consume(/[a-z_]\w*(?= ?\(\))/iy);
    if (name === undefined) return undefined;
    this.consume(/ ?\(\)/y);
    this.#skipLines();
    this.#expectKeyword('{');
    const body = this.#parseBlock('}');
    this.#skipBlanks();
    // We do not support `f() { ...; } >log`, whose redirection would apply to every call of f.
    if (this.peek(/\d?[<>]/y)) throw invalidSyntaxError(this.currentSpan);
    return { kind: 'function', name, body };
  }

  #parseIf(): ShellSyntaxNode {
    const condition = this.#parseBlock('then');
    const body = this.#parseBlock();
    if (this.#consumeKeyword('elif'))
      return { kind: 'if', condition, body, otherwise: this.withNestingLimit(() => this.#parseIf()) };
    const otherwise = this.#consumeKeyword('else') ? this.#parseBlock() : EMPTY_COMMAND;
    this.#expectKeyword('fi');
    return { kind: 'if', condition, body, otherwise };
  }

  #parseFor(): ShellSyntaxNode {
    const name = this.#expectWord().literalText ?? '';
    if (!/^[a-z_]\w*$/i.test(name)) throw invalidSyntaxError(this.currentSpan);
    this.#expectKeyword('in');
    const words: ScriptWord[] = [];
    for (let word = this.#nextWord(); word; word = this.#nextWord()) words.push(word);
    this.consume(/;/y);
    this.#skipLines();
    this.#expectKeyword('do');
    return { kind: 'for', name, words, body: this.#parseBlock('done') };
  }

  #parseCase(): ShellSyntaxNode {
    const word = this.#expectWord();
    this.#skipLines();
    this.#expectKeyword('in');
    const branches: CaseBranch[] = [];
    for (this.#skipLines(); !this.#consumeKeyword('esac'); this.#skipLines()) {
      this.consume(/\(/y);
      const patterns: ScriptWord[] = [];
      do {
        patterns.push(this.#expectWord());
        this.#skipBlanks();
      } while (this.consume(/\|/y));
      if (!this.consume(/\)/y)) throw invalidSyntaxError(this.currentSpan);
      branches.push({ patterns, body: this.#parseList() });
      if (!this.consume(/;;/y) && this.peek(KEYWORD) !== 'esac') throw invalidSyntaxError(this.currentSpan);
    }
    return { kind: 'case', word, branches };
  }

  #parseSimple(): ShellSyntaxNode {
    const from = this.position;
    const assignments: ShellAssignment[] = [];
    const words: ScriptWord[] = [];
    const redirections: ShellRedirection[] = [];
    let end = from;
    for (; ; end = this.position) {
      if (this.#parseRedirection(redirections)) continue;
      const word = this.parseWord();
      if (!word) break;
      const assignment = words.length === 0 ? parseShellAssignment(word) : undefined;
      if (assignment?.appends && this.dialect !== 'bash')
        throw unsupportedSyntaxError('+=', sourceSpanOf(word.source));
      if (assignment) assignments.push(assignment);
      else words.push(word);
    }
    if (end === from || this.peek(/\(/y)) throw invalidSyntaxError(this.currentSpan);
    return {
      kind: 'simple',
      assignments,
      words,
      redirections,
      span: sourceSpanOf(this.chars.slice(from, end)),
    };
  }

  /** @returns whether there was a redirection */
  #parseRedirection(redirections: ShellRedirection[]): boolean {
    this.#skipBlanks();
    const { currentSpan } = this;
    if (this.dialect === 'bash' && this.consume(/&>(?!>)/y)) {
      redirections.push({ descriptor: 1, operator: '>', target: this.#expectWord() });
      redirections.push({
        descriptor: 2,
        operator: '>&',
        target: { parts: [], source: [], literalText: '1' },
      });
      return true;
    }
    const token = this.consume(/\d{0,9}[<>][<>&|]*/y);
    if (token === undefined) return false;
    const [, output = '1', operator] = /^([12])?(>>|>&|>)$/.exec(token) ?? [];
    if (operator === '>' || operator === '>>' || operator === '>&')
      redirections.push({ descriptor: Number(output), operator, target: this.#expectWord() });
    else if (token === '<') redirections.push({ descriptor: 0, operator: '<', target: this.#expectWord() });
    else if (token === '<<') {
      const stripsTabs = this.consume(/-/y) !== undefined;
      const redirection: ShellRedirection = { descriptor: 0, operator: '<<', target: this.#expectWord() };
      redirections.push(redirection);
      this.#pendingHereDocuments.push({ redirection, stripsTabs });
    } else throw unsupportedSyntaxError(token.replace(/^\d+/, '').slice(0, 3), currentSpan);
    return true;
  }

  /** If the end of a here-document stands on the line of its start, something has joined its lines, as YAML does after `>`. */
  #unterminatedHereDocumentError({ source }: ScriptWord): UnknownStartError {
    const delimiter = tracedTextToString(source).replace(/["'\\]/g, '');
    const from = this.chars.indexOf(source[0] as TracedChar) + source.length;
    const [rest = ''] = this.code.slice(from).split('\n', 1);
    if (!rest.split(/[\s;]+/).includes(delimiter)) return invalidSyntaxError(sourceSpanOf(source));
    return new UnknownStartError(text('the lines of a here-document are joined'), sourceSpanOf(source), {
      kind: 'foldedDocument',
    });
  }

  #readHereDocument({ redirection, stripsTabs }: HereDocument): void {
    const { parts, source, literalText } = redirection.target;
    const delimiter = parts
      .map((part) => (part.kind === 'text' ? tracedTextToString(part.chars) : '$'))
      .join('');
    if (!/^[\w.-]+$/.test(delimiter)) throw unsupportedSyntaxError('<<', sourceSpanOf(source));
    const body: TracedChar[] = [];
    for (;;) {
      if (this.position >= this.code.length) throw this.#unterminatedHereDocumentError(redirection.target);
      if (stripsTabs) this.consume(/\t*/y);
      const from = this.position;
      const line = this.consume(/[^\n]*\n?/y) ?? '';
      if (line === delimiter || line === `${delimiter}\n`) break;
      // Shells disagree about where the document ends after a continued line.
      if (literalText !== undefined && line.endsWith('\\\n'))
        throw unsupportedSyntaxError('\\', this.currentSpan);
      for (const char of this.chars.slice(from, this.position)) body.push(char);
    }
    redirection.target = {
      parts:
        literalText === undefined
          ? [{ kind: 'text', chars: body, isQuoted: true }]
          : new ScriptParser(body, this.dialect, this.depth).parseQuoted(undefined),
      source: body,
      literalText: undefined,
    };
  }
}
