/** The values of Compose files: YAML, with the variables and the folder that give it its meaning. */

import { oncePer } from '../../core/model/util/collections';
import { type Span, type Traced, textOf } from '../../core/startup/traced';
import { type Interpolation, interpolate } from './interpolate';
import type { Plain, YamlEntry, YamlItem, YamlMap, YamlNode, YamlScalar } from './yaml-tree';

/** An included file has variables and a folder of its own. */
export interface Scope extends Interpolation {
  /** The folder from which relative paths start. */
  readonly folder: string;
}

export interface Value {
  /** The YAML of this value; if it was merged from several, that of the last. */
  readonly node: YamlNode;
  readonly scope: Scope;
  /** The value, or the alias that stands for it. */
  readonly written: Span;
  /** Where the value is, including its key. */
  readonly whole: Span;
  /** Set for an entry of a map, also once that has become an item of a list. */
  readonly key?: string | undefined;
  /** These take the place of the node's own content once it has been merged or converted. */
  readonly fields?: ReadonlyMap<string, Value> | undefined;
  readonly items?: readonly Value[] | undefined;
}

export const rootValue = (node: YamlNode, scope: Scope): Value => ({
  node,
  scope,
  written: node.span,
  whole: node.span,
});

const child = ({ value, written, whole }: YamlItem, scope: Scope, key?: string): Value => ({
  node: value,
  scope,
  written,
  whole,
  key,
});

export const withFields = (value: Value, fields: ReadonlyMap<string, Value>): Value => ({
  ...value,
  fields,
  items: undefined,
});

export const withItems = (value: Value, items: readonly Value[]): Value => ({
  ...value,
  fields: undefined,
  items,
});

export function kindOf(value: Value | undefined): 'map' | 'list' | 'scalar' | 'null' {
  if (!value) return 'null';
  if (value.fields) return 'map';
  if (value.items) return 'list';
  return value.node.kind === 'scalar' && value.node.isNull ? 'null' : value.node.kind;
}

/** Compose drops an entry with `!reset` before it follows merge keys, so a merged entry of that name shows again. */
const keptEntries: (map: YamlMap) => ReadonlyMap<string, YamlEntry> = oncePer((map: YamlMap) => {
  const own = map.items.filter(({ key, value }) => key !== '<<' && value.tag !== '!reset');
  const all = [...map.merged.flatMap((other) => [...keptEntries(other).values()]), ...own];
  return new Map(all.map((entry) => [entry.key, entry]));
});

/** A copy of a map's entries; none for anything else. */
export function fieldsOf(value: Value | undefined): Map<string, Value> {
  if (value?.fields) return new Map(value.fields);
  const fields = new Map<string, Value>();
  if (value?.node.kind !== 'map' || value.items) return fields;
  for (const [key, entry] of keptEntries(value.node)) fields.set(key, child(entry, value.scope, key));
  return fields;
}

export function fieldAt(value: Value | undefined, ...path: readonly string[]): Value | undefined {
  return path.reduce((at, key) => {
    if (at?.fields) return at.fields.get(key);
    const entry = at?.node.kind === 'map' && !at.items ? keptEntries(at.node).get(key) : undefined;
    return at && entry && child(entry, at.scope, key);
  }, value);
}

/** The items of a list, or a scalar that stands for a list of one. */
export function itemsOf(value: Value | undefined): readonly Value[] {
  if (value?.items) return value.items;
  if (value && kindOf(value) === 'scalar') return [{ ...value, key: undefined }];
  if (value?.node.kind !== 'list' || value.fields) return [];
  return value.node.items
    .filter((item) => item.value.tag !== '!reset')
    .map((item) => child(item, value.scope));
}

/** A scalar with its variables replaced. @throws UnreadableFile */
export function charsOf(value: Value | undefined): Traced | undefined {
  if (value?.node.kind !== 'scalar' || value.node.isNull) return undefined;
  const { node, scope } = value;
  const printed = printedAs(node);
  if (printed === node.text) return interpolate(node.chars, scope);
  const spans = (node.chars[0]?.spans ?? []).map((span) => ({ ...span, end: node.span.end }));
  return [...printed].map((char) => ({ char, spans }));
}

/** @throws UnreadableFile */
export function stringOf(value: Value | undefined): string | undefined {
  if (value?.node.kind !== 'scalar' || value.node.isNull) return undefined;
  return value.node.text.includes('$') ? textOf(charsOf(value) ?? []) : printedAs(value.node);
}

export const stringAt = (value: Value | undefined, ...path: readonly string[]): string | undefined =>
  stringOf(fieldAt(value, ...path));

export const stringsOf = (value: Value | undefined): string[] =>
  itemsOf(value).flatMap((item) => stringOf(item) ?? []);

/** Undefined if it is not set. */
export function booleanOf(value: Value | undefined): boolean | undefined {
  const written = stringOf(value);
  return written === undefined ? undefined : /^(true|y|yes|on)$/i.test(written);
}

export function plainValue(value: Value): Plain {
  const kind = kindOf(value);
  if (kind === 'map')
    return Object.fromEntries([...fieldsOf(value)].map(([key, one]) => [key, plainValue(one)]));
  if (kind !== 'list') return stringOf(value) ?? null;
  return itemsOf(value).map((one) =>
    one.key === undefined ? plainValue(one) : { [one.key]: plainValue(one) },
  );
}

/** Compose reads a number or a Boolean without quotes as such, so the password `0123` reaches a server as `83`. */
function printedAs({ text, isPlain, tag }: YamlScalar): string {
  if (!isPlain || tag !== undefined || text.length > 100) return text;
  if (/^(True|TRUE|False|FALSE)$/.test(text)) return text.toLowerCase();
  if (!/^[-+.\d]/.test(text) || text === '-0') return text;
  const bare = text.startsWith('.') ? text : text.replaceAll('_', '');
  const [, sign, digits] = /^([-+]?)(0x[\da-f]+|0o?[0-7]+|0b[01]+|[1-9]\d*|0)$/i.exec(bare) ?? [];
  if (digits !== undefined) {
    const whole = BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
    if (whole >= -(2n ** 63n) && whole < 2n ** 64n) return String(whole);
  }
  const number = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(bare) ? Number(bare) : Number.NaN;
  if (!Number.isFinite(number)) return text;
  const [mantissa, exponent = ''] = number.toExponential().split('e');
  const isLong = Number(exponent) < -4 || Number(exponent) >= 6;
  return isLong ? `${mantissa}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}` : String(number);
}
