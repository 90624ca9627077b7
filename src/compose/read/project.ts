/** A Compose project as its files define it (compose-spec, "Services" and "Merge and override"). */

import { tracedTextToString } from '../../core/startup/traced';
import { COMPOSE_RESOURCE_SECTIONS } from './file-layout';
import { describeTooManyServices, MAX_SERVICES } from './limits';
import { ProjectLoader } from './load';
import type { ComposeFileSystem, ComposeNetwork, ComposeProject, ComposeProjectLabels } from './model';
import { type ComposeProjectContext, engineResourceOf, withInheritedMounts } from './mounts';
import { readComposeService, serviceProfilesOf } from './service';
import {
  type ComposeValue,
  composeFieldAt,
  interpolatedStringsOf,
  listItemsOf,
  mapFieldsOf,
  resolveToPlainYaml,
  stringFieldAt,
  valueKindOf,
} from './values';
import { yamlEntriesOf, yamlNodeAt } from './yaml-tree';

/** @throws Failure if one of its files cannot be read; UnreadableFileFailure if that is due to a place in it */
export function readComposeProject(labels: ComposeProjectLabels, machine: ComposeFileSystem): ComposeProject {
  const loader = new ProjectLoader(labels, machine);
  const model = loader.load();
  const projectContext: ComposeProjectContext = {
    projectName: labels.name,
    mergedDocument: model,
    fileSystem: machine,
  };
  const { getVariable } = loader;
  const mergedServices = [...mapFieldsOf(composeFieldAt(model, 'services'))].filter(
    ([, value]) => valueKindOf(value) === 'map',
  );
  const firstExcessSpan = labels.isFreshCheckout ? mergedServices[MAX_SERVICES]?.[1].fullSpan : undefined;
  if (firstExcessSpan)
    loader.readBudget.throwUnreadable(
      describeTooManyServices(firstExcessSpan.file),
      firstExcessSpan,
      `it has ${mergedServices.length}, which would take too long to check; split it into smaller projects`,
    );
  const defaultProfiles = (getVariable('COMPOSE_PROFILES') ?? '')
    .split(',')
    .flatMap((one) => one.trim() || []);
  const profiles = activeProfiles(
    new Map(mergedServices.map(([name, value]) => [name, serviceProfilesOf(value)])),
    labels.chosenProfiles ?? defaultProfiles,
    new Set(labels.servicesWithContainers),
  );
  const serviceEntries = loader.yamlRoots.flatMap((root) => yamlEntriesOf(yamlNodeAt(root, 'services')));
  const entries = Map.groupBy(serviceEntries, ({ key }) => key);
  const servicesWithOwnMounts = mergedServices.flatMap(([name, value]) => {
    const [first, ...later] = entries.get(name) ?? [];
    const isActive = isEnabledByProfiles(serviceProfilesOf(value), profiles);
    return first
      ? readComposeService(
          { name, mergedValue: value, entries: [first, ...later], isActive },
          projectContext,
          loader,
        )
      : [];
  });
  const projectServices = withInheritedMounts(servicesWithOwnMounts, loader.readBudget);
  const labelFiles = mergedServices
    .flatMap(([, value]) => listItemsOf(composeFieldAt(value, 'label_file')))
    .flatMap((item) => interpolatedStringsOf(item).map((path) => machine.resolve(item.scope.folder, path)));
  const networkKeys = new Set(['default', ...mapFieldsOf(composeFieldAt(model, 'networks')).keys()]);
  return {
    ...labels,
    declaredName: loader.projectNameFromVariable || stringFieldAt(model, 'name') || undefined,
    yamlRoots: loader.yamlRoots,
    services: projectServices.filter((service) => isEnabledByProfiles(service.profiles, profiles)),
    inactiveServices: projectServices.filter((service) => !isEnabledByProfiles(service.profiles, profiles)),
    profiles: [...profiles],
    defaultProfiles,
    networks: [...networkKeys].map((key) => networkOf(key, projectContext)),
    composeFiles: [...loader.composeFiles],
    variableFiles: [...loader.variableFiles],
    inputFiles: [...new Set([...loader.composeFiles, ...loader.variableFiles, ...labelFiles])],
    getVariable,
    resolvedValues: () => resolveTopLevelValues(model),
  };
}

/** Whether a service with some profiles is started. */
export const isEnabledByProfiles = (
  serviceProfiles: readonly string[],
  enabledProfiles: ReadonlySet<string>,
): boolean =>
  serviceProfiles.length === 0 ||
  enabledProfiles.has('*') ||
  serviceProfiles.some((profile) => enabledProfiles.has(profile));

/** Of a service's profiles, the likeliest has the fewest services without containers, and then the most with them. */
function activeProfiles(
  profilesByService: ReadonlyMap<string, readonly string[]>,
  defaults: readonly string[],
  servicesWithContainers: ReadonlySet<string>,
): Set<string> {
  const costByProfile = new Map<string, number>();
  for (const [name, profiles] of profilesByService)
    for (const profile of profiles)
      costByProfile.set(
        profile,
        (costByProfile.get(profile) ?? 0) + (servicesWithContainers.has(name) ? -1 : profilesByService.size),
      );
  const activeProfileSet = new Set(defaults);
  for (const [name, profiles] of profilesByService) {
    if (!servicesWithContainers.has(name) || isEnabledByProfiles(profiles, activeProfileSet)) continue;
    activeProfileSet.add(
      profiles.reduce((best, one) =>
        (costByProfile.get(one) ?? 0) < (costByProfile.get(best) ?? 0) ? one : best,
      ),
    );
  }
  return activeProfileSet;
}

function networkOf(key: string, projectContext: ComposeProjectContext): ComposeNetwork {
  const pools = listItemsOf(composeFieldAt(projectContext.mergedDocument, 'networks', key, 'ipam', 'config'));
  const pool = pools.find((one) => /[.?]/.test(stringFieldAt(one, 'subnet') ?? ''));
  return {
    key,
    ...engineResourceOf(projectContext, 'networks', key),
    subnet: stringFieldAt(pool, 'subnet'),
    gateway: stringFieldAt(pool, 'gateway'),
    range: stringFieldAt(pool, 'ip_range'),
    pool: pool ? pools.indexOf(pool) : pools.length,
    hasOnePool: pools.length === 1,
  };
}

function resolveTopLevelValues(model: ComposeValue | undefined): Map<string, string> {
  const resolvedValues = new Map<string, string>();
  for (const [key, value] of mapFieldsOf(model)) {
    if (!COMPOSE_RESOURCE_SECTIONS.includes(key))
      resolvedValues.set(key, JSON.stringify(resolveToPlainYaml(value)));
    else if (key !== 'services')
      for (const [name, entry] of mapFieldsOf(value)) {
        const fromVariable = entry.scope.lookUpVariable(stringFieldAt(entry, 'environment') ?? '') ?? [];
        entry.scope.readBudget.spend(fromVariable.length, entry.fullSpan);
        resolvedValues.set(
          `${key}.${name}`,
          JSON.stringify([resolveToPlainYaml(entry), tracedTextToString(fromVariable)]),
        );
      }
  }
  return resolvedValues;
}
