import type { Command } from 'commander';
import { toPublicDataLoss } from '../../api/core/public-data-loss';
import { backupNameOf } from '../../core/model/losses/data-loss';
import { proposeHeal, proposePartition } from '../../topologies/partition/partition';
import { suggestedCommandLines, translateForCli } from '../core/advice';
import { createTopologyCommandAction } from '../core/find-topology';
import { ACCEPT_LOSS_OPTION, addTopologyCommandWithDryRun, allowNodeAsFirstArgument } from '../core/options';
import { renderForCli } from '../core/output';
import { printDryRunPlans, withPredictedLossRemark } from '../core/plans';
import { createRequiredNodeCommandAction } from './arguments/node-arguments';

export function addCommands(program: Command): void {
  allowNodeAsFirstArgument(
    addTopologyCommandWithDryRun(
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
      createRequiredNodeCommandAction(async (invocation, topology, nodeNames) => {
        const { app, out, operation, options } = invocation;
        const proposal = proposePartition(app, topology, nodeNames);
        if (options.dryRun)
          return printDryRunPlans(invocation, await withPredictedLossRemark(invocation, proposal));
        const { nodes, summary } = await out.showSlowSteps(() => proposal.run(operation));
        out.printResult({ nodes }, [
          renderForCli(summary),
          ...suggestedCommandLines('To end it', 'heal', topology.name),
        ]);
      }),
    );

  addTopologyCommandWithDryRun(
    program,
    'heal shop',
    'end a partition, and back up what an old master discards',
  )
    .option(...ACCEPT_LOSS_OPTION)
    .action(
      createTopologyCommandAction(async (invocation, topology) => {
        const { app, out, operation, options } = invocation;
        const proposal = await proposeHeal(app, topology);
        if (options.dryRun)
          return printDryRunPlans(invocation, await withPredictedLossRemark(invocation, proposal));
        for (const remark of proposal.remarks) out.printNote(renderForCli(remark));
        const { nodes, started, backups, summary, remarks, losses } = await out.showSlowSteps(() =>
          proposal.run(operation),
        );
        const lossLines = losses.map(({ what }) => `${renderForCli(what)}.`);
        // The sentence about a loss names its backup.
        const lossBackupNames = losses.flatMap(({ lostData }) => (lostData && backupNameOf(lostData)) ?? []);
        const mentionsLossBackup = (line: string): boolean =>
          lossBackupNames.some((backup) => line.includes(`“${backup}”`));
        out.printResult(
          {
            nodes,
            started,
            backups,
            losses: losses.map((entry) => toPublicDataLoss(entry, translateForCli)),
            notes: remarks.map(renderForCli),
          },
          [
            renderForCli(summary),
            ...lossLines,
            ...remarks.map(renderForCli).filter((line) => !mentionsLossBackup(line)),
            ...(lossLines.length > 0
              ? suggestedCommandLines('To see the lost writes', 'lost-writes', topology.name)
              : []),
          ],
        );
      }),
    );
}
