/**
 * The addresses that nodes hand to sentinels, to each other and to clients. Clients outside Docker need the machine's own
 * address and the published ports there, so such a value is corrected, but never removed.
 */

import { isAddress, isInSubnet, isLocalhost } from '../../core/model/addresses/addresses';
import { type Text, text } from '../../core/model/text';
import { only } from '../../core/model/util/collections';
import { type Change, changeSetting } from '../change';
import { type Setting, settingOf } from '../read/service-start';
import { type Member, networksIn, type ServerMember, settingText } from '../setup';
import { type CheckContext, checkEach, definitionOf, type Flaw, type Problem } from './check-context';
import { linksIn } from './links';
import { busPortOf, isDecidedByFiles, mappedPorts, networkOwner, portOf, portsOf, reach } from './reach';

/** A setting whose first value is a host, with the port that goes with it and the node that both are to lead to. */
export interface AddressUse {
  readonly member: ServerMember;
  readonly name: string;
  readonly written: Setting;
  readonly port: number;
  readonly target: Member;
}

function announcePrefix(member: ServerMember, context: CheckContext): string {
  if (member.start.isSentinel) return 'sentinel announce';
  return context.shape === 'cluster' ? 'cluster-announce' : 'replica-announce';
}

/** The address that a node announces, as with `replica-announce-ip`; undefined if it has none, or if a script decides. */
function announcementOf(member: ServerMember, context: CheckContext): AddressUse | undefined {
  const prefix = announcePrefix(member, context);
  const written = settingOf(member.start, `${prefix}-ip`);
  const port = settingOf(member.start, `${prefix}-port`);
  if (!written?.isKnown || port?.isKnown === false) return undefined;
  return {
    member,
    name: `${prefix}-ip`,
    written,
    port: Number(port?.text) || portOf(member),
    target: member,
  };
}

export const announcedHost = (member: ServerMember, context: CheckContext): string | undefined =>
  announcementOf(member, context)?.written.text;

const hostOf = ({ written }: AddressUse): string => written.values[0]?.value ?? '';

const publishedPorts = (context: CheckContext, member: Member): number[] =>
  mappedPorts(context, member).flatMap(({ published }) => published ?? []);

/** Whether an address is meant to be that of the machine, where the node's port is published. */
function isForHost(context: CheckContext, use: AddressUse): boolean {
  const { member, port, target } = use;
  const host = hostOf(use);
  if (!publishedPorts(context, target).includes(port)) return false;
  const isService = context.setup.members.some(({ service }) => service.hostnames.includes(host));
  if (isService) return false;
  if (!portsOf(target).includes(port)) return true;
  // With 6379:6379, a link to 192.168.1.5:6379 could use the master's service name instead.
  // So we take that IP for the machine's only if a node announces it, for example with `replica-announce-ip`.
  const announcers = context.nodes.filter((one) => announcedHost(one, context) === host);
  // Containers cannot share an address of their network.
  const isShared = new Set(announcers.map(({ service }) => networkOwner(context, service))).size > 1;
  const subnets = [
    ...networksIn(context.setup).flatMap(({ subnet }) => subnet ?? []),
    ...[...context.live.networks.values()].map(({ subnet }) => subnet),
  ];
  return (
    announcers.length > 0 &&
    member.service.networkMode !== 'host' &&
    (isShared || !subnets.some((one) => isInSubnet(host, one)))
  );
}

/** Whether a node announces the machine's address and its published port, for clients outside Docker. */
export function announcesHost(member: ServerMember, context: CheckContext): boolean {
  const use = announcementOf(member, context);
  return use !== undefined && isForHost(context, use);
}

/** The node that would try an address first. */
const viewerOf = ({ member, target }: AddressUse, context: CheckContext): Member | undefined =>
  member === target ? [...context.sentinels, ...context.data].find((one) => one !== member) : member;

/**
 * Whether a running topology shows any trouble. If not, an address is accepted: it may reach the machine in a way that
 * we do not see.
 */
const isInTrouble = (context: CheckContext, { node }: Member): boolean =>
  !context.isLive ||
  [...context.live.findings, ...context.live.repaired].some(({ severity }) => severity !== 'info') ||
  (context.live.runs.get(node?.id ?? '')?.repaired.length ?? 0) > 0;

