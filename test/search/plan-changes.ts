import type { Persistence, Spec, TopologyShape } from '../../src/core/model/spec';
import { LAB_IMAGES } from '../lab/images';
import { pickOne, randomNumbers } from '../lab/random';

/** What `docker rm` or a prune takes away. */
export type Removal = 'network' | 'stoppedNode' | 'killedNode' | 'containers' | 'everything';

export type Change =
  /** `apply` with these arguments. */
  | { readonly kind: 'apply'; readonly args: readonly string[] }
  | { readonly kind: 'version'; readonly image: string }
  /** A setting, a user and a function that only the servers know of. */
  | { readonly kind: 'byHand'; readonly on: 'masters' | 'all' }
  | {
      readonly kind: 'remove';
      readonly what: Removal;
      /** Which node, a number from 0 to 1. */
      readonly pick: number;
      readonly fix: 'up' | 'start' | 'repair';
    };

/** A round of changes as plain data: the same seed gives the same. */
export interface ChangePlan {
  readonly shape: TopologyShape;
  readonly image: string;
  readonly spec: Partial<Spec>;
  readonly changes: readonly Change[];
}

const PERSISTENCE: readonly Persistence[] = ['aof', 'aof', 'rdb', 'none'];

const REMOVALS: readonly Removal[] = ['network', 'stoppedNode', 'killedNode', 'containers', 'everything'];

/** The first takes effect at run time, the others need a restart. */
const DIRECTIVES = ['lazyfree-lazy-expire yes', 'tcp-backlog 128', 'rename-command FLUSHALL ""'];

export function planChanges(seed: number, images: readonly string[] = LAB_IMAGES): ChangePlan {
  const random = randomNumbers(seed ^ 0x5eed);
  const one = <T>(among: readonly T[]): T => pickOne(among, random()) as T;
  const shape = one<TopologyShape>(['replication', 'replication', 'sentinel', 'cluster']);
  const size: Record<TopologyShape, Partial<Spec>> = {
    replication: { replicas: one([0, 1, 2]) },
    sentinel: { replicas: 1, clients: one(['host', 'containers'] as const) },
    cluster: { replicasPerMaster: one([0, 1]), clients: one(['host', 'containers'] as const) },
  };
  const version = (): Change => ({ kind: 'version', image: one(images) });
  const remove = (): Change => ({
    kind: 'remove',
    what: one(REMOVALS),
    pick: random(),
    fix: one(['up', 'start', 'repair'] as const),
  });
  const kinds: readonly (() => Change)[] = [
    ...[version, version, version, remove, remove],
    () => ({ kind: 'byHand', on: one(['masters', 'all'] as const) }),
    () => ({ kind: 'apply', args: ['--set', `persistence=${one(PERSISTENCE)}`] }),
    () => ({ kind: 'apply', args: ['--set', `extraConfig=${JSON.stringify([one(DIRECTIVES)])}`] }),
    () => ({ kind: 'apply', args: ['--replicas', one(shape === 'cluster' ? ['1'] : ['1', '2'])] }),
  ];
  return {
    shape,
    image: one(images),
    spec: { persistence: one(PERSISTENCE), auth: one(['none', 'password'] as const), ...size[shape] },
    changes: Array.from({ length: 3 + Math.floor(random() * 2) }, () => one(kinds)()),
  };
}
