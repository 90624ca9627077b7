/** Whom a server admits: the other nodes must get in, and other machines must not without a password. */

import { isBoundLocally } from '../../core/model/addresses/addresses';
import { text } from '../../core/model/text';
import { type Change, changeSetting } from '../change';
import type { ServicePort } from '../read/model';
import { directivesNamed, settingOf } from '../read/service-start';
import { networksIn, type ServerMember, settingText } from '../setup';
import { accessOf, type CheckContext, checkEach, type Flaw, type Problem } from './check-context';
import { linksIn } from './links';
import { isOnHost, mappedPorts, networkOwner } from './reach';

export const exposureProblems = (context: CheckContext): Problem[] =>
  checkEach(context.nodes, (member) => [localOnly(member, context), openPort(member, context)]);

/** The servers that other machines could use without a password. A patch must not add to them. */
export function exposedServers(context: CheckContext): Problem[] {
  const exposed = context.nodes
    .filter((member) => isOpen(member) && !isBound(member) && !isProtected(member, context))
    .filter((member) => isOnHost(context, member) || publicPorts(member, context).length > 0);
  return checkEach(exposed, () => ({
    rule: 'open-port',
    what: (names) => text('{0} would accept commands from other machines, without a password', names),
  }));
}

/**
 * Whether a server may admit a client without a password. Unless the files are plain about that, only the running
 * server knows.
 */
function isOpen(member: ServerMember): boolean {
  const password = settingOf(member.start, 'requirepass');
  const [rules] = directivesNamed(member.start, 'user default').slice(-1);
  const hasAclFile = settingText(member, 'aclfile') !== undefined;
  const access = accessOf(member);
  if (hasAclFile || password?.isKnown === false) return (access?.unnamed ?? 'open') === 'open';
  if (!rules) return password === undefined;
  const words = rules.words.map(({ value }) => value);
  return words.includes('nopass') && !words.includes('off');
}

function isBound({ start }: ServerMember): boolean {
  const bind = settingOf(start, 'bind');
  return bind !== undefined && isBoundLocally(bind.values.map(({ value }) => value));
}

/** Before Redis 7, any bind line turns protected mode off. */
const isProtected = (member: ServerMember, context: CheckContext): boolean =>
  settingText(member, 'protected-mode')?.toLowerCase() === 'yes' &&
  isOpen(member) &&
  (settingOf(member.start, 'bind') === undefined || context.isAtLeast(member, 7, 0));

/** Its ports that are published on any address but loopback, also by the service whose network it shares. */
const publicPorts = (member: ServerMember, context: CheckContext): ServicePort[] =>
  mappedPorts(context, member).filter(({ hostIp }) => !isBoundLocally([hostIp]));

export const isOnExternalNetwork = ({ service }: ServerMember, context: CheckContext): boolean =>
  networksIn(context.setup).some(
    ({ name, isExternal }) =>
      isExternal && networkOwner(context, service).networks.some((one) => one.name === name),
  );

/** Publishes a server's ports for this machine only. Undefined if the owner has chosen an address, or other nodes come that way. */
function publishLocally(member: ServerMember, context: CheckContext): Change[] | undefined {
  const service = networkOwner(context, member.service);
  const addresses = service.networks.map(({ address }) => address);
  const own = [...service.hostnames, ...service.networks.flatMap(({ aliases }) => aliases), ...addresses];
  const isAnnounced = ['replica-announce-ip', 'cluster-announce-ip', 'sentinel announce-ip'].some((name) => {
    const announced = settingText(member, name);
    return announced && !own.includes(announced);
  });
  const isUsed = linksIn(context).some(
    ({ destination, written }) =>
      destination?.member === member &&
      destination.kind === 'fixed' &&
      !addresses.includes(written?.values[0]?.value),
  );
  const ports = publicPorts(member, context);
  const isChosen = ports.some(({ hostIp }) => hostIp !== '');
  if (isOnHost(context, member) || (ports.length > 0 && (isAnnounced || isUsed || isChosen)))
    return undefined;
  return ports.map((port) => ({ kind: 'localPort', service, port }));
}

/** The sample configuration, which many people copy, admits nobody from another container. */
function localOnly(member: ServerMember, context: CheckContext): Flaw | undefined {
  const hasPeers = context.nodes.some(
    (other) =>
      networkOwner(context, other.service) !== networkOwner(context, member.service) &&
      ![member, other].every((one) => isOnHost(context, one)),
  );
  const opening = [
    ...(isBound(member) ? [changeSetting(member, 'bind', ['0.0.0.0'])] : []),
    ...(isProtected(member, context) ? [changeSetting(member, 'protected-mode', ['no'])] : []),
  ];
  if (!hasPeers || opening.length === 0) return undefined;
  const closed = isOpen(member) ? publishLocally(member, context) : [];
  // A replica connects by itself, and only sentinels and other replicas would connect to it.
  const isAsked =
    context.shape !== 'replication' ||
    linksIn(context).some(({ destination }) => destination?.member === member);
  return {
    rule: isBound(member) ? 'bind' : 'protected-mode',
    isUncertain: !isAsked || member.start.isSentinel,
    what: (names) => text('{0} would refuse connections from other containers', names),
    span: settingOf(member.start, isBound(member) ? 'bind' : 'protected-mode')?.span,
    changes: closed ? [...opening, ...closed] : [],
    advice: text('Set a password, and let it listen on an address that the other nodes can reach.'),
    causes: [
      'loopback-only',
      'protected-mode',
      'link-protected-mode',
      'link-refused',
      'sentinel-cannot-reach',
      'not-listening',
    ],
  };
}

function openPort(member: ServerMember, context: CheckContext): Flaw | undefined {
  const { answer } = member.node ?? {};
  // If a lone server has a former replication id (master_replid2), somebody has made it a replica at some time.
  const wasDemoted =
    context.running.length === 1 && answer?.kind === 'data' && answer.replication.former !== undefined;
  if (!(wasDemoted || context.hasSeen('demoted-master')) || !isOpen(member)) return undefined;
  const changes = publishLocally(member, context) ?? [];
  if (changes.length === 0) return undefined;
  return {
    rule: 'open-port',
    what: (names) => text('{0} would again accept commands from other machines, without a password', names),
    span: publicPorts(member, context)[0]?.node.span,
    changes,
    causes: ['demoted-master'],
  };
}
