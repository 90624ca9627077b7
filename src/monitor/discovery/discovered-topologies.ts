import { networkInterfaces } from 'node:os';
import type { ContainerRow } from '../../docker/container-row';
import type { Engine } from '../../docker/engine';
import type {
  Answer,
  ContainerFacts,
  IntendedRole,
  NodeSnapshot,
  TopologySnapshot,
} from '../../domain/snapshot';
import type { Shape } from '../../domain/spec';
import { text } from '../../domain/text';
import { containerOf } from '../../domain/topology';
import { type Group, groupServers, type MissingPeer } from './group-servers';
import { identify, type TopologyIdentity } from './identity';
import { idsIn, kindOfAnswer, publishedPort, type ServerRecord } from './peer-references';

/** What a discovered topology's snapshot needs besides the group. */
interface SnapshotContext {
  readonly engine: string;
  readonly previous: TopologySnapshot | undefined;
  /** The server's latest answer, if it has been queried. */
  readonly answerOf: (server: ServerRecord) => Answer | undefined;
  /** ms since 1970. */
  readonly now: number;
}

/** Turns a group into a topology like those created here, without the parts that cannot be known. */
export function discoveredTopology(
  group: Group,
  { id, name }: TopologyIdentity,
  context: SnapshotContext,
): TopologySnapshot {
  const members = [...group.members].sort((a, b) => place(a) - place(b) || byName(a.name, b.name));
  const missing = [...group.missing].sort((a, b) => byName(ghostName(a), ghostName(b)));
  const roles = assignRoles(group, [...members, ...missing]);
  const nodes = [
    ...members.map((server) => memberNode(server, group, id, context)),
    ...missing.map((peer) => outsideNode(peer, id)),
  ].map((node, index) => {
    const { role, shard } = roles[index] ?? { role: 'replica', shard: 0 };
    return { ...node, intended: role, shard, index };
  });
  return {
    id,
    name,
    origin: 'discovered',
    shape: shapeOf(group),
    engine: context.engine,
    spec: undefined,
    state: 'complete',
    nodes,
    revision: (context.previous?.revision ?? 0) + 1,
  };
}

const place = ({ kind }: ServerRecord) => (kind === 'sentinel' ? 1 : 0);

const byName = (a: string, b: string) => a.localeCompare(b, 'en', { numeric: true });

const ghostName = ({ ip, port }: MissingPeer) => `${ip}:${port}`;

function shapeOf({ members, missing }: Group): Shape {
  if (members.some((s) => s.kind === 'cluster')) return 'cluster';
  const watched = [...members, ...missing].some((m) => m.kind === 'sentinel');
  return watched ? 'sentinel' : 'replication';
}

type Unseated = Omit<NodeSnapshot, 'intended' | 'shard' | 'index'>;

function memberNode(
  server: ServerRecord,
  group: Group,
  topology: string,
  context: SnapshotContext,
): Unseated {
  const { row, port } = server;
  const id = `${topology}/${server.id}`;
  const monitors = server.kind === 'sentinel' ? (group.monitors.get(server) ?? []) : undefined;
  const addresses = [...(group.addresses.get(server) ?? [])].filter((a) => a !== `${row.facts.ip}:${port}`);
  const before = context.previous?.nodes.find((n) => n.id === id);
  return {
    id,
    name: server.name,
    port,
    container: { ...row.facts, publishedPort: publishedPort(row, port) },
    ...(addresses.length > 0 ? { addresses } : {}),
    ...(monitors ? { monitors } : {}),
    ...(server.tls ? { tls: server.tls } : {}),
    answer: answerOf(server, before, monitors, context),
  };
}

function answerOf(
  server: ServerRecord,
  before: NodeSnapshot | undefined,
  monitors: readonly string[] | undefined,
  { answerOf, now }: SnapshotContext,
): Answer {
  const unasked = unaskedAnswer(server.row.facts, before?.answer, now);
  if (unasked) return unasked;
  const known = answerOf(server) ?? server.told;
  return known ? ownViews(known, monitors) : { kind: 'pending' };
}

/** Whether a node's server is asked at all. One that nobody else can reach is not, although it would answer us. */
export const isAsked = (container: ContainerFacts | undefined): boolean =>
  container?.state === 'running' && container.cutOffFrom === undefined && !container.machineIsAway;

/** The answer of a node that is not asked; undefined if it is. @param now ms since 1970 */
export function unaskedAnswer(
  container: ContainerFacts,
  before: Answer | undefined,
  now: number,
): Answer | undefined {
  if (isAsked(container)) return undefined;
  if (container.state !== 'running')
    return before?.kind === 'notRunning' ? before : { kind: 'notRunning', since: now };
  if (container.machineIsAway) return silentMachine(container.machine ?? '', before, now);
  const isKnown = before?.kind === 'unreachable' && before.reason === 'cutOff';
  const cause = `disconnected from network ${container.cutOffFrom}`;
  return isKnown ? before : { kind: 'unreachable', since: now, reason: 'cutOff', cause };
}

