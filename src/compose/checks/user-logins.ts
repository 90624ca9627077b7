/** The login that a replica or sentinel needs at a master with ACL users. */

import { aclPermits } from '../../core/model/config/acl-rules';
import { findLoginProblem, type MaskedLogin } from '../../core/model/observed/evidence/auth-rules';
import {
  REPLICA_COMMANDS,
  SENTINEL_COMMANDS,
  WRITE_COMMANDS,
} from '../../core/model/observed/evidence/required-commands';
import { type Word, wordOf } from '../../core/startup/traced';
import { isKnownWord } from '../../core/startup/unknown-text';
import { chooseLogin } from '../../diagnosis/repair-plans/choose-login';
import { directivesNamed, effectiveSetting } from '../read/service-start';
import { type ServerMember, settingText } from '../setup';
import { accessOf, type CheckContext } from './check-context';

export interface RequiredLogin {
  readonly user: string | undefined;
  /** `hidden`: there is a password, but no file has it. */
  readonly password: Word | 'hidden' | undefined;
}

/** A replica or a sentinel, and the server to which it has to log in. */
export interface LoginLink {
  readonly member: ServerMember;
  /** Set if the member is a sentinel. */
  readonly masterName: string | undefined;
  readonly to: ServerMember;
}

type LinkCommand = (typeof REPLICA_COMMANDS | typeof SENTINEL_COMMANDS)[number];

const ADMIN_CATEGORIES = ['@admin', '@slow', '@dangerous'];

/** The ACL categories of each command, as COMMAND INFO lists them. */
const ACL_CATEGORIES: Readonly<Record<LinkCommand, readonly string[]>> = {
  psync: ADMIN_CATEGORIES,
  replconf: ADMIN_CATEGORIES,
  slaveof: ADMIN_CATEGORIES,
  'config|rewrite': ADMIN_CATEGORIES,
  'client|kill': [...ADMIN_CATEGORIES, '@connection'],
  ping: ['@fast', '@connection'],
  info: ['@slow', '@dangerous'],
  subscribe: ['@pubsub', '@slow'],
  publish: ['@pubsub', '@fast'],
  multi: ['@fast', '@transaction'],
  exec: ['@slow', '@transaction'],
};

const ACL_RULE_ALIASES: Readonly<Record<string, string>> = {
  allcommands: '+@all',
  nocommands: '-@all',
  allchannels: '&*',
};

const requiredCommandsOf = ({ start }: ServerMember): readonly LinkCommand[] =>
  start.isSentinel ? SENTINEL_COMMANDS : REPLICA_COMMANDS;

/** How a running node logs in. @param masterName set if it is a sentinel */
const reportedLogin = ({ node }: ServerMember, masterName: string | undefined): MaskedLogin | undefined =>
  masterName === undefined
    ? node?.evidence?.config?.masterLogin
    : node?.evidence?.file?.logins.find(({ name }) => name === masterName);

/** Every word of the files that may be a password. */
const possiblePasswords = ({ nodes }: CheckContext): Word[] =>
  nodes.flatMap(({ start }) =>
    start.directives.flatMap(({ words }) =>
      words.slice(1).map((word) => (word.value.startsWith('>') ? wordOf(word.chars.slice(1)) : word)),
    ),
  );

