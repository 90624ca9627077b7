import type { StepId } from '../../../core/model/exercise-steps';
import { type Text, text } from '../../../core/model/text';

/** How a report shows that a step was done. */
interface StepCheck {
  /** Why the step is there. */
  readonly purpose: Text;
  /** Exactly what ticks the step. */
  readonly shows: Text;
  /** The commands that do it. */
  readonly commands: RegExp;
}

const LINKED = {
  shows: text('All replicas are connected to the same master.'),
  commands: /^(replica|slave)of /i,
} satisfies Partial<StepCheck>;

const COPIED = { shows: text('The master’s keys have reached both replicas.'), commands: /^set /i };

export const STEP_CHECKS: Readonly<Record<StepId, StepCheck>> = {
  firstReplica: {
    purpose: text('A replica copies its master’s data. What it has copied survives the loss of the master.'),
    shows: text('One replica is connected to its master.'),
    commands: /^(replica|slave)of /i,
  },
  secondReplica: {
    ...LINKED,
    purpose: text('A second replica holds one more copy of the data, and can share the read load.'),
  },
  write: {
    ...COPIED,
    purpose: text('Only the master takes writes, and it passes each one on to its replicas.'),
  },
  replicas: { ...LINKED, purpose: text('Sentinels can only promote a node that already has the data.') },
  monitor: {
    purpose: text(
      'Sentinels monitor the master. The master counts as down when enough sentinels (the quorum) agree that it is.',
    ),
    shows: text('Every sentinel monitors the master, knows all other nodes, and can reach its quorum.'),
    commands: /^sentinel +monitor /i,
  },
  timeouts: {
    purpose: text(
      'A shorter timeout than the default of 30 seconds shortens the outage when the master fails.',
    ),
    shows: text('No sentinel waits longer than 10 seconds before it considers the master down.'),
    commands: /^sentinel +set .*(down-after|failover-timeout|parallel-syncs)/i,
  },
  failover: {
    purpose: text('When the master fails, the sentinels elect a leader, which promotes a replica.'),
    shows: text('The sentinels have failed over, and agree on the new master.'),
    commands: /^(shutdown|docker (stop|kill|pause) )/i,
  },
  rejoin: {
    shows: text('The old master replicates the new one.'),
    commands: /^docker (start|unpause) /,
    purpose: text('When the old master returns, the sentinels make it a replica of the new one.'),
  },
  writeAgain: {
    ...COPIED,
    purpose: text('After a failover, writes go to the new master and reach the old one too.'),
  },
  meet: {
    purpose: text(
      'Each node starts as a cluster of its own. Once introduced, nodes learn about each other by gossip.',
    ),
    shows: text('Every node knows all others.'),
    commands: /^cluster +meet /i,
  },
  pair: {
    purpose: text('If a master fails, the remaining masters elect its replica to serve its slots.'),
    shows: text('Every master has a connected replica.'),
    commands: /^cluster +replicate /i,
  },
  slots: {
    purpose: text(
      'Every key belongs to one of 16384 slots. The cluster serves keys only when every slot has a master.',
    ),
    shows: text('Every node reports that all slots are assigned and the cluster is up.'),
    commands: /^cluster +addslots|--cluster +(fix|check)/i,
  },
  spread: {
    shows: text('Each master and its replicas have keys.'),
    commands: /^set /i,
    purpose: text('A key is stored on the master of its slot; any other node redirects the client there.'),
  },
};
