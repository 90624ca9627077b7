/**
 * Clients can connect as soon as a server starts, and a seed would replace what they write. So the data nodes of a seeded
 * topology start with the lockout of a restore (lockout/lockout.ts) in their configuration files.
 */

import { directivesIn, passwordIn } from '../../core/model/config/directives';
import { configString } from '../../core/model/quoting';
import type { Spec } from '../../core/model/spec';
import { commandRules, denyingRules } from '../backup/lockout/lockout';

/** Ending a lockout takes both commands. */
export const canLockOut = ({ extraConfig }: Spec): boolean =>
  !directivesIn(extraConfig.join('\n')).some(
    ([name, command = '']) => name === 'rename-command' && /^(acl|config)$/i.test(command),
  );

const EVERYTHING = '~* &* +@all';

/** Sentinels need SCRIPT KILL. */
const DENIED = [...denyingRules(undefined), '+script|kill'].join(' ');

/** Makes a data node's configuration keep applications from the data, and give the loader all rights. */
export function withSeedLockout(
  conf: string,
  { auth }: Spec,
  loader: { readonly user: string; readonly passwordHash: string },
): string {
  const user = auth === 'users' ? 'app' : 'default';
  const lines = conf.trimEnd().split('\n');
  const password = passwordIn(conf);
  const own =
    lines.find((line) => line.startsWith(`user ${user} `)) ??
    `user ${user} on ${password === undefined ? 'nopass' : configString(`>${password}`)} ${EVERYTHING}`;
  const rules = (directivesIn(own)[0] ?? []).filter((word) => !word.startsWith('>'));
  return [
    ...lines.filter((line) => line !== own),
    `${own} ${DENIED}`,
    `user ${loader.user} on #${loader.passwordHash} ${EVERYTHING}`,
    `user ${loader.user}:${user} ${commandRules(rules).join(' ')}`,
    '',
  ].join('\n');
}
