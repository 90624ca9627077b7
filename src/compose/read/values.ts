/** The values of Compose files: YAML, with the variables and the folder that give it its meaning. */

import { memoizeByObject } from '../../core/model/util/collections';
import { type SourceSpan, type TracedText, tracedTextToString } from '../../core/startup/traced';
import { type InterpolationScope, interpolateVariables } from './interpolate';
import type { PlainYaml, YamlEntry, YamlItem, YamlMap, YamlNode, YamlScalar } from './yaml-tree';

/** An included file has variables and a folder of its own. */
export interface ComposeFileScope extends InterpolationScope {
  /** The folder from which relative paths start. */
  readonly folder: string;
}

export interface ComposeValue {
  /** The YAML of this value; if it was merged from several, that of the last. */
  readonly node: YamlNode;
  readonly scope: ComposeFileScope;
  /** The span of the value, or of the alias that stands for it. */
  readonly valueSpan: SourceSpan;
  /** Where the value is, including its key. */
  readonly fullSpan: SourceSpan;
  /** Set for an entry of a map, also once that has become an item of a list. */
  readonly key?: string | undefined;
  /** These take the place of the node's own content once it has been merged or converted. */
  readonly fields?: ReadonlyMap<string, ComposeValue> | undefined;
  readonly items?: readonly ComposeValue[] | undefined;
}

export const rootComposeValue = (node: YamlNode, scope: ComposeFileScope): ComposeValue => ({
  node,
  scope,
  valueSpan: node.span,
  fullSpan: node.span,
});

const childValue = (
  { value, valueSpan: written, fullSpan: whole }: YamlItem,
  scope: ComposeFileScope,
  key?: string,
): ComposeValue => ({
  node: value,
  scope,
  valueSpan: written,
  fullSpan: whole,
  key,
});

export const withMapFields = (
  value: ComposeValue,
  fields: ReadonlyMap<string, ComposeValue>,
): ComposeValue => ({
  ...value,
  fields,
  items: undefined,
});

export const withListItems = (value: ComposeValue, items: readonly ComposeValue[]): ComposeValue => ({
  ...value,
  fields: undefined,
  items,
});

export function valueKindOf(value: ComposeValue | undefined): 'map' | 'list' | 'scalar' | 'null' {
  if (!value) return 'null';
  if (value.fields) return 'map';
  if (value.items) return 'list';
  return value.node.kind === 'scalar' && value.node.isNull ? 'null' : value.node.kind;
}

/** Compose drops an entry with `!reset` before it follows merge keys, so a merged entry of that name shows again. */
const entriesWithoutReset: (map: YamlMap) => ReadonlyMap<string, YamlEntry> = memoizeByObject(
  (map: YamlMap) => {
    const directEntries = map.items.filter(({ key, value }) => key !== '<<' && value.tag !== '!reset');
    const allEntries = [
      ...map.mergedMaps.flatMap((other) => [...entriesWithoutReset(other).values()]),
      ...directEntries,
    ];
    return new Map(allEntries.map((entry) => [entry.key, entry]));
  },
);

/** A copy of a map's entries; none for anything else. */
export function mapFieldsOf(value: ComposeValue | undefined): Map<string, ComposeValue> {
  if (value?.fields) return new Map(value.fields);
  const fields = new Map<string, ComposeValue>();
  if (value?.node.kind !== 'map' || value.items) return fields;
  for (const [key, entry] of entriesWithoutReset(value.node))
    fields.set(key, childValue(entry, value.scope, key));
  return fields;
}

export function composeFieldAt(
  value: ComposeValue | undefined,
  ...path: readonly string[]
): ComposeValue | undefined {
  return path.reduce((current, key) => {
    if (current?.fields) return current.fields.get(key);
    const entry =
      current?.node.kind === 'map' && !current.items ? entriesWithoutReset(current.node).get(key) : undefined;
    return current && entry && childValue(entry, current.scope, key);
  }, value);
}

/** The items of a list, or a scalar that stands for a list of one. */
export function listItemsOf(value: ComposeValue | undefined): readonly ComposeValue[] {
  if (value?.items) return value.items;
  if (value && valueKindOf(value) === 'scalar') return [{ ...value, key: undefined }];
  if (value?.node.kind !== 'list' || value.fields) return [];
  return value.node.items
    .filter((item) => item.value.tag !== '!reset')
    .map((item) => childValue(item, value.scope));
}

/** A scalar with its variables replaced. @throws UnreadableFileFailure */
export function interpolatedCharsOf(value: ComposeValue | undefined): TracedText | undefined {
  if (value?.node.kind !== 'scalar' || value.node.isNull) return undefined;
  const { node, scope } = value;
  const normalized = normalizeScalar(node);
  if (normalized === node.text) return interpolateVariables(node.chars, scope);
  const spans = (node.chars[0]?.spans ?? []).map((span) => ({ ...span, end: node.span.end }));
  return [...normalized].map((char) => ({ char, spans }));
}

/** @throws UnreadableFileFailure */
export function interpolatedStringOf(value: ComposeValue | undefined): string | undefined {
  if (value?.node.kind !== 'scalar' || value.node.isNull) return undefined;
  return value.node.text.includes('$')
    ? tracedTextToString(interpolatedCharsOf(value) ?? [])
    : normalizeScalar(value.node);
}

export const stringFieldAt = (
  value: ComposeValue | undefined,
  ...path: readonly string[]
): string | undefined => interpolatedStringOf(composeFieldAt(value, ...path));

export const interpolatedStringsOf = (value: ComposeValue | undefined): string[] =>
  listItemsOf(value).flatMap((item) => interpolatedStringOf(item) ?? []);

/** Undefined if it is not set. */
export function composeBooleanOf(value: ComposeValue | undefined): boolean | undefined {
  const scalar = interpolatedStringOf(value);
  return scalar === undefined ? undefined : /^(true|y|yes|on)$/i.test(scalar);
}

export function resolveToPlainYaml(value: ComposeValue): PlainYaml {
  const kind = valueKindOf(value);
  if (kind === 'map')
    return Object.fromEntries([...mapFieldsOf(value)].map(([key, one]) => [key, resolveToPlainYaml(one)]));
  if (kind !== 'list') return interpolatedStringOf(value) ?? null;
  return listItemsOf(value).map((one) =>
    one.key === undefined ? resolveToPlainYaml(one) : { [one.key]: resolveToPlainYaml(one) },
  );
}

/** Compose reads a number or a Boolean without quotes as such, so the password `0123` reaches a server as `83`. */
function normalizeScalar({ text, isPlain, tag }: YamlScalar): string {
  if (!isPlain || tag !== undefined || text.length > 100) return text;
  if (/^(True|TRUE|False|FALSE)$/.test(text)) return text.toLowerCase();
  if (!/^[-+.\d]/.test(text) || text === '-0') return text;
  const withoutUnderscores = text.startsWith('.') ? text : text.replaceAll('_', '');
  const [, sign, digits] =
    /^([-+]?)(0x[\da-f]+|0o?[0-7]+|0b[01]+|[1-9]\d*|0)$/i.exec(withoutUnderscores) ?? [];
  if (digits !== undefined) {
    const integer = BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
    if (integer >= -(2n ** 63n) && integer < 2n ** 64n) return String(integer);
  }
  const number = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(withoutUnderscores)
    ? Number(withoutUnderscores)
    : Number.NaN;
  if (!Number.isFinite(number)) return text;
  const [mantissa, exponent = ''] = number.toExponential().split('e');
  const needsExponent = Number(exponent) < -4 || Number(exponent) >= 6;
  return needsExponent ? `${mantissa}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}` : String(number);
}
