/** Whether replicas and sentinels would find their master. */

import { isIpAddress } from '../../core/model/addresses/addresses';
import { majorityOf } from '../../core/model/sizes';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { sourceSpanOf } from '../../core/startup/traced';
import { createSettingChange, type ServiceChange } from '../change';
import { seemsToRunRedis } from '../is-redis';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { effectiveSetting } from '../read/service-start';
import {
  type ComposeMember,
  isServerMember,
  isServiceScaled,
  type ServerMember,
  serviceNameOf,
} from '../setup';
import { addressChooserOf } from './addressing';
import { announcedHost, isWrongMachineAddress, wrongMachineAddressProblem } from './announcements';
import { SERVER_EXIT_RULES, type StartCheckContext, toMemberProblems } from './check-context';
import { isOnExternalNetwork } from './exposure';
import {
  findIneffectiveReplicaVariable,
  isClusterEnabledMember,
  isNamedLikeMaster,
  isSetupHelper,
} from './groups';
import { type ConfiguredMasterLink, configuredMasterLinksIn, isLinkIncomplete } from './links';
import { mayHaveReplicaToPromote } from './quorum';
import {
  connectedPeerAddresses,
  findServiceByHost,
  isHostDecidedByFiles,
  isUnresolvableHost,
  mainPortOf,
  sharedNetworks,
} from './resolve-address';
import { whyValueUnknown } from './unset-variables';

const LINK_FINDINGS = [
  'repoint',
  'monitorMaster',
  'joinNetwork',
  'link-to-loopback',
  'link-to-itself',
  'link-ring',
  'link-wrong-port',
  'link-other-network',
  'sentinel-wrong-address',
  'monitors-replica',
  'idle-sentinel',
] as const;

export function masterLinkProblems(context: StartCheckContext, master: ComposeMember): ComposeProblem[] {
  const links = configuredMasterLinksIn(context);
  const addressChooser = addressChooserOf(context);
  const problems = links.flatMap((link) => toMemberProblems(link.member, linkProblem(context, link, master)));
  const linksToMasterByName = ({ member, destination }: ConfiguredMasterLink) =>
    destination?.kind === 'name' && destination.member === master && member !== master;
  if (
    context.hasLiveTopology &&
    addressChooser.avoidsHostnames &&
    !addressChooser.doDnsLookupsBlock &&
    links.some(linksToMasterByName)
  )
    context.notChecked.push(
      text(
        'whether looking up “{0}” would block a failover once that service has stopped',
        serviceNameOf(master),
      ),
    );
  const assignsStaticAddress = ({ changes }: ComposeProblem) =>
    changes.some((change) => change.kind === 'key' && change.path.at(-1) === 'ipv4_address');
  if (!addressChooser.avoidsHostnames || !problems.some(assignsStaticAddress)) return problems;
  // The master gets a fixed address so that no lookup of its name can block a failover. Any link that kept the name
  // would still block, so those change too.
  const nameLinkChanges = links
    .filter(linksToMasterByName)
    .filter(({ member }) => !problems.some((one) => one.member === member))
    .flatMap((link) => repointChanges(context, link, master, true));
  return problems.map((one) =>
    assignsStaticAddress(one) ? { ...one, changes: [...one.changes, ...nameLinkChanges] } : one,
  );
}

const missingValueProblem = (
  { name, setting: written }: ConfiguredMasterLink,
  master?: ComposeMember,
): ComposeProblemDetails => ({
  rule: 'missing-value',
  setting: name,
  describeForServices: (names) => text('{0} would exit, because a value is missing after “{1}”', names, name),
  span: written?.span,
  causedFindingKinds: SERVER_EXIT_RULES,
  advice:
    master &&
    text(
      'A variable may be empty. The master is {0}, on port {1}.',
      serviceNameOf(master),
      mainPortOf(master),
    ),
});

