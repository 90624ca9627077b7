import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { authoritativeMaster, findNodeAt } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { findNodeByClusterId } from '../console/addresses';
import {
  type Alias,
  type AliasFact,
  DEFAULT_REDIS_PORT,
  isContainerId,
  isNodeId,
  isNodeOrContainerId,
  isSentinelPort,
  isUnparsedAlias,
  splitAlias,
} from './aliases';
import { areDistinctServers, type ServerAliases, ServerMatcher } from './matching';

export type NodeNameByAlias = Readonly<Record<Alias, string>>;

/** A server of the tutorial, and the node that takes its place. */
export interface TutorialServer {
  readonly aliases: readonly Alias[];
  /** Undefined if nothing decides between several nodes. */
  readonly node: NodeSnapshot | undefined;
  /** Whether no node is left for it. */
  readonly isSurplus: boolean;
}

/** An alias in a command. */
export interface AliasMention {
  readonly alias: Alias;
  /** The role that the command takes the server to have. `joining`: the command connects it to the others. */
  readonly as?: 'master' | 'sentinel' | 'joining' | undefined;
  /** Whether a sentinel could not do what the command asks of the server. */
  readonly hasData?: boolean;
  /** Whether only a cluster has that command. */
  readonly isOfCluster?: boolean;
  /** The role that the command or its reply shows the server to have once the servers are connected. */
  readonly role?: 'master' | 'replica' | undefined;
}

export interface MatchingClues {
  readonly mentions: readonly AliasMention[];
  readonly facts: readonly AliasFact[];
  /** The addresses from which `--cluster create` makes the cluster, in its order. */
  readonly created: readonly Alias[];
  /** Whether the text connects replicas without saying which servers they are. */
  readonly hasUnnamedReplicas: boolean;
  /** The nodes that the user has chosen for this paste. */
  readonly chosen: NodeNameByAlias;
  /** The nodes that earlier pastes have established. */
  readonly remembered: NodeNameByAlias;
}

/** The first ports that nearly all tutorials use. */
const USUAL_PORTS = [DEFAULT_REDIS_PORT, 7000, 26379];

/**
 * Finds the node for each server that a tutorial mentions. A choice of the user's moves no other server: one that had
 * the chosen node loses it, and is asked about.
 */
export function matchServers(clues: MatchingClues, topology: TopologySnapshot): TutorialServer[] {
  const proposed = proposeMatches(clues, topology);
  const choices = proposed.flatMap((server) => {
    const node = namedNode(clues.chosen, server.aliases, topology);
    return node ? [{ server, node }] : [];
  });
  return proposed.map((server) => {
    const userChoice = choices.find((choice) => choice.server === server);
    if (userChoice) return { aliases: server.aliases, node: userChoice.node, isSurplus: false };
    const isDisplaced = choices.some(
      (choice) =>
        choice.node === server.node &&
        choice.server.node !== server.node &&
        areDistinctServers(choice.server.aliases, server.aliases),
    );
    return isDisplaced ? { ...server, node: undefined } : server;
  });
}

const namedNode = (
  names: NodeNameByAlias,
  aliases: ServerAliases,
  { nodes }: TopologySnapshot,
): NodeSnapshot | undefined =>
  firstDefined(aliases, (alias) => nodes.find(({ name }) => name === names[alias]));

