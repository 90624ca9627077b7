import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { authoritativeMaster, findNodeAt } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { findNodeByClusterId } from '../console/addresses';
import {
  DEFAULT_REDIS_PORT,
  isClusterNodeId,
  isContainerId,
  isNodeOrContainerId,
  isPlaceholderAlias,
  isSentinelPort,
  type PastedServerAlias,
  type ServerAliasGroup,
  splitServerAlias,
} from './aliases';
import { areDistinctServers, type ServerAliases, ServerMatcher } from './server-matcher';

export type NodeNameByAlias = Readonly<Record<PastedServerAlias, string>>;

/** A server of the tutorial, and the node that takes its place. */
export interface TutorialServer {
  readonly aliases: readonly PastedServerAlias[];
  /** Undefined if nothing decides between several nodes. */
  readonly node: NodeSnapshot | undefined;
  /** Whether no node is left for it. */
  readonly hasNoNodeLeft: boolean;
}

/** An alias in a command. */
export interface ServerAliasMention {
  readonly alias: PastedServerAlias;
  /** The role that the command takes the server to have. `joining`: the command connects it to the others. */
  readonly usedAs?: 'master' | 'sentinel' | 'joining' | undefined;
  /** Whether a sentinel could not do what the command asks of the server. */
  readonly mustBeDataNode?: boolean;
  /** Whether only a cluster has that command. */
  readonly isClusterCommand?: boolean;
  /** The role that the command or its reply shows the server to have once the servers are connected. */
  readonly roleOnceConnected?: 'master' | 'replica' | undefined;
}

export interface ServerMatchingClues {
  readonly mentions: readonly ServerAliasMention[];
  readonly aliasGroups: readonly ServerAliasGroup[];
  /** The addresses from which `--cluster create` makes the cluster, in its order. */
  readonly clusterCreateAliases: readonly PastedServerAlias[];
  /** Whether the text connects replicas without saying which servers they are. */
  readonly hasUnnamedReplicas: boolean;
  /** The nodes that the user has chosen for this paste. */
  readonly chosenNodeNames: NodeNameByAlias;
  /** The nodes that earlier pastes have established. */
  readonly rememberedNodeNames: NodeNameByAlias;
}

/** The first ports that nearly all tutorials use. */
const USUAL_BASE_PORTS = [DEFAULT_REDIS_PORT, 7000, 26379];

/**
 * Finds the node for each server that a tutorial mentions. A choice of the user's moves no other server: one that had
 * the chosen node loses it, and is asked about.
 */
export function matchTutorialServersToNodes(
  clues: ServerMatchingClues,
  topology: TopologySnapshot,
): TutorialServer[] {
  const proposedServers = proposeMatches(clues, topology);
  const choices = proposedServers.flatMap((server) => {
    const node = findNodeAssignedToAliases(clues.chosenNodeNames, server.aliases, topology);
    return node ? [{ server, node }] : [];
  });
  return proposedServers.map((server) => {
    const userChoice = choices.find((choice) => choice.server === server);
    if (userChoice) return { aliases: server.aliases, node: userChoice.node, hasNoNodeLeft: false };
    const isDisplaced = choices.some(
      (choice) =>
        choice.node === server.node &&
        choice.server.node !== server.node &&
        areDistinctServers(choice.server.aliases, server.aliases),
    );
    return isDisplaced ? { ...server, node: undefined } : server;
  });
}

const findNodeAssignedToAliases = (
  names: NodeNameByAlias,
  aliases: ServerAliases,
  { nodes }: TopologySnapshot,
): NodeSnapshot | undefined =>
  firstDefined(aliases, (alias) => nodes.find(({ name }) => name === names[alias]));