/** Whether an address is meant to be this machine's, although the machine does not have it. */
export function isWrongHost(context: CheckContext, use: AddressUse): boolean {
  const viewer = viewerOf(use, context);
  if (!viewer || !isForHost(context, use)) return false;
  const { kind, member } = reach(context, viewer, hostOf(use), use.port);
  const isReached = kind === 'unknown' || member?.service === use.target.service;
  return !isReached && (isLocalhost(hostOf(use)) || context.nodes.some((one) => isInTrouble(context, one)));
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
export function wrongHostProblem(context: CheckContext, use: AddressUse): Flaw {
  const { member, name, written } = use;
  const host = hostOf(use);
  const gateways = [...context.live.networks.values()].map(({ gateway }) => gateway);
  const successors = context.live.hostInterfaces.filter(
    ({ address, subnet }) =>
      isAddress(host) &&
      !isLocalhost(host) &&
      address !== host &&
      isInSubnet(host, subnet) &&
      !gateways.includes(address),
  );
  const successor = only(successors)?.address;
  const { label, span } = definitionOf(written, name);
  const others = written.values.slice(1).map(({ value }) => value);
  return {
    rule: name.includes('announce') ? 'announce-address' : 'master-address',
    setting: name,
    // A default, as in `${HOST_IP:-127.0.0.1}`, is there to be replaced by the address of each machine.
    isUncertain:
      !isDecidedByFiles(context, member, host) ||
      (!context.isLive && written.values[0]?.chars[0]?.unset !== undefined),
    what: (names) =>
      text('{0} would use {1} for this machine, where the other containers cannot reach it', names, host),
    span,
    // Without servers, nothing shows that the nodes run on this machine.
    changes:
      successor === undefined || !context.isLive ? [] : [changeSetting(member, name, [successor, ...others])],
    advice: text(
      'Set {0} to an address of this machine that both the containers and your clients can reach.',
      label,
    ),
    causes: [...ANNOUNCE_FINDINGS, 'monitorMaster', 'sentinel-wrong-address'],
  };
}

export function announcementProblems(context: CheckContext): Problem[] {
  // Without sentinels, nobody connects to the address that a replica announces.
  if (context.shape === 'replication') return [];
  const problems = checkEach(context.nodes, (member) => wrongAnnouncement(context, member));
  if (context.shape !== 'sentinel') return problems;
  // Say one of two replicas announces a wrong address: the other can still be promoted.
  // So the problem is certain only if all replicas, or all sentinels, announce an address
  // that leads nowhere or to the master.
  const isLost = (member: ServerMember): boolean => {
    const use = announcementOf(member, context);
    const viewer = context.sentinels.find((one) => one !== member);
    const found = use && viewer && reach(context, viewer, hostOf(use), use.port).member;
    const master = linksIn(context).find((link) => link.member === member)?.destination?.member;
    const isMissed = !found || found === master;
    return isMissed && problems.some((one) => one.member === member && !one.isUncertain);
  };
  const replicas = context.data.filter(({ start }) => settingOf(start, 'replicaof'));
  const lost = new Set<Member>(
    [replicas, context.sentinels].flatMap((all) => (all.every(isLost) ? all : [])),
  );
  return problems.map((one) => ({ ...one, isUncertain: !lost.has(one.member) }));
}

function wrongAnnouncement(context: CheckContext, member: ServerMember): Flaw | undefined {
  const use = announcementOf(member, context);
  if (use && isForHost(context, use))
    return isWrongHost(context, use) ? wrongHostProblem(context, use) : unpublishedBus(context, use);
  if (context.shape === 'cluster') return use && unknownToCluster(context, use);
  return unknownToSentinels(context, member, use);
}

/** Cluster nodes that announce the machine's address reach each other's bus through it too. */
function unpublishedBus(context: CheckContext, { member, written }: AddressUse): Flaw | undefined {
  if (context.shape !== 'cluster' || context.isLive || context.data.length < 2) return undefined;
  const own = busPortOf(member);
  const announced = Number(settingText(member, 'cluster-announce-bus-port')) || own;
  const { ports } = networkOwner(context, member.service);
  if (ports.some(({ published, target }) => published === announced && target === own)) return undefined;
  return {
    rule: 'announce-address',
    isUncertain: true,
    what: (names) => text('{0} would announce a port for the cluster bus that is not published', names),
    span: written.span,
    advice: text('Add “{0}” to its ports. Other machines must not reach that port.', `${announced}:${own}`),
  };
}

/** The change that keeps an announced host and corrects its port; undefined if no port there leads to the node. */
function correctPort(context: CheckContext, use: AddressUse): Change[] | undefined {
  const { member } = use;
  const viewer = viewerOf(use, context);
  if (!viewer) return undefined;
  const port = [...publishedPorts(context, member), portOf(member)].find((one) => {
    const { kind, member: found } = reach(context, viewer, hostOf(use), one);
    return found?.service === member.service && (kind === 'fixed' || kind === 'name');
  });
  const name = `${announcePrefix(member, context)}-port`;
  return port === undefined ? undefined : [changeSetting(member, name, [String(port)])];
}

/** Only a setting that is known not to work is blamed: there are many ways to reach a host. */
function unknownToSentinels(
  context: CheckContext,
  member: ServerMember,
  use: AddressUse | undefined,
): Flaw | undefined {
  const prefix = announcePrefix(member, context);
  const port = settingOf(member.start, `${prefix}-port`);
  const viewer = context.sentinels.find((one) => one !== member);
  const written = settingOf(member.start, `${prefix}-ip`) ? use?.written : port;
  if (!viewer || !written?.isKnown) return undefined;
  const announced = Number(port?.text) || portOf(member);
  const host = use ? hostOf(use) : '';
  const destination = use && reach(context, viewer, host, announced);
  const leadsToIt = destination
    ? destination.member?.service === member.service && destination.kind !== 'assigned'
    : announced === portOf(member);
  const isEvident =
    !destination || destination.member !== undefined || isLocalhost(host) || isInTrouble(context, member);
  if (leadsToIt || !isEvident || destination?.kind === 'unknown') return undefined;
  const isUncertain = destination !== undefined && !isDecidedByFiles(context, viewer, host);
  const removal = [`${prefix}-ip`, `${prefix}-port`]
    .filter((name) => settingOf(member.start, name))
    .map((name) => changeSetting(member, name));
  return {
    rule: 'announce-address',
    isUncertain,
    what: (names) =>
      text('{0} would announce the wrong address {1} to the sentinels', names, `${host}:${announced}`),
    span: written.span,
    changes: (use && correctPort(context, use)) ?? (isUncertain && !context.isLive ? [] : removal),
    advice: reachableAddress(),
    causes: ANNOUNCE_FINDINGS,
  };
}

/** Before the nodes have met, no finding can show this. */
function unknownToCluster(context: CheckContext, use: AddressUse): Flaw | undefined {
  const viewer = viewerOf(use, context);
  if (!viewer || (context.isLive && isFormed(use.member))) return undefined;
  const { member, written, port } = use;
  const { kind, member: found } = reach(context, viewer, written.text, port);
  // At 127.0.0.1, another node finds itself.
  if (kind !== 'nowhere' && (!found || found.service === member.service)) return undefined;
  const names = port === portOf(member) ? ['ip'] : ['ip', 'port', 'bus-port'];
  const isUncertain = !isDecidedByFiles(context, viewer, written.text);
  return {
    rule: 'announce-address',
    isUncertain,
    what: (all) =>
      text('{0} would announce “{1}”, where the other nodes would not find them', all, written.text),
    span: written.span,
    changes:
      isUncertain && !context.isLive
        ? []
        : names.map((name) => changeSetting(member, `cluster-announce-${name}`)),
    advice: reachableAddress(),
    causes: ['cluster-never-created'],
  };
}

const reachableAddress = (): Text =>
  text('Announce an address at which the other nodes can reach it, or remove the setting.');

export const isFormed = ({ node }: Member): boolean =>
  node?.answer.kind !== 'data' || (node.answer.cluster?.slotsAssigned ?? 0) > 0;
