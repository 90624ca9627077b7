import { someNames } from '../../../core/model/node-names';
import type { FailoverCondition, Finding } from '../../../core/model/rules/rule';
import type { RuleId } from '../../../core/model/rules/rule-id';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { dataNodes, nodeAt, observedRole } from '../../../core/model/topology';
import { mastersWithoutSurvivor } from '../replication/master-loss';
import { demandingReplicas, possibleLinks } from './failover-readiness';

// What the failover conditions of Sentinel and of Cluster share.

export type Doubt = Pick<FailoverCondition, 'outcome' | 'reason'> | undefined;

export interface Definition extends Pick<FailoverCondition, 'id' | 'what'> {
  /** Each warning or error of these rules violates it. */
  readonly rules: readonly RuleId[];
  readonly concerns?: (finding: Finding, snapshot: TopologySnapshot) => boolean;
  /** Whether a failover may work although it is violated, by these findings or by none. Never, if omitted. */
  readonly isSurvivable?: (against: readonly Finding[], snapshot: TopologySnapshot) => boolean;
  /** Undefined if the snapshot confirms it. */
  readonly doubt: (snapshot: TopologySnapshot) => Doubt;
}

type Named = readonly { readonly name: string }[];

const doubtAbout =
  (outcome: 'violated' | 'notChecked') =>
  (nodes: Named, reason: (names: string) => Text): Doubt =>
    nodes.length > 0 ? { outcome, reason: reason(someNames([...new Set(nodes)])) } : undefined;

export const violatedOn = doubtAbout('violated');

export const unknownOn = doubtAbout('notChecked');

export const notChecked = (reason: Text): NonNullable<Doubt> => ({ outcome: 'notChecked', reason });

/** @param lacksReply whether we have no reply of a node to that command */
export const unavailableOn = (
  nodes: readonly NodeSnapshot[],
  command: string,
  lacksReply: (node: NodeSnapshot) => boolean,
): Doubt =>
  unknownOn(nodes.filter(lacksReply), (names) => text('{0} is not available on {1}', command, names));

/** Whether a node is known to be stopped or paused, so that it takes no part in a failover. */
export const isHalted = ({ container }: NodeSnapshot): boolean =>
  container !== undefined &&
  !container.machineIsAway &&
  container.state !== 'running' &&
  container.state !== 'restarting';

export const withoutHalted = (nodes: readonly NodeSnapshot[]): NodeSnapshot[] =>
  nodes.filter((node) => !isHalted(node));

/**
 * Whether an address that other nodes report is that of a halted node. A stopped container may have lost its address, but
 * is the only explanation for an unknown one if all other nodes answer.
 * @param kind the nodes that it may belong to
 */
export function isHaltedAt(
  snapshot: TopologySnapshot,
  kind: readonly NodeSnapshot[],
  ip: string,
  port: number,
): boolean {
  const node = nodeAt(snapshot, ip, port);
  return node ? isHalted(node) : kind.some(isHalted) && withoutHalted(kind).every(observedRole);
}

/** The failover is due, and only its course will show whether it works. */
export const MASTER_HALTED: Doubt = {
  outcome: 'violated',
  reason: text('the master is not running, and has not been replaced yet'),
};

/** The nodes whose state is unknown. */
export const unanswered = (nodes: readonly NodeSnapshot[]): Doubt =>
  unknownOn(
    withoutHalted(nodes).filter((node) => !observedRole(node) && node.answer.kind !== 'notAsked'),
    (names) => text('no answer from {0}', names),
  ) ??
  unknownOn(
    withoutHalted(nodes).filter((node) => !observedRole(node)),
    (names) => text('{0} could not be queried', names),
  );

export const inOneContainer = (snapshot: TopologySnapshot): Doubt =>
  violatedOn(mastersWithoutSurvivor(snapshot), (names) =>
    text('the replicas of {0} run in their master’s container, so they stop when it stops', names),
  );

const withoutConfig = (snapshot: TopologySnapshot): Doubt =>
  unanswered(dataNodes(snapshot)) ??
  unavailableOn(withoutHalted(dataNodes(snapshot)), 'CONFIG GET', ({ evidence }) => !evidence?.config);

export const logins: Definition = {
  id: 'logins',
  what: text('The other nodes can log in to a new master'),
  rules: ['failover-login', 'link-without-password', 'link-wrong-password'],
  doubt: (snapshot) =>
    withoutConfig(snapshot) ??
    unavailableOn(
      possibleLinks(snapshot).map(({ master }) => master),
      'ACL',
      ({ evidence }) => !evidence?.deniedCommands,
    ),
};

export const writes: Definition = {
  id: 'writes',
  what: text('A new master has enough replicas to accept writes'),
  rules: ['failover-writes'],
  doubt: (snapshot) =>
    violatedOn(demandingReplicas(snapshot, withoutHalted), (names) =>
      text('“{0}” is set on {1}', 'min-replicas-to-write', names),
    ) ?? withoutConfig(snapshot),
};
