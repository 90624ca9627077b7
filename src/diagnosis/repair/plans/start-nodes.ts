import { startableNodes } from '../../../core/model/capabilities';
import type { Repair } from '../../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { holderName } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { keysOf, masterOf, observedRole } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import { nodeByRef, nodeRef } from '../../../topologies/failover/failover-plan';
import { failingOver, promotions, shardFor } from '../../../topologies/failover/plan-failover';
import { promotedFirst } from '../../../topologies/start-stop/newest-copy/decision';
import { lossByFollowing } from './discarded-data';
import { noRepair, type Planned, plan, type RepairOf } from './repair-plan';
import { promoteStep, type RepairStep } from './repair-step';
import { followStep, masterPasswordSteps } from './replication';
import { responds } from './step-condition';

/**
 * Starts stopped nodes, or unpauses paused ones. A master that would come back with less data than its replicas would
 * make them discard theirs, so one of them is promoted first.
 * @param outdated ids of the stopped nodes whose files lack recent writes
 */
export function planWake(
  repair: RepairOf<'startNodes' | 'unpauseNodes'>,
  snapshot: TopologySnapshot,
  outdated: readonly string[],
): Planned {
  const how = repair.kind === 'startNodes' ? 'start' : 'unpause';
  const nodes = snapshot.nodes.filter((n) => repair.nodes.includes(n.id));
  const gone = nodes.find((n) => !n.container);
  if (gone) return noRepair(text('{0} does not run in a container on this engine', gone.name));
  const asleep = nodes.filter((n) => n.container?.state === (how === 'start' ? 'exited' : 'paused'));
  if (asleep.length === 0) return noRepair(text('None of these nodes is stopped.'));
  const demotions = asleep.flatMap((node) => (outdated.includes(node.id) && demotion(node, snapshot)) || []);
  const busy = demotions.length > 0 ? failingOver(snapshot) : undefined;
  if (busy !== undefined)
    return noRepair(text('{0} is failing over: wait until the failover has finished', busy));
  const others = asleep.filter((node) => !demotions.some((one) => one.node === node));
  return plan(
    repair,
    [...demotions.flatMap(({ steps }) => steps), ...others.map((node) => wakeStep(node, how))],
    demotions.flatMap(({ givesUp }) => givesUp),
  );
}

/** Creates what was removed from a topology. Which node starts first is decided once their files can be read. */
export function planRebuild(repair: Repair, snapshot: TopologySnapshot): Planned {
  const { name, missing } = snapshot;
  const nodes = startableNodes(snapshot);
  const [first] = nodes;
  if (!missing || !first) return noRepair(text('This problem no longer exists.'));
  const containers = [
    ...nodes.flatMap(({ container }) => container?.name ?? []),
    ...missing.nodes.map(({ remains }) => remains.containerName),
  ];
  const shown = [
    ...(missing.network ? [`docker network create ${name}`] : []),
    ...(missing.holder ? [`docker create --name ${holderName(name)} …`] : []),
    ...missing.nodes.map(
      ({ remains }) => `docker create --name ${remains.containerName} --volume ${remains.volumeName}:/data …`,
    ),
    `docker start ${containers.join(' ')}`,
  ];
  return plan(repair, [{ kind: 'rebuild', what: text('Rebuilding {0}', name), node: nodeRef(first), shown }]);
}

const wakeStep = (node: NodeSnapshot, how: 'start' | 'unpause'): RepairStep => ({
  kind: 'start',
  how,
  what: how === 'start' ? text('Starting {0}', node.name) : text('Unpausing {0}', node.name),
  node: nodeRef(node),
  until: responds(node),
});

interface Demotion {
  readonly node: NodeSnapshot;
  readonly steps: readonly RepairStep[];
  readonly givesUp: readonly Text[];
}

/** Brings a stopped master back as a replica; undefined if no replica of it has data to lose. */
function demotion(node: NodeSnapshot, snapshot: TopologySnapshot): Demotion | undefined {
  const replica = snapshot.nodes.find(
    (n) => keysOf(n) > 0 && observedRole(n) === 'replica' && masterOf(n, snapshot) === node,
  );
  const shard = replica && shardFor(snapshot, replica.id);
  const [promotion] = shard && !shard.master ? promotions(snapshot, shard, undefined) : [];
  const master = promotion && nodeByRef(snapshot, promotion.to);
  if (!promotion || !master) return undefined;
  const steps = [
    { ...promoteStep('takeOver', promotion), isForStart: true as const },
    wakeStep(node, 'start'),
  ];
  const givesUp = [promotedFirst(node.name, master.name), ...promotion.givesUp];
  // Sentinels and cluster nodes turn a master that returns into a replica by themselves, and redirect its clients.
  if (snapshot.shape !== 'replication') return { node, steps, givesUp };
  const follow: RepairStep = {
    ...followStep(node, promotion.to),
    // Without a configuration file, it starts as a master, and clients may have written to it since.
    unless: (now) => lossByFollowing(node.id, master.id, now),
  };
  return {
    node,
    steps: [...steps, ...masterPasswordSteps(node, master), follow],
    givesUp: [
      ...givesUp,
      text(
        'Clients must then write to {0}. Use {1} to make {2} master again.',
        master.name,
        userAction('failover'),
        node.name,
      ),
    ],
  };
}
