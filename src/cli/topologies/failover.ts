import type { Command } from 'commander';
import { toPublicFailoverResult } from '../../api/core/public-topology';
import { predictNextStartAfterOperation } from '../../compose/projects/next-start';
import { nextStartToJson } from '../../compose/projects/next-start-json';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { topologyStructure } from '../../core/model/topology';
import { describeFailoverOutcome, proposeFailover } from '../../topologies/failover/failover';
import { nextStartWarningLines, patchHintLines } from '../compose/next-start-lines';
import { translateForCli } from '../core/advice';
import { mastersListSentence, UsageError } from '../core/arguments/usage-error';
import {
  type ClientReportOptions,
  createClientReporter,
  withClientReportOptions,
} from '../core/client-report';
import type { CliInvocation } from '../core/invocation';
import { ACCEPT_LOSS_OPTION, addTopologyCommandWithDryRun, allowNodeAsFirstArgument } from '../core/options';
import { printDryRunPlans, withPredictedLossRemark } from '../core/plans';
import { createNodeCommandAction } from './arguments/node-arguments';

export function addCommands(program: Command): void {
  withClientReportOptions(
    allowNodeAsFirstArgument(
      addTopologyCommandWithDryRun(
        program,
        'failover shop',
        'fail over from a master to a replica, without losing an acknowledged write',
      ),
    ),
  )
    .argument(
      '[node]',
      'the replica to promote, or the master to fail over; needed if there are several masters',
    )
    .option('--yes', 'if the master is lost, promote a replica without the writes that it lacks')
    .option(...ACCEPT_LOSS_OPTION)
    .action(createNodeCommandAction(failOver));
}

async function failOver(
  invocation: CliInvocation,
  topology: TopologySnapshot,
  [node]: readonly string[],
): Promise<void> {
  const { command, app, options } = invocation;
  const [topologyArgument, nodeArgument] = command.processedArgs as [string, string | undefined];
  if (node === undefined) assertNodeMayBeOmitted(topology, topologyArgument);
  const proposal = proposeFailover(app, topology, { node, mayPromote: true });
  if (options.dryRun)
    return printDryRunPlans(invocation, await withPredictedLossRemark(invocation, proposal));
  if (proposal.replicaToPromote !== undefined && !options.yes && !options.acceptLoss)
    throw new Failure(text('The master of {0} is unavailable', topology.name), {
      next: text(
        'Add --yes to promote {0} to master. Writes that it has not received will be lost.',
        proposal.replicaToPromote,
      ),
    });
  const { operation, print } = createClientReporter(
    invocation,
    topology,
    command.opts<ClientReportOptions>(),
  );
  const result = await proposal.run(operation);
  const nextStart = await predictNextStartAfterOperation(app, topology);
  const warnings = [
    ...nextStartWarningLines(nextStart),
    ...patchHintLines(nextStart, node === nodeArgument ? topologyArgument : topology.name),
  ];
  print(
    {
      ...toPublicFailoverResult(result, translateForCli),
      nextStart: nextStart && nextStartToJson(nextStart, translateForCli),
    },
    [describeFailoverOutcome(result), ...warnings.map((line) => text('{0}', line))],
  );
}

/** @throws UsageError */
function assertNodeMayBeOmitted(topology: TopologySnapshot, name: string): void {
  const { shards } = topologyStructure(topology);
  const masters = shards.flatMap(({ master }) => master ?? []);
  const exampleMaster = shards.find(({ master, replicas }) => master && replicas.length > 0)?.master;
  if (shards.length > 1 && exampleMaster)
    throw new UsageError(text('Name the master to fail over, or the replica to promote'), {
      choices: mastersListSentence(masters),
      exampleArgs: ['failover', name, exampleMaster.name],
    });
}
