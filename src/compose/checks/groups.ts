/** Which services form a topology. Running servers tell that themselves; files tell it by their links. */

import { groupBy } from '../../core/model/util/collections';
import { isBitnamiReplicaMode } from '../../core/startup/images';
import { tracedTextToString } from '../../core/startup/traced';
import { hasRedisRoleVariable, seemsToRunRedis } from '../is-redis';
import {
  type ComposeMember,
  type ComposeSetup,
  effectiveSettingText,
  isSentinelMember,
  isServerMember,
  type ServerMember,
} from '../setup';
import { type ComposeTopologyGroup, type LiveTopologyState, StartCheckContext } from './check-context';
import { isClusterCreator, nodeAddressWords, parseNodeAddress } from './create-command';
import { type ConfiguredMasterLink, configuredMasterLinksIn } from './links';
import {
  findServiceByHost,
  listeningPortsOf,
  membersShareNoNetwork,
  resolveComposeAddress,
} from './resolve-address';

/** Whether a service that is not known to be a server seems to set the others up. */
export function isSetupHelper(member: ComposeMember): boolean {
  const { start, service } = member;
  if (start.kind !== 'script') return start.kind === 'creator';
  const words = [...(service.entrypoint ?? []), ...(service.command ?? [])].map(({ value }) => value);
  const command = `${words.join(' ')} ${tracedTextToString(service.droppedCommandPart?.chars ?? [])}`;
  if (/--cluster\s|redis-trib|addslots/.test(command)) return !/(?:redis|valkey)-server/.test(command);
  return (
    /init|creat|setup|trib|join|conf|form|boot|entry|cluster$|cli$/i.test(service.name) &&
    (seemsToRunRedis(member) || /cluster/i.test(service.name))
  );
}

export function findTopologyGroups(setup: ComposeSetup, live: LiveTopologyState): ComposeTopologyGroup[] {
  const { members } = setup;
  if (live.topology)
    return [
      {
        shape: live.topology.shape,
        members: members.filter(({ node }) => node),
        setupHelpers: members.filter(
          (one) => !one.node && !isServerMember(one) && one.start.kind !== 'unreadable',
        ),
      },
    ];
  const startedMembers = members.filter(({ service }) => service.scale > 0);
  const helpers = startedMembers.filter(isSetupHelper);
  const servers = startedMembers.filter((one) => seemsToRunRedis(one) && !helpers.includes(one));
  const projectContext = new StartCheckContext(setup, live, {
    shape: 'none',
    members: servers,
    setupHelpers: helpers,
  });
  const groups = [...clusterGroupsIn(projectContext), ...replicationGroupsIn(projectContext)];
  const groupedMembers = new Set(groups.flatMap((group) => [...group.members, ...group.setupHelpers]));
  const isSingleServer =
    groups.length === 0 &&
    servers.length + helpers.length < 2 &&
    ![...servers, ...helpers].some(mayRunWholeTopology);
  const ungrouped = (candidates: readonly ComposeMember[]) =>
    candidates.filter((one) => !groupedMembers.has(one));
  return isSingleServer
    ? []
    : [...groups, { shape: 'none', members: ungrouped(servers), setupHelpers: ungrouped(helpers) }];
}

/** One container may run a whole topology. */
function mayRunWholeTopology(member: ComposeMember): boolean {
  const { start, service, baseImage } = member;
  if (start.kind === 'server') return start.isSentinel;
  const definitionText = `${service.name} ${baseImage} ${service.resolvedValues.get('entrypoint')} ${service.resolvedValues.get('command')}`;
  return (
    start.kind === 'script' &&
    (/cluster|sentinel|replicaof|slaveof/i.test(definitionText) || hasRedisRoleVariable(member))
  );
}

export const isClusterEnabledMember = (member: ServerMember): boolean =>
  effectiveSettingText(member, 'cluster-enabled')?.toLowerCase() === 'yes';

