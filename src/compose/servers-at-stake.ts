/** The servers whose data an edit of Compose files may cost at the next `up`, and where they would have saved it. */

import type { DataFolder, ServerAtStake } from '../core/model/observed/next-start';
import { firstOfEach, groupBy } from '../core/model/util/collections';
import { deepEqual } from '../core/model/util/deep-equal';
import { containerPath } from '../core/startup/container';
import { isRedis } from './checks/groups';
import { changedMembers } from './edit/edit-effects';
import { mountAt } from './read/container-files';
import type { Project } from './read/model';
import { directivesNamed, settingOf } from './read/service-start';
import { dataFolder, keepsData, wantsAof } from './saved-data';
import { isSame, isServer, type Member, memberOf, projectOf, type Setup, settingText } from './setup';

/**
 * A server is at stake if it may get a new container, or may replicate afterwards: whatever lets a master start, or a
 * replica reach it, leads to a full synchronization.
 * @param survivors the members that are known to keep their keys in a new container
 */
export function serversAtStake(
  before: Setup,
  after: Setup,
  survivors: readonly Member[] = [],
): ServerAtStake[] {
  const networksOf = ({ projects }: Setup): unknown => projects.map(({ networks }) => networks);
  const added = after.members.filter(({ service }) => !memberOf(before, service));
  const edited = [...changedMembers(before, after), ...added];
  // An edit that shows in no member is in a file that was not read, which any of them may use.
  const changesAll = edited.length === 0 || !deepEqual(networksOf(before), networksOf(after));
  const recreated = withDependents(changesAll ? before.members : edited, before);
  // `redis-cli --cluster create` refuses nodes that have keys.
  if (recreated.every(({ start }) => start.kind === 'creator')) return [];
  const endangered = before.members.filter(
    (member) =>
      mayHaveData(member) &&
      (mayReplicate(memberOf(after, member.service) ?? member) ||
        (recreated.includes(member) && !survivors.includes(member))),
  );
  return groupBy(endangered, ({ service }) => `${service.project} ${service.name}`).map(([member]) =>
    describe(member, before, after),
  );
}

const mayHaveData = (member: Member): boolean =>
  isServer(member) ? !member.start.isSentinel : member.start.kind !== 'creator' && isRedis(member);

export const mayReplicate = (member: Member): boolean =>
  !isServer(member) || settingOf(member.start, 'replicaof') !== undefined;

/** Compose may restart or replace a container along with one on which it depends. */
function withDependents(changed: readonly Member[], { members }: Setup): Member[] {
  const all = new Set(changed);
  for (const { service } of all)
    for (const other of members)
      if (
        isSame(other.service, service) ||
        (other.service.project === service.project && other.service.dependsOn.has(service.name))
      )
        all.add(other);
  return [...all];
}

function describe(member: Member, before: Setup, after: Setup): ServerAtStake {
  const { service, baseImage } = member;
  const { name, folder } = projectOf(before, service) as Project;
  const next = memberOf(after, service) ?? member;
  const folders = firstOfEach([member, next].flatMap(foldersOf), (one) => JSON.stringify(one));
  const modules = isServer(member) ? directivesNamed(member.start, 'loadmodule') : [];
  return {
    project: { name, folder },
    service: service.name,
    images: [service.image || `${name}-${service.name}`, baseImage].filter(Boolean),
    modules: modules.map(({ words }) => ['loadmodule', ...words.slice(1).map(({ value }) => value)]),
    folders,
    reloads: folders.length === 1 ? reloadOf(next) : undefined,
  };
}

function reloadOf(member: Member): ServerAtStake['reloads'] {
  if (!isServer(member) || mayReplicate(member) || !keepsData(member)) return undefined;
  return wantsAof(member) ? 'aof' : 'rdb';
}

function foldersOf(member: Member): DataFolder[] {
  const { service } = member;
  const setting = (name: string): string | undefined =>
    isServer(member) ? settingText(member, name) : undefined;
  // A start that cannot be read may save in any mount. Bitnami's images use the folder `data` in theirs.
  const folders = isServer(member)
    ? [dataFolder(member)]
    : service.mounts.flatMap(({ target, isReadOnly }) => (isReadOnly ? [] : [target, `${target}/data`]));
  const appendOnlyName = setting('appendfilename') ?? 'appendonly.aof';
  return folders.map((folder) => {
    const snapshotFile = containerPath(folder, setting('dbfilename') ?? 'dump.rdb');
    const appendOnlyFolder = containerPath(folder, setting('appenddirname') ?? 'appendonlydir');
    const appendOnlyManifest = `${appendOnlyFolder}/${appendOnlyName}.manifest`;
    const kept = [snapshotFile, appendOnlyManifest, containerPath(folder, appendOnlyName)].flatMap((path) => {
      const mount = mountAt(service, path);
      if (!mount || mount.kind === 'fresh' || mount.isReadOnly) return [];
      return { path, mount: { kind: mount.kind, source: mount.source, target: mount.target } };
    });
    return { snapshotFile, appendOnlyManifest, kept };
  });
}
