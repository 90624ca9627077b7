import { isIpAddress } from '../../core/model/addresses/addresses';
import { CLUSTER_BUS_PORT_OFFSET, peersById } from '../../core/model/cluster-facts';
import type { PlannedOverwrite } from '../../core/model/copies/compare-replies';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly } from '../../core/model/sources';
import { text } from '../../core/model/text';
import { keyCountOf } from '../../core/model/topology';
import type { RedisCommand } from '../../topologies/nodes/commands';
import { settingValueOf } from '../links/link-ends';
import { type AddressedClusterMember, sortedClusterMembersIn } from './cluster';
import { manualStartOrUnpauseSteps } from './manual-steps';
import {
  createRepairPlan,
  type RepairOf,
  type RepairPlanResult,
  refuseForUnknownAddress,
  refuseRepair,
} from './repair-plan';
import type { CommandStep } from './repair-step';
import { type StepCondition, waitAfterLastStep } from './step-condition';

/** Tells cluster nodes each other's current addresses. */
export function planReintroduceNodes(
  repair: RepairOf<'reintroduceNodes'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const nodes = sortedClusterMembersIn(snapshot);
  const memberWithoutAddress = nodes.find((n) => n.ref.ip === '');
  const [member] = nodes.filter(({ ref, view }) => ref.ip !== '' && view.peers.length > 1);
  // Behind a port forward, a new node has no known address, but it can go to the others.
  const isNew = ({ node, view, ownEntry: self }: AddressedClusterMember): boolean =>
    view.peers.length === 1 && keyCountOf(node) === 0 && self.slots.length === 0;
  if (memberWithoutAddress && member && isNew(memberWithoutAddress))
    return createRepairPlan(
      repair,
      waitAfterLastStep([clusterMeetStep(memberWithoutAddress, [member])], ALL_LINKED_CONDITION),
    );
  if (memberWithoutAddress) return refuseForUnknownAddress(memberWithoutAddress.node.name);
  if (nodes.length === 0)
    return refuseRepair(
      text('No cluster node is responding'),
      undefined,
      manualStartOrUnpauseSteps(snapshot.nodes),
    );
  const meetings = isReadOnly(snapshot)
    ? meetMastersFirstSteps(nodes, repair.nodes)
    : clusterMeetSteps(nodes, repair.nodes);
  const steps = [...meetings, ...findStaleReplicationLinks(nodes).map(reconnectStep)];
  const notes = steps.flatMap(({ until }) => until?.repeatReason ?? []);
  return steps.length > 0
    ? {
        ...createRepairPlan(repair, steps, notes),
        routineSideEffects: notes,
        overwrites: overwritesOfContestedSlots(nodes),
      }
    : refuseRepair(text('All nodes know each other’s current addresses.'));
}

/** Redis' default. */
const DEFAULT_NODE_TIMEOUT_MS = 15_000;

/**
 * The first masters that meet agree that the others have failed, which holds for two node timeouts. A replica that
 * joined meanwhile would be elected, and commands that are pasted cannot react to that.
 */
function meetMastersFirstSteps(
  nodes: readonly AddressedClusterMember[],
  forcedIds: readonly string[],
): CommandStep[] {
  const masters = nodes.filter(({ ownEntry: self }) => self.slots.length > 0);
  const [initiator] = masters;
  const replicas = nodes.filter((one) => !masters.includes(one));
  if (!initiator || replicas.length === 0 || masters.every((a) => masters.every((b) => isLinked(a, b))))
    return clusterMeetSteps(nodes, forcedIds);
  const timeoutMs = Number(
    initiator.node.evidence?.settings?.['cluster-node-timeout'] ?? DEFAULT_NODE_TIMEOUT_MS,
  );
  const masterSteps = clusterMeetSteps(masters, forcedIds);
  return [
    ...masterSteps.map((step) =>
      step === masterSteps.at(-1) ? { ...step, delayAfterMs: 3 * timeoutMs } : step,
    ),
    ...waitAfterLastStep([clusterMeetStep(initiator, replicas)], ALL_LINKED_CONDITION),
  ];
}

export const claimSameSlot = (a: AddressedClusterMember, b: AddressedClusterMember): boolean =>
  a !== b &&
  a.ownEntry.slots.some(([first, last]) =>
    b.ownEntry.slots.some(([from, to]) => first <= to && from <= last),
  );

/**
 * When two masters that claim a slot meet, the one with the lower epoch deletes its keys. That epoch tells which data is
 * newer only if they have been in one cluster.
 */
export const overwritesOfContestedSlots = (nodes: readonly AddressedClusterMember[]): PlannedOverwrite[] =>
  nodes
    .filter(({ node }) => keyCountOf(node) > 0)
    .flatMap((loser) =>
      nodes
        .filter(
          (other) => other.ownEntry.configEpoch >= loser.ownEntry.configEpoch && claimSameSlot(loser, other),
        )
        .map(({ node, view }) => ({
          node: loser.node.id,
          sourceNodeId: node.id,
          needsConsent: !peersById(view).has(loser.ownEntry.id),
        })),
    );

/**
 * The node that most others can still reach meets the rest; gossip takes care of the others.
 * @param forcedIds ids of nodes to meet even if they seem to be connected
 */
