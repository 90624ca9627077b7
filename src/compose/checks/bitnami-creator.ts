/** One node of Bitnami's cluster image creates the cluster from its variables (run.sh, librediscluster.sh). */

import { text } from '../../core/model/text';
import { variableName } from '../../core/startup/images';
import { isKnown, spanOf } from '../../core/startup/traced';
import type { ServerMember } from '../setup';
import { passwordOf } from './add-creator';
import { type CheckContext, namesOf, type Problem } from './check-context';
import { CAUSES, tooFewNodes } from './create-command';
import { isDecidedByFiles, portOf, reach } from './reach';

export const createsByVariables = ({ start }: ServerMember): boolean =>
  /^(yes|true|1)$/i.test(start.variables?.value('CLUSTER_CREATOR') ?? '');

export function bitnamiCreation(context: CheckContext, member: ServerMember): Problem[] {
  const {
    service,
    start: { variables },
  } = member;
  if (!variables) return [];
  const named = (name: string): string => variableName(variables.image, name);
  const nodes = variables
    .value('NODES')
    .split(/[\s,;]+/)
    .filter(Boolean);
  const span = spanOf(variables.chars('NODES'));
  const problems = nodes.flatMap((node): Problem[] => {
    const [host = '', port = portOf(member)] = node.split(':');
    if (reach(context, member, host, Number(port)).kind !== 'nowhere') return [];
    return [
      {
        rule: 'cluster-create-nodes',
        isUncertain: !isDecidedByFiles(context, member, host),
        what: (names) => text('{0} would not find all nodes at the addresses that it is given', names),
        member,
        span,
        changes: [],
        advice: text('In {0}, name each service, with its port if that is another one.', named('NODES')),
        causes: CAUSES,
      },
    ];
  });
  const replicas = Number(variables.value('CLUSTER_REPLICAS') || 1);
  const tooFew = tooFewNodes(member, nodes.length, replicas, (value) => [
    { kind: 'variable', service, name: named('CLUSTER_REPLICAS'), value },
  ]);
  if (tooFew) problems.push({ ...tooFew, span: spanOf(variables.chars('CLUSTER_REPLICAS')) ?? span });
  const password = passwordOf(context);
  if (
    password &&
    isKnown(password) &&
    !['REDISCLI_AUTH', 'VALKEYCLI_AUTH'].some((name) => service.environment.has(name))
  )
    problems.push({
      rule: 'cluster-create-login',
      // Not all versions of the scripts were tried.
      isUncertain: true,
      what: (names) => text('{0} would be unable to log in to {1}', names, namesOf(context.data)),
      member,
      span: spanOf(variables.chars('CLUSTER_CREATOR')),
      changes: [{ kind: 'variable', service, name: 'REDISCLI_AUTH', value: context.secretFor(password) }],
      causes: CAUSES,
    });
  return problems;
}
