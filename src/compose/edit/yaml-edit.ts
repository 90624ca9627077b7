/** Adds to and removes from YAML in the style of what is there, without printing the document anew. */
import { doubleQuoted } from '../../core/model/quoting';
import {
  editToAddLinesAfter,
  editToRemoveLines,
  indentAt,
  lineStartOffset,
  type ReadFile,
  type TextEdit,
} from '../read/text-edit';
import {
  type PlainYaml,
  toPlainYaml,
  type YamlItem,
  type YamlList,
  type YamlMap,
  type YamlNode,
  yamlNodeAt,
} from '../read/yaml-tree';

/** Text that every YAML reader takes for a string. Ports such as 22:22 would be numbers in YAML 1.1. */
const PLAIN_SCALAR_PATTERN =
  /^(?:(?:--)?[a-z_/][\w./=@-]*(?::[\w./-]+)*(?: [\w./=@:-]*[\w/])*|\d+(?:\.\d+){3}(?:\/\d+)?)$/i;

function formatScalar(value: string | number | boolean | null, isInFlow: boolean): string {
  if (typeof value !== 'string') return value === null ? '{}' : String(value);
  const isPlain = PLAIN_SCALAR_PATTERN.test(value) && !/^(?:y|n|yes|no|on|off|true|false|null)$/i.test(value);
  if (isPlain || (!isInFlow && /^\w+=[\w${}./-]*$/.test(value))) return value;
  return value.includes('"') && !/['\p{Cc}]/u.test(value) ? `'${value}'` : doubleQuoted(value);
}

const isList = (value: PlainYaml): value is readonly PlainYaml[] => Array.isArray(value);

export function toFlowYaml(value: PlainYaml): string {
  if (value === null || typeof value !== 'object') return formatScalar(value, true);
  if (isList(value)) return `[${value.map(toFlowYaml).join(', ')}]`;
  return `{${Object.entries(value)
    .map(([key, entryValue]) => `${key}: ${toFlowYaml(entryValue)}`)
    .join(', ')}}`;
}

/** The lines of a list or map, without the indentation of its first level. */
function toBlockLines(value: PlainYaml, indentStep: string): string[] {
  if (value === null || typeof value !== 'object') return [formatScalar(value, false)];
  if (isList(value))
    return value.flatMap((item) =>
      toBlockLines(item, indentStep).map((line, i) => (i === 0 ? `- ${line}` : `  ${line}`)),
    );
  return Object.entries(value).flatMap(([key, entryValue]) => {
    if (entryValue === null) return `${key}:`;
    const lines = toBlockLines(entryValue, indentStep);
    return typeof entryValue === 'object'
      ? [`${key}:`, ...lines.map((line) => indentStep + line)]
      : `${key}: ${lines[0]}`;
  });
}

/** The indentation that a file uses for each level. */
const indentStepOf = (content: string): string =>
  /^[^\s#].*:.*\r?\n(?:\s*(?:#.*)?\n)*( +)\S/m.exec(content)?.[1] ?? '  ';

/** Adds the entries of a map to a map, or the items of a list to a list. */
export function addYamlEntries(target: YamlMap | YamlList, value: PlainYaml, readFile: ReadFile): TextEdit {
  const { file, start, end } = target.span;
  const content = readFile(file);
  const last = target.items.at(-1)?.fullSpan;
  if (target.isFlow) {
    const offset = last?.end ?? end - 1;
    return {
      file,
      start: offset,
      end: offset,
      newText: `${last ? ', ' : ''}${toFlowYaml(value).slice(1, -1)}`,
    };
  }
  const indent = ' '.repeat(
    content.slice(lineStartOffset(content, start), start).replace('\uFEFF', '').length,
  );
  const lines = toBlockLines(value, indentStepOf(content)).map((line) => indent + line);
  return editToAddLinesAfter(target.span, indent === '' ? ['', ...lines] : lines, readFile);
}

/** Adds strings to a list, with the quotes that its last item has. */
export function addYamlItems(target: YamlList, items: readonly string[], readFile: ReadFile): TextEdit {
  const edit = addYamlEntries(target, items, readFile);
  const { file, start = 0 } = target.items.at(-1)?.valueSpan ?? target.span;
  const quote = readFile(file)[start];
  if (quote !== '"' && quote !== "'") return edit;
  const quoted = items.map((item) =>
    quote === '"' ? doubleQuoted(item) : `'${item.replaceAll("'", "''")}'`,
  );
  if (target.isFlow) return { ...edit, newText: quoted.map((item) => `, ${item}`).join('') };
  return editToAddLinesAfter(
    target.span,
    quoted.map((item) => `${indentAt(readFile(file), start)}- ${item}`),
    readFile,
  );
}

/** Removes items that follow each other. */
export function removeYamlItems(
  collection: YamlMap | YamlList,
  removedItems: readonly YamlItem[],
  readFile: ReadFile,
): TextEdit[] {
  const items: readonly YamlItem[] = collection.items;
  const first = removedItems[0];
  const last = removedItems.at(-1);
  if (!first || !last) return [];
  if (!collection.isFlow && removedItems.length < items.length)
    return removedItems.map(({ fullSpan: whole }) => editToRemoveLines(whole, readFile));
  if (!collection.isFlow) return [{ ...collection.span, newText: collection.kind === 'map' ? '{}' : '[]' }];
  const before = items[items.indexOf(first) - 1];
  const after = items[items.indexOf(last) + 1];
  const start = before?.fullSpan.end ?? first.fullSpan.start;
  return [
    {
      file: collection.span.file,
      start,
      end: (!before && after?.fullSpan.start) || last.fullSpan.end,
      newText: '',
    },
  ];
}

export const nestAtPath = (path: readonly string[], value: PlainYaml): PlainYaml =>
  path.reduceRight((inner, key): PlainYaml => ({ [key]: inner }), value);

/**
 * A copy of `old` with `value` at a path. A list of names becomes a map: `[front]` becomes `{front: {ipv4_address:
 * …}}`.
 */
function withValueAtPath(
  oldValue: PlainYaml | undefined,
  [key, ...rest]: readonly string[],
  value: PlainYaml,
): PlainYaml {
  if (key === undefined) return value;
  const map = oldValue && typeof oldValue === 'object' ? oldValue : {};
  const entries = isList(map) ? Object.fromEntries(map.map((name) => [String(name), null])) : map;
  return { ...entries, [key]: withValueAtPath(entries[key], rest, value) };
}

/**
 * Sets the value at a path in a map. If the path crosses an alias or a merge key, the map gets its own copy of that
 * part, so that other users of the anchor are not changed.
 */
export function setYamlValue(
  map: YamlMap,
  path: readonly string[],
  value: PlainYaml,
  readFile: ReadFile,
): TextEdit[] {
  const [key = '', ...rest] = path;
  const entry = map.resolvedEntries.get(key);
  if (!entry) return [addYamlEntries(map, nestAtPath(path, value), readFile)];
  const newValue = withValueAtPath(toPlainYaml(entry.value), rest, value);
  if (!map.items.includes(entry)) return [addYamlEntries(map, { [key]: newValue }, readFile)];
  const inner: YamlNode | undefined = entry.isAlias || rest.length === 0 ? undefined : entry.value;
  if (inner?.kind === 'map') return setYamlValue(inner, rest, value, readFile);
  const item = inner?.kind === 'list' ? yamlNodeAt(inner, rest[0] ?? '') : undefined;
  if (item?.kind === 'map') return setYamlValue(item, rest.slice(1), value, readFile);
  const { file, start, end } = entry.fullSpan;
  const content = readFile(file);
  const indent = indentAt(content, start);
  const indentStep = indentStepOf(content);
  if (map.isFlow || (inner?.kind === 'list' && inner.isFlow))
    return [{ file, start, end, newText: toFlowYaml({ [key]: newValue }).slice(1, -1) }];
  if (inner?.kind === 'list')
    return editsToTurnListIntoMap(inner, rest, value, indent + indentStep, readFile);
  const [line = '', ...lines] = toBlockLines({ [key]: newValue }, indentStep);
  return [
    { file, start, end, newText: line },
    editToAddLinesAfter(
      entry.fullSpan,
      lines.map((entryValue) => indent + entryValue),
      readFile,
    ),
  ];
}

/** Turns a list of names into a map, item by item, so that the comments between them stay. */
function editsToTurnListIntoMap(
  list: YamlList,
  path: readonly string[],
  value: PlainYaml,
  indent: string,
  readFile: ReadFile,
): TextEdit[] {
  const [key = '', ...rest] = path;
  const content = readFile(list.span.file);
  const indentStep = indentStepOf(content);
  const nestedLines =
    rest.length > 0
      ? toBlockLines(nestAtPath(rest, value), indentStep).map((line) => indent + indentStep + line)
      : [];
  const edits = list.items.flatMap(({ value: name, valueSpan: written }) => [
    { ...written, start: lineStartOffset(content, written.start), newText: `${indent}${toPlainYaml(name)}:` },
    ...(toPlainYaml(name) === key ? [editToAddLinesAfter(written, nestedLines, readFile)] : []),
  ]);
  const isListed = list.items.some((item) => toPlainYaml(item.value) === key);
  return isListed
    ? edits
    : [...edits, editToAddLinesAfter(list.span, [`${indent}${key}:`, ...nestedLines], readFile)];
}
