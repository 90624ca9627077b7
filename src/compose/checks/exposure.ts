/** Checks whom a server admits: the other nodes must get in, and other machines must not without a password. */

import { isBoundToLoopbackOnly } from '../../core/model/addresses/addresses';
import { text } from '../../core/model/text';
import { createSettingChange, type ServiceChange } from '../change';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import type { ServicePort } from '../read/model';
import { directivesNamed, effectiveSetting } from '../read/service-start';
import { composeNetworksIn, effectiveSettingText, type ServerMember } from '../setup';
import { authRulesOf, checkEachMember, type StartCheckContext } from './check-context';
import { configuredMasterLinksIn } from './links';
import { isOnHostNetwork, networkOwnerServiceOf, portMappingsOf } from './resolve-address';

export const exposureProblems = (context: StartCheckContext): ComposeProblem[] =>
  checkEachMember(context.serverMembers, (member) => [
    refusesOtherContainersProblem(member, context),
    openPortProblem(member, context),
  ]);

/** The servers that other machines could use without a password. A patch must not add to them. */
export function exposedServerProblems(context: StartCheckContext): ComposeProblem[] {
  const exposedMembers = context.serverMembers
    .filter(
      (member) =>
        mayNeedNoPassword(member) && !bindsLoopbackOnly(member) && !isInProtectedMode(member, context),
    )
    .filter((member) => isOnHostNetwork(context, member) || publicPorts(member, context).length > 0);
  return checkEachMember(exposedMembers, () => ({
    rule: 'open-port',
    describeForServices: (names) =>
      text('{0} would accept commands from other machines, without a password', names),
  }));
}

/**
 * Whether a server may admit a client without a password. Unless the files state that clearly, only the running server
 * knows.
 */
function mayNeedNoPassword(member: ServerMember): boolean {
  const password = effectiveSetting(member.start, 'requirepass');
  const [defaultUserLine] = directivesNamed(member.start, 'user default').slice(-1);
  const hasAclFile = effectiveSettingText(member, 'aclfile') !== undefined;
  const access = authRulesOf(member);
  if (hasAclFile || password?.isKnown === false) return (access?.defaultUserAccess ?? 'open') === 'open';
  if (!defaultUserLine) return password === undefined;
  const aclRules = defaultUserLine.words.map(({ value }) => value);
  return aclRules.includes('nopass') && !aclRules.includes('off');
}

function bindsLoopbackOnly({ start }: ServerMember): boolean {
  const bind = effectiveSetting(start, 'bind');
  return bind !== undefined && isBoundToLoopbackOnly(bind.values.map(({ value }) => value));
}

/** Before Redis 7, any bind line turns protected mode off. */
const isInProtectedMode = (member: ServerMember, context: StartCheckContext): boolean =>
  effectiveSettingText(member, 'protected-mode')?.toLowerCase() === 'yes' &&
  mayNeedNoPassword(member) &&
  (effectiveSetting(member.start, 'bind') === undefined ||
    context.supports(member, 'protectedModeDespiteBind'));

/** A server's ports that are published on any address but loopback, also by the service whose network it shares. */
const publicPorts = (member: ServerMember, context: StartCheckContext): ServicePort[] =>
  portMappingsOf(context, member).filter(({ hostIp }) => !isBoundToLoopbackOnly([hostIp]));

export const isOnExternalNetwork = ({ service }: ServerMember, context: StartCheckContext): boolean =>
  composeNetworksIn(context.setup).some(
    ({ name, isExternal }) =>
      isExternal && networkOwnerServiceOf(context, service).networks.some((one) => one.name === name),
  );

