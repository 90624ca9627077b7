import { SLOT_COUNT } from '../slots/slot-ranges';
import type { ExerciseProgress, NodeSnapshot, SentinelView, TopologySnapshot } from '../snapshot';
import type { Shape } from '../spec';
import { type Text, text } from '../text';
import {
  dataNodes,
  isAt,
  keysOf,
  masterOf,
  observedRole,
  ownSlots,
  rightfulMaster,
  selfPeer,
} from '../topology';

/** The name under which the learner's sentinels monitor the master. */
export const MASTER_NAME = 'mymaster';

/** The longest down-after-milliseconds that counts as shortened. The default is 30,000. */
export const SHORT_DOWN_AFTER_MS = 10_000;

/** The nodes that are not yet in the state which a step asks for. */
type Goal = (snapshot: TopologySnapshot) => readonly NodeSnapshot[];

export const sentinelNodes = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intended }) => intended === 'sentinel');

export const viewsOf = ({ answer }: NodeSnapshot): readonly SentinelView[] =>
  answer.kind === 'sentinel' ? answer.views : [];

/** The master to which a replica is connected. */
export function linkedMaster(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const facts = node.answer.kind === 'data' ? node.answer.replication : undefined;
  const master = facts?.role === 'replica' && facts.link === 'up' ? masterOf(node, snapshot) : undefined;
  return master && observedRole(master) === 'master' ? master : undefined;
}

const notFollowing: Goal = (snapshot) => {
  const master = rightfulMaster(snapshot);
  return dataNodes(snapshot).filter(
    (node) => !master || (node !== master && linkedMaster(node, snapshot) !== master),
  );
};

const withoutKeys: Goal = (snapshot) =>
  dataNodes(snapshot).filter((node) => {
    const master = linkedMaster(node, snapshot) ?? node;
    if (snapshot.shape !== 'cluster' && master !== rightfulMaster(snapshot)) return true;
    if (snapshot.shape === 'cluster' && observedRole(master) === 'master' && ownSlots(master).length === 0)
      return false;
    return observedRole(master) !== 'master' || keysOf(node) === 0;
  });

/** The sentinels, except those that monitor only the master, under the right name, and pass the test. */
function sentinelsExcept(
  snapshot: TopologySnapshot,
  passes: (view: SentinelView) => boolean,
): NodeSnapshot[] {
  const master = rightfulMaster(snapshot);
  return sentinelNodes(snapshot).filter((node) => {
    const [view, ...more] = viewsOf(node);
    if (!master || view?.masterName !== MASTER_NAME || more.length > 0) return true;
    return !isAt(master, view.masterIp, view.masterPort) || !passes(view);
  });
}

/** Whether a cluster node has completed its handshake with another. */
export const knows = ({ answer }: NodeSnapshot, other: NodeSnapshot): boolean =>
  answer.kind === 'data' && (answer.cluster?.peers.some(({ id }) => id === selfPeer(other)?.id) ?? false);

const GOALS = {
  firstReplica: (snapshot) =>
    snapshot.nodes.some((node) => linkedMaster(node, snapshot)) ? [] : snapshot.nodes,
  secondReplica: notFollowing,
  write: withoutKeys,
  replicas: notFollowing,
  monitor: (snapshot) =>
    sentinelsExcept(
      snapshot,
      ({ otherSentinels, replicas, quorumVerdict }) =>
        quorumVerdict.startsWith('OK') &&
        otherSentinels.length >= sentinelNodes(snapshot).length - 1 &&
        replicas.length >= dataNodes(snapshot).length - 1,
    ),
  // A setting stays right while the master is down.
  timeouts: (snapshot) =>
    sentinelNodes(snapshot).filter(
      (node) =>
        !viewsOf(node).some(
          (view) => view.masterName === MASTER_NAME && view.downAfterMs <= SHORT_DOWN_AFTER_MS,
        ),
    ),
  // Only a failover raises the epoch, so one that happened while no window was open counts too.
  failover: (snapshot) => sentinelsExcept(snapshot, ({ configEpoch }) => configEpoch > 0),
  rejoin: notFollowing,
  writeAgain: withoutKeys,
  meet: ({ nodes }) => nodes.filter((node) => !nodes.every((other) => knows(node, other))),
  pair: (snapshot) => {
    const followed = snapshot.nodes.map((node) => linkedMaster(node, snapshot));
    return snapshot.nodes.filter((node, i) => !followed[i] && !followed.includes(node));
  },
  slots: ({ nodes }) =>
    nodes.filter(
      ({ answer }) =>
        answer.kind !== 'data' || answer.cluster?.state !== 'ok' || answer.cluster.slotsAssigned < SLOT_COUNT,
    ),
  spread: withoutKeys,
} satisfies Record<string, Goal>;

