import { canPartition } from '../../core/model/capabilities';
import { assertActionPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { proposeHeal, proposePartition } from '../../topologies/partition/partition';
import type { CommandHandler } from '../core/command-context';
import { confirmAndRunProposal } from '../core/dialogs/confirm';
import { pickNodes, pickTopology } from '../core/dialogs/pick';
import { t } from '../core/localize';
import { rowsInCommandArgs } from '../core/tree/selection';

/** Cuts the chosen nodes off from the others, and opens the dashboard, which shows the two sides. */
export const partitionCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select the nodes to cut off from the others');
  // The plan gives the reason if a node that was clicked or selected does not qualify.
  const { context, chosenNodes } = await pickNodes(
    baseContext,
    args,
    prompt,
    ({ node, topology }) => rowsInCommandArgs(args).length > 0 || canPartition(node, topology),
    { canPickMany: true },
  );
  const { id } = chosenNodes[0].topology;
  if (chosenNodes.some(({ topology }) => topology.id !== id))
    throw new Failure(text('The selected nodes are in different topologies'), {
      next: text('Select nodes of one topology.'),
    });
  const topology = await context.monitor.queryNodesOrThrow(id);
  assertActionPossible(topology, 'partition');
  const ids = chosenNodes.map(({ node }) => node.id);
  const proposal = proposePartition(context, topology, ids);
  await confirmAndRunProposal(context, proposal, t('Partition'), t('Partitioning {0}', topology.name));
  context.openDashboard(id);
};

export const healPartitionCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to heal');
  const { context, topology: pickedTopology } = await pickTopology(baseContext, args, prompt, 'healable');
  const topology = await context.monitor.queryNodesOrThrow(pickedTopology.id);
  const proposal = await proposeHeal(context, topology);
  if (!topology.partition && !topology.unhealedPartition) return context.notify(proposal.title);
  const progressTitle = t('Healing the partition of {0}', topology.name);
  const { summary, remarks } = await confirmAndRunProposal(context, proposal, t('Heal'), progressTitle);
  for (const message of [summary, ...remarks]) context.notify(message);
};
