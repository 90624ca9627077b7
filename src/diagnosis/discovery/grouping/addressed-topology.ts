import { isLocalhost } from '../../../core/model/addresses/addresses';
import { ownViews } from '../../../core/model/answers/node-answers';
import { bestOf, type PeerReport, peerReportsIn } from '../../../core/model/answers/peer-reports';
import { countSlots, SLOT_COUNT } from '../../../core/model/slot-ranges';
import type {
  Answer,
  ClusterPeer,
  NodeSnapshot,
  NotAskedReason,
  TopologySnapshot,
} from '../../../core/model/snapshot';
import { sourceCan } from '../../../core/model/sources';
import { getOrCreate } from '../../../core/model/util/collections';
import type { Group } from './group-servers';
import { type AddressRecord, idsIn } from './sighting';

interface Surveyed
  extends Pick<TopologySnapshot, 'id' | 'name' | 'origin' | 'maybeSentinels' | 'sharedAddresses'> {
  readonly tls: NodeSnapshot['tls'];
  /** The names under which sentinels monitor its master; undefined: as the group says for each sentinel. */
  readonly monitors?: readonly string[];
}

/** A member, with every `host:port` that stands for it and what the others say about it now. */
interface Server extends AddressRecord {
  readonly said: PeerReport | undefined;
  readonly monitors: readonly string[];
}

/** Turns a group of servers that are watched by address or in pods into a topology. */
export function addressedTopology(
  group: Group<AddressRecord>,
  { tls, monitors, maybeSentinels, ...identity }: Surveyed,
): TopologySnapshot {
  const all = withPeerReports(group);
  const silent = deadForwards(all);
  const servers = all.filter((server) => !silent.includes(server));
  const isAnyoneThere = servers.some(({ told }) => told);
  const lines = clusterLines(servers);
  const firstSlot = ({ slots }: ClusterPeer): number => slots[0]?.[0] ?? Number.MAX_SAFE_INTEGER;
  const heads = [...lines.values()]
    .filter(({ masterId }) => !masterId)
    .sort((a, b) => firstSlot(a) - firstSlot(b));
  const nodes = servers
    .toSorted(
      (a, b) =>
        Number(roleOf(a) === 'sentinel') - Number(roleOf(b) === 'sentinel') ||
        a.name.localeCompare(b.name, 'en', { numeric: true }),
    )
    .map((server, index): NodeSnapshot => {
      const { lastAnswer, said, addresses, pod } = server;
      const line = lines.get((lastAnswer && idsIn(lastAnswer)[0]) ?? said?.id ?? '');
      const names = monitors ?? server.monitors;
      const usedTls = tls ?? server.tls;
      const intended = roleOf(server);
      const shard = Math.max(
        0,
        heads.findIndex((head) => head.id === (line?.masterId ?? line?.id)),
      );
      return {
        id: `${identity.id}/${server.name}`,
        name: server.name,
        intended,
        shard: intended === 'sentinel' ? undefined : shard,
        index,
        ...peerAddress(server, line, servers),
        addresses,
        ...(pod && { pod }),
        ...(intended === 'sentinel' && { monitors: names }),
        ...(usedTls && { tls: usedTls }),
        answer: pod ? judgedInPod(server, names) : judged(server, isAnyoneThere),
      };
    });
  const slots = countSlots(heads[0]?.slots ?? []);
  // Behind a port forward, a node without slots is more likely one of several than a cluster of its own.
  const isPart = servers.length === 1 && (slots % SLOT_COUNT > 0 || (slots === 0 && !nodes[0]?.host));
  const hasSentinels = nodes.some(({ intended }) => intended === 'sentinel');
  const shape = lines.size > 0 ? 'cluster' : hasSentinels ? 'sentinel' : 'replication';
  return {
    ...identity,
    shape,
    engine: '',
    spec: undefined,
    state: 'complete',
    nodes,
    ...(silent.length > 0 && { silentAddresses: silent.map(({ name }) => name) }),
    ...(lines.size === 1 &&
      isPart &&
      !sourceCan(identity, 'members') && { doubt: { about: 'cluster', containers: [] } }),
    maybeSentinels:
      maybeSentinels &&
      shape === 'replication' &&
      servers.some(({ answer }) => answer.kind === 'data' && !answer.refused),
    revision: 0,
  };
}

/** The address by which other servers reach a server. The one that we dial may be our end of a tunnel. */
function peerAddress(
  { pod, place, own, said, told }: Server,
  line: ClusterPeer | undefined,
  all: readonly Server[],
): Pick<NodeSnapshot, 'host' | 'port'> {
  if (pod) return { host: pod.ip, port: place.port };
  if (said && (said.isUp || !told)) return { host: said.ip, port: said.port };
  const view = told?.kind === 'data' ? told.cluster : undefined;
  const self = view?.peers.find(({ id }) => id === view.myId) ?? line;
  // What a cluster node has in common with peers that miss it is in its nodes.conf, and may be outdated.
  if (self?.ip && self.ip !== said?.ip) return { host: self.ip, port: self.port };
  // CLUSTER MEET takes no host names.
  if (!own || own.isDirect) return { host: (view && own?.host) || place.host, port: place.port };
  const { host, port } = own;
  if (isLocalhost(place.host)) return { host, port };
  const network = (ip = ''): string => ip.split(/[.:]/, 2).join();
  const isInUse = all.some(({ answer }) =>
    peerReportsIn(answer).some(({ ip }) => network(ip) === network(host)),
  );
  return host && isInUse ? { host, port } : place;
}