/** Each service that creates a cluster has one of its own. The other nodes form one on each network. */
function clusterGroupsIn(projectContext: StartCheckContext): ComposeTopologyGroup[] {
  const { setupHelpers, members } = projectContext.group;
  let unassignedNodes = projectContext.data.filter(isClusterEnabledMember);
  const creators = setupHelpers.filter(isClusterCreator);
  // Any of these may be a node too.
  const unreadMembers = members.filter((one) => !isServerMember(one));
  if (
    creators.length === 1 ||
    (creators.length === 0 &&
      unassignedNodes.every((one) => !membersShareNoNetwork(projectContext, one, unassignedNodes[0] ?? one)))
  )
    return unassignedNodes.length + creators.length === 0
      ? []
      : [
          {
            shape: 'cluster',
            members: [...withoutSpareNodes(projectContext, unassignedNodes), ...unreadMembers],
            setupHelpers,
          },
        ];
  const groups = creators.map((creator): ComposeTopologyGroup => {
    const listedNodes = nodesListedBy(projectContext, creator);
    const clusterNodes = unassignedNodes.filter((one) => listedNodes.includes(one));
    unassignedNodes = unassignedNodes.filter((one) => !clusterNodes.includes(one));
    return { shape: 'cluster', members: clusterNodes, setupHelpers: [creator] };
  });
  const scripts = setupHelpers.filter((one) => !isClusterCreator(one));
  const nodesByNetwork =
    creators.length > 0 ? [] : groupBy(unassignedNodes, ({ service }) => service.networks[0]?.name);
  return [
    ...groups,
    ...nodesByNetwork.map(
      (clusterNodes): ComposeTopologyGroup => ({
        shape: 'cluster',
        members: clusterNodes,
        setupHelpers: scripts,
      }),
    ),
  ];
}

function nodesListedBy(
  projectContext: StartCheckContext,
  creator: ComposeMember,
): (ComposeMember | undefined)[] {
  if (!isClusterCreator(creator)) return [];
  return nodeAddressWords(creator.start.launch)
    .map(parseNodeAddress)
    .map(
      ({ host, port }) =>
        resolveComposeAddress(projectContext, creator, host, port).member ??
        findServiceByHost(projectContext, creator, host),
    );
}

/** A node that its creator leaves out may be a spare one, to be added later. */
function withoutSpareNodes(
  projectContext: StartCheckContext,
  nodes: readonly ServerMember[],
): readonly ComposeMember[] {
  const listedNodes = projectContext.group.setupHelpers.flatMap((one) => nodesListedBy(projectContext, one));
  return listedNodes.length > 0 && !listedNodes.includes(undefined)
    ? nodes.filter((one) => listedNodes.includes(one))
    : nodes;
}

/** A master with its replicas and sentinels. Links that lead to no master form a group without one. */
function replicationGroupsIn(projectContext: StartCheckContext): ComposeTopologyGroup[] {
  const allLinks = configuredMasterLinksIn(projectContext).filter(
    ({ member }) => !isClusterEnabledMember(member),
  );
  const masters = allLinks.flatMap(({ member, setting: written }) =>
    written || member.start.isSentinel ? [] : member,
  );
  const linkedMembers = new Set(
    allLinks.flatMap(({ member, destination }) =>
      destination?.member === member ? [] : (destination?.member ?? []),
    ),
  );
  // A script may connect the servers once they run.
  const mayBeConnectedLater =
    projectContext.group.setupHelpers.length > 0 ||
    projectContext.group.members.some((one) => !isServerMember(one));
  const isIntendedReplica = (one: ComposeMember) =>
    findIneffectiveReplicaVariable(one) !== undefined ||
    (isNamedLikeReplica(one) && !linkedMembers.has(one) && !mayBeConnectedLater);
  const links = allLinks.filter(({ member, setting: written }) => written || isIntendedReplica(member));
  const masterCandidates = [
    ...masters.filter(
      (one) => !isIntendedReplica(one) && (linkedMembers.has(one) || !isNamedLikeReplica(one)),
    ),
    ...projectContext.group.members.filter((one) => !isServerMember(one) && isNamedLikeMaster(one)),
  ];
  const targetByLink = new Map(
    links.map((link) => [link, intendedTargetOf(projectContext, link, masterCandidates, linkedMembers)]),
  );
  const upstreamByMember = new Map<ComposeMember, ComposeMember | undefined>(
    links
      .filter(({ member }) => !member.start.isSentinel)
      .map((link) => [link.member, targetByLink.get(link)]),
  );
  const rootMasterOf = (link: ConfiguredMasterLink): ComposeMember | undefined => {
    let current = targetByLink.get(link);
    for (
      let hops = 0;
      current && upstreamByMember.has(current) && upstreamByMember.get(current) !== current;
      hops++
    )
      current = hops < upstreamByMember.size ? upstreamByMember.get(current) : undefined;
    return current;
  };
  // A service that is a replica by its name alone, such as `redis-replica`, counts only if a master is found for it.
  const countedLinks = links.filter((link) => link.setting || rootMasterOf(link));
  return groupBy(countedLinks, rootMasterOf).map((groupLinks): ComposeTopologyGroup => {
    const master = rootMasterOf(groupLinks[0]);
    const monitorLinks = groupLinks.filter(({ member }) => member.start.isSentinel);
    return {
      shape: monitorLinks.length > 0 ? 'sentinel' : 'replication',
      members: [
        ...new Set([
          ...(master && projectContext.group.members.includes(master) ? [master] : []),
          ...groupLinks.map(({ member }) => member),
        ]),
      ],
      setupHelpers: [],
      master: master && isServerMember(master) && !master.start.isSentinel ? master : undefined,
      masterNames: monitorLinks.map(({ name }) => name.slice('sentinel monitor '.length)),
    };
  });
}

