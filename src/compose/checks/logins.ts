/** Whether replicas and sentinels could log in to their master after the next start. */

import { text } from '../../core/model/text';
import type { Word } from '../../core/startup/traced';
import { isKnown } from '../../core/startup/unknown-text';
import { changeSetting } from '../change';
import { directivesNamed, settingOf } from '../read/service-start';
import { isServer, type Member, nameOf, type ServerMember, settingText } from '../setup';
import { accessOf, type CheckContext, checkEach, definitionOf, type Problem } from './check-context';
import { hasReplicas } from './create-command';
import { workingAddresses } from './reach';
import type { Roles } from './roles';
import { whyUnknown } from './unset-variables';
import { type Login, type LoginLink, loginOfOwner, loginOfRepair, runningLogin } from './user-logins';

export function loginProblems(context: CheckContext, roles: Roles | undefined): Problem[] {
  const other = (member: Member) => context.data.find((one) => one !== member);
  // The nodes of a cluster may have different passwords. What counts is the other node of the shard.
  const above = (member: Member) => context.upstreamOf(member);
  const partner = (member: Member) =>
    above(member) ?? context.data.find((one) => above(one) === member) ?? other(member);
  if (!roles)
    return context.data.flatMap((member) => loginProblem(context, member, undefined, partner(member)) ?? []);
  const { links, master } = roles;
  const isWatched = context.shape === 'sentinel';
  const odd = isWatched && master && isServer(master) ? otherPasswords(context, master) : [];
  const problems = links.map(({ member, name, destination }) => {
    if (member.start.isSentinel) return loginProblem(context, member, name.split(' ')[2], master);
    if (member !== master) {
      // A link that leads nowhere will be corrected, and then needs a login too.
      const isLost = destination?.kind === 'nowhere' || destination?.member === member;
      return loginProblem(context, member, undefined, isLost ? master : destination?.member);
    }
    // After a failover, the master has to log in to one of its replicas.
    // Without sentinels, that matters only to those who have given it a login.
    const isLoginLost =
      member.node?.evidence?.config?.masterLogin?.fingerprint &&
      !settingOf(member.start, 'masterauth') &&
      !context.wasAdvised(member, 'masterauth');
    const successor = context.data.find(
      (one) => one !== member && !odd.some((problem) => problem.member === one),
    );
    return isWatched || isLoginLost ? loginProblem(context, member, undefined, successor, true) : undefined;
  });
  const open =
    isWatched && !context.isLive && master && isServer(master) ? openReplicas(context, master) : [];
  return [...odd, ...open, ...problems.filter((one) => one !== undefined)];
}

/** Sentinels have one password for a master and its replicas. Which one clients use is for the owner to say. */
function otherPasswords(context: CheckContext, master: ServerMember): Problem[] {
  const wanted = settingOf(master.start, 'requirepass');
  if (hasUsers(master) || wanted?.isKnown === false) return [];
  return checkEach(context.data, (member) => {
    const own = settingOf(member.start, 'requirepass');
    // A replica without `requirepass` is fine: it answers a sentinel's AUTH with an error, which the sentinel ignores.
    if (!own?.isKnown || own.text === wanted?.text || hasUsers(member)) return undefined;
    const sent = context.sentinels.flatMap(({ start }) => directivesNamed(start, 'sentinel auth-pass'));
    if (!wanted && sent.some(({ words }) => words[3]?.value === own.text)) return undefined;
    const { label, span } = definitionOf(own, 'requirepass');
    return {
      rule: 'different-passwords',
      what: (names) =>
        text(
          '{0} would have another password than {1}, so the sentinels could not log in to both',
          names,
          nameOf(master),
        ),
      span,
      advice: text('Give {0} the same password as {1} has.', label, nameOf(master)),
      causes: ['unreachable-replica', 'no-auth-pass', 'failover-login'],
    };
  });
}