function proposeMatches(clues: ServerMatchingClues, topology: TopologySnapshot): TutorialServer[] {
  const groups = groupAliases(clues);
  const isUsedAs = (aliases: readonly PastedServerAlias[], role: ServerAliasMention['usedAs']): boolean =>
    clues.mentions.some(({ alias, usedAs }) => usedAs === role && aliases.includes(alias));
  const isSentinel = (aliases: readonly PastedServerAlias[]): boolean =>
    isUsedAs(aliases, 'sentinel') ||
    // A name or a port counts less than what the text does with the server.
    (aliases.some((alias) => /sentinel|:26\d{3}$/i.test(alias) && !isPlaceholderAlias(alias)) &&
      !clues.mentions.some(({ alias, mustBeDataNode }) => mustBeDataNode && aliases.includes(alias)));
  /** The first role that the text shows. A failover may change it later. */
  const roleOf = (aliases: ServerAliases): ServerAliasMention['roleOnceConnected'] =>
    clues.mentions.find(({ alias, roleOnceConnected: role }) => role && aliases.includes(alias))
      ?.roleOnceConnected;

  return [false, true].flatMap((forSentinels) => {
    const servers = groups.filter((aliases) => isSentinel(aliases) === forSentinels);
    const nodes = topology.nodes
      .filter(({ intendedRole: intended }) => (intended === 'sentinel') === forSentinels)
      .sort((a, b) => a.index - b.index);
    const matcher = new ServerMatcher(servers, nodes, clues.rememberedNodeNames);
    const master =
      forSentinels || topology.shape === 'cluster' ? undefined : (authoritativeMaster(topology) ?? nodes[0]);
    // A rule that makes a replica of the master, or the reverse, does not hold for this text.
    const matchIfRolesKept = (find: (aliases: ServerAliases) => NodeSnapshot | undefined): void => {
      const wouldSwapRole = (aliases: ServerAliases): boolean => {
        const node = find(aliases);
        const role = roleOf(aliases);
        return node !== undefined && role !== undefined && (role === 'master') !== (node === master);
      };
      if (!master || !matcher.unmatchedServers.some(wouldSwapRole)) matcher.matchAllOrNone(find);
    };
    // One text may build all three shapes. The servers of our topology's shape choose first.
    const matchesTopologyShape = (aliases: ServerAliases): boolean =>
      clues.mentions.some(({ alias, isClusterCommand }) => isClusterCommand && aliases.includes(alias)) ===
      (topology.shape === 'cluster');
    const serversOfOurShape = servers.filter(matchesTopologyShape);
    for (const serversInScope of topology.shape === 'cluster' && serversOfOurShape.length < nodes.length
      ? [servers]
      : [serversOfOurShape, servers]) {
      const ports = serversInScope.flatMap((aliases) => portOf(aliases) ?? []);
      const isNumberedFromZero = serversInScope
        .flat()
        .some((alias) => /[a-z][-_]?0$/i.test(splitServerAlias(alias).name) && !isNodeOrContainerId(alias));
      matcher.serversInScope = serversInScope;
      matcher.matchEach((aliases) => firstDefined(aliases, (alias) => findNodeByRealAlias(alias, topology)));
      matcher.matchEach((aliases) => findNodeAssignedToAliases(clues.rememberedNodeNames, aliases, topology));
      if (ports.every((port) => nodeAtPort(port, nodes)))
        matcher.matchAllOrNone((aliases) => nodeAtPort(portOf(aliases), nodes));
      matcher.matchInOrder(
        clues.clusterCreateAliases.flatMap((alias) =>
          serversInScope.filter((aliases) => aliases.includes(alias)),
        ),
      );
      const nodeForPort = inferPortScheme(ports, nodes);
      matchIfRolesKept((aliases) => nodeForPort(portOf(aliases)));
      const byName = (aliases: ServerAliases): NodeSnapshot | undefined =>
        firstDefined(aliases, (alias) =>
          findNodeByRoleOrNumberInName(alias, nodes, master, isNumberedFromZero),
        );
      const hasRoleName = (aliases: ServerAliases): boolean =>
        aliases.some((alias) => ROLE_NAME_PATTERN.test(alias));
      matcher.matchEach((aliases) => (hasRoleName(aliases) ? byName(aliases) : undefined));
      const byNumber = (aliases: ServerAliases): NodeSnapshot | undefined =>
        hasRoleName(aliases) ? undefined : byName(aliases);
      if (master) matchIfRolesKept(byNumber);
      else matcher.matchEach(byNumber);
      const firstMaster = matcher.unmatchedServers.find((aliases) => isUsedAs(aliases, 'master'));
      matcher.matchEach((aliases) => (aliases === firstMaster ? master : undefined));
      const [masterInText, secondMaster] = matcher.unmatchedServers.filter(
        (aliases) =>
          roleOf(aliases) === 'master' && !hasRoleName(aliases) && !aliases.some(isPlaceholderAlias),
      );
      matcher.matchEach((aliases) => (aliases === masterInText && !secondMaster ? master : undefined));
      if (serversInScope.length === nodes.length && serversInScope.every(addressAliasOf))
        matcher.matchInOrder(
          serversInScope.toSorted((a, b) =>
            addressAliasOf(a).localeCompare(addressAliasOf(b), 'en', { numeric: true }),
          ),
        );
      // Nodes that are yet to be connected are all alike.
      const isMasterMatched =
        !master || serversInScope.some((one) => isUsedAs(one, 'master') && matcher.nodeOf(one) === master);
      const interchangeable = matcher.unmatchedServers.filter(
        (one) =>
          forSentinels ||
          (isMasterMatched && (isUsedAs(one, 'joining') || (master && roleOf(one) === 'replica'))),
      );
      matcher.matchToSpareNodes(
        interchangeable.filter((one) => !one.some(isPlaceholderAlias)),
        master,
      );
      // The other servers that the text goes on with are the replicas that it has not named.
      const masterSubnet = subnetPrefixOf(
        serversInScope.find((one) => matcher.nodeOf(one) === master && addressAliasOf(one)) ?? [],
      );
      const isUnnamedReplica = (server: ServerAliases): boolean =>
        !isUsedAs(server, 'joining') &&
        !server.some(isPlaceholderAlias) &&
        (roleOf(server) === 'replica' ||
          (!roleOf(server) &&
            !isUsedAs(server, 'master') &&
            !!masterSubnet &&
            subnetPrefixOf(server) === masterSubnet));
      if (master && isMasterMatched && clues.hasUnnamedReplicas)
        matcher.matchToSpareNodes(matcher.unmatchedServers.filter(isUnnamedReplica), master);
    }
    return servers.map((aliases) => ({
      aliases,
      node: matcher.nodeOf(aliases),
      hasNoNodeLeft: matcher.hasNoNodeLeftFor(aliases),
    }));
  });
}

