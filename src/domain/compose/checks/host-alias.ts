/** Docker Desktop defines `host.docker.internal`, but Docker on Linux does not. */
import { isHostAlias } from '../../grouping/address-resolver';
import { text } from '../../text';
import type { Member } from '../setup';
import type { CheckContext, Problem } from './check-context';
import { networkOwner } from './reach';

export function hostAliasProblems(context: CheckContext): Problem[] {
  const usesOf = ({ start }: Member) => {
    const words =
      start.kind === 'server'
        ? start.directives.flatMap((one) => one.words)
        : start.kind === 'creator'
          ? start.launch.words
          : [];
    return words.filter(({ value }) => isHostAlias(value.replace(/:\d+$/, '')));
  };
  const all = [...context.nodes, ...context.group.helpers.filter(({ start }) => start.kind === 'creator')];
  const [first] = all.flatMap(usesOf);
  const host = first?.value.replace(/:\d+$/, '');
  if (host === undefined) return [];
  // Sentinels and cluster nodes hand the name on to the others.
  const users = context.shape === 'replication' ? all.filter((one) => usesOf(one).length > 0) : all;
  return users
    .filter(({ service }) => networkOwner(context, service) === service && !service.extraHosts.has(host))
    .map((member) => ({
      rule: 'host-alias',
      isUncertain: true,
      what: (names) => text('{0} would find {1} only on Docker Desktop, not on Linux', names, host),
      member,
      span: (usesOf(member)[0] ?? first)?.outer,
      changes: [{ kind: 'item', service: member.service, key: 'extra_hosts', value: `${host}:host-gateway` }],
    }));
}
