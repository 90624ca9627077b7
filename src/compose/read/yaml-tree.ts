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
import {
  type SourceSpan,
  type TracedChar,
  type TracedText,
  tracedTextToString,
  type YamlScalarRange,
} from '../../core/startup/traced';
import { hasInvisibleChar, invisibleCharName, type StrayInvisibleChar } from './invisible';
import {
  describeExpansionLimit,
  describeNestingTooDeep,
  MAX_EXPANDED_CHARS,
  MAX_NESTING_DEPTH,
  memoizeByFileContent,
  UnreadableFileFailure,
  VALUE_OVERHEAD_CHARS,
} from './limits';
import { applyTextEdits, lineEndOffset, lineStartOffset } from './text-edit';
import { createFileOffsetMapper, strayCharsInYamlLayout } from './yaml-stray-chars';

interface YamlNodeBase {
  readonly span: SourceSpan;
  readonly tag: string | undefined;
  readonly anchor: string | undefined;
  /** About how many characters it has, with its aliases written out. */
  readonly expandedCharCount: number;
  /** How many levels of collections the node has, with its aliases written out. */
  readonly nestingDepth: number;
}

export interface YamlScalar extends YamlNodeBase {
  readonly kind: 'scalar';
  readonly text: string;
  readonly chars: TracedText;
  /** Whether it has no quotes, and is no block. */
  readonly isPlain: boolean;
  readonly isNull: boolean;
}

export interface YamlList extends YamlNodeBase {
  readonly kind: 'list';
  readonly isFlow: boolean;
  readonly items: readonly YamlItem[];
}

export interface YamlMap extends YamlNodeBase {
  readonly kind: 'map';
  readonly isFlow: boolean;
  /** The entries as they are written in the map, merge keys included. */
  readonly items: readonly YamlEntry[];
  /** The maps that it merges, with the one that wins last. */
  readonly mergedMaps: readonly YamlMap[];
  /** The entries by key, after merge keys have been followed. */
  readonly resolvedEntries: ReadonlyMap<string, YamlEntry>;
}

export type YamlNode = YamlScalar | YamlList | YamlMap;

export interface YamlItem {
  readonly value: YamlNode;
  /** The span of the value, or of the alias that stands for it. */
  readonly valueSpan: SourceSpan;
  readonly isAlias: boolean;
  /** Where the item is, including its key. */
  readonly fullSpan: SourceSpan;
}

export interface YamlEntry extends YamlItem {
  readonly key: string;
}

/** The parser's own messages may quote the line, which may have a password. */
const PARSE_ERROR_REASONS: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'invalid escape in double quotes',
  BAD_INDENT: 'wrong indentation, or an unclosed bracket',
  BAD_SCALAR_START: 'a value that starts with this character needs quotes',
  BLOCK_AS_IMPLICIT_KEY: 'wrong indentation, or a value with a colon that needs quotes',
  MISSING_CHAR: 'a quote, comma, colon or space is missing',
  MULTILINE_IMPLICIT_KEY: 'wrong indentation, or a missing colon',
  TAB_AS_INDENT: 'tabs cannot indent',
};

/** The maps at the top of a file's documents. @throws UnreadableFileFailure if it is not YAML, or exceeds a limit */
export const readYaml = memoizeByFileContent((file, rawContent): readonly YamlMap[] => {
  // The parser does not take a lone carriage return for a line break, as Compose does.
  const content = rawContent.replace(/\r(?!\n)/g, '\n');
  const roots: YamlMap[] = [];
  const reader = new YamlReader(file, content);

  for (const document of reader.documents()) {
    const root = document.contents && reader.readNode(document.contents, false, 0);
    if (root?.kind === 'map') roots.push(root);
  }
  return roots;
});

class YamlReader {
  /**
   * The value of each anchor; undefined while it is being read. The parser's own way to follow an alias searches the
   * whole document.
   */
  readonly #anchors = new Map<string, YamlNode | undefined>();

