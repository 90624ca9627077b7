import { isLocalhost } from '../../core/model/addresses/addresses';
import { peersOf, selfPeer } from '../../core/model/cluster-facts';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, findNodeAt, hostOf } from '../../core/model/topology';
import { onlyItem } from '../../core/model/util/collections';
import { subcommandNames } from './command-line';
import { toAscii } from './full-width';
import { isCommand } from './typed-command';

/** A node's address in the form that commands take. */
export const addressArgsOf = (node: NodeSnapshot): string => `${hostOf(node) ?? node.name} ${node.port}`;

export const clusterIdOf = (node: NodeSnapshot): string | undefined => selfPeer(node)?.id;

/** The index of the argument in which a command takes another node's host, which its port follows. */
export function hostArgIndex(args: readonly string[]): number | undefined {
  if (isCommand(args, 'REPLICAOF', 'SLAVEOF', 'MIGRATE')) return 1;
  if (isCommand(args, 'CLUSTER MEET', 'FAILOVER TO')) return 2;
  return isCommand(args, 'SENTINEL MONITOR') ? 3 : undefined;
}

/** The index of the argument in which a command takes a node's id. */
export function nodeIdArgIndex(args: readonly string[]): number | undefined {
  if (
    isCommand(args, ...subcommandNames('CLUSTER', 'REPLICATE FORGET REPLICAS SLAVES COUNT-FAILURE-REPORTS'))
  )
    return /^no$/i.test(args[2] ?? '') ? undefined : 2;
  return isCommand(args, 'CLUSTER SETSLOT') && !/^stable$/i.test(args[3] ?? '') ? 4 : undefined;
}

export interface NodeCompletion {
  readonly name: string;
  /** The whole line, with the node's id or address. */
  readonly line: string;
}

/** Completes a line that ends in the beginning of an id or an address, in a part of a node's name, or in a space. */
export function nodeCompletions(
  line: string,
  from: NodeSnapshot,
  topology: TopologySnapshot,
): NodeCompletion[] {
  const args = line.trimStart().split(/ +/);
  const lastIndex = args.length - 1;
  const prefix = args.at(-1) ?? '';
  const isId = nodeIdArgIndex(args) === lastIndex;
  if (line.includes('\n') || (!isId && hostArgIndex(args) !== lastIndex)) return [];
  const mayBeItself = isCommand(args, 'CLUSTER SETSLOT', 'CLUSTER REPLICAS', 'CLUSTER SLAVES');
  return dataNodes(topology).flatMap((node) => {
    const value = isId ? clusterIdOf(node) : addressArgsOf(node);
    const matches =
      value?.startsWith(prefix) || node.name.startsWith(prefix) || `${node.port}`.startsWith(prefix);
    return value && matches && (mayBeItself || node.id !== from.id)
      ? { name: node.name, line: line.slice(0, line.length - prefix.length) + value }
      : [];
  });
}

export const findNodeByClusterId = (
  { nodes }: TopologySnapshot,
  id: string | undefined,
): NodeSnapshot | undefined =>
  id === undefined ? undefined : nodes.find((node) => selfPeer(node)?.id === id);

/** The node that a name, a host, a port or `host:port` most likely stands for. */
export function guessNode(
  { nodes }: TopologySnapshot,
  nameOrAddress: string,
  port?: number,
): NodeSnapshot | undefined {
  const [host, inlinePort] = nameOrAddress.split(':');
  return (
    onlyItem(nodes.filter((node) => [node.name, node.container?.name, hostOf(node)].includes(host))) ??
    onlyItem(
      nodes.filter((node) =>
        [node.port, node.container?.publishedPort].includes(Number(inlinePort ?? port ?? host)),
      ),
    )
  );
}

/** Why an address does not lead from one node to another; undefined if it is that of another node. */
export function explainWrongAddress(
  topology: TopologySnapshot,
  from: NodeSnapshot,
  host: string,
  port: number,
): { readonly why: Text; readonly meant?: NodeSnapshot | undefined } | undefined {
  const nodeAtAddress = findNodeAt(topology, host, port);
  if (nodeAtAddress)
    return nodeAtAddress.id === from.id ? { why: text('that is the node’s own address') } : undefined;
  const guessedNode = guessNode(topology, toAscii(host), port);
  const intendedNode = guessedNode?.id === from.id ? undefined : guessedNode;
  if (toAscii(host) !== host)
    return { why: text('the address has full-width characters'), meant: intendedNode };
  if (guessedNode && [hostOf(guessedNode), guessedNode.name].includes(host))
    return {
      why: text('{0} listens on port {1}, not {2}', guessedNode.name, guessedNode.port, port),
      meant: intendedNode,
    };
  if (isLocalhost(host))
    return { why: text('in a container, {0} is the container itself', host), meant: intendedNode };
  return { why: text('no node of this topology has that address'), meant: intendedNode };
}

export interface ConsoleRedirection {
  readonly kind: 'MOVED' | 'ASK';
  readonly slot: number;
  readonly address: string;
  /** Undefined if the address is not that of a node in this topology. */
  readonly to: NodeSnapshot | undefined;
}

/** Reads a MOVED or ASK error. Its host is what the cluster announces to clients, and may be empty. */
export function parseConsoleRedirection(
  error: string,
  from: NodeSnapshot,
  topology: TopologySnapshot,
): ConsoleRedirection | undefined {
  const [, kind, slot, host = '', port] = /^(MOVED|ASK) (\d+) (.*):(\d+)$/.exec(error) ?? [];
  if (kind !== 'MOVED' && kind !== 'ASK') return undefined;
  const peers = peersOf(from);
  const peer = onlyItem(
    peers.filter((one) => one.port === Number(port) && ['', '?', one.ip, one.hostname].includes(host)),
  );
  const to = findNodeByClusterId(topology, peer?.id) ?? findNodeAt(topology, host, Number(port));
  return { kind, slot: Number(slot), address: `${host}:${port}`, to };
}

export const describeNotConnected = ({ name }: NodeSnapshot, host: string, port: number, why: Text): Text =>
  text('Despite the OK, {0} has not connected to {1}: {2}.', name, `${host}:${port}`, why);

/** The CLUSTER MEETs that lead nowhere. A node lists such an address only until its handshake times out. */
export const findFailedMeets = (
  snapshot: TopologySnapshot,
): { readonly address: string; readonly what: Text }[] =>
  snapshot.nodes.flatMap((node) =>
    peersOf(node).flatMap(({ flags, ip, port }) => {
      const why = ip && flags.includes('handshake') && explainWrongAddress(snapshot, node, ip, port)?.why;
      return why ? { address: `${ip} ${port}`, what: describeNotConnected(node, ip, port, why) } : [];
    }),
  );
