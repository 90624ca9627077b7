import type { Command } from 'commander';
import { plainLoss } from '../../api/core/plain-loss';
import { backupOf } from '../../core/model/losses/data-loss';
import { proposeHeal, proposePartition } from '../../topologies/partition/partition';
import { inCommands, nextCommand } from '../core/advice';
import { onTopology } from '../core/find-topology';
import { ACCEPT_LOSS, changingCommand, orNode } from '../core/options';
import { say } from '../core/output';
import { checked, showPlans } from '../core/plans';
import { onSomeNodes } from './arguments/node-arguments';

export function addCommands(program: Command): void {
  orNode(
    changingCommand(
      program,
      'partition shop master',
      'cut nodes off from the others, while clients still reach both sides',
    ),
  )
    .argument(
      '[node...]',
      'the nodes on one side: their names, or master, replica or sentinel for the first with that role',
    )
    .action(
      onSomeNodes(async (invocation, topology, wanted) => {
        const { app, out, operation, options } = invocation;
        const proposal = proposePartition(app, topology, wanted);
        if (options.dryRun) return showPlans(invocation, await checked(invocation, proposal));
        const { nodes, summary } = await out.showSlowSteps(() => proposal.run(operation));
        out.result({ nodes }, [say(summary), ...nextCommand('To end it', 'heal', topology.name)]);
      }),
    );

  changingCommand(program, 'heal shop', 'end a partition, and back up what an old master discards')
    .option(...ACCEPT_LOSS)
    .action(
      onTopology(async (invocation, topology) => {
        const { app, out, operation, options } = invocation;
        const proposal = await proposeHeal(app, topology);
        if (options.dryRun) return showPlans(invocation, await checked(invocation, proposal));
        for (const remark of proposal.remarks) out.note(say(remark));
        const { nodes, started, backups, summary, remarks, losses } = await out.showSlowSteps(() =>
          proposal.run(operation),
        );
        const lost = losses.map(({ what }) => `${say(what)}.`);
        // The sentence about a loss names its backup.
        const named = losses.flatMap(({ lostData }) => (lostData && backupOf(lostData)) ?? []);
        const isRepeated = (line: string): boolean => named.some((backup) => line.includes(`“${backup}”`));
        out.result(
          {
            nodes,
            started,
            backups,
            losses: losses.map((entry) => plainLoss(entry, inCommands)),
            notes: remarks.map(say),
          },
          [
            say(summary),
            ...lost,
            ...remarks.map(say).filter((line) => !isRepeated(line)),
            ...(lost.length > 0 ? nextCommand('To see the lost writes', 'lost-writes', topology.name) : []),
          ],
        );
      }),
    );
}
