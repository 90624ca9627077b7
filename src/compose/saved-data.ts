/** Where a server saves its keys and its cluster, and whether its next container finds them. */

import { mountAt as presentMountAt } from '../core/model/config/data-files';
import { keysOf, observedRole } from '../core/model/topology';
import { containerPath, isKept, mountAt } from './read/container-files';
import { type Member, type ServerMember, settingText } from './setup';

export const isMasterWithKeys = ({ node }: Member): boolean =>
  node !== undefined && observedRole(node) === 'master' && keysOf(node) > 0;

export const dataFolder = (member: ServerMember): string =>
  containerPath(member.start.folder, settingText(member, 'dir') ?? '.');

/** Whether what a server writes to a path now is what its next container finds there. */
export function keepsFile({ service, node }: ServerMember, path: string): boolean {
  const mount = mountAt(service, path);
  const mounts = node?.evidence?.container?.mounts;
  const present = mounts && presentMountAt(path, mounts);
  const isSame = mount?.kind === 'bind' ? present?.type === 'bind' : present?.source === mount?.source;
  return isKept(service, path) && (!mounts || isSame);
}

export const wantsAof = (member: ServerMember): boolean =>
  settingText(member, 'appendonly')?.toLowerCase() === 'yes';

/** With appendonly, a server loads nothing but its AOF, even if it has never written one. */
export function lacksAof(member: ServerMember): boolean {
  const { answer } = member.node ?? {};
  const isOff = answer?.kind === 'data' && !answer.server.appendOnlyFile;
  return wantsAof(member) && isOff && keepsFile(member, dataFolder(member));
}

/** Whether it writes its keys to the files that it would load at its next start. */
export function savesAtStop(member: ServerMember): boolean {
  const { answer, evidence } = member.node ?? {};
  if (wantsAof(member)) return answer?.kind !== 'data' || answer.server.appendOnlyFile;
  return settingText(member, 'save') !== '' && evidence?.config?.persistent !== false;
}

/** Whether it would start with the keys that it has when it is stopped. */
export const keepsData = (member: ServerMember): boolean =>
  keepsFile(member, dataFolder(member)) && savesAtStop(member);

export const statePath = (member: ServerMember): string =>
  containerPath(dataFolder(member), settingText(member, 'cluster-config-file') ?? 'nodes.conf');

/** Whether its nodes.conf outlasts its container. */
export const remembersCluster = (member: ServerMember): boolean => keepsFile(member, statePath(member));
