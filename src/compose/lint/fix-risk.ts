/**
 * Which fixes are safe, and the side effects of the others. Saving a file may apply a safe fix unseen, so every fix is
 * only offered, unless it is among the few for which we can say why nothing else can change. Never among them is an
 * edit that:
 * - lets more peers reach a server that has no password;
 * - makes a server replicate, or changes whom it follows. Letting a master or a sentinel start does that too;
 * - changes where data is kept, or the program or user with which a container starts.
 */

import { type Text, text } from '../../core/model/text';
import type { ComposeTopologyGroup } from '../checks/check-context';
import { clusterReplicasOption, isClusterCreateInScript, isClusterCreator } from '../checks/create-command';
import { isClusterEnabledMember } from '../checks/groups';
import { canBePatched } from '../fix-problems';
import type { ComposeProblem } from '../problem';
import { LINT_RULE_INFO, type LintRule, RUN_AS_ROOT_RISK, SENTINEL_FAILOVER_RISK } from '../rules';
import { nextContainerKeepsFile, serverDataFolder } from '../saved-data';
import { mayReplicate } from '../servers-to-back-up';
import {
  type ComposeMember,
  effectiveSettingText,
  isSentinelMember,
  isServerMember,
  joinServiceNames,
} from '../setup';

/** The rules whose fix may turn a server that has run as a master into a replica, or give it other files. */
const ROLE_CHANGING_RULES: readonly LintRule[] = [
  'missing-replicaof',
  'missing-file',
  'unused-config',
  'line-break',
  'invisible-character',
];

export const keyLossRisk = (names: string): Text =>
  text('With this fix, {0} would lose any saved keys that the master does not have.', names);

export const SUBNET_RISK = text(
  'This fix adds a subnet. It needs “docker compose down”, and only one copy of the project can then run at a time.',
);

function mayHaveUnreplicatedKeys(member: ComposeMember): boolean {
  if (isServerMember(member))
    return (
      nextContainerKeepsFile(member, serverDataFolder(member)) ||
      effectiveSettingText(member, 'replica-read-only')?.toLowerCase() === 'no'
    );
  return member.service.mounts.some(
    ({ kind, target, isReadOnly }) => kind !== 'fresh' && !isReadOnly && !/\.(?:conf|sh)$/.test(target),
  );
}

/**
 * The servers that may lose keys of their own once a problem is gone. Whatever lets a master start, or a replica reach it,
 * leads to a full synchronization.
 */
export function membersLosingKeysByFix(
  { rule, member, isUncertain }: ComposeProblem,
  groups: readonly ComposeTopologyGroup[],
): ComposeMember[] {
  const memberGroups = groups.filter(({ members }) => members.includes(member));
  const isClustered = isServerMember(member) && isClusterEnabledMember(member);
  const isAlreadyLinked = isUncertain && ['hostname-lookup', 'unstable-address', 'masterauth'].includes(rule);
  if (memberGroups.length === 0 || isSentinelMember(member) || isClustered || isAlreadyLinked) return [];
  const relatedMembers = groups.flatMap((group) =>
    group.members.filter(
      (one) => memberGroups.includes(group) || !isServerMember(one) || !isServerMember(member),
    ),
  );
  const mayGetNewRole =
    ROLE_CHANGING_RULES.includes(rule) && (rule === 'missing-replicaof' || mayHaveUnreplicatedKeys(member));
  return [
    ...(mayGetNewRole ? [member] : []),
    ...relatedMembers.filter((one) => mayReplicate(one) && mayHaveUnreplicatedKeys(one)),
  ];
}

/**
 * Whether a fix lets a `redis-cli --cluster create` without replicas succeed. That command refuses nodes that have keys
 * or a cluster, and only gives the others slots. In a script, a login or a success would also reach the commands around
 * it.
 */
const isClusterCreateWithoutReplicas = ({ member }: ComposeProblem): boolean =>
  isClusterCreator(member) &&
  !isClusterCreateInScript(member) &&
  clusterReplicasOption(member.start.launch) === 0;

/** Describes in a line the possible side effects of a problem's fix. Undefined if the fix is safe. */
export function riskOfFix(
  problem: ComposeProblem,
  groups: readonly ComposeTopologyGroup[],
): Text | undefined {
  const { rule, changes, isUncertain, fixRisk: risk } = problem;
  const { fix, safeFor } = LINT_RULE_INFO[rule];
  if (fix === 'none') throw new Error(`the rule ${rule} has a fix, but its record names no cost`);
  if (safeFor && !isUncertain && isClusterCreateWithoutReplicas(problem)) return undefined;
  const membersLosingKeys = membersLosingKeysByFix(problem, groups);
  const addsKey = (key: string): boolean =>
    changes.some((one) => one.kind === 'key' && one.path.includes(key));
  if (membersLosingKeys.length > 0) return keyLossRisk(joinServiceNames(membersLosingKeys));
  if (addsKey('ipam')) return SUBNET_RISK;
  if (addsKey('ipv4_address')) return text('This fix assigns fixed addresses.');
  if (['services', 'deploy', 'scale'].some(addsKey)) return text('This fix starts more containers.');
  if (changes.some(({ kind }) => kind === 'copyFile')) return RUN_AS_ROOT_RISK;
  const sideEffect =
    rule === 'master-address' && isSentinelMember(problem.member) ? SENTINEL_FAILOVER_RISK : fix;
  return risk ? text('{0} {1}', sideEffect, risk) : sideEffect;
}

/** The problem must have been judged by {@link riskOfFix}. */
export const hasSafeFix = (problem: ComposeProblem): boolean =>
  canBePatched(problem) && !problem.isUncertain && !problem.fixRisk;
