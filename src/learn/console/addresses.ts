import { isLocalhost } from '../../core/model/addresses/addresses';
import { clusterPeersOf, myselfEntryOf } from '../../core/model/cluster-facts';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, findNodeAt, hostOf } from '../../core/model/topology';
import { onlyItem } from '../../core/model/util/collections';
import { fullSubcommandNames } from './command-line';
import { fullWidthToAscii } from './full-width';
import { matchesCommandName } from './typed-command';

/** A node's address in the form that commands take. */
export const formatHostPortArgs = (node: NodeSnapshot): string => `${hostOf(node) ?? node.name} ${node.port}`;

export const clusterNodeIdOf = (node: NodeSnapshot): string | undefined => myselfEntryOf(node)?.id;

/** The index of the argument in which a command takes another node's host, which its port follows. */
export function hostArgIndex(args: readonly string[]): number | undefined {
  if (matchesCommandName(args, 'REPLICAOF', 'SLAVEOF', 'MIGRATE')) return 1;
  if (matchesCommandName(args, 'CLUSTER MEET', 'FAILOVER TO')) return 2;
  return matchesCommandName(args, 'SENTINEL MONITOR') ? 3 : undefined;
}

/** The index of the argument in which a command takes a node's id. */
export function nodeIdArgIndex(args: readonly string[]): number | undefined {
  if (
    matchesCommandName(
      args,
      ...fullSubcommandNames('CLUSTER', 'REPLICATE FORGET REPLICAS SLAVES COUNT-FAILURE-REPORTS'),
    )
  )
    return /^no$/i.test(args[2] ?? '') ? undefined : 2;
  return matchesCommandName(args, 'CLUSTER SETSLOT') && !/^stable$/i.test(args[3] ?? '') ? 4 : undefined;
}

export interface NodeCompletion {
  readonly name: string;
  /** The whole line, with the node's id or address. */
  readonly line: string;
}

/** Completes a line that ends in the beginning of an id or an address, in a part of a node's name, or in a space. */
export function nodeCompletions(
  line: string,
  consoleNode: NodeSnapshot,
  topology: TopologySnapshot,
): NodeCompletion[] {
  const args = line.trimStart().split(/ +/);
  const lastIndex = args.length - 1;
  const prefix = args.at(-1) ?? '';
  const isId = nodeIdArgIndex(args) === lastIndex;
  if (line.includes('\n') || (!isId && hostArgIndex(args) !== lastIndex)) return [];
  const allowsConsoleNode = matchesCommandName(args, 'CLUSTER SETSLOT', 'CLUSTER REPLICAS', 'CLUSTER SLAVES');
  return dataNodes(topology).flatMap((node) => {
    const value = isId ? clusterNodeIdOf(node) : formatHostPortArgs(node);
    const matches =
      value?.startsWith(prefix) || node.name.startsWith(prefix) || `${node.port}`.startsWith(prefix);
    return value && matches && (allowsConsoleNode || node.id !== consoleNode.id)
      ? { name: node.name, line: line.slice(0, line.length - prefix.length) + value }
      : [];
  });
}

export const findNodeByClusterId = (
  { nodes }: TopologySnapshot,
  id: string | undefined,
): NodeSnapshot | undefined =>
  id === undefined ? undefined : nodes.find((node) => myselfEntryOf(node)?.id === id);

/** The node that a name, a host, a port or `host:port` most likely stands for. */
export function guessNodeByNameOrAddress(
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
  consoleNode: NodeSnapshot,
  host: string,
  port: number,
): { readonly why: Text; readonly intendedNode?: NodeSnapshot | undefined } | undefined {
  const nodeAtAddress = findNodeAt(topology, host, port);
  if (nodeAtAddress)
    return nodeAtAddress.id === consoleNode.id ? { why: text('that is the node’s own address') } : undefined;
  const guessedNode = guessNodeByNameOrAddress(topology, fullWidthToAscii(host), port);
  const intendedNode = guessedNode?.id === consoleNode.id ? undefined : guessedNode;
  if (fullWidthToAscii(host) !== host)
    return { why: text('the address has full-width characters'), intendedNode };
  if (guessedNode && [hostOf(guessedNode), guessedNode.name].includes(host))
    return {
      why: text('{0} listens on port {1}, not {2}', guessedNode.name, guessedNode.port, port),
      intendedNode,
    };
  if (isLocalhost(host))
    return { why: text('in a container, {0} is the container itself', host), intendedNode };
  return { why: text('no node of this topology has that address'), intendedNode };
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
  repliedNode: NodeSnapshot,
  topology: TopologySnapshot,
): ConsoleRedirection | undefined {
  const [, kind, slot, host = '', port] = /^(MOVED|ASK) (\d+) (.*):(\d+)$/.exec(error) ?? [];
  if (kind !== 'MOVED' && kind !== 'ASK') return undefined;
  const peers = clusterPeersOf(repliedNode);
  const peer = onlyItem(
    peers.filter((one) => one.port === Number(port) && ['', '?', one.ip, one.hostname].includes(host)),
  );
  const targetNode = findNodeByClusterId(topology, peer?.id) ?? findNodeAt(topology, host, Number(port));
  return { kind, slot: Number(slot), address: `${host}:${port}`, to: targetNode };
}

export const describeFailedConnectAfterOk = (
  { name }: NodeSnapshot,
  host: string,
  port: number,
  why: Text,
): Text => text('Despite the OK, {0} has not connected to {1}: {2}.', name, `${host}:${port}`, why);

/** The CLUSTER MEETs that lead nowhere. A node lists such an address only until its handshake times out. */
export const findFailedMeets = (
  snapshot: TopologySnapshot,
): { readonly address: string; readonly what: Text }[] =>
  snapshot.nodes.flatMap((node) =>
    clusterPeersOf(node).flatMap(({ flags, ip, port }) => {
      const why = ip && flags.includes('handshake') && explainWrongAddress(snapshot, node, ip, port)?.why;
      return why ? { address: `${ip} ${port}`, what: describeFailedConnectAfterOk(node, ip, port, why) } : [];
    }),
  );
