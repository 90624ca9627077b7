import { dataUserLines, sentinelPasswordLines, sentinelUserLines } from '../../../core/model/config/acl';
import { withoutBundled } from '../../../core/model/config/bundled-modules';
import { atLeast, type ServerVersion } from '../../../core/model/images/server-version';
import { type Spec, USUAL_RIGHTS } from '../../../core/model/spec';
import { withBusSetting } from '../../create/cluster-bus';

/** What a configuration file has to take into account about an image. */
export interface ImageTraits {
  readonly server: ServerVersion;
  /** The files and folders of the modules that come with it. */
  readonly modulePaths: readonly string[];
  /** The lines that load those which its entry point does not load. */
  readonly moduleConf: string;
}

/** Adapts what we wrote for one image to another: its modules, and the permissions and settings that depend on the version. */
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
  const before = ownUsers(kind, spec, from);
  const after = ownUsers(kind, spec, to);
  const adapted = lines.map((line) => {
    const words = line.split(' ');
    const [old, wanted] = [before, after].map((users) => users.find(([, name]) => name === words[1]));
    if (words[0] !== 'user' || !old || !wanted) return line;
    return [
      ...words.filter((rule) => wanted.includes(rule) || !old.includes(rule)),
      ...wanted.filter((rule) => !old.includes(rule) && !words.includes(rule)),
    ].join(' ');
  });
  const lacksDebug =
    !atLeast(from.server, 7, 0) && !lines.some((line) => /^enable-debug-command /.test(line));
  if (kind === 'data' && lacksDebug && atLeast(to.server, 7, 0)) adapted.push('enable-debug-command local');
  const joined = `${adapted.join('\n')}\n`;
  return kind === 'data' ? withBusSetting(joined, to.server) + to.moduleConf : joined;
}

/** The words of the `user` lines that a new node would get, without passwords. */
const ownUsers = (kind: 'data' | 'sentinel', spec: Spec | undefined, { server }: ImageTraits): string[][] =>
  userLines(kind, spec, server)
    .map((line) => line.split(' '))
    .filter(([directive]) => directive === 'user');

function userLines(kind: 'data' | 'sentinel', spec: Spec | undefined, server: ServerVersion): string[] {
  if (spec?.auth === 'password' && kind === 'sentinel') return sentinelPasswordLines('', server);
  if (spec?.auth !== 'users') return [];
  const passwords = { admin: '', app: '', replication: '', sentinel: '' };
  const users = { shape: spec.shape, rights: spec.appRights ?? USUAL_RIGHTS, server, passwords };
  return kind === 'data' ? dataUserLines(users) : sentinelUserLines(users);
}
