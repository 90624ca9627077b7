import type { Command } from 'commander';
import { nextStartAfter } from '../../app/compose/next-start';
import { plainNextStart } from '../../app/compose/plain-next-start';
import { failoverOutcome, proposeFailover } from '../../app/failover/failover';
import { plainFailover } from '../../app/plain-topology';
import { Failure } from '../../domain/model/failure';
import type { TopologySnapshot } from '../../domain/model/snapshot';
import { text } from '../../domain/model/text';
import { topologyStructure } from '../../domain/model/topology';
import { inCommands } from '../advice';
import { performOnNodes } from '../arguments/node-arguments';
import { theMasters, UsageError } from '../arguments/usage-error';
import { type ReportOptions, reporting, withClientReport } from '../drill/client-report';
import type { CommonOptions } from '../invocation';
import { patchHint, startWarningLines } from '../lines/next-start-lines';
import { ACCEPT_LOSS, changingCommand, orNode } from '../options';
import { checked, showPlans } from '../plans';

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
    .action(
      (name: string, given: string | undefined, options: ReportOptions & CommonOptions, command: Command) =>
        performOnNodes(
          command,
          { name, nodes: [given ?? []].flat() },
          async (invocation, topology, [node]) => {
            if (node === undefined) assertOneMaster(topology, name);
            const proposal = proposeFailover(invocation.app, topology, { node, mayPromote: true });
            if (options.dryRun) return showPlans(invocation, await checked(invocation, proposal));
            if (proposal.promotes !== undefined && !options.yes && !options.acceptLoss)
              throw new Failure(text('The master of {0} is unavailable', topology.name), {
                next: text(
                  'Add --yes to promote {0} to master. Writes that it has not received will be lost.',
                  proposal.promotes,
                ),
              });
            const { operation, print } = reporting(invocation, topology, options);
            const result = await proposal.run(operation);
            const next = await nextStartAfter(invocation.app, topology);
            print(
              { ...plainFailover(result, inCommands), nextStart: next && plainNextStart(next, inCommands) },
              [
                failoverOutcome(result),
                ...[
                  ...startWarningLines(next),
                  ...patchHint(next, node === given ? name : topology.name),
                ].map((line) => text('{0}', line)),
              ],
            );
          },
        ),
    );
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
