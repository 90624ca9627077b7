import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { intersectSlots } from '../../../../src/core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { observedRole, sentinelViewsOf } from '../../../../src/core/model/topology';
import type { BuiltInExerciseStepId } from '../../../../src/core/stored/built-in-steps';
import { currentBuiltInStep } from '../../../../src/learn/goals/exercise-steps';
import { isStepGoalMet } from '../../../../src/learn/goals/progress';
import { splitSlotsEvenly } from '../../../../src/topologies/server-config/cluster-config';

/** Chooses at random. */
export type Pick = <T>(among: readonly T[]) => T;

/** The moves of a {@link Student} that make one mistake, and perhaps undo it. None if it does not fit the state. */
type Mistake = (now: TopologySnapshot, pick: Pick) => string[];

const DATA = [0, 1, 2];
const SENTINELS = [3, 4, 5];
const ALL = [...DATA, ...SENTINELS];

const where = ({ nodes }: TopologySnapshot, fits: (node: NodeSnapshot) => boolean): number[] =>
  nodes.flatMap((node, i) => (fits(node) ? [i] : []));

const withRole = (now: TopologySnapshot, role: string): number[] =>
  where(now, (node) => observedRole(node) === role);

const during =
  (steps: readonly BuiltInExerciseStepId[], mistake: Mistake): Mistake =>
  (now, pick) =>
    steps.some((step) => step === currentBuiltInStep(now)) ? mistake(now, pick) : [];

/** A node's address with a wrong port. 127.0.0.1 would not be wrong on the built-in engine. */
const wrongAddress = ({ nodes }: TopologySnapshot, pick: Pick): string =>
  `${pick(nodes.flatMap(({ container }) => container?.ip || []))} ${pick([1, 2])}`;

const write: Mistake = ({ nodes }, pick) => [`${pick([...nodes.keys()])} set ${pick(['a', 'b', 'c'])} 1`];

const LINKS: readonly Mistake[] = [
  (_, pick) => [`${pick(DATA)} replicaof #${pick(DATA)}`],
  (_, pick) => [`${pick(DATA)} slaveof #${pick(DATA)}`],
  (now, pick) => [`${pick(DATA)} replicaof ${wrongAddress(now, pick)}`],
  (_, pick) => [`${pick(DATA)} replicaof no one`],
  // The right command, on its master first.
  (_, pick) => {
    const master = pick(DATA);
    return [master, (master + 1) % 3].map((node) => `${node} replicaof #${master}`);
  },
  // The future master copies a key.
  (now, pick) => {
    const master = pick(withRole(now, 'master').concat(0).slice(0, 2));
    const other = (master + pick([1, 2])) % 3;
    return [`${master} set mine 1`, `${other} replicaof #${master}`, `${other} replicaof no one`].concat(
      DATA.filter((node) => node !== other).map((node) => `${node} replicaof #${other}`),
    );
  },
];

/** Sentinels undo such changes after a time, so the outcome would depend on the machine's speed. */
const unwatched =
  (mistake: Mistake): Mistake =>
  (now, pick) =>
    now.nodes.flatMap(sentinelViewsOf).length === 0 ? mistake(now, pick) : [];

const BEFORE_FAILOVER: readonly BuiltInExerciseStepId[] = ['replicas', 'monitor', 'timeouts', 'failover'];

const monitor = (now: TopologySnapshot, pick: Pick): string =>
  `sentinel monitor ${pick([
    `mymaster #${pick(DATA)} 2`,
    `master #${withRole(now, 'master')[0] ?? 0} 2`,
    `mymaster #${withRole(now, 'master')[0] ?? 0} 4`,
    `mymaster ${wrongAddress(now, pick)} 2`,
  ])}`;

const timeout = (pick: Pick): string =>
  `sentinel set ${pick(['mymaster', 'mymaster', 'master'])} down-after-milliseconds ${pick([8000, 60_000])}`;

const OF_SENTINELS: readonly Mistake[] = [
  during(BEFORE_FAILOVER, (now, pick) => [`${pick([0, ...SENTINELS])} ${monitor(now, pick)}`]),
  during(BEFORE_FAILOVER, (now, pick) => {
    const node = pick(SENTINELS);
    return [monitor(now, pick), timeout(pick), 'sentinel remove mymaster'].map((line) => `${node} ${line}`);
  }),
  during(BEFORE_FAILOVER, (_, pick) => [`${pick([0, ...SENTINELS])} ${timeout(pick)}`]),
  during([...BEFORE_FAILOVER, 'writeAgain'], (_, pick) => [`${pick(SENTINELS)} sentinel remove mymaster`]),
  during(['replicas'], (_, pick) => [`${pick(SENTINELS)} replicaof #${pick(DATA)}`]),
  during(['failover'], (now, pick) =>
    isStepGoalMet('monitor', now) ? [`${pick(withRole(now, 'replica'))} ${pick(['stop', 'shutdown'])}`] : [],
  ),
];

/** Of two nodes that claim the same slots, chance decides which becomes the other's replica. So these are free. */
const assign: Mistake = (now, pick) => {
  const free = [...splitSlotsEvenly(3), [0, 16_383] as const].filter(
    (range) => intersectSlots(now.nodes.flatMap(claimedSlotsOf), [range]).length === 0,
  );
  if (free.length === 0) return [];
  const [node, range] = [pick(ALL), pick(free).join(' ')];
  const undoing = pick([[], [], ['cluster flushslots'], [`cluster delslotsrange ${range}`]]);
  const command = undoing.length > 0 ? 'addslotsrange' : pick(['addslotsrange', 'addslotsrange', 'addslots']);
  return [`cluster ${command} ${range}`, ...undoing].map((line) => `${node} ${line}`);
};

const OF_CLUSTERS: readonly Mistake[] = [
  (now, pick) => [`${pick(ALL)} cluster meet ${pick([`#${pick(ALL)}`, wrongAddress(now, pick)])}`],
  (_, pick) => [`${pick(ALL)} cluster replicate @${pick(ALL)}`],
  (_, pick) => [`${pick(ALL)} ${pick(['replicaof', 'cluster replicate'])} #${pick(ALL)}`],
  (now, pick) => {
    const replicas = withRole(now, 'replica');
    return replicas.length > 0 ? [`${pick(replicas)} cluster reset`] : [];
  },
  assign,
  assign,
  (now, pick) => [`${pick(withRole(now, 'master'))} cluster flushslots`],
];

/** Wrong nodes, wrong addresses, a wrong order and undoing. Some turn out to be right. */
export const MISTAKES: Readonly<Record<TopologyShape, readonly Mistake[]>> = {
  replication: [...LINKS, write, (_, pick) => [`${pick(DATA)} ${pick(['del a', 'flushall'])}`]],
  sentinel: [...LINKS.slice(1).map(unwatched), ...OF_SENTINELS, write],
  cluster: [...OF_CLUSTERS, write],
};
