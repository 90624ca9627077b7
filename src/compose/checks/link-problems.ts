/** Whether replicas and sentinels would find their master. */

import { isAddress } from '../../core/model/addresses/addresses';
import { versionInTag } from '../../core/model/images/server-version';
import { majorityOf } from '../../core/model/sizes';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { spanOf } from '../../core/startup/traced';
import { type Change, changeSetting } from '../change';
import { settingOf } from '../read/service-start';
import { isScaled, isServer, type Member, nameOf, type ServerMember, settingText } from '../setup';
import { addressingOf } from './addressing';
import { announcedHost, isWrongHost, wrongHostProblem } from './announcements';
import { asProblems, type CheckContext, EXITS, type Flaw, type Problem } from './check-context';
import { isOnExternalNetwork } from './exposure';
import { isClusterNode, isHelper, isRedis, namesMaster, replicaVariable } from './groups';
import { isIncomplete, linksIn, type WrittenLink } from './links';
import { mayFailOver } from './quorum';
import { isDeadHost, isDecidedByFiles, portOf, serviceAt, sharedNetworks, workingAddresses } from './reach';
import { whyUnknown } from './unset-variables';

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

export function linkProblems(context: CheckContext, master: Member): Problem[] {
  const links = linksIn(context);
  const addressing = addressingOf(context);
  const problems = links.flatMap((link) => asProblems(link.member, linkProblem(context, link, master)));
  const isByName = ({ member, destination }: WrittenLink) =>
    destination?.kind === 'name' && destination.member === master && member !== master;
  if (context.isLive && addressing.avoidsNames && !addressing.doNamesBlock && links.some(isByName))
    context.unchecked.push(
      text('whether looking up “{0}” would block a failover once that service has stopped', nameOf(master)),
    );
  const assignsFixedAddress = ({ changes }: Problem) =>
    changes.some((change) => change.kind === 'key' && change.path.at(-1) === 'ipv4_address');
  if (!addressing.avoidsNames || !problems.some(assignsFixedAddress)) return problems;
  // The master gets a fixed address so that no lookup of its name can block a failover. Any link that kept the name
  // would still block, so those change too.
  const others = links
    .filter(isByName)
    .filter(({ member }) => !problems.some((one) => one.member === member))
    .flatMap((link) => pointAt(context, link, master, true));
  return problems.map((one) =>
    assignsFixedAddress(one) ? { ...one, changes: [...one.changes, ...others] } : one,
  );
}

const missingValue = ({ name, written }: WrittenLink, master?: Member): Flaw => ({
  rule: 'missing-value',
  setting: name,
  what: (names) => text('{0} would exit, because a value is missing after “{1}”', names, name),
  span: written?.span,
  causes: EXITS,
  advice:
    master &&
    text('A variable may be empty. The master is {0}, on port {1}.', nameOf(master), portOf(master)),
});

/** Whether the files do not tell where a link leads. That is noted as not checked. */
function isUndecided(context: CheckContext, link: WrittenLink): boolean {
  const why = whyUndecided(context, link);
  if (why) context.unchecked.push(text('the master of {0} ({1})', nameOf(link.member), why));
  return why !== undefined;
}

function whyUndecided(context: CheckContext, link: WrittenLink): Text | undefined {
  const { member, written, host, destination, address } = link;
  const { isLive } = context;
  if (written && !destination) return whyUnknown(written.values);
  if (destination?.kind === 'unknown')
    return isServer(destination.service)
      ? text('a variable is not set')
      : text('it is not known what {0} starts', nameOf(destination.service));
  const isUnknownName =
    destination?.kind === 'nowhere' && !isAddress(host) && !isDecidedByFiles(context, member, host);
  if (!isLive && isUnknownName && isOnExternalNetwork(member, context))
    return text('{0} may belong to another project on the external network', host);
  return destination?.kind === 'outside' && !isLive ? text('{0} is outside the project', address) : undefined;
}

/** `extra_hosts` comes before the names of services. It is a warning, since the machine may run another server. */
function hiddenName(context: CheckContext, link: WrittenLink, master: Member): Flaw | undefined {
  const { member, name, written, host, destination } = link;
  const isHidden =
    master.service.hostnames.includes(host) && member.service.extraHosts.get(host) === 'host-gateway';
  if (context.isLive || !isHidden || destination?.kind !== 'outside') return undefined;
  return {
    rule: 'master-address',
    setting: name,
    isUncertain: true,
    what: (names) =>
      text(
        '{0} would look for {1} on this machine, where that service does not publish the port',
        names,
        host,
      ),
    span: written?.span,
    advice: text('Remove {0} from “extra_hosts”.', host),
  };
}

