/**
 * Which fixes are safe, and what the others cost. A safe fix corrects a certain error in place, and can change nothing
 * else. Saving a file may apply it unseen, so whatever is not known to be safe is not.
 */

import type { Word } from '../../startup/traced';
import { type Text, text } from '../../text';
import { type Change, plainValue } from '../change';
import {
  dataFolder,
  type Group,
  keepsFile,
  namesOf,
  type Problem,
  settingText,
} from '../checks/check-context';
import { isClusterNode, isHelper } from '../checks/groups';
import { canBePatched } from '../cure';
import { settingOf } from '../read/service-start';
import type { LintRule } from '../rules';
import { isServer, type Member, memberOf, type Setup } from '../setup';

/** The rules whose fix only makes the files do what they evidently say. */
const IN_PLACE: readonly LintRule[] = [
  'master-address',
  'bind',
  'protected-mode',
  'masterauth',
  'sentinel-auth-pass',
  'sentinel-resolve-hostnames',
  'sentinel-master-name',
  'sentinel-file',
  'sentinel-myid',
  'cluster-create-nodes',
  'cluster-create-prompt',
  'cluster-create-login',
  'cluster-create-again',
  'invalid-setting',
  'line-break',
  'missing-shell',
  'daemonize',
];

/** The rules whose fix may turn a server that has run as a master into a replica, or give it other files. */
const NEW_ROLE: readonly LintRule[] = ['missing-replicaof', 'missing-file', 'unused-config', 'line-break'];

export const keysRisk = (names: string): Text =>
  text('With this fix, {0} would lose any saved keys that the master does not have.', names);

export const SUBNET_RISK = text(
  'This fix adds a subnet. It needs “docker compose down”, and only one copy of the project can then run at a time.',
);

const isSentinel = (member: Member): boolean => isServer(member) && member.start.isSentinel;

function mayHaveOwnKeys(member: Member): boolean {
  if (isServer(member))
    return (
      keepsFile(member, dataFolder(member)) ||
      settingText(member, 'replica-read-only')?.toLowerCase() === 'no'
    );
  return member.service.mounts.some(
    ({ kind, target, isReadOnly }) => kind !== 'fresh' && !isReadOnly && !/\.(?:conf|sh)$/.test(target),
  );
}

/**
 * The servers that may lose keys of their own once a problem is gone. Whatever lets a master start, or a replica reach it,
 * leads to a full synchronization.
 */
export function endangeredBy({ rule, member, isUncertain }: Problem, groups: readonly Group[]): Member[] {
  const own = groups.filter(({ members }) => members.includes(member));
  const isClustered = isServer(member) && isClusterNode(member);
  const isLinked = isUncertain && ['hostname-lookup', 'unstable-address', 'masterauth'].includes(rule);
  if (own.length === 0 || isSentinel(member) || isClustered || isLinked) return [];
  const mayReplicate = (one: Member): boolean =>
    !isServer(one) || settingOf(one.start, 'replicaof') !== undefined;
  const related = groups.flatMap((group) =>
    group.members.filter((one) => own.includes(group) || !isServer(one) || !isServer(member)),
  );
  const isNewRole = NEW_ROLE.includes(rule) && (rule === 'missing-replicaof' || mayHaveOwnKeys(member));
  return [
    ...(isNewRole ? [member] : []),
    ...related.filter((one) => mayReplicate(one) && mayHaveOwnKeys(one)),
  ];
}

/** What a problem's fix may cost, in a sentence. Undefined if nothing is known against it. */
export function riskOf(problem: Problem, groups: readonly Group[], setup: Setup): Text | undefined {
  const { rule, member, changes, isUncertain } = problem;
  const endangered = endangeredBy(problem, groups);
  const addsKey = (key: string): boolean =>
    changes.some((one) => one.kind === 'key' && one.path.includes(key));
  if (endangered.length > 0) return keysRisk(namesOf(endangered));
  if (addsKey('ipam')) return SUBNET_RISK;
  if (addsKey('ipv4_address')) return text('This fix assigns fixed addresses.');
  if (['services', 'deploy', 'scale'].some(addsKey)) return text('This fix starts more containers.');
  if (problem.risk) return problem.risk;
  if (isUncertain) return undefined;
  if (changes.some((change) => replacesShellVariable(change, setup)))
    return text('The value comes from a variable that another shell may set differently.');
  const isServerStart = rule === 'line-break' && !isHelper(member);
  const isInPlace =
    IN_PLACE.includes(rule) &&
    !isServerStart &&
    !addsKey('networks') &&
    changes.every(({ kind }) => kind !== 'item');
  return isInPlace && problem.setting !== 'cluster-replicas'
    ? undefined
    : text('Check that this fix is what you mean: the files allow other cures too.');
}

function replacesShellVariable(change: Change, setup: Setup): boolean {
  const { start } = memberOf(setup, change.service) ?? {};
  const isFromShell = ({ chars }: Word): boolean => chars.some(({ unset }) => unset !== undefined);
  if (change.kind === 'argument' && start?.kind === 'creator')
    return start.launch.words.some((word) => word.value === change.replaces && isFromShell(word));
  if (change.kind !== 'setting' || start?.kind !== 'server') return false;
  return (
    settingOf(start, change.name)?.values.some(
      (word, i) => word.value !== plainValue(change.values?.[i] ?? '') && isFromShell(word),
    ) === true
  );
}

/** Of a problem that {@link riskOf} has judged. */
export const hasSafeFix = (problem: Problem): boolean =>
  canBePatched(problem) && !problem.isUncertain && !problem.risk;
