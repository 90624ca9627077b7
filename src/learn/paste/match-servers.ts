import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { nodeAt, rightfulMaster } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { nodeWithId } from '../console/addresses';
import {
  type Alias,
  DEFAULT_PORT,
  type Fact,
  isContainerId,
  isId,
  isNodeId,
  isSentinelPort,
  isUnread,
  splitAlias,
} from './aliases';
import { areDistinct, Matching, type Server } from './matching';

export type NodeNames = Readonly<Record<Alias, string>>;

/** A server of the tutorial, and the node that takes its place. */
export interface TutorialServer {
  readonly aliases: readonly Alias[];
  /** Undefined if nothing decides between several nodes. */
  readonly node: NodeSnapshot | undefined;
  /** Whether no node is left for it. */
  readonly isSurplus: boolean;
}

/** An alias in a command. */
export interface Mention {
  readonly alias: Alias;
  /** What the command takes the server for. `joining`: it connects it to the others. */
  readonly as?: 'master' | 'sentinel' | 'joining' | undefined;
  /** Whether a sentinel could not do what the command asks of the server. */
  readonly hasData?: boolean;
  /** Whether only a cluster has that command. */
  readonly isOfCluster?: boolean;
  /** The role that the command or its reply shows the server to have once the servers are connected. */
  readonly role?: 'master' | 'replica' | undefined;
}

export interface Clues {
  readonly mentions: readonly Mention[];
  readonly facts: readonly Fact[];
  /** The addresses from which `--cluster create` makes the cluster, in its order. */
  readonly created: readonly Alias[];
  /** Whether the text connects replicas without saying which servers they are. */
  readonly hasUnnamedReplicas: boolean;
  /** What the user has chosen for this paste. */
  readonly chosen: NodeNames;
  /** What earlier pastes have established. */
  readonly remembered: NodeNames;
}

/** The first ports that nearly all tutorials use. */
const USUAL_PORTS = [DEFAULT_PORT, 7000, 26379];

/**
 * Finds the node for each server that a tutorial mentions. A choice of the user's moves no other server: one that had
 * the chosen node loses it, and is asked about.
 */
export function matchServers(clues: Clues, topology: TopologySnapshot): TutorialServer[] {
  const proposed = propose(clues, topology);
  const chosen = proposed.flatMap((server) => {
    const node = namedNode(clues.chosen, server.aliases, topology);
    return node ? [{ server, node }] : [];
  });
  return proposed.map((server) => {
    const own = chosen.find((choice) => choice.server === server);
    if (own) return { aliases: server.aliases, node: own.node, isSurplus: false };
    const isDisplaced = chosen.some(
      (choice) =>
        choice.node === server.node &&
        choice.server.node !== server.node &&
        areDistinct(choice.server.aliases, server.aliases),
    );
    return isDisplaced ? { ...server, node: undefined } : server;
  });
}

const namedNode = (
  names: NodeNames,
  aliases: Server,
  { nodes }: TopologySnapshot,
): NodeSnapshot | undefined => first(aliases, (alias) => nodes.find(({ name }) => name === names[alias]));

