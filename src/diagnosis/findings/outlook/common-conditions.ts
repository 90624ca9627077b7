import { joinFirstThreeNames } from '../../../core/model/node-names';
import type { FailoverCondition } from '../../../core/model/rules/examination';
import type { Finding } from '../../../core/model/rules/rule';
import type { RuleId } from '../../../core/model/rules/rule-id';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { dataNodes, findNodeAt, observedRole } from '../../../core/model/topology';
import { possibleReplicationLinks } from '../possible-links';
import { mastersWithoutSurvivingReplica } from '../replication/master-loss';
import { replicasThatWouldRejectWrites } from './failover-readiness';

// The parts that the failover conditions of Sentinel and of Cluster share.

export type UnconfirmedOutcome = Pick<FailoverCondition, 'outcome' | 'reason'> | undefined;

export interface FailoverConditionDefinition extends Pick<FailoverCondition, 'id' | 'description'> {
  /** Each warning or error of these rules violates the condition. */
  readonly violatingRuleIds: readonly RuleId[];
  readonly isRelevant?: (finding: Finding, snapshot: TopologySnapshot) => boolean;
  /**
   * Whether a failover may work although the condition is violated, by these findings or without any. Never, if
   * omitted.
   */
  readonly canFailOverAnyway?: (violations: readonly Finding[], snapshot: TopologySnapshot) => boolean;
  /** Returns undefined if the snapshot confirms the condition. */
  readonly check: (snapshot: TopologySnapshot) => UnconfirmedOutcome;
}

type NamedItems = readonly { readonly name: string }[];

const createOutcomeFactory =
  (outcome: 'violated' | 'notChecked') =>
  (nodes: NamedItems, reason: (names: string) => Text): UnconfirmedOutcome =>
    nodes.length > 0 ? { outcome, reason: reason(joinFirstThreeNames([...new Set(nodes)])) } : undefined;

export const violatedOutcomeIfAny = createOutcomeFactory('violated');

export const notCheckedOutcomeIfAny = createOutcomeFactory('notChecked');

export const notCheckedOutcome = (reason: Text): NonNullable<UnconfirmedOutcome> => ({
  outcome: 'notChecked',
  reason,
});

/** @param lacksReply whether we have no reply of a node to that command */
export const notCheckedIfCommandUnavailable = (
  nodes: readonly NodeSnapshot[],
  command: string,
  lacksReply: (node: NodeSnapshot) => boolean,
): UnconfirmedOutcome =>
  notCheckedOutcomeIfAny(nodes.filter(lacksReply), (names) =>
    text('{0} is not available on {1}', command, names),
  );

/** Whether a node is known to be stopped or paused, so that it takes no part in a failover. */
export const isStoppedOrPaused = ({ container }: NodeSnapshot): boolean =>
  container !== undefined &&
  !container.isMachineUnreachable &&
  container.state !== 'running' &&
  container.state !== 'restarting';

export const withoutStoppedOrPaused = (nodes: readonly NodeSnapshot[]): NodeSnapshot[] =>
  nodes.filter((node) => !isStoppedOrPaused(node));

/**
 * Whether an address that other nodes report is that of a stopped or paused node. A stopped container may have lost its
 * address, but is the only explanation for an unknown one if all other nodes answer.
 * @param candidates the nodes that the address may belong to
 */
export function isStoppedOrPausedAt(
  snapshot: TopologySnapshot,
  candidates: readonly NodeSnapshot[],
  ip: string,
  port: number,
): boolean {
  const node = findNodeAt(snapshot, ip, port);
  return node
    ? isStoppedOrPaused(node)
    : candidates.some(isStoppedOrPaused) && withoutStoppedOrPaused(candidates).every(observedRole);
}

/** The failover is due, and only its course will show whether it works. */
export const MASTER_DOWN_OUTCOME: UnconfirmedOutcome = {
  outcome: 'violated',
  reason: text('the master is down, and has not been replaced yet'),
};

/** Returns “not checked” if the state of any node is unknown. */
export const checkAllResponded = (nodes: readonly NodeSnapshot[]): UnconfirmedOutcome =>
  notCheckedOutcomeIfAny(
    withoutStoppedOrPaused(nodes).filter(
      (node) => !observedRole(node) && node.pollResult.kind !== 'notAsked',
    ),
    (names) => text('no answer from {0}', names),
  ) ??
  notCheckedOutcomeIfAny(
    withoutStoppedOrPaused(nodes).filter((node) => !observedRole(node)),
    (names) => text('{0} could not be queried', names),
  );

export const checkSeparateContainers = (snapshot: TopologySnapshot): UnconfirmedOutcome =>
  violatedOutcomeIfAny(mastersWithoutSurvivingReplica(snapshot), (names) =>
    text('the replicas of {0} run in their master’s container, so they stop when it stops', names),
  );

const checkConfigAvailable = (snapshot: TopologySnapshot): UnconfirmedOutcome =>
  checkAllResponded(dataNodes(snapshot)) ??
  notCheckedIfCommandUnavailable(
    withoutStoppedOrPaused(dataNodes(snapshot)),
    'CONFIG GET',
    ({ evidence }) => !evidence?.config,
  );

export const newMasterLoginCondition: FailoverConditionDefinition = {
  id: 'logins',
  description: text('The other nodes can log in to a new master'),
  violatingRuleIds: ['failover-login', 'link-without-password', 'link-wrong-password'],
  check: (snapshot) =>
    checkConfigAvailable(snapshot) ??
    notCheckedIfCommandUnavailable(
      possibleReplicationLinks(snapshot).map(({ master }) => master),
      'ACL',
      ({ evidence }) => !evidence?.deniedCommands,
    ),
};

export const newMasterWritesCondition: FailoverConditionDefinition = {
  id: 'writes',
  description: text('A new master has enough replicas to accept writes'),
  violatingRuleIds: ['failover-writes'],
  check: (snapshot) =>
    violatedOutcomeIfAny(replicasThatWouldRejectWrites(snapshot, withoutStoppedOrPaused), (names) =>
      text('“{0}” is set on {1}', 'min-replicas-to-write', names),
    ) ?? checkConfigAvailable(snapshot),
};
