import { HOST_NAME } from '../../../core/model/addresses/addresses';
import { clusterOf, selfPeer } from '../../../core/model/cluster-facts';
import { namesOf } from '../../../core/model/node-names';
import { isPaused } from '../../../core/model/node-presence';
import { hasFixedAddress, networksOf } from '../../../core/model/rules/networks';
import { withRecreation } from '../../../core/model/rules/restart-advice';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { containerOf, nodeAt, observedRole, othersKnownTo, rootMaster } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import { SOON_MS } from '../../../topologies/create/tls';
import { nodeRef, pauseCommands, type RedisCommand } from '../../../topologies/failover/failover-plan';
import { failingOver } from '../../../topologies/failover/plan-failover';
import { pauseForStop, STOPPED_MS } from '../../../topologies/start-stop/master-data';
import { unlessAllRespond, wakeSteps } from './by-hand';
import { type Clustered, clusteredIn, onEveryNode } from './cluster';
import { planMeetAgain } from './meet';
import { type NoRepair, noRepair, type Planned, plan, type RepairOf } from './repair-plan';
import { type ContainerChange, configStep, type RenewCertificatesStep, type RepairStep } from './repair-step';
import { type Condition, responds, waitAtEnd } from './step-condition';

/** Commands to send before a server is stopped, so that its file contains every acknowledged write. */
function beforeStop(node: NodeSnapshot): RedisCommand[] {
  if (node.answer.kind !== 'data') return [];
  const how = pauseForStop(node);
  return [...(how ? pauseCommands(how, STOPPED_MS) : []), ['SAVE']];
}

/**
 * Fixes the containers' current addresses. If the nodes of a cluster look for each other at old addresses, there is
 * also a cheaper option: introduce them to each other, which is enough until addresses change again. Containers are
 * re-created first, so that after an interruption the finding still exists and the repair can continue.
 * @param unfixable the networks in which the engine allows no fixed addresses
 */
export function planFixAddress(
  repair: RepairOf<'fixAddress'>,
  snapshot: TopologySnapshot,
  unfixable: readonly string[],
): Planned {
  const named = snapshot.nodes.filter((n) => repair.nodes.includes(n.id));
  const loose = named.filter((n) => !hasFixedAddress(n));
  const obstacle = recreationObstacle(named, snapshot);
  if (obstacle) return obstacle;
  const meet = planMeetAgain({ kind: 'reintroduceNodes', nodes: repair.nodes }, snapshot);
  if (loose.length === 0)
    return meet.kind === 'repair' ? meet : noRepair(text('Their addresses are already fixed.'));
  const network = loose.flatMap((n) => networksOf(n) ?? []).find((name) => unfixable.includes(name));
  const refusal =
    lossByRecreation(loose, snapshot) ??
    (network === undefined
      ? undefined
      : noRepair(
          text('network {0} was created without a subnet', network),
          text('Connect the nodes to a network that was created with --subnet.'),
        ));
  if (refusal) {
    // CLUSTER MEET is just as safe without fixed addresses.
    // So the notice is `routine`, and does not keep a later round of repairs from sending it.
    const notice = text('The addresses cannot be fixed: {0}', refusal.why);
    return meet.kind === 'repair' ? { ...meet, givesUp: [notice], routine: [notice] } : refusal;
  }
  const recreated = loose.map((n) => recreation(n, { kind: 'fixedAddress' }));
  const steps = meet.kind === 'repair' ? meet.steps : [];
  const forGood = plan(repair, [...recreated, ...steps], recreationCosts(loose));
  if (meet.kind !== 'repair') return forGood;
  return {
    kind: 'choose',
    question: text('The addresses may change again at the next start. What do you want to do?'),
    preferred: 'meet',
    ways: [
      {
        name: 'meet',
        label: text('Introduce the nodes to each other at their current addresses'),
        plan: meet,
      },
      {
        name: 'fixed-addresses',
        label: text('Give each container a fixed address, and introduce the nodes to each other'),
        plan: forGood,
      },
    ],
  };
}

/**
 * Replicas reconnect every second, and a cluster node marked as failed is accepted again after a ping. But a replica
 * that is still waiting for an answer from the other network gives up only after `repl-timeout`, 60 s by default. ms
 */
const LINKED_MS = 75_000;

