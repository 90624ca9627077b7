import { isLoopback } from '../../../core/model/addresses/addresses';
import { turnsUsAway } from '../../../core/model/answers/refusals';
import { isMasterElsewhere } from '../../../core/model/cluster-facts';
import { hasAllKeysOf } from '../../../core/model/copies/compare-replies';
import { namesOf } from '../../../core/model/node-names';
import type { NodeRef } from '../../../core/model/node-ref';
import { isBelow, type MisannouncedEvidence } from '../../../core/model/observed/evidence';
import { placeOf } from '../../../core/model/rules/address-place';
import { formatSlots } from '../../../core/model/slot-ranges';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import {
  hostOf,
  keysOf,
  masterOf,
  observedRole,
  replicationOf,
  topologyStructure,
} from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import { nodeRef } from '../../../topologies/failover/failover-plan';
import { failingOver, promotions } from '../../../topologies/failover/plan-failover';
import { type ClusterMember, clusterNodes } from '../../findings/cluster/cluster-views';
import { send, wakeSteps } from './by-hand';
import { noRepair, onceEach, type Planned, plan, type RepairOf } from './repair-plan';
import { promoteStep, type RepairStep } from './repair-step';
import { type Condition, SYNCED_MS, waitAtEnd } from './step-condition';

/** A responding cluster node, with what it reports about itself and the others. */
export interface Clustered extends ClusterMember {
  readonly place: NodeRef;
  /** Whether a host is the machine that it runs on, where its ports may be published. */
  readonly isOnHost?: (host: string) => boolean;
}

/** The responding cluster nodes, sorted by name. */
export function clusteredIn(snapshot: TopologySnapshot): Clustered[] {
  const isOnHost = (host: string): boolean => placeOf(host, snapshot) === 'host';
  return clusterNodes(snapshot)
    .map((member) => ({ ...member, place: clusterPlace(member.node, member.self), isOnHost }))
    .sort((a, b) => a.node.name.localeCompare(b.node.name, 'en', { numeric: true }));
}

/** The responding cluster masters, sorted by name. */
export const clusterMasters = (snapshot: TopologySnapshot): Clustered[] =>
  clusteredIn(snapshot).filter(({ node }) => observedRole(node) === 'master');

/** The `lacks` of a condition that every responding cluster node has to meet. */
export const onEveryNode =
  (lacksOn: (one: Clustered) => string | undefined): Condition['lacks'] =>
  (now) =>
    clusteredIn(now).values().map(lacksOn).find(Boolean);

/** Prefers the container's address and falls back to the one the node announces. */
function clusterPlace(node: NodeSnapshot, self: ClusterPeer): NodeRef {
  const ref = nodeRef(node);
  return {
    ...ref,
    ip: ref.ip || (node.container && self.ip) || (node.container?.networkName === 'host' ? '127.0.0.1' : ''),
    port: node.port || self.port,
  };
}

/**
 * Time for all nodes to forget the missing ones. Gossip from a node that still knows them can bring them back, except
 * on nodes that forgot them less than 60 s ago. ms
 */
const GONE_MS = 20_000;

/** Makes every responding node forget those that are gone. */
export function planForgetNodes(repair: RepairOf<'forgetNodes'>, snapshot: TopologySnapshot): Planned {
  const nodes = clusteredIn(snapshot);
  const gone = new Set(repair.clusterIds);
  const alive = nodes.find((n) => gone.has(n.self.id));
  if (alive) return noRepair(text('{0} is responding, so it is not gone', alive.node.name));
  const led = nodes.find((n) => n.self.masterId !== undefined && gone.has(n.self.masterId));
  if (led)
    return noRepair(
      text('{0} is still a replica of a missing node', led.node.name),
      text('Let {0} take over first.', led.node.name),
      [send(led.node, 'CLUSTER', 'FAILOVER', 'TAKEOVER')],
    );
  const knowing = nodes.flatMap((n) => {
    const known = n.view.peers.filter((p) => gone.has(p.id));
    return known.length > 0 ? [{ n, known }] : [];
  });
  if (knowing.length === 0) return noRepair(text('The cluster has already forgotten these nodes.'));
  const steps = knowing.map(
    ({ n, known }): RepairStep => ({
      kind: 'command',
      what: text('{0} forgets {1}', n.node.name, known.map((p) => p.id.slice(0, 8)).join(', ')),
      node: n.place,
      commands: known.map((p) => ['CLUSTER', 'FORGET', p.id]),
      // From 7.2 on, nodes tell each other whom they have forgotten.
      forgives: ['ERR Unknown node'],
    }),
  );
  const forgotten: Condition = {
    what: text('No node lists the missing nodes any longer'),
    withinMs: GONE_MS,
    lacks: onEveryNode(({ node, view }) =>
      view.peers.some((p) => gone.has(p.id)) ? `${node.name} still lists one` : undefined,
    ),
  };
  // Slots that only the missing nodes owned are unserved afterwards, as they were before.
  const slots = knowing.map(({ known }) => known.flatMap((p) => p.slots)).find((s) => s.length > 0);
  const loss =
    slots &&
    text(
      'Slots {0} belonged to the missing nodes. The keys in these slots are lost, and the slots must be reassigned afterwards',
      formatSlots(slots),
    );
  return plan(repair, waitAtEnd(steps, forgotten), loss ? [loss] : []);
}

