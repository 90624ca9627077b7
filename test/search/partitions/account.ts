/** Judges what has become of each acknowledged write. It knows nothing of the product but what that has printed. */

import type { Setup } from './plan-partition';

export interface Write {
  readonly key: string;
  /** The name of the node that has acknowledged it. */
  readonly node: string;
  /** In ms since 1970. */
  readonly at: number;
}

/** A data node went down, by a kill or by Docker's stop or restart. Times are in ms since 1970. */
export interface Crash {
  readonly node: string;
  readonly began: number;
  readonly ended: number;
}

/** A loss that `heal` or `status` has named. */
export interface NamedLoss {
  readonly node: string;
  /** With the node, it tells one loss from another. */
  readonly at: string;
  /** Undefined if the number of writes is unknown. */
  readonly count?: number;
}

export interface Evidence {
  readonly persistence: Setup['persistence'];
  readonly crashes: readonly Crash[];
  /** The keys of the running nodes just before the last heal. */
  readonly beforeHeal: ReadonlySet<string>;
  readonly onMaster: ReadonlySet<string>;
  readonly inNamedBackups: ReadonlySet<string>;
  readonly losses: readonly NamedLoss[];
}

export type Fate = 'on the master' | 'in a backup' | 'excused by a crash' | 'named as lost' | 'lost silently';

/** A killed server's append-only file may lack this much. In ms. */
const UNFLUSHED_MS = 2000;

function isExcused(write: Write, { persistence, crashes, beforeHeal }: Evidence): boolean {
  const later = crashes.filter(({ ended }) => write.at <= ended);
  if (beforeHeal.has(write.key)) return false;
  if (persistence !== 'aof') return later.length > 0;
  return later.some(({ node, began }) => node === write.node && write.at >= began - UNFLUSHED_MS);
}

export function judgeWrites(writes: readonly Write[], evidence: Evidence): Map<Fate, Write[]> {
  const { onMaster, inNamedBackups, losses } = evidence;
  const isGone = (write: Write): boolean =>
    !onMaster.has(write.key) && !inNamedBackups.has(write.key) && !isExcused(write, evidence);
  const gone = Map.groupBy(writes.filter(isGone), ({ node }) => node);
  const namedFor = (node: string): number =>
    losses.filter((loss) => loss.node === node).reduce((sum, { count }) => sum + (count ?? Infinity), 0);
  return Map.groupBy(writes, (write): Fate => {
    if (onMaster.has(write.key)) return 'on the master';
    if (inNamedBackups.has(write.key)) return 'in a backup';
    if (!isGone(write)) return 'excused by a crash';
    return (gone.get(write.node)?.length ?? 0) <= namedFor(write.node) ? 'named as lost' : 'lost silently';
  });
}
