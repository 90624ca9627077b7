/**
 * On Linux, a mounted folder keeps its owner, so a server that is not root cannot write there. Docker Desktop allows
 * the write. A running server shows which case applies, so these checks are only for files that are judged by
 * themselves.
 */

import { type Text, text } from '../../core/model/text';
import { isWithinPath } from '../../core/model/util/is-within-path';
import { containerBaseName } from '../../core/startup/container';
import { findKnownImageByName } from '../../core/startup/images';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { bindSourceOf, resolveContainerPath, serviceMountAt } from '../read/container-files';
import { serverDataFolder } from '../saved-data';
import { effectiveSettingText, isServiceScaled, type ServerMember } from '../setup';
import { checkEachMember, type StartCheckContext } from './check-context';

export const filePermissionProblems = (context: StartCheckContext): ComposeProblem[] =>
  checkEachMember(context.serverMembers, (member) => [
    member.start.isSentinel ? sentinelFolderProblem(context, member) : bitnamiFolderProblem(context, member),
    ...unownedFolderProblems(context, member),
  ]);

const isRedis8OrLater = (context: StartCheckContext, member: ServerMember): boolean =>
  findKnownImageByName(member.baseImage)?.product === 'redis' &&
  context.supports(member, 'selectiveEntryPoint');

/** Whether the official entry point gives up root for the server. Before Redis 8, it does not for `redis-sentinel`. */
function entryPointDropsRoot(context: StartCheckContext, member: ServerMember): boolean {
  const { service, baseImage } = member;
  if (findKnownImageByName(baseImage)?.family !== 'official') return false;
  if (service.entrypoint || service.build || service.resolvedValues.has('user')) return false;
  const server = `${findKnownImageByName(baseImage)?.product}-server`;
  const program = service.command?.[0]?.value ?? server;
  return (
    program === server ||
    /^(?:-.*|.*\.conf)$/.test(program) ||
    (isRedis8OrLater(context, member) && /redis-(?:server|sentinel)$/.test(program))
  );
}

/** Whether a sentinel is left with a mounted file that it may not write. */
export function mayBeDeniedConfigWrite(context: StartCheckContext, member: ServerMember): boolean {
  const { configFile: file, workingDir: folder } = member.start;
  const { fileSystem: machine } = context.setup;
  if (context.hasLiveTopology || file?.mount?.kind !== 'bind' || !entryPointDropsRoot(context, member))
    return false;
  const source = bindSourceOf(file.mount, file.path, machine);
  if (machine.isWritableByImageUser?.(source) !== false) return false;
  if (!isRedis8OrLater(context, member)) return !isWithinPath(file.path, folder);
  // The image's entry point takes ownership of the folder of a sentinel's file, unless that has other files.
  return file.mount.target === file.path
    ? ['/', '/etc'].includes(resolveContainerPath(file.path, '..'))
    : machine.pathKindOf?.(machine.resolve(source, '..')) !== 'folderOfOne';
}

/** From Redis 8 on, the entry point leaves the working folder alone if that has anything but data in it. */
function takesOwnershipOfWorkingFolder(context: StartCheckContext, member: ServerMember): boolean {
  const { service } = member;
  const { workingDir: folder } = member.start;
  const { fileSystem: machine } = context.setup;
  const mount = serviceMountAt(service, folder);
  if (mount?.kind !== 'bind' || !isRedis8OrLater(context, member)) return true;
  const mountedNames = service.mounts
    .filter(({ target }) => target !== folder && isWithinPath(target, folder))
    .map(({ target }) => containerBaseName(target));
  return [...mountedNames, ...(machine.listFolder?.(bindSourceOf(mount, folder, machine)) ?? [])].every(
    (name) => name.endsWith('.rdb') || name === 'appendonlydir',
  );
}

