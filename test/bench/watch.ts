import { homedir, loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { silentLog } from '../../src/core/model/log';
import { type ClusterSpec, defaultSpec } from '../../src/core/model/spec';
import type { EngineMonitor } from '../../src/core/monitor/engine-monitor';
import { createEngineMonitor } from '../../src/features';
import { withFreePortRanges } from '../../src/topologies/create/choose-ports';
import { createTopology } from '../../src/topologies/create/create-topology';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';
import { calm } from './watch/calm';
import { serversCpu } from './watch/servers-cpu';
import { buildWatcher, watchApart } from './watch/watch-apart';

const IMAGE = 'redis:8.0';
/** Once a minute everything is examined: each measurement holds it once. */
const MEASURED_MS = 60_000;
const SETTLE_MS = 4000;
/** A cluster of a hundred nodes that greet each other keeps a third of two cores busy, watched or not. */
const CALM = 0.6;

const PEER = process.env.WATCH_BENCH_PEER;

interface Size {
  readonly masters: number;
  readonly runs: number;
  /** % of a core. */
  readonly hostGoal: number;
  readonly serverGoal?: number;
}

const SIZES: readonly Size[] = [
  { masters: 3, runs: 3, hostGoal: 1, serverGoal: 0.2 },
  { masters: 50, runs: 3, hostGoal: 8 },
];

/**
 * What watching costs: the share of one core of a process that does only that, and each server's beyond what
 * it uses unwatched. `WATCH_BENCH_MASTERS` measures that size alone. `WATCH_BENCH_PEER` names a checkout of another
 * version, with its dependencies installed, which then watches at the same time; the servers' share is not measured then.
 */
export async function run(say: Say): Promise<BenchResult> {
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: silentLog,
  });
  const only = process.env.WATCH_BENCH_MASTERS;
  const rows: BenchRow[] = [];
  await buildWatcher();
  if (PEER) await buildWatcher(PEER);
  try {
    for (const size of SIZES) {
      if (only === undefined || Number(only) === size.masters)
        rows.push(...(await measure(monitor, size, say)));
    }
  } finally {
    monitor.dispose();
  }
  return { section: 'watch', rows };
}

/** Makes a cluster with one replica per master, and measures it unwatched and watched. */
async function measure(monitor: EngineMonitor, size: Size, say: Say): Promise<BenchRow[]> {
  const { masters, runs, hostGoal } = size;
  const serverGoal = PEER ? undefined : size.serverGoal;
  const work = { signal: new AbortController().signal, reportStep() {} };
  const nodes = `${masters * 2} nodes`;
  const wish: ClusterSpec = {
    ...(defaultSpec('cluster', uniqueName(`bench-watch-${masters}`), IMAGE) as ClusterSpec),
    masters,
    // The servers' own default: with less, a hundred nodes keep two cores busy with greeting each other.
    nodeTimeoutMs: 15_000,
    persistence: 'none',
    firstPort: 23_000,
  };
  const engine = await monitor.connect();
  const { id } = await createTopology(
    { monitor, operation: work },
    await withFreePortRanges(engine, wish),
    {},
  );
  try {
    const topology = monitor.store.get(id);
    if (!topology) throw new Error('the topology is gone');
    const busy = await calm(CALM);
    say(`${nodes}: unwatched, ${Math.round(busy * 100)} % of this machine is in use`);
    const unwatched = serverGoal === undefined ? 0 : await serversCpu(engine, topology, MEASURED_MS);
    const host: number[] = [];
    const peers: number[] = [];
    const servers: number[] = [];
    for (let i = 0; i < runs; i++) {
      const order = { topologyId: id, settleMs: SETTLE_MS, measureMs: MEASURED_MS };
      const watching = Promise.all([watchApart(order), PEER ? watchApart(order, PEER) : undefined]);
      if (serverGoal !== undefined) {
        await sleep(SETTLE_MS);
        servers.push(Math.max(0, (await serversCpu(engine, topology, MEASURED_MS)) - unwatched));
      }
      const [cost, peerCost] = await watching;
      if (peerCost) peers.push(peerCost.percent);
      host.push(cost.percent);
      const load = loadavg()[0]?.toFixed(1);
      const kb = (cost.bytesPerSecond / 1024).toFixed(1);
      say(
        `${nodes}: ${cost.percent.toFixed(2)} % here, ${kb} KB/s to the page; ${cost.engineEvents} engine events, load ${load}`,
      );
    }
    const compared = PEER && { theirs: median(peers), ratio: median(host) / median(peers) };
    return [
      { ...row(`extension host, ${nodes}`, host, hostGoal), ...compared },
      ...(serverGoal === undefined
        ? []
        : [row(`each server beyond unwatched, ${nodes}`, servers, serverGoal)]),
    ];
  } finally {
    await removeTopology({ monitor, operation: work }, id);
  }
}

function row(what: string, percents: readonly number[], most: number): BenchRow {
  const ours = Math.round(median(percents) * 1000) / 1000;
  const unit = '% of a core';
  return { what, ours, unit, goal: `<= ${most}`, met: ours <= most, runs: percents.length };
}