/** Time for a handshake and a round of gossip, or for a node marked as failed to be accepted again after a ping. ms */
const MET_MS = 30_000;

const SEEN_MS = 20_000;

/**
 * Of several nodes with the same cluster id, one keeps it. Each of the others forgets the cluster along with its own
 * data and rejoins as a replica, so only replicas and nodes without keys may give up the id.
 */
export function planSeparateTwins(repair: RepairOf<'separateTwins'>, snapshot: TopologySnapshot): Planned {
  const nodes = clusteredIn(snapshot);
  const same = nodes.filter((n) => repair.nodes.includes(n.node.id));
  const [first] = same;
  if (!first || new Set(same.map((n) => n.self.id)).size === same.length)
    return noRepair(text('Every node already has a unique id.'));
  const folders = same.flatMap(({ node }) => dataFolderOf(node) ?? []);
  if (new Set(folders).size < folders.length) return noRepair(text('Give each node its own volume.'));
  const { id } = first.self;
  const [keeper = first, other] = same.filter(
    ({ node }) => observedRole(node) === 'master' && keysOf(node) > 0,
  );
  if (other)
    return noRepair(
      text('{0} and {1} both have keys', keeper.node.name, other.node.name),
      text(
        'Decide which node keeps the node id. To let {0} keep it, delete all keys on {1}, then use {2} again.',
        keeper.node.name,
        other.node.name,
        userAction('repair'),
      ),
      [{ kind: 'saveCopy', node: other.node.id }, send(other.node, 'FLUSHALL')],
    );
  const copies = same.filter((n) => n !== keeper);
  const master = masterOf(keeper.node, snapshot) ?? keeper.node;
  const overwrites = copies
    .filter(({ node }) => !hasAllKeysOf(master, node))
    .map(({ node }) => ({ node: node.id, by: master.id, needsConsent: false }));
  const loss = text(
    'All data of {0} is replaced by that of its new master',
    namesOf(copies.map((c) => c.node)),
  );
  const steps = copies.flatMap((copy) => rejoining(copy, keeper, id));
  return { ...plan(repair, steps, [loss]), overwrites };
}

/** Where a node's data is stored outside its container; undefined if it is not. */
function dataFolderOf({ evidence }: NodeSnapshot): string | undefined {
  const dir = evidence?.config?.dir ?? '';
  const mount = evidence?.container?.mounts.find(({ destination }) => isBelow(dir, destination));
  return mount && mount.source + dir.slice(mount.destination.length);
}

function rejoining(copy: Clustered, keeper: Clustered, id: string): RepairStep[] {
  const { name } = copy.node;
  const now = (snapshot: TopologySnapshot) => clusteredIn(snapshot).find((n) => n.node.id === copy.node.id);
  return [
    {
      kind: 'command',
      what: text('{0} forgets the cluster and gets a new node id', name),
      node: copy.place,
      commands: [['CLUSTER', 'RESET', 'HARD']],
      until: {
        what: text('{0} has its own node id', name),
        withinMs: SEEN_MS,
        lacks: (snapshot) => (now(snapshot)?.self.id === id ? `${name}: still ${id}` : undefined),
      },
    },
    {
      kind: 'command',
      what: text('{0} meets {1}', keeper.node.name, name),
      node: keeper.place,
      commands: [['CLUSTER', 'MEET', copy.place.ip, String(copy.place.port)]],
      until: {
        what: text('{0} knows {1}', name, keeper.node.name),
        withinMs: MET_MS,
        lacks: (snapshot) =>
          now(snapshot)?.view.peers.some((p) => p.id === id && p.linkConnected)
            ? undefined
            : `${name} does not know ${id.slice(0, 8)} yet`,
      },
    },
    {
      kind: 'command',
      what: text('{0} becomes a replica of {1}', name, keeper.node.name),
      node: copy.place,
      commands: [['CLUSTER', 'REPLICATE', keeper.self.masterId ?? id]],
      until: {
        what: text('{0} has caught up with {1}', name, keeper.node.name),
        withinMs: SYNCED_MS,
        lacks: (snapshot) => {
          const found = now(snapshot);
          const facts = found && replicationOf(found.node);
          if (facts?.role === 'replica' && facts.link === 'up') return undefined;
          return `${name}: ${facts?.role === 'replica' ? `link ${facts.link}` : 'not a replica'}`;
        },
      },
    },
  ];
}

