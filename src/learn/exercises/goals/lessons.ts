import type { StepId } from '../../../core/model/exercise-steps';
import type { Shape } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { userAction } from '../../../core/model/user-actions';

export const EXERCISES: Readonly<Record<Shape, { readonly title: Text; readonly summary: Text }>> = {
  replication: {
    title: text('Replication'),
    summary: text('Give a master two replicas, and see a write reach them.'),
  },
  sentinel: {
    title: text('Sentinel'),
    summary: text('Set up three sentinels, stop the master, and watch them replace it.'),
  },
  cluster: {
    title: text('Cluster'),
    summary: text('Join six nodes into a cluster, give each master a replica, and assign the 16384 slots.'),
  },
};

/** What the learner reads about a step. */
interface Lesson {
  readonly title: Text;
  /** What to achieve and why, without giving the command away. */
  readonly task: Text;
  readonly hint: Text;
  /** How to see the result in the console, shown once the step is done, and during the last step. */
  readonly verify: Text;
}

export const LESSONS: Readonly<Record<StepId, Lesson>> = {
  firstReplica: {
    title: text('Connect a replica'),
    task: text(
      'Every server starts as a master. Click a node, and in the console make it a replica of another, so that the data exists twice.',
    ),
    hint: text(
      'On the future replica, run REPLICAOF with the master’s address and port. Do not use 127.0.0.1: in a container, that is the container itself.',
    ),
    verify: text('Check it: INFO replication on the replica shows master_link_status:up.'),
  },
  secondReplica: {
    title: text('Connect a second replica'),
    task: text(
      'Make the remaining node a replica of the same master. Replicas can share the read load, and each holds one more copy of the data.',
    ),
    hint: text(
      'Run the command from the first step on the other node. A new replica discards its own keys and copies the master’s.',
    ),
    verify: text(
      'Check it: INFO replication on the master lists both. A replica keeps its role after a restart only if you run CONFIG REWRITE on it.',
    ),
  },
  write: {
    title: text('Write a key on the master'),
    task: text(
      'Write any key on the master. The master sends every write to its replicas, without waiting for them to confirm it.',
    ),
    hint: text('Use SET with a key and a value. If the reply is READONLY, you are on a replica.'),
    verify: text('Check it: GET on a replica returns your value, and SET there is refused.'),
  },
  replicas: {
    title: text('Connect two replicas'),
    task: text(
      'Sentinels can only promote a node that already has the data. In the console, make two data nodes replicas of the third.',
    ),
    hint: text(
      'On the future replica, run REPLICAOF with the master’s address and port. Do not use 127.0.0.1: in a container, that is the container itself.',
    ),
    verify: text('Check it: INFO replication on the master shows connected_slaves:2.'),
  },
  monitor: {
    title: text('Monitor the master'),
    task: text(
      'Tell each sentinel to monitor the master under the name mymaster, with a quorum of 2: two sentinels must agree that the master is down. The sentinels find the replicas and each other through the master.',
    ),
    hint: text(
      'SENTINEL MONITOR takes the name, the master’s address, its port and the quorum. SENTINEL REMOVE with the name undoes it.',
    ),
    verify: text('Check it: SENTINEL CKQUORUM mymaster on a sentinel counts 3 usable sentinels.'),
  },
  timeouts: {
    title: text('Detect failures sooner'),
    task: text(
      'By default, a master counts as down after it has not responded for 30 seconds. Set down-after-milliseconds to 5000, or at most 10000, on each sentinel. If you also set failover-timeout to 10000, a tied vote is repeated sooner.',
    ),
    hint: text(
      'SENTINEL SET takes the master’s name, then options and values. “No such master with that name” means that you typed a name other than the monitored one, mymaster.',
    ),
    verify: text('Check it: SENTINEL MASTER mymaster shows the settings of that sentinel.'),
  },
  failover: {
    title: text('Cause a failover'),
    task: text(
      'Stop the master and watch the diagram. Writes fail until the sentinels have elected a leader, which promotes a replica.',
    ),
    hint: text('Run SHUTDOWN on the master, or stop it from its menu. Then wait about ten seconds.'),
    verify: text(
      'Check it: SENTINEL GET-MASTER-ADDR-BY-NAME mymaster returns the new address. This is how clients find the master.',
    ),
  },
  rejoin: {
    title: text('Bring the old master back'),
    task: text(
      'Start the stopped node. It does not get its role back: it becomes a replica of the new master.',
    ),
    hint: text(
      'A stopped server takes no commands, so use {0} on its card. The sentinels need about ten seconds to reconfigure it.',
      userAction('startNode'),
    ),
    verify: text('Check it: INFO replication on the old master shows role:slave.'),
  },
  writeAgain: {
    title: text('Verify the new master'),
    task: text('Write a new key on the new master. It must reach both replicas, the old master included.'),
    hint: text('Use SET with a key and a value. If the reply is READONLY, you are on a replica.'),
    verify: text('Check it: GET on the old master returns your value.'),
  },
  meet: {
    title: text('Introduce the nodes'),
    task: text(
      'Each node starts as a cluster of its own. In the console, introduce one node to the other five. They learn about each other by gossip.',
    ),
    hint: text(
      'CLUSTER MEET takes another node’s address and port. It replies OK even if nothing is there, so check with CLUSTER NODES.',
    ),
    verify: text('Check it: CLUSTER NODES on any node lists all six, each with its id.'),
  },
  pair: {
    title: text('Give each master a replica'),
    task: text(
      'Make three nodes replicas, one for each of the other three. If a master fails, the remaining masters elect its replica.',
    ),
    hint: text(
      'On the future replica, run CLUSTER REPLICATE with the master’s id, not its address. CLUSTER MYID on the master shows the id.',
    ),
    verify: text('Check it: CLUSTER NODES shows each replica with the id of its master.'),
  },
  slots: {
    title: text('Assign all slots'),
    task: text(
      'Every key belongs to one of the slots 0 to 16383. Give each master about a third of the slots. As long as even one slot has no owner, the cluster refuses all reads and writes.',
    ),
    hint: text(
      'On each master, run CLUSTER ADDSLOTSRANGE with its first and last slot; both are included. Braces, as in ADDSLOTS {0..5460}, work only in a shell.',
    ),
    verify: text(
      'Check it: CLUSTER INFO shows cluster_state:ok, and CLUSTER SLOTS shows which master owns which slots.',
    ),
  },
  spread: {
    title: text('Verify that keys are spread'),
    task: text(
      'Write keys until every master has at least one. You can write on any node: it redirects you to the master that owns the key’s slot.',
    ),
    hint: text(
      'Use SET to write keys with different names. CLUSTER KEYSLOT followed by a key’s name shows the slot of that key.',
    ),
    verify: text('Check it: DBSIZE counts only a node’s own keys, but GET finds each key from any node.'),
  },
};
