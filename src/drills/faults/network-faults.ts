// The faults that leave a server running, but out of reach.

import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { planPartition } from '../../topologies/partition/plan-partition';
import { type FaultKind, needsFixedAddress, neighborsOf, onBuiltInEngine } from './fault-kind';

/** The processes are suspended while their connections stay open. */
export const freeze: FaultKind = {
  words: {
    name: text('Freeze it'),
    like: text('Like a hung machine: connections stay open, but nothing responds.'),
    ask: (node, time) => text('Freeze {0} for about {1}?', node, time),
    begin: (node) => text('Freezing {0}', node),
    end: (node) => text('Unpausing {0}', node),
    done: (node) => text('{0} was frozen', node),
  },
  meaning: 'it hangs, with its connections open.',
  silences: true,
  isTakenForDown: true,
  begin: (victim) => victim.pause(),
  shows: (probe) => probe.isSilent(),
  end: (victim) => victim.unpause(),
};

/** The containers on a machine of a Swarm are paused instead of disconnected, because unpausing needs no manager. */
export const machine: FaultKind = {
  ...freeze,
  words: {
    name: text('Freeze all nodes on its machine'),
    like: text('Like a machine that loses its connection: all nodes on it stop responding at the same time.'),
    ask: (node, time) => text('Freeze {0} and the other nodes on its machine for about {1}?', node, time),
    begin: (node) => text('Freezing {0} and the other nodes on its machine', node),
    end: (node) => text('Unpausing {0} and the other nodes on its machine', node),
    done: (node) => text('{0} and the other nodes on its machine were frozen', node),
  },
  meaning: 'like freeze, for all nodes on the same machine of a Docker Swarm.',
  hitsMachine: true,
  whyNot: (node, { nodes }) =>
    neighborsOf(node, nodes).length > 0 ? undefined : text('no other node runs on its machine'),
};

export const cutOff: FaultKind = {
  words: {
    name: text('Disconnect it from the network'),
    like: text('Like a broken cable: the server keeps running, but nobody can reach it.'),
    ask: (node, time) => text('Disconnect {0} for about {1}?', node, time),
    begin: (node) => text('Disconnecting {0} from its network', node),
    end: (node) => text('Reconnecting {0} to its network', node),
    done: (node) => text('{0} was disconnected', node),
  },
  alias: 'disconnect',
  meaning: 'it is disconnected from the network; only for topologies that this extension created.',
  wordsIfPaused: freeze.words,
  disconnects: true,
  silences: true,
  isTakenForDown: true,
  whyNot: needsFixedAddress,
  begin: (victim) => victim.disconnect(),
  shows: (probe) => probe.isSilent(),
  end: (victim) => victim.reconnect(),
};

/** @param ms since the fault began */
const isAway = (ms: number): boolean => ms % 4000 < 1000;

export const flaky: FaultKind = {
  words: {
    name: text('Give it a bad connection'),
    like: text('Like a loose cable: nobody can reach the server for one second in every four.'),
    ask: (node, time) => text('Give {0} a bad connection for about {1}?', node, time),
    begin: (node) => text('Disconnecting {0} from its network again and again', node),
    end: (node) => text('Reconnecting {0} to its network', node),
    done: (node) => text('{0} had a bad connection', node),
  },
  meaning: 'it is disconnected for one second in every four; where disconnect is possible.',
  wordsIfPaused: {
    ...freeze.words,
    ask: (node, time) => text('Freeze {0} again and again for about {1}?', node, time),
    begin: (node) => text('Freezing {0} again and again', node),
    done: (node) => text('{0} was frozen again and again', node),
  },
  disconnects: true,
  endsByItself: 'repeatedly',
  // Long enough to be away three times.
  briefMs: 9000,
  whyNot: needsFixedAddress,
  recovery: (node) =>
    observedRole(node) === 'master'
      ? {
          kind: 'none',
          expect: text(
            'Writes should stall several times, for a second or more. That is too short to trigger a failover, unless the timeout for detecting a failure is almost as short.',
          ),
        }
      : undefined,
  begin: (victim) => victim.disconnect(),
  shows: (probe) => probe.isSilent(),
  async keepUp(victim, beforeMs, lastedMs) {
    if (isAway(lastedMs) && !isAway(beforeMs)) {
      await victim.proveLock();
      await victim.disconnect();
    } else if (isAway(beforeMs) && !isAway(lastedMs)) {
      await victim.reconnect();
    }
    await victim.wait();
  },
  end: (victim) => victim.reconnect(),
};

/** A replica reports to its master every second. s */
const SILENT_LAG = 2;

/** Unlike `disconnect`, which is stored as `cutOff`, it leaves the node to its clients. */
export const partition: FaultKind = {
  words: {
    name: text('Partition it from the other nodes'),
    like: text('Like a split network: clients still reach the server, but the other nodes do not.'),
    ask: (node, time) => text('Partition {0} from the other nodes for about {1}?', node, time),
    begin: (node) => text('Partitioning {0} from the other nodes', node),
    end: (node) => text('Healing the partition of {0}', node),
    done: (node) => text('{0} was partitioned from the other nodes', node),
  },
  meaning:
    'clients still reach it, but the other nodes do not; a master that is replaced then loses writes (split brain).',
  howToEnd: text('Use {0}.', userAction('heal')),
  keepsServing: true,
  whyNot(node, topology) {
    if (onBuiltInEngine(node)) return text('the built-in engine cannot partition nodes');
    try {
      planPartition(topology, [node.id]);
      return undefined;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return error.what;
    }
  },
  recovery: (node, usual) =>
    usual.kind === 'failover'
      ? {
          ...usual,
          expect: text(
            'A replica should take over while {0} still accepts writes. Those writes are lost, also the ones of your programs.',
            node.name,
          ),
        }
      : undefined,
  begin: (victim) => victim.partition(),
  async shows(probe) {
    const info = await probe.info('replication');
    if (info.get('master_link_status') === 'up') return 'it is still connected to its master';
    const lags = [...info.values()].flatMap((line) => /,lag=(\d+)/.exec(line)?.[1] ?? []);
    return lags.every((lag) => Number(lag) >= SILENT_LAG) || 'a replica still reaches it';
  },
  end: (victim) => victim.heal(),
};
