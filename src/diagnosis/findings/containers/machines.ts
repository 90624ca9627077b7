import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { allSentinelViews } from '../../../core/model/health/node-health';
import { swarmMachinesOf } from '../../../core/model/machines';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { nodeIdsOf } from '../../../core/model/rules/rule';
import { majorityOf } from '../../../core/model/sizes';
import { formatSlots, mergeSlotRanges, type SlotRange } from '../../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { slotOwningMasters, topologyStructure } from '../../../core/model/topology';
import { userActionTitle } from '../../../core/model/user-actions';
import { singlePointOfFailureMachines } from '../../../topologies/create/placement';
import { unlistedMachinesWithNodes } from '../../../topologies/create/unlisted-machines';
import { shardsIn } from '../../roles';
import { MASTER_MAJORITY_EXPLANATION } from '../cluster/cluster-membership';
import { defineRule, type RuleMatchDraft } from '../define-rule';

export const machineUnresponsiveRule = defineRule({
  id: 'machine-away',
  requiredInputs: ['container'],
  summary: 'A machine of a Swarm is not responding',
  severities: ['warning'],
  find: (snapshot) => {
    const unresponsiveNodes = snapshot.nodes.filter(({ container }) => container?.isMachineUnreachable);
    const unlistedMachineMatches = unlistedMachinesWithNodes(snapshot).map((machine) =>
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
    const listedMachineMatches = swarmMachinesOf(unresponsiveNodes).map((machine) => {
      const nodesOnMachine = unresponsiveNodes.filter(isOnMachine(machine));
      return machineMatch(machine, 'away', nodesOnMachine, {
        what: text(
          '{0} is not responding, and neither are its nodes: {1}',
          machine,
          joinFirstThreeNames(nodesOnMachine),
        ),
        why: text('Until the machine responds again, these nodes are unavailable to the topology.'),
        remedy: text(
          'Start the machine or restore its network connection. Then start any stopped nodes on it.',
        ),
      });
    });
    return [...listedMachineMatches, ...unlistedMachineMatches];
  },
});

/** A machine of a Swarm that was switched off is back, but containers do not start by themselves. */
export const machineStoppedRule = defineRule({
  id: 'machine-stopped',
  requiredInputs: ['container'],
  summary: 'All nodes on a machine of a Swarm are stopped',
  severities: ['info'],
  repairKinds: ['startNodes'],
  reportAfterMs: 5000,
  find: ({ nodes }) => {
    const isStopped = ({ container }: NodeSnapshot) =>
      container?.state === 'exited' && !container?.isMachineUnreachable;
    // If nothing runs anywhere, that is deliberate.
    const machines = nodes.some(({ container }) => container?.state === 'running')
      ? swarmMachinesOf(nodes)
      : [];
    return machines.flatMap((machine) => {
      const nodesOnMachine = nodes.filter(isOnMachine(machine));
      if (!nodesOnMachine.every(isStopped)) return [];
      return machineMatch(machine, 'stopped', nodesOnMachine, {
        what: text('All nodes on {0} are stopped: {1}', machine, joinFirstThreeNames(nodesOnMachine)),
        why: text(
          'Containers do not start by themselves after their machine was switched off. Masters that were replaced in a failover come back as replicas.',
        ),
        remedy: { kind: 'startNodes', nodes: nodeIdsOf(nodesOnMachine) },
      });
    });
  },
});

/** With fewer masters or sentinels, any failure stops failover, wherever they are. */
const MIN_VOTERS = 3;

export const singlePointOfFailureRule = defineRule({
  id: 'vital-machine',
  requiredInputs: ['container'],
  summary: 'If one machine of a Swarm fails, the others cannot take over',
  severities: ['warning'],
  repairKinds: ['spreadMasters'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const machines = swarmMachinesOf(snapshot.nodes);
    // While one machine does not respond, every other may be a single point of failure. That ends when the machine
    // returns.
    if (machines.length < 2 || snapshot.nodes.some(({ container }) => container?.isMachineUnreachable))
      return [];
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
  description: Pick<RuleMatchDraft, 'what' | 'why' | 'remedy'>,
): RuleMatchDraft => ({
  subjectKey: `${keyPrefix}:${machine}`,
  nodes: nodeIdsOf(nodes),
  // The engines say where a node is. The nodes themselves do not know.
  evidence: [],
  ...description,
});

/** Shards with replicas, all of which are on the machine of their master. */
function matchShardsOnOneMachine(machines: readonly string[], snapshot: TopologySnapshot): RuleMatchDraft[] {
  const shards = shardsIn(snapshot).flatMap(({ master, replicas, nodes }) =>
    master && replicas.length > 0 ? [{ master, nodes }] : [],
  );
  return machines.flatMap((machine) => {
    const shardsOnMachine = shards.filter(({ nodes }) => nodes.every(isOnMachine(machine)));
    if (shardsOnMachine.length === 0) return [];
    const slots = shardsOnMachine.reduce<SlotRange[]>(
      (all, { master }) => mergeSlotRanges(all, claimedSlotsOf(master)),
      [],
    );
    if (snapshot.shape === 'cluster' && slots.length === 0) return [];
    const nodes = shardsOnMachine.flatMap((shard) => shard.nodes);
    return machineMatch(machine, 'shards', nodes, {
      what:
        snapshot.shape === 'cluster'
          ? text('If {0} fails, slots {1} are not served', machine, formatSlots(slots))
          : text('If {0} fails, no replica can take over', machine),
      why: text('The master and all its replicas are on this machine.'),
      remedy: text(
        'Use {0}. The new replica will be created on another machine.',
        userActionTitle('addReplica'),
      ),
    });
  });
}

function matchMasterMajorityOnMachine(snapshot: TopologySnapshot): RuleMatchDraft[] {
  const masters = slotOwningMasters(snapshot);
  if (masters.length < MIN_VOTERS) return [];
  return singlePointOfFailureMachines(masters, majorityOf(masters.length)).map((machine) => {
    const mastersOnMachine = masters.filter(isOnMachine(machine));
    return machineMatch(machine, 'masters', mastersOnMachine, {
      what: text(
        'If {0} fails, the cluster stops: {1} of {2} masters are on it',
        machine,
        mastersOnMachine.length,
        masters.length,
      ),
      why: MASTER_MAJORITY_EXPLANATION,
      remedy: { kind: 'spreadMasters' },
    });
  });
}

function matchSentinelMajorityOnMachine(snapshot: TopologySnapshot): RuleMatchDraft[] {
  const { sentinels } = topologyStructure(snapshot);
  if (sentinels.length < MIN_VOTERS) return [];
  const quorum = Math.max(0, ...allSentinelViews(snapshot).map(({ view }) => view.quorum));
  return singlePointOfFailureMachines(sentinels, Math.max(majorityOf(sentinels.length), quorum)).map(
    (machine) => {
      const sentinelsOnMachine = sentinels.filter(isOnMachine(machine));
      return machineMatch(machine, 'sentinels', sentinelsOnMachine, {
        what: text(
          'If {0} fails, the sentinels cannot fail over: {1} of {2} sentinels are on that machine',
          machine,
          sentinelsOnMachine.length,
          sentinels.length,
        ),
        why: text('A failover needs the quorum and a majority of all sentinels.'),
        remedy: text(
          'Use at least 3 machines. Each sentinel that you add is created on the machine with the fewest sentinels.',
        ),
      });
    },
  );
}
