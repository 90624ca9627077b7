/** The login that a replica or sentinel needs at a master with ACL users. */

import { aclPermitsCommand } from '../../core/model/config/acl-rules';
import { findLoginProblem, type MaskedLogin } from '../../core/model/observed/evidence/auth-rules';
import {
  REPLICA_TO_MASTER_COMMANDS,
  SAMPLE_WRITE_COMMANDS,
  SENTINEL_TO_DATA_NODE_COMMANDS,
} from '../../core/model/observed/evidence/required-commands';
import { type TracedWord, toTracedWord } from '../../core/startup/traced';
import { isFullyKnownWord } from '../../core/startup/unknown-text';
import { chooseLinkLogin } from '../../diagnosis/repair-plans/choose-login';
import { directivesNamed, effectiveSetting } from '../read/service-start';
import { effectiveSettingText, type ServerMember } from '../setup';
import { authRulesOf, type StartCheckContext } from './check-context';

export interface RequiredLogin {
  readonly user: string | undefined;
  /** `hidden`: there is a password, but no file has it. */
  readonly password: TracedWord | 'hidden' | undefined;
}

/** A replica or a sentinel, and the server to which it has to log in. */
export interface MasterLoginLink {
  readonly member: ServerMember;
  /** Set if the member is a sentinel. */
  readonly masterName: string | undefined;
  readonly target: ServerMember;
}

type LinkCommand = (typeof REPLICA_TO_MASTER_COMMANDS | typeof SENTINEL_TO_DATA_NODE_COMMANDS)[number];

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
  start.isSentinel ? SENTINEL_TO_DATA_NODE_COMMANDS : REPLICA_TO_MASTER_COMMANDS;

/** How a running node logs in. @param masterName set if it is a sentinel */
const reportedLogin = ({ node }: ServerMember, masterName: string | undefined): MaskedLogin | undefined =>
  masterName === undefined
    ? node?.evidence?.config?.masterLogin
    : node?.evidence?.sentinelConfigFile?.logins.find(({ name }) => name === masterName);

/** Every word of the files that may be a password. */
const possiblePasswords = ({ serverMembers: nodes }: StartCheckContext): TracedWord[] =>
  nodes.flatMap(({ start }) =>
    start.directives.flatMap(({ words }) =>
      words.slice(1).map((word) => (word.value.startsWith('>') ? toTracedWord(word.chars.slice(1)) : word)),
    ),
  );

/** The user whose password a node sends without a name, as far as the files show. */
export function findLoginOfUserWithPassword(
  { member, target: to }: MasterLoginLink,
  password: TracedWord,
): RequiredLogin | undefined {
  const users = directivesNamed(to.start, 'user').map(({ words }) => words.slice(1));
  if (
    !users.flat().every(isFullyKnownWord) ||
    !isFullyKnownWord(password) ||
    effectiveSetting(to.start, 'aclfile')
  )
    return undefined;
  const userRules = users.map((words) => words.map(({ value }) => ACL_RULE_ALIASES[value] ?? value));
  const defaultUserRules = userRules.find(([name]) => name === 'default');
  const requirepass = effectiveSetting(to.start, 'requirepass');
  const mayBeAccepted = defaultUserRules
    ? defaultUserRules.includes('on') &&
      defaultUserRules.some((rule) => rule === `>${password.value}` || rule.startsWith('#'))
    : requirepass?.text === password.value || requirepass?.isKnown === false;
  // A sentinel ignores that its password was not needed.
  const needsNoPassword = defaultUserRules
    ? defaultUserRules.includes('on') && defaultUserRules.includes('nopass')
    : !requirepass;
  if (mayBeAccepted || (needsNoPassword && member.start.isSentinel)) return undefined;
  const [user] =
    userRules.find(
      ([, ...rules]) =>
        rules.findLast((rule) => rule === 'on' || rule === 'off') === 'on' &&
        rules.includes(`>${password.value}`) &&
        requiredCommandsOf(member).every((command) =>
          aclPermitsCommand(rules, command, ACL_CATEGORIES[command], true),
        ),
    ) ?? [];
  return user === undefined ? undefined : { user, password };
}

/**
 * The login that a repair would give a node whose master rejects it. The patch has to agree with that repair, since the
 * patch is shown before the repair and written after it.
 * @param fileLogin the login in the node's files, which stays if it works
 */
export function loginThatRepairWouldSet(
  context: StartCheckContext,
  { member, masterName, target: to }: MasterLoginLink,
  fileLogin: MaskedLogin | undefined,
): RequiredLogin | undefined {
  const access = authRulesOf(to);
  const currentLogin = reportedLogin(member, masterName);
  if (
    !access?.passwordFingerprints ||
    !findLoginProblem(access, currentLogin) ||
    !findLoginProblem(access, fileLogin)
  )
    return undefined;
  const users = (access.users ?? []).flatMap((name) => {
    const deniedCommands =
      to.node?.evidence?.deniedCommands?.find(({ user }) => user === name)?.commands ?? [];
    if (requiredCommandsOf(member).some((command) => deniedCommands.includes(command))) return [];
    const hashes = (access.passwordFingerprints ?? []).flatMap((one) =>
      one.user === name ? one.fingerprint : [],
    );
    return {
      name,
      passwordHashes: hashes,
      canWrite: !SAMPLE_WRITE_COMMANDS.every((command) => deniedCommands.includes(command)),
    };
  });
  const words = possiblePasswords(context).filter(isFullyKnownWord);
  const passwords = words.map(({ value }) => ({
    password: value,
    hash: context.liveState.hashPassword(value) ?? '',
    source: 'file' as const,
  }));
  const peerLogins = context.serverMembers.flatMap((one) =>
    one === member ? [] : (reportedLogin(one, masterName) ?? []),
  );
  const choice = chooseLinkLogin({
    users,
    passwords,
    currentLogin: {
      user: currentLogin?.user,
      password: passwords.find(({ hash }) => hash === currentLogin?.passwordFingerprint)?.password,
    },
    peerUsers: peerLogins.map(({ user = 'default' }) => user),
  });
  if (!choice?.isPreferredLinkUser) return undefined;
  // A user that only the running server has would be gone at the next start.
  const isUserDefinedInFiles =
    directivesNamed(to.start, `user ${choice.user}`).length > 0 ||
    effectiveSettingText(to, 'aclfile') !== undefined;
  const password = words.find(({ value }) => value === choice.discoveredPassword.password);
  return isUserDefinedInFiles
    ? { user: choice.user === 'default' ? undefined : choice.user, password }
    : undefined;
}

/** With ACL users, the right login is the one that works now. Undefined if none does. */
export function findWorkingRunningLogin(
  context: StartCheckContext,
  { member, masterName }: MasterLoginLink,
): RequiredLogin | undefined {
  const login = reportedLogin(member, masterName);
  // A sentinel that cannot save does not show its login.
  const isLoginReliable =
    masterName === undefined || !context.liveState.findings.some(({ rule }) => rule === 'unwritable-file');
  if (!login?.passwordFingerprint || !isLoginReliable || context.seriousFindingsOf(member).length > 0)
    return undefined;
  const passwords = possiblePasswords(context);
  return {
    user: login.user,
    password:
      passwords.find(({ value }) => context.liveState.hashPassword(value) === login.passwordFingerprint) ??
      'hidden',
  };
}
