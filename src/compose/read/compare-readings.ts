/** Compares our reading of a project with Compose's, and a project with its patched self. */
import { tracedTextToString } from '../../core/startup/traced';
import type { ComposeProject, ComposeService } from './model';

/**
 * The values of a service that the checks use, by the key that decides each, in a form that does not depend on how they
 * are written.
 */
export function comparableServiceValues(service: ComposeService): Map<string, string> {
  const { entrypoint, command, environment, mounts, networks, ports, dependsOn } = service;
  const values = {
    image: service.image,
    entrypoint: entrypoint?.map(({ value }) => value),
    command: command?.map(({ value }) => value),
    environment: [...environment]
      .filter(([name]) => name !== '')
      .map(([name, value]) => `${name}=${tracedTextToString(value)}`)
      .sort(),
    working_dir: service.workingDir,
    // Compose does not print the content that comes from a variable.
    volumes: mounts
      .map(({ kind, source, target, isReadOnly, inlineContent: content, contentVariable: variable }) =>
        [kind, source, target, isReadOnly, variable ?? tracedTextToString(content ?? [])].join(' '),
      )
      .sort(),
    networks: networks.map(({ name, address, aliases }) => [name, address, ...aliases].join(' ')).sort(),
    network_mode: service.networkMode,
    hostname: service.hostnames,
    extra_hosts: [...service.extraHosts.keys()].sort(),
    ports: ports.map(({ hostIp, published, target }) => `${hostIp} ${published} ${target}`).sort(),
    profiles: service.profiles,
    depends_on: [...dependsOn]
      .map(
        ([name, { condition, restartsWithDependency }]) => `${name} ${condition} ${restartsWithDependency}`,
      )
      .sort(),
    scale: service.scale,
  };
  return new Map(Object.entries(values).map(([key, value]) => [key, JSON.stringify(value ?? null)]));
}

/** The keys whose values are not the same in both. */
export const differingKeys = (a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): string[] =>
  [...new Set([...a.keys(), ...b.keys()])].filter((key) => a.get(key) !== b.get(key));

/**
 * The services that Compose reads differently than we do. Compose is right, so they take the place of ours. They are
 * checked, but nothing leads from them to a line that could be changed.
 */
export const servicesComposeReadsDifferently = (
  ourServices: readonly ComposeService[],
  resolvedServices: readonly ComposeService[],
): ComposeService[] =>
  resolvedServices.flatMap((service) => {
    const ourService = ourServices.find(
      ({ name, projectName: project }) => name === service.name && project === service.projectName,
    );
    return ourService &&
      differingKeys(comparableServiceValues(ourService), comparableServiceValues(service)).length > 0
      ? { ...service, span: ourService.span, definitions: [] }
      : [];
  });

/** Keys that Compose prints only through their effect on others, as `env_file` on `environment`. */
const INLINED_KEYS = ['env_file', 'extends'];

/** The keys of a service that differ in what they mean, or in how they are written. Extensions mean nothing. */
const touchedKeys = (before: ComposeService, after: ComposeService): string[] => [
  ...new Set([
    ...differingKeys(comparableServiceValues(before), comparableServiceValues(after)),
    ...differingKeys(before.resolvedValues, after.resolvedValues).filter(
      (key) => !INLINED_KEYS.includes(key) && !key.startsWith('x-'),
    ),
  ]),
];

/**
 * Like `touchedKeys`, but without the keys that are only written in another way, such as a command that has become a
 * list.
 */
export function changedServiceKeys(before: ComposeService, after: ComposeService): string[] {
  const oldValues = comparableServiceValues(before);
  const newValues = comparableServiceValues(after);
  return touchedKeys(before, after).filter(
    (key) => !oldValues.has(key) || oldValues.get(key) !== newValues.get(key),
  );
}

export interface ProjectBeforeAndAfter {
  readonly before: ComposeProject;
  readonly after: ComposeProject;
}

