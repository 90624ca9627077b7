import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, masterOf, observedRole, sentinelViewsOf } from '../../core/model/topology';
import type { PastePlan, PlannedPasteCommand } from './plan-paste';

/** Warns of the replicas that the text relies on, and that will not exist after the ticked commands. */
export function warnOfMissingReplicas(
  { commands, replicasInReplies: shownReplicas }: PastePlan,
  topology: TopologySnapshot,
): Text[] {
  if (topology.shape === 'cluster') return [];
  const nodes = dataNodes(topology);
  const checkedCommands = commands.filter(({ isChecked }) => isChecked);
  const replicaOfCommands = checkedCommands.filter(
    ({ line, argumentNode: target }) => target && /^(?:replica|slave)of /i.test(line),
  );
  const monitorCommands = checkedCommands.filter(({ line }) => /^sentinel +monitor /i.test(line));
  const isTarget = (plannedCommands: readonly PlannedPasteCommand[], { id }: NodeSnapshot): boolean =>
    plannedCommands.some(({ argumentNode: target }) => target?.id === id);
  // A master of the text is a replica only after a failover.
  const unconnectedMasters = nodes.filter(
    (one) =>
      observedRole(one) === 'master' &&
      !isTarget(commands, one) &&
      !replicaOfCommands.some(({ node }) => node?.id === one.id),
  );
  const hasReplica = (master: NodeSnapshot): boolean =>
    isTarget(replicaOfCommands, master) || nodes.some((one) => masterOf(one, topology)?.id === master.id);
  const isUnmonitored =
    monitorCommands.length === 0 &&
    topology.nodes.flatMap(sentinelViewsOf).length === 0 &&
    checkedCommands.some(({ line }) => /^sentinel /i.test(line));
  const warnings: Text[] = [];
  if (isUnmonitored)
    warnings.push(
      text(
        'The text asks the sentinels, but does not show their setup. Connect the replicas and monitor the master first.',
      ),
    );
  for (const { id, name } of unconnectedMasters)
    if (shownReplicas.some((one) => one.id === id))
      warnings.push(text('The text expects {0} to be a replica, but no ticked command makes it one.', name));
  for (const node of nodes)
    if (unconnectedMasters.length > 0 && isTarget(monitorCommands, node) && !hasReplica(node))
      warnings.push(
        text('No ticked command gives {0} a replica, so the sentinels cannot fail over.', node.name),
      );
  return warnings;
}
