// The faults that leave a server running, but out of reach.

import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { planPartition } from '../../topologies/partition/plan-partition';
import type { FaultKind } from './fault-kind';
import { checkHasFixedAddress, isOnBuiltInEngine, runningNodesOnSameMachine } from './requirements';

/** The processes are suspended while their connections stay open. */
export const freezeFault: FaultKind = {
  words: {
    name: text('Freeze it'),
    analogy: text('Like a hung machine: connections stay open, but nothing responds.'),
    question: (node, time) => text('Freeze {0} for about {1}?', node, time),
    begin: (node) => text('Freezing {0}', node),
    end: (node) => text('Unpausing {0}', node),
    done: (node) => text('{0} was frozen', node),
  },
  description: 'it hangs, with its connections open.',
  silences: true,
  triggersSentinelFailover: true,
  begin: (victim) => victim.pause(),
  checkEffect: (probe) => probe.checkSilent(),
  end: (victim) => victim.unpause(),
};

/** The containers on a machine of a Swarm are paused instead of disconnected, because unpausing needs no manager. */
export const machineFault: FaultKind = {
  ...freezeFault,
  words: {
    name: text('Freeze all nodes on its machine'),
    analogy: text(
      'Like a machine that loses its connection: all nodes on it stop responding at the same time.',
    ),
    question: (node, time) =>
      text('Freeze {0} and the other nodes on its machine for about {1}?', node, time),
    begin: (node) => text('Freezing {0} and the other nodes on its machine', node),
    end: (node) => text('Unpausing {0} and the other nodes on its machine', node),
    done: (node) => text('{0} and the other nodes on its machine were frozen', node),
  },
  description: 'like freeze, for all nodes on the same machine of a Docker Swarm.',
  hitsMachine: true,
  whyImpossible: (node, { nodes }) =>
    runningNodesOnSameMachine(node, nodes).length > 0 ? undefined : text('no other node runs on its machine'),
};

export const cutOffFault: FaultKind = {
  words: {
    name: text('Disconnect it from the network'),
    analogy: text('Like a broken cable: the server keeps running, but nobody can reach it.'),
    question: (node, time) => text('Disconnect {0} for about {1}?', node, time),
    begin: (node) => text('Disconnecting {0} from its network', node),
    end: (node) => text('Reconnecting {0} to its network', node),
    done: (node) => text('{0} was disconnected', node),
  },
  alias: 'disconnect',
  description: 'it is disconnected from the network; only for topologies that this extension created.',
  textsIfPaused: freezeFault.words,
  disconnects: true,
  silences: true,
  triggersSentinelFailover: true,
  whyImpossible: checkHasFixedAddress,
  begin: (victim) => victim.disconnect(),
  checkEffect: (probe) => probe.checkSilent(),
  end: (victim) => victim.reconnect(),
};

/** @param elapsedMs the time since the fault began */
const isDisconnectedAt = (elapsedMs: number): boolean => elapsedMs % 4000 < 1000;

export const flakyFault: FaultKind = {
  words: {
    name: text('Give it a bad connection'),
    analogy: text('Like a loose cable: nobody can reach the server for one second in every four.'),
    question: (node, time) => text('Give {0} a bad connection for about {1}?', node, time),
    begin: (node) => text('Disconnecting {0} from its network again and again', node),
    end: (node) => text('Reconnecting {0} to its network', node),
    done: (node) => text('{0} had a bad connection', node),
  },
  description: 'it is disconnected for one second in every four; where disconnect is possible.',
  textsIfPaused: {
    ...freezeFault.words,
    question: (node, time) => text('Freeze {0} again and again for about {1}?', node, time),
    begin: (node) => text('Freezing {0} again and again', node),
    done: (node) => text('{0} was frozen again and again', node),
  },
  disconnects: true,
  endsByItself: 'repeatedly',
  // This is long enough for three disconnections.
  durationMs: 9000,
  whyImpossible: checkHasFixedAddress,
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
  checkEffect: (probe) => probe.checkSilent(),
  async sustain(victim, beforeMs, lastedMs) {
    if (isDisconnectedAt(lastedMs) && !isDisconnectedAt(beforeMs)) {
      await victim.assertLockHeld();
      await victim.disconnect();
    } else if (isDisconnectedAt(beforeMs) && !isDisconnectedAt(lastedMs)) {
      await victim.reconnect();
    }
    await victim.wait();
  },
  end: (victim) => victim.reconnect(),
};

/** A replica reports to its master every second. */
const SILENT_LAG_SECONDS = 2;

/** Unlike `disconnect`, which is stored as `cutOff`, this fault leaves the node reachable for its clients. */
export const partitionFault: FaultKind = {
  words: {
    name: text('Partition it from the other nodes'),
    analogy: text('Like a split network: clients still reach the server, but the other nodes do not.'),
    question: (node, time) => text('Partition {0} from the other nodes for about {1}?', node, time),
    begin: (node) => text('Partitioning {0} from the other nodes', node),
    end: (node) => text('Healing the partition of {0}', node),
    done: (node) => text('{0} was partitioned from the other nodes', node),
  },
  description:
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
    return lags.every((lag) => Number(lag) >= SILENT_LAG_SECONDS) || 'a replica still reaches it';
  },
  end: (victim) => victim.heal(),
};
