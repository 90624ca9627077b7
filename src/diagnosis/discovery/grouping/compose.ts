import type { ContainerPlace } from '../../../core/model/addresses/addresses';
import { projectOf } from '../../../core/model/compose-labels';
import { namespaceOf } from './sighting';

export const inOneProject = (a: ContainerPlace, b: ContainerPlace): boolean =>
  projectOf(a) !== undefined && projectOf(a) === projectOf(b);

/** Containers end up in these networks without having anything to do with each other. */
const DEFAULT_NETWORKS: readonly string[] = ['bridge', 'host', 'none', 'podman'];

/** Whether somebody put two containers together: in one network namespace or Compose project, or without Compose in a network of their own. */
export function areNeighbors(a: ContainerPlace, b: ContainerPlace): boolean {
  if (a.facts.id === b.facts.id || (!a.hostNetwork && namespaceOf(a) === namespaceOf(b))) return true;
  if (projectOf(a) !== undefined || projectOf(b) !== undefined) return inOneProject(a, b);
  return a.networks.some((network) => !DEFAULT_NETWORKS.includes(network) && b.networks.includes(network));
}

export const shareNetwork = (a: ContainerPlace, b: ContainerPlace): boolean =>
  a.networks.some((network) => b.networks.includes(network));

/** Compose names a project's networks after it, unless the file gives them a name. */
export const ownNetworksOf = (row: ContainerPlace): string[] =>
  row.networks.filter((network) => projectOf(row) !== undefined && network.startsWith(`${projectOf(row)}_`));

/**
 * Whether a container of another Compose project was put beside a host on purpose: on a network of the host's project,
 * or on one that is named after such servers. A network for all projects, such as a reverse proxy's, shows nothing.
 */
export const isGuestOf = (guest: ContainerPlace, host: ContainerPlace): boolean =>
  projectOf(guest) !== undefined &&
  projectOf(host) !== undefined &&
  !inOneProject(guest, host) &&
  guest.networks.some(
    (network) =>
      host.networks.includes(network) &&
      (ownNetworksOf(host).includes(network) || /redis|valkey|sentinel/i.test(network)),
  );