/** The address that a node announces, if clients or the other nodes do not find it there. */
export function wrongAnnouncement(
  { node, self: { ip, port } }: Pick<Clustered, 'node' | 'self'>,
  { nodes }: TopologySnapshot,
): MisannouncedEvidence | undefined {
  const { misannounced, config } = node.evidence ?? {};
  // Otherwise it has changed since this evidence was collected.
  if (misannounced?.ip === ip && misannounced.port === port) return misannounced;
  // With a published port, a loopback address works for clients on the host, but not on the cluster bus.
  if (!isLoopback(ip) || config?.announceIp !== ip || !hostOf(node)) return undefined;
  const other = nodes.find(
    ({ container }) => container?.id && container?.ip && container?.ip !== hostOf(node),
  );
  return other && { ip, port, met: `for ${other.name}, this is its own container` };
}

/**
 * In each shard without a master, promotes the replica with the most data: by a vote if enough masters are left,
 * otherwise without one (see topologies/failover/plan-failover.ts, which also states what is given up).
 */
export function planTakeOver(repair: RepairOf<'takeOver'>, snapshot: TopologySnapshot): Planned {
  const busy = failingOver(snapshot);
  if (busy !== undefined) return noRepair(text('{0} is already failing over', busy));
  const chosen = topologyStructure(snapshot).shards.flatMap((shard) => {
    const meant = shard.replicas.some((r) => repair.replicas.includes(r.id));
    const isLed =
      shard.master || shard.replicas.some((r) => isMasterElsewhere(masterOf(r, snapshot), snapshot));
    const [best] = meant && !isLed ? promotions(snapshot, shard, undefined) : [];
    return best ? [best] : [];
  });
  if (chosen.length === 0)
    return noRepair(
      text('None of the unavailable masters has a replica that is responding and has the master’s data'),
      text('Start the nodes if they are stopped.'),
      wakeSteps(snapshot.nodes),
    );
  const serving = chosen.map(({ to }) => servingMasterOf(to, snapshot)).find((node) => node !== undefined);
  if (serving)
    return noRepair(
      text('{0} is still running and may be serving clients, so it is not replaced', serving.name),
      text('If a replica should take over anyway, stop {0} first.', serving.name),
      serving.container ? [{ kind: 'lab', command: 'stop', args: [serving.name] }] : [],
    );
  const takeOver = plan(
    repair,
    chosen.map((promotion) => promoteStep('takeOver', promotion)),
    onceEach(chosen.flatMap(({ givesUp }) => givesUp)),
  );
  const killed = chosen.find(({ fenced }) => fenced)?.fenced?.name;
  if (killed === undefined) return takeOver;
  return {
    kind: 'choose',
    question: text(
      'A replica can take over only if {0} is killed, but clients may still be connected to {0}.',
      killed,
    ),
    ways: [{ name: 'kill-master', label: text('Kill {0} and promote a replica', killed), plan: takeOver }],
  };
}

/** Masters ping their replicas this often by default (`repl-ping-replica-period`). */
const PING_SECONDS = 10;

/** A replica's master if it shows signs of life, although it does not answer our queries. */
function servingMasterOf({ id }: NodeRef, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const replica = snapshot.nodes.find((n) => n.id === id);
  const master = replica && masterOf(replica, snapshot);
  if (replica?.answer.kind !== 'data' || master?.answer.kind !== 'unreachable') return undefined;
  const { reason } = master.answer;
  if (reason === 'cutOff' || master.container?.machineIsAway) return undefined;
  const { replication } = replica.answer;
  const silence = replication.role === 'replica' ? replication.lastIoSeconds : undefined;
  const replies = turnsUsAway(master) || !['timeout', 'refused', 'route'].includes(reason);
  return replies || (silence !== undefined && silence <= PING_SECONDS) ? master : undefined;
}
