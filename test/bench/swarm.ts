import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { homedir, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { MigrationRegistry } from '../../src/core/activity/running-migrations';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { silentLog } from '../../src/core/model/log';
import type { OperationContext } from '../../src/core/model/operation-context';
import type { TopologySnapshot } from '../../src/core/model/snapshot';
import { type ClusterSpec, defaultSpec } from '../../src/core/model/spec';
import type { EngineMonitor } from '../../src/core/monitor/engine-monitor';
import { createEngineMonitor } from '../../src/features';
import { withFreePortRanges } from '../../src/topologies/create/choose-ports';
import { createTopology } from '../../src/topologies/create/create-topology';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import { moveSlots } from '../../src/topologies/slots/move-slots';
import { firstSlots, master, moveOf } from '../fixtures/slot-moves';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { copyImage, removeContainers } from '../lab/engines/docker-at';
import { Swarm } from '../lab/engines/swarm';
import { median } from '../lab/median';
import type { Say } from '../lab/say';
import { calm } from './watch/calm';
import { buildWatcher, watchApart } from './watch/watch-apart';

const IMAGE = 'redis:8.0';
const ENGINE = 'swarm:machine-1';
const MACHINES = 3;
const RUNS = 3;
const SIZES = [6, 50, 100];
const SLOTS = 100;
/** Once a minute everything is examined: each measurement holds it once. */
const WATCHED_MS = 60_000;

const execute = promisify(execFile);
const script = fileURLToPath(new URL('swarm/by-hand.sh', import.meta.url));
const work: OperationContext = { signal: new AbortController().signal, reportStep() {} };

/**
 * Clusters on three engines that form a Swarm: the creation of the usual one beside that by hand, and what larger ones
 * cost. `npm run bench -- swarm 6 50` measures these sizes only.
 */
export async function run(say: Say): Promise<BenchResult> {
  const sizes = process.argv.slice(3).map(Number);
  const config = mkdtempSync(join(tmpdir(), 'docker-config-'));
  const swarm = await Swarm.make(MACHINES);
  // The process that watches finds the machines there, too.
  process.env.DOCKER_CONFIG = config;
  const endpoint = () => resolveEngineEndpoint({ setting: ENGINE, env: process.env, home: homedir() });
  const monitor = createEngineMonitor({ endpoint, log: silentLog });
  try {
    for (const { host } of swarm.machines) await copyImage(IMAGE, host);
    await swarm.addContexts(config);
    await buildWatcher();
    const rows = [await againstHand(monitor, swarm, say)];
    for (const nodes of sizes.length > 0 ? sizes : SIZES) rows.push(...(await ofSize(monitor, nodes, say)));
    return { section: 'swarm', rows };
  } finally {
    monitor.dispose();
    await swarm.dispose();
    rmSync(config, { recursive: true, force: true });
  }
}

const specOf = (name: string, masters: number): ClusterSpec => ({
  ...(defaultSpec('cluster', name, IMAGE) as ClusterSpec),
  masters,
});

/** From the first engine call until the cluster is ready, images present. */
async function againstHand(monitor: EngineMonitor, swarm: Swarm, say: Say): Promise<BenchRow> {
  const engine = await monitor.connect();
  const hosts = swarm.machines.map(({ host }) => host);
  const [ours, theirs]: [number[], number[]] = [[], []];
  for (let i = 0; i < RUNS; i++) {
    const spec = await withFreePortRanges(engine, specOf('ours', 3));
    let began = performance.now();
    const { id } = await createTopology({ monitor, operation: work }, spec, {});
    ours.push(performance.now() - began);
    await removeTopology({ monitor, operation: work }, id);
    began = performance.now();
    await execute('bash', [script, 'by-hand', IMAGE, ...hosts], { timeout: 120_000 });
    theirs.push(performance.now() - began);
    for (const host of hosts) await removeContainers(host);
    await swarm.manager.docker('network', 'rm', 'by-hand');
  }
  const row = { ours: median(ours), theirs: median(theirs) };
  const ratio = row.ours / row.theirs;
  say(`made in ${Math.round(row.ours)} ms, by hand in ${Math.round(row.theirs)} ms`);
  return {
    what: 'cluster 3+3 made',
    ...row,
    ratio,
    unit: 'ms',
    goal: 'ratio <= 0.5',
    met: ratio <= 0.5,
    runs: RUNS,
  };
}

/** Makes a cluster with one replica per master, watches it, and moves empty slots. */
async function ofSize(monitor: EngineMonitor, nodes: number, say: Say): Promise<BenchRow[]> {
  const engine = await monitor.connect();
  // The servers' own timeout: with less, a hundred nodes keep two cores busy with greeting each other.
  const wish: ClusterSpec = {
    ...specOf(`curve-${nodes}`, nodes / 2),
    nodeTimeoutMs: 15_000,
    persistence: 'none',
  };
  const spec = await withFreePortRanges(engine, wish);
  const began = performance.now();
  const { id } = await createTopology({ monitor, operation: work }, spec, {});
  const made = (performance.now() - began) / 1000;
  try {
    const topology = await allAnswering(monitor, id, say);
    const [from, to] = [master(topology, 0), master(topology, 1)];
    const start = performance.now();
    const moves = [moveOf(from, to, firstSlots(from, SLOTS))];
    const { outcome } = await moveSlots({ monitor, operation: work }, new MigrationRegistry(), id, moves, {
      method: 'keyByKey',
    });
    if (outcome !== 'done') throw new Error(`the slots were not moved: ${outcome}`);
    const moved = (performance.now() - start) / 1000;
    const busy = await calm(0.6);
    const cost = await watchApart({ engine: ENGINE, topologyId: id, settleMs: 4000, measureMs: WATCHED_MS });
    const kb = (cost.bytesPerSecond / 1024).toFixed(1);
    say(
      `${nodes} nodes: made in ${made.toFixed(1)} s, ${SLOTS} slots moved in ${moved.toFixed(1)} s; watching takes ${cost.percent.toFixed(2)} % of a core and ${kb} KB/s, with ${Math.round(busy * 100)} % of the machine in use`,
    );
    return [
      row(`made, ${nodes} nodes`, made, 's', 2 * nodes),
      row(`${SLOTS} empty slots moved, ${nodes} nodes`, moved, 's', 10),
      row(`extension host, ${nodes} nodes`, cost.percent, '% of a core', 10),
    ];
  } finally {
    await removeTopology({ monitor, operation: work }, id);
  }
}

/** Asks until every node answers, and reports how long that took: a new cluster keeps two cores busy for a while. */
async function allAnswering(monitor: EngineMonitor, id: string, say: Say): Promise<TopologySnapshot> {
  const began = performance.now();
  for (;;) {
    const topology = await monitor.queryNodes(id);
    if (!topology) throw new Error('the topology is gone');
    const silent = topology.nodes.filter(({ pollResult }) => pollResult.kind !== 'data').length;
    const seconds = (performance.now() - began) / 1000;
    say(`${silent} nodes do not answer after ${seconds.toFixed(0)} s, load ${loadavg()[0]?.toFixed(0)}`);
    if (silent === 0) return topology;
    if (seconds > 120) throw new Error(`${silent} nodes do not answer`);
    await sleep(1000);
  }
}

const row = (what: string, ours: number, unit: string, most: number): BenchRow => ({
  what,
  ours,
  unit,
  goal: `<= ${most}`,
  met: ours <= most,
  runs: 1,
});
