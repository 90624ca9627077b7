/** Whether the nodes would form their cluster again after the next start. */

import { isBoundLocally } from '../../core/model/addresses/addresses';
import { selfPeer } from '../../core/model/cluster-facts';
import { versionInTag } from '../../core/model/images/server-version';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { groupBy } from '../../core/model/util/collections';
import { imageNamed } from '../../core/startup/images';
import { ALLOW_PLAIN_BUS, BUS_PROTECTION, protectsBus } from '../../topologies/create/cluster-bus';
import { changeSetting } from '../change';
import { mountAt, sourceOf } from '../read/container-files';
import { settingOf } from '../read/service-start';
import { dataFolder, isMasterWithKeys, keepsData, remembersCluster, statePath } from '../saved-data';
import { nameOf, namesOf, type ServerMember, settingText } from '../setup';
import { addressingOf } from './addressing';
import { announcementProblems, isFormed } from './announcements';
import { type CheckContext, checkEach, type Flaw, type Problem } from './check-context';
import { clusterCreation } from './creators';
import { areApart, busPortOf, isOnHost, networkOwner, reach, sharedNetworks } from './reach';
import { sharedState } from './shared-files';

export function clusterOutlook(context: CheckContext): { outlook: Text[]; problems: Problem[] } {
  const remembering = context.data.filter(remembersCluster);
  const forgetting = context.data.filter((one) => !remembersCluster(one));
  const isSaved = remembering.some(isFormed);
  const creation = clusterCreation(context, isSaved);
  const problems = [
    ...networkProblems(context),
    ...announcementProblems(context),
    ...checkEach(context.data, (one) => busProblem(context, one) ?? sharedState(context, one)),
    ...creation.problems,
  ];
  if (!isSaved) return { outlook: problems.length === 0 ? creation.outlook : [], problems };
  const startsEmpty = (one: ServerMember): boolean =>
    isMasterWithKeys(one) && !keepsData(one) && context.data.some(keepsData);
  return {
    outlook: [text('{0} would rejoin the cluster that is saved in nodes.conf.', namesOf(remembering))],
    problems: [
      ...problems,
      ...checkEach(remembering, (one) => addressProblem(context, one)),
      ...checkEach(forgetting, forgetful),
      ...checkEach(remembering.filter(startsEmpty), emptyMaster),
    ],
  };
}

/** The tags that follow each release. Others without a version, such as `bookworm`, have stopped at some release. */
const NEWEST_TAG = /^(?:latest|8|(?:8-)?(?:alpine|trixie))$/;

/** Redis 8.12 refuses a cluster bus without TLS, unless a setting allows it. Old servers exit if they find that setting. */
function busProblem(context: CheckContext, member: ServerMember): Flaw | undefined {
  const version = versionInTag(member.baseImage);
  const isAllowed = settingText(member, BUS_PROTECTION)?.toLowerCase() === 'no';
  if (isAllowed || settingText(member, 'tls-cluster')?.toLowerCase() === 'yes') return undefined;
  const hasRefused = member.node?.evidence?.fatalLine?.includes(BUS_PROTECTION) === true;
  const isByTag =
    version !== undefined &&
    protectsBus(version) &&
    member.start.command !== undefined &&
    imageNamed(member.baseImage)?.family !== 'stack';
  if (!hasRefused && (context.isLive || !isByTag)) return undefined;
  const isCertain =
    hasRefused ||
    version?.isFloating === false ||
    (NEWEST_TAG.test(version?.full ?? '') && imageNamed(member.baseImage)?.family === 'official');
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
    span: settingOf(member.start, 'cluster-enabled')?.span,
    changes: isCertain && !isReachable ? [changeSetting(member, BUS_PROTECTION, ['no'])] : [],
    advice: isCertain
      ? text('Use TLS, or keep other machines from port {0} and set “{1}”.', busPort, ALLOW_PLAIN_BUS)
      : text('Name a version in the tag. From 8.12 on, also set “{0}”.', ALLOW_PLAIN_BUS),
    causes: ['exited', 'restarting'],
  };
}

function networkProblems(context: CheckContext): Problem[] {
  // Nodes with the same networks reach the same others.
  const alike = groupBy(context.data, ({ service }) => {
    const { networkMode, networks } = networkOwner(context, service);
    return JSON.stringify([networkMode === 'host', networks.map(({ name }) => name)]);
  });
  const counts = alike.map(([one]) =>
    alike.reduce((sum, others) => sum + (areApart(context, one, others[0]) ? 0 : others.length), 0),
  );
  const center = alike[counts.indexOf(Math.max(...counts))]?.[0];
  if (!center) return [];
  const apart = context.data.filter((member) => areApart(context, member, center));
  return checkEach(apart, (member) => ({
    rule: 'no-shared-network',
    what: (names) => text('{0} would share no network with {1}', names, nameOf(center)),
    changes: addressingOf(context).joinNetwork(member, center) ?? [],
    causes: ['joinNetwork'],
  }));
}

/** Nodes save each other's addresses, and never look for a node that has moved. */
function addressProblem(context: CheckContext, member: ServerMember): Flaw | undefined {
  const peer = context.data.find((one) => one !== member);
  const { variables } = member.start;
  // Bitnami's script corrects the addresses at each start.
  const isCorrected =
    variables &&
    variables.value('NODES') !== '' &&
    !/^(no|false|0)$/i.test(variables.value('CLUSTER_DYNAMIC_IPS'));
  const [network] = peer && !isOnHost(context, member) ? sharedNetworks(context, peer, member) : [];
  const self = member.node && selfPeer(member.node);
  const announced = settingText(member, 'cluster-announce-ip');
  const isAnnounced = context.isLive
    ? peer && self && announced === self.ip && reach(context, peer, self.ip, self.port).kind !== 'assigned'
    : announced !== undefined;
  if (!network || network.address || isCorrected || isAnnounced) return undefined;
  const isForUser =
    !context.isLive && context.data.some((one) => mayHaveSavedState(one, context))
      ? text(
          'Nodes that have formed their cluster already would not find each other at new addresses. After “down” and “up”, use {0} once.',
          userAction('repair'),
        )
      : undefined;
  const changes = addressingOf(context).assignFixedAddress(member, network.name)?.changes ?? [];
  return {
    rule: 'unstable-address',
    isUncertain: true,
    what: (names) =>
      text(
        '{0} may get other addresses than those in nodes.conf, where the nodes would not find each other',
        names,
      ),
    changes: isForUser ? changes.map((one) => ({ ...one, isForUser })) : changes,
    advice: text('Give each node a fixed address (“ipv4_address” in Compose).'),
    causes: ['drifted-address'],
  };
}

/** Only an engine could look into a volume. */
function mayHaveSavedState(member: ServerMember, { setup: { machine } }: CheckContext): boolean {
  const path = statePath(member);
  const mount = mountAt(member.service, path);
  if (!mount || mount.kind === 'fresh') return false;
  return mount.kind === 'volume' || machine.kindOf?.(sourceOf(mount, path, machine)) !== 'absent';
}

const forgetful = (member: ServerMember): Flaw => ({
  rule: 'cluster-state-lost',
  isUncertain: member.node === undefined,
  what: (names) => text('{0} would start as a new node, which is not part of the cluster', names),
  losesData: isMasterWithKeys(member),
  advice: text('Mount a volume at {0}.', dataFolder(member)),
});

const emptyMaster = (): Flaw => ({
  rule: 'data-loss',
  what: (names) => text('{0} would start as master without any keys', names),
  losesData: true,
});
