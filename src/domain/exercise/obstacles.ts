import { isInLoop, wrongAddress } from '../console/addresses';
import type { TopologySnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { masterOf, nodeAt, observedRole } from '../topology';
import { currentStep, sentinelNodes, viewsOf } from './progress';

/** What servers accept, and may be right elsewhere, but keeps a step of an exercise from being ticked. */
export function obstacles(snapshot: TopologySnapshot): Text[] {
  const sentinels = sentinelNodes(snapshot).length;
  return snapshot.nodes.flatMap((node) => {
    const master = masterOf(node, snapshot);
    if (master !== node && isInLoop(node, snapshot))
      return text('{0} is in a loop of replicas, with no master to take writes.', node.name);
    if (master && master !== node && observedRole(master) === 'replica')
      return text(
        '{0} replicates {1}, which is itself a replica, instead of the master.',
        node.name,
        master.name,
      );
    const [view] = viewsOf(node);
    // In later steps, a failover looks like this for a moment.
    const watched =
      currentStep(snapshot) === 'monitor' && view && nodeAt(snapshot, view.masterIp, view.masterPort);
    if (watched && observedRole(watched) === 'replica')
      return text('{0} monitors {1}, which is a replica, instead of the master.', node.name, watched.name);
    return viewsOf(node)
      .filter(({ quorum }) => quorum > sentinels)
      .map(({ quorum }) =>
        text('{0} has a quorum of {1}, which {2} sentinels can never reach.', node.name, quorum, sentinels),
      );
  });
}

/** The CLUSTER MEETs that lead nowhere. A node lists such an address only until its handshake times out. */
export const futileMeetings = (
  snapshot: TopologySnapshot,
): { readonly address: string; readonly what: Text }[] =>
  snapshot.nodes.flatMap((node) =>
    (node.answer.kind === 'data' ? (node.answer.cluster?.peers ?? []) : []).flatMap(({ flags, ip, port }) => {
      const why = ip && flags.includes('handshake') && wrongAddress(snapshot, node, ip, port)?.why;
      if (!why) return [];
      const what = text(
        'Despite the OK, {0} has not connected to {1}: {2}.',
        node.name,
        `${ip}:${port}`,
        why,
      );
      return { address: `${ip} ${port}`, what };
    }),
  );
