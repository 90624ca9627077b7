/** The login that a replica or sentinel needs at a master with ACL users. */

import { aclPermits } from '../../core/model/config/acl-rules';
import {
  loginFault,
  REPLICA_COMMANDS,
  SENTINEL_COMMANDS,
  type ShownLogin,
  WRITE_COMMANDS,
} from '../../core/model/observed/evidence';
import { type Word, wordOf } from '../../core/startup/traced';
import { isKnown } from '../../core/startup/unknown-text';
import { chooseLogin } from '../../diagnosis/repair/plans/choose-login';
import { directivesNamed, settingOf } from '../read/service-start';
import { type ServerMember, settingText } from '../setup';
import { accessOf, type CheckContext } from './check-context';

export interface Login {
  readonly user: string | undefined;
  /** `hidden`: there is one, but no file has it. */
  readonly password: Word | 'hidden' | undefined;
}

/** A replica or a sentinel, and the server to which it has to log in. */
export interface LoginLink {
  readonly member: ServerMember;
  /** Set if it is a sentinel. */
  readonly masterName: string | undefined;
  readonly to: ServerMember;
}

type LinkCommand = (typeof REPLICA_COMMANDS | typeof SENTINEL_COMMANDS)[number];

const ADMIN = ['@admin', '@slow', '@dangerous'];

/** As COMMAND INFO lists them. */
const CATEGORIES: Readonly<Record<LinkCommand, readonly string[]>> = {
  psync: ADMIN,
  replconf: ADMIN,
  slaveof: ADMIN,
  'config|rewrite': ADMIN,
  'client|kill': [...ADMIN, '@connection'],
  ping: ['@fast', '@connection'],
  info: ['@slow', '@dangerous'],
  subscribe: ['@pubsub', '@slow'],
  publish: ['@pubsub', '@fast'],
  multi: ['@fast', '@transaction'],
  exec: ['@slow', '@transaction'],
};

const SHORT_RULES: Readonly<Record<string, string>> = {
  allcommands: '+@all',
  nocommands: '-@all',
  allchannels: '&*',
};

const commandsOf = ({ start }: ServerMember): readonly LinkCommand[] =>
  start.isSentinel ? SENTINEL_COMMANDS : REPLICA_COMMANDS;

/** How a running node logs in. @param masterName set if it is a sentinel */
const shownLogin = ({ node }: ServerMember, masterName: string | undefined): ShownLogin | undefined =>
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
export function loginOfOwner({ member, to }: LoginLink, password: Word): Login | undefined {
  const users = directivesNamed(to.start, 'user').map(({ words }) => words.slice(1));
  if (!users.flat().every(isKnown) || !isKnown(password) || settingOf(to.start, 'aclfile')) return undefined;
  const lines = users.map((words) => words.map(({ value }) => SHORT_RULES[value] ?? value));
  const usual = lines.find(([name]) => name === 'default');
  const required = settingOf(to.start, 'requirepass');
  const mayBeAccepted = usual
    ? usual.includes('on') && usual.some((rule) => rule === `>${password.value}` || rule.startsWith('#'))
    : required?.text === password.value || required?.isKnown === false;
  // A sentinel ignores that its password was not needed.
  const isOpen = usual ? usual.includes('on') && usual.includes('nopass') : !required;
  if (mayBeAccepted || (isOpen && member.start.isSentinel)) return undefined;
  const [user] =
    lines.find(
      ([, ...rules]) =>
        rules.findLast((rule) => rule === 'on' || rule === 'off') === 'on' &&
        rules.includes(`>${password.value}`) &&
        commandsOf(member).every((command) => aclPermits(rules, command, CATEGORIES[command], true)),
    ) ?? [];
  return user === undefined ? undefined : { user, password };
}

/**
 * The login that a repair would give a node whose master rejects it. The patch has to agree with that repair, since it
 * is shown before it and written after it.
 * @param written the login in the node's files, which stays if it works
 */
export function loginOfRepair(
  context: CheckContext,
  { member, masterName, to }: LoginLink,
  written: ShownLogin | undefined,
): Login | undefined {
  const access = accessOf(to);
  const running = shownLogin(member, masterName);
  if (!access?.passwords || !loginFault(access, running) || !loginFault(access, written)) return undefined;
  const users = (access.users ?? []).flatMap((name) => {
    const denied = to.node?.evidence?.deniedCommands?.find(({ user }) => user === name)?.commands ?? [];
    if (commandsOf(member).some((command) => denied.includes(command))) return [];
    const hashes = (access.passwords ?? []).flatMap((one) => (one.user === name ? one.fingerprint : []));
    return { name, hashes, canWrite: !WRITE_COMMANDS.every((command) => denied.includes(command)) };
  });
  const words = possiblePasswords(context).filter(isKnown);
  const passwords = words.map(({ value }) => ({
    password: value,
    hash: context.live.fingerprint(value) ?? '',
    source: 'file' as const,
  }));
  const peers = context.nodes.flatMap((one) => (one === member ? [] : (shownLogin(one, masterName) ?? [])));
  const choice = chooseLogin({
    users,
    passwords,
    current: {
      user: running?.user,
      password: passwords.find(({ hash }) => hash === running?.fingerprint)?.password,
    },
    peerUsers: peers.map(({ user = 'default' }) => user),
  });
  if (!choice?.isMeant) return undefined;
  // A user that only the running server has would be gone at the next start.
  const isDefined =
    directivesNamed(to.start, `user ${choice.user}`).length > 0 || settingText(to, 'aclfile') !== undefined;
  const password = words.find(({ value }) => value === choice.secret.password);
  return isDefined ? { user: choice.user === 'default' ? undefined : choice.user, password } : undefined;
}

/** With ACL users, the right login is the one that works now. Undefined if none does. */
export function runningLogin(context: CheckContext, { member, masterName }: LoginLink): Login | undefined {
  const login = shownLogin(member, masterName);
  // A sentinel that cannot save does not show its login.
  const isShown =
    masterName === undefined || !context.live.findings.some(({ rule }) => rule === 'unwritable-file');
  if (!login?.fingerprint || !isShown || context.troublesOf(member).length > 0) return undefined;
  const passwords = possiblePasswords(context);
  return {
    user: login.user,
    password:
      passwords.find(({ value }) => context.live.fingerprint(value) === login.fingerprint) ?? 'hidden',
  };
}