/** Whether the files do not tell where a link leads. If so, the link is noted as not checked. */
function noteIfDestinationUnknown(context: StartCheckContext, link: ConfiguredMasterLink): boolean {
  const why = whyDestinationUnknown(context, link);
  if (why) context.notChecked.push(text('the master of {0} ({1})', serviceNameOf(link.member), why));
  return why !== undefined;
}

function whyDestinationUnknown(context: StartCheckContext, link: ConfiguredMasterLink): Text | undefined {
  const { member, setting: written, host, destination, address } = link;
  const { hasLiveTopology: isLive } = context;
  if (written && !destination) return whyValueUnknown(written.values);
  if (destination?.kind === 'unknown')
    return isServerMember(destination.service)
      ? text('a variable is not set')
      : text('it is not known what {0} starts', serviceNameOf(destination.service));
  const isUnknownName =
    destination?.kind === 'nowhere' && !isIpAddress(host) && !isHostDecidedByFiles(context, member, host);
  if (!isLive && isUnknownName && isOnExternalNetwork(member, context))
    return text('{0} may belong to another project on the external network', host);
  return destination?.kind === 'outside' && !isLive ? text('{0} is outside the project', address) : undefined;
}

/**
 * `extra_hosts` takes precedence over the names of services. This is only a warning, since the machine may run another
 * server.
 */
function shadowedNameProblem(
  context: StartCheckContext,
  link: ConfiguredMasterLink,
  master: ComposeMember,
): ComposeProblemDetails | undefined {
  const { member, name, setting: written, host, destination } = link;
  const isShadowed =
    master.service.hostnames.includes(host) && member.service.extraHosts.get(host) === 'host-gateway';
  if (context.hasLiveTopology || !isShadowed || destination?.kind !== 'outside') return undefined;
  return {
    rule: 'master-address',
    setting: name,
    isUncertain: true,
    describeForServices: (names) =>
      text(
        '{0} would look for {1} on this machine, where that service does not publish the port',
        names,
        host,
      ),
    span: written?.span,
    advice: text('Remove {0} from “extra_hosts”.', host),
  };
}

/** Checks a link among services of which none is evidently the master. */
export function masterlessLinkProblem(
  context: StartCheckContext,
  link: ConfiguredMasterLink,
): ComposeProblemDetails | undefined {
  const { member, setting: written, host, destination, address } = link;
  if (isLinkIncomplete(member, written)) return missingValueProblem(link);
  if (!written || noteIfDestinationUnknown(context, link)) return undefined;
  const isInRing = context.data.every((one) =>
    configuredMasterLinksIn(context).some((other) => other.member === one && other.destination?.member),
  );
  if (destination?.member && destination.member !== member && !isInRing) return undefined;
  return {
    rule: 'master-address',
    setting: link.name,
    isUncertain: !isHostDecidedByFiles(context, member, host),
    describeForServices: (names) =>
      text('{0} would look for the master at {1}, which leads to no master', names, address),
    span: written.span,
    advice: text('Use the name of the master’s service, and the port on which it listens in its container.'),
  };
}

