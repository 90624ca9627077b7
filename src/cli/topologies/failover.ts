import type { Command } from 'commander';
import { plainFailover } from '../../api/core/plain-topology';
import { nextStartAfterOperation } from '../../compose/projects/next-start';
import { nextStartToJson } from '../../compose/projects/next-start-json';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { topologyStructure } from '../../core/model/topology';
import { describeFailoverOutcome, proposeFailover } from '../../topologies/failover/failover';
import { patchHint, startWarningLines } from '../compose/next-start-lines';
import { translateForCli } from '../core/advice';
import { listMastersSentence, UsageError } from '../core/arguments/usage-error';
import {
  type ClientReportOptions,
  createClientReporter,
  withClientReportOptions,
} from '../core/client-report';
import type { CliInvocation } from '../core/invocation';
import { ACCEPT_LOSS_OPTION, addChangingCommand, allowNodeAsFirstArgument } from '../core/options';
import { showPlans, withForeseenLoss } from '../core/plans';
import { onNodes } from './arguments/node-arguments';

export function addCommands(program: Command): void {
  withClientReportOptions(
    allowNodeAsFirstArgument(
      addChangingCommand(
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
    .action(onNodes(failOver));
}

async function failOver(
  invocation: CliInvocation,
  topology: TopologySnapshot,
  [node]: readonly string[],
): Promise<void> {
  const { command, app, options } = invocation;
  const [name, nodeArgument] = command.processedArgs as [string, string | undefined];
  if (node === undefined) assertOneMaster(topology, name);
  const proposal = proposeFailover(app, topology, { node, mayPromote: true });
  if (options.dryRun) return showPlans(invocation, await withForeseenLoss(invocation, proposal));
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
  const nextStart = await nextStartAfterOperation(app, topology);
  const warnings = [
    ...startWarningLines(nextStart),
    ...patchHint(nextStart, node === nodeArgument ? name : topology.name),
  ];
  print(
    {
      ...plainFailover(result, translateForCli),
      nextStart: nextStart && nextStartToJson(nextStart, translateForCli),
    },
    [describeFailoverOutcome(result), ...warnings.map((line) => text('{0}', line))],
  );
}

/** @throws UsageError */
function assertOneMaster(topology: TopologySnapshot, name: string): void {
  const { shards } = topologyStructure(topology);
  const masters = shards.flatMap(({ master }) => master ?? []);
  const exampleMaster = shards.find(({ master, replicas }) => master && replicas.length > 0)?.master;
  if (shards.length > 1 && exampleMaster)
    throw new UsageError(text('Name the master to fail over, or the replica to promote'), {
      choices: listMastersSentence(masters),
      example: ['failover', name, exampleMaster.name],
    });
}
