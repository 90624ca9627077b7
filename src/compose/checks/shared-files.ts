/** Servers that would write the same file, because they mount the same volume or folder. */

import { text } from '../../core/model/text';
import { oncePer } from '../../core/model/util/collections';
import { containerPath, isKept, mountAt } from '../read/container-files';
import { hasGap } from '../read/interpolate';
import { settingOf } from '../read/service-start';
import { listOf, valueAt } from '../read/yaml-tree';
import { dataFolder, statePath, wantsAof } from '../saved-data';
import { isScaled, isServer, type ServerMember, type Setup, settingText } from '../setup';
import { type CheckContext, checkEach, EXITS, type Flaw, type Problem } from './check-context';
import { isClusterNode } from './groups';

/** The file from which a server would load its keys; undefined if it saves none. */
function keysPath(context: CheckContext, member: ServerMember): string | undefined {
  const named = (name: string, usual: string): string => settingText(member, name) ?? usual;
  if (!wantsAof(member))
    return settingText(member, 'save') === ''
      ? undefined
      : containerPath(dataFolder(member), named('dbfilename', 'dump.rdb'));
  const folder = context.isAtLeast(member, 7, 0) ? named('appenddirname', 'appendonlydir') : '.';
  return containerPath(dataFolder(member), `${folder}/${named('appendfilename', 'appendonly.aof')}`);
}

/** Where a file lies outside its container; undefined if it does not, or if that is unknown. */
function locationOf({ service, start }: ServerMember, path: string | undefined): string | undefined {
  const mount = path === undefined ? undefined : mountAt(service, path);
  if (!mount || path === undefined || !isKept(service, path)) return undefined;
  const isKnownPath = ['dir', 'cluster-config-file', 'dbfilename', 'appenddirname', 'appendfilename'].every(
    (name) => settingOf(start, name)?.isKnown ?? true,
  );
  // Each service may mount another part of one volume.
  const hasSubpath = service.definitions.some((map) =>
    listOf(valueAt(map, 'volumes')).some((one) => valueAt(one, 'volume', 'subpath')),
  );
  return isKnownPath && !hasSubpath && !hasGap(mount.source)
    ? mount.source + path.slice(mount.target.length)
    : undefined;
}

/** @param others the servers that may share it */
function isShared(
  { setup }: CheckContext,
  member: ServerMember,
  others: readonly ServerMember[],
  pathOf: (one: ServerMember) => string | undefined,
): boolean {
  const location = locationOf(member, pathOf(member));
  return (
    location !== undefined &&
    others.some(
      (one) => (one !== member || isScaled(one, setup)) && locationOf(one, pathOf(one)) === location,
    )
  );
}

export function sharedState(context: CheckContext, member: ServerMember): Flaw | undefined {
  if (!isShared(context, member, context.data, statePath)) return undefined;
  return {
    rule: 'shared-data',
    what: (names) =>
      text('{0} would share one nodes.conf, which only the first node to start can use', names),
    span: mountAt(member.service, statePath(member))?.span,
    advice: text('Give each node a volume or a folder of its own at {0}.', dataFolder(member)),
    causes: EXITS,
  };
}

const dataServersIn = oncePer(({ members }: Setup) =>
  members.filter(isServer).filter(({ start, service }) => !start.isSentinel && service.scale > 0),
);

/** A warning, because the servers work until one of them restarts. Running servers have a finding for this. */
export function sharedKeys(context: CheckContext): Problem[] {
  const servers = dataServersIn(context.setup);
  const pathOf = (one: ServerMember): string | undefined => keysPath(context, one);
  const sharing = context.data.filter(
    (one) => isShared(context, one, servers, pathOf) && !(isClusterNode(one) && sharedState(context, one)),
  );
  return checkEach(sharing, (member) => ({
    rule: 'shared-data',
    setting: wantsAof(member) ? 'appendfilename' : 'dbfilename',
    isUncertain: true,
    what: (names) =>
      wantsAof(member)
        ? text(
            '{0} would share one append-only file, so a restart may load writes twice, or lose them',
            names,
          )
        : text('{0} would share one snapshot file, so a restart may load the keys of another server', names),
    span: mountAt(member.service, pathOf(member) ?? '')?.span,
    advice: text('Give each node a volume or a folder of its own at {0}.', dataFolder(member)),
  }));
}
