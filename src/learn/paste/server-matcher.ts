import type { NodeSnapshot } from '../../core/model/snapshot';
import {
  isNodeOrContainerId,
  isPlaceholderAlias,
  isRoleAlias,
  type PastedServerAlias,
  serverAliasForAddress,
  splitServerAlias,
} from './aliases';

export type ServerAliases = readonly PastedServerAlias[];

/** The kind of an alias, if a server has only one of that kind. */
function aliasKindOf(alias: PastedServerAlias): string | undefined {
  if (isRoleAlias(alias) || isPlaceholderAlias(alias)) return undefined;
  if (isNodeOrContainerId(alias)) return `id ${alias.length}`;
  if (alias.startsWith(':')) return 'port';
  if (/^[\d.]+:/.test(alias)) return 'ip';
  return alias.includes(':') ? 'host' : 'name';
}

/** Whether two servers are certainly not the same. A name and an address may well be those of one. */
export const areDistinctServers = (a: ServerAliases, b: ServerAliases): boolean =>
  a !== b && a.some((one) => aliasKindOf(one) && b.some((other) => aliasKindOf(other) === aliasKindOf(one)));

/** Gives servers their nodes, clue by clue. Only the user can give one node to servers that are distinct. */
export class ServerMatcher {
  /** The servers that clues apply to. */
  serversInScope: readonly ServerAliases[];
  readonly #nodeByServer = new Map<ServerAliases, NodeSnapshot>();
  /** Servers of earlier pastes that this one does not mention. They keep their nodes. */
  readonly #earlierServers: readonly (readonly [ServerAliases, string])[];

  constructor(
    servers: readonly ServerAliases[],
    private readonly nodes: readonly NodeSnapshot[],
    rememberedNodeNames: Readonly<Record<PastedServerAlias, string>>,
  ) {
    this.serversInScope = servers;
    const aliases = new Set(servers.flat());
    const unmentioned = Object.entries(rememberedNodeNames).filter(([alias]) => !aliases.has(alias));
    const isAnotherTutorial =
      unmentioned.length === Object.keys(rememberedNodeNames).length && servers.length >= nodes.length;
    this.#earlierServers = isAnotherTutorial ? [] : unmentioned.map(([alias, name]) => [[alias], name]);
  }

  get unmatchedServers(): ServerAliases[] {
    return this.serversInScope.filter((server) => !this.#nodeByServer.has(server));
  }

  nodeOf(server: ServerAliases): NodeSnapshot | undefined {
    return this.#nodeByServer.get(server);
  }

  /** Whether this paste has other servers for all nodes. */
  hasNoNodeLeftFor(server: ServerAliases): boolean {
    const isTaken = (node: NodeSnapshot): boolean =>
      [...this.#nodeByServer].some(
        ([other, matchedNode]) => matchedNode === node && areDistinctServers(server, other),
      );
    return !this.#nodeByServer.has(server) && this.nodes.every(isTaken);
  }

  matchEach(find: (server: ServerAliases) => NodeSnapshot | undefined): void {
    for (const server of this.unmatchedServers) {
      const node = find(server);
      if (node && this.#canMatch(server, node)) this.#match(server, node);
    }
  }

  /** For a rule that is wrong for all servers if it is wrong for one. */
  matchAllOrNone(find: (server: ServerAliases) => NodeSnapshot | undefined): void {
    const fits = (server: ServerAliases, node = find(server)): boolean =>
      !node || this.#canMatch(server, node);
    if (this.unmatchedServers.every((server) => fits(server))) this.matchEach(find);
  }

  /** Gives each of these servers the first node that none of the others has. */
  matchInOrder(servers: readonly ServerAliases[]): void {
    for (const server of servers.filter((one) => !this.#nodeByServer.has(one)))
      this.#match(
        server,
        this.nodes.find(
          (node) => this.#canMatch(server, node) && !servers.some((one) => this.nodeOf(one) === node),
        ),
      );
  }

  /** Gives servers nodes that nobody has, unless they may be one of the servers that have a node. */
  matchToSpareNodes(servers: readonly ServerAliases[], master: NodeSnapshot | undefined): void {
    const nodes = this.nodes.filter((node) => node !== master);
    for (const server of servers) {
      const serversPerNode = nodes.map((node) => this.#serversMatchedTo(node));
      if (
        serversPerNode.every(
          (nodeServers) =>
            nodeServers.length === 0 || nodeServers.some((other) => areDistinctServers(server, other)),
        )
      )
        this.#match(server, nodes[serversPerNode.findIndex((nodeServers) => nodeServers.length === 0)]);
    }
  }

  #serversMatchedTo(node: NodeSnapshot): ServerAliases[] {
    return [
      ...[...this.#nodeByServer].flatMap(([server, matchedNode]) => (matchedNode === node ? [server] : [])),
      ...this.#earlierServers.flatMap(([server, name]) => (name === node.name ? [server] : [])),
    ];
  }

  #canMatch(server: ServerAliases, node: NodeSnapshot): boolean {
    // Every node is known by its own name and address, whatever a tutorial calls it.
    const realAliases = [node.name, `${node.container?.ip}:${node.port}`];
    const lacksRealAlias = (one: ServerAliases): boolean => !one.some((alias) => realAliases.includes(alias));
    const conflictingServers = this.#serversMatchedTo(node).filter(
      (other) => lacksRealAlias(other) && areDistinctServers(server, other),
    );
    // On this machine's own address, only the port is left. It may be a tutorial's, if that has others near it.
    const hasNearbyPort = (alias: PastedServerAlias): boolean =>
      Math.abs((splitServerAlias(alias).port ?? 0) - node.port) <= this.nodes.length;
    const hasNodeAddress = server.includes(serverAliasForAddress(node.container?.ip ?? node.name, node.port));
    return (
      !lacksRealAlias(server) ||
      conflictingServers.length === 0 ||
      (hasNodeAddress && !conflictingServers.flat().some(hasNearbyPort))
    );
  }

  #match(server: ServerAliases, node: NodeSnapshot | undefined): void {
    if (node) this.#nodeByServer.set(server, node);
  }
}
