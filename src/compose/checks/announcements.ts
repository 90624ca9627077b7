/**
 * The addresses that nodes hand to sentinels, to each other and to clients. Clients outside Docker need the machine's own
 * address and the published ports there, so such a value is corrected, but never removed.
 */

import { isIpAddress, isLocalhost } from '../../core/model/addresses/addresses';
import { isInSubnet } from '../../core/model/addresses/subnets';
import { type Text, text } from '../../core/model/text';
import { onlyItem } from '../../core/model/util/collections';
import { createSettingChange, type ServiceChange } from '../change';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { type EffectiveSetting, effectiveSetting } from '../read/service-start';
import { type ComposeMember, composeNetworksIn, effectiveSettingText, type ServerMember } from '../setup';
import { checkEachMember, type StartCheckContext, valueDefinitionOf } from './check-context';
import { configuredMasterLinksIn } from './links';
import {
  busPortOf,
  isHostDecidedByFiles,
  listeningPortsOf,
  mainPortOf,
  networkOwnerServiceOf,
  portMappingsOf,
  resolveComposeAddress,
} from './resolve-address';

/** A setting whose first value is a host, with the port that goes with it and the node that both are to lead to. */
export interface NodeAddressSetting {
  readonly member: ServerMember;
  readonly name: string;
  readonly setting: EffectiveSetting;
  readonly port: number;
  readonly target: ComposeMember;
}

function announceSettingPrefix(member: ServerMember, context: StartCheckContext): string {
  if (member.start.isSentinel) return 'sentinel announce';
  return context.shape === 'cluster' ? 'cluster-announce' : 'replica-announce';
}

/** The address that a node announces, as with `replica-announce-ip`; undefined if it has none, or if a script decides. */
function announcedAddressOf(
  member: ServerMember,
  context: StartCheckContext,
): NodeAddressSetting | undefined {
  const prefix = announceSettingPrefix(member, context);
  const setting = effectiveSetting(member.start, `${prefix}-ip`);
  const portSetting = effectiveSetting(member.start, `${prefix}-port`);
  if (!setting?.isKnown || portSetting?.isKnown === false) return undefined;
  return {
    member,
    name: `${prefix}-ip`,
    setting,
    port: Number(portSetting?.text) || mainPortOf(member),
    target: member,
  };
}

export const announcedHost = (member: ServerMember, context: StartCheckContext): string | undefined =>
  announcedAddressOf(member, context)?.setting.text;

const hostOf = ({ setting }: NodeAddressSetting): string => setting.values[0]?.value ?? '';

const publishedPorts = (context: StartCheckContext, member: ComposeMember): number[] =>
  portMappingsOf(context, member).flatMap(({ published }) => published ?? []);

/** Whether an address is meant to be that of the machine, where the node's port is published. */
function isMachineAddress(context: StartCheckContext, addressSetting: NodeAddressSetting): boolean {
  const { member, port, target } = addressSetting;
  const host = hostOf(addressSetting);
  if (!publishedPorts(context, target).includes(port)) return false;
  const isServiceHostname = context.setup.members.some(({ service }) => service.hostnames.includes(host));
  if (isServiceHostname) return false;
  if (!listeningPortsOf(target).includes(port)) return true;
  // With 6379:6379, a link to 192.168.1.5:6379 could use the master's service name instead.
  // So we take that IP for the machine's only if a node announces it, for example with `replica-announce-ip`.
  const announcers = context.serverMembers.filter((one) => announcedHost(one, context) === host);
  // Containers cannot share an address of their network.
  const isShared = new Set(announcers.map(({ service }) => networkOwnerServiceOf(context, service))).size > 1;
  const subnets = [
    ...composeNetworksIn(context.setup).flatMap(({ subnet }) => subnet ?? []),
    ...[...context.liveState.networks.values()].map(({ subnet }) => subnet),
  ];
  return (
    announcers.length > 0 &&
    member.service.networkMode !== 'host' &&
    (isShared || !subnets.some((one) => isInSubnet(host, one)))
  );
}

