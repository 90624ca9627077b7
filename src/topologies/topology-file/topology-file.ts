import {
  createScanner,
  getNodeValue,
  type Node,
  type ParseError,
  parseTree,
  printParseErrorCode,
} from 'jsonc-parser';
import { defaultSpec, type Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import {
  checkFields,
  type FieldProblem,
  invalidTopology,
  MAX_PROBLEMS,
  type TopologyFields,
} from './topology-fields';
import { baseName, nameFromFile } from './topology-file-name';
import { SHAPE_SCHEMAS } from './topology-schema';

export const LARGEST_FILE_BYTES = 2 ** 20;

/** To be called before a file is read. @throws Failure if it is too large to be a topology file */
export function checkFileSize(bytes: number, path: string): void {
  if (bytes > LARGEST_FILE_BYTES)
    throw invalidTopology(baseName(path), [
      text('The file is larger than 1 MB. Check that it is the right one.'),
    ]);
}

/** What a topology file says. */
export interface ParsedFile {
  /** Missing fields have the wizard's defaults. */
  readonly spec: Spec;
  /** Only those that the file has, in their standard form. */
  readonly fields: TopologyFields;
}

/**
 * Reads a topology file, which may have comments and trailing commas.
 * @param path absolute; provides the topology's name if the file does not
 * @throws Failure that says what is wrong, with line and column
 */
export function parseTopologyFile(content: string, path: string): ParsedFile {
  checkFileSize(content.length, path);
  const file = baseName(path);
  const { root, value, problem, at } = parseJson(content, file);
  if (problem) throw invalidTopology(file, [problem]);
  if (root?.type !== 'object' || !value)
    throw invalidTopology(file, [
      at(
        root?.offset ?? 0,
        text('The file must contain one JSON object, such as {0}.', '{ "shape": "cluster" }'),
      ),
    ]);
  const checked = checkFields(value, nameFromFile(path));
  if ('spec' in checked) return checked;
  throw invalidTopology(
    file,
    checked.problems.slice(0, MAX_PROBLEMS).map((problem) => at(offsetOf(problem, root), problem.what)),
  );
}

/** The spec of {@link parseTopologyFile}. */
export const readTopologyFile = (content: string, path: string): Spec =>
  parseTopologyFile(content, path).spec;

export interface ParsedJson {
  /** Undefined if the file is empty. */
  readonly root?: Node | undefined;
  readonly value?: object;
  /** Why it is not valid JSON. */
  readonly problem?: Text | undefined;
  /** Puts the file, line and column before a text. */
  at(offset: number, what: Text): Text;
}

/** Parses JSON as people write it, with comments and trailing commas. */
export function parseJson(content: string, file: string): ParsedJson {
  const source = content.replace(/^\uFEFF/, '');
  const at = (offset: number, what: Text): Text => {
    const lines = source.slice(0, offset).split(/\r\n?|\n/);
    return text('{0}: {1}', `${file}:${lines.length}:${(lines.at(-1)?.length ?? 0) + 1}`, what);
  };
  const errors: ParseError[] = [];
  try {
    const root = parseTree(withPlainSpaces(source), errors, {
      allowTrailingComma: true,
      allowEmptyContent: true,
    });
    const [error] = errors;
    const problem =
      error && at(error.offset, text('The file is not valid JSON: {0}', syntaxAdvice(error, source)));
    return { root, value: root && getNodeValue(root), problem, at };
  } catch (error) {
    // The parser is recursive, and thousands of nested brackets overflow the stack.
    if (error instanceof RangeError) return { root: { type: 'null', offset: 0, length: 0 }, at };
    throw error;
  }
}

/** Spaces that JSON does not allow, and invisible characters. They come with text from web pages, chats and input methods. */
const ODD_SPACE = /[^\S \t\r\n]|[\u200b-\u200f\u2060]/g;

/** Replaces odd spaces outside strings and comments with plain ones, which keeps all offsets. */
export function withPlainSpaces(source: string): string {
  if (source.search(ODD_SPACE) < 0) return source;
  const scanner = createScanner(source);
  const tokens: string[] = [];
  while (scanner.getPosition() < source.length) {
    scanner.scan();
    const token = source.slice(scanner.getTokenOffset(), scanner.getPosition());
    tokens.push(/^["/]/.test(token) ? token : token.replace(ODD_SPACE, ' '));
  }
  return tokens.join('');
}

function offsetOf({ path: [name, index], inName }: FieldProblem, root: Node): number {
  // Of two fields with one name, the last counts.
  const [key, value] =
    root.children?.findLast(({ children }) => children?.[0]?.value === name)?.children ?? [];
  const item = typeof index === 'number' ? value?.children?.[index] : undefined;
  return ((inName ? key : (item ?? value)) ?? root).offset;
}

function syntaxAdvice({ error, offset }: ParseError, source: string): Text {
  if (source.startsWith('```', offset)) return text('remove the lines with {0}, which are Markdown.', '```');
  const missing = (symbol: string): Text => text('“{0}” is missing.', symbol);
  switch (printParseErrorCode(error)) {
    case 'CommaExpected':
      return missing(',');
    case 'ColonExpected':
      return missing(':');
    case 'CloseBraceExpected':
      return missing('}');
    case 'CloseBracketExpected':
      return missing(']');
    case 'UnexpectedEndOfComment':
      return missing('*/');
    case 'UnexpectedEndOfString':
      return missing('"');
    case 'ValueExpected':
      return text('a value is missing.');
    case 'EndOfFileExpected':
      return text('there is more text after the end of the JSON value.');
    case 'InvalidEscapeCharacter':
    case 'InvalidUnicode':
      return text('a backslash in a string must be doubled.');
    default:
      return text('unexpected text. Names and strings need straight double quotes.');
  }
}

/** Writes a spec as a topology file, without defaults and without fields that do not apply to its shape. */
export function topologyFile(spec: Spec): string {
  const usual = Object.entries(defaultSpec(spec.shape, spec.name, spec.image));
  const asUsual = new Map(usual.map(([key, value]) => [key, JSON.stringify(value)]));
  const always = [
    'shape',
    'name',
    'image',
    'replicas',
    'sentinels',
    'quorum',
    'masters',
    'replicasPerMaster',
  ];
  const kept = Object.entries(spec).filter(
    ([key, value]) =>
      key in SHAPE_SCHEMAS[spec.shape].shape &&
      (always.includes(key) || asUsual.get(key) !== JSON.stringify(value)),
  );
  return `${JSON.stringify(Object.fromEntries(kept), null, 2)}\n`;
}
