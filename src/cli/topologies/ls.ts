import type { Command } from 'commander';
import { toPublicTopology } from '../../api/core/public-topology';
import { describeShapeCompactly } from '../../core/model/health/describe';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { diagnoseAllTopologies } from '../../diagnosis/findings/diagnose-all';
import { unfinishedDiscoveryWarning } from '../../topologies/find-topologies';
import { temporaryTopologyLabel } from '../../topologies/runs/temporary';
import { translateForCli } from '../core/advice';
import { type CliInvocation, READ_ONLY_RUN_OPTIONS, runCliCommand } from '../core/invocation';
import { podQueryOf, withKubernetesOptions, withPodTopologies } from '../core/kubernetes';
import { exampleHelpText } from '../core/options';
import { formatTable, renderForCli } from '../core/output';
import { appendSentenceColumn } from '../core/wrap-lines';
import { healthHeadline } from './failover-lines';

export function addCommands(program: Command): void {
  withKubernetesOptions(program.command('ls'))
    .description('list all topologies on the engine, or in a Kubernetes namespace')
    .addHelpText('after', exampleHelpText('ls --json'))
    .action((_, command: Command) =>
      runCliCommand(command, undefined, listTopologies, READ_ONLY_RUN_OPTIONS),
    );
}

async function listTopologies(invocation: CliInvocation): Promise<void> {
  const { command, app, out, operation, login } = invocation;
  const query = podQueryOf(command);
  if (login)
    out.warn(
      text(
        '“ls” does not log in, so that your password is not sent to the wrong servers. To log in, run “{0}” with the same password option.',
        'redis-topology-lab status NAME',
      ),
    );
  const surveys = await (query
    ? withPodTopologies(invocation, query, (pods) => pods.diagnoseAll(operation.signal))
    : diagnoseAllTopologies(app, operation.signal));
  for (const note of surveys.flatMap(({ interruptedDrillNotes: notes }) => notes)) out.warn(note);
  const discoveryWarning = unfinishedDiscoveryWarning(app.engineSessions);
  if (discoveryWarning) out.warn(discoveryWarning);
  const rows = surveys.map(({ topology }) => [
    topology.name,
    topology.nodes.some(({ pod }) => pod) && !topology.nodes.some(observedRole)
      ? 'unknown'
      : renderForCli(describeShapeCompactly(topology)),
  ]);
  const healthHeadlines = surveys.map(
    ({ topology, health, failoverConditions: conditions }) =>
      `${healthHeadline(health, conditions)}${temporarySuffix(topology)}`,
  );
  out.printResult(
    surveys.map(({ topology, engine, health }) => ({
      ...toPublicTopology(topology, engine, health, translateForCli),
      temporary: topology.temporaryState,
    })),
    surveys.length === 0
      ? 'There are no topologies. Create one with: redis-topology-lab up --shape sentinel'
      : appendSentenceColumn(formatTable(['Name', 'Shape'], rows), ['HEALTH', ...healthHeadlines]),
  );
}

const temporarySuffix = ({ temporaryState: temporary }: TopologySnapshot): string =>
  temporary ? ` (${renderForCli(temporaryTopologyLabel(temporary))})` : '';