/** Connects running containers to a network, if possible at the addresses where the other nodes look for them. */
export function planJoinNetwork(repair: RepairOf<'joinNetwork'>, snapshot: TopologySnapshot): Planned {
  const { nodes, network } = repair;
  const named = snapshot.nodes.filter((n) => nodes.includes(n.id));
  const gone = named.find((n) => !n.container);
  if (gone) return noRepair(text('{0} does not run in a container on this engine', gone.name));
  const outside = named.filter((n) => !networksOf(n)?.includes(network));
  if (outside.length === 0) return noRepair(text('They are already connected to network {0}.', network));
  const joins = outside.map(
    (n): RepairStep => ({
      kind: 'join',
      what: text('{0} joins network {1}', n.name, network),
      node: nodeRef(n),
      network,
      address: listedAddress(n, snapshot),
    }),
  );
  return plan(
    repair,
    waitAtEnd(joins, {
      what: text('The other nodes can reach {0}', namesOf(outside)),
      withinMs: LINKED_MS,
      lacks: (now) => outside.map(({ id }) => lacksLink(now, id)).find((lacking) => lacking !== undefined),
    }),
  );
}

/** The address at which the other nodes look for a node, unless another node or the engine's host has it. */
function listedAddress(node: NodeSnapshot, snapshot: TopologySnapshot): string | undefined {
  const myId = clusterOf(node)?.myId;
  const listed =
    node.container?.cutOffFrom === undefined
      ? clusteredIn(snapshot)
          .filter((c) => c.node.id !== node.id)
          .flatMap((c) => c.view.peers.find((p) => p.id === myId)?.ip || [])
      : snapshot.nodes
          .flatMap((one) => [selfPeer(one) ?? [], othersKnownTo(one)].flat())
          .flatMap(({ ip, port }) => (nodeAt(snapshot, ip, port) === node ? ip : []));
  return listed.find(
    (ip) =>
      IP.test(ip) &&
      !snapshot.nodes.some(({ container }) => container?.ip === ip || container?.gateways?.includes(ip)),
  );
}

const IP = /^(\d+\.){3}\d+$|:/;

/** What still keeps a node from being connected to its cluster or its master. */
function lacksLink(now: TopologySnapshot, id: string): string | undefined {
  const node = now.nodes.find((n) => n.id === id);
  if (node?.answer.kind === 'sentinel') return undefined;
  if (node?.answer.kind !== 'data') return `${node?.name ?? id}: ${node?.container?.status ?? 'gone'}`;
  const { cluster, replication } = node.answer;
  const apart = clusteredIn(now).find(
    (c) => c.node.id !== id && c.view.peers.some((p) => p.id === cluster?.myId && !p.linkConnected),
  );
  if (apart) return `${apart.node.name} is not connected to ${node.name}`;
  return replication.role === 'replica' && replication.link === 'down'
    ? `${node.name}: link down`
    : undefined;
}

/** Nodes announce their host name in their pings. ms */
const SPREAD_MS = 30_000;

/**
 * Makes every node reachable for clients on the engine's machine under the port it announces. First, unpublished ports
 * are published under the same number; then all cluster nodes announce this machine's host name.
 */
export function planPublishPort(repair: RepairOf<'publishPort'>, snapshot: TopologySnapshot): Planned {
  const wanted = snapshot.nodes.filter((n) => repair.nodes.includes(n.id));
  const members = clusteredIn(snapshot);
  const data = snapshot.shape === 'cluster' ? snapshot.nodes : wanted;
  const hidden = wanted.filter((n) => n.container?.publishedPort === undefined);
  const obstacle = recreationObstacle(wanted, snapshot) ?? lossByRecreation(hidden, snapshot);
  if (obstacle) return obstacle;
  const other = data.find(
    (n) => n.container?.publishedPort !== undefined && n.container?.publishedPort !== n.port,
  );
  if (other)
    return noRepair(
      text('{0} listens on port {1}, but is published on a different port', other.name, other.port),
      withRecreation(
        text('Recreate its container with the same port number on the host as in the container.'),
        [other],
      ),
    );
  const twin = hidden.find((n) => data.some((o) => o.id !== n.id && o.port === n.port));
  if (twin)
    return noRepair(text('{0} listens on port {1}, which another node also uses', twin.name, twin.port));
  const silence = snapshot.shape === 'cluster' && unlessAllRespond(data);
  if (silence) return silence;
  const steps = [
    ...hidden.map((n) => recreation(n, { kind: 'publish' })),
    ...waitAtEnd(members.map(announcing), allAnnounce),
  ];
  if (steps.length === 0) return noRepair(text('Their ports are already published.'));
  const costs = hidden.length > 0 ? recreationCosts(hidden) : [];
  if (members.length > 0)
    costs.push(
      text('Clients in containers will also be redirected to 127.0.0.1, where they cannot reach the nodes.'),
    );
  return plan(repair, steps, costs);
}