  /** The layout is read as it looks, so that a check can report these characters, and a fix can correct them. */
  readonly #strayChars: readonly StrayInvisibleChar[];
  readonly #toFileOffset: (offset: number) => number;

  constructor(
    readonly file: string,
    readonly content: string,
  ) {
    this.#strayChars = strayCharsInYamlLayout(content);
    this.#toFileOffset = createFileOffsetMapper(this.#strayChars);
  }

  *documents(): Generator<Document.Parsed> {
    const composer = new Composer({ merge: true, uniqueKeys: false, logLevel: 'silent' });
    for (const document of composer.compose(this.#tokens(), true)) {
      const [error] = document.errors;
      if (error) {
        const start = this.#toFileOffset(error.pos[0]);
        const span = { file: this.file, start, end: start };
        if (error.code === 'RESOURCE_EXHAUSTION')
          throw new UnreadableFileFailure(describeNestingTooDeep(this.file), span, this.content);
        const line = this.content.slice(
          lineStartOffset(this.content, span.start),
          lineEndOffset(this.content, span.start),
        );
        const invisibleChar =
          this.#strayChars.length === 0 ? line.split('').find(hasInvisibleChar) : undefined;
        const reason = PARSE_ERROR_REASONS[error.code] ?? 'this is not expected here';
        throw this.#invalidYamlError(
          span,
          invisibleChar
            ? `${reason}; the line has the invisible character ${invisibleCharName(invisibleChar)}`
            : reason,
        );
      }
      yield document;
    }
  }

