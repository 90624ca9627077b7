/**
 * Which fixes are safe, and what the others cost. Saving a file may apply a safe fix unseen, so every fix is only offered,
 * unless it is among the few for which we can say why nothing else can change. Never among them is an edit that:
 * - lets more peers reach a server that has no password;
 * - makes a server replicate, or changes whom it follows. Letting a master or a sentinel start does that too;
 * - changes where data is kept, or the program or user with which a container starts.
 */

import { type Text, text } from '../../core/model/text';
import type { Group, Problem } from '../checks/check-context';
import { isCreator, isInScript, replicasOf } from '../checks/create-command';
import { isClusterNode } from '../checks/groups';
import { canBePatched } from '../cure';
import { AS_ROOT, type LintRule, RULES, WATCHES } from '../rules';
import { dataFolder, keepsFile } from '../saved-data';
import { mayReplicate } from '../servers-at-stake';
import { isSentinel, isServer, type Member, namesOf, settingText } from '../setup';

/** The rules whose fix may turn a server that has run as a master into a replica, or give it other files. */
const NEW_ROLE: readonly LintRule[] = [
  'missing-replicaof',
  'missing-file',
  'unused-config',
  'line-break',
  'invisible-character',
];

export const keysRisk = (names: string): Text =>
  text('With this fix, {0} would lose any saved keys that the master does not have.', names);

export const SUBNET_RISK = text(
  'This fix adds a subnet. It needs “docker compose down”, and only one copy of the project can then run at a time.',
);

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
  const related = groups.flatMap((group) =>
    group.members.filter((one) => own.includes(group) || !isServer(one) || !isServer(member)),
  );
  const isNewRole = NEW_ROLE.includes(rule) && (rule === 'missing-replicaof' || mayHaveOwnKeys(member));
  return [
    ...(isNewRole ? [member] : []),
    ...related.filter((one) => mayReplicate(one) && mayHaveOwnKeys(one)),
  ];
}

/**
 * Lets a `redis-cli --cluster create` without replicas succeed. It refuses nodes that have keys or a cluster, and only
 * gives the others slots. In a script, a login or a success would also reach the commands around it.
 */
const isPlainCreation = ({ member }: Problem): boolean =>
  isCreator(member) && !isInScript(member) && replicasOf(member.start.launch) === 0;

/** What a problem's fix may cost, in a line. Undefined if it is safe. */
export function riskOf(problem: Problem, groups: readonly Group[]): Text | undefined {
  const { rule, changes, isUncertain, risk } = problem;
  const { fix, safeFor } = RULES[rule];
  if (fix === 'none') throw new Error(`the rule ${rule} has a fix, but its record names no cost`);
  if (safeFor && !isUncertain && isPlainCreation(problem)) return undefined;
  const endangered = endangeredBy(problem, groups);
  const addsKey = (key: string): boolean =>
    changes.some((one) => one.kind === 'key' && one.path.includes(key));
  if (endangered.length > 0) return keysRisk(namesOf(endangered));
  if (addsKey('ipam')) return SUBNET_RISK;
  if (addsKey('ipv4_address')) return text('This fix assigns fixed addresses.');
  if (['services', 'deploy', 'scale'].some(addsKey)) return text('This fix starts more containers.');
  if (changes.some(({ kind }) => kind === 'copyFile')) return AS_ROOT;
  const cost = rule === 'master-address' && isSentinel(problem.member) ? WATCHES : fix;
  return risk ? text('{0} {1}', cost, risk) : cost;
}

/** Of a problem that {@link riskOf} has judged. */
export const hasSafeFix = (problem: Problem): boolean =>
  canBePatched(problem) && !problem.isUncertain && !problem.risk;