/** Whether a node announces the machine's address and its published port, for clients outside Docker. */
export function announcesMachineAddress(member: ServerMember, context: StartCheckContext): boolean {
  const addressSetting = announcedAddressOf(member, context);
  return addressSetting !== undefined && isMachineAddress(context, addressSetting);
}

/** The node that would be the first to connect to an address. */
const firstConnectingMemberOf = (
  { member, target }: NodeAddressSetting,
  context: StartCheckContext,
): ComposeMember | undefined =>
  member === target ? [...context.sentinels, ...context.data].find((one) => one !== member) : member;

/**
 * Whether a running topology shows any problem; always true if only the files are checked. If it shows none, an address
 * is accepted: it may reach the machine in a way that we do not see.
 */
const hasProblemsOrIsNotLive = (context: StartCheckContext, { node }: ComposeMember): boolean =>
  !context.hasLiveTopology ||
  [...context.liveState.findings, ...context.liveState.repairedFindings].some(
    ({ severity }) => severity !== 'info',
  ) ||
  (context.liveState.runFactsByNodeId.get(node?.id ?? '')?.repairedSettings.length ?? 0) > 0;

/** Whether an address is meant to be this machine's, although the machine does not have it. */
export function isWrongMachineAddress(
  context: StartCheckContext,
  addressSetting: NodeAddressSetting,
): boolean {
  const connectingMember = firstConnectingMemberOf(addressSetting, context);
  if (!connectingMember || !isMachineAddress(context, addressSetting)) return false;
  const { kind, member } = resolveComposeAddress(
    context,
    connectingMember,
    hostOf(addressSetting),
    addressSetting.port,
  );
  const isReached = kind === 'unknown' || member?.service === addressSetting.target.service;
  return (
    !isReached &&
    (isLocalhost(hostOf(addressSetting)) ||
      context.serverMembers.some((one) => hasProblemsOrIsNotLive(context, one)))
  );
}

const ANNOUNCE_FINDINGS = [
  'unreachable-replica',
  'announces-master',
  'sentinels-apart',
  'sentinel-cannot-reach',
  'no-quorum',
  'correctAnnouncement',
  'cluster-never-created',
] as const;

/** The machine has got another address in the same network, or the files have that of somebody else's machine. */
export function wrongMachineAddressProblem(
  context: StartCheckContext,
  addressSetting: NodeAddressSetting,
): ComposeProblemDetails {
  const { member, name, setting } = addressSetting;
  const host = hostOf(addressSetting);
  const gateways = [...context.liveState.networks.values()].map(({ gateway }) => gateway);
  const candidateInterfaces = context.liveState.hostInterfaces.filter(
    ({ address, subnet }) =>
      isIpAddress(host) &&
      !isLocalhost(host) &&
      address !== host &&
      isInSubnet(host, subnet) &&
      !gateways.includes(address),
  );
  const newAddress = onlyItem(candidateInterfaces)?.address;
  const { label, span } = valueDefinitionOf(setting, name);
  const remainingValues = setting.values.slice(1).map(({ value }) => value);
  return {
    rule: name.includes('announce') ? 'announce-address' : 'master-address',
    setting: name,
    // A default, as in `${HOST_IP:-127.0.0.1}`, is there to be replaced by the address of each machine.
    isUncertain:
      !isHostDecidedByFiles(context, member, host) ||
      (!context.hasLiveTopology && setting.values[0]?.chars[0]?.unsetVariableName !== undefined),
    describeForServices: (names) =>
      text('{0} would use {1} for this machine, where the other containers cannot reach it', names, host),
    span,
    // Without servers, nothing shows that the nodes run on this machine.
    changes:
      newAddress === undefined || !context.hasLiveTopology
        ? []
        : [createSettingChange(member, name, [newAddress, ...remainingValues])],
    advice: text(
      'Set {0} to an address of this machine that both the containers and your clients can reach.',
      label,
    ),
    causedFindingKinds: [...ANNOUNCE_FINDINGS, 'monitorMaster', 'sentinel-wrong-address'],
  };
}

