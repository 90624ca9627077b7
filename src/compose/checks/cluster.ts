/** Whether the nodes would form their cluster again after the next start. */

import { isBoundLocally } from '../../core/model/addresses/addresses';
import { selfPeer } from '../../core/model/cluster-facts';
import { versionInTag } from '../../core/model/images/server-version';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { groupBy } from '../../core/model/util/collections';
import { imageNamed } from '../../core/startup/images';
import {
  ALLOW_PLAIN_BUS,
  BUS_PROTECTION_DIRECTIVE,
  protectsBus,
} from '../../topologies/server-config/cluster-bus';
import { changeSetting } from '../change';
import type { ComposeProblem, ProblemDetails } from '../problem';
import { bindSourceOf, serviceMountAt } from '../read/container-files';
import { effectiveSetting } from '../read/service-start';
import { clusterConfigPath, dataFolder, isMasterWithKeys, keepsData, remembersCluster } from '../saved-data';
import { joinServiceNames, type ServerMember, serviceNameOf, settingText } from '../setup';
import { addressChooserOf } from './addressing';
import { announcementProblems, isClusterFormed } from './announcements';
import { type CheckContext, checkEachMember } from './check-context';
import { checkClusterCreation } from './creators';
import { busPortOf, isOnHost, networkOwner, resolveAddress, sharedNetworks, shareNoNetwork } from './reach';
import { sharedClusterConfigProblem } from './shared-files';

export function clusterOutlook(context: CheckContext): { outlook: Text[]; problems: ComposeProblem[] } {
  const withSavedState = context.data.filter(remembersCluster);
  const withoutSavedState = context.data.filter((one) => !remembersCluster(one));
  const isClusterSaved = withSavedState.some(isClusterFormed);
  const creation = checkClusterCreation(context, isClusterSaved);
  const problems = [
    ...networkProblems(context),
    ...announcementProblems(context),
    ...checkEachMember(
      context.data,
      (one) => busProblem(context, one) ?? sharedClusterConfigProblem(context, one),
    ),
    ...creation.problems,
  ];
  if (!isClusterSaved) return { outlook: problems.length === 0 ? creation.outlook : [], problems };
  const startsEmpty = (one: ServerMember): boolean =>
    isMasterWithKeys(one) && !keepsData(one) && context.data.some(keepsData);
  return {
    outlook: [
      text('{0} would rejoin the cluster that is saved in nodes.conf.', joinServiceNames(withSavedState)),
    ],
    problems: [
      ...problems,
      ...checkEachMember(withSavedState, (one) => unstableAddressProblem(context, one)),
      ...checkEachMember(withoutSavedState, lostClusterStateProblem),
      ...checkEachMember(withSavedState.filter(startsEmpty), emptyMasterProblem),
    ],
  };
}

/** The tags that follow each release. Others without a version, such as `bookworm`, have stopped at some release. */
const NEWEST_TAG_PATTERN = /^(?:latest|8|(?:8-)?(?:alpine|trixie))$/;

/** Redis 8.12 refuses a cluster bus without TLS, unless a setting allows it. Old servers exit if they find that setting. */
function busProblem(context: CheckContext, member: ServerMember): ProblemDetails | undefined {
  const version = versionInTag(member.baseImage);
  const isAllowed = settingText(member, BUS_PROTECTION_DIRECTIVE)?.toLowerCase() === 'no';
  if (isAllowed || settingText(member, 'tls-cluster')?.toLowerCase() === 'yes') return undefined;
  const hasRefused = member.node?.evidence?.fatalLine?.includes(BUS_PROTECTION_DIRECTIVE) === true;
  const tagProtectsBus =
    version !== undefined &&
    protectsBus(version) &&
    member.start.command !== undefined &&
    imageNamed(member.baseImage)?.family !== 'stack';
  if (!hasRefused && (context.isLive || !tagProtectsBus)) return undefined;
  const isCertain =
    hasRefused ||
    version?.isFloating === false ||
    (NEWEST_TAG_PATTERN.test(version?.full ?? '') && imageNamed(member.baseImage)?.family === 'official');
  const busPort = busPortOf(member);
  const isReachable =
    isOnHost(context, member) ||
    member.service.ports.some(({ target, hostIp }) => target === busPort && !isBoundLocally([hostIp]));
  return {
    rule: 'cluster-bus-protection',
    isUncertain: !isCertain,
    what: (names) =>
      isCertain
        ? text('{0} would exit, because Redis 8.12 and later refuse to open a cluster bus without TLS', names)
        : text(
            '{0} would exit where its tag means Redis 8.12 or later, which refuses a cluster bus without TLS',
            names,
          ),
    span: effectiveSetting(member.start, 'cluster-enabled')?.span,
    changes: isCertain && !isReachable ? [changeSetting(member, BUS_PROTECTION_DIRECTIVE, ['no'])] : [],
    advice: isCertain
      ? text('Use TLS, or keep other machines from port {0} and set “{1}”.', busPort, ALLOW_PLAIN_BUS)
      : text('Name a version in the tag. From 8.12 on, also set “{0}”.', ALLOW_PLAIN_BUS),
    causes: ['exited', 'restarting'],
  };
}

