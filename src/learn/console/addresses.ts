import { isLocalhost } from '../../core/model/addresses/addresses';
import { peersOf, selfPeer } from '../../core/model/cluster-facts';
import { isCommand } from '../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, hostOf, nodeAt } from '../../core/model/topology';
import { only } from '../../core/model/util/collections';
import { subcommands, toAscii } from './command-line';

/** A node's address in the form that commands take. */
export const addressWords = (node: NodeSnapshot): string => `${hostOf(node) ?? node.name} ${node.port}`;

export const clusterIdOf = (node: NodeSnapshot): string | undefined => selfPeer(node)?.id;

/** Where a command takes another node's host, which its port follows. */
export function addressAt(words: readonly string[]): number | undefined {
  if (isCommand(words, 'REPLICAOF', 'SLAVEOF', 'MIGRATE')) return 1;
  if (isCommand(words, 'CLUSTER MEET', 'FAILOVER TO')) return 2;
  return isCommand(words, 'SENTINEL MONITOR') ? 3 : undefined;
}

/** Where a command takes a node's id. */
export function idAt(words: readonly string[]): number | undefined {
  if (isCommand(words, ...subcommands('CLUSTER', 'REPLICATE FORGET REPLICAS SLAVES COUNT-FAILURE-REPORTS')))
    return /^no$/i.test(words[2] ?? '') ? undefined : 2;
  return isCommand(words, 'CLUSTER SETSLOT') && !/^stable$/i.test(words[3] ?? '') ? 4 : undefined;
}

export interface NodeCompletion {
  readonly name: string;
  /** The whole line, with the node's id or address. */
  readonly line: string;
}

/** The nodes that fit where a line ends in the beginning of an id or an address, in a part of a name, or in a space. */
export function nodeCompletions(
  line: string,
  from: NodeSnapshot,
  topology: TopologySnapshot,
): NodeCompletion[] {
  const words = line.trimStart().split(/ +/);
  const last = words.length - 1;
  const begun = words.at(-1) ?? '';
  const isId = idAt(words) === last;
  if (line.includes('\n') || (!isId && addressAt(words) !== last)) return [];
  const mayBeItself = isCommand(words, 'CLUSTER SETSLOT', 'CLUSTER REPLICAS', 'CLUSTER SLAVES');
  return dataNodes(topology).flatMap((node) => {
    const value = isId ? clusterIdOf(node) : addressWords(node);
    const fits = value?.startsWith(begun) || node.name.startsWith(begun) || `${node.port}`.startsWith(begun);
    return value && fits && (mayBeItself || node.id !== from.id)
      ? { name: node.name, line: line.slice(0, line.length - begun.length) + value }
      : [];
  });
}

export const nodeWithId = ({ nodes }: TopologySnapshot, id: string | undefined): NodeSnapshot | undefined =>
  id === undefined ? undefined : nodes.find((node) => selfPeer(node)?.id === id);

/** The node that a name, a host, a port or `host:port` most likely stands for. */
export function meantNode(
  { nodes }: TopologySnapshot,
  word: string,
  port?: number,
): NodeSnapshot | undefined {
  const [host, ownPort] = word.split(':');
  return (
    only(nodes.filter((node) => [node.name, node.container?.name, hostOf(node)].includes(host))) ??
    only(
      nodes.filter((node) =>
        [node.port, node.container?.publishedPort].includes(Number(ownPort ?? port ?? host)),
      ),
    )
  );
}

/** Why an address does not lead from one node to another; undefined if it is that of another node. */
export function wrongAddress(
  topology: TopologySnapshot,
  from: NodeSnapshot,
  host: string,
  port: number,
): { readonly why: Text; readonly meant?: NodeSnapshot | undefined } | undefined {
  const found = nodeAt(topology, host, port);
  if (found) return found.id === from.id ? { why: text('that is the node’s own address') } : undefined;
  const likely = meantNode(topology, toAscii(host), port);
  const meant = likely?.id === from.id ? undefined : likely;
  if (toAscii(host) !== host) return { why: text('the address has full-width characters'), meant };
  if (likely && [hostOf(likely), likely.name].includes(host))
    return { why: text('{0} listens on port {1}, not {2}', likely.name, likely.port, port), meant };
  if (isLocalhost(host)) return { why: text('in a container, {0} is the container itself', host), meant };
  return { why: text('no node of this topology has that address'), meant };
}

export interface Redirection {
  readonly kind: 'MOVED' | 'ASK';
  readonly slot: number;
  readonly address: string;
  /** Undefined if the address is not that of a node in this topology. */
  readonly to: NodeSnapshot | undefined;
}

/** Reads a MOVED or ASK error. Its host is what the cluster announces to clients, and may be empty. */
export function redirectionIn(
  error: string,
  from: NodeSnapshot,
  topology: TopologySnapshot,
): Redirection | undefined {
  const [, kind, slot, host = '', port] = /^(MOVED|ASK) (\d+) (.*):(\d+)$/.exec(error) ?? [];
  if (kind !== 'MOVED' && kind !== 'ASK') return undefined;
  const peers = peersOf(from);
  const peer = only(
    peers.filter((one) => one.port === Number(port) && ['', '?', one.ip, one.hostname].includes(host)),
  );
  const to = nodeWithId(topology, peer?.id) ?? nodeAt(topology, host, Number(port));
  return { kind, slot: Number(slot), address: `${host}:${port}`, to };
}

export const notConnected = ({ name }: NodeSnapshot, host: string, port: number, why: Text): Text =>
  text('Despite the OK, {0} has not connected to {1}: {2}.', name, `${host}:${port}`, why);

/** The CLUSTER MEETs that lead nowhere. A node lists such an address only until its handshake times out. */
export const futileMeetings = (
  snapshot: TopologySnapshot,
): { readonly address: string; readonly what: Text }[] =>
  snapshot.nodes.flatMap((node) =>
    peersOf(node).flatMap(({ flags, ip, port }) => {
      const why = ip && flags.includes('handshake') && wrongAddress(snapshot, node, ip, port)?.why;
      return why ? { address: `${ip} ${port}`, what: notConnected(node, ip, port, why) } : [];
    }),
  );
