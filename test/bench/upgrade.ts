import type { Spec, TopologyShape } from '../../src/core/model/spec';
import { rollingRestart } from '../../src/topologies/apply/rolling-restart/rolling-restart';
import { deleteBackup } from '../../src/topologies/backup/create-backup';
import { runFailover } from '../../src/topologies/failover/run-failover';
import { Fixture, work } from '../fixtures/fixture';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import type { Say } from '../lab/say';
import { underWriteApart } from './failover/under-write-apart';

const FAILOVERS = 3;

/** A cluster node can be elected again only after four node timeouts. */
const SPECS: readonly (readonly [TopologyShape, Partial<Spec>])[] = [
  ['replication', {}],
  ['sentinel', {}],
  ['cluster', { nodeTimeoutMs: 3000 }],
];

/**
 * A writer's longest wait during a whole upgrade from Redis 7.0 to 8.0, with its trials and backup, against that during a
 * failover of the same topology. Shapes may be named: `npm run bench -- upgrade cluster`.
 */
export async function run(say: Say): Promise<BenchResult> {
  const wanted = process.argv.slice(3);
  const rows: BenchRow[] = [];
  for (const [shape, changes] of SPECS) {
    if (wanted.length > 0 && !wanted.includes(shape)) continue;
    const fixture = new Fixture();
    try {
      rows.push(await compare(fixture, await fixture.spec(shape, 'redis:7.0', changes), say));
    } finally {
      await fixture.dispose();
    }
  }
  return { section: 'upgrade', rows };
}

async function compare(fixture: Fixture, spec: Spec, say: Say): Promise<BenchRow> {
  const { monitor } = fixture;
  const { id } = await fixture.create(spec);
  const plain: number[] = [];
  for (let i = 0; i < FAILOVERS; i++)
    plain.push(
      (await underWriteApart(id, (master) => runFailover({ monitor, operation: work() }, id, master)))
        .waitedMs,
    );
  const { result, waitedMs, lost, acknowledged } = await underWriteApart(id, () =>
    rollingRestart({ monitor, operation: work() }, id, { image: 'redis:8.0' }),
  );
  if (result.backup) await deleteBackup(await fixture.engine(), result.backup.id);
  say(
    `${spec.shape}: waited ${Math.round(waitedMs)} ms, lost ${lost} of ${acknowledged}; failovers ${plain.map(Math.round).join(', ')} ms`,
  );
  const ratio = waitedMs / median(plain);
  return {
    what: `${spec.shape}: longest wait of a writer, against a failover`,
    ours: waitedMs,
    theirs: median(plain),
    unit: 'ms',
    ratio,
    goal: '<= 2 and 0 lost',
    met: ratio <= 2 && lost === 0,
    runs: 1,
  };
}