function silentMachine(machine: string, before: Answer | undefined, now: number): Answer {
  const cause = `${machine} is not responding`;
  if (before?.kind === 'unreachable' && before.cause === cause) return before;
  const failure = {
    what: text('{0} is not responding', machine),
    why: undefined,
    next: undefined,
  };
  return { kind: 'unreachable', since: now, reason: 'timeout', cause, failure };
}

/** A sentinel's answer, limited to the masters of this topology. It may monitor others as well. */
export function ownViews(answer: Answer, monitors: readonly string[] | undefined): Answer {
  if (answer.kind !== 'sentinel' || !monitors) return answer;
  return { ...answer, views: answer.views.filter((view) => monitors.includes(view.masterName)) };
}

/** A node that others mention but that has no container here. It is shown, but no actions are available. */
function outsideNode(peer: MissingPeer, topology: string): Unseated {
  const name = ghostName(peer);
  const answer: Answer = { kind: 'notAsked', reason: 'elsewhere' };
  return { id: `${topology}/${name}`, name, host: peer.ip, port: peer.port, answer };
}

/** A node's role and shard in a discovered topology. No plan exists, so they are derived from the nodes' answers. */
interface AssignedRole {
  readonly role: IntendedRole;
  readonly shard: number | undefined;
}

type Member = ServerRecord | MissingPeer;

/** The roles of a group's members and missing peers, in the given order. */
function assignRoles(group: Group, ordered: readonly Member[]): readonly AssignedRole[] {
  const peers = group.members.flatMap(({ told }) =>
    told?.kind === 'data' && told.cluster ? told.cluster.peers : [],
  );
  if (peers.length === 0) return plainSeats(ordered);
  const idOf = (m: Member) => ('row' in m ? m.ids.find((id) => peers.some((p) => p.id === id)) : m.id);
  const shards = new Map<string, number>();
  return ordered.map((member) => {
    const id = idOf(member);
    const own = 'row' in member && member.told?.kind === 'data' ? member.told.cluster : undefined;
    // A node's own view of itself takes precedence over the views of others.
    const line = own?.peers.find((p) => p.id === own.myId) ?? peers.find((p) => p.id === id);
    const head = line?.masterId ?? id ?? 'unknown';
    if (!shards.has(head)) shards.set(head, shards.size);
    const fallen = line?.flags.includes('fail') && line.slots.length === 0;
    return { role: line && !line.masterId && !fallen ? 'master' : 'replica', shard: shards.get(head) };
  });
}

/**
 * Outside clusters, there is a single shard. A node that does not report its role counts as a replica if there is a
 * master.
 */
function plainSeats(ordered: readonly Member[]): AssignedRole[] {
  const isSentinel = (m: Member) => m.kind === 'sentinel';
  const saysMaster = (m: Member) =>
    'row' in m && m.told?.kind === 'data' && m.told.replication.role === 'master';
  const silent = ordered.find((m) => !isSentinel(m) && !('row' in m && m.told));
  const head = ordered.some(saysMaster) ? undefined : silent;
  return ordered.map((m) =>
    isSentinel(m)
      ? { role: 'sentinel', shard: undefined }
      : { role: saysMaster(m) || m === head ? 'master' : 'replica', shard: 0 },
  );
}

interface DiscoveryInput {
  readonly servers: readonly ServerRecord[];
  readonly rows: readonly ContainerRow[];
  /** Topologies created here: a discovered server may replicate or monitor one of them. */
  readonly ours: readonly TopologySnapshot[];
  readonly previous: ReadonlyMap<string, TopologySnapshot>;
}

interface FoundOn {
  readonly engine: Engine;
  /** ms since 1970. */
  readonly now: number;
  readonly answerOf: (server: ServerRecord) => Answer | undefined;
}

/** Groups the discovered servers into topologies. */
export function discoveredTopologies(
  input: DiscoveryInput,
  { engine, now, answerOf }: FoundOn,
): TopologySnapshot[] {
  const hostAddresses = engine.local
    ? Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((one) => one.address))
    : [];
  const groups = groupServers([...input.servers, ...ourServers(input)], hostAddresses);
  return [...identify(groups, engine.id)].map(([group, identity]) => {
    const previous = input.previous.get(identity.id);
    return discoveredTopology(group, identity, { engine: engine.id, previous, answerOf, now });
  });
}

function ourServers({ rows, ours }: DiscoveryInput): ServerRecord[] {
  const nodes = new Map(ours.flatMap((t) => t.nodes).map((n) => [containerOf(n).id, n]));
  return rows.flatMap((row): ServerRecord[] => {
    const node = nodes.get(row.facts.id);
    if (!node) return [];
    const { answer, port, name, intended } = node;
    const told = answer.kind === 'data' || answer.kind === 'sentinel' ? answer : undefined;
    const kind = told ? kindOfAnswer(told) : intended === 'sentinel' ? 'sentinel' : 'data';
    const ids = told ? idsIn(told) : [];
    const id = row.facts.name;
    return [{ row, port, id, name, kind, aliases: [name], ours: true, told, ids, before: undefined }];
  });
}
