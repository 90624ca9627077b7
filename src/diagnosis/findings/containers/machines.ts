import { ownSlots } from '../../../core/model/cluster-facts';
import { allSentinelViews } from '../../../core/model/health/node-health';
import { machinesOf } from '../../../core/model/machines';
import { joinFirstNames } from '../../../core/model/node-names';
import { idsOf } from '../../../core/model/rules/rule';
import { majorityOf } from '../../../core/model/sizes';
import { formatSlots, mergeSlotRanges, type SlotRange } from '../../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { topologyStructure, votingMasters } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import { vitalMachines } from '../../../topologies/create/placement';
import { unseenMachinesOf } from '../../../topologies/create/unseen-machines';
import { shardsIn } from '../../roles';
import { WHY_MAJORITY_MATTERS } from '../cluster/cluster-membership';
import { defineRule, type MatchDraft } from '../define-rule';

export const machineUnresponsive = defineRule({
  id: 'machine-away',
  needs: ['container'],
  summary: 'A machine of a Swarm is not responding',
  severities: ['warning'],
  find: (snapshot) => {
    const unresponsiveNodes = snapshot.nodes.filter(({ container }) => container?.machineIsAway);
    const unseenMachineMatches = unseenMachinesOf(snapshot).map((machine) =>
      machineMatch(machine, 'unseen', [], {
        what: text(
          'The machine {0} is not responding, and more nodes of this topology may be on it',
          machine,
        ),
        why: text('Any nodes on that machine are not shown, and are unavailable to the topology.'),
        remedy: text(
          'Start the machine. If it is gone permanently, remove it from the Swarm with "docker node rm".',
        ),
      }),
    );
    const knownMachineMatches = machinesOf(unresponsiveNodes).map((machine) => {
      const onMachine = unresponsiveNodes.filter(isOnMachine(machine));
      return machineMatch(machine, 'away', onMachine, {
        what: text(
          '{0} is not responding, and neither are its nodes: {1}',
          machine,
          joinFirstNames(onMachine),
        ),
        why: text('Until the machine responds again, these nodes are unavailable to the topology.'),
        remedy: text(
          'Start the machine or restore its network connection. Then start any stopped nodes on it.',
        ),
      });
    });
    return [...knownMachineMatches, ...unseenMachineMatches];
  },
});

/** A machine of a Swarm that was switched off is back, but containers do not start by themselves. */
export const machineStopped = defineRule({
  id: 'machine-stopped',
  needs: ['container'],
  summary: 'All nodes on a machine of a Swarm are stopped',
  severities: ['info'],
  repairs: ['startNodes'],
  afterMs: 5000,
  find: ({ nodes }) => {
    const isStopped = ({ container }: NodeSnapshot) =>
      container?.state === 'exited' && !container?.machineIsAway;
    // If nothing runs anywhere, that is deliberate.
    const machines = nodes.some(({ container }) => container?.state === 'running') ? machinesOf(nodes) : [];
    return machines.flatMap((machine) => {
      const onMachine = nodes.filter(isOnMachine(machine));
      if (!onMachine.every(isStopped)) return [];
      return machineMatch(machine, 'stopped', onMachine, {
        what: text('All nodes on {0} are stopped: {1}', machine, joinFirstNames(onMachine)),
        why: text(
          'Containers do not start by themselves after their machine was switched off. Masters that were replaced in a failover come back as replicas.',
        ),
        remedy: { kind: 'startNodes', nodes: idsOf(onMachine) },
      });
    });
  },
});

/** With fewer masters or sentinels, any failure stops failover, wherever they are. */
const MIN_VOTERS = 3;

