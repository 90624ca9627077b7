/** Docker Desktop defines `host.docker.internal`, but Docker on Linux does not. */

import { isBoundLocally, isHostAlias } from '../../core/model/addresses/addresses';
import { text } from '../../core/model/text';
import { type Member, namesOf, type ServerMember } from '../setup';
import { announcedHost } from './announcements';
import { type CheckContext, checkEach, type Problem } from './check-context';
import { linksIn } from './links';
import { mappedPorts, networkOwner } from './reach';

/** On Linux, the alias leads to the address of the bridge, where such a port is closed. */
function isPublishedLocally(member: Member, context: CheckContext): boolean {
  const ports = mappedPorts(context, member);
  return ports.length > 0 && isBoundLocally(ports.map(({ hostIp }) => hostIp));
}

export function hostAliasProblems(context: CheckContext): Problem[] {
  const usesOf = ({ start }: Member) =>
    (wordsOfStart(start) ?? []).filter(({ value }) => isHostAlias(value.replace(/:\d+$/, '')));
  const all = [...context.nodes, ...context.group.helpers.filter(({ start }) => start.kind === 'creator')];
  const naming = all.filter((one) => usesOf(one).length > 0);
  const [first] = naming.flatMap(usesOf);
  const host = first?.value.replace(/:\d+$/, '');
  if (host === undefined) return [];
  const isNamed = (node: ServerMember): boolean =>
    (context.shape === 'cluster' &&
      (announcedHost(node, context) === host ||
        context.group.helpers.some((one) => usesOf(one).length > 0))) ||
    (context.shape === 'sentinel' && announcedHost(node, context) === host) ||
    linksIn(context).some(
      ({ written, destination }) => destination?.member === node && written?.values[0]?.value === host,
    );
  // Sentinels and cluster nodes hand the name on to the others.
  const users = context.shape === 'replication' ? naming : all;
  const local = context.nodes.filter((one) => isNamed(one) && isPublishedLocally(one, context));
  if (local.length > 0)
    return checkEach(naming, (member) => ({
      rule: 'host-alias',
      what: (names) =>
        text(
          '{0} would reach {1} through {2} only on Docker Desktop, because its port is published on 127.0.0.1',
          names,
          namesOf(local),
          host,
        ),
      span: usesOf(member)[0]?.outer,
      advice: text('Use the name of the service, and the port on which it listens in its container.'),
    }));
  const lacking = users.filter(
    ({ service }) => networkOwner(context, service) === service && !service.extraHosts.has(host),
  );
  return checkEach(lacking, (member) => ({
    rule: 'host-alias',
    what: (names) => text('{0} would find {1} only on Docker Desktop, not on Linux', names, host),
    span: (usesOf(member)[0] ?? first)?.outer,
    changes: [{ kind: 'item', service: member.service, key: 'extra_hosts', value: `${host}:host-gateway` }],
  }));
}

/** The words of a server's settings, or of the command that creates a cluster. Undefined for any other start. */
export function wordsOfStart(start: Member['start']) {
  if (start.kind === 'server') return start.directives.flatMap((one) => one.words);
  return start.kind === 'creator' ? start.launch.words : undefined;
}
