// The faults that leave a server running, but out of reach.

import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { planPartition } from '../../topologies/partition/plan-partition';
import type { FaultDefinition } from './fault-kind';
import { checkHasStaticAddress, isOnBuiltInEngine, runningNodesOnSameMachine } from './requirements';

/** The processes are suspended while their connections stay open. */
export const freezeFault: FaultDefinition = {
  texts: {
    name: text('Freeze it'),
    analogy: text('Like a hung machine: connections stay open, but nothing responds.'),
    confirmationQuestion: (node, time) => text('Freeze {0} for about {1}?', node, time),
    describeBeginStep: (node) => text('Freezing {0}', node),
    describeEndStep: (node) => text('Unpausing {0}', node),
    describeInPastTense: (node) => text('{0} was frozen', node),
  },
  assistantDescription: 'it hangs, with its connections open.',
  silences: true,
  triggersSentinelFailover: true,
  begin: (victim) => victim.pause(),
  checkEffect: (probe) => probe.checkUnresponsive(),
  end: (victim) => victim.unpause(),
};

/** The containers on a machine of a Swarm are paused instead of disconnected, because unpausing needs no manager. */
export const freezeMachineFault: FaultDefinition = {
  ...freezeFault,
  texts: {
    name: text('Freeze all nodes on its machine'),
    analogy: text(
      'Like a machine that loses its connection: all nodes on it stop responding at the same time.',
    ),
    confirmationQuestion: (node, time) =>
      text('Freeze {0} and the other nodes on its machine for about {1}?', node, time),
    describeBeginStep: (node) => text('Freezing {0} and the other nodes on its machine', node),
    describeEndStep: (node) => text('Unpausing {0} and the other nodes on its machine', node),
    describeInPastTense: (node) => text('{0} and the other nodes on its machine were frozen', node),
  },
  assistantDescription: 'like freeze, for all nodes on the same machine of a Docker Swarm.',
  affectsWholeMachine: true,
  whyImpossible: (node, { nodes }) =>
    runningNodesOnSameMachine(node, nodes).length > 0 ? undefined : text('no other node runs on its machine'),
};

export const cutOffFault: FaultDefinition = {
  texts: {
    name: text('Disconnect it from the network'),
    analogy: text('Like a broken cable: the server keeps running, but nobody can reach it.'),
    confirmationQuestion: (node, time) => text('Disconnect {0} for about {1}?', node, time),
    describeBeginStep: (node) => text('Disconnecting {0} from its network', node),
    describeEndStep: (node) => text('Reconnecting {0} to its network', node),
    describeInPastTense: (node) => text('{0} was disconnected', node),
  },
  alias: 'disconnect',
  assistantDescription:
    'it is disconnected from the network; only for topologies that this extension created.',
  textsIfPaused: freezeFault.texts,
  disconnectsNode: true,
  silences: true,
  triggersSentinelFailover: true,
  whyImpossible: checkHasStaticAddress,
  begin: (victim) => victim.disconnect(),
  checkEffect: (probe) => probe.checkUnresponsive(),
  end: (victim) => victim.reconnect(),
};

/** @param elapsedMs the time since the fault began */
const isDisconnectedAt = (elapsedMs: number): boolean => elapsedMs % 4000 < 1000;

export const flakyFault: FaultDefinition = {
  texts: {
    name: text('Give it a bad connection'),
    analogy: text('Like a loose cable: nobody can reach the server for one second in every four.'),
    confirmationQuestion: (node, time) => text('Give {0} a bad connection for about {1}?', node, time),
    describeBeginStep: (node) => text('Disconnecting {0} from its network again and again', node),
    describeEndStep: (node) => text('Reconnecting {0} to its network', node),
    describeInPastTense: (node) => text('{0} had a bad connection', node),
  },
  assistantDescription: 'it is disconnected for one second in every four; where disconnect is possible.',
  textsIfPaused: {
    ...freezeFault.texts,
    confirmationQuestion: (node, time) => text('Freeze {0} again and again for about {1}?', node, time),
    describeBeginStep: (node) => text('Freezing {0} again and again', node),
    describeInPastTense: (node) => text('{0} was frozen again and again', node),
  },
  disconnectsNode: true,
  endsByItself: 'repeatedly',
  // This is long enough for three disconnections.
  durationMs: 9000,
  whyImpossible: checkHasStaticAddress,
  expectedRecovery: (node) =>
    observedRole(node) === 'master'
      ? {
          kind: 'none',
          expect: text(
            'Writes should stall several times, for a second or more. That is too short to trigger a failover, unless the timeout for detecting a failure is almost as short.',
          ),
        }
      : undefined,
  begin: (victim) => victim.disconnect(),
  checkEffect: (probe) => probe.checkUnresponsive(),
  async sustain(victim, beforeMs, lastedMs) {
    if (isDisconnectedAt(lastedMs) && !isDisconnectedAt(beforeMs)) {
      await victim.assertLockHeld();
      await victim.disconnect();
    } else if (isDisconnectedAt(beforeMs) && !isDisconnectedAt(lastedMs)) {
      await victim.reconnect();
    }
    await victim.waitBriefly();
  },
  end: (victim) => victim.reconnect(),
};

/** A replica reports to its master every second. */
const UNRESPONSIVE_LAG_SECONDS = 2;

/** Unlike `disconnect`, which is stored as `cutOff`, this fault leaves the node reachable for its clients. */
export const partitionFault: FaultDefinition = {
  texts: {
    name: text('Partition it from the other nodes'),
    analogy: text('Like a split network: clients still reach the server, but the other nodes do not.'),
    confirmationQuestion: (node, time) =>
      text('Partition {0} from the other nodes for about {1}?', node, time),
    describeBeginStep: (node) => text('Partitioning {0} from the other nodes', node),
    describeEndStep: (node) => text('Healing the partition of {0}', node),
    describeInPastTense: (node) => text('{0} was partitioned from the other nodes', node),
  },
  assistantDescription:
    'clients still reach it, but the other nodes do not; a master that is replaced then loses writes (split brain).',
  manualEndAdvice: text('Use {0}.', userActionTitle('heal')),
  keepsServing: true,
  whyImpossible(node, topology) {
    if (isOnBuiltInEngine(node)) return text('the built-in engine cannot partition nodes');
    try {
      planPartition(topology, [node.id]);
      return undefined;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return error.what;
    }
  },
  expectedRecovery: (node, defaultRecovery) =>
    defaultRecovery.kind === 'failover'
      ? {
          ...defaultRecovery,
          expect: text(
            'A replica should take over while {0} still accepts writes. Those writes are lost, also the ones of your programs.',
            node.name,
          ),
        }
      : undefined,
  begin: (victim) => victim.partition(),
  async checkEffect(probe) {
    const info = await probe.info('replication');
    if (info.get('master_link_status') === 'up') return 'it is still connected to its master';
    const lags = [...info.values()].flatMap((line) => /,lag=(\d+)/.exec(line)?.[1] ?? []);
    return lags.every((lag) => Number(lag) >= UNRESPONSIVE_LAG_SECONDS) || 'a replica still reaches it';
  },
  end: (victim) => victim.healPartition(),
};
