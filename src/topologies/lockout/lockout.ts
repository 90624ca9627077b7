import { createHash, randomBytes } from 'node:crypto';
import { RESTORE_LOCKOUT_USER_PREFIX } from '../../core/model/config/acl-rules';

/**
 * While data is replaced, the ACL of each node lets only a temporary user, the loader, read or write it. Sentinels,
 * replicas and monitors need neither, so they keep working, whichever user they are.
 *
 * What a user was allowed to run is kept in a disabled user on the same server. So the restriction and the way back vanish
 * together in a restart, or are saved together if a sentinel sends CONFIG REWRITE. Passwords are never touched.
 */

/** The rules of each user, as ACL LIST has them. */
export type AclUsers = ReadonlyMap<string, readonly string[]>;

/** An entry of the reply to COMMAND. */
export interface ServerCommandInfo {
  readonly name: string;
  readonly flags: readonly string[];
  readonly categories: readonly string[];
  /** Such as `config|get`; none before Redis 7.0. */
  readonly subcommands: readonly string[];
}

/** Not all of @scripting, because sentinels need SCRIPT KILL. */
const SCRIPT_COMMAND_PATTERN = /^(eval(sha)?|fcall)(_ro)?$|^function$/;

/** Modules need not put their commands into a category. */
const isUncategorized = ({ flags, categories }: ServerCommandInfo): boolean =>
  flags.some((flag) => flag === 'write' || flag === 'readonly') &&
  !categories.some((category) => category === '@write' || category === '@read');

/** The rules that keep a user from the data. @param commands undefined if the server does not list them */
export const aclRulesDenyingData = (commands: readonly ServerCommandInfo[] | undefined): string[] => [
  '-@read',
  '-@write',
  ...(commands
    ?.filter((command) => SCRIPT_COMMAND_PATTERN.test(command.name) || isUncategorized(command))
    .map(({ name }) => `-${name}`) ?? ['-@scripting']),
];

/**
 * The rules that keep a user from saving the lockout into a file. A server that starts with a restricted default user may
 * skip parts of its append-only file (core/model/config/acl.ts).
 * @param hasSentinels they send CONFIG REWRITE in one transaction with each change of role, so it has to stay allowed
 */
export const aclRulesDenyingSave = (
  commands: readonly ServerCommandInfo[],
  hasSentinels: boolean,
): string[] =>
  commands
    .flatMap(({ subcommands }) => subcommands)
    .filter((name) => name === 'acl|save' || (name === 'config|rewrite' && !hasSentinels))
    .map((name) => `-${name}`);

/**
 * The rules that replace a user's commands and selectors by these. ACL LIST begins each list of commands with +@all or
 * -@all, and puts the selectors last.
 * @param addedRules rules to append to each list
 */
export function aclCommandRules(rules: readonly string[], addedRules: readonly string[] = []): string[] {
  const [rootRules = '', ...selectors] = rules.join(' ').split(/ (?=\()/);
  return [
    ...rootRules.split(' ').filter((rule) => /^[+-]/.test(rule)),
    ...addedRules,
    // Redis 6.2 has no selectors, and rejects this word.
    ...(selectors.length > 0 ? ['clearselectors'] : []),
    ...selectors.map((selector) => `${[selector.slice(0, -1), ...addedRules].join(' ')})`),
  ];
}

const aclSetUserCommand = (name: string, rules: readonly string[]): string[] => [
  'ACL',
  'SETUSER',
  name,
  ...rules,
];

/**
 * Two batches of commands. The second may be sent only if the first has succeeded, or the users' rules would be lost.
 * @param loader gets the permissions of the user `permissionsFrom`, and no more
 */
export function beginLockoutCommands(
  users: AclUsers,
  loader: { readonly name: string; readonly passwordHash: string; readonly permissionsFrom: string },
  denyRules: readonly string[],
): [save: string[][], restrict: string[][]] {
  const permissions = (users.get(loader.permissionsFrom) ?? []).filter(
    (rule) => !/^(#|(nopass|on|off)$)/.test(rule),
  );
  return [
    [
      aclSetUserCommand(loader.name, ['on', `#${loader.passwordHash}`, ...permissions]),
      ...[...users].map(([name, rules]) =>
        aclSetUserCommand(`${loader.name}:${name}`, aclCommandRules(rules)),
      ),
    ],
    [...users].map(([name, rules]) => aclSetUserCommand(name, aclCommandRules(rules, denyRules))),
  ];
}

/**
 * Like {@link beginLockoutCommands}, for ending a lockout. Both batches are empty if there is none.
 * @param userNamePrefix the name of its loader, or {@link RESTORE_LOCKOUT_USER_PREFIX} for any
 */
export function endLockoutCommands(
  users: AclUsers,
  userNamePrefix: string,
): [restore: string[][], remove: string[][]] {
  const lockoutUsers = [...users].filter(([name]) => name.startsWith(userNamePrefix));
  return [
    lockoutUsers.flatMap(([name, rules]) => {
      const [, user] = /:(.*)/.exec(name) ?? [];
      return user !== undefined && users.has(user) ? [aclSetUserCommand(user, aclCommandRules(rules))] : [];
    }),
    lockoutUsers.map(([name]) => ['ACL', 'DELUSER', name]),
  ];
}

/** The temporary user who may read and write while clients are locked out. Only this process knows its password. */
export interface RestoreLoaderUser {
  readonly user: string;
  readonly password: string;
  readonly passwordHash: string;
}

export function createRestoreLoaderUser(): RestoreLoaderUser {
  const password = randomBytes(24).toString('hex');
  return {
    user: RESTORE_LOCKOUT_USER_PREFIX + randomBytes(4).toString('hex'),
    password,
    passwordHash: createHash('sha256').update(password).digest('hex'),
  };
}
