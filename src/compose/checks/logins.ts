/** Whether replicas and sentinels could log in to their master after the next start. */

import { text } from '../../core/model/text';
import type { TracedWord } from '../../core/startup/traced';
import { isFullyKnownWord } from '../../core/startup/unknown-text';
import { createSettingChange } from '../change';
import type { ComposeProblem } from '../problem';
import { directivesNamed, effectiveSetting } from '../read/service-start';
import {
  type ComposeMember,
  effectiveSettingText,
  isServerMember,
  type ServerMember,
  serviceNameOf,
} from '../setup';
import { authRulesOf, checkEachMember, type StartCheckContext, valueDefinitionOf } from './check-context';
import { createsClusterReplicas } from './create-command';
import { connectedPeerAddresses } from './resolve-address';
import type { NextStartRoles } from './roles';
import { whyValueUnknown } from './unset-variables';
import {
  findLoginOfUserWithPassword,
  findWorkingRunningLogin,
  loginThatRepairWouldSet,
  type MasterLoginLink,
  type RequiredLogin,
} from './user-logins';

export function masterLoginProblems(
  context: StartCheckContext,
  roles: NextStartRoles | undefined,
): ComposeProblem[] {
  const anyOtherNode = (member: ComposeMember) => context.data.find((one) => one !== member);
  // The nodes of a cluster may have different passwords. What counts is the other node of the shard.
  const upstreamOf = (member: ComposeMember) => context.upstreamOf(member);
  const shardPartnerOf = (member: ComposeMember) =>
    upstreamOf(member) ?? context.data.find((one) => upstreamOf(one) === member) ?? anyOtherNode(member);
  if (!roles)
    return context.data.flatMap(
      (member) => loginProblem(context, member, undefined, shardPartnerOf(member)) ?? [],
    );
  const { masterLinks: links, master } = roles;
  const hasSentinels = context.shape === 'sentinel';
  const passwordMismatches =
    hasSentinels && master && isServerMember(master) ? differentPasswordProblems(context, master) : [];
  const problems = links.map(({ member, name, destination }) => {
    if (member.start.isSentinel) return loginProblem(context, member, name.split(' ')[2], master);
    if (member !== master) {
      // A link that leads nowhere will be corrected, and then needs a login too.
      const leadsNowhere = destination?.kind === 'nowhere' || destination?.member === member;
      return loginProblem(context, member, undefined, leadsNowhere ? master : destination?.member);
    }
    // After a failover, the master has to log in to one of its replicas.
    // Without sentinels, that matters only to those who have given it a login.
    const isLoginLost =
      member.node?.evidence?.config?.masterLogin?.passwordFingerprint &&
      !effectiveSetting(member.start, 'masterauth') &&
      !context.wasSettingChangedOnAdvice(member, 'masterauth');
    const successor = context.data.find(
      (one) => one !== member && !passwordMismatches.some((problem) => problem.member === one),
    );
    return hasSentinels || isLoginLost
      ? loginProblem(context, member, undefined, successor, true)
      : undefined;
  });
  const passwordlessReplicaWarnings =
    hasSentinels && !context.hasLiveTopology && master && isServerMember(master)
      ? passwordlessReplicaProblems(context, master)
      : [];
  return [
    ...passwordMismatches,
    ...passwordlessReplicaWarnings,
    ...problems.filter((one) => one !== undefined),
  ];
}

/** Sentinels have one password for a master and its replicas. Which one clients use is for the owner to say. */
function differentPasswordProblems(context: StartCheckContext, master: ServerMember): ComposeProblem[] {
  const masterPassword = effectiveSetting(master.start, 'requirepass');
  if (hasAclUsers(master) || masterPassword?.isKnown === false) return [];
  return checkEachMember(context.data, (member) => {
    const memberPassword = effectiveSetting(member.start, 'requirepass');
    // A replica without `requirepass` is fine: it answers a sentinel's AUTH with an error, which the sentinel ignores.
    if (!memberPassword?.isKnown || memberPassword.text === masterPassword?.text || hasAclUsers(member))
      return undefined;
    const authPassLines = context.sentinels.flatMap(({ start }) =>
      directivesNamed(start, 'sentinel auth-pass'),
    );
    if (!masterPassword && authPassLines.some(({ words }) => words[3]?.value === memberPassword.text))
      return undefined;
    const { label, span } = valueDefinitionOf(memberPassword, 'requirepass');
    return {
      rule: 'different-passwords',
      describeForServices: (names) =>
        text(
          '{0} would have another password than {1}, so the sentinels could not log in to both',
          names,
          serviceNameOf(master),
        ),
      span,
      advice: text('Give {0} the same password as {1} has.', label, serviceNameOf(master)),
      causedFindingKinds: ['unreachable-replica', 'no-auth-pass', 'failover-login'],
    };
  });
}