/** A link among services of which none is evidently the master. */
export function lostLink(context: CheckContext, link: WrittenLink): Flaw | undefined {
  const { member, written, host, destination, address } = link;
  if (isIncomplete(member, written)) return missingValue(link);
  if (!written || isUndecided(context, link)) return undefined;
  const isInRing = context.data.every((one) =>
    linksIn(context).some((other) => other.member === one && other.destination?.member),
  );
  if (destination?.member && destination.member !== member && !isInRing) return undefined;
  return {
    rule: 'master-address',
    setting: link.name,
    isUncertain: !isDecidedByFiles(context, member, host),
    what: (names) => text('{0} would look for the master at {1}, which leads to no master', names, address),
    span: written.span,
    advice: text('Use the name of the master’s service, and the port on which it listens in its container.'),
  };
}

function linkProblem(context: CheckContext, link: WrittenLink, master: Member): Flaw | undefined {
  const { member, name, written, address, destination } = link;
  const common = { setting: name, span: written?.span, causes: LINK_FINDINGS };
  if (isIncomplete(member, written)) return missingValue(link, master);
  const hidden = hiddenName(context, link, master);
  if (hidden) return hidden;
  if (isUndecided(context, link)) return undefined;
  if (member === master)
    return (
      written && {
        ...common,
        rule: 'conflicting-master',
        what: (names) =>
          text('{0} would start as a replica of {1}, although it is the master', names, address),
        changes: isScaled(member, context.setup) ? [] : [changeSetting(member, name)],
      }
    );
  const target = rightTarget(context, link, master);
  const [host, port] = written?.values ?? [];
  const use = written && { member, name, written, port: Number(port?.value), target };
  // A sentinel hands its master's address to clients, which a replica does not.
  const isHandedOn = (): boolean =>
    member.start.isSentinel || context.nodes.some((one) => announcedHost(one, context) === host?.value);
  if (use && context.sentinels.length > 0 && isHandedOn() && isWrongHost(context, use))
    return wrongHostProblem(context, use);
  const isMaster = member.node !== undefined && observedRole(member.node) === 'master';
  const connects = destination?.member === target && /^(name|fixed|assigned)$/.test(destination.kind);
  if (connects && isMaster && context.hasOwnData(member, target))
    return {
      rule: 'data-loss',
      setting: name,
      span: written?.span,
      what: (names) =>
        text('{0} would replicate {1} again, and lose the data that only it has', names, nameOf(target)),
      losesData: true,
      advice: text(
        'Use {0} before you stop the project. If it is meant to stay a master, remove its “replicaof”.',
        userAction('backUp'),
      ),
    };
  if (connects && destination.kind !== 'assigned' && !lookupMayStall(context, link, target)) return undefined;
  if (mayBeIntended(context, link)) return undefined;
  return withCure(context, link, target, { ...common, ...wrongLink(context, link, target) });
}

/** Whether the owner may want a link as it is: it leads to a server outside the project, or a second master has none. */
function mayBeIntended(
  context: CheckContext,
  { member, written, address, destination }: WrittenLink,
): boolean {
  const { node } = member;
  if (!node) return false;
  const troubles = context.troublesOf(member);
  const isUsed = workingAddresses(node).some(({ host, port }) => `${host}:${port}` === address);
  const isIdle = node.answer.kind === 'notRunning' && troubles.length === 0;
  if (destination?.kind === 'outside' && (isUsed || isIdle)) return true;
  const shouldReplicate = troubles.some(
    ({ remedy }) => remedy.kind === 'action' && remedy.repair.kind === 'repoint',
  );
  return !written && observedRole(node) === 'master' && !shouldReplicate;
}