/** The entry point makes its user the owner of the working folder, but of no other. */
function unownedFolderProblems(context: StartCheckContext, member: ServerMember): ComposeProblemDetails[] {
  const { service, start } = member;
  const { fileSystem: machine } = context.setup;
  if (!entryPointDropsRoot(context, member)) return [];
  const logfile = effectiveSettingText(member, 'logfile');
  const folders = [
    ...(logfile ? [resolveContainerPath(serverDataFolder(member), `${logfile}/..`)] : []),
    ...(start.isSentinel ? [] : [serverDataFolder(member)]),
  ];
  const mounts = folders.flatMap((folder) =>
    isWithinPath(folder, start.workingDir) && takesOwnershipOfWorkingFolder(context, member)
      ? []
      : (serviceMountAt(service, folder) ?? []),
  );
  return [...new Set(mounts)]
    .filter(({ kind, source }) => kind === 'bind' && machine.isWritableByImageUser?.(source) === false)
    .map((mount) => ({
      rule: 'file-permissions',
      setting: mount.target,
      describeForServices: (names) =>
        text(
          '{0} would be unable to write to {1} on Linux, where the image’s user does not own that folder',
          names,
          mount.target,
        ),
      span: mount.span,
      advice: isWithinPath(mount.target, start.workingDir)
        ? text('Keep only data in that folder, use a named volume, or make the user 999 its owner.')
        : text(
            'Keep the data and the log in {0}, or make the user 999 the owner of the folder.',
            start.workingDir,
          ),
    }));
}

export const describeUnwritableMountedFile = (names: string): Text =>
  text('{0} would exit on Linux, where the image’s user may not write the mounted file', names);

function sentinelFolderProblem(
  context: StartCheckContext,
  member: ServerMember,
): ComposeProblemDetails | undefined {
  const { configFile: file, command } = member.start;
  const { fileSystem: machine } = context.setup;
  if (!command || !file?.keepsSavedState || file.mount?.kind !== 'bind') return undefined;
  const sourceFor = ({ start }: ServerMember) =>
    start.configFile?.mount && bindSourceOf(start.configFile.mount, start.configFile.path, machine);
  const source = sourceFor(member) ?? '';
  const isShared =
    isServiceScaled(member, context.setup) ||
    context.sentinels.some((one) => one !== member && sourceFor(one) === source);
  const isDenied = mayBeDeniedConfigWrite(context, member);
  if (!isShared && !isDenied) return undefined;
  // Servers that save their roles need sentinels that remember them too.
  const mayCopy = !context.data.some(
    (one) => one.start.configFile?.keepsSavedState && !isConfigFileUnwritable(context, one),
  );
  return {
    rule: isDenied ? 'file-permissions' : 'shared-data',
    isUncertain: true,
    describeForServices: (names) =>
      isDenied
        ? describeUnwritableMountedFile(names)
        : text('{0} would save to the same file as other sentinels, and so get their id at a restart', names),
    span: file.mount.span,
    changes: mayCopy ? [{ kind: 'copyFile', service: member.service }] : [],
    advice: text('Give each sentinel a folder of its own, which the image’s user can write.'),
  };
}

const isConfigFileUnwritable = (
  { setup: { fileSystem: machine } }: StartCheckContext,
  { start: { configFile: file, workingDir: folder } }: ServerMember,
): boolean =>
  file?.mount?.kind === 'bind' &&
  !isWithinPath(file.path, folder) &&
  machine.isWritableByImageUser?.(bindSourceOf(file.mount, file.path, machine)) === false;

/** The official images make their user the owner of the data folder. Bitnami's never run as root. */
function bitnamiFolderProblem(
  { setup: { fileSystem: machine } }: StartCheckContext,
  member: ServerMember,
): ComposeProblemDetails | undefined {
  const { service, start } = member;
  const folder = serverDataFolder(member);
  const mount = serviceMountAt(service, folder);
  const writesAtStart = ['appendonly', 'cluster-enabled'].some(
    (name) => effectiveSettingText(member, name) === 'yes',
  );
  if (
    !start.bitnamiVariables ||
    mount?.kind !== 'bind' ||
    service.resolvedValues.has('user') ||
    !writesAtStart
  )
    return undefined;
  if (machine.isWritableByImageUser?.(mount.source) !== false) return undefined;
  return {
    rule: 'file-permissions',
    describeForServices: (names) =>
      text('{0} would exit on Linux, where the image’s user may not write the mounted folder', names),
    span: mount.span,
    advice: text('Use a named volume, or make the user 1001 the owner of the folder.'),
  };
}
