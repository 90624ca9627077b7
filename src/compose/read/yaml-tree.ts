/** YAML with the position of everything, and with aliases and merge keys followed. */
import {
  type Alias,
  Composer,
  type CST,
  type Document,
  type ErrorCode,
  isAlias,
  isMap,
  isNode,
  isSeq,
  Lexer,
  type Node,
  Parser,
  Scalar,
} from 'yaml';
import { text } from '../../core/model/text';
import { type Char, type ScalarRange, type Span, type Traced, textOf } from '../../core/startup/traced';
import { lineEnd, lineStart, withEdits } from '../edit/text-edit';
import { hasInvisible, nameOfInvisible, type Slip } from './invisible';
import {
  cachedByContent,
  expandsTooFar,
  MAX_DEPTH,
  MAX_EXPANDED,
  tooDeep,
  UnreadableFile,
  VALUE_SIZE,
} from './limits';
import { layoutSlips, offsetsBefore } from './yaml-slips';

interface Common {
  readonly span: Span;
  readonly tag: string | undefined;
  readonly anchor: string | undefined;
  /** About how many characters it has, with its aliases written out. */
  readonly size: number;
  /** How many levels of collections it has then. */
  readonly height: number;
}

export interface YamlScalar extends Common {
  readonly kind: 'scalar';
  readonly text: string;
  readonly chars: Traced;
  /** Whether it has no quotes, and is no block. */
  readonly isPlain: boolean;
  readonly isNull: boolean;
}

export interface YamlList extends Common {
  readonly kind: 'list';
  readonly isFlow: boolean;
  readonly items: readonly YamlItem[];
}

export interface YamlMap extends Common {
  readonly kind: 'map';
  readonly isFlow: boolean;
  /** The entries as they are written in the map, merge keys included. */
  readonly items: readonly YamlEntry[];
  /** The maps that it merges, with the one that wins last. */
  readonly merged: readonly YamlMap[];
  /** The entries by key, after merge keys have been followed. */
  readonly entries: ReadonlyMap<string, YamlEntry>;
}

export type YamlNode = YamlScalar | YamlList | YamlMap;

export interface YamlItem {
  readonly value: YamlNode;
  /** The value, or the alias that stands for it. */
  readonly written: Span;
  readonly isAlias: boolean;
  /** Where the item is, including its key. */
  readonly whole: Span;
}

export interface YamlEntry extends YamlItem {
  readonly key: string;
}

/** The parser's own messages may quote the line, which may have a password. */
const REASONS: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'invalid escape in double quotes',
  BAD_INDENT: 'wrong indentation, or an unclosed bracket',
  BAD_SCALAR_START: 'a value that starts with this character needs quotes',
  BLOCK_AS_IMPLICIT_KEY: 'wrong indentation, or a value with a colon that needs quotes',
  MISSING_CHAR: 'a quote, comma, colon or space is missing',
  MULTILINE_IMPLICIT_KEY: 'wrong indentation, or a missing colon',
  TAB_AS_INDENT: 'tabs cannot indent',
};

/** The maps at the top of a file's documents. @throws UnreadableFile if it is not YAML, or exceeds a limit */
export const readYaml = cachedByContent((file, written): readonly YamlMap[] => {
  // The parser does not take a lone carriage return for a line break, as Compose does.
  const content = written.replace(/\r(?!\n)/g, '\n');
  const roots: YamlMap[] = [];
  const reader = new Reader(file, content);

  for (const document of reader.documents()) {
    const root = document.contents && reader.node(document.contents, false, 0);
    if (root?.kind === 'map') roots.push(root);
  }
  return roots;
});

class Reader {
  /**
   * The value of each anchor; undefined while it is being read. The parser's own way to follow an alias searches the
   * whole document.
   */
  readonly #anchors = new Map<string, YamlNode | undefined>();

  /** The layout is read as it looks, so that a check can report these characters, and a fix can correct them. */
  readonly #slips: readonly Slip[];
  readonly #inFile: (offset: number) => number;

  constructor(
    readonly file: string,
    readonly content: string,
  ) {
    this.#slips = layoutSlips(content);
    this.#inFile = offsetsBefore(this.#slips);
  }

  *documents(): Generator<Document.Parsed> {
    const composer = new Composer({ merge: true, uniqueKeys: false, logLevel: 'silent' });
    for (const document of composer.compose(this.#tokens(), true)) {
      const [error] = document.errors;
      if (error) {
        const start = this.#inFile(error.pos[0]);
        const at = { file: this.file, start, end: start };
        if (error.code === 'RESOURCE_EXHAUSTION')
          throw new UnreadableFile(tooDeep(this.file), at, this.content);
        const line = this.content.slice(lineStart(this.content, at.start), lineEnd(this.content, at.start));
        const odd = this.#slips.length === 0 ? line.split('').find(hasInvisible) : undefined;
        const reason = REASONS[error.code] ?? 'this is not expected here';
        throw this.#invalid(
          at,
          odd ? `${reason}; the line has the invisible character ${nameOfInvisible(odd)}` : reason,
        );
      }
      yield document;
    }
  }