function networkProblems(context: CheckContext): ComposeProblem[] {
  // Nodes with the same networks reach the same others.
  const networkGroups = groupBy(context.data, ({ service }) => {
    const { networkMode, networks } = networkOwner(context, service);
    return JSON.stringify([networkMode === 'host', networks.map(({ name }) => name)]);
  });
  const reachableCounts = networkGroups.map(([one]) =>
    networkGroups.reduce(
      (sum, others) => sum + (shareNoNetwork(context, one, others[0]) ? 0 : others.length),
      0,
    ),
  );
  const bestConnected = networkGroups[reachableCounts.indexOf(Math.max(...reachableCounts))]?.[0];
  if (!bestConnected) return [];
  const isolatedMembers = context.data.filter((member) => shareNoNetwork(context, member, bestConnected));
  return checkEachMember(isolatedMembers, (member) => ({
    rule: 'no-shared-network',
    what: (names) => text('{0} would share no network with {1}', names, serviceNameOf(bestConnected)),
    changes: addressChooserOf(context).joinNetwork(member, bestConnected) ?? [],
    causes: ['joinNetwork'],
  }));
}

/** Nodes save each other's addresses, and never look for a node that has moved. */
function unstableAddressProblem(context: CheckContext, member: ServerMember): ProblemDetails | undefined {
  const peer = context.data.find((one) => one !== member);
  const { variables } = member.start;
  // Bitnami's script corrects the addresses at each start.
  const isCorrected =
    variables &&
    variables.value('NODES') !== '' &&
    !/^(no|false|0)$/i.test(variables.value('CLUSTER_DYNAMIC_IPS'));
  const [network] = peer && !isOnHost(context, member) ? sharedNetworks(context, peer, member) : [];
  const self = member.node && selfPeer(member.node);
  const announcedIp = settingText(member, 'cluster-announce-ip');
  const isAnnounced = context.isLive
    ? peer &&
      self &&
      announcedIp === self.ip &&
      resolveAddress(context, peer, self.ip, self.port).kind !== 'assigned'
    : announcedIp !== undefined;
  if (!network || network.address || isCorrected || isAnnounced) return undefined;
  const manualReason =
    !context.isLive && context.data.some((one) => mayHaveSavedState(one, context))
      ? text(
          'Nodes that have formed their cluster already would not find each other at new addresses. After “down” and “up”, use {0} once.',
          userAction('repair'),
        )
      : undefined;
  const changes = addressChooserOf(context).assignFixedAddress(member, network.name)?.changes ?? [];
  return {
    rule: 'unstable-address',
    isUncertain: true,
    what: (names) =>
      text(
        '{0} may get other addresses than those in nodes.conf, where the nodes would not find each other',
        names,
      ),
    changes: manualReason ? changes.map((one) => ({ ...one, isForUser: manualReason })) : changes,
    advice: text('Give each node a fixed address (“ipv4_address” in Compose).'),
    causes: ['drifted-address'],
  };
}

/** Only an engine could look into a volume. */
function mayHaveSavedState(member: ServerMember, { setup: { machine } }: CheckContext): boolean {
  const path = clusterConfigPath(member);
  const mount = serviceMountAt(member.service, path);
  if (!mount || mount.kind === 'fresh') return false;
  return mount.kind === 'volume' || machine.kindOf?.(bindSourceOf(mount, path, machine)) !== 'absent';
}

const lostClusterStateProblem = (member: ServerMember): ProblemDetails => ({
  rule: 'cluster-state-lost',
  isUncertain: member.node === undefined,
  what: (names) => text('{0} would start as a new node, which is not part of the cluster', names),
  losesData: isMasterWithKeys(member),
  advice: text('Mount a volume at {0}.', dataFolder(member)),
});

const emptyMasterProblem = (): ProblemDetails => ({
  rule: 'data-loss',
  what: (names) => text('{0} would start as master without any keys', names),
  losesData: true,
});