/** A server without a password rejects the login that the other nodes send to their master. */
function openReplicas(context: CheckContext, master: ServerMember): Problem[] {
  if (!settingOf(master.start, 'requirepass')?.isKnown || hasUsers(master)) return [];
  const open = context.data
    .filter((member) => !settingOf(member.start, 'requirepass') && !hasUsers(member))
    .filter((member) => settingText(member, 'replica-priority') !== '0');
  return checkEach(open, (member) => ({
    rule: 'different-passwords',
    isUncertain: true,
    what: (names) =>
      text(
        'After a failover to {0}, the other nodes could not log in, because only {1} has a password',
        names,
        nameOf(master),
      ),
    span: settingOf(member.start, 'masterauth')?.span,
    advice: text('Give {0} the same password as {1} has.', nameOf(member), nameOf(master)),
  }));
}

/** Whether a node is logged in to its master right now with the password that its files have. */
function isLoggedInAsWritten(context: CheckContext, link: LoginLink, password: string): boolean {
  const { member, masterName } = link;
  const { node } = member;
  if (!node || workingAddresses(node).length === 0) return false;
  const isLinked =
    node.answer.kind !== 'data' ||
    (node.answer.replication.role === 'replica' && node.answer.replication.link === 'up');
  const isRepaired = context.wasRepaired(member, 'masterauth', `sentinel auth-pass ${masterName}`);
  const shown = node.evidence?.config;
  if (!isLinked || isRepaired) return false;
  return shown ? shown.masterLogin?.fingerprint === context.live.fingerprint(password) : true;
}

const LOGIN_FINDINGS = [
  'setMasterPassword',
  'setSentinelPassword',
  'no-auth-pass',
  'link-without-password',
  'link-wrong-password',
  'failover-login',
] as const;

/** The login that a replica or sentinel has in its files, with the names of its two settings. */
function writtenLogin({ member, masterName, to }: LoginLink) {
  const [userName, passwordName] =
    masterName === undefined
      ? ['masteruser', 'masterauth']
      : [`sentinel auth-user ${masterName}`, `sentinel auth-pass ${masterName}`];
  const user = settingText(member, userName);
  const password = settingOf(member.start, passwordName);
  const isByUser = hasUsers(to, user ?? member.node?.evidence?.config?.masterLogin?.user);
  return { userName, passwordName, user, password, isByUser };
}

/** Whether two passwords are one variable, so that they are equal whatever its value is. */
const isSameVariable = (words: readonly Word[]): boolean =>
  words.length === 2 &&
  words.every(
    ({ chars }) => chars.length === 1 && chars[0]?.unset && chars[0].unset === words[0]?.chars[0]?.unset,
  );

/** The login that a node needs at `to`; undefined if it cannot be told or does not matter. Notes what was not checked. */
function wantedLogin(context: CheckContext, link: LoginLink): Login | undefined {
  const { member, masterName, to } = link;
  const { user, password, isByUser } = writtenLogin(link);
  const written = password && { user, fingerprint: context.live.fingerprint(password.text) };
  const nameless = user === undefined ? password?.values[0] : undefined;
  const wanted =
    (isByUser ? runningLogin(context, link) : undefined) ??
    loginOfRepair(context, link, written) ??
    (nameless && loginOfOwner(link, nameless)) ??
    (isByUser ? undefined : { user: undefined, password: settingOf(to.start, 'requirepass')?.values[0] });
  const words = [wanted?.password, password?.values[0]].flatMap((one) =>
    typeof one === 'object' ? one : [],
  );
  if (!words.every(isKnown) && !isSameVariable(words))
    context.unchecked.push(text('the password of {0} ({1})', nameOf(member), whyUnknown(words)));
  if (!wanted && !context.isLive)
    context.unchecked.push(text('the login of {0} (ACL users decide)', nameOf(member)));
  if (!wanted && context.troublesOf(member).length > 0)
    context.unchecked.push(text('the login of {0} (none is known to work)', nameOf(member)));
  // A sentinel ignores that its password was not needed.
  if (!wanted || !words.every(isKnown) || (!wanted.password && masterName !== undefined)) return undefined;
  return wanted;
}

/** Unless `to` confirms what we have read of it, a password that may work stays. One that works is never removed. */
function keepsPassword(context: CheckContext, link: LoginLink, password: string, wanted: Login): boolean {
  const isConfirmed = accessOf(link.to) !== undefined;
  const works = isLoggedInAsWritten(context, link, password);
  const mayNeedIt = context.isLive && accessOf(link.to)?.unnamed !== 'open';
  return wanted.password ? works && !isConfirmed : works || mayNeedIt;
}