function proposeMatches(clues: MatchingClues, topology: TopologySnapshot): TutorialServer[] {
  const groups = groupAliases(clues);
  const isUsedAs = (aliases: readonly Alias[], role: AliasMention['as']): boolean =>
    clues.mentions.some(({ alias, as }) => as === role && aliases.includes(alias));
  const isSentinel = (aliases: readonly Alias[]): boolean =>
    isUsedAs(aliases, 'sentinel') ||
    // A name or a port counts less than what the text does with the server.
    (aliases.some((alias) => /sentinel|:26\d{3}$/i.test(alias) && !isUnparsedAlias(alias)) &&
      !clues.mentions.some(({ alias, hasData }) => hasData && aliases.includes(alias)));
  /** The first role that the text shows. A failover may change it later. */
  const roleOf = (aliases: ServerAliases): AliasMention['role'] =>
    clues.mentions.find(({ alias, role }) => role && aliases.includes(alias))?.role;

  return [false, true].flatMap((forSentinels) => {
    const servers = groups.filter((aliases) => isSentinel(aliases) === forSentinels);
    const nodes = topology.nodes
      .filter(({ intended }) => (intended === 'sentinel') === forSentinels)
      .sort((a, b) => a.index - b.index);
    const matching = new ServerMatcher(servers, nodes, clues.remembered);
    const master =
      forSentinels || topology.shape === 'cluster' ? undefined : (authoritativeMaster(topology) ?? nodes[0]);
    // A rule that makes a replica of the master, or the reverse, does not hold for this text.
    const matchIfRolesKept = (find: (aliases: ServerAliases) => NodeSnapshot | undefined): void => {
      const isSwapped = (aliases: ServerAliases): boolean => {
        const node = find(aliases);
        const role = roleOf(aliases);
        return node !== undefined && role !== undefined && (role === 'master') !== (node === master);
      };
      if (!master || !matching.unmatched.some(isSwapped)) matching.matchAllOrNone(find);
    };
    // One text may build all three shapes. The servers of our topology's shape choose first.
    const hasOurShape = (aliases: ServerAliases): boolean =>
      clues.mentions.some(({ alias, isOfCluster }) => isOfCluster && aliases.includes(alias)) ===
      (topology.shape === 'cluster');
    const serversOfOurShape = servers.filter(hasOurShape);
    for (const scope of topology.shape === 'cluster' && serversOfOurShape.length < nodes.length
      ? [servers]
      : [serversOfOurShape, servers]) {
      const ports = scope.flatMap((aliases) => portOf(aliases) ?? []);
      const isNumberedFromZero = scope
        .flat()
        .some((alias) => /[a-z][-_]?0$/i.test(splitAlias(alias).name) && !isNodeOrContainerId(alias));
      matching.scope = scope;
      matching.matchEach((aliases) => firstDefined(aliases, (alias) => findNodeByRealAlias(alias, topology)));
      matching.matchEach((aliases) => namedNode(clues.remembered, aliases, topology));
      if (ports.every((port) => nodeAtPort(port, nodes)))
        matching.matchAllOrNone((aliases) => nodeAtPort(portOf(aliases), nodes));
      matching.matchInOrder(
        clues.created.flatMap((alias) => scope.filter((aliases) => aliases.includes(alias))),
      );
      const nodeForPort = inferPortScheme(ports, nodes);
      matchIfRolesKept((aliases) => nodeForPort(portOf(aliases)));
      const byName = (aliases: ServerAliases): NodeSnapshot | undefined =>
        firstDefined(aliases, (alias) => nodeByName(alias, nodes, master, isNumberedFromZero));
      const hasRoleName = (aliases: ServerAliases): boolean =>
        aliases.some((alias) => ROLE_NAME_PATTERN.test(alias));
      matching.matchEach((aliases) => (hasRoleName(aliases) ? byName(aliases) : undefined));
      const byNumber = (aliases: ServerAliases): NodeSnapshot | undefined =>
        hasRoleName(aliases) ? undefined : byName(aliases);
      if (master) matchIfRolesKept(byNumber);
      else matching.matchEach(byNumber);
      const firstMaster = matching.unmatched.find((aliases) => isUsedAs(aliases, 'master'));
      matching.matchEach((aliases) => (aliases === firstMaster ? master : undefined));
      const [masterInText, secondMaster] = matching.unmatched.filter(
        (aliases) => roleOf(aliases) === 'master' && !hasRoleName(aliases) && !aliases.some(isUnparsedAlias),
      );
      matching.matchEach((aliases) => (aliases === masterInText && !secondMaster ? master : undefined));
      if (scope.length === nodes.length && scope.every(addressAliasOf))
        matching.matchInOrder(
          scope.toSorted((a, b) =>
            addressAliasOf(a).localeCompare(addressAliasOf(b), 'en', { numeric: true }),
          ),
        );
      // Nodes that are yet to be connected are all alike.
      const hasMaster =
        !master || scope.some((one) => isUsedAs(one, 'master') && matching.nodeOf(one) === master);
      const interchangeable = matching.unmatched.filter(
        (one) =>
          forSentinels || (hasMaster && (isUsedAs(one, 'joining') || (master && roleOf(one) === 'replica'))),
      );
      matching.matchToSpareNodes(
        interchangeable.filter((one) => !one.some(isUnparsedAlias)),
        master,
      );
      // The other servers that the text goes on with are the replicas that it has not named.
      const network = networkOf(
        scope.find((one) => matching.nodeOf(one) === master && addressAliasOf(one)) ?? [],
      );
      const isUnnamedReplica = (server: ServerAliases): boolean =>
        !isUsedAs(server, 'joining') &&
        !server.some(isUnparsedAlias) &&
        (roleOf(server) === 'replica' ||
          (!roleOf(server) && !isUsedAs(server, 'master') && !!network && networkOf(server) === network));
      if (master && hasMaster && clues.hasUnnamedReplicas)
        matching.matchToSpareNodes(matching.unmatched.filter(isUnnamedReplica), master);
    }
    return servers.map((aliases) => ({
      aliases,
      node: matching.nodeOf(aliases),
      isSurplus: matching.isSurplus(aliases),
    }));
  });
}

const ROLE_NAME_PATTERN = /master|primary|slave|replica(?!tion)|sentinel/i;

const addressAliasOf = (aliases: ServerAliases): Alias =>
  aliases.find((alias) => /^[\d.]+:/.test(alias)) ?? aliases.find((alias) => alias.startsWith(':')) ?? '';

const networkOf = (aliases: ServerAliases): string | undefined =>
  /^(?:\d+\.){3}/.exec(addressAliasOf(aliases))?.[0];

/** The aliases that later pastes may use again.  */
export function namesToRemember(servers: readonly TutorialServer[]): NodeNameByAlias {
  return Object.fromEntries(
    servers.flatMap(({ aliases, node }) =>
      aliases.flatMap((alias) => (node && !isUnparsedAlias(alias) ? [[alias, node.name]] : [])),
    ),
  );
}

