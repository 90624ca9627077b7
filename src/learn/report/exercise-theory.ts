import type { TopologyShape } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';

interface ShapeTheory {
  readonly aim: Text;
  readonly benefits: readonly Text[];
  readonly mechanism: readonly Text[];
  readonly limits: Text;
  /** The result that holds once the nodes are set up. */
  readonly outcome: Text;
  /** For the learner's conclusions. */
  readonly question: Text;
}

export const THEORY_BY_SHAPE: Readonly<Record<TopologyShape, ShapeTheory>> = {
  replication: {
    aim: text(
      'Set up one master with two replicas, and verify that writes are copied and that replicas are read-only.',
    ),
    benefits: [
      text('Redundancy: each replica is a live copy of the data, in addition to persistence.'),
      text('Recovery: if the master fails, a replica can be promoted to serve in its place.'),
      text(
        'Read scaling: the master takes the writes and replicas share the reads, which suits data that is mostly read.',
      ),
      text('High availability: both Sentinel and Cluster build on replication.'),
    ],
    mechanism: [
      text(
        'Connecting: after REPLICAOF (formerly SLAVEOF), the replica saves the master’s address, connects, sends PING, and logs in if it has to.',
      ),
      text(
        'Synchronizing: the replica sends PSYNC. The first time, it gets a full RDB snapshot. After a short break, it gets only what it has missed, from the master’s backlog.',
      ),
      text(
        'Propagating: the master passes on every write, and the replica reports its offset once a second.',
      ),
    ],
    limits: text(
      'Limits: replication is asynchronous, so a replica may return old data, and nothing replaces a failed master automatically.',
    ),
    outcome: text('Both replicas connected to the master, and received the keys that were written there.'),
    question: text('To consider: what happens to reads and to writes if the master stops now?'),
  },
  sentinel: {
    aim: text(
      'Have three sentinels monitor a master with two replicas. Stop the master, and verify that it is replaced and returns as a replica.',
    ),
    benefits: [
      text(
        'Automatic failover: with replication alone, somebody has to notice a failure and promote a replica.',
      ),
      text('Discovery: clients ask a sentinel for the current master, so they need no fixed address.'),
    ],
    mechanism: [
      text(
        'Monitoring: each sentinel sends PING once a second. It finds replicas through INFO, and other sentinels through Pub/Sub.',
      ),
      text(
        'Detecting: a master that is silent for down-after-milliseconds is subjectively down (sdown). Once a quorum of sentinels agrees, it is objectively down (odown).',
      ),
      text(
        'Electing: a majority of the sentinels elects a leader, which chooses a replica by priority, offset and run id.',
      ),
      text(
        'Switching: the leader promotes that replica and points the others to it. The old master becomes a replica when it returns.',
      ),
    ],
    limits: text(
      'Limits: writes fail during a failover, those not yet copied may be lost, and one master still holds all data.',
    ),
    outcome: text(
      'The sentinels replaced the failed master. It returned as a replica, and received what was written on the new master.',
    ),
    question: text(
      'To consider: why three sentinels, and what is the risk of a very short down-after-milliseconds?',
    ),
  },
  cluster: {
    aim: text(
      'Build a cluster of three masters and three replicas, assign all 16384 slots, and verify its state and its redirections.',
    ),
    benefits: [
      text('Capacity: data that exceeds one machine’s memory is split among several masters.'),
      text(
        'Throughput: all masters take writes, so one machine’s processor and network are no longer the limit.',
      ),
      text('Availability: a cluster fails over by itself, without sentinels.'),
    ],
    mechanism: [
      text(
        'Meeting: after CLUSTER MEET, nodes gossip over the cluster bus, by default on their port plus 10000.',
      ),
      text('Sharding: a key’s slot is CRC16(key) mod 16384, and each slot belongs to one master.'),
      text('Redirecting: a node that does not own the slot replies MOVED, with the owner’s address.'),
      text(
        'Failing over: once most masters consider a master down, they elect one of its replicas to take its slots.',
      ),
    ],
    limits: text(
      'Limits: all keys of a command must be in one slot, and by default the cluster stops serving if any slot has no master.',
    ),
    outcome: text(
      'Six nodes formed a cluster of three masters with a replica each. All 16384 slots were assigned, and every node reported the state ok.',
    ),
    question: text(
      'To consider: when would you choose Cluster over Sentinel, and what happens if a master and its replica both fail?',
    ),
  },
};
