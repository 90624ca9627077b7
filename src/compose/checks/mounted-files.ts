/** Configuration files and scripts that do not reach the server for which they are meant. */

import { directivesIn, lastOf } from '../../core/model/config/directives';
import { text } from '../../core/model/text';
import { only } from '../../core/model/util/collections';
import { baseName } from '../../core/startup/container';
import { imageNamed } from '../../core/startup/images';
import type { Span } from '../../core/startup/traced';
import { type Change, rewrite } from '../change';
import { atEnd } from '../edit/text-edit';
import { mountAt, sourceOf } from '../read/container-files';
import type { ServiceMount } from '../read/model';
import { isServer, type Member, type ServerMember } from '../setup';
import { type CheckContext, EXITS, type Flaw } from './check-context';

export function notInContainer(member: Member, path: string, span: Span | undefined): Flaw {
  const other = member.service.mounts.find(({ target }) => target.endsWith('.conf'));
  return {
    rule: 'missing-file',
    what: (names) => text('{0} would exit, because its container has no file {1}', names, path),
    span,
    advice: other ? text('A file is mounted at {0}.', other.target) : text('Mount the file there.'),
    causes: EXITS,
  };
}

/** Docker makes an empty folder of whatever a bind mount names and the machine lacks. */
export function missingFile({ setup }: CheckContext, member: Member, path: string): Flaw | undefined {
  const { machine, members, projects } = setup;
  const mount = mountAt(member.service, path);
  if (mount?.kind !== 'bind' || !machine.relative) return undefined;
  const { relative } = machine;
  const source = sourceOf(mount, path, machine);
  const kind = machine.kindOf?.(source);
  if (kind !== 'absent' && kind !== 'emptyFolder') return undefined;
  const folder = projects[0]?.folder ?? '';
  const shown = (file: string): string =>
    relative(folder, file).startsWith('../../') ? file : relative(folder, file);
  const mounted = members.flatMap(({ service }) => service.mounts.map((one) => one.source));
  const others = (machine.filesNamed?.(baseName(relative(folder, source))) ?? []).filter(
    (file) => !mounted.includes(file),
  );
  const mayBeWritten = members.some(
    (one) =>
      one.service.name !== member.service.name &&
      member.service.dependsOn.has(one.service.name) &&
      one.start.kind === 'script' &&
      !one.start.fault &&
      one.service.mounts.some(
        (its) => its.kind === 'bind' && !its.isReadOnly && !relative(its.source, source).startsWith('..'),
      ),
  );
  if (mayBeWritten) return undefined;
  // The files of one missing folder are one problem.
  const parent = machine.resolve(source, '..');
  const isOutside = relative(folder, source).startsWith('..');
  const missing = isOutside && machine.kindOf?.(parent) === 'absent' ? parent : source;
  const meant = only(others);
  return {
    rule: 'missing-file',
    // A path outside the project may exist on the machine for which the file is meant.
    isUncertain: isOutside,
    what: (names) => text('{0} would start without {1}, which does not exist', names, shown(missing)),
    span: mount.written?.span ?? mount.span,
    changes:
      meant && mount.target === path
        ? remount(member, mount, relative(mount.written?.folder ?? folder, meant))
        : [],
    advice:
      others.length > 0
        ? text('A file of that name is {0}.', others.slice(0, 3).map(shown).join(', '))
        : text('Create the file, or correct the mount.'),
    causes: [...EXITS, 'unread-config'],
  };
}

function remount(member: Member, { written }: ServiceMount, path: string): Change[] {
  const source = path.startsWith('../') ? path : `./${path}`;
  if (!written || /[$:]/.test(source)) return [];
  return [rewrite(member, written.span, source, text('mount {0} instead', source))];
}

interface Unused {
  readonly mount: ServiceMount;
  readonly isForSentinel: boolean;
  /** Whether the file would make the server a replica, a sentinel or a cluster node. */
  readonly givesRole: boolean;
}

function unusedFileOf({ setup }: CheckContext, member: Member): Unused | undefined {
  if (!isServer(member) || member.start.file || imageNamed(member.baseImage)?.family !== 'official')
    return undefined;
  const [mount, ...more] = member.service.mounts.filter(
    ({ kind, target }) => kind === 'bind' && target.endsWith('.conf'),
  );
  const content = mount && more.length === 0 ? setup.machine.read(mount.source) : undefined;
  if (!mount || content === undefined || member.start.directives.some(({ origin }) => origin.kind === 'line'))
    return undefined;
  const directives = directivesIn(content);
  const isForSentinel = lastOf('sentinel', directives) !== undefined;
  const isReplica = (lastOf('replicaof', directives) ?? lastOf('slaveof', directives)) !== undefined;
  const hasRole = member.start.directives.some(({ words }) =>
    /^(?:replicaof|slaveof|cluster-enabled)$/i.test(words[0]?.value ?? ''),
  );
  return {
    mount,
    isForSentinel,
    givesRole:
      !hasRole && (isForSentinel || isReplica || lastOf('cluster-enabled', directives)?.[0] === 'yes'),
  };
}

/** The official images read no file unless the command names it. */
export function unusedConfig(context: CheckContext, member: ServerMember): Flaw | undefined {
  const unused = unusedFileOf(context, member);
  // A project that works without its files may not work with them.
  if (!unused || !context.setup.members.some((one) => unusedFileOf(context, one)?.givesRole))
    return undefined;
  const { service, start } = member;
  const { target, span } = unused.mount;
  const [program] = start.command ?? [];
  const server = program?.value ?? '';
  const changes: Change[] = [];
  if (!service.command && !service.entrypoint) {
    const value = [server, target, ...(unused.isForSentinel ? ['--sentinel'] : [])];
    changes.push({ kind: 'key', service, path: ['command'], value, replacesStart: true });
  } else if (program?.outer && !program.isItem && !unused.isForSentinel && /^[\w./-]+$/.test(target)) {
    const said = text('give the server {0}', target);
    changes.push(rewrite(member, atEnd(program.outer), ` ${target}`, said));
  }
  return {
    rule: 'unused-config',
    isUncertain: !unused.givesRole,
    what: (names) => text('{0} would ignore {1}, because the command does not name that file', names, target),
    span,
    changes,
    advice: text('Make the file the first argument of {0}.', server),
  };
}