/** A server without a password rejects the login that the other nodes send to their master. */
function passwordlessReplicaProblems(context: StartCheckContext, master: ServerMember): ComposeProblem[] {
  if (!effectiveSetting(master.start, 'requirepass')?.isKnown || hasAclUsers(master)) return [];
  const replicasWithoutPassword = context.data
    .filter((member) => !effectiveSetting(member.start, 'requirepass') && !hasAclUsers(member))
    .filter((member) => effectiveSettingText(member, 'replica-priority') !== '0');
  return checkEachMember(replicasWithoutPassword, (member) => ({
    rule: 'different-passwords',
    isUncertain: true,
    describeForServices: (names) =>
      text(
        'After a failover to {0}, the other nodes could not log in, because only {1} has a password',
        names,
        serviceNameOf(master),
      ),
    span: effectiveSetting(member.start, 'masterauth')?.span,
    advice: text('Give {0} the same password as {1} has.', serviceNameOf(member), serviceNameOf(master)),
  }));
}

/** Whether a node is logged in to its master right now with the password that its files have. */
function isLoggedInWithFilePassword(
  context: StartCheckContext,
  link: MasterLoginLink,
  password: string,
): boolean {
  const { member, masterName } = link;
  const { node } = member;
  if (!node || connectedPeerAddresses(node).length === 0) return false;
  const isLinked =
    node.pollResult.kind !== 'data' ||
    (node.pollResult.replication.role === 'replica' && node.pollResult.replication.linkStatus === 'up');
  const isRepaired = context.wasSettingRepaired(member, 'masterauth', `sentinel auth-pass ${masterName}`);
  const config = node.evidence?.config;
  if (!isLinked || isRepaired) return false;
  return config ? config.masterLogin?.passwordFingerprint === context.liveState.hashPassword(password) : true;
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
function loginInFiles({ member, masterName, target: to }: MasterLoginLink) {
  const [userSettingName, passwordSettingName] =
    masterName === undefined
      ? ['masteruser', 'masterauth']
      : [`sentinel auth-user ${masterName}`, `sentinel auth-pass ${masterName}`];
  const user = effectiveSettingText(member, userSettingName);
  const password = effectiveSetting(member.start, passwordSettingName);
  const isDecidedByAclUsers = hasAclUsers(to, user ?? member.node?.evidence?.config?.masterLogin?.user);
  return {
    userName: userSettingName,
    passwordName: passwordSettingName,
    user,
    password,
    isByUser: isDecidedByAclUsers,
  };
}

/** Whether two passwords are one variable, so that they are equal whatever its value is. */
const isSameVariable = (words: readonly TracedWord[]): boolean =>
  words.length === 2 &&
  words.every(
    ({ chars }) =>
      chars.length === 1 &&
      chars[0]?.unsetVariableName &&
      chars[0].unsetVariableName === words[0]?.chars[0]?.unsetVariableName,
  );

/** The login that a node needs at `to`; undefined if it cannot be told or does not matter. Notes what was not checked. */
function requiredLogin(context: StartCheckContext, link: MasterLoginLink): RequiredLogin | undefined {
  const { member, masterName, target: to } = link;
  const { user, password, isByUser } = loginInFiles(link);
  const fileLogin = password && { user, passwordFingerprint: context.liveState.hashPassword(password.text) };
  const passwordWithoutUser = user === undefined ? password?.values[0] : undefined;
  const neededLogin =
    (isByUser ? findWorkingRunningLogin(context, link) : undefined) ??
    loginThatRepairWouldSet(context, link, fileLogin) ??
    (passwordWithoutUser && findLoginOfUserWithPassword(link, passwordWithoutUser)) ??
    (isByUser
      ? undefined
      : { user: undefined, password: effectiveSetting(to.start, 'requirepass')?.values[0] });
  const words = [neededLogin?.password, password?.values[0]].flatMap((one) =>
    typeof one === 'object' ? one : [],
  );
  if (!words.every(isFullyKnownWord) && !isSameVariable(words))
    context.notChecked.push(text('the password of {0} ({1})', serviceNameOf(member), whyValueUnknown(words)));
  if (!neededLogin && !context.hasLiveTopology)
    context.notChecked.push(text('the login of {0} (ACL users decide)', serviceNameOf(member)));
  if (!neededLogin && context.seriousFindingsOf(member).length > 0)
    context.notChecked.push(text('the login of {0} (none is known to work)', serviceNameOf(member)));
  // A sentinel ignores that its password was not needed.
  if (!neededLogin || !words.every(isFullyKnownWord) || (!neededLogin.password && masterName !== undefined))
    return undefined;
  return neededLogin;
}

/**
 * Whether a password in the files stays. One that may work stays unless the master confirms what we have read of it,
 * and one that works is never removed.
 */
function shouldKeepFilePassword(
  context: StartCheckContext,
  link: MasterLoginLink,
  password: string,
  neededLogin: RequiredLogin,
): boolean {
  const isConfirmed = authRulesOf(link.target) !== undefined;
  const isPasswordWorking = isLoggedInWithFilePassword(context, link, password);
  const mayNeedPassword = context.hasLiveTopology && authRulesOf(link.target)?.defaultUserAccess !== 'open';
  return neededLogin.password ? isPasswordWorking && !isConfirmed : isPasswordWorking || mayNeedPassword;
}

/** @param isAfterFailover whether the node is the master, which logs in only once it has become a replica */
function loginProblem(
  context: StartCheckContext,
  member: ServerMember,
  masterName: string | undefined,
  master: ComposeMember | undefined,
  isAfterFailover = false,
): ComposeProblem | undefined {
  if (!master || !isServerMember(master) || master === member) return undefined;
  const link = { member, masterName, target: master };
  const { userName, passwordName, user, password, isByUser } = loginInFiles(link);
  const neededLogin = requiredLogin(context, link);
  if (!neededLogin) return undefined;
  const isUserRight = (user ?? 'default') === (neededLogin.user ?? 'default');
  const isPasswordRight = neededLogin.password !== 'hidden' && neededLogin.password?.value === password?.text;
  if (isUserRight && isPasswordRight) return undefined;
  if (password && shouldKeepFilePassword(context, link, password.text, neededLogin)) {
    context.notChecked.push(
      text(
        'whether {0} could log in (its password is not the one that its master seems to have)',
        serviceNameOf(member),
      ),
    );
    return undefined;
  }
  const secret =
    typeof neededLogin.password === 'object' ? context.toComposeSecret(neededLogin.password) : undefined;
  const mayLoseData =
    masterName === undefined &&
    context.shape !== 'cluster' &&
    member !== context.currentMaster &&
    context.wouldLoseKeysAsReplica(member, master);
  // The owner may have meant the master to have that password.
  const isGuess = !neededLogin.password && !context.hasLiveTopology;
  const canChange = neededLogin.password !== 'hidden' && !mayLoseData && !isGuess;
  return {
    rule: masterName === undefined ? 'masterauth' : 'sentinel-auth-pass',
    setting: passwordName,
    // In a cluster, only the nodes that become replicas log in.
    isUncertain: isAfterFailover || (context.shape === 'cluster' && !createsClusterReplicas(context)),
    describeForServices: (names) => {
      const name = (isPasswordRight ? userName : passwordName).split(' ', 2).join(' ');
      if (isAfterFailover)
        return text(
          'After a failover, {0} would need the right “{1}” to log in to the new master',
          names,
          name,
        );
      if (context.shape === 'cluster')
        return text('{0} would be unable to log in to a master, without the right “{1}”', names, name);
      return text(
        '{0} would be unable to log in to {1}, without the right “{2}”',
        names,
        serviceNameOf(master),
        name,
      );
    },
    member,
    span:
      password?.span ??
      effectiveSetting(
        member.start,
        masterName === undefined ? 'replicaof' : `sentinel monitor ${masterName}`,
      )?.span ??
      effectiveSetting(member.start, 'requirepass')?.span,
    changes: canChange
      ? [
          ...(isUserRight
            ? []
            : [createSettingChange(member, userName, neededLogin.user ? [neededLogin.user] : undefined)]),
          ...(isPasswordRight ? [] : [createSettingChange(member, passwordName, secret && [secret])]),
        ]
      : [],
    advice: mayLoseData
      ? text('It has data of its own, so repair the running servers first.')
      : isGuess
        ? text(
            '{0} has no password, and rejects a login. Give it that password, or remove “{1}”.',
            serviceNameOf(master),
            passwordName,
          )
        : text('Set {0} and {1} in the configuration of {2}.', userName, passwordName, serviceNameOf(member)),
    causedFindingKinds: LOGIN_FINDINGS,
    isRuntimeDifference: isByUser,
  };
}

/**
 * Whether more than `requirepass` decides about a login. CONFIG REWRITE adds a line for the default user that says no more.
 * @param user the one to log in as; other users do not matter to the default one
 */
export function hasAclUsers(member: ServerMember, user?: string): boolean {
  const users = member.start.directives
    .filter(({ words }) => words[0]?.value.toLowerCase() === 'user')
    .map(({ words }) => words.map(({ value }) => value))
    .filter(([, name]) => name === 'default' || (user ?? 'default') !== 'default');
  const isImpliedByRequirepass = (rules: readonly string[]) =>
    rules[1] === 'default' &&
    rules.includes('on') &&
    rules.includes('nopass') === (effectiveSettingText(member, 'requirepass') === undefined);
  return effectiveSettingText(member, 'aclfile') !== undefined || !users.every(isImpliedByRequirepass);
}
