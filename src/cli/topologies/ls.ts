import type { Command } from 'commander';
import { plainTopology } from '../../api/core/plain-topology';
import { describeShape } from '../../core/model/health/describe';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { surveyTopologies } from '../../diagnosis/findings/survey';
import { unfinishedDiscovery } from '../../topologies/find-topologies';
import { temporaryLabel } from '../../topologies/temporary/temporary';
import { inCommands } from '../core/advice';
import { type Invocation, perform, READS } from '../core/invocation';
import { example } from '../core/options';
import { say, table } from '../core/output';
import { withSentences } from '../core/wrap-lines';
import { podQueryOf, withKubernetes, withPods } from '../diagnosis/kubernetes';
import { headline } from './failover-lines';

export function addCommands(program: Command): void {
  withKubernetes(program.command('ls'))
    .description('list all topologies on the engine, or in a Kubernetes namespace')
    .addHelpText('after', example('ls --json'))
    .action((_, command: Command) => perform(command, undefined, ls, READS));
}

async function ls(invocation: Invocation): Promise<void> {
  const { command, app, out, operation, login } = invocation;
  const query = podQueryOf(command);
  if (login)
    out.warn(
      text(
        '“ls” does not log in, so that your password is not sent to the wrong servers. To log in, run “{0}” with the same password option.',
        'redis-topology-lab status NAME',
      ),
    );
  const all = await (query
    ? withPods(invocation, query, (found) => found.diagnoseAll(operation.signal))
    : surveyTopologies(app, operation.signal));
  for (const note of all.flatMap(({ notes }) => notes)) out.warn(note);
  const unfinished = unfinishedDiscovery(app.sessions);
  if (unfinished) out.warn(unfinished);
  const rows = all.map(({ topology }) => [
    topology.name,
    topology.nodes.some(({ pod }) => pod) && !topology.nodes.some(observedRole)
      ? 'unknown'
      : say(describeShape(topology)),
  ]);
  const healths = all.map(
    ({ topology, health, conditions }) => `${headline(health, conditions)}${temporaryNote(topology)}`,
  );
  out.result(
    all.map(({ topology, engine, health }) => ({
      ...plainTopology(topology, engine, health, inCommands),
      temporary: topology.temporary,
    })),
    all.length === 0
      ? 'There are no topologies. Create one with: redis-topology-lab up --shape sentinel'
      : withSentences(table(['Name', 'Shape'], rows), ['HEALTH', ...healths]),
  );
}

const temporaryNote = ({ temporary }: TopologySnapshot): string =>
  temporary ? ` (${say(temporaryLabel(temporary))})` : '';
