import type { Persistence, Spec, TopologyShape } from '../../../src/core/model/spec';
import { pickOne, randomNumbers } from '../../lab/random';

/** One server for each way to move slots: key by key, and the atomic migrations of Redis and of Valkey. */
export const STATE_IMAGES = ['redis:8.0', 'redis:8.8', 'valkey/valkey:9.1'] as const;

/** What is already wrong when the user begins. */
export type DamageKind =
  | 'replicaStopped'
  | 'replicaCrashed'
  | 'replicaBehind'
  | 'replicaFrozen'
  | 'replicaSyncing'
  | 'masterCrashed'
  | 'slotOpen'
  | 'saveFailing'
  | 'memoryFull';

/** What the user does. */
export type ActionKind =
  | 'reshard'
  | 'drain'
  | 'rebalance'
  | 'stop'
  | 'stopAndStart'
  | 'stopAndStartMasters'
  | 'restart'
  | 'failover'
  | 'add'
  | 'remove'
  | 'apply'
  | 'repair';

export interface Planned<Kind> {
  readonly kind: Kind;
  /** For the choices that depend on how the topology is by then. */
  readonly seed: number;
}

export interface PlannedAction extends Planned<ActionKind> {
  /** The user presses Ctrl-C after this time, ms. */
  readonly cancelAfterMs: number | undefined;
}

/** A round as plain data: the same seed gives the same. */
export interface StatePlan {
  readonly seed: number;
  readonly shape: TopologyShape;
  readonly image: string;
  readonly spec: Partial<Spec> & Pick<Spec, 'extraConfig'>;
  /** The settings in short, for the summary. */
  readonly settings: readonly string[];
  /** How long a master may be silent before it is replaced, ms; 0 where nothing replaces it. */
  readonly silenceMs: number;
  /** Whether the servers may evict the client's keys, none of which expires. */
  readonly evicts: boolean;
  readonly damages: readonly Planned<DamageKind>[];
  readonly actions: readonly PlannedAction[];
}

// In these lists, what occurs twice is twice as frequent.

const SHAPES: readonly TopologyShape[] = [
  'cluster',
  'cluster',
  'cluster',
  'sentinel',
  'sentinel',
  'replication',
];

const POLICIES = [undefined, undefined, undefined, 'noeviction', 'allkeys-lru', 'volatile-lru'] as const;

const DAMAGES: readonly DamageKind[] = [
  ...(['replicaStopped', 'replicaBehind', 'replicaCrashed', 'replicaBehind', 'replicaBehind'] as const),
  ...(['replicaFrozen', 'replicaSyncing', 'masterCrashed', 'saveFailing'] as const),
];

const ACTIONS: readonly ActionKind[] = [
  ...(['stop', 'stopAndStart', 'stopAndStart', 'stopAndStartMasters', 'stopAndStartMasters'] as const),
  ...(['restart', 'restart', 'restart'] as const),
  ...(['failover', 'add', 'remove', 'apply', 'apply', 'repair'] as const),
];

const MOVES: readonly ActionKind[] = [
  'reshard',
  'reshard',
  'reshard',
  'reshard',
  'drain',
  'drain',
  'rebalance',
];

const MAXMEMORY_MB = 16;

export function planState(seed: number, images: readonly string[] = STATE_IMAGES): StatePlan {
  const random = randomNumbers(seed ^ 0x57a7e);
  const one = <T>(among: readonly T[]): T => pickOne(among, random()) as T;
  const planned = <Kind>(among: readonly Kind[]): Planned<Kind> => ({
    kind: one(among),
    seed: Math.floor(random() * 2 ** 31),
  });
  const shape = one(SHAPES);
  const image = one(images);
  const persistence = one<Persistence>(['aof', 'rdb', 'none']);
  const auth = one(['none', 'password', 'users'] as const);
  const clients = one(['host', 'containers'] as const);
  const replicas = one([1, 1, 2]);
  const silenceMs = one({ replication: [0], sentinel: [500, 1000, 2000], cluster: [1500, 2000] }[shape]);
  const policy = one(POLICIES);
  const needsReplica = random() < 0.4;
  const size: Record<TopologyShape, Partial<Spec>> = {
    replication: { replicas },
    sentinel: { replicas, clients, downAfterMs: silenceMs, failoverTimeoutMs: 5000 },
    cluster: { replicasPerMaster: 1, clients, nodeTimeoutMs: silenceMs },
  };
  const extraConfig = [
    ...(needsReplica ? ['min-replicas-to-write 1'] : []),
    ...(policy ? [`maxmemory-policy ${policy}`] : []),
  ];
  const damages: DamageKind[] = [
    ...DAMAGES,
    ...(shape === 'cluster' ? Array<DamageKind>(5).fill('slotOpen') : []),
    ...(policy ? Array<DamageKind>(3).fill('memoryFull') : []),
  ];
  const chosen = {
    damages: Array.from({ length: one([0, 1, 1, 1, 1, 1, 2, 2]) }, () => planned(damages)),
    actions: Array.from({ length: one([1, 2, 2, 3]) }, () => ({
      ...planned(shape === 'cluster' ? [...ACTIONS, ...MOVES] : ACTIONS),
      cancelAfterMs: random() < 0.1 ? Math.round(500 + 2500 * random()) : undefined,
    })),
  };
  // As with a large data set, the save before a shutdown then outlasts the time after which a master is replaced.
  if (persistence === 'rdb' && random() < 0.5)
    extraConfig.push(`rdb-key-save-delay ${shape === 'cluster' ? 4000 : 1500}`);
  return {
    seed,
    shape,
    image,
    spec: { persistence, auth, extraConfig, ...(policy && { maxmemoryMb: MAXMEMORY_MB }), ...size[shape] },
    settings: [`persistence ${persistence}`, `auth ${auth}`, ...extraConfig],
    silenceMs,
    evicts: policy === 'allkeys-lru',
    ...chosen,
  };
}