export const allServicesOfProject = ({ services, inactiveServices }: ComposeProject): ComposeService[] => [
  ...services,
  ...inactiveServices,
];

const serviceIn = (project: ComposeProject, name: string): ComposeService | undefined =>
  allServicesOfProject(project).find((service) => service.name === name);

/**
 * The paths at which a patch changes a project in another way for Compose than for us, such as
 * `services.cache.command`.
 * @param composeReadings what Compose has printed with some profiles
 */
export function findUnintendedChangePaths(
  ourReadings: ProjectBeforeAndAfter,
  composeReadings: ProjectBeforeAndAfter,
  isEnabled: (service: ComposeService) => boolean,
): string[] {
  const services = [
    ...allServicesOfProject(composeReadings.before),
    ...allServicesOfProject(composeReadings.after),
    ...allServicesOfProject(ourReadings.after).filter(isEnabled),
  ];
  const names = new Set(services.map(({ name }) => name));
  return [
    ...[...names].flatMap((name) =>
      unintendedServiceKeys(name, ourReadings, composeReadings).map(
        (key) => `services.${name}${key && `.${key}`}`,
      ),
    ),
    ...unintendedTopLevelKeys(ourReadings, composeReadings),
  ];
}

/** @returns keys, or an empty one for the service as a whole */
function unintendedServiceKeys(
  name: string,
  ourReadings: ProjectBeforeAndAfter,
  composeReadings: ProjectBeforeAndAfter,
): string[] {
  const ourOld = serviceIn(ourReadings.before, name);
  const ourNew = serviceIn(ourReadings.after, name);
  const composeOld = serviceIn(composeReadings.before, name);
  const composeNew = serviceIn(composeReadings.after, name);
  if (!ourNew || !composeNew || (composeOld && !ourOld)) return [''];
  const disputedKeys = differingKeys(comparableServiceValues(ourNew), comparableServiceValues(composeNew));
  if (!ourOld || !composeOld) return disputedKeys;
  const changedForCompose = touchedKeys(composeOld, composeNew);
  // Where we misread the service before, we cannot tell what a change should lead to.
  const wasMisread =
    differingKeys(comparableServiceValues(ourOld), comparableServiceValues(composeOld)).length > 0;
  if (wasMisread) return [...new Set([...changedForCompose, ...changedServiceKeys(ourOld, ourNew)])];
  const intendedKeys = touchedKeys(ourOld, ourNew);
  const surplusKeys = changedForCompose.filter((key) => !intendedKeys.includes(key));
  const missingKeys = changedServiceKeys(ourOld, ourNew).filter((key) => !changedForCompose.includes(key));
  return [...new Set([...disputedKeys, ...surplusKeys, ...missingKeys])];
}

/** Compose prints only the networks, volumes, configs and secrets that its services use. */
function unintendedTopLevelKeys(
  ourReadings: ProjectBeforeAndAfter,
  composeReadings: ProjectBeforeAndAfter,
): string[] {
  const oldValues = composeReadings.before.resolvedValues();
  const newValues = composeReadings.after.resolvedValues();
  const intendedKeys = differingKeys(ourReadings.before.resolvedValues(), ourReadings.after.resolvedValues());
  const isInBoth = (key: string) => !key.includes('.') || (oldValues.has(key) && newValues.has(key));
  const surplusKeys = differingKeys(oldValues, newValues).filter(
    (key) => isInBoth(key) && !intendedKeys.includes(key),
  );
  const networkIn = ({ networks }: ComposeProject, key: string) =>
    JSON.stringify(networks.find((one) => `networks.${one.key}` === key));
  const missingKeys = intendedKeys
    .filter((key) => newValues.has(key))
    .filter((key) =>
      key.startsWith('networks.')
        ? networkIn(ourReadings.after, key) !== networkIn(composeReadings.after, key)
        : oldValues.get(key) === newValues.get(key) && !newValues.get(key)?.includes('"environment":'),
    );
  return [...surplusKeys, ...missingKeys].filter((key) => !key.startsWith('x-'));
}
