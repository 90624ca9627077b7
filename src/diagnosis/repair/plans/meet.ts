import { isAddress } from '../../../core/model/addresses/addresses';
import { peersById } from '../../../core/model/cluster-facts';
import type { Overwrite } from '../../../core/model/copies/compare-replies';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { isReadOnly } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { keysOf } from '../../../core/model/topology';
import type { RedisCommand } from '../../../topologies/failover/failover-plan';
import { BUS_OFFSET, setting } from '../../links/ends';
import { wakeSteps } from './by-hand';
import { type Clustered, clusteredIn } from './cluster';
import { noRepair, type Planned, plan, type RepairOf, unknownAddress } from './repair-plan';
import type { CommandStep } from './repair-step';
import { type Condition, waitAtEnd } from './step-condition';

/** Tells cluster nodes each other's current addresses. */
export function planMeetAgain(repair: RepairOf<'reintroduceNodes'>, snapshot: TopologySnapshot): Planned {
  const nodes = clusteredIn(snapshot);
  const homeless = nodes.find((n) => n.place.ip === '');
  const [member] = nodes.filter(({ place, view }) => place.ip !== '' && view.peers.length > 1);
  // Behind a port forward, a new node has no known address, but it can go to the others.
  const isNew = ({ node, view, self }: Clustered): boolean =>
    view.peers.length === 1 && keysOf(node) === 0 && self.slots.length === 0;
  if (homeless && member && isNew(homeless))
    return plan(repair, waitAtEnd([meet(homeless, [member])], ALL_LINKED));
  if (homeless) return unknownAddress(homeless.node.name);
  if (nodes.length === 0)
    return noRepair(text('No cluster node is responding'), undefined, wakeSteps(snapshot.nodes));
  const meetings = isReadOnly(snapshot) ? mastersFirst(nodes, repair.nodes) : meetSteps(nodes, repair.nodes);
  const steps = [...meetings, ...staleLinks(nodes).map(reconnect)];
  const notes = steps.flatMap(({ until }) => until?.repeatsBecause ?? []);
  return steps.length > 0
    ? { ...plan(repair, steps, notes), routine: notes, overwrites: contestedKeys(nodes) }
    : noRepair(text('All nodes know each other’s current addresses.'));
}

/** Redis's default, ms. */
const NODE_TIMEOUT_MS = 15_000;

/**
 * The first masters that meet agree that the others have failed, which holds for two node timeouts. A replica that
 * joined meanwhile would be elected, and commands that are pasted cannot react to that.
 */
function mastersFirst(nodes: readonly Clustered[], wanted: readonly string[]): CommandStep[] {
  const masters = nodes.filter(({ self }) => self.slots.length > 0);
  const [host] = masters;
  const replicas = nodes.filter((one) => !masters.includes(one));
  if (!host || replicas.length === 0 || masters.every((a) => masters.every((b) => linked(a, b))))
    return meetSteps(nodes, wanted);
  const timeoutMs = Number(host.node.evidence?.settings?.['cluster-node-timeout'] ?? NODE_TIMEOUT_MS);
  const first = meetSteps(masters, wanted);
  return [
    ...first.map((step) => (step === first.at(-1) ? { ...step, restMs: 3 * timeoutMs } : step)),
    ...waitAtEnd([meet(host, replicas)], ALL_LINKED),
  ];
}

export const claimSameSlot = (a: Clustered, b: Clustered): boolean =>
  a !== b &&
  a.self.slots.some(([first, last]) => b.self.slots.some(([from, to]) => first <= to && from <= last));

/**
 * When two masters that claim a slot meet, the one with the lower epoch deletes its keys. That epoch tells which data is
 * newer only if they have been in one cluster.
 */
export const contestedKeys = (nodes: readonly Clustered[]): Overwrite[] =>
  nodes
    .filter(({ node }) => keysOf(node) > 0)
    .flatMap((loser) =>
      nodes
        .filter((other) => other.self.configEpoch >= loser.self.configEpoch && claimSameSlot(loser, other))
        .map(({ node, view }) => ({
          node: loser.node.id,
          by: node.id,
          needsConsent: !peersById(view).has(loser.self.id),
        })),
    );

/**
 * The node that most others can still reach meets the rest; gossip takes care of the others.
 * @param wanted ids of nodes to meet even if they seem to be connected
 */
