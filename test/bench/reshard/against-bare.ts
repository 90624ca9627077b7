import { setTimeout as sleep } from 'node:timers/promises';
import { parseAtomicMigrationJobs } from '../../../src/core/model/parse/slot-jobs';
import type { SlotMove } from '../../../src/core/model/slots/migration-progress';
import type { BenchRow } from '../../lab/bench-row';
import { median } from '../../lab/median';
import type { Say } from '../../lab/say';
import { type BenchCluster, SLOTS } from './bench-cluster';

const RUNS = 3;
const MAX_RATIO = 1.1;
const WITHIN_MS = 60_000;

/** Atomic against the bare server command, looked at every 5 ms, in turn. */
export async function againstBare(cluster: BenchCluster, say: Say): Promise<BenchRow> {
  const [ours, theirs]: number[][] = [[], []];
  for (let i = 0; i < RUNS; i++) {
    const { tookMs, method } = await cluster.move(await cluster.next(), 'atomic');
    if (method !== 'atomic') throw new Error(`moved ${method}`);
    ours?.push(tookMs);
    theirs?.push(await bare(cluster, await cluster.next()));
    say(`${cluster.server} atomic: ${tookMs} ms, bare ${theirs?.at(-1)?.toFixed(0)} ms`);
  }
  const row = { ours: median(ours ?? []), theirs: median(theirs ?? []) };
  const ratio = row.ours / row.theirs;
  return {
    what: `${cluster.server}: ${SLOTS} slots atomic`,
    ...row,
    ratio,
    unit: 'ms',
    goal: `ratio <= ${MAX_RATIO}`,
    met: ratio <= MAX_RATIO,
    runs: RUNS,
  };
}

async function bare({ monitor, now }: BenchCluster, move: SlotMove): Promise<number> {
  const target = (await now()).nodes.find((n) => n.id === move.to);
  const id = target?.pollResult.kind === 'data' ? target.pollResult.cluster?.myId : undefined;
  const source = await monitor.connectionTo(move.from);
  const jobs = async () =>
    parseAtomicMigrationJobs(await source.run(['CLUSTER', 'GETSLOTMIGRATIONS']), 'EXPORT');
  const before = new Set((await jobs()).map((j) => j.name));
  const began = performance.now();
  const ranges = move.slots.flat().map(String);
  await source.run(['CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', ...ranges, 'NODE', id ?? '']);
  while (performance.now() - began < WITHIN_MS) {
    const job = (await jobs()).find((j) => !before.has(j.name));
    if (job?.status.state === 'done') return performance.now() - began;
    if (job && job.status.state !== 'running') throw new Error(JSON.stringify(job));
    await sleep(5);
  }
  throw new Error('the server did not finish');
}
