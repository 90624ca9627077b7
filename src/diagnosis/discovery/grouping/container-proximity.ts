import type { ContainerNetworking } from '../../../core/model/addresses/addresses';
import { composeProjectOf } from '../../../core/model/compose-labels';
import { networkNamespaceOf } from './server-observation';

export const areInSameComposeProject = (a: ContainerNetworking, b: ContainerNetworking): boolean =>
  composeProjectOf(a) !== undefined && composeProjectOf(a) === composeProjectOf(b);

/** Containers end up in these networks without having anything to do with each other. */
const DEFAULT_NETWORKS: readonly string[] = ['bridge', 'host', 'none', 'podman'];

/** Whether somebody put two containers together: in one network namespace or Compose project, or without Compose in a network of their own. */
export function areDeployedTogether(a: ContainerNetworking, b: ContainerNetworking): boolean {
  if (a.facts.id === b.facts.id || (!a.usesHostNetwork && networkNamespaceOf(a) === networkNamespaceOf(b)))
    return true;
  if (composeProjectOf(a) !== undefined || composeProjectOf(b) !== undefined)
    return areInSameComposeProject(a, b);
  return a.networks.some((network) => !DEFAULT_NETWORKS.includes(network) && b.networks.includes(network));
}

export const haveCommonNetwork = (a: ContainerNetworking, b: ContainerNetworking): boolean =>
  a.networks.some((network) => b.networks.includes(network));

/** Compose names a project's networks after it, unless the file gives them a name. */
export const projectNetworksOf = (row: ContainerNetworking): string[] =>
  row.networks.filter(
    (network) => composeProjectOf(row) !== undefined && network.startsWith(`${composeProjectOf(row)}_`),
  );

/**
 * Whether a container of another Compose project was put beside `projectMember` on purpose: on a network of that
 * project, or on one that is named after Redis, Valkey or Sentinel. A network for all projects, such as a reverse
 * proxy's, shows nothing.
 */
export const joinsProjectNetworkOf = (
  outsider: ContainerNetworking,
  projectMember: ContainerNetworking,
): boolean =>
  composeProjectOf(outsider) !== undefined &&
  composeProjectOf(projectMember) !== undefined &&
  !areInSameComposeProject(outsider, projectMember) &&
  outsider.networks.some(
    (network) =>
      projectMember.networks.includes(network) &&
      (projectNetworksOf(projectMember).includes(network) || /redis|valkey|sentinel/i.test(network)),
  );
