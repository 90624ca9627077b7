/** A Compose project as its files define it (compose-spec, "Services" and "Merge and override"). */

import { textOf } from '../../core/startup/traced';
import { SECTIONS } from './file-layout';
import { MAX_SERVICES, tooManyServices } from './limits';
import { Loader } from './load';
import type { Machine, Network, Project, ProjectLabels } from './model';
import { type ProjectContext, resourceOf, withInheritedMounts } from './mounts';
import { profilesOf, readService } from './service';
import { fieldAt, fieldsOf, itemsOf, kindOf, plainValue, stringAt, stringsOf, type Value } from './values';
import { entriesOf, valueAt } from './yaml-tree';

/** @throws Failure if one of its files cannot be read; UnreadableFile if that is due to a place in it */
export function readProject(labels: ProjectLabels, machine: Machine): Project {
  const loader = new Loader(labels, machine);
  const model = loader.load();
  const projectContext: ProjectContext = { project: labels.name, model, machine };
  const { variable } = loader;
  const merged = [...fieldsOf(fieldAt(model, 'services'))].filter(([, value]) => kindOf(value) === 'map');
  const excess = labels.isCheckout ? merged[MAX_SERVICES]?.[1].whole : undefined;
  if (excess)
    loader.budget.refuse(
      tooManyServices(excess.file),
      excess,
      `it has ${merged.length}, which would take too long to check; split it into smaller projects`,
    );
  const defaultProfiles = (variable('COMPOSE_PROFILES') ?? '').split(',').flatMap((one) => one.trim() || []);
  const profiles = activeProfiles(
    new Map(merged.map(([name, value]) => [name, profilesOf(value)])),
    labels.chosenProfiles ?? defaultProfiles,
    new Set(labels.existing),
  );
  const services = loader.roots.flatMap((root) => entriesOf(valueAt(root, 'services')));
  const entries = Map.groupBy(services, ({ key }) => key);
  const own = merged.flatMap(([name, value]) => {
    const [first, ...later] = entries.get(name) ?? [];
    const isActive = isEnabled(profilesOf(value), profiles);
    return first
      ? readService({ name, merged: value, entries: [first, ...later], isActive }, projectContext, loader)
      : [];
  });
  const all = withInheritedMounts(own, loader.budget);
  const labelFiles = merged
    .flatMap(([, value]) => itemsOf(fieldAt(value, 'label_file')))
    .flatMap((item) => stringsOf(item).map((path) => machine.resolve(item.scope.folder, path)));
  const networkKeys = new Set(['default', ...fieldsOf(fieldAt(model, 'networks')).keys()]);
  return {
    ...labels,
    writtenName: loader.nameInVariable || stringAt(model, 'name') || undefined,
    roots: loader.roots,
    services: all.filter((service) => isEnabled(service.profiles, profiles)),
    inactive: all.filter((service) => !isEnabled(service.profiles, profiles)),
    profiles: [...profiles],
    defaultProfiles,
    networks: [...networkKeys].map((key) => networkOf(key, projectContext)),
    composeFiles: [...loader.composeFiles],
    variableFiles: [...loader.variableFiles],
    inputFiles: [...new Set([...loader.composeFiles, ...loader.variableFiles, ...labelFiles])],
    variable,
    meaning: () => topMeaning(model),
  };
}

/** Whether a service with some profiles is started. */
export const isEnabled = (own: readonly string[], active: ReadonlySet<string>): boolean =>
  own.length === 0 || active.has('*') || own.some((profile) => active.has(profile));

/** Of a service's profiles, the likeliest has the fewest services without containers, and then the most with them. */
function activeProfiles(
  byService: ReadonlyMap<string, readonly string[]>,
  defaults: readonly string[],
  existing: ReadonlySet<string>,
): Set<string> {
  const costs = new Map<string, number>();
  for (const [name, profiles] of byService)
    for (const profile of profiles)
      costs.set(profile, (costs.get(profile) ?? 0) + (existing.has(name) ? -1 : byService.size));
  const active = new Set(defaults);
  for (const [name, profiles] of byService) {
    if (!existing.has(name) || isEnabled(profiles, active)) continue;
    active.add(profiles.reduce((best, one) => ((costs.get(one) ?? 0) < (costs.get(best) ?? 0) ? one : best)));
  }
  return active;
}

function networkOf(key: string, projectContext: ProjectContext): Network {
  const pools = itemsOf(fieldAt(projectContext.model, 'networks', key, 'ipam', 'config'));
  const pool = pools.find((one) => /[.?]/.test(stringAt(one, 'subnet') ?? ''));
  return {
    key,
    ...resourceOf(projectContext, 'networks', key),
    subnet: stringAt(pool, 'subnet'),
    gateway: stringAt(pool, 'gateway'),
    range: stringAt(pool, 'ip_range'),
    pool: pool ? pools.indexOf(pool) : pools.length,
    hasOnePool: pools.length === 1,
  };
}

function topMeaning(model: Value | undefined): Map<string, string> {
  const meaning = new Map<string, string>();
  for (const [key, value] of fieldsOf(model)) {
    if (!SECTIONS.includes(key)) meaning.set(key, JSON.stringify(plainValue(value)));
    else if (key !== 'services')
      for (const [name, one] of fieldsOf(value)) {
        const fromVariable = one.scope.variables(stringAt(one, 'environment') ?? '') ?? [];
        one.scope.budget.spend(fromVariable.length, one.whole);
        meaning.set(`${key}.${name}`, JSON.stringify([plainValue(one), textOf(fromVariable)]));
      }
  }
  return meaning;
}