/** Adds the changes that correct a link, or only advice where they would lose data or rest on a guess. */
function withCure(context: CheckContext, link: WrittenLink, target: Member, wrong: Flaw): Flaw {
  const { member, name, written, destination } = link;
  const addressing = addressingOf(context);
  const host = written?.values[0];
  if (!member.start.isSentinel && context.hasOwnData(member, target))
    return { ...wrong, advice: text('It has data of its own, so repair the running servers first.') };
  const pointsAtTarget = destination?.member === target;
  if (!context.isLive && wrong.isUncertain && !pointsAtTarget && !isEvidentMaster(context, link, target))
    return {
      ...wrong,
      advice: text(
        'If {0} is meant to be its master, use “{1} {0} {2}”.',
        nameOf(target),
        name,
        portOf(target),
      ),
    };
  const joinChanges =
    pointsAtTarget && destination.kind === 'apart' && host && !isAddress(host.value)
      ? addressing.joinNetwork(member, target)
      : undefined;
  // A server that saves its state would write the address again.
  const network = sharedNetworks(context, member, target)[0]?.name ?? '';
  const addressAssignment =
    pointsAtTarget && destination.kind === 'assigned' && addressing.keepsAddresses
      ? addressing.assignFixedAddress(target, network)
      : undefined;
  const fixedAddressCures =
    addressAssignment?.host === host?.value || addressAssignment?.changes.some(({ isForUser }) => isForUser);
  const changes =
    joinChanges ??
    (fixedAddressCures ? addressAssignment?.changes : undefined) ??
    pointAt(context, link, target, context.isLive || wrong.rule === 'hostname-lookup');
  return {
    ...wrong,
    changes,
    risk:
      context.isLive || isOnlyMaster(context, link, target)
        ? undefined
        : text('Check that {0} is the master that you mean.', nameOf(target)),
    ...(lookupMayStall(context, link, target) && { causes: ['slow-lookups', 'unresolved-name'] }),
    advice:
      changes.length > 0
        ? undefined
        : text(
            'Give {0} a fixed address on a network that both are on, and use that address.',
            nameOf(target),
          ),
  };
}

/** Whether a link names a server, or no other could be meant. */
function isOnlyMaster(context: CheckContext, { member, host }: WrittenLink, master: Member): boolean {
  const mayBeMaster = (one: Member): boolean =>
    isServer(one)
      ? !one.start.isSentinel && !settingOf(one.start, 'replicaof') && !isClusterNode(one)
      : isRedis(one) && !isHelper(one);
  const { members, idle = [] } = context.setup;
  return (
    serviceAt(context, member, host) === master ||
    ![...members, ...idle].some((one) => one !== master && one !== member && mayBeMaster(one))
  );
}

const lookupMayStall = (context: CheckContext, { member, destination }: WrittenLink, to: Member): boolean =>
  destination?.kind === 'name' && (addressingOf(context).doNamesBlock || mayFailLookup(context, member, to));

/** Without servers, nobody can try a lookup. Before Redis 6.2, a sentinel makes only one, at its start. */
function mayFailLookup(context: CheckContext, member: ServerMember, master: Member): boolean {
  if (context.isLive || !member.start.isSentinel) return false;
  const { dependsOn, meaning } = member.service;
  const waits = dependsOn.size > 0 || meaning.has('restart') || member.start.isBehindShell !== false;
  return context.isAtLeast(member, 6, 2) ? mayFailOver(context) : !waits && member.service !== master.service;
}

/** Whether the files show that an address which depends on the machine was meant to lead to a service. */
function isEvidentMaster(context: CheckContext, { member, written }: WrittenLink, master: Member): boolean {
  if (!written) return replicaVariable(member) !== undefined;
  const port = Number(written.values[1]?.value);
  const isPublished = master.service.ports.some(({ published }) => published === port);
  const isLinked = linksIn(context).some(({ destination }) => destination?.member === master);
  return (
    (isPublished || port === portOf(master)) &&
    (isLinked || namesMaster(master) || context.shape === 'sentinel')
  );
}

/** The master, unless a replica follows another replica on purpose. */
function rightTarget(context: CheckContext, { member, destination }: WrittenLink, master: Member): Member {
  const named = destination?.member;
  const isOtherData = named !== member && context.data.some((one) => one === named);
  if (!context.isLive) return named && isOtherData && !member.start.isSentinel ? named : master;
  const upstream = context.upstreamOf(member);
  const isChained = context.shape === 'replication' && master === context.present && context.isInSync(member);
  return isChained && upstream && upstream === destination?.member ? upstream : master;
}