function firstDefined<T, Found>(items: readonly T[], find: (one: T) => Found | undefined): Found | undefined {
  return items.map(find).find((found) => found !== undefined);
}

const portOf = (aliases: readonly Alias[]): number | undefined =>
  firstDefined(aliases, (alias) => (alias.startsWith(':') ? splitAlias(alias).port : undefined));

/** Joins the aliases of each server. One whose port tells it from the others also gets the alias `:port`. */
function groupAliases({ mentions, facts }: MatchingClues): Alias[][] {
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
  const aliases = [...new Set(links.flat())].filter((alias) => !isUnparsedAlias(alias));
  const hostsByPort = new Map<number, Set<string>>();
  for (const alias of aliases) {
    const { name, port } = splitAlias(alias);
    if (port !== undefined && alias.indexOf(':') > 0)
      getOrCreate(hostsByPort, port, () => new Set<string>()).add(name);
  }
  const hasOtherPorts = (host: string): boolean =>
    [...hostsByPort].some(([port, names]) => port !== DEFAULT_REDIS_PORT && port < 26000 && names.has(host));
  for (const alias of aliases) {
    const { name, port } = splitAlias(alias);
    if (port === undefined) continue;
    const isPortDistinctive =
      !alias.includes(':') ||
      (hostsByPort.get(port)?.size === 1 &&
        (port === DEFAULT_REDIS_PORT ? hasOtherPorts(name) : !/sentinel[-_]?\d$/i.test(name)));
    if (isPortDistinctive) links.push([alias, `:${port}`]);
    const isOnlyPort = [...hostsByPort].every(([other, names]) => other === port || !names.has(name));
    // A machine has a sentinel beside the data server that is known by its name.
    const isSentinelBesideServer =
      isSentinelPort(port) &&
      !/sentinel/i.test(name) &&
      mentions.some((one) => one.alias === name && one.as !== 'sentinel');
    if (isOnlyPort && !isSentinelBesideServer && alias !== name && aliases.includes(name))
      links.push([alias, name]);
  }
  let groups: Alias[][] = [];
  for (const link of links) {
    const overlapping = groups.filter((group) => group.some((alias) => link.includes(alias)));
    const union = [...new Set([...overlapping.flat(), ...link])];
    groups =
      overlapping.length === 0
        ? [...groups, union]
        : groups.flatMap((group) =>
            group === overlapping[0] ? [union] : overlapping.includes(group) ? [] : [group],
          );
  }
  return groups;
}

/** The node whose very own name, id or address this is. */
function findNodeByRealAlias(alias: Alias, topology: TopologySnapshot): NodeSnapshot | undefined {
  const { name, port } = splitAlias(alias);
  return (
    topology.nodes.find(
      ({ name, container }) =>
        alias === name ||
        alias === container?.name ||
        (isContainerId(alias) && container?.id.startsWith(alias)),
    ) ??
    findNodeByClusterId(topology, alias) ??
    (name !== '' && port !== undefined ? findNodeAt(topology, name, port) : undefined)
  );
}

function nodeAtPort(port: number | undefined, nodes: readonly NodeSnapshot[]): NodeSnapshot | undefined {
  const published = nodes.filter(({ container }) => container?.publishedPort === port);
  const [node, ...otherNodes] = published.length > 0 ? published : nodes.filter((one) => one.port === port);
  return port !== undefined && otherNodes.length === 0 ? node : undefined;
}

/** One rule for all ports of a paste, so that two servers never become one node when our ports are shifted. */
function inferPortScheme(
  ports: readonly number[],
  nodes: readonly NodeSnapshot[],
): (port: number | undefined) => NodeSnapshot | undefined {
  const sorted = [...ports].sort((a, b) => a - b);
  const roundBasePorts = sorted.slice(0, 1).filter((port) => port % 1000 === 0);
  const base = [...USUAL_PORTS, ...roundBasePorts].find((from) => ports.every((port) => nodes[port - from]));
  if (base !== undefined) return (port) => (port === undefined ? undefined : nodes[port - base]);
  return (port) =>
    port !== undefined && ports.length === nodes.length ? nodes[sorted.indexOf(port)] : undefined;
}

/** Reads names such as `redis-master`, `redis-slave-2`, `sentinel1` and `redis-node-3`. */
function nodeByName(
  alias: Alias,
  nodes: readonly NodeSnapshot[],
  master: NodeSnapshot | undefined,
  isNumberedFromZero: boolean,
): NodeSnapshot | undefined {
  const { name } = splitAlias(alias);
  if (isNodeOrContainerId(name) || !/^[a-z]/i.test(name)) return undefined;
  const number = /\D(\d\d?)$/.exec(name)?.[1];
  const position = number === undefined ? 0 : Number(number) - (isNumberedFromZero ? 0 : 1);
  if (/sentinel/i.test(name)) return nodes[position];
  if (/slave|replica(?!tion)/i.test(name)) return master && nodes.filter((node) => node !== master)[position];
  if (/master|primary/i.test(name)) return position === 0 ? master : undefined;
  return number === undefined ? undefined : nodes[position];
}
