/** Configuration files and scripts that do not reach the server for which they are meant. */

import { lastDirectiveArgs, parseDirectives } from '../../core/model/config/directives';
import { text } from '../../core/model/text';
import { onlyItem } from '../../core/model/util/collections';
import { containerBaseName } from '../../core/startup/container';
import { findKnownImageByName } from '../../core/startup/images';
import type { SourceSpan } from '../../core/startup/traced';
import { createRewriteChange, type ServiceChange } from '../change';
import type { ComposeProblemDetails } from '../problem';
import { bindSourceOf, serviceMountAt } from '../read/container-files';
import type { ServiceMount } from '../read/model';
import { emptySpanAfter } from '../read/text-edit';
import { type ComposeMember, isServerMember, type ServerMember } from '../setup';
import { SERVER_EXIT_RULES, type StartCheckContext } from './check-context';

export function fileNotInContainerProblem(
  member: ComposeMember,
  path: string,
  span: SourceSpan | undefined,
): ComposeProblemDetails {
  const mountedConfig = member.service.mounts.find(({ target }) => target.endsWith('.conf'));
  return {
    rule: 'missing-file',
    describeForServices: (names) =>
      text('{0} would exit, because its container has no file {1}', names, path),
    span,
    advice: mountedConfig
      ? text('A file is mounted at {0}.', mountedConfig.target)
      : text('Mount the file there.'),
    causedFindingKinds: SERVER_EXIT_RULES,
  };
}

/** Docker makes an empty folder of whatever a bind mount names and the machine lacks. */
export function missingMountSourceProblem(
  { setup }: StartCheckContext,
  member: ComposeMember,
  path: string,
): ComposeProblemDetails | undefined {
  const { fileSystem: machine, members, projects } = setup;
  const mount = serviceMountAt(member.service, path);
  if (mount?.kind !== 'bind' || !machine.relative) return undefined;
  const { relative } = machine;
  const source = bindSourceOf(mount, path, machine);
  const kind = machine.pathKindOf?.(source);
  if (kind !== 'absent' && kind !== 'emptyFolder') return undefined;
  const folder = projects[0]?.folder ?? '';
  const displayPath = (file: string): string =>
    relative(folder, file).startsWith('../../') ? file : relative(folder, file);
  const mountedSources = members.flatMap(({ service }) => service.mounts.map((one) => one.source));
  const sameNameFiles = (machine.filesNamed?.(containerBaseName(relative(folder, source))) ?? []).filter(
    (file) => !mountedSources.includes(file),
  );
  const mayBeWrittenByDependency = members.some(
    (otherMember) =>
      otherMember.service.name !== member.service.name &&
      member.service.dependsOn.has(otherMember.service.name) &&
      otherMember.start.kind === 'script' &&
      !otherMember.start.mistake &&
      otherMember.service.mounts.some(
        (otherMount) =>
          otherMount.kind === 'bind' &&
          !otherMount.isReadOnly &&
          !relative(otherMount.source, source).startsWith('..'),
      ),
  );
  if (mayBeWrittenByDependency) return undefined;
  // The files of one missing folder are one problem.
  const parent = machine.resolve(source, '..');
  const isOutside = relative(folder, source).startsWith('..');
  const missingPath = isOutside && machine.pathKindOf?.(parent) === 'absent' ? parent : source;
  const intendedFile = onlyItem(sameNameFiles);
  return {
    rule: 'missing-file',
    // A path outside the project may exist on the machine for which the file is meant.
    isUncertain: isOutside,
    describeForServices: (names) =>
      text('{0} would start without {1}, which does not exist', names, displayPath(missingPath)),
    span: mount.bindSourceOrigin?.span ?? mount.span,
    changes:
      intendedFile && mount.target === path
        ? remountChanges(member, mount, relative(mount.bindSourceOrigin?.folder ?? folder, intendedFile))
        : [],
    advice:
      sameNameFiles.length > 0
        ? text('A file of that name is {0}.', sameNameFiles.slice(0, 3).map(displayPath).join(', '))
        : text('Create the file, or correct the mount.'),
    causedFindingKinds: [...SERVER_EXIT_RULES, 'unread-config'],
  };
}

function remountChanges(
  member: ComposeMember,
  { bindSourceOrigin: written }: ServiceMount,
  path: string,
): ServiceChange[] {
  const source = path.startsWith('../') ? path : `./${path}`;
  if (!written || /[$:]/.test(source)) return [];
  return [createRewriteChange(member, written.span, source, text('mount {0} instead', source))];
}

interface UnusedConfigFile {
  readonly mount: ServiceMount;
  readonly isForSentinel: boolean;
  /** Whether the file would make the server a replica, a sentinel or a cluster node. */
  readonly setsServerRole: boolean;
}

function findUnusedConfigFile(
  { setup }: StartCheckContext,
  member: ComposeMember,
): UnusedConfigFile | undefined {
  if (
    !isServerMember(member) ||
    member.start.configFile ||
    findKnownImageByName(member.baseImage)?.family !== 'official'
  )
    return undefined;
  const [mount, ...otherMounts] = member.service.mounts.filter(
    ({ kind, target }) => kind === 'bind' && target.endsWith('.conf'),
  );
  const content = mount && otherMounts.length === 0 ? setup.fileSystem.read(mount.source) : undefined;
  if (!mount || content === undefined || member.start.directives.some(({ origin }) => origin.kind === 'line'))
    return undefined;
  const directives = parseDirectives(content);
  const isForSentinel = lastDirectiveArgs('sentinel', directives) !== undefined;
  const isReplica =
    (lastDirectiveArgs('replicaof', directives) ?? lastDirectiveArgs('slaveof', directives)) !== undefined;
  const hasRole = member.start.directives.some(({ words }) =>
    /^(?:replicaof|slaveof|cluster-enabled)$/i.test(words[0]?.value ?? ''),
  );
  return {
    mount,
    isForSentinel,
    setsServerRole:
      !hasRole &&
      (isForSentinel || isReplica || lastDirectiveArgs('cluster-enabled', directives)?.[0] === 'yes'),
  };
}

/** The official images read no file unless the command names it. */
export function unusedConfigProblem(
  context: StartCheckContext,
  member: ServerMember,
): ComposeProblemDetails | undefined {
  const unusedFile = findUnusedConfigFile(context, member);
  // A project that works without its files may not work with them.
  if (!unusedFile || !context.setup.members.some((one) => findUnusedConfigFile(context, one)?.setsServerRole))
    return undefined;
  const { service, start } = member;
  const { target, span } = unusedFile.mount;
  const [program] = start.command ?? [];
  const serverProgram = program?.value ?? '';
  const changes: ServiceChange[] = [];
  if (!service.command && !service.entrypoint) {
    const value = [serverProgram, target, ...(unusedFile.isForSentinel ? ['--sentinel'] : [])];
    changes.push({ kind: 'key', service, path: ['command'], value, replacesStartCommand: true });
  } else if (
    program?.spanWithQuotes &&
    !program.isYamlListItem &&
    !unusedFile.isForSentinel &&
    /^[\w./-]+$/.test(target)
  ) {
    const description = text('give the server {0}', target);
    changes.push(
      createRewriteChange(member, emptySpanAfter(program.spanWithQuotes), ` ${target}`, description),
    );
  }
  return {
    rule: 'unused-config',
    isUncertain: !unusedFile.setsServerRole,
    describeForServices: (names) =>
      text('{0} would ignore {1}, because the command does not name that file', names, target),
    span,
    changes,
    advice: text('Make the file the first argument of {0}.', serverProgram),
  };
}