/** Only clients use the host name. The nodes themselves keep using addresses. */
const announcing = ({ place }: Clustered): RepairStep =>
  configStep(place, text('{0} announces itself as {1}', place.name, HOST_NAME), {
    'cluster-announce-hostname': HOST_NAME,
    'cluster-preferred-endpoint-type': 'hostname',
  });

const allAnnounce: Condition = {
  what: text('Every node announces the others correctly'),
  withinMs: SPREAD_MS,
  lacks: onEveryNode(({ node, view }) => {
    const peer = view.peers.find((p) => p.hostname !== HOST_NAME);
    return peer && `${node.name}: ${peer.ip}:${peer.port} is ${peer.hostname ?? '-'}`;
  }),
};

type Recreation = RepairOf<'moveSentinelFile' | 'recreateWithVolume' | 'loadModulesOnce'>;

/** Time to load the data and find the peers. ms */
const BACK_MS = 60_000;

/**
 * Re-creates containers with the same data, one after another, to change what cannot be changed in an existing one. The
 * old container is kept, stopped and renamed, until the new one responds.
 */
export function planRecreate(repair: Recreation, snapshot: TopologySnapshot): Planned {
  const ids = repair.kind === 'moveSentinelFile' ? repair.sentinels : repair.nodes;
  const named = snapshot.nodes.filter((n) => ids.includes(n.id));
  const changes = named.flatMap((node) => {
    const change = changeFor(repair, node);
    return change ? { node, change } : [];
  });
  const nodes = changes.map(({ node }) => node);
  const obstacle = recreationObstacle(named, snapshot) ?? lossByRecreation(nodes, snapshot);
  if (obstacle) return obstacle;
  if (nodes.length === 0)
    return noRepair(text('There is nothing to repair: these nodes do not load any module twice.'));
  const steps = changes.map(({ node, change }) => recreation(node, change));
  return plan(repair, steps, recreationCosts(nodes));
}

/** Undefined if a node needs no change, because it loads no module twice. */
function changeFor(repair: Recreation, { evidence }: NodeSnapshot): ContainerChange | undefined {
  if (repair.kind === 'recreateWithVolume') return { kind: 'volume' };
  if (repair.kind === 'moveSentinelFile')
    return { kind: 'sentinelFile', path: evidence?.file?.path ?? repair.path };
  return evidence?.modules && { kind: 'modules', modules: evidence.modules };
}

/** Why these nodes' containers cannot be re-created now; undefined if they can. */
function recreationObstacle(
  nodes: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): NoRepair | undefined {
  const gone = nodes.find((n) => !n.container);
  if (gone) return noRepair(text('{0} does not run in a container on this engine', gone.name));
  const busy = failingOver(snapshot);
  if (busy !== undefined)
    return noRepair(text('{0} is failing over: wait until the failover has finished', busy));
  return nodes.length === 0 ? noRepair(text('None of these nodes exists any longer.')) : undefined;
}

/** Why these nodes' containers must not be re-created: data would be deleted. Undefined if none would. */
function lossByRecreation(nodes: readonly NodeSnapshot[], snapshot: TopologySnapshot): NoRepair | undefined {
  for (const node of nodes) {
    const { name, evidence } = node;
    const follows = evidence?.followsAtStart;
    if (follows && maySendOtherData(nodeAt(snapshot, follows.ip, follows.port), node, snapshot))
      return noRepair(
        text(
          '{0} is a master, but it starts as a replica of {1}, which could replace its data',
          name,
          `${follows.ip}:${follows.port}`,
        ),
        text('Back up its data, then remove replicaof from its command or configuration file.'),
      );
    if (evidence?.container?.deletedOnceStopped)
      return noRepair(
        text(
          '{0} was started with --rm: the engine would delete it, with its data, as soon as it stops',
          name,
        ),
        text('Back up its data, then create the container again without --rm.'),
      );
    const others = evidence?.sharesContainerWith ?? [];
    if (others.length > 0)
      return noRepair(
        text('The container of {0} also has the data of other servers: {1}', name, others.join(', ')),
        text('Create a separate container for each server.'),
      );
  }
  return undefined;
}

