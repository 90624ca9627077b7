/** Compares our reading of a project with Compose's, and a project with its patched self. */
import { textOf } from '../../core/startup/traced';
import type { Project, Service } from './model';

/** What the checks use of a service, by the key that decides it, in a form that does not depend on how it is written. */
export function comparableValues(service: Service): Map<string, string> {
  const { entrypoint, command, environment, mounts, networks, ports, dependsOn } = service;
  const essence = {
    image: service.image,
    entrypoint: entrypoint?.map(({ value }) => value),
    command: command?.map(({ value }) => value),
    environment: [...environment]
      .filter(([name]) => name !== '')
      .map(([name, value]) => `${name}=${textOf(value)}`)
      .sort(),
    working_dir: service.workingDir,
    // Compose does not print the content that comes from a variable.
    volumes: mounts
      .map(({ kind, source, target, isReadOnly, content, variable }) =>
        [kind, source, target, isReadOnly, variable ?? textOf(content ?? [])].join(' '),
      )
      .sort(),
    networks: networks.map(({ name, address, aliases }) => [name, address, ...aliases].join(' ')).sort(),
    network_mode: service.networkMode,
    hostname: service.hostnames,
    extra_hosts: [...service.extraHosts.keys()].sort(),
    ports: ports.map(({ hostIp, published, target }) => `${hostIp} ${published} ${target}`).sort(),
    profiles: service.profiles,
    depends_on: [...dependsOn]
      .map(([name, { condition, restarts }]) => `${name} ${condition} ${restarts}`)
      .sort(),
    scale: service.scale,
  };
  return new Map(Object.entries(essence).map(([key, value]) => [key, JSON.stringify(value ?? null)]));
}

/** The keys whose values are not the same in both. */
export const differingKeys = (a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): string[] =>
  [...new Set([...a.keys(), ...b.keys()])].filter((key) => a.get(key) !== b.get(key));

/**
 * The services that Compose reads differently than we do. Compose is right, so they take the place of ours. They are
 * checked, but nothing leads from them to a line that could be changed.
 */
export const differingServices = (ours: readonly Service[], resolved: readonly Service[]): Service[] =>
  resolved.flatMap((service) => {
    const own = ours.find(({ name, project }) => name === service.name && project === service.project);
    return own && differingKeys(comparableValues(own), comparableValues(service)).length > 0
      ? { ...service, span: own.span, definitions: [] }
      : [];
  });

/** Keys that Compose prints only through their effect on others, as `env_file` on `environment`. */
const WRITTEN_OUT = ['env_file', 'extends'];

/** The keys of a service that differ in what they mean, or in how they are written. Extensions mean nothing. */
const touchedKeys = (before: Service, after: Service): string[] => [
  ...new Set([
    ...differingKeys(comparableValues(before), comparableValues(after)),
    ...differingKeys(before.meaning, after.meaning).filter(
      (key) => !WRITTEN_OUT.includes(key) && !key.startsWith('x-'),
    ),
  ]),
];

/**
 * Like `touchedKeys`, but without the keys that are only written in another way, such as a command that has become a
 * list.
 */
export function changedKeys(before: Service, after: Service): string[] {
  const old = comparableValues(before);
  const current = comparableValues(after);
  return touchedKeys(before, after).filter((key) => !old.has(key) || old.get(key) !== current.get(key));
}

export interface BeforeAndAfter {
  readonly before: Project;
  readonly after: Project;
}

export const allServices = ({ services, inactive }: Project): Service[] => [...services, ...inactive];

const serviceIn = (project: Project, name: string): Service | undefined =>
  allServices(project).find((service) => service.name === name);

/**
 * Where a patch changes a project in another way for Compose than for us, such as `services.cache.command`.
 * @param theirs what Compose has printed with some profiles
 */
export function unintendedChanges(
  ours: BeforeAndAfter,
  theirs: BeforeAndAfter,
  isEnabled: (service: Service) => boolean,
): string[] {
  const services = [
    ...allServices(theirs.before),
    ...allServices(theirs.after),
    ...allServices(ours.after).filter(isEnabled),
  ];
  const names = new Set(services.map(({ name }) => name));
  return [
    ...[...names].flatMap((name) =>
      unintendedInService(name, ours, theirs).map((key) => `services.${name}${key && `.${key}`}`),
    ),
    ...unintendedAtTop(ours, theirs),
  ];
}

/** @returns keys, or an empty one for the service as a whole */
function unintendedInService(name: string, ours: BeforeAndAfter, theirs: BeforeAndAfter): string[] {
  const ourOld = serviceIn(ours.before, name);
  const ourNew = serviceIn(ours.after, name);
  const theirOld = serviceIn(theirs.before, name);
  const theirNew = serviceIn(theirs.after, name);
  if (!ourNew || !theirNew || (theirOld && !ourOld)) return [''];
  const disagreed = differingKeys(comparableValues(ourNew), comparableValues(theirNew));
  if (!ourOld || !theirOld) return disagreed;
  const happened = touchedKeys(theirOld, theirNew);
  // Where we misread the service before, we cannot tell what a change should lead to.
  const wasMisread = differingKeys(comparableValues(ourOld), comparableValues(theirOld)).length > 0;
  if (wasMisread) return [...new Set([...happened, ...changedKeys(ourOld, ourNew)])];
  const intended = touchedKeys(ourOld, ourNew);
  const surplus = happened.filter((key) => !intended.includes(key));
  const missing = changedKeys(ourOld, ourNew).filter((key) => !happened.includes(key));
  return [...new Set([...disagreed, ...surplus, ...missing])];
}

/** Compose prints only the networks, volumes, configs and secrets that its services use. */
function unintendedAtTop(ours: BeforeAndAfter, theirs: BeforeAndAfter): string[] {
  const old = theirs.before.meaning();
  const current = theirs.after.meaning();
  const intended = differingKeys(ours.before.meaning(), ours.after.meaning());
  const isInBoth = (key: string) => !key.includes('.') || (old.has(key) && current.has(key));
  const surplus = differingKeys(old, current).filter((key) => isInBoth(key) && !intended.includes(key));
  const networkIn = ({ networks }: Project, key: string) =>
    JSON.stringify(networks.find((one) => `networks.${one.key}` === key));
  const missing = intended
    .filter((key) => current.has(key))
    .filter((key) =>
      key.startsWith('networks.')
        ? networkIn(ours.after, key) !== networkIn(theirs.after, key)
        : old.get(key) === current.get(key) && !current.get(key)?.includes('"environment":'),
    );
  return [...surplus, ...missing].filter((key) => !key.startsWith('x-'));
}
