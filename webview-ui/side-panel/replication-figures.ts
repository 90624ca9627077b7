import type { MasterFacts, NodeSnapshot, ReplicaFacts } from '../../src/core/model/snapshot';
import {
  backlogReach,
  behindBytes,
  type Resumption,
  resumption,
  silentSeconds,
} from '../../src/core/monitor/history/replication-history';
import type { Ring } from '../../src/core/monitor/history/ring-buffer';
import type { Scene } from '../state/scene';

/** Rates are averaged over this time, because writes come in bursts, ms. */
const STEADY_MS = 10_000;

export interface MasterFigures {
  readonly facts: MasterFacts;
  /** Bytes written to its replication stream per second; undefined if unknown. */
  readonly rate: number | undefined;
  /**
   * How long a replica may be offline and still resume, s. Infinity if nothing is being written; undefined if unknown.
   */
  readonly reach: number | undefined;
}

export interface ReplicaFigures {
  readonly behind: number | undefined;
  /** The lag in seconds of its master's writes. */
  readonly seconds: number | undefined;
  /** The highest lag of the last five minutes, bytes. */
  readonly highest: number | undefined;
  /** Seconds since it was last heard from. */
  readonly silent: number | undefined;
  /** What it would receive if it reconnected now. */
  readonly resumes: Resumption | undefined;
}

const factsOf = (node: NodeSnapshot | undefined): MasterFacts | ReplicaFacts | undefined =>
  node?.answer.kind === 'data' ? node.answer.replication : undefined;
const known = (n: number): number | undefined => (Number.isNaN(n) ? undefined : n);

export function masterFigures(
  master: NodeSnapshot | undefined,
  { history }: Scene,
): MasterFigures | undefined {
  const facts = factsOf(master);
  if (!master || facts?.role !== 'master') return undefined;
  const rate = meanRate(history.of(master.id, 'bytesPerSecond'));
  return { facts, rate, reach: backlogReach(facts, rate ?? Number.NaN) };
}

export function replicaFigures(
  replica: NodeSnapshot,
  master: MasterFigures | undefined,
  { snapshot, history }: Scene,
): ReplicaFigures {
  const facts = factsOf(replica);
  // During a full copy, offsets do not tell how much is missing.
  const copies = facts?.role === 'replica' && facts.syncInProgress;
  const behind = copies ? undefined : known(behindBytes(replica, snapshot));
  const rate = master?.rate;
  return {
    behind,
    seconds: behind === undefined || !rate ? undefined : behind / rate,
    highest: history.of(replica.id, 'lagBytes')?.highest(),
    silent: known(silentSeconds(replica, snapshot)),
    resumes: facts?.role === 'replica' && master ? resumptionNow(facts, master.facts) : undefined,
  };
}

/**
 * Master and replica are queried one after the other, so under writes a connected replica's offset may appear to be
 * ahead of its master's. It is not, so it is capped.
 */
function resumptionNow(replica: ReplicaFacts, master: MasterFacts): Resumption {
  const offset = replica.link === 'up' ? Math.min(replica.offset, master.offset) : replica.offset;
  return resumption({ ...replica, offset }, master);
}

function meanRate(ring: Ring | undefined): number | undefined {
  const newest = ring?.last;
  if (!ring || !newest) return undefined;
  const rates = ring.lastOf(newest.at - STEADY_MS).filter((p) => !Number.isNaN(p.value));
  return rates.length === 0 ? undefined : rates.reduce((sum, p) => sum + p.value, 0) / rates.length;
}