export function announcementProblems(context: StartCheckContext): ComposeProblem[] {
  // Without sentinels, nobody connects to the address that a replica announces.
  if (context.shape === 'replication') return [];
  const problems = checkEachMember(context.serverMembers, (member) => checkAnnouncement(context, member));
  if (context.shape !== 'sentinel') return problems;
  // Say one of two replicas announces a wrong address: the other can still be promoted.
  // So the problem is certain only if all replicas, or all sentinels, announce an address
  // that leads nowhere or to the master.
  const isUnreachable = (member: ServerMember): boolean => {
    const addressSetting = announcedAddressOf(member, context);
    const connectingMember = context.sentinels.find((one) => one !== member);
    const reachedMember =
      addressSetting &&
      connectingMember &&
      resolveComposeAddress(context, connectingMember, hostOf(addressSetting), addressSetting.port).member;
    const master = configuredMasterLinksIn(context).find((link) => link.member === member)?.destination
      ?.member;
    const missesMember = !reachedMember || reachedMember === master;
    return missesMember && problems.some((one) => one.member === member && !one.isUncertain);
  };
  const replicas = context.data.filter(({ start }) => effectiveSetting(start, 'replicaof'));
  const unreachableMembers = new Set<ComposeMember>(
    [replicas, context.sentinels].flatMap((sameRole) => (sameRole.every(isUnreachable) ? sameRole : [])),
  );
  return problems.map((one) => ({ ...one, isUncertain: !unreachableMembers.has(one.member) }));
}

function checkAnnouncement(
  context: StartCheckContext,
  member: ServerMember,
): ComposeProblemDetails | undefined {
  const addressSetting = announcedAddressOf(member, context);
  if (addressSetting && isMachineAddress(context, addressSetting))
    return isWrongMachineAddress(context, addressSetting)
      ? wrongMachineAddressProblem(context, addressSetting)
      : checkBusPortPublished(context, addressSetting);
  if (context.shape === 'cluster')
    return addressSetting && checkAnnouncementToCluster(context, addressSetting);
  return checkAnnouncementToSentinels(context, member, addressSetting);
}

/** Cluster nodes that announce the machine's address reach each other's bus through it too. */
function checkBusPortPublished(
  context: StartCheckContext,
  { member, setting }: NodeAddressSetting,
): ComposeProblemDetails | undefined {
  if (context.shape !== 'cluster' || context.hasLiveTopology || context.data.length < 2) return undefined;
  const busPort = busPortOf(member);
  const announcedBusPort = Number(effectiveSettingText(member, 'cluster-announce-bus-port')) || busPort;
  const { ports } = networkOwnerServiceOf(context, member.service);
  if (ports.some(({ published, target }) => published === announcedBusPort && target === busPort))
    return undefined;
  return {
    rule: 'announce-address',
    isUncertain: true,
    describeForServices: (names) =>
      text('{0} would announce a port for the cluster bus that is not published', names),
    span: setting.span,
    advice: text(
      'Add “{0}” to its ports. Other machines must not reach that port.',
      `${announcedBusPort}:${busPort}`,
    ),
  };
}

/** The change that keeps an announced host and corrects its port; undefined if no port there leads to the node. */
function announcedPortChanges(
  context: StartCheckContext,
  addressSetting: NodeAddressSetting,
): ServiceChange[] | undefined {
  const { member } = addressSetting;
  const connectingMember = firstConnectingMemberOf(addressSetting, context);
  if (!connectingMember) return undefined;
  const port = [...publishedPorts(context, member), mainPortOf(member)].find((candidatePort) => {
    const { kind, member: reachedMember } = resolveComposeAddress(
      context,
      connectingMember,
      hostOf(addressSetting),
      candidatePort,
    );
    return reachedMember?.service === member.service && (kind === 'fixed' || kind === 'name');
  });
  const name = `${announceSettingPrefix(member, context)}-port`;
  return port === undefined ? undefined : [createSettingChange(member, name, [String(port)])];
}

