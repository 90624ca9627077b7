import { ANNOUNCED_LOOPBACK } from '../../core/model/addresses/addresses';
import { clusterViewOf, myselfEntryOf } from '../../core/model/cluster-facts';
import { joinNames } from '../../core/model/node-names';
import { isPaused } from '../../core/model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  findNodeAt,
  observedRole,
  peerAddressesOf,
  requireContainer,
  rootMaster,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import type { RedisCommand } from '../../topologies/nodes/commands';
import { STOP_WRITE_PAUSE_DURATION_MS, writePauseMethodForStop } from '../../topologies/nodes/master-data';
import { writePauseCommands } from '../../topologies/nodes/pause-commands';
import { findFailingOverSentinel } from '../../topologies/nodes/shard-roles';
import { CERTIFICATE_EXPIRY_THRESHOLD_MS } from '../../topologies/server-config/tls';
import { hasStaticIpAddress, networksOf } from '../networks';
import { withRecreationWarning } from '../restart-advice';
import { type AddressedClusterMember, requireOfEveryMember, sortedClusterMembersIn } from './cluster';
import { manualStartOrUnpauseSteps, refuseUnlessAllRespond } from './manual-steps';
import { planReintroduceNodes } from './meet';
import {
  createRepairPlan,
  type RepairOf,
  type RepairPlanResult,
  type RepairRefusal,
  refuseRepair,
} from './repair-plan';
import {
  type ContainerChange,
  configSetStep,
  type RenewCertificatesStep,
  type RepairStep,
} from './repair-step';
import { nodeRespondsCondition, type StepCondition, waitAfterLastStep } from './step-condition';

/** Commands to send before a server is stopped, so that its file contains every acknowledged write. */
function commandsBeforeStop(node: NodeSnapshot): RedisCommand[] {
  if (node.pollResult.kind !== 'data') return [];
  const pauseMode = writePauseMethodForStop(node);
  return [...(pauseMode ? writePauseCommands(pauseMode, STOP_WRITE_PAUSE_DURATION_MS) : []), ['SAVE']];
}

/**
 * Fixes the containers' current addresses. If the nodes of a cluster look for each other at old addresses, there is
 * also a cheaper option: introduce them to each other, which is enough until addresses change again. Containers are
 * re-created first, so that after an interruption the finding still exists and the repair can continue.
 * @param unfixableNetworks the networks in which the engine allows no fixed addresses
 */
export function planFixAddress(
  repair: RepairOf<'fixAddress'>,
  snapshot: TopologySnapshot,
  unfixableNetworks: readonly string[],
): RepairPlanResult {
  const targetNodes = snapshot.nodes.filter((n) => repair.nodes.includes(n.id));
  const nodesWithDynamicAddress = targetNodes.filter((n) => !hasStaticIpAddress(n));
  const obstacle = recreationObstacle(targetNodes, snapshot);
  if (obstacle) return obstacle;
  const meetPlan = planReintroduceNodes({ kind: 'reintroduceNodes', nodes: repair.nodes }, snapshot);
  if (nodesWithDynamicAddress.length === 0)
    return meetPlan.kind === 'repair' ? meetPlan : refuseRepair(text('Their addresses are already fixed.'));
  const network = nodesWithDynamicAddress
    .flatMap((n) => networksOf(n) ?? [])
    .find((name) => unfixableNetworks.includes(name));
  const refusal =
    refuseIfRecreationLosesData(nodesWithDynamicAddress, snapshot) ??
    (network === undefined
      ? undefined
      : refuseRepair(
          text('network {0} was created without a subnet', network),
          text('Connect the nodes to a network that was created with --subnet.'),
        ));
  if (refusal) {
    // CLUSTER MEET is just as safe without fixed addresses.
    // So the notice is `routine`, and does not keep a later round of repairs from sending it.
    const notice = text('The addresses cannot be fixed: {0}', refusal.why);
    return meetPlan.kind === 'repair'
      ? { ...meetPlan, sideEffects: [notice], routineSideEffects: [notice] }
      : refusal;
  }
  const recreateSteps = nodesWithDynamicAddress.map((n) => recreateStep(n, { kind: 'fixedAddress' }));
  const meetSteps = meetPlan.kind === 'repair' ? meetPlan.steps : [];
  const permanentPlan = createRepairPlan(
    repair,
    [...recreateSteps, ...meetSteps],
    recreationSideEffects(nodesWithDynamicAddress),
  );
  if (meetPlan.kind !== 'repair') return permanentPlan;
  return {
    kind: 'choose',
    question: text('The addresses may change again at the next start. What do you want to do?'),
    defaultStrategy: 'meet',
    strategies: [
      {
        name: 'meet',
        label: text('Introduce the nodes to each other at their current addresses'),
        plan: meetPlan,
      },
      {
        name: 'fixed-addresses',
        label: text('Give each container a fixed address, and introduce the nodes to each other'),
        plan: permanentPlan,
      },
    ],
  };
}