  /** The tokens up to the first invalid one. The composer would make an error of each further one, which is slow. */
  *#tokens(): Generator<CST.Token> {
    const edits = this.#slips.map((slip) => ({ ...slip, file: this.file }));
    const parser = new Parser();
    for (const lexeme of new Lexer().lex(withEdits(this.content, edits))) {
      for (const token of parser.next(lexeme)) {
        yield token;
        if (token.type === 'error') return;
      }
      // Each open level takes memory until the document ends. The exact limit is checked on the tree.
      if (parser.stack.length > 2 * MAX_DEPTH) {
        const start = this.#inFile(parser.stack[MAX_DEPTH + 1]?.offset ?? 0);
        throw new UnreadableFile(tooDeep(this.file), { file: this.file, start, end: start }, this.content);
      }
    }
    yield* parser.end();
  }

  node(source: Node, isInFlow: boolean, depth: number): YamlNode {
    const span = this.#spanOf(source);
    if (isAlias(source) && !this.#anchors.has(source.source))
      throw this.#invalid(
        span,
        'no anchor of this name comes before it; a value that starts with * needs quotes',
      );
    if (isAlias(source) && !this.#anchors.get(source.source))
      throw this.#invalid(span, 'the alias is circular');
    const anchor = isAlias(source) ? undefined : source.anchor;
    if (anchor) this.#anchors.set(anchor, undefined);
    const node = isAlias(source)
      ? this.#anchors.get(source.source)
      : depth <= MAX_DEPTH && this.#read(source, span, isInFlow, depth);
    if (!node || depth + node.height > MAX_DEPTH)
      throw new UnreadableFile(tooDeep(this.file), span, this.content);
    if (anchor && !this.#anchors.get(anchor)) this.#anchors.set(anchor, node);
    return node;
  }

  #invalid(at: Span, reason: string): UnreadableFile {
    return new UnreadableFile(text('{0} is not valid YAML', this.file), at, this.content, reason);
  }

  #read(node: Exclude<Node, Alias>, span: Span, isInFlow: boolean, depth: number): YamlNode {
    if (!isSeq(node) && !isMap(node)) return this.#scalar(node, span, isInFlow);
    const isFlow = isInFlow || node.flow === true;
    let size = VALUE_SIZE;
    let height = 1;
    const itemOf = (source: Node): YamlItem => {
      const value = this.node(source, isFlow, depth + 1);
      const written = isAlias(source) ? this.#spanOf(source) : value.span;
      size += value.size;
      height = Math.max(height, value.height + 1);
      if (size > MAX_EXPANDED) throw new UnreadableFile(expandsTooFar(this.file), written, this.content);
      return { value, written, isAlias: isAlias(source), whole: written };
    };
    // The parser counts the comments that follow a block as part of it.
    const common = (items: readonly YamlItem[]) => ({
      span: node.flow ? span : { ...span, end: items.at(-1)?.whole.end ?? span.end },
      tag: node.tag,
      anchor: node.anchor,
      size,
      height,
      isFlow,
    });
    if (isSeq(node)) {
      // `!!pairs` and `!!omap` make lists of something else.
      const items = node.items.filter(isNode).map(itemOf);
      return { ...common(items), kind: 'list', items };
    }
    const items = node.items.map(({ key, value }): YamlEntry => {
      const name = isNode(key) ? itemOf(key) : this.#missing(span.start);
      const item = isNode(value) ? itemOf(value) : this.#missing(name.written.end);
      const whole = { ...name.written, end: item.written.end };
      return { ...item, key: name.value.kind === 'scalar' ? name.value.text : '', whole };
    });
    const merged = mergedIn(items);
    const all = [...merged.flatMap(entriesOf), ...items.filter(({ key }) => key !== '<<')];
    return {
      ...common(items),
      kind: 'map',
      items,
      merged,
      entries: new Map(all.map((one) => [one.key, one])),
    };
  }

  #scalar(node: Scalar, span: Span, isInFlow: boolean): YamlScalar {
    const isPlain = (node.type ?? 'PLAIN') === 'PLAIN';
    const value = node.source ?? String(node.value ?? '');
    // The parser takes whatever has one of Compose's tags for a string.
    const isNull = node.value === null || (node.tag === '!override' && isPlain && /^(null|~|)$/.test(value));
    let traced: Traced | undefined;
    const trace = (): Traced => (isNull ? [] : this.#chars(node, isInFlow));
    return {
      kind: 'scalar',
      span,
      tag: node.tag,
      anchor: node.anchor,
      size: VALUE_SIZE + value.length,
      height: 0,
      text: value,
      isPlain,
      isNull,
      // Most values are never traced.
      get chars() {
        traced ??= trace();
        return traced;
      },
    };
  }

  /** The value of a key without a colon, as in `{default}`. */
  #missing(at: number): YamlItem {
    const span = { file: this.file, start: at, end: at };
    return { value: this.#scalar(new Scalar(null), span, false), written: span, isAlias: false, whole: span };
  }

  #spanOf({ range }: Node): Span {
    let [start = 0, end = 0] = (range ?? []).map(this.#inFile);
    // The offset of an end belongs before the characters that were left out there.
    if (range && end > start) end = this.#inFile(range[1] - 1) + 1;
    while (end > start && ' \t\r\n'.includes(this.content.charAt(end - 1))) end--;
    return { file: this.file, start, end };
  }

  #chars(node: Scalar, isInFlow: boolean): Traced {
    const span = this.#spanOf(node);
    const style = STYLES[node.type ?? 'PLAIN'];
    const scalar = { start: span.start, end: span.end, style, isInFlow };
    const written = writtenChars(this.content, scalar, node.range ? this.#inFile(node.range[1]) : span.end);
    const value = node.source ?? String(node.value);
    let next = 0;
    let position = written[0]?.start ?? span.start + (style === 'plain' ? 0 : 1);
    const at = (start: number, end: number): Span[] => [{ file: this.file, start, end, scalar }];
    if (value === '') return [{ char: '', spans: at(position, position) }];
    return value.split('').map((char): Char => {
      const found = indexOfWritten(written, next, char);
      const { start = position, end = position } = written[found] ?? {};
      if (found >= 0) next = found + 1;
      position = end;
      return { char, spans: at(start, end) };
    });
  }
}