const ROLE_NAME_PATTERN = /master|primary|slave|replica(?!tion)|sentinel/i;

const addressAliasOf = (aliases: ServerAliases): PastedServerAlias =>
  aliases.find((alias) => /^[\d.]+:/.test(alias)) ?? aliases.find((alias) => alias.startsWith(':')) ?? '';

const subnetPrefixOf = (aliases: ServerAliases): string | undefined =>
  /^(?:\d+\.){3}/.exec(addressAliasOf(aliases))?.[0];

/** The aliases that later pastes may use again.  */
export function nodeNamesToRemember(servers: readonly TutorialServer[]): NodeNameByAlias {
  return Object.fromEntries(
    servers.flatMap(({ aliases, node }) =>
      aliases.flatMap((alias) => (node && !isPlaceholderAlias(alias) ? [[alias, node.name]] : [])),
    ),
  );
}

function firstDefined<T, Found>(items: readonly T[], find: (one: T) => Found | undefined): Found | undefined {
  return items.map(find).find((found) => found !== undefined);
}

const portOf = (aliases: readonly PastedServerAlias[]): number | undefined =>
  firstDefined(aliases, (alias) => (alias.startsWith(':') ? splitServerAlias(alias).port : undefined));

/** Joins the aliases of each server. One whose port tells it from the others also gets the alias `:port`. */
function groupAliases({ mentions, aliasGroups }: ServerMatchingClues): PastedServerAlias[][] {
  // A server gets another id when a text builds its cluster a second time. Only a port may be that of several.
  const isClaimedByOtherServer = (alias: PastedServerAlias, subject: PastedServerAlias): boolean =>
    (!isClusterNodeId(subject) || alias.startsWith(':')) &&
    aliasGroups.some(
      (other) =>
        other.primaryAlias !== subject &&
        isClusterNodeId(other.primaryAlias) === isClusterNodeId(subject) &&
        other.aliases.includes(alias),
    );
  const sameServerAliasLists = [
    ...[...new Set(mentions.map(({ alias }) => alias))].map((alias) => [alias]),
    ...aliasGroups.map(({ primaryAlias, aliases }) => [
      primaryAlias,
      ...aliases.filter((alias) => !isClaimedByOtherServer(alias, primaryAlias)),
    ]),
  ];
  const aliases = [...new Set(sameServerAliasLists.flat())].filter((alias) => !isPlaceholderAlias(alias));
  const hostsByPort = new Map<number, Set<string>>();
  for (const alias of aliases) {
    const { name, port } = splitServerAlias(alias);
    if (port !== undefined && alias.indexOf(':') > 0)
      getOrCreate(hostsByPort, port, () => new Set<string>()).add(name);
  }
  const hasOtherPorts = (host: string): boolean =>
    [...hostsByPort].some(([port, names]) => port !== DEFAULT_REDIS_PORT && port < 26000 && names.has(host));
  for (const alias of aliases) {
    const { name, port } = splitServerAlias(alias);
    if (port === undefined) continue;
    const isPortDistinctive =
      !alias.includes(':') ||
      (hostsByPort.get(port)?.size === 1 &&
        (port === DEFAULT_REDIS_PORT ? hasOtherPorts(name) : !/sentinel[-_]?\d$/i.test(name)));
    if (isPortDistinctive) sameServerAliasLists.push([alias, `:${port}`]);
    const isOnlyPort = [...hostsByPort].every(([other, names]) => other === port || !names.has(name));
    // A machine has a sentinel beside the data server that is known by its name.
    const isSentinelOnDataServerHost =
      isSentinelPort(port) &&
      !/sentinel/i.test(name) &&
      mentions.some((one) => one.alias === name && one.usedAs !== 'sentinel');
    if (isOnlyPort && !isSentinelOnDataServerHost && alias !== name && aliases.includes(name))
      sameServerAliasLists.push([alias, name]);
  }
  let groups: PastedServerAlias[][] = [];
  for (const link of sameServerAliasLists) {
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
function findNodeByRealAlias(alias: PastedServerAlias, topology: TopologySnapshot): NodeSnapshot | undefined {
  const { name, port } = splitServerAlias(alias);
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
  const base = [...USUAL_BASE_PORTS, ...roundBasePorts].find((from) =>
    ports.every((port) => nodes[port - from]),
  );
  if (base !== undefined) return (port) => (port === undefined ? undefined : nodes[port - base]);
  return (port) =>
    port !== undefined && ports.length === nodes.length ? nodes[sorted.indexOf(port)] : undefined;
}

/** Reads names such as `redis-master`, `redis-slave-2`, `sentinel1` and `redis-node-3`. */
function findNodeByRoleOrNumberInName(
  alias: PastedServerAlias,
  nodes: readonly NodeSnapshot[],
  master: NodeSnapshot | undefined,
  isNumberedFromZero: boolean,
): NodeSnapshot | undefined {
  const { name } = splitServerAlias(alias);
  if (isNodeOrContainerId(name) || !/^[a-z]/i.test(name)) return undefined;
  const number = /\D(\d\d?)$/.exec(name)?.[1];
  const position = number === undefined ? 0 : Number(number) - (isNumberedFromZero ? 0 : 1);
  if (/sentinel/i.test(name)) return nodes[position];
  if (/slave|replica(?!tion)/i.test(name)) return master && nodes.filter((node) => node !== master)[position];
  if (/master|primary/i.test(name)) return position === 0 ? master : undefined;
  return number === undefined ? undefined : nodes[position];
}
