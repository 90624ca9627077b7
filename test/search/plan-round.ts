import type { Persistence, Spec, TopologyShape } from '../../src/core/model/spec';
import { LAB_IMAGES } from '../lab/images';
import { pickOne, randomNumbers } from '../lab/random';

/** What a user may do to a topology. */
export type OperationKind =
  | 'failover'
  | 'promote'
  | 'reshard'
  | 'rebalance'
  | 'drain'
  | 'add'
  | 'remove'
  | 'restart'
  | 'stop'
  | 'start'
  | 'backup'
  | 'restore'
  | 'drill';

/** What goes wrong meanwhile, with nodes or with the window that carries the operation out. */
export type FaultKind = 'kill' | 'pause' | 'cutOff' | 'powerCut' | 'stallWindow' | 'killWindow' | 'cancel';

export interface PlannedFault {
  readonly kind: FaultKind;
  readonly befalls: 'master' | 'replica' | 'sentinel';
  /** Which of them, a number from 0 to 1: who they are is known only by then. */
  readonly pick: number;
  /** It begins so long after this step of the operation, or after the operation's end if that comes first. ms */
  readonly afterStep: number;
  readonly delayMs: number;
  readonly forMs: number;
}

export interface PlannedStep {
  readonly operation: OperationKind;
  /** For the choices that depend on how the topology is by then. */
  readonly seed: number;
  readonly faults: readonly PlannedFault[];
  /** Whether the topology has recovered from what was before. */
  readonly waits: boolean;
}

/** A round as plain data: the same seed gives the same. */
export interface RoundPlan {
  readonly seed: number;
  readonly shape: TopologyShape;
  readonly image: string;
  readonly changes: Partial<Spec>;
  readonly steps: readonly PlannedStep[];
}

const SHAPES: readonly TopologyShape[] = ['replication', 'sentinel', 'cluster'];

const PERSISTENCE: readonly Persistence[] = ['aof', 'rdb', 'none'];

/** Those that occur twice are twice as frequent. */
const EVERYWHERE: readonly OperationKind[] = [
  ...(['failover', 'failover', 'failover', 'promote', 'add', 'remove'] as const),
  ...(['restart', 'restart', 'stop', 'backup', 'restore', 'drill'] as const),
];

const OPERATIONS: Readonly<Record<TopologyShape, readonly OperationKind[]>> = {
  replication: EVERYWHERE,
  sentinel: EVERYWHERE,
  cluster: [...EVERYWHERE, 'reshard', 'reshard', 'reshard', 'rebalance', 'drain', 'drain'],
};

const FAULTS: readonly FaultKind[] = [
  ...(['kill', 'kill', 'kill', 'pause', 'pause', 'cutOff', 'powerCut'] as const),
  ...(['stallWindow', 'stallWindow', 'killWindow', 'killWindow', 'cancel'] as const),
];

const BEFALLS = ['master', 'master', 'replica', 'replica'] as const;

/** The longest that something stands still. ms */
const MAX_MS = 15_000;

export function planRound(seed: number, images: readonly string[] = LAB_IMAGES): RoundPlan {
  const random = randomNumbers(seed);
  const one = <T>(among: readonly T[]): T => pickOne(among, random()) as T;
  const shape = one(SHAPES);
  const image = one(images);
  const changes = { persistence: one(PERSISTENCE), auth: one(['none', 'password'] as const), ...size() };
  const steps: PlannedStep[] = [];
  for (let left = 2 + Math.floor(random() * 3); left > 0; left--) {
    const operation = one(OPERATIONS[shape]);
    const faults = [...lostMaster(operation), ...Array.from({ length: one([0, 1, 1, 2]) }, fault)];
    steps.push(step(operation, faults));
    const someAreDown = faults.some(({ kind }) => kind === 'kill' || kind === 'powerCut');
    if (someAreDown) steps.push(step('start', random() < 0.3 ? [fault()] : []));
  }
  return { seed, shape, image, changes, steps };

  function size(): Partial<Spec> {
    const replicas = one([1, 2]);
    const silenceMs = one([2000, 4000]);
    switch (shape) {
      case 'replication':
        return { replicas };
      case 'sentinel':
        return { replicas, downAfterMs: silenceMs, failoverTimeoutMs: 10_000 };
      case 'cluster':
        return { replicasPerMaster: 1, nodeTimeoutMs: silenceMs };
    }
  }

  function step(operation: OperationKind, faults: readonly PlannedFault[]): PlannedStep {
    return {
      operation,
      seed: Math.floor(random() * 2 ** 31),
      faults,
      waits: operation !== 'start' && random() < 0.6,
    };
  }

  /** Nobody is promoted while the master is there. */
  function lostMaster(operation: OperationKind): PlannedFault[] {
    if (operation !== 'promote') return [];
    return [{ ...fault(), kind: one(['kill', 'pause']), befalls: 'master', afterStep: 0, delayMs: 0 }];
  }

  function fault(): PlannedFault {
    return {
      kind: one(FAULTS),
      befalls: one(shape === 'sentinel' ? [...BEFALLS, 'sentinel' as const] : BEFALLS),
      pick: random(),
      afterStep: Math.floor(random() * 6),
      // Most of what matters happens within milliseconds of a step.
      delayMs: Math.round(3000 ** (random() * random())) - 1,
      forMs: Math.round(MAX_MS * random() ** 2),
    };
  }
}
