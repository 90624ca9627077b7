import {
  backupNotice,
  hasAllKeysOf,
  hasAllWritesOf,
  shareHistory,
} from '../../../core/model/copies/compare-replies';
import { hasLostMostKeys } from '../../../core/model/copies/proofs';
import { formatCount } from '../../../core/model/format';
import type { Repair } from '../../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { isReadOnly } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { dataNodes, keysOf, observedRole, rootMaster, sentinelsMaster } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import { type Advice, manualSteps, promotionSteps, wakeSteps } from './by-hand';
import { type ManualStep, masterPlace, type NoRepair, noRepair, type RepairPlan } from './repair-plan';
import type { RepairStep } from './repair-step';

/** A node, and the master whose data it will copy. */
interface Link {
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
export function protectData(plan: RepairPlan, snapshot: TopologySnapshot): RepairPlan | NoRepair {
  const atRisk = (steps: readonly RepairStep[], now: TopologySnapshot) =>
    linksMadeBy(plan.repair, steps, now).filter(mayHaveOwnKeys);
  const links = atRisk(plan.steps, snapshot);
  const isDeposed = (link: Link, now: TopologySnapshot): boolean =>
    plan.repair.kind === 'repoint' && isDeposedMaster(link, now);
  const deposed = links.filter((link) => isDeposed(link, snapshot));
  const refusal = refusalOf(links.filter((link) => !deposed.includes(link)));
  if (refusal && isReadOnly(snapshot)) {
    const kept = keepData(links, snapshot);
    if (kept) return { ...refusal, ...kept };
  }
  if (refusal) return { ...refusal, byHand: refusal.byHand ?? discardingSteps(plan, links) };
  const unforeseen = (step: RepairStep, now: TopologySnapshot): Link[] =>
    atRisk([step], now).filter(
      (link) => !(deposed.some(({ node }) => node.id === link.node.id) && isDeposed(link, now)),
    );
  const losing = links.filter(({ node, master }) => keysOf(node) > keysOf(master));
  const losses = deposed.map(({ node, master }) =>
    text(
      '{0} is still a master, although the sentinels have chosen {1}. Any writes that only {0} has are discarded.',
      node.name,
      master.name,
    ),
  );
  const overwrites = [
    ...(plan.overwrites ?? []),
    ...[...links, ...linksMadeBy(plan.repair, plan.steps, snapshot).filter(isInDoubt)].map((link) => ({
      node: link.node.id,
      by: link.master.id,
      needsConsent: deposed.includes(link),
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
      unless: (now) => step.unless?.(now) ?? refusalOf(unforeseen(step, now))?.why,
    })),
    givesUp: [...plan.givesUp, ...losses, ...losing.map(lossOf), ...backupNotice(names)],
    discards: [...new Set([...losing, ...deposed])].map(({ node }) => node.id),
    ...(losses.length > 0 && { losses }),
  };
}

/**
 * A master that the sentinels would make a replica themselves, if they could find it. On a read-only source, nobody could compare
 * and back up its data first.
 */
const isDeposedMaster = ({ node, master }: Link, snapshot: TopologySnapshot): boolean =>
  !isReadOnly(snapshot) &&
  observedRole(node) === 'master' &&
  keysOf(master) > 0 &&
  sentinelsMaster(snapshot)?.id === master.id;

/**
 * Advice is pasted, so it must not be the way that discards the last copy. A master that has come back empty follows
 * the replica with the most data instead.
 */
function keepData(links: readonly Link[], snapshot: TopologySnapshot): Advice | undefined {
  const empty = links.find(
    ({ node, master }) =>
      observedRole(node) === 'replica' && master.answer.kind === 'data' && keysOf(master) === 0,
  )?.master;
  if (!empty) return undefined;
  const data = dataNodes(snapshot).filter(({ answer }) => answer.kind === 'data');
  const heir = data.find((node) => data.every((other) => other === node || hasAllKeysOf(node, other)));
  if (!heir)
    return {
      next: text('Compare their data, decide which one should be master, and make the others its replicas.'),
    };
  const next = text('To keep the data, make {0} the master, and the other nodes its replicas.', heir.name);
  const at = masterPlace(snapshot, heir);
  // Sentinels would undo a change of roles that goes behind their backs.
  if (snapshot.shape !== 'replication' || snapshot.maybeSentinels || at.ip === '') return { next };
  const others = data.filter((node) => node !== heir);
  return { next, byHand: promotionSteps(at, others) };
}

/** The plan's own commands, after a copy of all that they discard. */
function discardingSteps({ steps }: RepairPlan, links: readonly Link[]): ManualStep[] | undefined {
  const master = links[0]?.master;
  const areAsked = links.every(
    (link) => link.node.answer.kind === 'data' && link.master.answer.kind === 'data',
  );
  const commands = master && areAsked ? manualSteps(steps, master) : undefined;
  return (
    commands && [...links.map(({ node }): ManualStep => ({ kind: 'saveCopy', node: node.id })), ...commands]
  );
}

/** Why a node must not be made a replica of a master now; undefined if it would lose nothing of its own. */
export function lossByFollowing(
  nodeId: string,
  masterId: string,
  { nodes }: TopologySnapshot,
): Text | undefined {
  const [node, master] = [nodeId, masterId].map((id) => nodes.find((n) => n.id === id));
  if (!node || !master) return text('Node {0} no longer exists.', node ? masterId : nodeId);
  return refusalOf([{ node, master }].filter(mayHaveOwnKeys))?.why;
}

const lossOf = ({ node, master }: Link): Text =>
  text(
    '{0} discards its data (keys: {1}) and copies that of {2} (keys: {3})',
    node.name,
    formatCount(keysOf(node)),
    master.name,
    formatCount(keysOf(master)),
  );

function refusalOf(links: readonly Link[]): NoRepair | undefined {
  for (const { node, master } of links) {
    const silent = [node, master].find(({ answer }) => answer.kind !== 'data');
    if (silent) return noRepair(text('{0} is not responding', silent.name), undefined, wakeSteps([silent]));
    if (observedRole(node) === 'master')
      return noRepair(
        text('{0} is itself a master and has keys that {1} may not have', node.name, master.name),
        text(
          'Check whether {0} is meant to be a replica of {1}. If so, stop the programs that write to {0}, and then make it a replica. That deletes the keys on {0}.',
          node.name,
          master.name,
        ),
      );
    if (keysOf(master) === 0)
      return noRepair(
        text('{0} would lose all its data by replicating {1}, which has no keys', node.name, master.name),
        text(
          'To keep the data, stop {1} and use {2} to promote {0}. To discard the data, reconnect the two nodes.',
          node.name,
          master.name,
          userAction('failover'),
        ),
      );
  }
  return undefined;
}

/** The replication links that these steps of a repair create or restore. */
function linksMadeBy(repair: Repair, steps: readonly RepairStep[], snapshot: TopologySnapshot): Link[] {
  const linksTo = (masterId: string, isLinked: (node: NodeSnapshot) => boolean): Link[] => {
    const master = snapshot.nodes.find(({ id }) => id === masterId);
    return master ? snapshot.nodes.filter(isLinked).map((node) => ({ node, master })) : [];
  };
  switch (repair.kind) {
    case 'repoint':
      return linksTo(repair.master, ({ id }) => steps.some(({ node }) => node.id === id));
    case 'announcePublishedPorts':
    case 'stopAnnouncingMaster':
      return linksTo(repair.master, ({ id, answer }) => id !== repair.master && answer.kind === 'data');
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

const mayHaveOwnKeys = ({ node, master }: Link): boolean => !hasAllKeysOf(master, node);

/** Whether a node that should lose no key needs a closer look all the same. */
function isInDoubt({ node, master }: Link): boolean {
  if (hasAllWritesOf(master, node))
    return observedRole(node) === 'master' && hasLostMostKeys(keysOf(master), keysOf(node));
  if (keysOf(node) > 0) return false;
  // It may lose its functions or indexes, or get back keys that were deleted there.
  const mayHaveMore = node.answer.kind === 'data' && node.answer.server.mayHaveMoreThanKeys === true;
  return mayHaveMore || (keysOf(master) > 0 && shareHistory(node, master));
}
