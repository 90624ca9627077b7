import {
  hasAllKeysOf,
  hasAllWritesOf,
  overwriteBackupRemarks,
  shareReplicationHistory,
} from '../../core/model/copies/compare-replies';
import { hasLostMostKeys } from '../../core/model/copies/proofs';
import { formatCount } from '../../core/model/format';
import type { Repair } from '../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import {
  dataNodes,
  keyCountOf,
  masterChosenBySentinels,
  observedRole,
  rootMaster,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import {
  type ManualAdvice,
  manualPromotionSteps,
  manualStartOrUnpauseSteps,
  toManualSteps,
} from './manual-steps';
import {
  type ManualStep,
  type RepairPlan,
  type RepairRefusal,
  reachableMasterRef,
  refuseRepair,
} from './repair-plan';
import type { RepairStep } from './repair-step';

/** A node, and the master whose data it will copy. */
interface ReplicaMasterPair {
  readonly node: NodeSnapshot;
  readonly master: NodeSnapshot;
}

/**
 * A node that connects to a master discards whatever that master lacks. If the master has come back empty, a broken link
 * is all that protects the last copy.
 * @returns a refusal if a second master has writes of its own, unless the sentinels have chosen the other one, or if a
 *   replica would be left with nothing. Otherwise the plan, which checks this again before each step, and names the
 *   nodes that will lose keys
 */
export function guardPlanAgainstDataLoss(
  plan: RepairPlan,
  snapshot: TopologySnapshot,
): RepairPlan | RepairRefusal {
  const linksAtRisk = (steps: readonly RepairStep[], currentSnapshot: TopologySnapshot) =>
    linksMadeBy(plan.repair, steps, currentSnapshot).filter(mayHaveKeysMasterLacks);
  const links = linksAtRisk(plan.steps, snapshot);
  const isReplacedMaster = (link: ReplicaMasterPair, currentSnapshot: TopologySnapshot): boolean =>
    plan.repair.kind === 'repoint' && isMasterReplacedBySentinels(link, currentSnapshot);
  const replacedMasterLinks = links.filter((link) => isReplacedMaster(link, snapshot));
  const refusal = refuseIfLinksLoseData(links.filter((link) => !replacedMasterLinks.includes(link)));
  if (refusal && isReadOnly(snapshot)) {
    const keepDataAdvice = adviseKeepingData(links, snapshot);
    if (keepDataAdvice) return { ...refusal, ...keepDataAdvice };
  }
  if (refusal) return { ...refusal, manualSteps: refusal.manualSteps ?? manualStepsWithBackups(plan, links) };
  const unforeseenRisks = (step: RepairStep, currentSnapshot: TopologySnapshot): ReplicaMasterPair[] =>
    linksAtRisk([step], currentSnapshot).filter(
      (link) =>
        !(
          replacedMasterLinks.some(({ node }) => node.id === link.node.id) &&
          isReplacedMaster(link, currentSnapshot)
        ),
    );
  const linksLosingKeys = links.filter(({ node, master }) => keyCountOf(node) > keyCountOf(master));
  const losses = replacedMasterLinks.map(({ node, master }) =>
    text(
      '{0} is still a master, although the sentinels have chosen {1}. Any writes that only {0} has are discarded.',
      node.name,
      master.name,
    ),
  );
  const overwrites = [
    ...(plan.overwrites ?? []),
    ...[...links, ...linksMadeBy(plan.repair, plan.steps, snapshot).filter(needsComparison)].map((link) => ({
      node: link.node.id,
      sourceNodeId: link.master.id,
      needsConsent: replacedMasterLinks.includes(link),
    })),
  ];
  const names = snapshot.nodes
    .filter(({ id }) => overwrites.some(({ node }) => node === id))
    .map(({ name }) => name);
  return {
    ...plan,
    overwrites,
    steps: plan.steps.map((step) => ({
      ...step,
      whyMustNotRun: (currentSnapshot) =>
        step.whyMustNotRun?.(currentSnapshot) ??
        refuseIfLinksLoseData(unforeseenRisks(step, currentSnapshot))?.why,
    })),
    sideEffects: [
      ...plan.sideEffects,
      ...losses,
      ...linksLosingKeys.map(describeLoss),
      ...overwriteBackupRemarks(names),
    ],
    replicasLosingKeys: [...new Set([...linksLosingKeys, ...replacedMasterLinks])].map(({ node }) => node.id),
    ...(losses.length > 0 && { lossesNeedingConsent: losses }),
  };
}

/**
 * A master that the sentinels would make a replica themselves, if they could find it. On a read-only source, nobody could compare
 * and back up its data first.
 */
const isMasterReplacedBySentinels = (
  { node, master }: ReplicaMasterPair,
  snapshot: TopologySnapshot,
): boolean =>
  !isReadOnly(snapshot) &&
  observedRole(node) === 'master' &&
  keyCountOf(master) > 0 &&
  masterChosenBySentinels(snapshot)?.id === master.id;

/**
 * Advice is pasted, so it must not be the way that discards the last copy. A master that has come back empty follows
 * the replica with the most data instead.
 */