/**
 * Replicas reconnect every second, and a cluster node marked as failed is accepted again after a ping. But a replica
 * that is still waiting for an answer from the other network gives up only after `repl-timeout`, 60 s by default.
 */
const LINK_TIMEOUT_MS = 75_000;

/** Connects running containers to a network, if possible at the addresses where the other nodes look for them. */
export function planJoinNetwork(
  repair: RepairOf<'joinNetwork'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const { nodes, network } = repair;
  const targetNodes = snapshot.nodes.filter((n) => nodes.includes(n.id));
  const nodeWithoutContainer = targetNodes.find((n) => !n.container);
  if (nodeWithoutContainer)
    return refuseRepair(text('{0} does not run in a container on this engine', nodeWithoutContainer.name));
  const nodesOutsideNetwork = targetNodes.filter((n) => !networksOf(n)?.includes(network));
  if (nodesOutsideNetwork.length === 0)
    return refuseRepair(text('They are already connected to network {0}.', network));
  const joinSteps = nodesOutsideNetwork.map(
    (node): RepairStep => ({
      kind: 'join',
      what: text('{0} joins network {1}', node.name, network),
      node: toNodeRef(node),
      network,
      address: listedAddress(node, snapshot),
    }),
  );
  return createRepairPlan(
    repair,
    waitAfterLastStep(joinSteps, {
      what: text('The other nodes can reach {0}', joinNames(nodesOutsideNetwork)),
      timeoutMs: LINK_TIMEOUT_MS,
      describeUnmet: (currentSnapshot) =>
        nodesOutsideNetwork
          .map(({ id }) => describeMissingLink(currentSnapshot, id))
          .find((unmetReason) => unmetReason !== undefined),
    }),
  );
}

/** The address at which the other nodes look for a node, unless another node or the engine's host has it. */
function listedAddress(node: NodeSnapshot, snapshot: TopologySnapshot): string | undefined {
  const myId = clusterViewOf(node)?.myId;
  const listedAddresses =
    node.container?.disconnectedFromNetwork === undefined
      ? sortedClusterMembersIn(snapshot)
          .filter((c) => c.node.id !== node.id)
          .flatMap((c) => c.view.peers.find((p) => p.id === myId)?.ip || [])
      : snapshot.nodes
          .flatMap((one) => [myselfEntryOf(one) ?? [], peerAddressesOf(one)].flat())
          .flatMap(({ ip, port }) => (findNodeAt(snapshot, ip, port) === node ? ip : []));
  return listedAddresses.find(
    (ip) =>
      IP_ADDRESS_PATTERN.test(ip) &&
      !snapshot.nodes.some(({ container }) => container?.ip === ip || container?.gateways?.includes(ip)),
  );
}

const IP_ADDRESS_PATTERN = /^(\d+\.){3}\d+$|:/;