export const singlePointOfFailure = defineRule({
  id: 'vital-machine',
  needs: ['container'],
  summary: 'If one machine of a Swarm fails, the others cannot take over',
  severities: ['warning'],
  repairs: ['spreadMasters'],
  afterMs: 10_000,
  find: (snapshot) => {
    const machines = machinesOf(snapshot.nodes);
    // While one machine does not respond, every other may be a single point of failure. That ends when the machine
    // returns.
    if (machines.length < 2 || snapshot.nodes.some(({ container }) => container?.machineIsAway)) return [];
    return [
      ...matchShardsOnOneMachine(machines, snapshot),
      ...matchMasterMajorityOnMachine(snapshot),
      ...matchSentinelMajorityOnMachine(snapshot),
    ];
  },
});

const isOnMachine =
  (machine: string) =>
  ({ container }: NodeSnapshot): boolean =>
    container?.machine === machine;

const machineMatch = (
  machine: string,
  keyPrefix: string,
  nodes: readonly NodeSnapshot[],
  description: Pick<MatchDraft, 'what' | 'why' | 'remedy'>,
): MatchDraft => ({
  about: `${keyPrefix}:${machine}`,
  nodes: idsOf(nodes),
  // The engines say where a node is. The nodes themselves do not know.
  evidence: [],
  ...description,
});

/** Shards with replicas, all of which are on the machine of their master. */
function matchShardsOnOneMachine(machines: readonly string[], snapshot: TopologySnapshot): MatchDraft[] {
  const shards = shardsIn(snapshot).flatMap(({ master, replicas, nodes }) =>
    master && replicas.length > 0 ? [{ master, nodes }] : [],
  );
  return machines.flatMap((machine) => {
    const onMachine = shards.filter(({ nodes }) => nodes.every(isOnMachine(machine)));
    if (onMachine.length === 0) return [];
    const slots = onMachine.reduce<SlotRange[]>(
      (all, { master }) => mergeSlotRanges(all, ownSlots(master)),
      [],
    );
    if (snapshot.shape === 'cluster' && slots.length === 0) return [];
    const nodes = onMachine.flatMap((shard) => shard.nodes);
    return machineMatch(machine, 'shards', nodes, {
      what:
        snapshot.shape === 'cluster'
          ? text('If {0} fails, slots {1} are not served', machine, formatSlots(slots))
          : text('If {0} fails, no replica can take over', machine),
      why: text('The master and all its replicas are on this machine.'),
      remedy: text('Use {0}. The new replica will be created on another machine.', userAction('addReplica')),
    });
  });
}

function matchMasterMajorityOnMachine(snapshot: TopologySnapshot): MatchDraft[] {
  const masters = votingMasters(snapshot);
  if (masters.length < MIN_VOTERS) return [];
  return vitalMachines(masters, majorityOf(masters.length)).map((machine) => {
    const onMachine = masters.filter(isOnMachine(machine));
    return machineMatch(machine, 'masters', onMachine, {
      what: text(
        'If {0} fails, the cluster stops: {1} of {2} masters are on it',
        machine,
        onMachine.length,
        masters.length,
      ),
      why: WHY_MAJORITY_MATTERS,
      remedy: { kind: 'spreadMasters' },
    });
  });
}

function matchSentinelMajorityOnMachine(snapshot: TopologySnapshot): MatchDraft[] {
  const { sentinels } = topologyStructure(snapshot);
  if (sentinels.length < MIN_VOTERS) return [];
  const quorum = Math.max(0, ...allSentinelViews(snapshot).map(({ view }) => view.quorum));
  return vitalMachines(sentinels, Math.max(majorityOf(sentinels.length), quorum)).map((machine) => {
    const onMachine = sentinels.filter(isOnMachine(machine));
    return machineMatch(machine, 'sentinels', onMachine, {
      what: text(
        'If {0} fails, the sentinels cannot fail over: {1} of {2} sentinels are on that machine',
        machine,
        onMachine.length,
        sentinels.length,
      ),
      why: text('A failover needs the quorum and a majority of all sentinels.'),
      remedy: text(
        'Use at least 3 machines. Each sentinel that you add is created on the machine with the fewest sentinels.',
      ),
    });
  });
}
