/** How a later file, or a service with `extends`, changes what is defined (compose-spec, "Merge and override"). */
import { distinctBy } from '../../core/model/util/collections';
import { shortVolumeParts } from './mounts';
import {
  fieldAt,
  fieldsOf,
  itemsOf,
  kindOf,
  plainValue,
  stringAt,
  stringOf,
  type Value,
  withFields,
  withItems,
} from './values';
import type { YamlNode } from './yaml-tree';

type Merger = (base: Value, later: Value, path: readonly string[]) => Value;

const replace: Merger = (_, later) => later;

/** The entries of a map, or the items of a list. */
export const sequenceOf = (value: Value | undefined): readonly Value[] =>
  kindOf(value) === 'map' ? [...fieldsOf(value).values()] : itemsOf(value);

const append: Merger = (base, later) => withItems(later, [...sequenceOf(base), ...sequenceOf(later)]);

/**
 * The text by which Compose recognizes a repeated list item. Undefined for a short form such as `./data:/data`:
 * Compose has expanded the earlier list by then, so a short form never equals one of its items.
 */
function writtenAs(item: Value, key: string): string | undefined {
  if (key === 'environment') return [item.key, stringOf(item)].filter((one) => one !== undefined).join('=');
  if (kindOf(item) !== 'map') return undefined;
  return JSON.stringify([...fieldsOf(item)].map(([name, value]) => [name, plainValue(value)]).sort());
}

/** Of the items with one name or target, the last counts. */
function lastOfEach(items: readonly Value[], key: string): Value[] {
  const nameOf = (item: Value) =>
    key === 'environment'
      ? writtenAs(item, key)?.split('=', 1)[0]
      : (stringAt(item, 'target') ?? shortVolumeParts(item)?.[1] ?? stringOf(item) ?? item);
  return distinctBy(items, nameOf);
}

/** An item that the earlier list already has keeps its position there, so it overrides nothing that follows it. */
const appendNew: Merger = (base, later, [, , key = '']) => {
  const items = [...sequenceOf(base)];
  const positions = new Map(items.map((item, i) => [writtenAs(item, key), i]));
  positions.delete(undefined);
  for (const item of sequenceOf(later)) items[positions.get(writtenAs(item, key)) ?? items.length] = item;
  return withItems(later, items);
};

/** The lists in which an item overrides an earlier one. */
const KEYED_LISTS = ['environment', 'volumes', 'configs', 'secrets'];

function mergeMaps(base: Value, later: Value, path: readonly string[], mergeEntry: Merger = merge): Value {
  const fields = fieldsOf(base);
  for (const [key, value] of fieldsOf(later)) {
    const earlier = fields.get(key);
    fields.set(key, earlier ? mergeEntry(earlier, value, [...path, key]) : value);
  }
  return withFields(later, fields);
}

/** A list of names as a map whose entries say nothing more. */
export function byName(value: Value): Value {
  if (kindOf(value) !== 'list') return value;
  return withFields(
    value,
    new Map(itemsOf(value).map((item) => [stringOf(item) ?? '', withFields(item, new Map())])),
  );
}

const buildAsMap = (value: Value): Value =>
  kindOf(value) === 'scalar' ? withFields(value, new Map([['context', value]])) : value;

/** A name in a list stands for the default condition, which replaces an earlier one. */
const mergeDependency: Merger = (base, later, path) => {
  if (later.node.kind === 'map') return mergeMaps(base, later, path);
  const kept = [...fieldsOf(base)].filter(([key]) => key !== 'condition' && key !== 'required');
  return withFields(later, new Map(kept));
};

const mergePools: Merger = (base, later, path) => {
  const earlier = new Map(itemsOf(base).map((pool) => [stringAt(pool, 'subnet'), pool]));
  const pools = itemsOf(later).map((pool) => {
    const same = earlier.get(stringAt(pool, 'subnet'));
    return same ? mergeMaps(same, pool, path) : pool;
  });
  return withItems(later, pools);
};

const APPENDED =
  'annotations build.args build.labels deploy.labels dns dns_opt dns_search env_file extra_hosts label_file labels sysctls tmpfs';

/** By path, with `*` for the name of a service, network or volume. */
const MERGERS = new Map<string, Merger>([
  ...APPENDED.split(' ').map((key): [string, Merger] => [`services.*.${key}`, append]),
  ['networks.*.labels', append],
  ['volumes.*.labels', append],
  ['networks.*.ipam.config', mergePools],
  ...KEYED_LISTS.map((key): [string, Merger] => [`services.*.${key}`, appendNew]),
  ['services.*.command', replace],
  ['services.*.entrypoint', replace],
  ['services.*.healthcheck.test', replace],
  ['services.*.build', (base, later, path) => mergeMaps(buildAsMap(base), buildAsMap(later), path)],
  ['services.*.networks', (base, later, path) => mergeMaps(byName(base), byName(later), path)],
  [
    'services.*.depends_on',
    (base, later, path) => mergeMaps(byName(base), byName(later), path, mergeDependency),
  ],
]);

export function merge(base: Value, later: Value, path: readonly string[]): Value {
  const special = MERGERS.get(path.map((key, i) => (i === 1 ? '*' : key)).join('.'));
  if (special) return special(base, later, path);
  const kind = kindOf(later);
  if (kind === 'null') return base;
  if (kind === 'scalar' || kind !== kindOf(base)) return later;
  return (kind === 'map' ? mergeMaps : append)(base, later, path);
}

/** A value without what a later definition of it marks with `!reset` or `!override`. */
export function withoutReset(base: Value, later: YamlNode | undefined): Value {
  if (later?.kind !== 'map' || kindOf(base) !== 'map') return base;
  const fields = fieldsOf(later.merged.reduce(withoutReset, base));
  for (const { key, value } of later.items) {
    const earlier = fields.get(key);
    if (value.tag === '!reset' || value.tag === '!override') fields.delete(key);
    else if (earlier) fields.set(key, withoutReset(earlier, value));
  }
  return withFields(base, fields);
}

const LONG_FORMS = { networks: byName, depends_on: byName, build: buildAsMap };

/** Compose writes out short forms after each file, so that the next can reset a part of them, and drops overridden items. */
export function inLongForm(service: Value): Value {
  const fields = fieldsOf(service);
  for (const [key, convert] of Object.entries(LONG_FORMS)) {
    const value = fieldAt(service, key);
    if (value) fields.set(key, convert(value));
  }
  for (const key of KEYED_LISTS) {
    const value = fields.get(key);
    if (value && kindOf(value) === 'list') fields.set(key, withItems(value, lastOfEach(itemsOf(value), key)));
  }
  return withFields(service, fields);
}