/** Describes why a node is not yet connected to its cluster or its master. */
function describeMissingLink(currentSnapshot: TopologySnapshot, id: string): string | undefined {
  const node = currentSnapshot.nodes.find((n) => n.id === id);
  if (node?.pollResult.kind === 'sentinel') return undefined;
  if (node?.pollResult.kind !== 'data') return `${node?.name ?? id}: ${node?.container?.status ?? 'gone'}`;
  const { cluster, replication } = node.pollResult;
  const disconnectedPeer = sortedClusterMembersIn(currentSnapshot).find(
    (c) => c.node.id !== id && c.view.peers.some((p) => p.id === cluster?.myId && !p.linkConnected),
  );
  if (disconnectedPeer) return `${disconnectedPeer.node.name} is not connected to ${node.name}`;
  return replication.role === 'replica' && replication.linkStatus === 'down'
    ? `${node.name}: link down`
    : undefined;
}

/** Nodes announce their host name in their pings. */
const HOSTNAME_GOSSIP_TIMEOUT_MS = 30_000;

/**
 * Makes every node reachable for clients on the engine's machine under the port it announces. First, unpublished ports
 * are published under the same number; then all cluster nodes announce this machine's host name.
 */
export function planPublishPort(
  repair: RepairOf<'publishPort'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const targetNodes = snapshot.nodes.filter((n) => repair.nodes.includes(n.id));
  const members = sortedClusterMembersIn(snapshot);
  const affectedNodes = snapshot.shape === 'cluster' ? snapshot.nodes : targetNodes;
  const unpublishedNodes = targetNodes.filter((n) => n.container?.publishedPort === undefined);
  const obstacle =
    recreationObstacle(targetNodes, snapshot) ?? refuseIfRecreationLosesData(unpublishedNodes, snapshot);
  if (obstacle) return obstacle;
  const remappedNode = affectedNodes.find(
    (n) => n.container?.publishedPort !== undefined && n.container?.publishedPort !== n.port,
  );
  if (remappedNode)
    return refuseRepair(
      text(
        '{0} listens on port {1}, but is published on a different port',
        remappedNode.name,
        remappedNode.port,
      ),
      withRecreationWarning(
        text('Recreate its container with the same port number on the host as in the container.'),
        [remappedNode],
      ),
    );
  const nodeWithSharedPort = unpublishedNodes.find((n) =>
    affectedNodes.some((o) => o.id !== n.id && o.port === n.port),
  );
  if (nodeWithSharedPort)
    return refuseRepair(
      text(
        '{0} listens on port {1}, which another node also uses',
        nodeWithSharedPort.name,
        nodeWithSharedPort.port,
      ),
    );
  const refusal = snapshot.shape === 'cluster' && refuseUnlessAllRespond(affectedNodes);
  if (refusal) return refusal;
  const steps = [
    ...unpublishedNodes.map((n) => recreateStep(n, { kind: 'publish' })),
    ...waitAfterLastStep(members.map(announceHostnameStep), ALL_ANNOUNCE_HOSTNAME_CONDITION),
  ];
  if (steps.length === 0) return refuseRepair(text('Their ports are already published.'));
  const sideEffects = unpublishedNodes.length > 0 ? recreationSideEffects(unpublishedNodes) : [];
  if (members.length > 0)
    sideEffects.push(
      text('Clients in containers will also be redirected to 127.0.0.1, where they cannot reach the nodes.'),
    );
  return createRepairPlan(repair, steps, sideEffects);
}

/** Only clients use the host name. The nodes themselves keep using addresses. */
const announceHostnameStep = ({ ref }: AddressedClusterMember): RepairStep =>
  configSetStep(ref, text('{0} announces itself as {1}', ref.name, ANNOUNCED_LOOPBACK), {
    'cluster-announce-hostname': ANNOUNCED_LOOPBACK,
    'cluster-preferred-endpoint-type': 'hostname',
  });

const ALL_ANNOUNCE_HOSTNAME_CONDITION: StepCondition = {
  what: text('Every node announces the others correctly'),
  timeoutMs: HOSTNAME_GOSSIP_TIMEOUT_MS,
  describeUnmet: requireOfEveryMember(({ node, view }) => {
    const peer = view.peers.find((p) => p.hostname !== ANNOUNCED_LOOPBACK);
    return peer && `${node.name}: ${peer.ip}:${peer.port} is ${peer.hostname ?? '-'}`;
  }),
};

