/** Whether the nodes would form their cluster again after the next start. */

import { isBoundToLoopbackOnly } from '../../core/model/addresses/addresses';
import { myselfEntryOf } from '../../core/model/cluster-facts';
import { serverSupports } from '../../core/model/images/server-capabilities';
import { versionInImageTag } from '../../core/model/images/server-version';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { groupBy } from '../../core/model/util/collections';
import { findKnownImageByName } from '../../core/startup/images';
import {
  BUS_PROTECTION_DIRECTIVE,
  DISABLE_BUS_PROTECTION_LINE,
} from '../../topologies/server-config/cluster-bus';
import { createSettingChange } from '../change';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { bindSourceOf, serviceMountAt } from '../read/container-files';
import { effectiveSetting } from '../read/service-start';
import {
  clusterConfigPath,
  isMasterWithKeys,
  nextContainerKeepsClusterConfig,
  nextContainerKeepsKeys,
  serverDataFolder,
} from '../saved-data';
import { effectiveSettingText, joinServiceNames, type ServerMember, serviceNameOf } from '../setup';
import { addressChooserOf } from './addressing';
import { announcementProblems, isClusterFormed } from './announcements';
import { checkEachMember, type StartCheckContext } from './check-context';
import { checkClusterCreation } from './creators';
import {
  busPortOf,
  isOnHostNetwork,
  membersShareNoNetwork,
  networkOwnerServiceOf,
  resolveComposeAddress,
  sharedNetworks,
} from './resolve-address';
import { sharedClusterConfigProblem } from './shared-files';

