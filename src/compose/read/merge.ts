/** How a later file, or a service with `extends`, changes what is defined (compose-spec, "Merge and override"). */
import { distinctBy } from '../../core/model/util/collections';
import { shortVolumeParts } from './mounts';
import {
  type ComposeValue,
  composeFieldAt,
  interpolatedStringOf,
  listItemsOf,
  mapFieldsOf,
  resolveToPlainYaml,
  stringFieldAt,
  valueKindOf,
  withListItems,
  withMapFields,
} from './values';
import type { YamlNode } from './yaml-tree';

type Merger = (base: ComposeValue, later: ComposeValue, path: readonly string[]) => ComposeValue;

const replaceValue: Merger = (_, later) => later;

/** The entries of a map, or the items of a list. */
export const entriesOrItemsOf = (value: ComposeValue | undefined): readonly ComposeValue[] =>
  valueKindOf(value) === 'map' ? [...mapFieldsOf(value).values()] : listItemsOf(value);

const appendItems: Merger = (base, later) =>
  withListItems(later, [...entriesOrItemsOf(base), ...entriesOrItemsOf(later)]);

/**
 * The text by which Compose recognizes a repeated list item. Undefined for a short form such as `./data:/data`:
 * Compose has expanded the earlier list by then, so a short form never equals one of its items.
 */
function itemIdentity(item: ComposeValue, key: string): string | undefined {
  if (key === 'environment')
    return [item.key, interpolatedStringOf(item)].filter((one) => one !== undefined).join('=');
  if (valueKindOf(item) !== 'map') return undefined;
  return JSON.stringify(
    [...mapFieldsOf(item)].map(([name, value]) => [name, resolveToPlainYaml(value)]).sort(),
  );
}

/** Of the items with one name or target, the last counts. */
function withoutOverriddenItems(items: readonly ComposeValue[], key: string): ComposeValue[] {
  const nameOf = (item: ComposeValue) =>
    key === 'environment'
      ? itemIdentity(item, key)?.split('=', 1)[0]
      : (stringFieldAt(item, 'target') ?? shortVolumeParts(item)?.[1] ?? interpolatedStringOf(item) ?? item);
  return distinctBy(items, nameOf);
}

/** An item that the earlier list already has keeps its position there, so it overrides nothing that follows it. */
const appendNewItems: Merger = (base, later, [, , key = '']) => {
  const items = [...entriesOrItemsOf(base)];
  const positions = new Map(items.map((item, i) => [itemIdentity(item, key), i]));
  positions.delete(undefined);
  for (const item of entriesOrItemsOf(later))
    items[positions.get(itemIdentity(item, key)) ?? items.length] = item;
  return withListItems(later, items);
};

/** The lists in which an item overrides an earlier one. */
const KEYED_LISTS = ['environment', 'volumes', 'configs', 'secrets'];

function mergeMaps(
  base: ComposeValue,
  later: ComposeValue,
  path: readonly string[],
  mergeEntry: Merger = mergeComposeValues,
): ComposeValue {
  const fields = mapFieldsOf(base);
  for (const [key, value] of mapFieldsOf(later)) {
    const earlier = fields.get(key);
    fields.set(key, earlier ? mergeEntry(earlier, value, [...path, key]) : value);
  }
  return withMapFields(later, fields);
}

/** A list of names as a map whose entries say nothing more. */
export function nameListAsMap(value: ComposeValue): ComposeValue {
  if (valueKindOf(value) !== 'list') return value;
  return withMapFields(
    value,
    new Map(
      listItemsOf(value).map((item) => [interpolatedStringOf(item) ?? '', withMapFields(item, new Map())]),
    ),
  );
}

const buildAsMap = (value: ComposeValue): ComposeValue =>
  valueKindOf(value) === 'scalar' ? withMapFields(value, new Map([['context', value]])) : value;