/** A replica of the restarted master has lost its link, and so refuses to be replicated. An unknown server may not. */
function maySendOtherData(
  upstream: NodeSnapshot | undefined,
  master: NodeSnapshot,
  snapshot: TopologySnapshot,
): boolean {
  if (!upstream) return true;
  const root = rootMaster(upstream, snapshot);
  return root !== undefined && root.id !== master.id;
}

function recreation(n: NodeSnapshot, change: ContainerChange): RepairStep {
  const sentinel = n.intended === 'sentinel';
  return {
    kind: 'recreate',
    change,
    before: beforeStop(n),
    what: text('The container of {0} is recreated with its data', n.name),
    node: nodeRef(n),
    until: {
      what: text('{0} responds from its new container', n.name),
      withinMs: BACK_MS,
      lacks: (now) => {
        const there = now.nodes.find((o) => o.name === n.name);
        if (there && observedRole(there) !== undefined && there.container?.id !== containerOf(n).id)
          return undefined;
        return `${n.name}: ${there?.container?.status ?? 'gone'}${sentinel ? '' : ', loading'}`;
      },
    },
  };
}

/** What re-creating these nodes one after another costs. */
function recreationCosts(nodes: readonly NodeSnapshot[]): Text[] {
  const masters = nodes.filter((n) => observedRole(n) === 'master');
  return [
    text('Each node is unavailable while it restarts.'),
    ...masters.map((m) =>
      text('{0} is a master, so its clients wait or get errors while it is unavailable', m.name),
    ),
  ];
}

/** Renews certificates with the topology's own authority, one node after another. */
export function planRenewCertificates(
  repair: RepairOf<'renewCertificates'>,
  snapshot: TopologySnapshot,
): Planned {
  const nodes = snapshot.nodes.filter((n) => repair.nodes.includes(n.id));
  const gone = nodes.find((n) => !n.container);
  if (gone) return noRepair(text('{0} does not run in a container on this engine', gone.name));
  const paused = nodes.filter(isPaused);
  if (paused[0]) return noRepair(text('{0} is paused', paused[0].name), undefined, wakeSteps(paused));
  if (nodes.length === 0) return noRepair(text('None of these nodes exists any longer.'));
  return plan(repair, nodes.map(certification), costsOf(nodes));
}

/**
 * Sentinels have no CONFIG command, and a node that does not answer cannot be told to reload, so both are restarted.
 * Stopped nodes stay stopped.
 */
function howOf({ answer, container }: NodeSnapshot): RenewCertificatesStep['how'] {
  if (container?.state !== 'running') return 'atNextStart';
  return answer.kind === 'data' ? 'reload' : 'restart';
}

function certification(n: NodeSnapshot): RenewCertificatesStep {
  const how = howOf(n);
  return {
    kind: 'renewCertificates',
    how,
    what: text('{0} gets a new certificate', n.name),
    node: nodeRef(n),
    ...(how === 'atNextStart' ? {} : { until: responds(n) }),
  };
}

function costsOf(nodes: readonly NodeSnapshot[]): Text[] {
  const restarted = nodes.filter((n) => howOf(n) === 'restart');
  const ends = nodes.flatMap(({ evidence }) =>
    evidence?.certificate && evidence.certificate.authorityUntil - evidence.at < SOON_MS
      ? evidence.certificate.authorityUntil
      : [],
  );
  const costs = [text('Existing connections stay open; new ones use the new certificates.')];
  if (restarted.length > 0)
    costs.push(text('These are restarted, one after another: {0}', namesOf(restarted)));
  if (ends.length > 0)
    costs.push(
      text(
        'The certificate authority (CA) is renewed too. Starting on {0}, clients that trust the old CA certificate need the new one. To get it, use {1}.',
        new Date(Math.min(...ends)).toISOString().slice(0, 10),
        userAction('getCaCertificate'),
      ),
    );
  return costs;
}