export function clusterMeetSteps(
  nodes: readonly AddressedClusterMember[],
  forcedIds: readonly string[],
): CommandStep[] {
  const incomingLinkCount = (n: AddressedClusterMember) => nodes.filter((other) => isLinked(other, n)).length;
  const [initiator, ...others] = [...nodes].sort((a, b) => incomingLinkCount(b) - incomingLinkCount(a));
  if (!initiator) return [];
  const targets = others.filter(
    (n) => forcedIds.includes(n.node.id) || !isLinked(initiator, n) || !isLinked(n, initiator),
  );
  const [first] = others;
  // A node learns its own address, which it gives to clients, only by being met.
  const hasMoved = initiator.ownEntry.ip !== '' && !isCurrentAddress(initiator.ownEntry.ip, initiator);
  // Gossip does not restore an address that was dropped because another node answered there.
  const peersWithDroppedAddress = ({ view }: AddressedClusterMember) =>
    others.filter(({ ownEntry: self }) => peersById(view).get(self.id)?.flags.includes('noaddr'));
  const steps = [
    ...(first && hasMoved ? [clusterMeetStep(first, [initiator])] : []),
    ...others.map((node) => clusterMeetStep(node, peersWithDroppedAddress(node))),
    clusterMeetStep(initiator, targets),
  ].filter(({ commands }) => commands.length > 0);
  const wasForgotten = (target: AddressedClusterMember): boolean =>
    peersById(target.view).has(initiator.ownEntry.id) && !peersById(initiator.view).has(target.ownEntry.id);
  return waitAfterLastStep(
    steps,
    targets.some(wasForgotten) ? LINKED_AFTER_FORGET_BAN_CONDITION : ALL_LINKED_CONDITION,
  );
}

export const clusterMeetStep = (
  initiator: AddressedClusterMember,
  targets: readonly AddressedClusterMember[],
): CommandStep => ({
  kind: 'command',
  what: text('{0} meets {1}', initiator.node.name, targets.map((g) => g.node.name).join(', ')),
  node: initiator.ref,
  commands: targets.map(({ node, ref: { ip, port }, ownEntry: self }): RedisCommand => {
    // A node lists itself with the bus port that it announces, on which it need not listen at its own address.
    const busPort = settingValueOf(node, 'cluster-announce-bus-port')
      ? Number(settingValueOf(node, 'cluster-port') ?? 0)
      : self.busPort;
    const hasCustomBusPort = busPort > 0 && busPort !== port + CLUSTER_BUS_PORT_OFFSET;
    return ['CLUSTER', 'MEET', ip, String(port), ...(hasCustomBusPort ? [String(busPort)] : [])];
  }),
});

const ALL_LINKED_CONDITION: StepCondition = {
  what: text('All nodes know each other’s current addresses'),
  // Gossip changes the address of a node only once it counts as failing, which takes a node timeout.
  timeoutMs: 30_000,
  describeUnmet: (snapshot) => {
    const members = sortedClusterMembersIn(snapshot);
    for (const from of members)
      for (const to of members)
        if (!isLinked(from, to)) return `${from.node.name} is not connected to ${to.node.name}`;
    return undefined;
  },
};

/**
 * How long nodes ignore a node that they were told to forget (CLUSTER_BLACKLIST_TTL). No command shows the remaining
 * time.
 */
const FORGET_BAN_DURATION_MS = 60_000;

const LINKED_AFTER_FORGET_BAN_CONDITION: StepCondition = {
  ...ALL_LINKED_CONDITION,
  timeoutMs: FORGET_BAN_DURATION_MS + ALL_LINKED_CONDITION.timeoutMs,
  repeatReason: text('Nodes ignore a node for a minute after CLUSTER FORGET, so this may take that long'),
};

/** Whether a node has a link to another one at its current address. */
function isLinked(from: AddressedClusterMember, to: AddressedClusterMember): boolean {
  const peer = from.view.peers.find((p) => p.id === to.ownEntry.id);
  return from === to || (peer?.linkConnected === true && isCurrentAddress(peer.ip, to));
}

function isCurrentAddress(
  host: string,
  { ref, ownEntry: self, node: { evidence }, runsOnHost: isOnHost }: AddressedClusterMember,
): boolean {
  if (host === '') return false;
  if (host === ref.ip || host === evidence?.config?.announceIp || isOnHost?.(host)) return true;
  if (!isIpAddress(host)) return host === self.ip || host === self.hostname;
  return evidence?.container?.networks.some(({ address }) => address === host) ?? false;
}

interface StaleReplicationLink {
  readonly replica: AddressedClusterMember;
  readonly master: AddressedClusterMember;
  readonly host: string;
}

/** Replicas that look for their master at an address that it no longer has. */
export function findStaleReplicationLinks(nodes: readonly AddressedClusterMember[]): StaleReplicationLink[] {
  return nodes.flatMap((replica) => {
    const { pollResult } = replica.node;
    if (pollResult.kind !== 'data' || pollResult.replication.role !== 'replica') return [];
    const { linkStatus: link, syncInProgress, masterHost: host } = pollResult.replication;
    if (link === 'up' || syncInProgress) return [];
    const master = nodes.find(({ ownEntry: self }) => self.id === replica.ownEntry.masterId);
    const isOnOtherAddress = master && master.ref.ip !== replica.ref.ip;
    return isOnOtherAddress && !isCurrentAddress(host, master) ? [{ replica, master, host }] : [];
  });
}

/** A replica that learns its master's new address by gossip goes on connecting to the old one. */
const reconnectStep = ({ replica, master }: StaleReplicationLink): CommandStep => ({
  kind: 'command',
  what: text('{0} connects to {1} at its current address', replica.node.name, master.node.name),
  node: replica.ref,
  commands: [['CLUSTER', 'REPLICATE', master.ownEntry.id]],
  // The cluster may have elected a new master as soon as its nodes met.
  ignoredErrorPrefixes: ['ERR To set a master', 'ERR I can only replicate'],
});
