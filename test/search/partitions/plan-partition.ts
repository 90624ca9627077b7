import type { TopologyShape } from '../../../src/core/model/spec';
import { Dice, type Weighted } from '../sequences/dice';

/** A node by what it was when the topology was created. Only the first shard is written to; `voter` is another cluster master. */
export type Role = 'master' | 'replica' | 'second replica' | 'sentinel' | 'second sentinel' | 'voter';

export interface Setup {
  readonly shape: TopologyShape;
  readonly image: string;
  /** With `bind`, all nodes share one network. */
  readonly cut: 'routes' | 'bind';
  readonly replicas: 1 | 2;
  readonly sentinels: 0 | 1 | 3;
  readonly persistence: 'aof' | 'rdb' | 'none';
}

export type Step =
  /** @param killedAt the share of the command's usual time after which its process is killed */
  | { readonly kind: 'partition'; readonly side: readonly Role[]; readonly killedAt?: number }
  | { readonly kind: 'killed heal'; readonly killedAt: number }
  /** Waits until the other side has replaced the master. With `promotion`, the sentinels may not have noticed that yet. */
  | { readonly kind: 'election' | 'promotion' }
  | { readonly kind: 'kill' | 'docker kill' | 'docker stop' | 'docker restart'; readonly node: Role }
  /** Both are about all nodes that are stopped. */
  | { readonly kind: 'start' | 'docker start' }
  | { readonly kind: 'prune' }
  /** Gives the servers time to react. */
  | { readonly kind: 'wait'; readonly ms: number };

/** It ends with `heal`, which is no step. */
export interface PartitionSequence {
  readonly seed: number;
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

/** The same seed and images give the same sequence, for every build. */
export function planPartitionSequence(seed: number, images: readonly string[]): PartitionSequence {
  const dice = new Dice(seed);
  const setup = chooseSetup(dice, images);
  const [side, canElect] = dice.weighted(sidesOf(setup));
  const isKilled = dice.chance(0.1);
  const steps: Step[] = [{ kind: 'partition', side, ...(isKilled && { killedAt: killTime(dice) }) }];
  if (canElect && !isKilled && dice.chance(0.8))
    steps.push({ kind: seed % 5 === 0 ? 'promotion' : 'election' });
  let hasStopped = false;
  for (let left = dice.named({ 1: 4, 2: 4, 3: 2 }), i = 0; i < Number(left); i++) {
    const step = chooseStep(dice, setup, hasStopped);
    hasStopped = step.kind.endsWith('start') ? false : hasStopped || /kill$|stop$/.test(step.kind);
    steps.push(step);
    if ('node' in step && dice.chance(0.25)) steps.push({ kind: 'wait', ms: dice.one([1500, 3000, 12_000]) });
  }
  return { seed, setup, steps };
}

function chooseSetup(dice: Dice, images: readonly string[]): Setup {
  const shape = dice.named({ replication: 2, sentinel: 6, cluster: 2 });
  return {
    shape,
    image: dice.one(images),
    cut: shape === 'sentinel' && dice.chance(0.4) ? 'bind' : 'routes',
    replicas: shape !== 'cluster' && dice.chance(0.3) ? 2 : 1,
    sentinels: shape !== 'sentinel' ? 0 : dice.chance(0.35) ? 3 : 1,
    persistence: dice.named({ aof: 8, rdb: 1, none: 1 }),
  };
}

/** The nodes to cut off, and whether the master can then be replaced. */
function sidesOf({ shape, cut, replicas, sentinels }: Setup): Weighted<readonly [readonly Role[], boolean]> {
  const elects = shape !== 'replication';
  const sides: [weight: number, side: Role[], canElect: boolean, isPossible: boolean][] = [
    [6, ['master'], elects, true],
    [2, ['replica'], false, cut === 'routes'],
    [3, ['master', 'second replica'], elects, cut === 'routes' && replicas === 2],
    [3, ['master', 'sentinel'], true, cut === 'routes' && sentinels === 3],
    [2, ['replica', 'sentinel', 'second sentinel'], true, cut === 'routes' && sentinels === 3],
    [2, ['replica', 'sentinel'], true, cut === 'routes' && sentinels === 1],
    [1, ['sentinel'], false, cut === 'routes' && sentinels > 0],
    [1, ['master', 'replica'], false, shape === 'cluster'],
    [1, ['master', 'voter'], false, shape === 'cluster'],
  ];
  return sides.flatMap(([weight, side, canElect, isPossible]) =>
    isPossible ? [[weight, [side, canElect]] as const] : [],
  );
}

/** The first part of a command's time is the start of Node. */
const killTime = (dice: Dice): number => dice.one([0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9]);

function chooseStep(dice: Dice, { shape, replicas, sentinels }: Setup, hasStopped: boolean): Step {
  const kind = dice.named({
    kill: 2,
    'docker kill': 4,
    'docker stop': 1,
    'docker restart': 5,
    'docker start': hasStopped ? 3 : 0,
    start: hasStopped ? 3 : 0,
    prune: 3,
    'killed heal': 4,
  });
  if (kind === 'killed heal') return { kind, killedAt: killTime(dice) };
  if (kind === 'prune' || kind === 'start' || kind === 'docker start') return { kind };
  const node = dice.named<Role>({
    master: 4,
    replica: 4,
    'second replica': replicas === 2 ? 2 : 0,
    sentinel: sentinels > 0 ? 2 : 0,
    'second sentinel': sentinels > 1 ? 1 : 0,
    voter: shape === 'cluster' ? 2 : 0,
  });
  return { kind, node };
}

export const describeSetup = ({ shape, image, cut, replicas, sentinels, persistence }: Setup): string =>
  `${shape} of ${image}, ${cut}, replicas: ${replicas}${sentinels > 0 ? `, sentinels: ${sentinels}` : ''}, ${persistence}`;

export function describeStep(step: Step): string {
  const killed = 'killedAt' in step ? ` (SIGKILL at ${step.killedAt})` : '';
  if (step.kind === 'partition') return `partition ${step.side.join(' + ')}${killed}`;
  if (step.kind === 'wait') return `wait ${step.ms} ms`;
  return 'node' in step ? `${step.kind} ${step.node}` : step.kind + killed;
}
