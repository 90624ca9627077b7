/** Where a server saves its keys and its cluster state, and whether its next container finds them. */

import { findMountOf as presentMountAt } from '../core/model/config/data-files';
import { keyCountOf, observedRole } from '../core/model/topology';
import { isPathPersistent, resolveContainerPath, serviceMountAt } from './read/container-files';
import { type ComposeMember, effectiveSettingText, type ServerMember } from './setup';

export const isMasterWithKeys = ({ node }: ComposeMember): boolean =>
  node !== undefined && observedRole(node) === 'master' && keyCountOf(node) > 0;

export const serverDataFolder = (member: ServerMember): string =>
  resolveContainerPath(member.start.workingDir, effectiveSettingText(member, 'dir') ?? '.');

/** Whether the next container of a server will find the file that the server writes to this path. */
export function nextContainerKeepsFile({ service, node }: ServerMember, path: string): boolean {
  const mount = serviceMountAt(service, path);
  const mounts = node?.evidence?.container?.mounts;
  const presentMount = mounts && presentMountAt(path, mounts);
  const isSameMount =
    mount?.kind === 'bind' ? presentMount?.type === 'bind' : presentMount?.source === mount?.source;
  return isPathPersistent(service, path) && (!mounts || isSameMount);
}

export const isAofConfigured = (member: ServerMember): boolean =>
  effectiveSettingText(member, 'appendonly')?.toLowerCase() === 'yes';

/** With appendonly, a server loads nothing but its AOF, even if it has never written one. */
export function lacksConfiguredAofFile(member: ServerMember): boolean {
  const { pollResult } = member.node ?? {};
  const isAofOff = pollResult?.kind === 'data' && !pollResult.server.isAofEnabled;
  return isAofConfigured(member) && isAofOff && nextContainerKeepsFile(member, serverDataFolder(member));
}

/** Whether the server writes its keys to the files that it would load at its next start. */
export function savesKeysAtStop(member: ServerMember): boolean {
  const { pollResult, evidence } = member.node ?? {};
  if (isAofConfigured(member)) return pollResult?.kind !== 'data' || pollResult.server.isAofEnabled;
  return effectiveSettingText(member, 'save') !== '' && evidence?.config?.hasPersistence !== false;
}

/** Whether the server would start with the keys that it has when it is stopped. */
export const nextContainerKeepsKeys = (member: ServerMember): boolean =>
  nextContainerKeepsFile(member, serverDataFolder(member)) && savesKeysAtStop(member);

export const clusterConfigPath = (member: ServerMember): string =>
  resolveContainerPath(
    serverDataFolder(member),
    effectiveSettingText(member, 'cluster-config-file') ?? 'nodes.conf',
  );

/** Whether the server's nodes.conf outlasts its container. */
export const nextContainerKeepsClusterConfig = (member: ServerMember): boolean =>
  nextContainerKeepsFile(member, clusterConfigPath(member));