/** Only a setting that is known not to work is blamed: there are many ways to reach a host. */
function checkAnnouncementToSentinels(
  context: StartCheckContext,
  member: ServerMember,
  addressSetting: NodeAddressSetting | undefined,
): ComposeProblemDetails | undefined {
  const prefix = announceSettingPrefix(member, context);
  const portSetting = effectiveSetting(member.start, `${prefix}-port`);
  const connectingMember = context.sentinels.find((one) => one !== member);
  const setting = effectiveSetting(member.start, `${prefix}-ip`) ? addressSetting?.setting : portSetting;
  if (!connectingMember || !setting?.isKnown) return undefined;
  const announcedPort = Number(portSetting?.text) || mainPortOf(member);
  const host = addressSetting ? hostOf(addressSetting) : '';
  const destination = addressSetting && resolveComposeAddress(context, connectingMember, host, announcedPort);
  const leadsToMember = destination
    ? destination.member?.service === member.service && destination.kind !== 'assigned'
    : announcedPort === mainPortOf(member);
  const isKnownToFail =
    !destination ||
    destination.member !== undefined ||
    isLocalhost(host) ||
    hasProblemsOrIsNotLive(context, member);
  if (leadsToMember || !isKnownToFail || destination?.kind === 'unknown') return undefined;
  const isUncertain = destination !== undefined && !isHostDecidedByFiles(context, connectingMember, host);
  const removalChanges = [`${prefix}-ip`, `${prefix}-port`]
    .filter((name) => effectiveSetting(member.start, name))
    .map((name) => createSettingChange(member, name));
  return {
    rule: 'announce-address',
    isUncertain,
    describeForServices: (names) =>
      text('{0} would announce the wrong address {1} to the sentinels', names, `${host}:${announcedPort}`),
    span: setting.span,
    changes:
      (addressSetting && announcedPortChanges(context, addressSetting)) ??
      (isUncertain && !context.hasLiveTopology ? [] : removalChanges),
    advice: reachableAddressAdvice(),
    causedFindingKinds: ANNOUNCE_FINDINGS,
  };
}

/** Before the nodes have met, no finding can show a wrong announcement. */
function checkAnnouncementToCluster(
  context: StartCheckContext,
  addressSetting: NodeAddressSetting,
): ComposeProblemDetails | undefined {
  const connectingMember = firstConnectingMemberOf(addressSetting, context);
  if (!connectingMember || (context.hasLiveTopology && isClusterFormed(addressSetting.member)))
    return undefined;
  const { member, setting, port } = addressSetting;
  const { kind, member: reachedMember } = resolveComposeAddress(
    context,
    connectingMember,
    setting.text,
    port,
  );
  // At 127.0.0.1, another node finds itself.
  if (kind !== 'nowhere' && (!reachedMember || reachedMember.service === member.service)) return undefined;
  const settingSuffixes = port === mainPortOf(member) ? ['ip'] : ['ip', 'port', 'bus-port'];
  const isUncertain = !isHostDecidedByFiles(context, connectingMember, setting.text);
  return {
    rule: 'announce-address',
    isUncertain,
    describeForServices: (serviceNames) =>
      text('{0} would announce “{1}”, where the other nodes would not find them', serviceNames, setting.text),
    span: setting.span,
    changes:
      isUncertain && !context.hasLiveTopology
        ? []
        : settingSuffixes.map((name) => createSettingChange(member, `cluster-announce-${name}`)),
    advice: reachableAddressAdvice(),
    causedFindingKinds: ['cluster-never-created'],
  };
}

const reachableAddressAdvice = (): Text =>
  text('Announce an address at which the other nodes can reach it, or remove the setting.');

export const isClusterFormed = ({ node }: ComposeMember): boolean =>
  node?.pollResult.kind !== 'data' || (node.pollResult.cluster?.slotsAssigned ?? 0) > 0;