function linkProblem(
  context: StartCheckContext,
  link: ConfiguredMasterLink,
  master: ComposeMember,
): ComposeProblemDetails | undefined {
  const { member, name, setting: written, address, destination } = link;
  const commonDetails = { setting: name, span: written?.span, causedFindingKinds: LINK_FINDINGS };
  if (isLinkIncomplete(member, written)) return missingValueProblem(link, master);
  const shadowProblem = shadowedNameProblem(context, link, master);
  if (shadowProblem) return shadowProblem;
  if (noteIfDestinationUnknown(context, link)) return undefined;
  if (member === master)
    return (
      written && {
        ...commonDetails,
        rule: 'conflicting-master',
        describeForServices: (names) =>
          text('{0} would start as a replica of {1}, although it is the master', names, address),
        changes: isServiceScaled(member, context.setup) ? [] : [createSettingChange(member, name)],
      }
    );
  const target = correctTargetOf(context, link, master);
  const [host, port] = written?.values ?? [];
  const addressSetting = written && { member, name, setting: written, port: Number(port?.value), target };
  // A sentinel hands its master's address to clients, which a replica does not.
  const isGivenToClients = (): boolean =>
    member.start.isSentinel ||
    context.serverMembers.some((one) => announcedHost(one, context) === host?.value);
  if (
    addressSetting &&
    context.sentinels.length > 0 &&
    isGivenToClients() &&
    isWrongMachineAddress(context, addressSetting)
  )
    return wrongMachineAddressProblem(context, addressSetting);
  const isMaster = member.node !== undefined && observedRole(member.node) === 'master';
  const reachesTarget = destination?.member === target && /^(name|fixed|assigned)$/.test(destination.kind);
  if (reachesTarget && isMaster && context.wouldLoseKeysAsReplica(member, target))
    return {
      rule: 'data-loss',
      setting: name,
      span: written?.span,
      describeForServices: (names) =>
        text(
          '{0} would replicate {1} again, and lose the data that only it has',
          names,
          serviceNameOf(target),
        ),
      losesData: true,
      advice: text(
        'Use {0} before you stop the project. If it is meant to stay a master, remove its “replicaof”.',
        userActionTitle('backUp'),
      ),
    };
  if (reachesTarget && destination.kind !== 'assigned' && !lookupMayStall(context, link, target))
    return undefined;
  if (mayLinkBeIntended(context, link)) return undefined;
  return withLinkFix(context, link, target, { ...commonDetails, ...wrongLinkProblem(context, link, target) });
}

/** Whether the owner may want a link as it is: it leads to a server outside the project, or a second master has none. */
function mayLinkBeIntended(
  context: StartCheckContext,
  { member, setting: written, address, destination }: ConfiguredMasterLink,
): boolean {
  const { node } = member;
  if (!node) return false;
  const seriousFindings = context.seriousFindingsOf(member);
  const isWorkingAddress = connectedPeerAddresses(node).some(
    ({ host, port }) => `${host}:${port}` === address,
  );
  const isStoppedWithoutFindings = node.pollResult.kind === 'notRunning' && seriousFindings.length === 0;
  if (destination?.kind === 'outside' && (isWorkingAddress || isStoppedWithoutFindings)) return true;
  const shouldReplicate = seriousFindings.some(
    ({ remedy }) => remedy.kind === 'action' && remedy.repair.kind === 'repoint',
  );
  return !written && observedRole(node) === 'master' && !shouldReplicate;
}

/** Adds the changes that correct a link, or only advice where they would lose data or rest on a guess. */
function withLinkFix(
  context: StartCheckContext,
  link: ConfiguredMasterLink,
  target: ComposeMember,
  problem: ComposeProblemDetails,
): ComposeProblemDetails {
  const { member, name, setting: written, destination } = link;
  const addressChooser = addressChooserOf(context);
  const host = written?.values[0];
  if (!member.start.isSentinel && context.wouldLoseKeysAsReplica(member, target))
    return { ...problem, advice: text('It has data of its own, so repair the running servers first.') };
  const pointsAtTarget = destination?.member === target;
  if (
    !context.hasLiveTopology &&
    problem.isUncertain &&
    !pointsAtTarget &&
    !isEvidentlyIntendedMaster(context, link, target)
  )
    return {
      ...problem,
      advice: text(
        'If {0} is meant to be its master, use “{1} {0} {2}”.',
        serviceNameOf(target),
        name,
        mainPortOf(target),
      ),
    };
  const joinChanges =
    pointsAtTarget && destination.kind === 'apart' && host && !isIpAddress(host.value)
      ? addressChooser.joinNetworkChanges(member, target)
      : undefined;
  // A server that saves its state would write the address again.
  const network = sharedNetworks(context, member, target)[0]?.name ?? '';
  const addressAssignment =
    pointsAtTarget && destination.kind === 'assigned' && addressChooser.mustKeepAddresses
      ? addressChooser.assignStaticAddress(target, network)
      : undefined;
  const isStaticAddressEnough =
    addressAssignment?.host === host?.value ||
    addressAssignment?.requiredChanges.some(({ manualInstruction: isForUser }) => isForUser);
  const changes =
    joinChanges ??
    (isStaticAddressEnough ? addressAssignment?.requiredChanges : undefined) ??
    repointChanges(context, link, target, context.hasLiveTopology || problem.rule === 'hostname-lookup');
  return {
    ...problem,
    changes,
    fixRisk:
      context.hasLiveTopology || isOnlyPossibleMaster(context, link, target)
        ? undefined
        : text('Check that {0} is the master that you mean.', serviceNameOf(target)),
    ...(lookupMayStall(context, link, target) && { causedFindingKinds: ['slow-lookups', 'unresolved-name'] }),
    advice:
      changes.length > 0
        ? undefined
        : text(
            'Give {0} a fixed address on a network that both are on, and use that address.',
            serviceNameOf(target),
          ),
  };
}