function propose(clues: Clues, topology: TopologySnapshot): TutorialServer[] {
  const groups = groupAliases(clues);
  const isUsedAs = (aliases: readonly Alias[], role: Mention['as']): boolean =>
    clues.mentions.some(({ alias, as }) => as === role && aliases.includes(alias));
  const isSentinel = (aliases: readonly Alias[]): boolean =>
    isUsedAs(aliases, 'sentinel') ||
    // A name or a port counts less than what the text does with the server.
    (aliases.some((alias) => /sentinel|:26\d{3}$/i.test(alias) && !isUnread(alias)) &&
      !clues.mentions.some(({ alias, hasData }) => hasData && aliases.includes(alias)));
  /** The first role that the text shows. A failover may change it later. */
  const roleOf = (aliases: Server): Mention['role'] =>
    clues.mentions.find(({ alias, role }) => role && aliases.includes(alias))?.role;

  return [false, true].flatMap((ofSentinels) => {
    const servers = groups.filter((aliases) => isSentinel(aliases) === ofSentinels);
    const nodes = topology.nodes
      .filter(({ intended }) => (intended === 'sentinel') === ofSentinels)
      .sort((a, b) => a.index - b.index);
    const matching = new Matching(servers, nodes, clues.remembered);
    const master =
      ofSentinels || topology.shape === 'cluster' ? undefined : (rightfulMaster(topology) ?? nodes[0]);
    // A rule that makes a replica of the master, or the reverse, does not hold for this text.
    const keepingRoles = (find: (aliases: Server) => NodeSnapshot | undefined): void => {
      const isSwapped = (aliases: Server): boolean => {
        const node = find(aliases);
        const role = roleOf(aliases);
        return node !== undefined && role !== undefined && (role === 'master') !== (node === master);
      };
      if (!master || !matching.open.some(isSwapped)) matching.allOrNone(find);
    };
    // One text may build all three shapes. The servers of ours choose first.
    const isOurs = (aliases: Server): boolean =>
      clues.mentions.some(({ alias, isOfCluster }) => isOfCluster && aliases.includes(alias)) ===
      (topology.shape === 'cluster');
    const ours = servers.filter(isOurs);
    for (const some of topology.shape === 'cluster' && ours.length < nodes.length
      ? [servers]
      : [ours, servers]) {
      const ports = some.flatMap((aliases) => portOf(aliases) ?? []);
      const isFromZero = some
        .flat()
        .some((alias) => /[a-z][-_]?0$/i.test(splitAlias(alias).name) && !isId(alias));
      matching.scope = some;
      matching.each((aliases) => first(aliases, (alias) => ownNode(alias, topology)));
      matching.each((aliases) => namedNode(clues.remembered, aliases, topology));
      if (ports.every((port) => nodeAtPort(port, nodes)))
        matching.allOrNone((aliases) => nodeAtPort(portOf(aliases), nodes));
      matching.inOrder(clues.created.flatMap((alias) => some.filter((aliases) => aliases.includes(alias))));
      const atPort = portScheme(ports, nodes);
      keepingRoles((aliases) => atPort(portOf(aliases)));
      const byName = (aliases: Server): NodeSnapshot | undefined =>
        first(aliases, (alias) => nodeByName(alias, nodes, master, isFromZero));
      const hasRoleName = (aliases: Server): boolean => aliases.some((alias) => ROLE_NAME.test(alias));
      matching.each((aliases) => (hasRoleName(aliases) ? byName(aliases) : undefined));
      const byNumber = (aliases: Server): NodeSnapshot | undefined =>
        hasRoleName(aliases) ? undefined : byName(aliases);
      if (master) keepingRoles(byNumber);
      else matching.each(byNumber);
      const firstMaster = matching.open.find((aliases) => isUsedAs(aliases, 'master'));
      matching.each((aliases) => (aliases === firstMaster ? master : undefined));
      const [shownMaster, rival] = matching.open.filter(
        (aliases) => roleOf(aliases) === 'master' && !hasRoleName(aliases) && !aliases.some(isUnread),
      );
      matching.each((aliases) => (aliases === shownMaster && !rival ? master : undefined));
      if (some.length === nodes.length && some.every(addressOf))
        matching.inOrder(
          some.toSorted((a, b) => addressOf(a).localeCompare(addressOf(b), 'en', { numeric: true })),
        );
      // Nodes that are yet to be connected are all alike.
      const hasMaster = !master || some.some((one) => isUsedAs(one, 'master') && matching.of(one) === master);
      const alike = matching.open.filter(
        (one) =>
          ofSentinels || (hasMaster && (isUsedAs(one, 'joining') || (master && roleOf(one) === 'replica'))),
      );
      matching.ontoSpare(
        alike.filter((one) => !one.some(isUnread)),
        master,
      );
      // The other servers that the text goes on with are the replicas that it has not named.
      const network = networkOf(some.find((one) => matching.of(one) === master && addressOf(one)) ?? []);
      const isUnnamed = (one: Server): boolean =>
        !isUsedAs(one, 'joining') &&
        !one.some(isUnread) &&
        (roleOf(one) === 'replica' ||
          (!roleOf(one) && !isUsedAs(one, 'master') && !!network && networkOf(one) === network));
      if (master && hasMaster && clues.hasUnnamedReplicas)
        matching.ontoSpare(matching.open.filter(isUnnamed), master);
    }
    return servers.map((aliases) => ({
      aliases,
      node: matching.of(aliases),
      isSurplus: matching.isSurplus(aliases),
    }));
  });
}

const ROLE_NAME = /master|primary|slave|replica(?!tion)|sentinel/i;

const addressOf = (aliases: Server): Alias =>
  aliases.find((alias) => /^[\d.]+:/.test(alias)) ?? aliases.find((alias) => alias.startsWith(':')) ?? '';

const networkOf = (aliases: Server): string | undefined => /^(?:\d+\.){3}/.exec(addressOf(aliases))?.[0];

/** The aliases that later pastes may use again.  */
export function namesToRemember(servers: readonly TutorialServer[]): NodeNames {
  return Object.fromEntries(
    servers.flatMap(({ aliases, node }) =>
      aliases.flatMap((alias) => (node && !isUnread(alias) ? [[alias, node.name]] : [])),
    ),
  );
}

function first<T, Found>(all: readonly T[], find: (one: T) => Found | undefined): Found | undefined {
  return all.map(find).find((found) => found !== undefined);
}

const portOf = (aliases: readonly Alias[]): number | undefined =>
  first(aliases, (alias) => (alias.startsWith(':') ? splitAlias(alias).port : undefined));