  /** The tokens up to the first invalid one. The composer would make an error of each further one, which is slow. */
  *#tokens(): Generator<CST.Token> {
    const edits = this.#strayChars.map((strayChar) => ({ ...strayChar, file: this.file }));
    const parser = new Parser();
    for (const lexeme of new Lexer().lex(applyTextEdits(this.content, edits))) {
      for (const token of parser.next(lexeme)) {
        yield token;
        if (token.type === 'error') return;
      }
      // Each open level takes memory until the document ends. The exact limit is checked on the tree.
      if (parser.stack.length > 2 * MAX_NESTING_DEPTH) {
        const start = this.#toFileOffset(parser.stack[MAX_NESTING_DEPTH + 1]?.offset ?? 0);
        throw new UnreadableFileFailure(
          describeNestingTooDeep(this.file),
          { file: this.file, start, end: start },
          this.content,
        );
      }
    }
    yield* parser.end();
  }

  readNode(source: Node, isInFlow: boolean, depth: number): YamlNode {
    const span = this.#spanOf(source);
    if (isAlias(source) && !this.#anchors.has(source.source))
      throw this.#invalidYamlError(
        span,
        'no anchor of this name comes before it; a value that starts with * needs quotes',
      );
    if (isAlias(source) && !this.#anchors.get(source.source))
      throw this.#invalidYamlError(span, 'the alias is circular');
    const anchor = isAlias(source) ? undefined : source.anchor;
    if (anchor) this.#anchors.set(anchor, undefined);
    const node = isAlias(source)
      ? this.#anchors.get(source.source)
      : depth <= MAX_NESTING_DEPTH && this.#readValue(source, span, isInFlow, depth);
    if (!node || depth + node.nestingDepth > MAX_NESTING_DEPTH)
      throw new UnreadableFileFailure(describeNestingTooDeep(this.file), span, this.content);
    if (anchor && !this.#anchors.get(anchor)) this.#anchors.set(anchor, node);
    return node;
  }

  #invalidYamlError(span: SourceSpan, reason: string): UnreadableFileFailure {
    return new UnreadableFileFailure(text('{0} is not valid YAML', this.file), span, this.content, reason);
  }

  #readValue(node: Exclude<Node, Alias>, span: SourceSpan, isInFlow: boolean, depth: number): YamlNode {
    if (!isSeq(node) && !isMap(node)) return this.#readScalar(node, span, isInFlow);
    const isFlow = isInFlow || node.flow === true;
    let size = VALUE_OVERHEAD_CHARS;
    let height = 1;
    const itemOf = (source: Node): YamlItem => {
      const value = this.readNode(source, isFlow, depth + 1);
      const valueSpan = isAlias(source) ? this.#spanOf(source) : value.span;
      size += value.expandedCharCount;
      height = Math.max(height, value.nestingDepth + 1);
      if (size > MAX_EXPANDED_CHARS)
        throw new UnreadableFileFailure(describeExpansionLimit(this.file), valueSpan, this.content);
      return { value, valueSpan, isAlias: isAlias(source), fullSpan: valueSpan };
    };
    // The parser counts the comments that follow a block as part of it.
    const commonFields = (items: readonly YamlItem[]) => ({
      span: node.flow ? span : { ...span, end: items.at(-1)?.fullSpan.end ?? span.end },
      tag: node.tag,
      anchor: node.anchor,
      expandedCharCount: size,
      nestingDepth: height,
      isFlow,
    });
    if (isSeq(node)) {
      // `!!pairs` and `!!omap` make lists of something else.
      const items = node.items.filter(isNode).map(itemOf);
      return { ...commonFields(items), kind: 'list', items };
    }
    const items = node.items.map(({ key, value }): YamlEntry => {
      const name = isNode(key) ? itemOf(key) : this.#missingValue(span.start);
      const item = isNode(value) ? itemOf(value) : this.#missingValue(name.valueSpan.end);
      const entrySpan = { ...name.valueSpan, end: item.valueSpan.end };
      return { ...item, key: name.value.kind === 'scalar' ? name.value.text : '', fullSpan: entrySpan };
    });
    const merged = mergedMapsIn(items);
    const allEntries = [...merged.flatMap(yamlEntriesOf), ...items.filter(({ key }) => key !== '<<')];
    return {
      ...commonFields(items),
      kind: 'map',
      items,
      mergedMaps: merged,
      resolvedEntries: new Map(allEntries.map((one) => [one.key, one])),
    };
  }

  #readScalar(node: Scalar, span: SourceSpan, isInFlow: boolean): YamlScalar {
    const isPlain = (node.type ?? 'PLAIN') === 'PLAIN';
    const value = node.source ?? String(node.value ?? '');
    // The parser takes whatever has one of Compose's tags for a string.
    const isNull = node.value === null || (node.tag === '!override' && isPlain && /^(null|~|)$/.test(value));
    let tracedChars: TracedText | undefined;
    const trace = (): TracedText => (isNull ? [] : this.#traceChars(node, isInFlow));
    return {
      kind: 'scalar',
      span,
      tag: node.tag,
      anchor: node.anchor,
      expandedCharCount: VALUE_OVERHEAD_CHARS + value.length,
      nestingDepth: 0,
      text: value,
      isPlain,
      isNull,
      // Most values are never traced.
      get chars() {
        tracedChars ??= trace();
        return tracedChars;
      },
    };
  }

  /** The value of a key without a colon, as in `{default}`. */
  #missingValue(offset: number): YamlItem {
    const span = { file: this.file, start: offset, end: offset };
    return {
      value: this.#readScalar(new Scalar(null), span, false),
      valueSpan: span,
      isAlias: false,
      fullSpan: span,
    };
  }

  #spanOf({ range }: Node): SourceSpan {
    let [start = 0, end = 0] = (range ?? []).map(this.#toFileOffset);
    // The offset of an end belongs before the characters that were left out there.
    if (range && end > start) end = this.#toFileOffset(range[1] - 1) + 1;
    while (end > start && ' \t\r\n'.includes(this.content.charAt(end - 1))) end--;
    return { file: this.file, start, end };
  }

  #traceChars(node: Scalar, isInFlow: boolean): TracedText {
    const span = this.#spanOf(node);
    const style = SCALAR_STYLES[node.type ?? 'PLAIN'];
    const scalar = { start: span.start, end: span.end, style, isInFlow };
    const sourceChars = sourceCharsOf(
      this.content,
      scalar,
      node.range ? this.#toFileOffset(node.range[1]) : span.end,
    );
    const value = node.source ?? String(node.value);
    let nextIndex = 0;
    let position = sourceChars[0]?.start ?? span.start + (style === 'plain' ? 0 : 1);
    const spansAt = (start: number, end: number): SourceSpan[] => [{ file: this.file, start, end, scalar }];
    if (value === '') return [{ char: '', spans: spansAt(position, position) }];
    return value.split('').map((char): TracedChar => {
      const sourceIndex = indexOfSourceChar(sourceChars, nextIndex, char);
      const { start = position, end = position } = sourceChars[sourceIndex] ?? {};
      if (sourceIndex >= 0) nextIndex = sourceIndex + 1;
      position = end;
      return { char, spans: spansAt(start, end) };
    });
  }
}