export function checkClusterStart(context: StartCheckContext): {
  outlook: Text[];
  problems: ComposeProblem[];
} {
  const withSavedState = context.data.filter(nextContainerKeepsClusterConfig);
  const withoutSavedState = context.data.filter((one) => !nextContainerKeepsClusterConfig(one));
  const isClusterSaved = withSavedState.some(isClusterFormed);
  const creation = checkClusterCreation(context, isClusterSaved);
  const problems = [
    ...networkProblems(context),
    ...announcementProblems(context),
    ...checkEachMember(
      context.data,
      (one) => busProtectionProblem(context, one) ?? sharedClusterConfigProblem(context, one),
    ),
    ...creation.problems,
  ];
  if (!isClusterSaved) return { outlook: problems.length === 0 ? creation.outlook : [], problems };
  const startsEmpty = (one: ServerMember): boolean =>
    isMasterWithKeys(one) && !nextContainerKeepsKeys(one) && context.data.some(nextContainerKeepsKeys);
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
function busProtectionProblem(
  context: StartCheckContext,
  member: ServerMember,
): ComposeProblemDetails | undefined {
  const version = versionInImageTag(member.baseImage);
  const allowsPlaintextBus = effectiveSettingText(member, BUS_PROTECTION_DIRECTIVE)?.toLowerCase() === 'no';
  if (allowsPlaintextBus || effectiveSettingText(member, 'tls-cluster')?.toLowerCase() === 'yes')
    return undefined;
  const hasRefusedPlaintextBus =
    member.node?.evidence?.fatalLine?.includes(BUS_PROTECTION_DIRECTIVE) === true;
  const tagProtectsBus =
    version !== undefined &&
    serverSupports(version, 'clusterBusProtectedMode') &&
    member.start.command !== undefined &&
    findKnownImageByName(member.baseImage)?.family !== 'stack';
  if (!hasRefusedPlaintextBus && (context.hasLiveTopology || !tagProtectsBus)) return undefined;
  const isCertain =
    hasRefusedPlaintextBus ||
    version?.isFloating === false ||
    (NEWEST_TAG_PATTERN.test(version?.full ?? '') &&
      findKnownImageByName(member.baseImage)?.family === 'official');
  const busPort = busPortOf(member);
  const isBusExposed =
    isOnHostNetwork(context, member) ||
    member.service.ports.some(({ target, hostIp }) => target === busPort && !isBoundToLoopbackOnly([hostIp]));
  return {
    rule: 'cluster-bus-protection',
    isUncertain: !isCertain,
    describeForServices: (names) =>
      isCertain
        ? text('{0} would exit, because Redis 8.12 and later refuse to open a cluster bus without TLS', names)
        : text(
            '{0} would exit where its tag means Redis 8.12 or later, which refuses a cluster bus without TLS',
            names,
          ),
    span: effectiveSetting(member.start, 'cluster-enabled')?.span,
    changes:
      isCertain && !isBusExposed ? [createSettingChange(member, BUS_PROTECTION_DIRECTIVE, ['no'])] : [],
    advice: isCertain
      ? text(
          'Use TLS, or keep other machines from port {0} and set “{1}”.',
          busPort,
          DISABLE_BUS_PROTECTION_LINE,
        )
      : text('Name a version in the tag. From 8.12 on, also set “{0}”.', DISABLE_BUS_PROTECTION_LINE),
    causedFindingKinds: ['exited', 'restarting'],
  };
}

function networkProblems(context: StartCheckContext): ComposeProblem[] {
  // Nodes with the same networks reach the same others.
  const networkGroups = groupBy(context.data, ({ service }) => {
    const { networkMode, networks } = networkOwnerServiceOf(context, service);
    return JSON.stringify([networkMode === 'host', networks.map(({ name }) => name)]);
  });
  const reachableCounts = networkGroups.map(([one]) =>
    networkGroups.reduce(
      (sum, others) => sum + (membersShareNoNetwork(context, one, others[0]) ? 0 : others.length),
      0,
    ),
  );
  const bestConnected = networkGroups[reachableCounts.indexOf(Math.max(...reachableCounts))]?.[0];
  if (!bestConnected) return [];
  const isolatedMembers = context.data.filter((member) =>
    membersShareNoNetwork(context, member, bestConnected),
  );
  return checkEachMember(isolatedMembers, (member) => ({
    rule: 'no-shared-network',
    describeForServices: (names) =>
      text('{0} would share no network with {1}', names, serviceNameOf(bestConnected)),
    changes: addressChooserOf(context).joinNetworkChanges(member, bestConnected) ?? [],
    causedFindingKinds: ['joinNetwork'],
  }));
}

/** Nodes save each other's addresses, and never look for a node that has moved. */
function unstableAddressProblem(
  context: StartCheckContext,
  member: ServerMember,
): ComposeProblemDetails | undefined {
  const peer = context.data.find((one) => one !== member);
  const { bitnamiVariables: variables } = member.start;
  // Bitnami's script corrects the addresses at each start.
  const isCorrectedByImageScript =
    variables &&
    variables.value('NODES') !== '' &&
    !/^(no|false|0)$/i.test(variables.value('CLUSTER_DYNAMIC_IPS'));
  const [network] = peer && !isOnHostNetwork(context, member) ? sharedNetworks(context, peer, member) : [];
  const self = member.node && myselfEntryOf(member.node);
  const announcedIp = effectiveSettingText(member, 'cluster-announce-ip');
  const isAnnounced = context.hasLiveTopology
    ? peer &&
      self &&
      announcedIp === self.ip &&
      resolveComposeAddress(context, peer, self.ip, self.port).kind !== 'assigned'
    : announcedIp !== undefined;
  if (!network || network.address || isCorrectedByImageScript || isAnnounced) return undefined;
  const manualReason =
    !context.hasLiveTopology && context.data.some((one) => mayHaveSavedState(one, context))
      ? text(
          'Nodes that have formed their cluster already would not find each other at new addresses. After “down” and “up”, use {0} once.',
          userActionTitle('repair'),
        )
      : undefined;
  const changes = addressChooserOf(context).assignStaticAddress(member, network.name)?.requiredChanges ?? [];
  return {
    rule: 'unstable-address',
    isUncertain: true,
    describeForServices: (names) =>
      text(
        '{0} may get other addresses than those in nodes.conf, where the nodes would not find each other',
        names,
      ),
    changes: manualReason ? changes.map((one) => ({ ...one, manualInstruction: manualReason })) : changes,
    advice: text('Give each node a fixed address (“ipv4_address” in Compose).'),
    causedFindingKinds: ['drifted-address'],
  };
}

/** Only an engine could look into a volume. */
function mayHaveSavedState(
  member: ServerMember,
  { setup: { fileSystem: machine } }: StartCheckContext,
): boolean {
  const path = clusterConfigPath(member);
  const mount = serviceMountAt(member.service, path);
  if (!mount || mount.kind === 'fresh') return false;
  return mount.kind === 'volume' || machine.pathKindOf?.(bindSourceOf(mount, path, machine)) !== 'absent';
}

const lostClusterStateProblem = (member: ServerMember): ComposeProblemDetails => ({
  rule: 'cluster-state-lost',
  isUncertain: member.node === undefined,
  describeForServices: (names) =>
    text('{0} would start as a new node, which is not part of the cluster', names),
  losesData: isMasterWithKeys(member),
  advice: text('Mount a volume at {0}.', serverDataFolder(member)),
});

const emptyMasterProblem = (): ComposeProblemDetails => ({
  rule: 'data-loss',
  describeForServices: (names) => text('{0} would start as master without any keys', names),
  losesData: true,
});
