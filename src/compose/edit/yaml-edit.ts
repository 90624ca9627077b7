/** Adds to and removes from YAML in the style of what is there, without printing the document anew. */
import { doubleQuoted } from '../../core/model/quoting';
import {
  type Plain,
  plainOf,
  valueAt,
  type YamlItem,
  type YamlList,
  type YamlMap,
  type YamlNode,
} from '../read/yaml-tree';
import { addLines, indentAt, lineStart, type ReadFile, removeLines, type TextEdit } from './text-edit';

/** Text that every YAML reader takes for a string. Ports such as 22:22 would be numbers in YAML 1.1. */
const PLAIN = /^(?:(?:--)?[a-z_/][\w./=@-]*(?::[\w./-]+)*(?: [\w./=@:-]*[\w/])*|\d+(?:\.\d+){3}(?:\/\d+)?)$/i;

function scalar(value: string | number | boolean | null, isInFlow: boolean): string {
  if (typeof value !== 'string') return value === null ? '{}' : String(value);
  const isPlain = PLAIN.test(value) && !/^(?:y|n|yes|no|on|off|true|false|null)$/i.test(value);
  if (isPlain || (!isInFlow && /^\w+=[\w${}./-]*$/.test(value))) return value;
  return value.includes('"') && !/['\p{Cc}]/u.test(value) ? `'${value}'` : doubleQuoted(value);
}

const isList = (value: Plain): value is readonly Plain[] => Array.isArray(value);

export function inFlow(value: Plain): string {
  if (value === null || typeof value !== 'object') return scalar(value, true);
  if (isList(value)) return `[${value.map(inFlow).join(', ')}]`;
  return `{${Object.entries(value)
    .map(([key, one]) => `${key}: ${inFlow(one)}`)
    .join(', ')}}`;
}

/** The lines of a list or map, without the indentation of its first level. */
function inBlock(value: Plain, step: string): string[] {
  if (value === null || typeof value !== 'object') return [scalar(value, false)];
  if (isList(value))
    return value.flatMap((item) =>
      inBlock(item, step).map((line, i) => (i === 0 ? `- ${line}` : `  ${line}`)),
    );
  return Object.entries(value).flatMap(([key, one]) => {
    if (one === null) return `${key}:`;
    const lines = inBlock(one, step);
    return typeof one === 'object' ? [`${key}:`, ...lines.map((line) => step + line)] : `${key}: ${lines[0]}`;
  });
}

/** By how much a file indents each level. */
const stepOf = (content: string): string =>
  /^[^\s#].*:.*\r?\n(?:\s*(?:#.*)?\n)*( +)\S/m.exec(content)?.[1] ?? '  ';

/** Adds the entries of a map to a map, or the items of a list to a list. */
export function addEntries(to: YamlMap | YamlList, value: Plain, read: ReadFile): TextEdit {
  const { file, start, end } = to.span;
  const content = read(file);
  const last = to.items.at(-1)?.whole;
  if (to.isFlow) {
    const at = last?.end ?? end - 1;
    return { file, start: at, end: at, text: `${last ? ', ' : ''}${inFlow(value).slice(1, -1)}` };
  }
  const indent = ' '.repeat(content.slice(lineStart(content, start), start).replace('\uFEFF', '').length);
  const lines = inBlock(value, stepOf(content)).map((line) => indent + line);
  return addLines(to.span, indent === '' ? ['', ...lines] : lines, read);
}

/** Adds strings to a list, with the quotes that its last item has. */
export function addItems(to: YamlList, items: readonly string[], read: ReadFile): TextEdit {
  const edit = addEntries(to, items, read);
  const { file, start = 0 } = to.items.at(-1)?.written ?? to.span;
  const quote = read(file)[start];
  if (quote !== '"' && quote !== "'") return edit;
  const quoted = items.map((item) =>
    quote === '"' ? doubleQuoted(item) : `'${item.replaceAll("'", "''")}'`,
  );
  if (to.isFlow) return { ...edit, text: quoted.map((item) => `, ${item}`).join('') };
  return addLines(
    to.span,
    quoted.map((item) => `${indentAt(read(file), start)}- ${item}`),
    read,
  );
}

/** Removes items that follow each other. */
export function removeItems(from: YamlMap | YamlList, gone: readonly YamlItem[], read: ReadFile): TextEdit[] {
  const items: readonly YamlItem[] = from.items;
  const first = gone[0];
  const last = gone.at(-1);
  if (!first || !last) return [];
  if (!from.isFlow && gone.length < items.length) return gone.map(({ whole }) => removeLines(whole, read));
  if (!from.isFlow) return [{ ...from.span, text: from.kind === 'map' ? '{}' : '[]' }];
  const before = items[items.indexOf(first) - 1];
  const after = items[items.indexOf(last) + 1];
  const start = before?.whole.end ?? first.whole.start;
  return [{ file: from.span.file, start, end: (!before && after?.whole.start) || last.whole.end, text: '' }];
}

export const nested = (path: readonly string[], value: Plain): Plain =>
  path.reduceRight((inner, key): Plain => ({ [key]: inner }), value);

/**
 * A copy of `old` with `value` at a path. A list of names becomes a map: `[front]` becomes `{front: {ipv4_address:
 * …}}`.
 */
function withValue(old: Plain | undefined, [key, ...rest]: readonly string[], value: Plain): Plain {
  if (key === undefined) return value;
  const map = old && typeof old === 'object' ? old : {};
  const entries = isList(map) ? Object.fromEntries(map.map((name) => [String(name), null])) : map;
  return { ...entries, [key]: withValue(entries[key], rest, value) };
}

/**
 * Sets the value at a path in a map. If the path crosses an alias or a merge key, the map gets its own copy of that
 * part, so that other users of the anchor are not changed.
 */
export function setValue(map: YamlMap, path: readonly string[], value: Plain, read: ReadFile): TextEdit[] {
  const [key = '', ...rest] = path;
  const entry = map.entries.get(key);
  if (!entry) return [addEntries(map, nested(path, value), read)];
  const whole = withValue(plainOf(entry.value), rest, value);
  if (!map.items.includes(entry)) return [addEntries(map, { [key]: whole }, read)];
  const inner: YamlNode | undefined = entry.isAlias || rest.length === 0 ? undefined : entry.value;
  if (inner?.kind === 'map') return setValue(inner, rest, value, read);
  const item = inner?.kind === 'list' ? valueAt(inner, rest[0] ?? '') : undefined;
  if (item?.kind === 'map') return setValue(item, rest.slice(1), value, read);
  const { file, start, end } = entry.whole;
  const content = read(file);
  const indent = indentAt(content, start);
  const step = stepOf(content);
  if (map.isFlow || (inner?.kind === 'list' && inner.isFlow))
    return [{ file, start, end, text: inFlow({ [key]: whole }).slice(1, -1) }];
  if (inner?.kind === 'list') return namesAsMap(inner, rest, value, indent + step, read);
  const [line = '', ...lines] = inBlock({ [key]: whole }, step);
  return [
    { file, start, end, text: line },
    addLines(
      entry.whole,
      lines.map((one) => indent + one),
      read,
    ),
  ];
}

/** Turns a list of names into a map, item by item, so that the comments between them stay. */
function namesAsMap(
  list: YamlList,
  path: readonly string[],
  value: Plain,
  indent: string,
  read: ReadFile,
): TextEdit[] {
  const [key = '', ...rest] = path;
  const content = read(list.span.file);
  const step = stepOf(content);
  const below = rest.length > 0 ? inBlock(nested(rest, value), step).map((line) => indent + step + line) : [];
  const edits = list.items.flatMap(({ value: name, written }) => [
    { ...written, start: lineStart(content, written.start), text: `${indent}${plainOf(name)}:` },
    ...(plainOf(name) === key ? [addLines(written, below, read)] : []),
  ]);
  const isListed = list.items.some((item) => plainOf(item.value) === key);
  return isListed ? edits : [...edits, addLines(list.span, [`${indent}${key}:`, ...below], read)];
}
