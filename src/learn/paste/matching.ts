import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Alias, addressAlias, isId, isRole, isUnread, splitAlias } from './aliases';

export type Server = readonly Alias[];

/** The kind of an alias, if a server has only one of that kind. */
function kindOf(alias: Alias): string | undefined {
  if (isRole(alias) || isUnread(alias)) return undefined;
  if (isId(alias)) return `id ${alias.length}`;
  if (alias.startsWith(':')) return 'port';
  if (/^[\d.]+:/.test(alias)) return 'ip';
  return alias.includes(':') ? 'host' : 'name';
}

/** Whether two servers are certainly not the same. A name and an address may well be those of one. */
export const areDistinct = (a: Server, b: Server): boolean =>
  a !== b && a.some((one) => kindOf(one) && b.some((other) => kindOf(other) === kindOf(one)));

/** Gives servers their nodes, clue by clue. Only the user can give one node to servers that are distinct. */
export class Matching {
  /** The servers that clues apply to. */
  scope: readonly Server[];
  readonly #matched = new Map<Server, NodeSnapshot>();
  /** Servers of earlier pastes that this one does not mention. They keep their nodes. */
  readonly #earlier: readonly (readonly [Server, string])[];

  constructor(
    servers: readonly Server[],
    private readonly nodes: readonly NodeSnapshot[],
    remembered: Readonly<Record<Alias, string>>,
  ) {
    this.scope = servers;
    const aliases = new Set(servers.flat());
    const absent = Object.entries(remembered).filter(([alias]) => !aliases.has(alias));
    const isAnotherTutorial =
      absent.length === Object.keys(remembered).length && servers.length >= nodes.length;
    this.#earlier = isAnotherTutorial ? [] : absent.map(([alias, name]) => [[alias], name]);
  }

  get open(): Server[] {
    return this.scope.filter((server) => !this.#matched.has(server));
  }

  of(server: Server): NodeSnapshot | undefined {
    return this.#matched.get(server);
  }

  /** Whether this paste has other servers for all nodes. */
  isSurplus(server: Server): boolean {
    const isTaken = (node: NodeSnapshot): boolean =>
      [...this.#matched].some(([other, its]) => its === node && areDistinct(server, other));
    return !this.#matched.has(server) && this.nodes.every(isTaken);
  }

  each(find: (server: Server) => NodeSnapshot | undefined): void {
    for (const server of this.open) {
      const node = find(server);
      if (node && this.#fits(server, node)) this.#set(server, node);
    }
  }

  /** For a rule that is wrong for all servers if it is wrong for one. */
  allOrNone(find: (server: Server) => NodeSnapshot | undefined): void {
    const fits = (server: Server, node = find(server)): boolean => !node || this.#fits(server, node);
    if (this.open.every((server) => fits(server))) this.each(find);
  }

  /** Gives each of these servers the first node that none of the others has. */
  inOrder(servers: readonly Server[]): void {
    for (const server of servers.filter((one) => !this.#matched.has(one)))
      this.#set(
        server,
        this.nodes.find((node) => this.#fits(server, node) && !servers.some((one) => this.of(one) === node)),
      );
  }

  /** Gives servers nodes that nobody has, unless they may be one of the servers that have a node. */
  ontoSpare(servers: readonly Server[], master: NodeSnapshot | undefined): void {
    const nodes = this.nodes.filter((node) => node !== master);
    for (const server of servers) {
      const holders = nodes.map((node) => this.#holders(node));
      if (holders.every((some) => some.length === 0 || some.some((other) => areDistinct(server, other))))
        this.#set(server, nodes[holders.findIndex((some) => some.length === 0)]);
    }
  }

  #holders(node: NodeSnapshot): Server[] {
    return [
      ...[...this.#matched].flatMap(([server, its]) => (its === node ? [server] : [])),
      ...this.#earlier.flatMap(([server, name]) => (name === node.name ? [server] : [])),
    ];
  }

  #fits(server: Server, node: NodeSnapshot): boolean {
    // Every node is known by its own name and address, whatever a tutorial calls it.
    const own = [node.name, `${node.container?.ip}:${node.port}`];
    const isForeign = (one: Server): boolean => !one.some((alias) => own.includes(alias));
    const rivals = this.#holders(node).filter((other) => isForeign(other) && areDistinct(server, other));
    // On this machine's own address, only the port is left. It may be a tutorial's, if that has others near it.
    const isNear = (alias: Alias): boolean =>
      Math.abs((splitAlias(alias).port ?? 0) - node.port) <= this.nodes.length;
    const isOwnPort = server.includes(addressAlias(node.container?.ip ?? node.name, node.port));
    return !isForeign(server) || rivals.length === 0 || (isOwnPort && !rivals.flat().some(isNear));
  }

  #set(server: Server, node: NodeSnapshot | undefined): void {
    if (node) this.#matched.set(server, node);
  }
}