const SCALAR_STYLES = {
  PLAIN: 'plain',
  QUOTE_SINGLE: 'single',
  QUOTE_DOUBLE: 'double',
  BLOCK_FOLDED: 'block',
  BLOCK_LITERAL: 'block',
} as const;

interface SourceChar {
  /** Undefined for an escape, which may stand for any. */
  readonly char: string | undefined;
  readonly start: number;
  readonly end: number;
}

function sourceCharsOf(
  content: string,
  { start, end, style }: YamlScalarRange,
  blockEnd: number,
): SourceChar[] {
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
    .filter(([token]) => !/^\\\r?\n/.test(token))
    .map(({ 0: token, index }) => ({
      char: token.length > 1 && style === 'double' ? undefined : token[0],
      start: from + index,
      end: from + index + token.length,
    }));
}

/** Folding and indentation only add and drop white space, so all other characters are written in the same order. */
function indexOfSourceChar(sourceChars: readonly SourceChar[], from: number, char: string): number {
  let spaceIndex = -1;
  for (let i = from; i < sourceChars.length; i++) {
    const sourceChar = sourceChars[i]?.char;
    if (sourceChar === char) return i;
    if (sourceChar === undefined) return char === ' ' && spaceIndex >= 0 ? spaceIndex : i;
    if (/\S/.test(sourceChar) && !hasInvisibleChar(sourceChar)) break;
    if (spaceIndex < 0) spaceIndex = i;
  }
  return /\s/.test(char) ? spaceIndex : -1;
}

const mergedMapsIn = (items: readonly YamlEntry[]): YamlMap[] =>
  items
    .filter(({ key }) => key === '<<')
    .flatMap(({ value }) => (value.kind === 'list' ? value.items.map((item) => item.value) : value))
    .flatMap((one) => (one.kind === 'map' ? one : []))
    .reverse();

/** The value at a path of keys and positions. */
export const yamlNodeAt = (node: YamlNode | undefined, ...path: readonly string[]): YamlNode | undefined =>
  path.reduce((current, key) => {
    if (current?.kind === 'list') return current.items[Number(key)]?.value;
    return current?.kind === 'map' ? current.resolvedEntries.get(key)?.value : undefined;
  }, node);

export const yamlEntriesOf = (node: YamlNode | undefined): YamlEntry[] =>
  node?.kind === 'map' ? [...node.resolvedEntries.values()] : [];

/** The items of a list, or a scalar that stands for a list of one. */
export function yamlItemsOf(node: YamlNode | undefined): YamlNode[] {
  if (node?.kind === 'list') return node.items.map(({ value }) => value);
  return node?.kind === 'scalar' && !node.isNull ? [node] : [];
}

export type PlainYaml =
  string | number | boolean | null | readonly PlainYaml[] | { readonly [key: string]: PlainYaml };

export function toPlainYaml(node: YamlNode): PlainYaml {
  if (node.kind === 'scalar') return node.isNull ? null : tracedTextToString(node.chars);
  if (node.kind === 'list') return node.items.map(({ value }) => toPlainYaml(value));
  return Object.fromEntries(yamlEntriesOf(node).map(({ key, value }) => [key, toPlainYaml(value)]));
}