function adviseKeepingData(
  links: readonly ReplicaMasterPair[],
  snapshot: TopologySnapshot,
): ManualAdvice | undefined {
  const emptyMaster = links.find(
    ({ node, master }) =>
      observedRole(node) === 'replica' && master.pollResult.kind === 'data' && keyCountOf(master) === 0,
  )?.master;
  if (!emptyMaster) return undefined;
  const respondingNodes = dataNodes(snapshot).filter(({ pollResult }) => pollResult.kind === 'data');
  const newMaster = respondingNodes.find((node) =>
    respondingNodes.every((other) => other === node || hasAllKeysOf(node, other)),
  );
  if (!newMaster)
    return {
      next: text('Compare their data, decide which one should be master, and make the others its replicas.'),
    };
  const next = text(
    'To keep the data, make {0} the master, and the other nodes its replicas.',
    newMaster.name,
  );
  const newMasterRef = reachableMasterRef(snapshot, newMaster);
  // Sentinels would undo a change of roles that goes behind their backs.
  if (snapshot.shape !== 'replication' || snapshot.mayHaveSentinels || newMasterRef.ip === '')
    return { next };
  const otherNodes = respondingNodes.filter((node) => node !== newMaster);
  return { next, manualSteps: manualPromotionSteps(newMasterRef, otherNodes) };
}

/** The plan's own commands, after a copy of all that they discard. */
function manualStepsWithBackups(
  { steps }: RepairPlan,
  links: readonly ReplicaMasterPair[],
): ManualStep[] | undefined {
  const master = links[0]?.master;
  const areAllResponding = links.every(
    (link) => link.node.pollResult.kind === 'data' && link.master.pollResult.kind === 'data',
  );
  const commands = master && areAllResponding ? toManualSteps(steps, master) : undefined;
  return (
    commands && [...links.map(({ node }): ManualStep => ({ kind: 'saveCopy', node: node.id })), ...commands]
  );
}

/** Why a node must not be made a replica of a master now; undefined if it would lose nothing of its own. */
export function whyFollowingLosesData(
  nodeId: string,
  masterId: string,
  { nodes }: TopologySnapshot,
): Text | undefined {
  const [node, master] = [nodeId, masterId].map((id) => nodes.find((n) => n.id === id));
  if (!node || !master) return text('Node {0} no longer exists.', node ? masterId : nodeId);
  return refuseIfLinksLoseData([{ node, master }].filter(mayHaveKeysMasterLacks))?.why;
}

const describeLoss = ({ node, master }: ReplicaMasterPair): Text =>
  text(
    '{0} discards its data (keys: {1}) and copies that of {2} (keys: {3})',
    node.name,
    formatCount(keyCountOf(node)),
    master.name,
    formatCount(keyCountOf(master)),
  );

function refuseIfLinksLoseData(links: readonly ReplicaMasterPair[]): RepairRefusal | undefined {
  for (const { node, master } of links) {
    const unresponsiveNode = [node, master].find(({ pollResult }) => pollResult.kind !== 'data');
    if (unresponsiveNode)
      return refuseRepair(
        text('{0} is not responding', unresponsiveNode.name),
        undefined,
        manualStartOrUnpauseSteps([unresponsiveNode]),
      );
    if (observedRole(node) === 'master')
      return refuseRepair(
        text('{0} is itself a master and has keys that {1} may not have', node.name, master.name),
        text(
          'Check whether {0} is meant to be a replica of {1}. If so, stop the programs that write to {0}, and then make it a replica. That deletes the keys on {0}.',
          node.name,
          master.name,
        ),
      );
    if (keyCountOf(master) === 0)
      return refuseRepair(
        text('{0} would lose all its data by replicating {1}, which has no keys', node.name, master.name),
        text(
          'To keep the data, stop {1} and use {2} to promote {0}. To discard the data, reconnect the two nodes.',
          node.name,
          master.name,
          userActionTitle('failover'),
        ),
      );
  }
  return undefined;
}

/** The replication links that these steps of a repair create or restore. */
function linksMadeBy(
  repair: Repair,
  steps: readonly RepairStep[],
  snapshot: TopologySnapshot,
): ReplicaMasterPair[] {
  const linksTo = (masterId: string, isLinked: (node: NodeSnapshot) => boolean): ReplicaMasterPair[] => {
    const master = snapshot.nodes.find(({ id }) => id === masterId);
    return master ? snapshot.nodes.filter(isLinked).map((node) => ({ node, master })) : [];
  };
  switch (repair.kind) {
    case 'repoint':
      return linksTo(repair.master, ({ id }) => steps.some(({ node }) => node.id === id));
    case 'announcePublishedPorts':
    case 'stopAnnouncingMaster':
      return linksTo(
        repair.master,
        ({ id, pollResult }) => id !== repair.master && pollResult.kind === 'data',
      );
    case 'setMasterPassword':
    case 'setConfig':
    case 'fixAddress':
    case 'joinNetwork':
    case 'reintroduceNodes':
    case 'correctAnnouncement':
      return snapshot.nodes.flatMap((node) => {
        const master = rootMaster(node, snapshot);
        if (!master || master === node) return [];
        return repair.nodes.includes(node.id) || repair.nodes.includes(master.id) ? [{ node, master }] : [];
      });
    default:
      return [];
  }
}

const mayHaveKeysMasterLacks = ({ node, master }: ReplicaMasterPair): boolean => !hasAllKeysOf(master, node);

/** Whether the data of a node that should lose no key still has to be compared. */
function needsComparison({ node, master }: ReplicaMasterPair): boolean {
  if (hasAllWritesOf(master, node))
    return observedRole(node) === 'master' && hasLostMostKeys(keyCountOf(master), keyCountOf(node));
  if (keyCountOf(node) > 0) return false;
  // It may lose its functions or indexes, or get back keys that were deleted there.
  const mayHaveMore = node.pollResult.kind === 'data' && node.pollResult.server.mayHaveNonKeyData === true;
  return mayHaveMore || (keyCountOf(master) > 0 && shareReplicationHistory(node, master));
}