/** Joins the aliases of each server. One whose port tells it from the others also gets the alias `:port`. */
function groupAliases({ mentions, facts }: Clues): Alias[][] {
  // A server gets another id when a text builds its cluster a second time. Only a port may be that of several.
  const isDisputed = (alias: Alias, subject: Alias): boolean =>
    (!isNodeId(subject) || alias.startsWith(':')) &&
    facts.some(
      (other) =>
        other.subject !== subject &&
        isNodeId(other.subject) === isNodeId(subject) &&
        other.aliases.includes(alias),
    );
  const links = [
    ...[...new Set(mentions.map(({ alias }) => alias))].map((alias) => [alias]),
    ...facts.map(({ subject, aliases }) => [
      subject,
      ...aliases.filter((alias) => !isDisputed(alias, subject)),
    ]),
  ];
  const aliases = [...new Set(links.flat())].filter((alias) => !isUnread(alias));
  const hosts = new Map<number, Set<string>>();
  for (const alias of aliases) {
    const { name, port } = splitAlias(alias);
    if (port !== undefined && alias.indexOf(':') > 0)
      getOrCreate(hosts, port, () => new Set<string>()).add(name);
  }
  const hasOtherPorts = (host: string): boolean =>
    [...hosts].some(([port, names]) => port !== DEFAULT_PORT && port < 26000 && names.has(host));
  for (const alias of aliases) {
    const { name, port } = splitAlias(alias);
    if (port === undefined) continue;
    const isTelling =
      !alias.includes(':') ||
      (hosts.get(port)?.size === 1 &&
        (port === DEFAULT_PORT ? hasOtherPorts(name) : !/sentinel[-_]?\d$/i.test(name)));
    if (isTelling) links.push([alias, `:${port}`]);
    const isOnlyPort = [...hosts].every(([other, names]) => other === port || !names.has(name));
    // A machine has a sentinel beside the data server that is known by its name.
    const isBeside =
      isSentinelPort(port) &&
      !/sentinel/i.test(name) &&
      mentions.some((one) => one.alias === name && one.as !== 'sentinel');
    if (isOnlyPort && !isBeside && alias !== name && aliases.includes(name)) links.push([alias, name]);
  }
  let groups: Alias[][] = [];
  for (const link of links) {
    const joined = groups.filter((group) => group.some((alias) => link.includes(alias)));
    const union = [...new Set([...joined.flat(), ...link])];
    groups =
      joined.length === 0
        ? [...groups, union]
        : groups.flatMap((group) => (group === joined[0] ? [union] : joined.includes(group) ? [] : [group]));
  }
  return groups;
}

/** The node whose very own name, id or address this is. */
function ownNode(alias: Alias, topology: TopologySnapshot): NodeSnapshot | undefined {
  const { name, port } = splitAlias(alias);
  return (
    topology.nodes.find(
      ({ name, container }) =>
        alias === name ||
        alias === container?.name ||
        (isContainerId(alias) && container?.id.startsWith(alias)),
    ) ??
    nodeWithId(topology, alias) ??
    (name !== '' && port !== undefined ? nodeAt(topology, name, port) : undefined)
  );
}

function nodeAtPort(port: number | undefined, nodes: readonly NodeSnapshot[]): NodeSnapshot | undefined {
  const published = nodes.filter(({ container }) => container?.publishedPort === port);
  const [node, ...more] = published.length > 0 ? published : nodes.filter((one) => one.port === port);
  return port !== undefined && more.length === 0 ? node : undefined;
}

/** One rule for all ports of a paste, so that two servers never become one node when our ports are shifted. */
function portScheme(
  ports: readonly number[],
  nodes: readonly NodeSnapshot[],
): (port: number | undefined) => NodeSnapshot | undefined {
  const sorted = [...ports].sort((a, b) => a - b);
  const round = sorted.slice(0, 1).filter((port) => port % 1000 === 0);
  const base = [...USUAL_PORTS, ...round].find((from) => ports.every((port) => nodes[port - from]));
  if (base !== undefined) return (port) => (port === undefined ? undefined : nodes[port - base]);
  return (port) =>
    port !== undefined && ports.length === nodes.length ? nodes[sorted.indexOf(port)] : undefined;
}

/** Reads names such as `redis-master`, `redis-slave-2`, `sentinel1` and `redis-node-3`. */
function nodeByName(
  alias: Alias,
  nodes: readonly NodeSnapshot[],
  master: NodeSnapshot | undefined,
  isFromZero: boolean,
): NodeSnapshot | undefined {
  const { name } = splitAlias(alias);
  if (isId(name) || !/^[a-z]/i.test(name)) return undefined;
  const number = /\D(\d\d?)$/.exec(name)?.[1];
  const position = number === undefined ? 0 : Number(number) - (isFromZero ? 0 : 1);
  if (/sentinel/i.test(name)) return nodes[position];
  if (/slave|replica(?!tion)/i.test(name)) return master && nodes.filter((node) => node !== master)[position];
  if (/master|primary/i.test(name)) return position === 0 ? master : undefined;
  return number === undefined ? undefined : nodes[position];
}