/** @param isAfterFailover whether the node is the master, which logs in only once it has become a replica */
function loginProblem(
  context: CheckContext,
  member: ServerMember,
  masterName: string | undefined,
  to: Member | undefined,
  isAfterFailover = false,
): Problem | undefined {
  if (!to || !isServer(to) || to === member) return undefined;
  const link = { member, masterName, to };
  const { userName, passwordName, user, password, isByUser } = writtenLogin(link);
  const wanted = wantedLogin(context, link);
  if (!wanted) return undefined;
  const isUserRight = (user ?? 'default') === (wanted.user ?? 'default');
  const isPasswordRight = wanted.password !== 'hidden' && wanted.password?.value === password?.text;
  if (isUserRight && isPasswordRight) return undefined;
  if (password && keepsPassword(context, link, password.text, wanted)) {
    context.unchecked.push(
      text(
        'whether {0} could log in (its password is not the one that its master seems to have)',
        nameOf(member),
      ),
    );
    return undefined;
  }
  const secret = typeof wanted.password === 'object' ? context.secretFor(wanted.password) : undefined;
  const mayLoseData =
    masterName === undefined &&
    context.shape !== 'cluster' &&
    member !== context.present &&
    context.hasOwnData(member, to);
  // The owner may have meant the master to have that password.
  const isGuess = !wanted.password && !context.isLive;
  const canChange = wanted.password !== 'hidden' && !mayLoseData && !isGuess;
  return {
    rule: masterName === undefined ? 'masterauth' : 'sentinel-auth-pass',
    setting: passwordName,
    // In a cluster, only the nodes that become replicas log in.
    isUncertain: isAfterFailover || (context.shape === 'cluster' && !hasReplicas(context)),
    what: (names) => {
      const name = (isPasswordRight ? userName : passwordName).split(' ', 2).join(' ');
      if (isAfterFailover)
        return text(
          'After a failover, {0} would need the right “{1}” to log in to the new master',
          names,
          name,
        );
      if (context.shape === 'cluster')
        return text('{0} would be unable to log in to a master, without the right “{1}”', names, name);
      return text('{0} would be unable to log in to {1}, without the right “{2}”', names, nameOf(to), name);
    },
    member,
    span:
      password?.span ??
      settingOf(member.start, masterName === undefined ? 'replicaof' : `sentinel monitor ${masterName}`)
        ?.span ??
      settingOf(member.start, 'requirepass')?.span,
    changes: canChange
      ? [
          ...(isUserRight ? [] : [changeSetting(member, userName, wanted.user ? [wanted.user] : undefined)]),
          ...(isPasswordRight ? [] : [changeSetting(member, passwordName, secret && [secret])]),
        ]
      : [],
    advice: mayLoseData
      ? text('It has data of its own, so repair the running servers first.')
      : isGuess
        ? text(
            '{0} has no password, and rejects a login. Give it that password, or remove “{1}”.',
            nameOf(to),
            passwordName,
          )
        : text('Set {0} and {1} in the configuration of {2}.', userName, passwordName, nameOf(member)),
    causes: LOGIN_FINDINGS,
    isDifference: isByUser,
  };
}

/**
 * Whether more than `requirepass` decides about a login. CONFIG REWRITE adds a line for the default user that says no more.
 * @param user the one to log in as; other users do not matter to the default one
 */
export function hasUsers(member: ServerMember, user?: string): boolean {
  const users = member.start.directives
    .filter(({ words }) => words[0]?.value.toLowerCase() === 'user')
    .map(({ words }) => words.map(({ value }) => value))
    .filter(([, name]) => name === 'default' || (user ?? 'default') !== 'default');
  const isImplied = (rules: readonly string[]) =>
    rules[1] === 'default' &&
    rules.includes('on') &&
    rules.includes('nopass') === (settingText(member, 'requirepass') === undefined);
  return settingText(member, 'aclfile') !== undefined || !users.every(isImplied);
}