type RecreationRepair = RepairOf<'moveSentinelFile' | 'recreateWithVolume' | 'loadModulesOnce'>;

/** Time to load the data and find the peers. */
const RECREATE_TIMEOUT_MS = 60_000;

/**
 * Re-creates containers with the same data, one after another, to change what cannot be changed in an existing one. The
 * old container is kept, stopped and renamed, until the new one responds.
 */
export function planRecreateContainers(
  repair: RecreationRepair,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const ids = repair.kind === 'moveSentinelFile' ? repair.sentinels : repair.nodes;
  const targetNodes = snapshot.nodes.filter((n) => ids.includes(n.id));
  const changes = targetNodes.flatMap((node) => {
    const change = changeFor(repair, node);
    return change ? { node, change } : [];
  });
  const nodes = changes.map(({ node }) => node);
  const obstacle = recreationObstacle(targetNodes, snapshot) ?? refuseIfRecreationLosesData(nodes, snapshot);
  if (obstacle) return obstacle;
  if (nodes.length === 0)
    return refuseRepair(text('There is nothing to repair: these nodes do not load any module twice.'));
  const steps = changes.map(({ node, change }) => recreateStep(node, change));
  return createRepairPlan(repair, steps, recreationSideEffects(nodes));
}

/** Undefined if a node needs no change, because it loads no module twice. */
function changeFor(repair: RecreationRepair, { evidence }: NodeSnapshot): ContainerChange | undefined {
  if (repair.kind === 'recreateWithVolume') return { kind: 'volume' };
  if (repair.kind === 'moveSentinelFile')
    return { kind: 'sentinelFile', path: evidence?.sentinelConfigFile?.path ?? repair.path };
  return evidence?.duplicateModules && { kind: 'modules', modules: evidence.duplicateModules };
}

/** Why these nodes' containers cannot be re-created now; undefined if they can. */
function recreationObstacle(
  nodes: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): RepairRefusal | undefined {
  const nodeWithoutContainer = nodes.find((n) => !n.container);
  if (nodeWithoutContainer)
    return refuseRepair(text('{0} does not run in a container on this engine', nodeWithoutContainer.name));
  const failingOverName = findFailingOverSentinel(snapshot);
  if (failingOverName !== undefined)
    return refuseRepair(text('{0} is failing over: wait until the failover has finished', failingOverName));
  return nodes.length === 0 ? refuseRepair(text('None of these nodes exists any longer.')) : undefined;
}

/** Why these nodes' containers must not be re-created: data would be deleted. Undefined if none would. */
function refuseIfRecreationLosesData(
  nodes: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): RepairRefusal | undefined {
  for (const node of nodes) {
    const { name, evidence } = node;
    const masterAtStart = evidence?.replicaOfAtStart;
    if (
      masterAtStart &&
      mayUpstreamReplaceData(findNodeAt(snapshot, masterAtStart.ip, masterAtStart.port), node, snapshot)
    )
      return refuseRepair(
        text(
          '{0} is a master, but it starts as a replica of {1}, which could replace its data',
          name,
          `${masterAtStart.ip}:${masterAtStart.port}`,
        ),
        text('Back up its data, then remove replicaof from its command or configuration file.'),
      );
    if (evidence?.container?.isAutoRemoved)
      return refuseRepair(
        text(
          '{0} was started with --rm: the engine would delete it, with its data, as soon as it stops',
          name,
        ),
        text('Back up its data, then create the container again without --rm.'),
      );
    const otherServers = evidence?.sharesContainerWith ?? [];
    if (otherServers.length > 0)
      return refuseRepair(
        text('The container of {0} also has the data of other servers: {1}', name, otherServers.join(', ')),
        text('Create a separate container for each server.'),
      );
  }
  return undefined;
}

