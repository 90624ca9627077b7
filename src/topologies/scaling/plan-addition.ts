import { isLoadingData } from '../../core/model/answers/node-answers';
import { monitoredName } from '../../core/model/health/node-health';
import { namesOf } from '../../core/model/node-names';
import { quorumRemarks } from '../../core/model/sizes';
import { openSlots, slotOwners } from '../../core/model/slots/slot-owners';
import type { IntendedRole, TopologySnapshot } from '../../core/model/snapshot';
import { defaultSpec, type SentinelSpec, type Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { hostOf, mastersOf, observedRole, sentinelNodes } from '../../core/model/topology';
import { MAX_NODES } from '../../core/model/validate-spec';
import { machineToWaitFor, placeNodes } from '../create/placement';
import type { AddressedNode } from '../create/plan-topology';
import { type FailoverStep, settingQuorum, stepOn } from '../failover/failover-plan';
import { failingOver } from '../failover/plan-failover';

export type AdditionRequest =
  /** A master without slots, and its replicas. */
  | { readonly kind: 'shard'; readonly replicas: number }
  /** One more replica. */
  | {
      readonly kind: 'replica';
      /** Snapshot id of the master to replicate. */
      readonly of: string;
    }
  /** Sentinels. The first ones turn a replication topology into a Sentinel topology. */
  | {
      readonly kind: 'sentinels';
      readonly count: number;
      /** Applies to all sentinels, including existing ones. */
      readonly quorum: number;
    };

/** Free addresses and ports on the engine, one of each per new node. */
export interface AddressAllocation {
  readonly addresses: readonly string[];
  readonly ports: readonly number[];
  /** The machines of a Swarm that respond; none for a single engine. */
  readonly machines: readonly string[];
}

/** Everything that an addition will do, as plain data. */
export interface AdditionPlan {
  readonly kind: 'add';
  readonly request: AdditionRequest;
  readonly topologyId: string;
  /** The topology's spec after the addition, which is written to the labels of the new containers. */
  readonly spec: Spec;
  readonly network: string;
  readonly places: readonly AddressedNode[];
  readonly steps: readonly FailoverStep[];
  /** What the user should know, one sentence each. */
  readonly remarks: readonly Text[];
}

interface NoAddition {
  readonly kind: 'cannot';
  readonly why: Text;
}

/** Why this addition is not possible right now; undefined if it is. */
export function additionObstacle(snapshot: TopologySnapshot, request: AdditionRequest): Text | undefined {
  return general(snapshot, request) ?? stateObstacle(snapshot) ?? requestObstacle(snapshot, request);
}

function general(snapshot: TopologySnapshot, request: AdditionRequest): Text | undefined {
  const { name, origin, state, spec, nodes, joining = [] } = snapshot;
  if (origin !== 'created')
    return text('{0} was not created by this extension, so nodes cannot be added to it here', name);
  if (state !== 'complete' || !spec) return text('{0} is incomplete', name);
  if (joining.length > 0)
    return text('{0} is still being added. First finish adding it, or remove it', namesOf(joining));
  if (request.kind === 'sentinels' && request.count < 1) return text('At least 1 sentinel.');
  if (nodes.length + requestedNodes(request) > MAX_NODES)
    return text('At most {0} nodes on one engine.', MAX_NODES);
  return undefined;
}

/** All existing nodes must respond, so that they can meet the new node and confirm that they know it. */
function stateObstacle(snapshot: TopologySnapshot): Text | undefined {
  // A machine without a Docker context is up, and may never have had one.
  const machine =
    snapshot.absentMachines?.find(({ state }) => state !== 'unreachable')?.name ?? machineToWaitFor(snapshot);
  if (machine !== undefined)
    return text('The machine {0} is not responding, and more nodes of this topology may be on it', machine);
  const silent = snapshot.nodes.find((n) => n.answer.kind !== 'data' && n.answer.kind !== 'sentinel');
  if (silent && isLoadingData(silent)) return text('{0} is loading its data', silent.name);
  if (silent)
    return text(
      '{0} is not responding: start or remove it first, so that every node learns about the new one',
      silent.name,
    );
  if (snapshot.shape === 'cluster') return clusterObstacle(snapshot);
  const masters = mastersOf(snapshot);
  if (masters.length !== 1)
    return text('{0} nodes claim to be master, but there must be exactly one master', masters.length);
  const busy = failingOver(snapshot);
  return busy === undefined ? undefined : text('{0} is already failing over', busy);
}

function clusterObstacle(snapshot: TopologySnapshot): Text | undefined {
  const owners = slotOwners(snapshot);
  if (owners.unservedCount > 0) return text('{0} slots are not served by any master', owners.unservedCount);
  if (owners.disputed.length > 0) return text('The nodes disagree about slot ownership');
  if (openSlots(snapshot).length > 0) return text('Slots are being migrated, or were left open');
  return undefined;
}

function requestObstacle(
  { shape, nodes, name }: TopologySnapshot,
  request: AdditionRequest,
): Text | undefined {
  switch (request.kind) {
    case 'shard':
      return shape === 'cluster'
        ? undefined
        : text('{0} is not a cluster, so it cannot have more than one master', name);
    case 'sentinels':
      return shape === 'cluster' ? text('A cluster fails over automatically, without sentinels') : undefined;
    case 'replica': {
      const master = nodes.find((n) => n.id === request.of);
      return master && observedRole(master) === 'master'
        ? undefined
        : text('The selected node is not a responding master.');
    }
  }
}

function creating(place: AddressedNode): FailoverStep {
  const { container, port, address, machine } = place;
  const facts = [container, port, address];
  const what =
    machine === undefined
      ? text('Container {0} is created and started, with port {1} and address {2}', ...facts)
      : text(
          'Container {0} is created and started on machine {3}, with port {1} and address {2}',
          ...facts,
          machine,
        );
  return stepOn(place, what);
}

function joining(
  snapshot: TopologySnapshot,
  request: AdditionRequest,
  places: readonly AddressedNode[],
): FailoverStep[] {
  const { nodes } = snapshot;
  const { name: master = '?', address = '?', port = '?' } = masterFor(snapshot, request, places) ?? {};
  if (request.kind === 'sentinels') {
    const { quorum } = request;
    const name = monitoredName(snapshot);
    const monitor = `SENTINEL MONITOR ${name} ${address} ${port} ${quorum}`;
    return [
      ...sentinelNodes(snapshot).map((s) => settingQuorum(s, name, quorum)),
      ...places.map((p) => stepOn(p, text('{0} monitors {1}', p.name, master), monitor)),
    ];
  }
  const follows = ({ name }: AddressedNode): Text => text('{0} follows {1}', name, master);
  if (snapshot.shape !== 'cluster')
    return places.map((p) => stepOn(p, follows(p), `REPLICAOF ${address} ${port}`, 'CONFIG REWRITE'));
  const meet = places.map((p) => `CLUSTER MEET ${p.address} ${p.port}`);
  const copies = ({ name }: AddressedNode): Text =>
    text('{0} gets a copy of the function libraries that the other masters have', name);
  return [
    stepOn(nodes[0] ?? { name: '' }, text('Each of the {0} nodes meets the new ones', nodes.length), ...meet),
    ...places.filter((p) => p.role === 'master').map((p) => stepOn(p, copies(p), 'FUNCTION RESTORE')),
    ...places.filter((p) => p.role === 'replica').map((p) => stepOn(p, follows(p), 'CLUSTER REPLICATE')),
  ];
}

function masterFor(
  { nodes }: TopologySnapshot,
  request: AdditionRequest,
  places: readonly AddressedNode[],
): { name: string; address: string | undefined; port: number } | undefined {
  if (request.kind === 'shard') return places[0];
  const found = nodes.find((n) =>
    request.kind === 'replica' ? n.id === request.of : observedRole(n) === 'master',
  );
  return found && { name: found.name, address: hostOf(found), port: found.port };
}

export function requestedNodes(request: AdditionRequest): number {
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
function newPlaces(
  snapshot: TopologySnapshot,
  request: AdditionRequest,
  allocation: AddressAllocation,
): AddressedNode[] {
  const nodes = [...snapshot.nodes, ...(snapshot.joining ?? [])];
  // A node whose container was removed still has its volume, which is named after it.
  const known = [...nodes, ...(snapshot.missing?.nodes ?? [])];
  const firstIndex = 1 + Math.max(-1, ...known.map((n) => n.index));
  const firstSentinel = 1 + Math.max(0, ...known.map((n) => sentinelNumber(n.name)));
  const shard = shardFor(snapshot, request);
  const places = Array.from({ length: requestedNodes(request) }, (_, i): AddressedNode => {
    const port = allocation.ports[i] ?? 0;
    const role = roleOf(request, i);
    const plain = `${snapshot.name}-${port}`;
    const name = role === 'sentinel' ? `sentinel-${firstSentinel + i}` : plain;
    const container = role === 'sentinel' ? `${snapshot.name}-${name}` : plain;
    return {
      name,
      container,
      role,
      index: firstIndex + i,
      shard,
      port,
      address: allocation.addresses[i] ?? '',
    };
  });
  const present = nodes.map((node) => ({
    role: ('answer' in node && observedRole(node)) || node.intended,
    shard: node.shard,
    machine: node.container?.machine,
  }));
  return placeNodes(places, allocation.machines, present);
}

const sentinelNumber = (name: string) => Number(/^sentinel-(\d+)$/.exec(name)?.[1] ?? 0);

function roleOf(request: AdditionRequest, i: number): IntendedRole {
  if (request.kind === 'sentinels') return 'sentinel';
  return request.kind === 'shard' && i === 0 ? 'master' : 'replica';
}

function shardFor({ nodes }: TopologySnapshot, request: AdditionRequest): number | undefined {
  switch (request.kind) {
    case 'shard':
      return 1 + Math.max(-1, ...nodes.map((n) => n.shard ?? -1));
    case 'replica':
      return nodes.find((n) => n.id === request.of)?.shard;
    case 'sentinels':
      return undefined;
  }
}

/** Plans an addition from a snapshot and the engine's free addresses and ports. Pure. */
export function planAddition(
  snapshot: TopologySnapshot,
  request: AdditionRequest,
  allocation: AddressAllocation,
): AdditionPlan | NoAddition {
  const why = additionObstacle(snapshot, request);
  if (why) return { kind: 'cannot', why };
  const places = newPlaces(snapshot, request, allocation);
  const spec = snapshot.spec && specAfter(snapshot.spec, request, allocation.ports[0] ?? 0);
  const network = snapshot.nodes.find((n) => n.container?.networkName)?.container?.networkName;
  if (!spec || network === undefined)
    return { kind: 'cannot', why: text('{0} is incomplete', snapshot.name) };
  return {
    kind: 'add',
    request,
    topologyId: snapshot.id,
    spec,
    network,
    places,
    steps: [...places.map(creating), ...joining(snapshot, request, places)],
    remarks: remarks(snapshot, request),
  };
}

export const NO_SLOTS_YET: Text = text('The new master has no slots until some are moved to it.');

function remarks(snapshot: TopologySnapshot, request: AdditionRequest): Text[] {
  switch (request.kind) {
    case 'shard':
      return [
        NO_SLOTS_YET,
        ...(request.replicas === 0
          ? [text('Without replicas, the slots of a master are unavailable while it is stopped.')]
          : []),
      ];
    case 'replica':
      return [text('The new replica gets a copy of its master’s data.')];
    case 'sentinels': {
      const present = sentinelNodes(snapshot).length;
      const changed = present === 0 ? [text('{0} becomes a Sentinel topology', snapshot.name)] : [];
      return [...changed, ...quorumRemarks(present + request.count, request.quorum)];
    }
  }
}

/** The spec after an addition; undefined if the request does not fit the topology's shape. */
function specAfter(spec: Spec, request: AdditionRequest, firstPort: number): Spec | undefined {
  if (spec.shape === 'cluster') {
    if (request.kind === 'sentinels') return undefined;
    return request.kind === 'shard' ? { ...spec, masters: spec.masters + 1 } : spec;
  }
  if (request.kind === 'shard') return undefined;
  if (request.kind === 'replica') return { ...spec, replicas: spec.replicas + 1 };
  const { count, quorum } = request;
  if (spec.shape === 'sentinel') return { ...spec, sentinels: spec.sentinels + count, quorum };
  const usual = defaultSpec('sentinel', spec.name, spec.image) as SentinelSpec;
  return { ...usual, ...spec, shape: 'sentinel', sentinels: count, quorum, firstSentinelPort: firstPort };
}