/**
 * Sentinels and cluster nodes list every member. If they reach one that we do not, a named address that has never
 * answered is our broken way to it, and no further server.
 */
function deadForwards(servers: readonly Server[]): Server[] {
  const areAllListed = servers.some(({ told }) => told?.kind === 'sentinel' || told?.cluster);
  if (!areAllListed || !servers.some(({ told, said }) => !told && said?.isUp)) return [];
  return servers.filter(
    ({ isSeed, said, lastAnswer, answer, locked, pod }) =>
      isSeed &&
      !pod &&
      !said &&
      !lastAnswer &&
      !locked &&
      answer.kind === 'unreachable' &&
      answer.reason !== 'trust',
  );
}

/** Every `host:port` that stands for a member: where it answered, and what the others call it. */
export function addressesOf(
  member: AddressRecord,
  { addresses, duplicates }: Group<AddressRecord>,
): string[] {
  const ways = [member, ...[...duplicates].flatMap(([other, server]) => (server === member ? other : []))];
  // A virtual address moves with the master.
  const hasMoved = (address: string): boolean =>
    address !== member.name &&
    [...addresses].some(([other, theirs]) => other !== member && theirs.has(address));
  const earlier = ways.flatMap((way) => way.addresses).filter((address) => !hasMoved(address));
  return [...new Set([...earlier, ...(addresses.get(member) ?? [])])];
}

function withPeerReports(group: Group<AddressRecord>): Server[] {
  const servers = group.members.map((member) => ({
    ...member,
    addresses: addressesOf(member, group),
    monitors: group.monitors.get(member) ?? [],
  }));
  const byId = new Map(servers.flatMap((s) => s.ids.map((id) => [id, s] as const)));
  const byAddress = new Map(servers.flatMap((s) => s.addresses.map((address) => [address, s] as const)));
  const about = new Map<AddressRecord, PeerReport[]>();
  for (const { answer, greetings = [] } of servers)
    for (const said of [...peerReportsIn(answer), ...greetings]) {
      const server = byId.get(said.id ?? '') ?? byAddress.get(`${said.ip}:${said.port}`);
      if (server) getOrCreate(about, server, () => []).push(said);
    }
  return servers.map((server) => ({ ...server, said: bestOf(about.get(server) ?? []) }));
}

/** A line of CLUSTER NODES for each id, from a server that answers if there is one. */
function clusterLines(servers: readonly Server[]): ReadonlyMap<string, ClusterPeer> {
  const answering = servers.filter(({ told }) => told);
  const peers = (answering.length > 0 ? answering : servers).flatMap(
    ({ lastAnswer }) => (lastAnswer?.kind === 'data' && lastAnswer.cluster?.peers) || [],
  );
  return new Map(peers.map((peer) => [peer.id, peer]));
}

function roleOf({ told, lastAnswer: last, said }: Server): NodeSnapshot['intended'] {
  const own = last && (last.kind === 'sentinel' ? 'sentinel' : last.replication.role);
  return (told ? own : (said?.role ?? own)) ?? 'replica';
}

/** That we cannot ask a server is held against it only if the others do not reach it either. */
function judged({ answer, said, lacksConsent }: Server, isAnyoneThere: boolean): Answer {
  if (answer.kind !== 'unreachable' || answer.failure) return answer;
  const notAsked = (reason: NotAskedReason): Answer => ({ kind: 'notAsked', reason, cause: answer.cause });
  if (answer.reason === 'auth') return notAsked(lacksConsent ? 'noConsent' : 'noLogin');
  if (answer.reason === 'trust') return notAsked('untrusted');
  const isServerSpeaking =
    ['timeout', 'loading'].includes(answer.reason) || /^(BUSY|ERR max)/.test(answer.cause);
  return !isServerSpeaking && (said?.isUp || !isAnyoneThere) ? notAsked('outOfReach') : answer;
}

/** A port forward ends at the pod's loopback address, where a server that its peers reach need not listen. */
function judgedInPod({ answer, said, pod }: Server, monitors: readonly string[]): Answer {
  if (answer.kind === 'sentinel') return answer.views.length > 1 ? ownViews(answer, monitors) : answer;
  const isHidden = answer.kind === 'unreachable' && answer.reason === 'refused' && pod?.state === 'running';
  return isHidden && said?.isUp ? { kind: 'notAsked', reason: 'outOfReach', cause: answer.cause } : answer;
}