/** A name in a list stands for the default condition, which replaces an earlier one. */
const mergeDependency: Merger = (base, later, path) => {
  if (later.node.kind === 'map') return mergeMaps(base, later, path);
  const keptFields = [...mapFieldsOf(base)].filter(([key]) => key !== 'condition' && key !== 'required');
  return withMapFields(later, new Map(keptFields));
};

const mergeIpamPools: Merger = (base, later, path) => {
  const earlier = new Map(listItemsOf(base).map((pool) => [stringFieldAt(pool, 'subnet'), pool]));
  const pools = listItemsOf(later).map((pool) => {
    const earlierPool = earlier.get(stringFieldAt(pool, 'subnet'));
    return earlierPool ? mergeMaps(earlierPool, pool, path) : pool;
  });
  return withListItems(later, pools);
};

const APPENDED_KEYS =
  'annotations build.args build.labels deploy.labels dns dns_opt dns_search env_file extra_hosts label_file labels sysctls tmpfs';

/** By path, with `*` for the name of a service, network or volume. */
const MERGERS = new Map<string, Merger>([
  ...APPENDED_KEYS.split(' ').map((key): [string, Merger] => [`services.*.${key}`, appendItems]),
  ['networks.*.labels', appendItems],
  ['volumes.*.labels', appendItems],
  ['networks.*.ipam.config', mergeIpamPools],
  ...KEYED_LISTS.map((key): [string, Merger] => [`services.*.${key}`, appendNewItems]),
  ['services.*.command', replaceValue],
  ['services.*.entrypoint', replaceValue],
  ['services.*.healthcheck.test', replaceValue],
  ['services.*.build', (base, later, path) => mergeMaps(buildAsMap(base), buildAsMap(later), path)],
  ['services.*.networks', (base, later, path) => mergeMaps(nameListAsMap(base), nameListAsMap(later), path)],
  [
    'services.*.depends_on',
    (base, later, path) => mergeMaps(nameListAsMap(base), nameListAsMap(later), path, mergeDependency),
  ],
]);

export function mergeComposeValues(
  base: ComposeValue,
  later: ComposeValue,
  path: readonly string[],
): ComposeValue {
  const specialMerger = MERGERS.get(path.map((key, i) => (i === 1 ? '*' : key)).join('.'));
  if (specialMerger) return specialMerger(base, later, path);
  const kind = valueKindOf(later);
  if (kind === 'null') return base;
  if (kind === 'scalar' || kind !== valueKindOf(base)) return later;
  return (kind === 'map' ? mergeMaps : appendItems)(base, later, path);
}

/** A value without what a later definition of it marks with `!reset` or `!override`. */
export function withoutResetFields(base: ComposeValue, later: YamlNode | undefined): ComposeValue {
  if (later?.kind !== 'map' || valueKindOf(base) !== 'map') return base;
  const fields = mapFieldsOf(later.mergedMaps.reduce(withoutResetFields, base));
  for (const { key, value } of later.items) {
    const earlier = fields.get(key);
    if (value.tag === '!reset' || value.tag === '!override') fields.delete(key);
    else if (earlier) fields.set(key, withoutResetFields(earlier, value));
  }
  return withMapFields(base, fields);
}

const LONG_FORMS = { networks: nameListAsMap, depends_on: nameListAsMap, build: buildAsMap };

/** Compose writes out short forms after each file, so that the next can reset a part of them, and drops overridden items. */
export function serviceInLongForm(service: ComposeValue): ComposeValue {
  const fields = mapFieldsOf(service);
  for (const [key, convert] of Object.entries(LONG_FORMS)) {
    const value = composeFieldAt(service, key);
    if (value) fields.set(key, convert(value));
  }
  for (const key of KEYED_LISTS) {
    const value = fields.get(key);
    if (value && valueKindOf(value) === 'list')
      fields.set(key, withListItems(value, withoutOverriddenItems(listItemsOf(value), key)));
  }
  return withMapFields(service, fields);
}
