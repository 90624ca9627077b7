import {
  createScanner,
  getNodeValue,
  type Node,
  type ParseError,
  parseTree,
  printParseErrorCode,
} from 'jsonc-parser';
import type { Failure } from '../../core/model/failure';
import { defaultSpec, type Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import {
  checkTopologyFields,
  type FieldProblem,
  invalidTopologyFailure,
  MAX_FIELD_PROBLEMS,
  type TopologyFields,
} from './topology-fields';
import { fileNameOf, topologyNameFromPath } from './topology-file-name';
import { SHAPE_SCHEMAS, TOPOLOGY_SIZE_FIELDS } from './topology-schema';

export const MAX_JSON_FILE_BYTES = 2 ** 20;

/** A kind of JSON file that users write. */
export interface JsonFileFormat<Parsed extends object> {
  /** The shortest valid file, shown as an example if a file holds something else. */
  readonly example: string;
  check(value: object, path: string): Parsed | { readonly problems: readonly FieldProblem[] };
  createFailure(file: string, problems: readonly Text[]): Failure;
}

export const TOPOLOGY_FILE_FORMAT: JsonFileFormat<ParsedTopologyFile> = {
  example: '{ "shape": "cluster" }',
  check: (value, path) => checkTopologyFields(value, topologyNameFromPath(path)),
  createFailure: invalidTopologyFailure,
};

/** To be called before a file is read. @throws Failure if it is too large to be of this format */
export function assertJsonFileSize(
  { createFailure }: JsonFileFormat<object>,
  bytes: number,
  path: string,
): void {
  if (bytes > MAX_JSON_FILE_BYTES)
    throw createFailure(fileNameOf(path), [
      text('The file is larger than 1 MB. Check that it is the right one.'),
    ]);
}

/** The content of a topology file. */
export interface ParsedTopologyFile {
  /** Missing fields have the wizard's defaults. */
  readonly spec: Spec;
  /** Only the fields that the file has, in their standard form. */
  readonly fields: TopologyFields;
}

/**
 * Reads a file, which may have comments and trailing commas.
 * @throws Failure that says what is wrong, with line and column
 */
export function parseJsonFile<Parsed extends object>(
  format: JsonFileFormat<Parsed>,
  content: string,
  path: string,
): Parsed {
  assertJsonFileSize(format, content.length, path);
  const file = fileNameOf(path);
  const { root, value, syntaxError: problem, withPosition } = parseJsonWithComments(content, file);
  if (problem) throw format.createFailure(file, [problem]);
  if (root?.type !== 'object' || !value)
    throw format.createFailure(file, [
      withPosition(
        root?.offset ?? 0,
        text('The file must contain one JSON object, such as {0}.', format.example),
      ),
    ]);
  const checked = format.check(value, path);
  if (!('problems' in checked)) return checked;
  throw format.createFailure(
    file,
    checked.problems
      .slice(0, MAX_FIELD_PROBLEMS)
      .map((one) => withPosition(findProblemRange(one, root).offset, one.message)),
  );
}

/** @param path absolute; provides the topology's name if the file does not @throws Failure */
export const parseTopologyFile = (content: string, path: string): ParsedTopologyFile =>
  parseJsonFile(TOPOLOGY_FILE_FORMAT, content, path);

/** The spec of {@link parseTopologyFile}. */
export const parseSpecFromFile = (content: string, path: string): Spec =>
  parseTopologyFile(content, path).spec;

export interface ParsedJson {
  /** Undefined if the file is empty. */
  readonly root?: Node | undefined;
  readonly value?: object;
  /** Why it is not valid JSON. */
  readonly syntaxError?: Text | undefined;
  /** Puts the file, line and column before a text. */
  withPosition(offset: number, what: Text): Text;
}

/** Parses JSON as people write it, with comments and trailing commas. */
export function parseJsonWithComments(content: string, file: string): ParsedJson {
  const source = content.replace(/^\uFEFF/, '');
  const withPosition = (offset: number, what: Text): Text => {
    const lines = source.slice(0, offset).split(/\r\n?|\n/);
    return text('{0}: {1}', `${file}:${lines.length}:${(lines.at(-1)?.length ?? 0) + 1}`, what);
  };
  const errors: ParseError[] = [];
  try {
    const root = parseTree(normalizeJsonSpaces(source), errors, {
      allowTrailingComma: true,
      allowEmptyContent: true,
    });
    const [error] = errors;
    const problem =
      error &&
      withPosition(error.offset, text('The file is not valid JSON: {0}', describeSyntaxError(error, source)));
    return { root, value: root && getNodeValue(root), syntaxError: problem, withPosition };
  } catch (error) {
    // The parser is recursive, and thousands of nested brackets overflow the stack.
    if (error instanceof RangeError) return { root: { type: 'null', offset: 0, length: 0 }, withPosition };
    throw error;
  }
}

/** Spaces that JSON does not allow, and invisible characters. They come with text from web pages, chats and input methods. */
const NON_JSON_SPACE = /[^\S \t\r\n]|[\u200b-\u200f\u2060]/g;

/** Replaces odd spaces outside strings and comments with plain ones, which keeps all offsets. */
export function normalizeJsonSpaces(source: string): string {
  if (source.search(NON_JSON_SPACE) < 0) return source;
  const scanner = createScanner(source);
  const tokens: string[] = [];
  while (scanner.getPosition() < source.length) {
    scanner.scan();
    const token = source.slice(scanner.getTokenOffset(), scanner.getPosition());
    tokens.push(/^["/]/.test(token) ? token : token.replace(NON_JSON_SPACE, ' '));
  }
  return tokens.join('');
}

/** The text that a problem is about. For a missing field, and for a whole object or list, that is the opening bracket. */
export function findProblemRange(
  { path, isInFieldName }: FieldProblem,
  root: Node,
): Pick<Node, 'offset' | 'length'> {
  let node = root;
  for (const [depth, step] of path.entries()) {
    if (typeof step === 'number') {
      // A single item may stand for a list.
      if (node.type === 'array') node = node.children?.[step] ?? node;
      continue;
    }
    // Of two fields with one name, the last counts.
    const [name, value] =
      node.children?.findLast(({ children }) => children?.[0]?.value === step)?.children ?? [];
    if (!name || !value) break;
    node = isInFieldName && depth === path.length - 1 ? name : value;
  }
  return { offset: node.offset, length: node.type === 'object' || node.children?.length ? 1 : node.length };
}

/** The missing token, by the parser's name for the error. */
const MISSING_TOKENS: Readonly<Partial<Record<ReturnType<typeof printParseErrorCode>, string>>> = {
  CommaExpected: ',',
  ColonExpected: ':',
  CloseBraceExpected: '}',
  CloseBracketExpected: ']',
  UnexpectedEndOfComment: '*/',
  UnexpectedEndOfString: '"',
};

function describeSyntaxError({ error, offset }: ParseError, source: string): Text {
  if (source.startsWith('```', offset)) return text('remove the lines with {0}, which are Markdown.', '```');
  const code = printParseErrorCode(error);
  if (MISSING_TOKENS[code]) return text('“{0}” is missing.', MISSING_TOKENS[code]);
  switch (code) {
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
export function formatTopologyFile(spec: Spec): string {
  const defaults = Object.entries(defaultSpec(spec.shape, spec.name, spec.image));
  const defaultJsonByKey = new Map(defaults.map(([key, value]) => [key, JSON.stringify(value)]));
  const alwaysWrittenKeys = ['name', 'image', ...TOPOLOGY_SIZE_FIELDS];
  const writtenEntries = Object.entries(spec).filter(
    ([key, value]) =>
      key in SHAPE_SCHEMAS[spec.shape].shape &&
      (alwaysWrittenKeys.includes(key) || defaultJsonByKey.get(key) !== JSON.stringify(value)),
  );
  return `${JSON.stringify(Object.fromEntries(writtenEntries), null, 2)}\n`;
}

export interface JsonFileProblem {
  readonly offset: number;
  readonly length: number;
  readonly message: Text;
}

/** The wrong fields of a file, each with the text to underline. Syntax errors are left to the editor. */
export function findProblemsInJsonFile(
  content: string,
  file: string,
  format: JsonFileFormat<object> = TOPOLOGY_FILE_FORMAT,
): JsonFileProblem[] {
  if (content.length > MAX_JSON_FILE_BYTES) return [];
  const { root, value, syntaxError: problem } = parseJsonWithComments(content, file);
  if (problem || root?.type !== 'object' || !value) return [];
  const checked = format.check(value, file);
  const problems = 'problems' in checked ? checked.problems : [];
  return problems
    .slice(0, MAX_FIELD_PROBLEMS)
    .map((one) => ({ ...findProblemRange(one, root), message: one.message }));
}