const STYLES = {
  PLAIN: 'plain',
  QUOTE_SINGLE: 'single',
  QUOTE_DOUBLE: 'double',
  BLOCK_FOLDED: 'block',
  BLOCK_LITERAL: 'block',
} as const;

interface WrittenChar {
  /** Undefined for an escape, which may stand for any. */
  readonly char: string | undefined;
  readonly start: number;
  readonly end: number;
}

function writtenChars(content: string, { start, end, style }: ScalarRange, blockEnd: number): WrittenChar[] {
  const isQuoted = style === 'single' || style === 'double';
  const from = style === 'block' ? content.indexOf('\n', start) + 1 : start + Number(isQuoted);
  const pattern = {
    double: /\\(?:x..|u....|U.{8}|\r?\n|.)|[\s\S]/g,
    single: /''|[\s\S]/g,
    plain: /[\s\S]/g,
    block: /[\s\S]/g,
  };
  const body = content.slice(from, style === 'block' ? blockEnd : end - Number(isQuoted));
  return [...body.matchAll(pattern[style])]
    .filter(([piece]) => !/^\\\r?\n/.test(piece))
    .map(({ 0: piece, index }) => ({
      char: piece.length > 1 && style === 'double' ? undefined : piece[0],
      start: from + index,
      end: from + index + piece.length,
    }));
}

/** Folding and indentation only add and drop white space, so all other characters are written in the same order. */
function indexOfWritten(written: readonly WrittenChar[], from: number, char: string): number {
  let space = -1;
  for (let i = from; i < written.length; i++) {
    const other = written[i]?.char;
    if (other === char) return i;
    if (other === undefined) return char === ' ' && space >= 0 ? space : i;
    if (/\S/.test(other) && !hasInvisible(other)) break;
    if (space < 0) space = i;
  }
  return /\s/.test(char) ? space : -1;
}

const mergedIn = (items: readonly YamlEntry[]): YamlMap[] =>
  items
    .filter(({ key }) => key === '<<')
    .flatMap(({ value }) => (value.kind === 'list' ? value.items.map((item) => item.value) : value))
    .flatMap((one) => (one.kind === 'map' ? one : []))
    .reverse();

/** The value at a path of keys and positions. */
export const valueAt = (node: YamlNode | undefined, ...path: readonly string[]): YamlNode | undefined =>
  path.reduce((at, key) => {
    if (at?.kind === 'list') return at.items[Number(key)]?.value;
    return at?.kind === 'map' ? at.entries.get(key)?.value : undefined;
  }, node);

export const entriesOf = (node: YamlNode | undefined): YamlEntry[] =>
  node?.kind === 'map' ? [...node.entries.values()] : [];

/** The items of a list, or a scalar that stands for a list of one. */
export function listOf(node: YamlNode | undefined): YamlNode[] {
  if (node?.kind === 'list') return node.items.map(({ value }) => value);
  return node?.kind === 'scalar' && !node.isNull ? [node] : [];
}

export type Plain = string | number | boolean | null | readonly Plain[] | { readonly [key: string]: Plain };

export function plainOf(node: YamlNode): Plain {
  if (node.kind === 'scalar') return node.isNull ? null : textOf(node.chars);
  if (node.kind === 'list') return node.items.map(({ value }) => plainOf(value));
  return Object.fromEntries(entriesOf(node).map(({ key, value }) => [key, plainOf(value)]));
}