function wrongLink(context: CheckContext, link: WrittenLink, target: Member): Flaw {
  const { member, written, host, address, destination } = link;
  const name = nameOf(target);
  if (!written && member.start.isSentinel)
    return { rule: 'master-address', what: (names) => text('{0} would not monitor {1}', names, name) };
  if (!written) {
    const variable = replicaVariable(member);
    return variable
      ? {
          rule: 'missing-replicaof',
          span: spanOf(member.service.environment.get(variable) ?? []),
          what: (names) =>
            text(
              '{0} would not replicate {1}, because only Bitnami’s images read {2}',
              names,
              name,
              variable,
            ),
        }
      : {
          rule: 'missing-replicaof',
          isUncertain: true,
          what: (names) =>
            text('{0} would start as a second master, instead of replicating {1}', names, name),
        };
  }
  if (destination?.member !== target)
    return {
      rule: 'master-address',
      isUncertain: !isDecidedByFiles(context, member, host),
      what: (names) =>
        text(
          '{0} would look for the master at {1}, which does not lead to the service {2}',
          names,
          address,
          name,
        ),
    };
  if (lookupMayStall(context, link, target)) return blockingLookup(context, member, name);
  if (destination.kind === 'apart')
    return {
      rule: 'no-shared-network',
      what: (names) => text('{0} would share no network with {1}', names, name),
    };
  return {
    rule: 'unstable-address',
    isUncertain: true,
    what: (names) =>
      text(
        '{0} would look for {1} at {2}, but Docker may give that address to another container',
        names,
        name,
        address,
      ),
  };
}

/** A link that names its master by a host name whose DNS lookup may fail or hang. */
function blockingLookup(context: CheckContext, member: ServerMember, name: string): Flaw {
  if (!context.isLive && !context.isAtLeast(member, 6, 2))
    return {
      rule: 'hostname-lookup',
      isUncertain: true,
      what: (names) =>
        text('{0} may start before {1}, and would then exit because that name is not found', names, name),
    };
  return {
    rule: 'hostname-lookup',
    isUncertain: !context.isLive,
    what: (names) =>
      context.isLive
        ? text(
            '{0} would hang in DNS lookups of “{1}” when that service stops, which prevents a failover',
            names,
            name,
          )
        : text(
            '{0} would not fail over where the DNS lookup of “{1}” is slow once that service has stopped',
            names,
            name,
          ),
  };
}

function pointAt(
  context: CheckContext,
  { member, name, written, host }: WrittenLink,
  target: Member,
  avoidsName: boolean,
): Change[] {
  const address = addressingOf(context).of(member, target, { avoidsName });
  if (!address) return [];
  const { answer } = member.node ?? {};
  const running = answer?.kind === 'sentinel' ? answer.views[0]?.quorum : undefined;
  const quorum = written?.values[2]?.value ?? String(running ?? majorityOf(context.sentinels.length));
  const values = [address.host, String(address.port), ...(member.start.isSentinel ? [quorum] : [])];
  if (address.changes.length === 0 && values.join(' ') === written?.text) return [];
  const deadHost = isDeadHost(context, host) ? host : undefined;
  return [...address.changes, { kind: 'setting', service: member.service, name, values, deadHost }];
}

/** Since Redis 6.2, a sentinel exits at once if it is given a host name without `sentinel resolve-hostnames yes`. */
export function nameProblems(context: CheckContext): Problem[] {
  const announced = context.nodes.flatMap(
    (one) => settingText(one, one.start.isSentinel ? 'sentinel announce-ip' : 'replica-announce-ip') ?? [],
  );
  return linksIn(context).flatMap(({ member, written, destination }) => {
    // A name that leads nowhere has to change anyway.
    const own = destination && destination.kind !== 'nowhere' ? written?.values[0]?.value : undefined;
    const host = [own, ...announced].find((one) => one && !one.includes('?') && !isAddress(one));
    const mayResolve =
      settingText(member, 'sentinel resolve-hostnames')?.toLowerCase() === 'yes' ||
      !context.isAtLeast(member, 6, 2);
    if (!member.start.isSentinel || !host || mayResolve) return [];
    return asProblems(member, {
      rule: 'sentinel-resolve-hostnames',
      isUncertain: versionInTag(member.baseImage) === undefined,
      what: (names) => text('{0} would not be allowed to resolve the host name “{1}”', names, host),
      span: written?.span,
      changes: [changeSetting(member, 'sentinel resolve-hostnames', ['yes'])],
      causes: [...EXITS, 'unreachable-replica'],
    });
  });
}
