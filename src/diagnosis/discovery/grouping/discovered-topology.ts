import { isLocalhost } from '../../../core/model/addresses/addresses';
import { ownViews, unaskedAnswer } from '../../../core/model/answers/node-answers';
import type { Answer, ContainerFacts, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import type { Shape } from '../../../core/model/spec';
import { oncePer } from '../../../core/model/util/collections';
import { addressesOfHost } from './address-resolver';
import type { Group, MissingPeer } from './group-servers';
import { addressOf } from './peer-finder';
import { namespaceOf, publishedPort, type ServerRecord } from './sighting';

interface SnapshotContext {
  readonly engine: string;
  /** The addresses of the network interfaces of the engine's host, if they are known. */
  readonly hostAddresses?: readonly string[];
  readonly previous: TopologySnapshot | undefined;
  /** The server's latest answer, if it has been queried. */
  readonly answerOf: (server: ServerRecord) => Answer | undefined;
  /** ms since 1970. */
  readonly now: number;
}

/** Turns a group into a topology like those created here, without the parts that cannot be known. */
export function discoveredTopology(
  group: Group,
  { id, name, doubt }: Pick<TopologySnapshot, 'id' | 'name' | 'doubt'>,
  context: SnapshotContext,
): TopologySnapshot {
  const members = [...group.members].sort((a, b) => place(a) - place(b) || byName(a.name, b.name));
  const missing = [...group.missing].sort((a, b) => byName(addressOf(a), addressOf(b)));
  const roles = assignRoles(group, [...members, ...missing]);
  const nodes = [
    ...members.map((server) => memberNode(server, group, id, context)),
    ...missing.map((peer) => outsideNode(peer, id)),
  ].map((node, index) => ({ ...node, ...(roles[index] ?? NO_ROLE), index }));
  return {
    id,
    name,
    origin: 'discovered',
    shape: shapeOf(group),
    engine: context.engine,
    spec: undefined,
    state: 'complete',
    nodes,
    hostAddresses: addressesOfHost(members, context.hostAddresses ?? []),
    ...(doubt && { doubt }),
    revision: (context.previous?.revision ?? 0) + 1,
  };
}

const place = ({ kind }: ServerRecord) => (kind === 'sentinel' ? 1 : 0);

const byName = (a: string, b: string) => a.localeCompare(b, 'en', { numeric: true });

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
  const facts = meetOnLoopback(group) ? onLoopback(row.facts) : row.facts;
  const addresses = [...(group.addresses.get(server) ?? [])].filter((a) => a !== `${facts.ip}:${port}`);
  const before = context.previous?.nodes.find((n) => n.id === id);
  const unasked = unaskedAnswer(row.facts, before?.answer, context.now);
  const known = context.answerOf(server) ?? server.told;
  return {
    id,
    name: server.name,
    port,
    container: { ...facts, publishedPort: publishedPort(row, port) },
    ...(addresses.length > 0 ? { addresses } : {}),
    ...(monitors ? { monitors } : {}),
    ...(server.tls ? { tls: server.tls } : {}),
    answer: unasked ?? (known ? ownViews(known, monitors) : { kind: 'pending' }),
  };
}

/** Whether containers share one network namespace and know each other there by a loopback address. */
const meetOnLoopback = oncePer(
  ({ members, addresses }: Group): boolean =>
    members.some(({ row }) => row.joins !== undefined && !row.hostNetwork) &&
    new Set(members.map(({ row }) => namespaceOf(row))).size === 1 &&
    members.some((s) => [...(addresses.get(s) ?? [])].some((one) => isLocalhost(one.replace(/:\d+$/, '')))),
);

/** Failovers and repairs must use the address that the servers use: to a sentinel, any other is another server. */
const onLoopback = (facts: ContainerFacts): ContainerFacts => ({
  ...facts,
  ip: '127.0.0.1',
  sharedNetwork: facts.sharedNetwork ?? { holder: facts.name, ip: facts.ip },
});

/** A node that others mention but that has no container here. It is shown, but no actions are available. */
function outsideNode(peer: MissingPeer, topology: string): Unseated {
  const name = addressOf(peer);
  const answer: Answer = { kind: 'notAsked', reason: 'elsewhere' };
  return { id: `${topology}/${name}`, name, host: peer.ip, port: peer.port, answer };
}

/** A node's role and shard in a discovered topology. No plan exists, so they are derived from the nodes' answers. */
type AssignedRole = Pick<NodeSnapshot, 'intended' | 'shard'>;

const NO_ROLE: AssignedRole = { intended: 'replica', shard: 0 };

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
    return { intended: line && !line.masterId && !fallen ? 'master' : 'replica', shard: shards.get(head) };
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
      ? { intended: 'sentinel', shard: undefined }
      : { intended: saysMaster(m) || m === head ? 'master' : 'replica', shard: 0 },
  );
}