/** Whether a link names a server, or no other could be meant. */
function isOnlyPossibleMaster(
  context: StartCheckContext,
  { member, host }: ConfiguredMasterLink,
  master: ComposeMember,
): boolean {
  const mayBeMaster = (one: ComposeMember): boolean =>
    isServerMember(one)
      ? !one.start.isSentinel && !effectiveSetting(one.start, 'replicaof') && !isClusterEnabledMember(one)
      : seemsToRunRedis(one) && !isSetupHelper(one);
  const { members, inactiveMembers = [] } = context.setup;
  return (
    findServiceByHost(context, member, host) === master ||
    ![...members, ...inactiveMembers].some((one) => one !== master && one !== member && mayBeMaster(one))
  );
}

const lookupMayStall = (
  context: StartCheckContext,
  { member, destination }: ConfiguredMasterLink,
  target: ComposeMember,
): boolean =>
  destination?.kind === 'name' &&
  (addressChooserOf(context).doDnsLookupsBlock || mayFailLookup(context, member, target));

/** Without servers, nobody can try a lookup. Before Redis 6.2, a sentinel makes only one, at its start. */
function mayFailLookup(context: StartCheckContext, member: ServerMember, master: ComposeMember): boolean {
  if (context.hasLiveTopology || !member.start.isSentinel) return false;
  const { dependsOn, resolvedValues } = member.service;
  const mayWaitForMaster =
    dependsOn.size > 0 || resolvedValues.has('restart') || member.start.isBehindShell !== false;
  return context.supports(member, 'sentinelHostnames')
    ? mayHaveReplicaToPromote(context)
    : !mayWaitForMaster && member.service !== master.service;
}

/** Whether the files show that an address which depends on the machine was meant to lead to a service. */
function isEvidentlyIntendedMaster(
  context: StartCheckContext,
  { member, setting: written }: ConfiguredMasterLink,
  master: ComposeMember,
): boolean {
  if (!written) return findIneffectiveReplicaVariable(member) !== undefined;
  const port = Number(written.values[1]?.value);
  const isPublished = master.service.ports.some(({ published }) => published === port);
  const isLinked = configuredMasterLinksIn(context).some(({ destination }) => destination?.member === master);
  return (
    (isPublished || port === mainPortOf(master)) &&
    (isLinked || isNamedLikeMaster(master) || context.shape === 'sentinel')
  );
}

/** The master, unless a replica follows another replica on purpose. */
function correctTargetOf(
  context: StartCheckContext,
  { member, destination }: ConfiguredMasterLink,
  master: ComposeMember,
): ComposeMember {
  const linkedMember = destination?.member;
  const isOtherDataNode = linkedMember !== member && context.data.some((one) => one === linkedMember);
  if (!context.hasLiveTopology)
    return linkedMember && isOtherDataNode && !member.start.isSentinel ? linkedMember : master;
  const upstream = context.upstreamOf(member);
  const isChained =
    context.shape === 'replication' && master === context.currentMaster && context.isInSync(member);
  return isChained && upstream && upstream === destination?.member ? upstream : master;
}

