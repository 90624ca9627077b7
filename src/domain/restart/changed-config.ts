import { withoutBundled } from '../bundled-modules';
import { dataUserLines, sentinelUserLines } from '../create/acl';
import type { ServerVersion } from '../server-version';
import { type Spec, USUAL_RIGHTS } from '../spec';
import type { ConfigChange } from './restart-plan';

/** What a configuration file has to take into account about an image. */
export interface ImageTraits {
  readonly server: ServerVersion;
  /** The files and folders of the modules that come with it. */
  readonly modulePaths: readonly string[];
  /** The lines that load those which its entry point does not load. */
  readonly moduleConf: string;
}

export const directiveOf = (line: string): string => line.trim().split(/\s/, 1)[0]?.toLowerCase() ?? '';

/** CONFIG REWRITE saves a setting under its current name, whichever one the user wrote. */
const currentName = (directive: string): string =>
  directive.replace('slave', 'replica').replace('ziplist', 'listpack');

export const linesOf = (conf: string, directive: string): string[] =>
  conf.split('\n').filter((line) => currentName(directiveOf(line)) === currentName(directive));

export const changedDirectives = ({ remove, add }: ConfigChange): string[] =>
  [...new Set([...remove, ...add.map(directiveOf)])].filter((name) => /^[a-z]/.test(name));

/** Applying a change twice gives the same file. */
export function withChange(conf: string, { remove, add }: ConfigChange): string {
  const [removed, added] = [remove.map(currentName), add.map((line) => line.trim())];
  const kept = conf
    .split('\n')
    .filter(
      (line) => line !== '' && !removed.includes(currentName(directiveOf(line))) && !added.includes(line),
    );
  return [...kept, ...added, ''].join('\n');
}

/** Adapts what we wrote for one image to another: its modules, and the permissions that depend on the version. */
export function forImage(
  conf: string,
  kind: 'data' | 'sentinel',
  spec: Spec | undefined,
  from: ImageTraits,
  to: ImageTraits,
): string {
  const lines = withoutBundled(conf, [...from.modulePaths, ...to.modulePaths])
    .trimEnd()
    .split('\n');
  const [before, after] = [ownUsers(kind, spec, from), ownUsers(kind, spec, to)];
  const adapted = lines.map((line) => {
    const words = line.split(' ');
    const [old, wanted] = [before, after].map((users) => users.find(([, name]) => name === words[1]));
    if (words[0] !== 'user' || !old || !wanted) return line;
    return [
      ...words.filter((rule) => wanted.includes(rule) || !old.includes(rule)),
      ...wanted.filter((rule) => !old.includes(rule) && !words.includes(rule)),
    ].join(' ');
  });
  return `${adapted.join('\n')}\n${kind === 'data' ? to.moduleConf : ''}`;
}

/** The words of the `user` lines that a new node would get, without passwords. */
function ownUsers(kind: 'data' | 'sentinel', spec: Spec | undefined, { server }: ImageTraits): string[][] {
  if (spec?.auth !== 'users') return [];
  const passwords = { admin: '', app: '', replication: '', sentinel: '' };
  const users = { shape: spec.shape, rights: spec.appRights ?? USUAL_RIGHTS, server, passwords };
  return (kind === 'data' ? dataUserLines(users) : sentinelUserLines(users))
    .map((line) => line.split(' '))
    .filter(([directive]) => directive === 'user');
}