/** A replica of the restarted master has lost its link, and so refuses to be replicated. An unknown server may not. */
function mayUpstreamReplaceData(
  upstream: NodeSnapshot | undefined,
  master: NodeSnapshot,
  snapshot: TopologySnapshot,
): boolean {
  if (!upstream) return true;
  const root = rootMaster(upstream, snapshot);
  return root !== undefined && root.id !== master.id;
}

function recreateStep(node: NodeSnapshot, change: ContainerChange): RepairStep {
  const isSentinel = node.intendedRole === 'sentinel';
  return {
    kind: 'recreate',
    change,
    commandsBeforeStop: commandsBeforeStop(node),
    what: text('The container of {0} is recreated with its data', node.name),
    node: toNodeRef(node),
    until: {
      what: text('{0} responds from its new container', node.name),
      timeoutMs: RECREATE_TIMEOUT_MS,
      describeUnmet: (currentSnapshot) => {
        const currentNode = currentSnapshot.nodes.find((o) => o.name === node.name);
        if (
          currentNode &&
          observedRole(currentNode) !== undefined &&
          currentNode.container?.id !== requireContainer(node).id
        )
          return undefined;
        return `${node.name}: ${currentNode?.container?.status ?? 'gone'}${isSentinel ? '' : ', loading'}`;
      },
    },
  };
}

/** The side effects of re-creating these nodes one after another. */
function recreationSideEffects(nodes: readonly NodeSnapshot[]): Text[] {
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
): RepairPlanResult {
  const nodes = snapshot.nodes.filter((n) => repair.nodes.includes(n.id));
  const nodeWithoutContainer = nodes.find((n) => !n.container);
  if (nodeWithoutContainer)
    return refuseRepair(text('{0} does not run in a container on this engine', nodeWithoutContainer.name));
  const pausedNodes = nodes.filter(isPaused);
  if (pausedNodes[0])
    return refuseRepair(
      text('{0} is paused', pausedNodes[0].name),
      undefined,
      manualStartOrUnpauseSteps(pausedNodes),
    );
  if (nodes.length === 0) return refuseRepair(text('None of these nodes exists any longer.'));
  return createRepairPlan(repair, nodes.map(renewCertificateStep), renewalSideEffects(nodes));
}

/**
 * Sentinels have no CONFIG command, and a node that does not answer cannot be told to reload, so both are restarted.
 * Stopped nodes stay stopped.
 */
function reloadMethodOf({ pollResult, container }: NodeSnapshot): RenewCertificatesStep['action'] {
  if (container?.state !== 'running') return 'atNextStart';
  return pollResult.kind === 'data' ? 'reload' : 'restart';
}

function renewCertificateStep(node: NodeSnapshot): RenewCertificatesStep {
  const reloadMethod = reloadMethodOf(node);
  return {
    kind: 'renewCertificates',
    action: reloadMethod,
    what: text('{0} gets a new certificate', node.name),
    node: toNodeRef(node),
    ...(reloadMethod === 'atNextStart' ? {} : { until: nodeRespondsCondition(node) }),
  };
}

function renewalSideEffects(nodes: readonly NodeSnapshot[]): Text[] {
  const nodesToRestart = nodes.filter((n) => reloadMethodOf(n) === 'restart');
  const authorityExpiries = nodes.flatMap(({ evidence }) =>
    evidence?.certificate && evidence.certificate.caExpiresAt - evidence.at < CERTIFICATE_EXPIRY_THRESHOLD_MS
      ? evidence.certificate.caExpiresAt
      : [],
  );
  const sideEffects = [text('Existing connections stay open; new ones use the new certificates.')];
  if (nodesToRestart.length > 0)
    sideEffects.push(text('These are restarted, one after another: {0}', joinNames(nodesToRestart)));
  if (authorityExpiries.length > 0)
    sideEffects.push(
      text(
        'The certificate authority (CA) is renewed too. Starting on {0}, clients that trust the old CA certificate need the new one. To get it, use {1}.',
        new Date(Math.min(...authorityExpiries)).toISOString().slice(0, 10),
        userActionTitle('getCaCertificate'),
      ),
    );
  return sideEffects;
}