/** The user whose password a node sends without a name, as far as the files show. */
export function loginOfPasswordOwner({ member, to }: LoginLink, password: Word): RequiredLogin | undefined {
  const users = directivesNamed(to.start, 'user').map(({ words }) => words.slice(1));
  if (!users.flat().every(isKnownWord) || !isKnownWord(password) || effectiveSetting(to.start, 'aclfile'))
    return undefined;
  const userRules = users.map((words) => words.map(({ value }) => ACL_RULE_ALIASES[value] ?? value));
  const defaultUserRules = userRules.find(([name]) => name === 'default');
  const requirepass = effectiveSetting(to.start, 'requirepass');
  const mayBeAccepted = defaultUserRules
    ? defaultUserRules.includes('on') &&
      defaultUserRules.some((rule) => rule === `>${password.value}` || rule.startsWith('#'))
    : requirepass?.text === password.value || requirepass?.isKnown === false;
  // A sentinel ignores that its password was not needed.
  const isOpen = defaultUserRules
    ? defaultUserRules.includes('on') && defaultUserRules.includes('nopass')
    : !requirepass;
  if (mayBeAccepted || (isOpen && member.start.isSentinel)) return undefined;
  const [user] =
    userRules.find(
      ([, ...rules]) =>
        rules.findLast((rule) => rule === 'on' || rule === 'off') === 'on' &&
        rules.includes(`>${password.value}`) &&
        requiredCommandsOf(member).every((command) =>
          aclPermits(rules, command, ACL_CATEGORIES[command], true),
        ),
    ) ?? [];
  return user === undefined ? undefined : { user, password };
}

/**
 * The login that a repair would give a node whose master rejects it. The patch has to agree with that repair, since the
 * patch is shown before the repair and written after it.
 * @param fileLogin the login in the node's files, which stays if it works
 */
export function loginOfRepair(
  context: CheckContext,
  { member, masterName, to }: LoginLink,
  fileLogin: MaskedLogin | undefined,
): RequiredLogin | undefined {
  const access = accessOf(to);
  const currentLogin = reportedLogin(member, masterName);
  if (!access?.passwords || !findLoginProblem(access, currentLogin) || !findLoginProblem(access, fileLogin))
    return undefined;
  const users = (access.users ?? []).flatMap((name) => {
    const deniedCommands =
      to.node?.evidence?.deniedCommands?.find(({ user }) => user === name)?.commands ?? [];
    if (requiredCommandsOf(member).some((command) => deniedCommands.includes(command))) return [];
    const hashes = (access.passwords ?? []).flatMap((one) => (one.user === name ? one.fingerprint : []));
    return { name, hashes, canWrite: !WRITE_COMMANDS.every((command) => deniedCommands.includes(command)) };
  });
  const words = possiblePasswords(context).filter(isKnownWord);
  const passwords = words.map(({ value }) => ({
    password: value,
    hash: context.live.fingerprint(value) ?? '',
    source: 'file' as const,
  }));
  const peerLogins = context.nodes.flatMap((one) =>
    one === member ? [] : (reportedLogin(one, masterName) ?? []),
  );
  const choice = chooseLogin({
    users,
    passwords,
    current: {
      user: currentLogin?.user,
      password: passwords.find(({ hash }) => hash === currentLogin?.fingerprint)?.password,
    },
    peerUsers: peerLogins.map(({ user = 'default' }) => user),
  });
  if (!choice?.isMeantForLinks) return undefined;
  // A user that only the running server has would be gone at the next start.
  const isDefined =
    directivesNamed(to.start, `user ${choice.user}`).length > 0 || settingText(to, 'aclfile') !== undefined;
  const password = words.find(({ value }) => value === choice.secret.password);
  return isDefined ? { user: choice.user === 'default' ? undefined : choice.user, password } : undefined;
}

/** With ACL users, the right login is the one that works now. Undefined if none does. */
export function runningLogin(
  context: CheckContext,
  { member, masterName }: LoginLink,
): RequiredLogin | undefined {
  const login = reportedLogin(member, masterName);
  // A sentinel that cannot save does not show its login.
  const isLoginReliable =
    masterName === undefined || !context.live.findings.some(({ rule }) => rule === 'unwritable-file');
  if (!login?.fingerprint || !isLoginReliable || context.troublesOf(member).length > 0) return undefined;
  const passwords = possiblePasswords(context);
  return {
    user: login.user,
    password:
      passwords.find(({ value }) => context.live.fingerprint(value) === login.fingerprint) ?? 'hidden',
  };
}