/** Publishes a server's ports for this machine only. Undefined if the owner has chosen an address, or other nodes come that way. */
function publishLocallyChanges(
  member: ServerMember,
  context: StartCheckContext,
): ServiceChange[] | undefined {
  const service = networkOwnerServiceOf(context, member.service);
  const addresses = service.networks.map(({ address }) => address);
  const serviceHosts = [
    ...service.hostnames,
    ...service.networks.flatMap(({ aliases }) => aliases),
    ...addresses,
  ];
  const announcesOtherHost = ['replica-announce-ip', 'cluster-announce-ip', 'sentinel announce-ip'].some(
    (name) => {
      const announcedHostValue = effectiveSettingText(member, name);
      return announcedHostValue && !serviceHosts.includes(announcedHostValue);
    },
  );
  const isReachedByPublishedPort = configuredMasterLinksIn(context).some(
    ({ destination, setting: written }) =>
      destination?.member === member &&
      destination.kind === 'fixed' &&
      !addresses.includes(written?.values[0]?.value),
  );
  const ports = publicPorts(member, context);
  const hasChosenHostIp = ports.some(({ hostIp }) => hostIp !== '');
  if (
    isOnHostNetwork(context, member) ||
    (ports.length > 0 && (announcesOtherHost || isReachedByPublishedPort || hasChosenHostIp))
  )
    return undefined;
  return ports.map((port) => ({ kind: 'localPort', service, port }));
}

/** The sample configuration, which many people copy, admits nobody from another container. */
function refusesOtherContainersProblem(
  member: ServerMember,
  context: StartCheckContext,
): ComposeProblemDetails | undefined {
  const hasPeers = context.serverMembers.some(
    (other) =>
      networkOwnerServiceOf(context, other.service) !== networkOwnerServiceOf(context, member.service) &&
      ![member, other].every((one) => isOnHostNetwork(context, one)),
  );
  const openingChanges = [
    ...(bindsLoopbackOnly(member) ? [createSettingChange(member, 'bind', ['0.0.0.0'])] : []),
    ...(isInProtectedMode(member, context) ? [createSettingChange(member, 'protected-mode', ['no'])] : []),
  ];
  if (!hasPeers || openingChanges.length === 0) return undefined;
  const restrictingChanges = mayNeedNoPassword(member) ? publishLocallyChanges(member, context) : [];
  // A replica connects by itself, and only sentinels and other replicas would connect to it.
  const getsConnections =
    context.shape !== 'replication' ||
    configuredMasterLinksIn(context).some(({ destination }) => destination?.member === member);
  return {
    rule: bindsLoopbackOnly(member) ? 'bind' : 'protected-mode',
    isUncertain: !getsConnections || member.start.isSentinel,
    describeForServices: (names) => text('{0} would refuse connections from other containers', names),
    span: effectiveSetting(member.start, bindsLoopbackOnly(member) ? 'bind' : 'protected-mode')?.span,
    changes: restrictingChanges ? [...openingChanges, ...restrictingChanges] : [],
    advice: text('Set a password, and let it listen on an address that the other nodes can reach.'),
    causedFindingKinds: [
      'loopback-only',
      'protected-mode',
      'link-protected-mode',
      'link-refused',
      'sentinel-cannot-reach',
      'not-listening',
    ],
  };
}

function openPortProblem(
  member: ServerMember,
  context: StartCheckContext,
): ComposeProblemDetails | undefined {
  const { pollResult } = member.node ?? {};
  // If a lone server has a former replication id (master_replid2), somebody has made it a replica at some time.
  const wasDemoted =
    context.runningNodes.length === 1 &&
    pollResult?.kind === 'data' &&
    pollResult.replication.formerHistory !== undefined;
  if (!(wasDemoted || context.hasOrHadFinding('demoted-master')) || !mayNeedNoPassword(member))
    return undefined;
  const changes = publishLocallyChanges(member, context) ?? [];
  if (changes.length === 0) return undefined;
  return {
    rule: 'open-port',
    describeForServices: (names) =>
      text('{0} would again accept commands from other machines, without a password', names),
    span: publicPorts(member, context)[0]?.node.span,
    changes,
    causedFindingKinds: ['demoted-master'],
  };
}
