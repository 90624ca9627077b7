/** Docker Desktop defines `host.docker.internal`, but Docker on Linux does not. */

import { isBoundToLoopbackOnly, isDockerHostAlias } from '../../core/model/addresses/addresses';
import { text } from '../../core/model/text';
import type { ComposeProblem } from '../problem';
import { type ComposeMember, joinServiceNames, type ServerMember } from '../setup';
import { announcedHost } from './announcements';
import { checkEachMember, type StartCheckContext } from './check-context';
import { configuredMasterLinksIn } from './links';
import { networkOwnerServiceOf, portMappingsOf } from './resolve-address';

/** On Linux, the alias leads to the address of the bridge, where such a port is closed. */
function isPublishedLocally(member: ComposeMember, context: StartCheckContext): boolean {
  const ports = portMappingsOf(context, member);
  return ports.length > 0 && isBoundToLoopbackOnly(ports.map(({ hostIp }) => hostIp));
}

export function dockerHostAliasProblems(context: StartCheckContext): ComposeProblem[] {
  const aliasUsesOf = ({ start }: ComposeMember) =>
    (settingOrCommandWordsOf(start) ?? []).filter(({ value }) =>
      isDockerHostAlias(value.replace(/:\d+$/, '')),
    );
  const checkedMembers = [
    ...context.serverMembers,
    ...context.group.setupHelpers.filter(({ start }) => start.kind === 'creator'),
  ];
  const membersUsingAlias = checkedMembers.filter((one) => aliasUsesOf(one).length > 0);
  const [firstUse] = membersUsingAlias.flatMap(aliasUsesOf);
  const host = firstUse?.value.replace(/:\d+$/, '');
  if (host === undefined) return [];
  const isReachedByAlias = (node: ServerMember): boolean =>
    (context.shape === 'cluster' &&
      (announcedHost(node, context) === host ||
        context.group.setupHelpers.some((one) => aliasUsesOf(one).length > 0))) ||
    (context.shape === 'sentinel' && announcedHost(node, context) === host) ||
    configuredMasterLinksIn(context).some(
      ({ setting: written, destination }) =>
        destination?.member === node && written?.values[0]?.value === host,
    );
  // Sentinels and cluster nodes hand the name on to the others.
  const membersNeedingAlias = context.shape === 'replication' ? membersUsingAlias : checkedMembers;
  const locallyPublished = context.serverMembers.filter(
    (one) => isReachedByAlias(one) && isPublishedLocally(one, context),
  );
  if (locallyPublished.length > 0)
    return checkEachMember(membersUsingAlias, (member) => ({
      rule: 'host-alias',
      describeForServices: (names) =>
        text(
          '{0} would reach {1} through {2} only on Docker Desktop, because its port is published on 127.0.0.1',
          names,
          joinServiceNames(locallyPublished),
          host,
        ),
      span: aliasUsesOf(member)[0]?.spanWithQuotes,
      advice: text('Use the name of the service, and the port on which it listens in its container.'),
    }));
  const membersWithoutAlias = membersNeedingAlias.filter(
    ({ service }) => networkOwnerServiceOf(context, service) === service && !service.extraHosts.has(host),
  );
  return checkEachMember(membersWithoutAlias, (member) => ({
    rule: 'host-alias',
    describeForServices: (names) =>
      text('{0} would find {1} only on Docker Desktop, not on Linux', names, host),
    span: (aliasUsesOf(member)[0] ?? firstUse)?.spanWithQuotes,
    changes: [{ kind: 'item', service: member.service, key: 'extra_hosts', value: `${host}:host-gateway` }],
  }));
}

/** The words of a server's settings, or of the command that creates a cluster. Undefined for any other start. */
export function settingOrCommandWordsOf(start: ComposeMember['start']) {
  if (start.kind === 'server') return start.directives.flatMap((one) => one.words);
  return start.kind === 'creator' ? start.launch.words : undefined;
}
