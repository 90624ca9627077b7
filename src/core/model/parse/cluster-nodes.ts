import type { SlotRange } from '../slot-ranges';
import type { ClusterPeer, ClusterView, OpenSlot } from '../snapshot';
import { parseInfo } from './info';

type ClusterNodes = Pick<ClusterView, 'myId' | 'peers' | 'open'>;

/**
 * Parses CLUSTER NODES: `id ip:port@bus[,hostname[,aux=…]] flags master ping pong epoch link slot…`
 * (redis.io/commands/cluster-nodes). Open slots appear as `[slot->-id]` and `[slot-<-id]`, only in the node's own line.
 * Replies, and lines, that differ only in their ping and pong times give the same object.
 */
export const parseClusterNodes = (reply: string): ClusterNodes =>
  parseNodeLines(reply.replace(PING_PONG_TIMES, ''));

/** The fifth and sixth fields of a line: the times of the last ping and pong. */
const PING_PONG_TIMES = / \d+ \d+(?= \d+ (?:dis)?connected)/g;

/** Caches what a parser returns for up to `maxEntries` texts. The cache is cleared when it is full. */
function memoize<T>(maxEntries: number, parse: (text: string) => T): (text: string) => T {
  const results = new Map<string, T>();
  return (text) => {
    const cachedResult = results.get(text);
    if (cachedResult) return cachedResult;
    if (results.size >= maxEntries) results.clear();
    const result = parse(text);
    results.set(text, result);
    return result;
  };
}

/** Cached because a node of a quiet cluster gives the same reply every second. */
const parseNodeLines = memoize(256, (reply): ClusterNodes => {
  const peers: ClusterPeer[] = [];
  const open: OpenSlot[] = [];
  let myId = '';
  for (const line of reply.split('\n')) {
    const peer = parsePeerLine(line.trimEnd());
    if (!peer) continue;
    if (peer.flags.includes('myself')) myId = peer.id;
    if (line.includes('[')) open.push(...parseOpenSlots(line));
    peers.push(peer);
  }
  return { myId, peers, open };
});

/** Cached because when one line changes, 100 nodes each report the other 99 again. */
const parsePeerLine = memoize(4096, (line): ClusterPeer | undefined => {
  const [id, address, flagText, master, epoch, link, ...slots] = line.split(' ');
  if (!id || !address || !flagText || !link?.endsWith('connected')) return undefined;
  return {
    id,
    ...parseAddress(address),
    flags: flagText.split(','),
    masterId: master === '-' ? undefined : master,
    configEpoch: Number(epoch),
    linkConnected: link === 'connected',
    slots: slots.filter((s) => /^\d+(-\d+)?$/.test(s)).map(parseSlotRange),
  };
});

function parseSlotRange(field: string): SlotRange {
  const [first = 0, last = first] = field.split('-').map(Number);
  return [first, last];
}

const parseOpenSlots = (line: string): OpenSlot[] =>
  [...line.matchAll(/\[(\d+)-([<>])-([0-9a-f]+)\]/g)].map(([, slot, direction, peerId = '']) => ({
    slot: Number(slot),
    kind: direction === '>' ? 'migrating' : 'importing',
    peerId,
  }));

function parseAddress(field: string): Pick<ClusterPeer, 'ip' | 'port' | 'busPort' | 'hostname'> {
  const [endpoint = '', hostname] = field.split(',');
  // An IPv6 address contains colons itself, so the port follows the last one.
  const [, ip = '', port = 0, busPort = 0] = /^(.*):(\d+)(?:@(\d+))?$/.exec(endpoint) ?? [];
  return { ip, port: Number(port), busPort: Number(busPort), hostname: hostname || undefined };
}

/** A node's view of the cluster, from CLUSTER NODES and CLUSTER INFO. Undefined if they do not tell it. */
export function parseClusterView(nodesReply: string, infoReply: string): ClusterView | undefined {
  const info = parseInfo(infoReply);
  if (!['cluster_state', 'cluster_slots_assigned', 'cluster_current_epoch'].every((field) => info.has(field)))
    return undefined;
  // Where Dragonfly only emulates a cluster, a replica lists its master without an id. Its INFO says more.
  if (/^ \S+ master /m.test(nodesReply)) return undefined;
  const requests = info.get('cluster_stats_messages_auth-req_sent');
  const votes = info.get('cluster_stats_messages_auth-ack_received') ?? 0;
  return {
    ...parseClusterNodes(nodesReply),
    ...(requests && { voteRequests: Number(requests), votes: Number(votes) }),
    state: info.get('cluster_state') === 'ok' ? 'ok' : 'fail',
    slotsAssigned: Number(info.get('cluster_slots_assigned')),
    currentEpoch: Number(info.get('cluster_current_epoch')),
  };
}

/**
 * A node's view of slot ownership as text, equal for two nodes exactly if they agree: the sorted `id:ranges` of all
 * masters with slots (the "signature" in redis-cli).
 */
export function slotOwnershipSignature(view: ClusterNodes): string {
  return view.peers
    .filter((p) => p.slots.length > 0)
    .map((p) => `${p.id}:${p.slots.map(([a, b]) => `${a}-${b}`).join(',')}`)
    .sort()
    .join('|');
}

/**
 * Ids of the other nodes that have answered a node, from its CLUSTER NODES. The sixth field of a line is the time of
 * the last pong, 0 if there was none; the fifth is the time of a ping that is still waiting for its pong, otherwise 0.
 */
export function respondingPeerIds(nodesReply: string): string[] {
  return nodesReply.split('\n').flatMap((line) => {
    const [id = '', , flags = '', , ping, pong, , link] = line.split(' ');
    const answered = ping === '0' && pong !== '0' && link === 'connected';
    return answered && !flags.includes('myself') ? [id] : [];
  });
}
