import type {
  Answer,
  ClusterPeer,
  NodeSnapshot,
  NotAskedReason,
  TopologySnapshot,
} from '../../domain/snapshot';
import { ownViews } from '../discovery/discovered-topologies';
import type { AddressEntry } from './address-entry';
import { type AddressedServer, idsOf } from './addressed-server';

interface Surveyed extends Pick<TopologySnapshot, 'id' | 'name' | 'maybeSentinels'> {
  readonly entry: AddressEntry;
  /** The names under which sentinels monitor its master. */
  readonly monitors: readonly string[];
}

/** Turns the servers' answers, and what they say about each other, into a topology. */
export function addressedTopology(
  { id, name, entry, monitors, maybeSentinels }: Surveyed,
  servers: readonly AddressedServer[],
): TopologySnapshot {
  const isAnyoneThere = servers.some(({ answer }) => 'server' in answer);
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
      const { told, said, place, aliases } = server;
      const line = lines.get((told && idsOf(told)[0]) ?? said?.id ?? '');
      const announced = said ?? (line?.ip ? line : { ip: place.host, port: place.port });
      const intended = roleOf(server);
      const shard = Math.max(
        0,
        heads.findIndex((head) => head.id === (line?.masterId ?? line?.id)),
      );
      return {
        id: `${id}/${server.name}`,
        name: server.name,
        intended,
        shard: intended === 'sentinel' ? undefined : shard,
        index,
        host: announced.ip,
        port: announced.port,
        addresses: [...aliases],
        ...(intended === 'sentinel' && { monitors }),
        ...(entry.tls && { tls: entry.cert ? 'mutual' : 'server' }),
        answer: ownViews(judged(server, isAnyoneThere), monitors),
      };
    });
  const shape =
    lines.size > 0
      ? 'cluster'
      : nodes.some(({ intended }) => intended === 'sentinel')
        ? 'sentinel'
        : 'replication';
  return {
    id,
    name,
    origin: 'address',
    shape,
    engine: '',
    spec: undefined,
    state: 'complete',
    nodes,
    maybeSentinels:
      maybeSentinels &&
      shape === 'replication' &&
      servers.some(({ answer }) => answer.kind === 'data' && !answer.refused),
    revision: 0,
  };
}

/** A line of CLUSTER NODES for each id, from a server that answers if there is one. */
function clusterLines(servers: readonly AddressedServer[]): ReadonlyMap<string, ClusterPeer> {
  const answering = servers.filter(({ answer, told }) => answer === told);
  const peers = (answering.length > 0 ? answering : servers).flatMap(
    ({ told }) => (told?.kind === 'data' && told.cluster?.peers) || [],
  );
  return new Map(peers.map((peer) => [peer.id, peer]));
}

function roleOf({ answer, told, said }: AddressedServer): NodeSnapshot['intended'] {
  const own = told && (told.kind === 'sentinel' ? 'sentinel' : told.replication.role);
  return (answer === told ? own : (said?.role ?? own)) ?? 'replica';
}

/** That we cannot ask a server is held against it only if the others do not reach it either. */
function judged({ answer, said, lacksConsent }: AddressedServer, isAnyoneThere: boolean): Answer {
  if (answer.kind !== 'unreachable' || answer.failure) return answer;
  const notAsked = (reason: NotAskedReason): Answer => ({ kind: 'notAsked', reason, cause: answer.cause });
  if (answer.reason === 'auth') return notAsked(lacksConsent ? 'noConsent' : 'noLogin');
  if (answer.reason === 'trust') return notAsked('untrusted');
  const isServerSpeaking =
    ['timeout', 'loading'].includes(answer.reason) || /^(BUSY|ERR max)/.test(answer.cause);
  return !isServerSpeaking && (said?.isUp || !isAnyoneThere) ? notAsked('outOfReach') : answer;
}