/** The service that a link is meant to lead to. @param linkedMembers the members to which other links lead */
function intendedTargetOf(
  projectContext: StartCheckContext,
  { member, setting: written, destination }: ConfiguredMasterLink,
  masterCandidates: readonly ComposeMember[],
  linkedMembers: ReadonlySet<ComposeMember>,
): ComposeMember | undefined {
  const isDataNode = (one: ComposeMember | undefined) => one && !isSentinelMember(one);
  const host = written ? written.values[0]?.value : masterHostInVariables(member);
  const namedMember = host ? findServiceByHost(projectContext, member, host) : undefined;
  if (isDataNode(destination?.member) && destination?.member !== member) return destination?.member;
  // A link may name its own service: say the master and its replicas mount one file with `replicaof redis-master 6379`.
  if (
    isDataNode(namedMember) &&
    (namedMember !== member || linkedMembers.has(member) || masterCandidates.length === 0)
  )
    return namedMember;
  if (destination?.kind === 'outside') return undefined;
  const port = Number(written?.values[1]?.value);
  const candidateLists = [
    masterCandidates,
    masterCandidates.filter(
      ({ service }) => port !== 6379 && service.ports.some(({ published }) => published === port),
    ),
    masterCandidates.filter((one) => linkedMembers.has(one)),
    masterCandidates.filter(isNamedLikeMaster),
    masterCandidates.filter((one) => listeningPortsOf(one).includes(port)),
  ];
  return candidateLists.find(({ length }) => length === 1)?.[0];
}

/** A name only hints at the role that a service is meant to have. No error rests on one. */
export const isNamedLikeReplica = ({ service }: ComposeMember): boolean =>
  /slave|replica|follower|secondary/i.test(service.name);

export const isNamedLikeMaster = (member: ComposeMember): boolean =>
  /master|primary|leader|main/i.test(member.service.name) && !isNamedLikeReplica(member);

/** The variable of Bitnami's images by which a service is told to be a replica, if its own image ignores that. */
export function findIneffectiveReplicaVariable(member: ComposeMember): string | undefined {
  if (!isServerMember(member) || !member.start.command) return undefined;
  return ['REDIS_REPLICATION_MODE', 'VALKEY_REPLICATION_MODE'].find((name) =>
    isBitnamiReplicaMode(tracedTextToString(member.service.environment.get(name) ?? [])),
  );
}

/** The master's host in the variables of Bitnami's images. */
function masterHostInVariables({ service }: ComposeMember): string | undefined {
  const chars =
    service.environment.get('REDIS_MASTER_HOST') ?? service.environment.get('VALKEY_PRIMARY_HOST');
  return chars && tracedTextToString(chars);
}