export function meetSteps(nodes: readonly Clustered[], wanted: readonly string[]): CommandStep[] {
  const reaches = (n: Clustered) => nodes.filter((other) => linked(other, n)).length;
  const [host, ...others] = [...nodes].sort((a, b) => reaches(b) - reaches(a));
  if (!host) return [];
  const guests = others.filter((n) => wanted.includes(n.node.id) || !linked(host, n) || !linked(n, host));
  const [first] = others;
  // A node learns its own address, which it gives to clients, only by being met.
  const hasMoved = host.self.ip !== '' && !isCurrent(host.self.ip, host);
  // Gossip does not restore an address that was dropped because another node answered there.
  const droppedBy = ({ view }: Clustered) =>
    others.filter(({ self }) => peersById(view).get(self.id)?.flags.includes('noaddr'));
  const steps = [
    ...(first && hasMoved ? [meet(first, [host])] : []),
    ...others.map((node) => meet(node, droppedBy(node))),
    meet(host, guests),
  ].filter(({ commands }) => commands.length > 0);
  const wasForgotten = (guest: Clustered): boolean =>
    peersById(guest.view).has(host.self.id) && !peersById(host.view).has(guest.self.id);
  return waitAtEnd(steps, guests.some(wasForgotten) ? LINKED_AFTER_BAN : ALL_LINKED);
}

export const meet = (host: Clustered, guests: readonly Clustered[]): CommandStep => ({
  kind: 'command',
  what: text('{0} meets {1}', host.node.name, guests.map((g) => g.node.name).join(', ')),
  node: host.place,
  commands: guests.map(({ node, place: { ip, port }, self }): RedisCommand => {
    // A node lists itself with the bus port that it announces, on which it need not listen at its own address.
    const busPort = setting(node, 'cluster-announce-bus-port')
      ? Number(setting(node, 'cluster-port') ?? 0)
      : self.busPort;
    const isUnusual = busPort > 0 && busPort !== port + BUS_OFFSET;
    return ['CLUSTER', 'MEET', ip, String(port), ...(isUnusual ? [String(busPort)] : [])];
  }),
});

const ALL_LINKED: Condition = {
  what: text('All nodes know each other’s current addresses'),
  // Gossip changes the address of a node only once it counts as failing, which takes a node timeout.
  withinMs: 30_000,
  lacks: (now) => {
    const all = clusteredIn(now);
    for (const a of all)
      for (const b of all) if (!linked(a, b)) return `${a.node.name} is not connected to ${b.node.name}`;
    return undefined;
  },
};

/** How long nodes ignore one that they were told to forget (CLUSTER_BLACKLIST_TTL), ms. No command shows what is left of it. */
const BAN_MS = 60_000;

const LINKED_AFTER_BAN: Condition = {
  ...ALL_LINKED,
  withinMs: BAN_MS + ALL_LINKED.withinMs,
  repeatsBecause: text('Nodes ignore a node for a minute after CLUSTER FORGET, so this may take that long'),
};

/** Whether a node has a link to another one at its current address. */
function linked(from: Clustered, to: Clustered): boolean {
  const peer = from.view.peers.find((p) => p.id === to.self.id);
  return from === to || (peer?.linkConnected === true && isCurrent(peer.ip, to));
}

function isCurrent(host: string, { place, self, node: { evidence }, isOnHost }: Clustered): boolean {
  if (host === '') return false;
  if (host === place.ip || host === evidence?.config?.announceIp || isOnHost?.(host)) return true;
  if (!isAddress(host)) return host === self.ip || host === self.hostname;
  return evidence?.container?.networks.some(({ address }) => address === host) ?? false;
}

interface StaleLink {
  readonly replica: Clustered;
  readonly master: Clustered;
  readonly host: string;
}

/** Replicas that look for their master at an address that it no longer has. */
export function staleLinks(nodes: readonly Clustered[]): StaleLink[] {
  return nodes.flatMap((replica) => {
    const { answer } = replica.node;
    if (answer.kind !== 'data' || answer.replication.role !== 'replica') return [];
    const { link, syncInProgress, masterHost: host } = answer.replication;
    if (link === 'up' || syncInProgress) return [];
    const master = nodes.find(({ self }) => self.id === replica.self.masterId);
    const isApart = master && master.place.ip !== replica.place.ip;
    return isApart && !isCurrent(host, master) ? [{ replica, master, host }] : [];
  });
}

/** A replica that learns its master's new address by gossip goes on connecting to the old one. */
const reconnect = ({ replica, master }: StaleLink): CommandStep => ({
  kind: 'command',
  what: text('{0} connects to {1} at its current address', replica.node.name, master.node.name),
  node: replica.place,
  commands: [['CLUSTER', 'REPLICATE', master.self.id]],
  // The cluster may have elected a new master as soon as its nodes met.
  forgives: ['ERR To set a master', 'ERR I can only replicate'],
});