function wrongLinkProblem(
  context: StartCheckContext,
  link: ConfiguredMasterLink,
  target: ComposeMember,
): ComposeProblemDetails {
  const { member, setting: written, host, address, destination } = link;
  const targetName = serviceNameOf(target);
  if (!written && member.start.isSentinel)
    return {
      rule: 'master-address',
      describeForServices: (names) => text('{0} would not monitor {1}', names, targetName),
    };
  if (!written) {
    const variable = findIneffectiveReplicaVariable(member);
    return variable
      ? {
          rule: 'missing-replicaof',
          span: sourceSpanOf(member.service.environment.get(variable) ?? []),
          describeForServices: (names) =>
            text(
              '{0} would not replicate {1}, because only Bitnami’s images read {2}',
              names,
              targetName,
              variable,
            ),
        }
      : {
          rule: 'missing-replicaof',
          isUncertain: true,
          describeForServices: (names) =>
            text('{0} would start as a second master, instead of replicating {1}', names, targetName),
        };
  }
  if (destination?.member !== target)
    return {
      rule: 'master-address',
      isUncertain: !isHostDecidedByFiles(context, member, host),
      describeForServices: (names) =>
        text(
          '{0} would look for the master at {1}, which does not lead to the service {2}',
          names,
          address,
          targetName,
        ),
    };
  if (lookupMayStall(context, link, target)) return blockingLookupProblem(context, member, targetName);
  if (destination.kind === 'apart')
    return {
      rule: 'no-shared-network',
      describeForServices: (names) => text('{0} would share no network with {1}', names, targetName),
    };
  return {
    rule: 'unstable-address',
    isUncertain: true,
    describeForServices: (names) =>
      text(
        '{0} would look for {1} at {2}, but Docker may give that address to another container',
        names,
        targetName,
        address,
      ),
  };
}

/** A link that names its master by a host name whose DNS lookup may fail or hang. */
function blockingLookupProblem(
  context: StartCheckContext,
  member: ServerMember,
  masterName: string,
): ComposeProblemDetails {
  if (!context.hasLiveTopology && !context.supports(member, 'sentinelHostnames'))
    return {
      rule: 'hostname-lookup',
      isUncertain: true,
      describeForServices: (names) =>
        text(
          '{0} may start before {1}, and would then exit because that name is not found',
          names,
          masterName,
        ),
    };
  return {
    rule: 'hostname-lookup',
    isUncertain: !context.hasLiveTopology,
    describeForServices: (names) =>
      context.hasLiveTopology
        ? text(
            '{0} would hang in DNS lookups of “{1}” when that service stops, which prevents a failover',
            names,
            masterName,
          )
        : text(
            '{0} would not fail over where the DNS lookup of “{1}” is slow once that service has stopped',
            names,
            masterName,
          ),
  };
}

function repointChanges(
  context: StartCheckContext,
  { member, name, setting: written, host }: ConfiguredMasterLink,
  target: ComposeMember,
  avoidsName: boolean,
): ServiceChange[] {
  const address = addressChooserOf(context).findStableAddress(member, target, { avoidsName });
  if (!address) return [];
  const { pollResult } = member.node ?? {};
  const runningQuorum = pollResult?.kind === 'sentinel' ? pollResult.masterViews[0]?.quorum : undefined;
  const quorum = written?.values[2]?.value ?? String(runningQuorum ?? majorityOf(context.sentinels.length));
  const values = [address.host, String(address.port), ...(member.start.isSentinel ? [quorum] : [])];
  if (address.requiredChanges.length === 0 && values.join(' ') === written?.text) return [];
  const deadHost = isUnresolvableHost(context, host) ? host : undefined;
  return [
    ...address.requiredChanges,
    { kind: 'setting', service: member.service, name, values, unresolvableHost: deadHost },
  ];
}
