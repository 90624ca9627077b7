import { plainNextStart } from '../../compose/projects/plain-next-start';
import { ownSlots } from '../../core/model/cluster-facts';
import { type Split, splitOf } from '../../core/model/health/sides';
import { topologyHealth } from '../../core/model/health/topology-health';
import { CLIENT_PLACES, type ClientAccess, type Verdict } from '../../core/model/observed/client-access';
import { repairText } from '../../core/model/rules/repair-text';
import { type FailoverCondition, type Finding, type Gap, idsOf } from '../../core/model/rules/rule';
import type { Health, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, type Translate } from '../../core/model/text';
import { hostOf, lagBytes, masterOf, observedRole } from '../../core/model/topology';
import { accessStatement } from '../../diagnosis/client-access/client-access';
import { findingKind, findingName } from '../../diagnosis/repair/plans/finding-name';
import type { RepairResult } from '../../diagnosis/repair/repair';
import type { FailoverOutcome } from '../../topologies/failover/failover-plan';
import type { Resharded } from '../../topologies/slots/migration';

// What other programs get, through the extension's API and the command line's JSON: stable when our own types change.

export function plainTopology(
  topology: TopologySnapshot,
  engine: string,
  { level, sentence }: Health = topologyHealth(topology),
  translate?: Translate,
) {
  const split = splitOf(topology);
  return {
    id: topology.id,
    name: topology.name,
    engine,
    shape: topology.shape,
    ...plainOrigin(topology),
    health: { level, sentence: render(sentence, translate) },
    nodes: topology.nodes.map((node) => plainNode(node, topology)),
    ...(split && { partition: plainPartition(split) }),
  };
}

function plainPartition(split: Split) {
  const smallerFirst = split.sides.toSorted((a, b) => a.nodes.length - b.nodes.length);
  const sides = smallerFirst.map(({ nodes, masters, down }) => ({
    nodeIds: idsOf(nodes),
    masterIds: idsOf(masters),
    downIds: idsOf(down),
  }));
  return { since: new Date(split.since).toISOString(), sides };
}

function plainNode(node: NodeSnapshot, topology: TopologySnapshot) {
  const { id, name, container, pod, port, answer } = node;
  return {
    id,
    name,
    role: observedRole(node),
    masterId: masterOf(node, topology)?.id,
    lagBytes: lagBytes(node, topology),
    slots: observedRole(node) === 'master' ? ownSlots(node) : [],
    unreachable: answer.kind === 'unreachable' ? answer.cause : undefined,
    ...(answer.kind === 'notAsked' && { notAsked: { reason: answer.reason, cause: answer.cause } }),
    // Programs may read this field of every node.
    container: container
      ? { id: container.id, name: container.name, image: container.image, state: container.state }
      : { id: '', name, image: '', state: 'absent' as const },
    ...(pod && {
      pod: {
        name: pod.name,
        namespace: pod.namespace,
        container: pod.container,
        status: pod.status,
        restarts: pod.restartCount,
      },
    }),
    address: { host: hostOf(node), port },
    publishedPort: container?.publishedPort,
  };
}

export const plainOrigin = ({ origin }: TopologySnapshot) => ({ managed: origin === 'created' });

export function plainFinding(
  { id, severity, what, why, remedy, evidence, nodes, causedBy, commands }: Finding,
  all: readonly NodeSnapshot[],
  translate?: Translate,
) {
  return {
    id,
    name: findingName({ id, nodes }),
    kind: findingKind({ id }),
    severity,
    what: render(what, translate),
    why: render(why, translate),
    remedy: render(remedy.kind === 'advice' ? remedy.text : repairText(remedy.repair, all), translate),
    evidence: evidence.map(({ node, words }) => ({ node, text: words })),
    nodeIds: nodes,
    causedBy,
    commands,
    repairable: remedy.kind === 'action',
  };
}

export const plainGaps = (gaps: readonly Gap[], translate?: Translate) =>
  gaps.map(({ input, reason, nodes, rules }) => ({
    input,
    reason: render(reason, translate),
    nodeIds: nodes,
    rules,
  }));

export const plainConditions = (conditions: readonly FailoverCondition[], translate?: Translate) =>
  conditions.map(({ id, what, outcome, reason, findings }) => ({
    id,
    what: render(what, translate),
    outcome,
    reason: reason && render(reason, translate),
    findingIds: findings,
  }));

const plainVerdict = ({ answer, reason, cure }: Verdict, translate: Translate | undefined) => ({
  answer,
  reason: reason && render(reason, translate),
  cure: cure && {
    ...cure,
    notes: rendered(cure.notes, translate),
    alternative: render(cure.alternative, translate),
  },
});

export function plainAccess(access: ClientAccess, translate?: Translate) {
  const { machine, host, remote } = access;
  // A yes for this machine has as its limit that others, to which the ports are published, are sent astray.
  const isLimited = host.answer === 'yes' && !host.reason && remote.answer === 'no' && !remote.isIntended;
  const limit = isLimited && { reason: accessStatement(access, 'remote'), cure: remote.cure };
  return {
    machine,
    ...plainVerdict({ ...host, ...limit }, translate),
    places: Object.fromEntries(
      CLIENT_PLACES.map((place) => [
        place,
        { ...plainVerdict(access[place], translate), tried: access[place].isTried },
      ]),
    ),
  };
}

const rendered = (texts: readonly Text[], translate: Translate | undefined): string[] =>
  texts.map((one) => render(one, translate));

export function plainFailover(
  { from, to, heldMs, lostBytes, remarks = [] }: FailoverOutcome,
  translate?: Translate,
) {
  return { from, to, pausedMs: heldMs, lostBytes, notes: rendered(remarks, translate) };
}

export function plainReshard(
  { outcome, slotsMoved, keysMoved, tookMs, remarks }: Resharded,
  translate?: Translate,
) {
  return { outcome, slotsMoved, keysMoved, tookMs, notes: rendered(remarks, translate) };
}

export function plainRepair(result: RepairResult, translate?: Translate) {
  return {
    resolved: result.resolved,
    summary: render(result.summary, translate),
    repaired: result.repaired.map(({ finding }) => render(finding.what, translate)),
    remaining: result.remaining.map((finding) => plainFinding(finding, result.examined.nodes, translate)),
    unchecked: rendered(result.unchecked, translate),
    edits: rendered([...(result.nextStart?.edits ?? []), ...result.edits], translate),
    notes: rendered(result.remarks, translate),
    changedFiles: result.changedFiles,
    ...(result.nextStart && { nextStart: plainNextStart(result.nextStart, translate) }),
  };
}
