import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { silentLog } from '../../src/core/model/log';
import type { OperationContext } from '../../src/core/model/operation-context';
import { defaultSpec, type TopologyShape } from '../../src/core/model/spec';
import type { EngineMonitor } from '../../src/core/monitor/engine-monitor';
import { createEngineMonitor } from '../../src/features';
import { withFreePortRanges } from '../../src/topologies/create/choose-ports';
import { createTopology } from '../../src/topologies/create/create-topology';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';
import { makeByHand } from './create/by-hand';

const RUNS = 5;
const IMAGES = ['redis:7.0', 'redis:8.0', 'valkey/valkey:8.1', 'valkey/valkey:9.1'];
/** At most this part of the script's time. */
const GOALS: readonly [shape: TopologyShape, size: string, ratio: number][] = [
  ['replication', '1+2', 0.25],
  ['sentinel', '1+2+3', 0.4],
  ['cluster', '3+3', 0.33],
];

/** From the first engine call to proven readiness, image present; ours and the script's in turn, in one run. */
export async function run(say: Say): Promise<BenchResult> {
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: silentLog,
  });
  const rows: BenchRow[] = [];
  try {
    for (const image of IMAGES) {
      for (const [shape, size, goal] of GOALS)
        rows.push(await compare(monitor, image, shape, size, goal, say));
    }
  } finally {
    monitor.dispose();
  }
  return { section: 'create', rows };
}

async function compare(
  monitor: EngineMonitor,
  image: string,
  shape: TopologyShape,
  size: string,
  goal: number,
  say: Say,
): Promise<BenchRow> {
  const engine = await monitor.connect();
  const operation: OperationContext = { signal: new AbortController().signal, reportStep() {} };
  // Far from the ports that people and other tests use.
  const wish = {
    ...defaultSpec(shape, uniqueName(`bench-${shape}`), image),
    firstPort: 21_000,
    firstSentinelPort: 21_500,
  };
  const spec = await withFreePortRanges(engine, wish);
  const ours: number[] = [];
  const theirs: number[] = [];
  for (let i = 0; i < RUNS; i++) {
    const began = performance.now();
    const { id } = await createTopology({ monitor, operation }, spec, {});
    ours.push(performance.now() - began);
    await removeTopology({ monitor, operation }, id);
    theirs.push(await makeByHand(engine, shape, image, uniqueName(`byhand-${shape}`), 22_000));
  }
  const row = { ours: median(ours), theirs: median(theirs) };
  const ratio = row.ours / row.theirs;
  const what = `${shape} ${size}, ${image.replace('valkey/', '').replace(':', ' ')}`;
  say(`${what}: ${Math.round(row.ours)} ms against ${Math.round(row.theirs)} ms, ${ratio.toFixed(2)}`);
  return { what, ...row, ratio, unit: 'ms', goal: `ratio <= ${goal}`, met: ratio <= goal, runs: RUNS };
}
