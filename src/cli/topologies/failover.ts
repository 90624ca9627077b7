import type { Command } from 'commander';
import { plainFailover } from '../../api/core/plain-topology';
import { nextStartAfter } from '../../compose/projects/next-start';
import { plainNextStart } from '../../compose/projects/plain-next-start';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { topologyStructure } from '../../core/model/topology';
import { failoverOutcome, proposeFailover } from '../../topologies/failover/failover';
import { patchHint, startWarningLines } from '../compose/next-start-lines';
import { inCommands } from '../core/advice';
import { theMasters, UsageError } from '../core/arguments/usage-error';
import type { Invocation } from '../core/invocation';
import { ACCEPT_LOSS, changingCommand, orNode } from '../core/options';
import { checked, showPlans } from '../core/plans';
import { type ReportOptions, reporting, withClientReport } from '../drills/client-report';
import { onNodes } from './arguments/node-arguments';

export function addCommands(program: Command): void {
  withClientReport(
    orNode(
      changingCommand(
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
    .option(...ACCEPT_LOSS)
    .action(onNodes(failOver));
}

async function failOver(
  invocation: Invocation,
  topology: TopologySnapshot,
  [node]: readonly string[],
): Promise<void> {
  const { command, app, options } = invocation;
  const [name, given] = command.processedArgs as [string, string | undefined];
  if (node === undefined) assertOneMaster(topology, name);
  const proposal = proposeFailover(app, topology, { node, mayPromote: true });
  if (options.dryRun) return showPlans(invocation, await checked(invocation, proposal));
  if (proposal.promotes !== undefined && !options.yes && !options.acceptLoss)
    throw new Failure(text('The master of {0} is unavailable', topology.name), {
      next: text(
        'Add --yes to promote {0} to master. Writes that it has not received will be lost.',
        proposal.promotes,
      ),
    });
  const { operation, print } = reporting(invocation, topology, command.opts<ReportOptions>());
  const result = await proposal.run(operation);
  const next = await nextStartAfter(app, topology);
  const warnings = [...startWarningLines(next), ...patchHint(next, node === given ? name : topology.name)];
  print({ ...plainFailover(result, inCommands), nextStart: next && plainNextStart(next, inCommands) }, [
    failoverOutcome(result),
    ...warnings.map((line) => text('{0}', line)),
  ]);
}

/** @throws UsageError */
function assertOneMaster(topology: TopologySnapshot, name: string): void {
  const { shards } = topologyStructure(topology);
  const masters = shards.flatMap(({ master }) => master ?? []);
  const sample = shards.find(({ master, replicas }) => master && replicas.length > 0)?.master;
  if (shards.length > 1 && sample)
    throw new UsageError(text('Name the master to fail over, or the replica to promote'), {
      choices: theMasters(masters),
      example: ['failover', name, sample.name],
    });
}
