import { monitoredMasterName } from '../../core/model/health/node-health';
import { joinNames } from '../../core/model/node-names';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import { quorumRemarks } from '../../core/model/sizes';
import { openSlots, slotOwners } from '../../core/model/slots/slot-owners';
import type { IntendedRole, TopologySnapshot } from '../../core/model/snapshot';
import { defaultSpec, type SentinelSpec, type Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { hostOf, mastersOf, observedRole, sentinelNodes } from '../../core/model/topology';
import { MAX_NODES } from '../../core/model/validate-spec';
import type { AddressAllocation } from '../create/address-allocation';
import { assignNodesToMachines } from '../create/placement';
import type { AddressedNode } from '../create/plan-topology';
import { findMachineBlockingChange } from '../create/unlisted-machines';
import { createNodeCommandStep, type NodeCommandStep, setQuorumStep } from '../failover/failover-plan';
import { findFailingOverSentinel } from '../nodes/shard-roles';

export type NodeAdditionRequest =
  /** A master without slots, and its replicas. */
  | { readonly kind: 'shard'; readonly replicas: number }
  /** One more replica. */
  | {
      readonly kind: 'replica';
      /** Snapshot id of the master to replicate. */
      readonly masterId: string;
    }
  /** Sentinels. The first ones turn a replication topology into a Sentinel topology. */
  | {
      readonly kind: 'sentinels';
      readonly count: number;
      /** Applies to all sentinels, including existing ones. */
      readonly quorum: number;
    };

/** Everything that an addition will do, as plain data. */
export interface NodeAdditionPlan {
  readonly kind: 'add';
  readonly request: NodeAdditionRequest;
  readonly topologyId: string;
  /** The topology's spec after the addition, which is written to the labels of the new containers. */
  readonly spec: Spec;
  readonly network: string;
  readonly newNodes: readonly AddressedNode[];
  readonly steps: readonly NodeCommandStep[];
  /** Facts that the user should know, one sentence each. */
  readonly remarks: readonly Text[];
}

interface ImpossibleAddition {
  readonly kind: 'cannot';
  readonly why: Text;
}

/** Why this addition is not possible right now; undefined if it is. */
export function whyCannotAddNodes(
  snapshot: TopologySnapshot,
  request: NodeAdditionRequest,
): Text | undefined {
  return generalObstacle(snapshot, request) ?? stateObstacle(snapshot) ?? requestObstacle(snapshot, request);
}

function generalObstacle(snapshot: TopologySnapshot, request: NodeAdditionRequest): Text | undefined {
  const { name, origin, state, spec, nodes, joiningNodes: joining = [] } = snapshot;
  if (origin !== 'created')
    return text('{0} was not created by this extension, so nodes cannot be added to it here', name);
  if (state !== 'complete' || !spec) return text('{0} is incomplete', name);
  if (joining.length > 0)
    return text('{0} is still being added. First finish adding it, or remove it', joinNames(joining));
  if (request.kind === 'sentinels' && request.count < 1) return text('At least 1 sentinel.');
  if (nodes.length + requestedNodeCount(request) > MAX_NODES)
    return text('At most {0} nodes on one engine.', MAX_NODES);
  return undefined;
}

/** All existing nodes must respond, so that they can meet the new node and confirm that they know it. */
function stateObstacle(snapshot: TopologySnapshot): Text | undefined {
  // A machine without a Docker context is up, and may never have had one.
  const machine =
    snapshot.unreachableMachines?.find(({ state }) => state !== 'unreachable')?.name ??
    findMachineBlockingChange(snapshot);
  if (machine !== undefined)
    return text('The machine {0} is not responding, and more nodes of this topology may be on it', machine);
  const unresponsiveNode = snapshot.nodes.find(
    (n) => n.pollResult.kind !== 'data' && n.pollResult.kind !== 'sentinel',
  );
  if (unresponsiveNode && isLoadingData(unresponsiveNode))
    return text('{0} is loading its data', unresponsiveNode.name);
  if (unresponsiveNode)
    return text(
      '{0} is not responding: start or remove it first, so that every node learns about the new one',
      unresponsiveNode.name,
    );
  if (snapshot.shape === 'cluster') return clusterObstacle(snapshot);
  const masters = mastersOf(snapshot);
  if (masters.length !== 1)
    return text('{0} nodes claim to be master, but there must be exactly one master', masters.length);
  const failingOverSentinel = findFailingOverSentinel(snapshot);
  return failingOverSentinel === undefined
    ? undefined
    : text('{0} is already failing over', failingOverSentinel);
}

function clusterObstacle(snapshot: TopologySnapshot): Text | undefined {
  const owners = slotOwners(snapshot);
  if (owners.unservedCount > 0) return text('{0} slots are not served by any master', owners.unservedCount);
  if (owners.disputedSlots.length > 0) return text('The nodes disagree about slot ownership');
  if (openSlots(snapshot).length > 0) return text('Slots are being migrated, or were left open');
  return undefined;
}

function requestObstacle(
  { shape, nodes, name }: TopologySnapshot,
  request: NodeAdditionRequest,
): Text | undefined {
  switch (request.kind) {
    case 'shard':
      return shape === 'cluster'
        ? undefined
        : text('{0} is not a cluster, so it cannot have more than one master', name);
    case 'sentinels':
      return shape === 'cluster' ? text('A cluster fails over automatically, without sentinels') : undefined;
    case 'replica': {
      const master = nodes.find((n) => n.id === request.masterId);
      return master && observedRole(master) === 'master'
        ? undefined
        : text('The selected node is not a responding master.');
    }
  }
}

function containerCreationStep(node: AddressedNode): NodeCommandStep {
  const { container, port, address, machine } = node;
  const args = [container, port, address];
  const what =
    machine === undefined
      ? text('Container {0} is created and started, with port {1} and address {2}', ...args)
      : text(
          'Container {0} is created and started on machine {3}, with port {1} and address {2}',
          ...args,
          machine,
        );
  return createNodeCommandStep(node, what);
}

function joinSteps(
  snapshot: TopologySnapshot,
  request: NodeAdditionRequest,
  newNodes: readonly AddressedNode[],
): NodeCommandStep[] {
  const { nodes } = snapshot;
  const { name: master = '?', address = '?', port = '?' } = masterFor(snapshot, request, newNodes) ?? {};
  if (request.kind === 'sentinels') {
    const { quorum } = request;
    const masterName = monitoredMasterName(snapshot);
    const monitorCommand = `SENTINEL MONITOR ${masterName} ${address} ${port} ${quorum}`;
    return [
      ...sentinelNodes(snapshot).map((s) => setQuorumStep(s, masterName, quorum)),
      ...newNodes.map((p) =>
        createNodeCommandStep(p, text('{0} monitors {1}', p.name, master), monitorCommand),
      ),
    ];
  }
  const describeFollow = ({ name }: AddressedNode): Text => text('{0} follows {1}', name, master);
  if (snapshot.shape !== 'cluster')
    return newNodes.map((p) =>
      createNodeCommandStep(p, describeFollow(p), `REPLICAOF ${address} ${port}`, 'CONFIG REWRITE'),
    );
  const meetCommands = newNodes.map((p) => `CLUSTER MEET ${p.address} ${p.port}`);
  const describeFunctionCopy = ({ name }: AddressedNode): Text =>
    text('{0} gets a copy of the function libraries that the other masters have', name);
  return [
    createNodeCommandStep(
      nodes[0] ?? { name: '' },
      text('Each of the {0} nodes meets the new ones', nodes.length),
      ...meetCommands,
    ),
    ...newNodes
      .filter((p) => p.role === 'master')
      .map((p) => createNodeCommandStep(p, describeFunctionCopy(p), 'FUNCTION RESTORE')),
    ...newNodes
      .filter((p) => p.role === 'replica')
      .map((p) => createNodeCommandStep(p, describeFollow(p), 'CLUSTER REPLICATE')),
  ];
}

function masterFor(
  { nodes }: TopologySnapshot,
  request: NodeAdditionRequest,
  newNodes: readonly AddressedNode[],
): { name: string; address: string | undefined; port: number } | undefined {
  if (request.kind === 'shard') return newNodes[0];
  const master = nodes.find((n) =>
    request.kind === 'replica' ? n.id === request.masterId : observedRole(n) === 'master',
  );
  return master && { name: master.name, address: hostOf(master), port: master.port };
}

export function requestedNodeCount(request: NodeAdditionRequest): number {
  switch (request.kind) {
    case 'shard':
      return 1 + request.replicas;
    case 'replica':
      return 1;
    case 'sentinels':
      return request.count;
  }
}

/** The new nodes, with unused names and indexes and the allocated addresses and ports. */
function planNewNodes(
  snapshot: TopologySnapshot,
  request: NodeAdditionRequest,
  allocation: AddressAllocation,
): AddressedNode[] {
  const nodes = [...snapshot.nodes, ...(snapshot.joiningNodes ?? [])];
  // A node whose container was removed still has its volume, which is named after it.
  const nodesIncludingRemoved = [...nodes, ...(snapshot.missingParts?.nodes ?? [])];
  const firstNewIndex = 1 + Math.max(-1, ...nodesIncludingRemoved.map((n) => n.index));
  const firstSentinelNumber = 1 + Math.max(0, ...nodesIncludingRemoved.map((n) => sentinelNumber(n.name)));
  const shard = shardOfNewNodes(snapshot, request);
  const newNodes = Array.from({ length: requestedNodeCount(request) }, (_, i): AddressedNode => {
    const port = allocation.ports[i] ?? 0;
    const role = roleOfNewNode(request, i);
    const dataNodeName = `${snapshot.name}-${port}`;
    const name = role === 'sentinel' ? `sentinel-${firstSentinelNumber + i}` : dataNodeName;
    const container = role === 'sentinel' ? `${snapshot.name}-${name}` : dataNodeName;
    return {
      name,
      container,
      role,
      index: firstNewIndex + i,
      shard,
      port,
      address: allocation.addresses[i] ?? '',
    };
  });
  const existingNodes = nodes.map((node) => ({
    role: ('pollResult' in node && observedRole(node)) || node.intendedRole,
    shard: node.shard,
    machine: node.container?.machine,
  }));
  return assignNodesToMachines(newNodes, allocation.machines, existingNodes);
}

const sentinelNumber = (name: string) => Number(/^sentinel-(\d+)$/.exec(name)?.[1] ?? 0);

function roleOfNewNode(request: NodeAdditionRequest, index: number): IntendedRole {
  if (request.kind === 'sentinels') return 'sentinel';
  return request.kind === 'shard' && index === 0 ? 'master' : 'replica';
}

function shardOfNewNodes({ nodes }: TopologySnapshot, request: NodeAdditionRequest): number | undefined {
  switch (request.kind) {
    case 'shard':
      return 1 + Math.max(-1, ...nodes.map((n) => n.shard ?? -1));
    case 'replica':
      return nodes.find((n) => n.id === request.masterId)?.shard;
    case 'sentinels':
      return undefined;
  }
}

/** Plans an addition from a snapshot and the engine's free addresses and ports. Pure. */
export function planAddition(
  snapshot: TopologySnapshot,
  request: NodeAdditionRequest,
  allocation: AddressAllocation,
): NodeAdditionPlan | ImpossibleAddition {
  const why = whyCannotAddNodes(snapshot, request);
  if (why) return { kind: 'cannot', why };
  const newNodes = planNewNodes(snapshot, request, allocation);
  const spec = snapshot.spec && specAfterAddition(snapshot.spec, request, allocation.ports[0] ?? 0);
  const network = snapshot.nodes.find((n) => n.container?.networkName)?.container?.networkName;
  if (!spec || network === undefined)
    return { kind: 'cannot', why: text('{0} is incomplete', snapshot.name) };
  return {
    kind: 'add',
    request,
    topologyId: snapshot.id,
    spec,
    network,
    newNodes,
    steps: [...newNodes.map(containerCreationStep), ...joinSteps(snapshot, request, newNodes)],
    remarks: additionRemarks(snapshot, request),
  };
}

export const NO_SLOTS_YET_REMARK: Text = text('The new master has no slots until some are moved to it.');

function additionRemarks(snapshot: TopologySnapshot, request: NodeAdditionRequest): Text[] {
  switch (request.kind) {
    case 'shard':
      return [
        NO_SLOTS_YET_REMARK,
        ...(request.replicas === 0
          ? [text('Without replicas, the slots of a master are unavailable while it is stopped.')]
          : []),
      ];
    case 'replica':
      return [text('The new replica gets a copy of its master’s data.')];
    case 'sentinels': {
      const sentinelCount = sentinelNodes(snapshot).length;
      const shapeRemarks =
        sentinelCount === 0 ? [text('{0} becomes a Sentinel topology', snapshot.name)] : [];
      return [...shapeRemarks, ...quorumRemarks(sentinelCount + request.count, request.quorum)];
    }
  }
}

/** The spec after an addition; undefined if the request does not fit the topology's shape. */
function specAfterAddition(spec: Spec, request: NodeAdditionRequest, firstPort: number): Spec | undefined {
  if (spec.shape === 'cluster') {
    if (request.kind === 'sentinels') return undefined;
    return request.kind === 'shard' ? { ...spec, masters: spec.masters + 1 } : spec;
  }
  if (request.kind === 'shard') return undefined;
  if (request.kind === 'replica') return { ...spec, replicas: spec.replicas + 1 };
  const { count, quorum } = request;
  if (spec.shape === 'sentinel') return { ...spec, sentinels: spec.sentinels + count, quorum };
  const defaults = defaultSpec('sentinel', spec.name, spec.image) as SentinelSpec;
  return { ...defaults, ...spec, shape: 'sentinel', sentinels: count, quorum, firstSentinelPort: firstPort };
}