export type StepId = keyof typeof GOALS;

/** The steps of each exercise. Progress is stored as a count, so steps can only be added at the end. */
export const STEPS: Readonly<Record<Shape, readonly StepId[]>> = {
  replication: ['firstReplica', 'secondReplica', 'write'],
  sentinel: ['replicas', 'monitor', 'timeouts', 'failover', 'rejoin', 'writeAgain'],
  cluster: ['meet', 'pair', 'slots', 'spread'],
};

/** Each exercise builds on the one before. */
export const EXERCISE_ORDER: readonly Shape[] = ['replication', 'sentinel', 'cluster'];

export const nextExercise = (shape: Shape): Shape | undefined =>
  EXERCISE_ORDER[EXERCISE_ORDER.indexOf(shape) + 1];

/** Until these steps are done, the nodes cannot work as a topology. */
const WIRING: readonly StepId[] = [
  'firstReplica',
  'secondReplica',
  'replicas',
  'monitor',
  'meet',
  'pair',
  'slots',
];

/** The nodes that keep a step from being done. */
export const awaitedNodes = (step: StepId, snapshot: TopologySnapshot): readonly NodeSnapshot[] =>
  GOALS[step](snapshot);

/** Of these, the nodes on which the learner has something to do; others only wait for them. */
export function nodesToChange(step: StepId, snapshot: TopologySnapshot): readonly NodeSnapshot[] {
  if (step === 'failover') return [];
  if (step !== 'monitor') return awaitedNodes(step, snapshot);
  const silent = snapshot.nodes.filter((node) => !observedRole(node));
  const wrong = sentinelsExcept(snapshot, ({ quorum }) => quorum <= sentinelNodes(snapshot).length);
  return [silent, notFollowing(snapshot)].find((nodes) => nodes.length > 0) ?? wrong;
}

/** The step that the learner is at; undefined if there is no exercise, or all its steps are done. */
export const currentStep = ({ exercise, state }: TopologySnapshot): StepId | undefined =>
  exercise && state === 'complete' ? STEPS[exercise.shape][exercise.done] : undefined;

/** Whether a learner has yet to connect the nodes. */
export const isBeingWired = (snapshot: TopologySnapshot): boolean =>
  WIRING.some((step) => step === currentStep(snapshot));

/** Ticks the next steps as far as the servers are in their state. A step stays ticked: later ones undo earlier ones. */
export function advance(progress: ExerciseProgress, snapshot: TopologySnapshot): ExerciseProgress {
  const step = snapshot.state === 'complete' ? STEPS[progress.shape][progress.done] : undefined;
  if (!step || awaitedNodes(step, snapshot).length > 0) return progress;
  return advance({ ...progress, done: progress.done + 1 }, snapshot);
}

/** Where the learner is, in words; undefined if no step is left. */
export function describeProgress(snapshot: TopologySnapshot): Text | undefined {
  const { exercise } = snapshot;
  return (
    exercise &&
    currentStep(snapshot) &&
    text('Exercise, step {0} of {1}', exercise.done + 1, STEPS[exercise.shape].length)
  );
}
