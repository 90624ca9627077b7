/** The servers whose data an edit of Compose files may cost at the next `up`, and where they would have saved it. */

import type { DataFolder, ServerToBackUp } from '../core/model/observed/next-start';
import { firstOfEach, groupBy } from '../core/model/util/collections';
import { deepEqual } from '../core/model/util/deep-equal';
import { resolveContainerPath } from '../core/startup/container';
import { membersChangedBetween } from './edit/edit-effects';
import { seemsToRunRedis } from './is-redis';
import { serviceMountAt } from './read/container-files';
import type { ComposeProject } from './read/model';
import { directivesNamed, effectiveSetting } from './read/service-start';
import { isAofConfigured, nextContainerKeepsKeys, serverDataFolder } from './saved-data';
import {
  type ComposeMember,
  type ComposeSetup,
  effectiveSettingText,
  findMemberOfService,
  isSameService,
  isServerMember,
  projectOfService,
} from './setup';

/**
 * A server needs a backup if it may get a new container, or may replicate afterwards: whatever lets a master start, or
 * a replica reach it, leads to a full synchronization.
 * @param membersKeepingKeys the members that are known to keep their keys in a new container
 */
export function findServersToBackUp(
  before: ComposeSetup,
  after: ComposeSetup,
  membersKeepingKeys: readonly ComposeMember[] = [],
): ServerToBackUp[] {
  const networksOf = ({ projects }: ComposeSetup): unknown => projects.map(({ networks }) => networks);
  const addedMembers = after.members.filter(({ service }) => !findMemberOfService(before, service));
  const editedMembers = [...membersChangedBetween(before, after), ...addedMembers];
  // An edit that shows in no member is in a file that was not read, which any of them may use.
  const affectsAllMembers = editedMembers.length === 0 || !deepEqual(networksOf(before), networksOf(after));
  const recreatedMembers = withDependents(affectsAllMembers ? before.members : editedMembers, before);
  // `redis-cli --cluster create` refuses nodes that have keys.
  if (recreatedMembers.every(({ start }) => start.kind === 'creator')) return [];
  const endangeredMembers = before.members.filter(
    (member) =>
      mayHaveData(member) &&
      (mayReplicate(findMemberOfService(after, member.service) ?? member) ||
        (recreatedMembers.includes(member) && !membersKeepingKeys.includes(member))),
  );
  return groupBy(endangeredMembers, ({ service }) => `${service.projectName} ${service.name}`).map(
    ([member]) => toServerToBackUp(member, before, after),
  );
}

const mayHaveData = (member: ComposeMember): boolean =>
  isServerMember(member)
    ? !member.start.isSentinel
    : member.start.kind !== 'creator' && seemsToRunRedis(member);

export const mayReplicate = (member: ComposeMember): boolean =>
  !isServerMember(member) || effectiveSetting(member.start, 'replicaof') !== undefined;

/** Compose may restart or replace a container along with one on which it depends. */
function withDependents(
  changedMembers: readonly ComposeMember[],
  { members }: ComposeSetup,
): ComposeMember[] {
  const result = new Set(changedMembers);
  for (const { service } of result)
    for (const candidate of members)
      if (
        isSameService(candidate.service, service) ||
        (candidate.service.projectName === service.projectName &&
          candidate.service.dependsOn.has(service.name))
      )
        result.add(candidate);
  return [...result];
}

function toServerToBackUp(member: ComposeMember, before: ComposeSetup, after: ComposeSetup): ServerToBackUp {
  const { service, baseImage } = member;
  const { name, folder } = projectOfService(before, service) as ComposeProject;
  const memberAfter = findMemberOfService(after, service) ?? member;
  const folders = firstOfEach([member, memberAfter].flatMap(dataFoldersOf), (one) => JSON.stringify(one));
  const modules = isServerMember(member) ? directivesNamed(member.start, 'loadmodule') : [];
  return {
    project: { name, folder },
    service: service.name,
    images: [service.image || `${name}-${service.name}`, baseImage].filter(Boolean),
    modules: modules.map(({ words }) => ['loadmodule', ...words.slice(1).map(({ value }) => value)]),
    folders,
    reloadsFrom: folders.length === 1 ? reloadedFormatOf(memberAfter) : undefined,
  };
}

function reloadedFormatOf(member: ComposeMember): ServerToBackUp['reloadsFrom'] {
  if (!isServerMember(member) || mayReplicate(member) || !nextContainerKeepsKeys(member)) return undefined;
  return isAofConfigured(member) ? 'aof' : 'rdb';
}

function dataFoldersOf(member: ComposeMember): DataFolder[] {
  const { service } = member;
  const settingValue = (name: string): string | undefined =>
    isServerMember(member) ? effectiveSettingText(member, name) : undefined;
  // A server whose start command cannot be read may save in any mount. Bitnami's images use the folder `data` in their
  // mount.
  const folders = isServerMember(member)
    ? [serverDataFolder(member)]
    : service.mounts.flatMap(({ target, isReadOnly }) => (isReadOnly ? [] : [target, `${target}/data`]));
  const appendOnlyName = settingValue('appendfilename') ?? 'appendonly.aof';
  return folders.map((folder) => {
    const snapshotFile = resolveContainerPath(folder, settingValue('dbfilename') ?? 'dump.rdb');
    const appendOnlyFolder = resolveContainerPath(folder, settingValue('appenddirname') ?? 'appendonlydir');
    const appendOnlyManifest = `${appendOnlyFolder}/${appendOnlyName}.manifest`;
    const keptFiles = [
      snapshotFile,
      appendOnlyManifest,
      resolveContainerPath(folder, appendOnlyName),
    ].flatMap((path) => {
      const mount = serviceMountAt(service, path);
      if (!mount || mount.kind === 'fresh' || mount.isReadOnly) return [];
      return { path, mount: { kind: mount.kind, source: mount.source, target: mount.target } };
    });
    return { snapshotFile, appendOnlyManifest, kept: keptFiles };
  });
}
