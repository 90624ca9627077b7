/** Servers that would write the same file, because they mount the same volume or folder. */

import { text } from '../../core/model/text';
import { memoizeByObject } from '../../core/model/util/collections';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { isPathPersistent, resolveContainerPath, serviceMountAt } from '../read/container-files';
import { hasUnknownPart } from '../read/interpolate';
import { effectiveSetting } from '../read/service-start';
import { yamlItemsOf, yamlNodeAt } from '../read/yaml-tree';
import { clusterConfigPath, isAofConfigured, serverDataFolder } from '../saved-data';
import {
  type ComposeSetup,
  effectiveSettingText,
  isServerMember,
  isServiceScaled,
  type ServerMember,
} from '../setup';
import { checkEachMember, SERVER_EXIT_RULES, type StartCheckContext } from './check-context';
import { isClusterEnabledMember } from './groups';

/** The file from which a server would load its keys; undefined if it saves none. */
function dataFilePath(context: StartCheckContext, member: ServerMember): string | undefined {
  const settingOr = (name: string, defaultValue: string): string =>
    effectiveSettingText(member, name) ?? defaultValue;
  if (!isAofConfigured(member))
    return effectiveSettingText(member, 'save') === ''
      ? undefined
      : resolveContainerPath(serverDataFolder(member), settingOr('dbfilename', 'dump.rdb'));
  const folder = context.supports(member, 'multiPartAof') ? settingOr('appenddirname', 'appendonlydir') : '.';
  return resolveContainerPath(
    serverDataFolder(member),
    `${folder}/${settingOr('appendfilename', 'appendonly.aof')}`,
  );
}

/** Where a file lies outside its container; undefined if it does not, or if that is unknown. */
function hostLocationOf({ service, start }: ServerMember, path: string | undefined): string | undefined {
  const mount = path === undefined ? undefined : serviceMountAt(service, path);
  if (!mount || path === undefined || !isPathPersistent(service, path)) return undefined;
  const isKnownPath = ['dir', 'cluster-config-file', 'dbfilename', 'appenddirname', 'appendfilename'].every(
    (name) => effectiveSetting(start, name)?.isKnown ?? true,
  );
  // Each service may mount another part of one volume.
  const hasSubpath = service.definitions.some((map) =>
    yamlItemsOf(yamlNodeAt(map, 'volumes')).some((one) => yamlNodeAt(one, 'volume', 'subpath')),
  );
  return isKnownPath && !hasSubpath && !hasUnknownPart(mount.source)
    ? mount.source + path.slice(mount.target.length)
    : undefined;
}

/** @param others the servers that may share the file */
function isFileShared(
  { setup }: StartCheckContext,
  member: ServerMember,
  others: readonly ServerMember[],
  pathOf: (one: ServerMember) => string | undefined,
): boolean {
  const location = hostLocationOf(member, pathOf(member));
  return (
    location !== undefined &&
    others.some(
      (one) =>
        (one !== member || isServiceScaled(one, setup)) && hostLocationOf(one, pathOf(one)) === location,
    )
  );
}

export function sharedClusterConfigProblem(
  context: StartCheckContext,
  member: ServerMember,
): ComposeProblemDetails | undefined {
  if (!isFileShared(context, member, context.data, clusterConfigPath)) return undefined;
  return {
    rule: 'shared-data',
    describeForServices: (names) =>
      text('{0} would share one nodes.conf, which only the first node to start can use', names),
    span: serviceMountAt(member.service, clusterConfigPath(member))?.span,
    advice: text('Give each node a volume or a folder of its own at {0}.', serverDataFolder(member)),
    causedFindingKinds: SERVER_EXIT_RULES,
  };
}

const dataServersIn = memoizeByObject(({ members }: ComposeSetup) =>
  members.filter(isServerMember).filter(({ start, service }) => !start.isSentinel && service.scale > 0),
);

/** A warning, because the servers work until one of them restarts. Running servers have a finding for this. */
export function sharedDataFileProblems(context: StartCheckContext): ComposeProblem[] {
  const servers = dataServersIn(context.setup);
  const pathOf = (one: ServerMember): string | undefined => dataFilePath(context, one);
  const sharingMembers = context.data.filter(
    (one) =>
      isFileShared(context, one, servers, pathOf) &&
      !(isClusterEnabledMember(one) && sharedClusterConfigProblem(context, one)),
  );
  return checkEachMember(sharingMembers, (member) => ({
    rule: 'shared-data',
    setting: isAofConfigured(member) ? 'appendfilename' : 'dbfilename',
    isUncertain: true,
    describeForServices: (names) =>
      isAofConfigured(member)
        ? text(
            '{0} would share one append-only file, so a restart may load writes twice, or lose them',
            names,
          )
        : text('{0} would share one snapshot file, so a restart may load the keys of another server', names),
    span: serviceMountAt(member.service, pathOf(member) ?? '')?.span,
    advice: text('Give each node a volume or a folder of its own at {0}.', serverDataFolder(member)),
  }));
}
