import { canPartition } from '../../core/model/capabilities';
import { assertPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { proposeHeal, proposePartition } from '../../topologies/partition/partition';
import type { Command } from '../core/command-context';
import { confirmAndRun } from '../core/dialogs/confirm';
import { tellResult } from '../core/dialogs/notices';
import { pickNodes, pickTopology } from '../core/dialogs/pick';
import { t } from '../core/localize';

/** Cuts the chosen nodes off from the others, and opens the dashboard, which shows the two sides. */
export const partitionCommand: Command = async (from, args) => {
  const which = text('Select the nodes to cut off from the others');
  // The plan gives the reason if a node that was clicked or selected does not qualify.
  const { context, chosen } = await pickNodes(
    from,
    args,
    which,
    ({ node, topology }) => args.length > 0 || canPartition(node, topology),
    { canPickMany: true },
  );
  const { id } = chosen[0].topology;
  if (chosen.some(({ topology }) => topology.id !== id))
    throw new Failure(text('The selected nodes are in different topologies'), {
      next: text('Select nodes of one topology.'),
    });
  const topology = await context.monitor.query(id);
  assertPossible(topology, 'partition');
  const ids = chosen.map(({ node }) => node.id);
  const proposal = proposePartition(context, topology, ids);
  await confirmAndRun(context, proposal, t('Partition'), t('Partitioning {0}', topology.name));
  context.openDashboard(id);
};

export const healCommand: Command = async (from, args) => {
  const which = text('Select a topology to heal');
  const { context, topology: chosen } = await pickTopology(from, args, which, 'healable');
  const topology = await context.monitor.query(chosen.id);
  const proposal = await proposeHeal(context, topology);
  if (!topology.partition && !topology.unhealed) return context.notify(proposal.title);
  const doing = t('Healing the partition of {0}', topology.name);
  const { summary, remarks } = await confirmAndRun(context, proposal, t('Heal'), doing);
  if (remarks.length === 0) tellResult(context, topology.id, summary);
  else for (const what of [summary, ...remarks]) context.notify(what);
};
