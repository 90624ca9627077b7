import { homedir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { resolveEndpoint } from '../../src/docker/connection/endpoint';
import { WRITERS_WAIT_MS } from '../../src/domain/failover/failover-plan';
import { topologyHealth } from '../../src/domain/health/topology-health';
import { silentLog } from '../../src/domain/log';
import type { OperationContext } from '../../src/domain/operation-context';
import { defaultSpec, type Shape } from '../../src/domain/spec';
import { EngineMonitor } from '../../src/monitor/engine-monitor';
import { choosePorts } from '../../src/operations/create/choose-ports';
import { createTopology } from '../../src/operations/create/create-topology';
import { runFailover } from '../../src/operations/failover/run-failover';
import { removeTopology } from '../../src/operations/removal/remove-topology';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';
import { plainCommand } from './failover/plain';
import { type Observed, underWrite } from './failover/under-write';

const RUNS = 3;
const IMAGES = ['redis:7.0', 'redis:8.0', 'valkey/valkey:8.1', 'valkey/valkey:9.1'];
const SHAPES: readonly Shape[] = ['replication', 'sentinel', 'cluster'];
/** How long the client goes on: until a plain SENTINEL FAILOVER has demoted the old master. ms */
const AFTER_MS: Readonly<Record<Shape, { ours: number; theirs: number }>> = {
  replication: { ours: 1000, theirs: 3000 },
  sentinel: { ours: 1000, theirs: 15_000 },
  cluster: { ours: 1000, theirs: 1000 },
};
const work: OperationContext = { signal: new AbortController().signal, step() {} };

/**
 * A handover by us and by the server's plain command, a client writing throughout, every acknowledged key looked up.
 * Images may be named: `npm run bench -- failover valkey/valkey:9.1`.
 */
export async function run(say: Say): Promise<BenchResult> {
  const monitor = new EngineMonitor({
    endpoint: () => resolveEndpoint({ env: process.env, home: homedir() }),
    log: silentLog,
  });
  const rows: BenchRow[] = [];
  const wanted = process.argv.slice(3);
  try {
    for (const image of IMAGES.filter((it) => wanted.length === 0 || wanted.includes(it)))
      for (const shape of SHAPES) rows.push(...(await compare(monitor, image, shape, say)));
  } finally {
    monitor.dispose();
  }
  return { section: 'handover', rows };
}

async function compare(monitor: EngineMonitor, image: string, shape: Shape, say: Say): Promise<BenchRow[]> {
  const name = uniqueName('bench-handover');
  const small = shape === 'cluster' ? { nodeTimeoutMs: 1000 } : {};
  const wish = { ...defaultSpec(shape, name, image), ...small, firstPort: 23_000 };
  const spec = await choosePorts(await monitor.connect(), wish);
  const { id } = await createTopology(monitor, spec, {}, work);
  try {
    await monitor.refresh();
    const ours = await repeat(monitor, id, AFTER_MS[shape].ours, (m) => runFailover(monitor, id, m, work));
    const plainly = (coordinated: boolean) =>
      repeat(monitor, id, AFTER_MS[shape].theirs, async (m) => {
        const topology = await monitor.askAll(id);
        const master = topology?.nodes.find((n) => n.id === m);
        if (topology && master) await plainCommand(monitor, topology, master, coordinated);
      });
    const rows = rowsOf(shape, image, '', ours, await plainly(false), say);
    // Valkey's sentinels can have the master hand over by itself (since 9.0).
    if (shape === 'sentinel' && image.startsWith('valkey/valkey:9'))
      rows.push(...rowsOf(shape, image, ' (COORDINATED)', ours, await plainly(true), say));
    return rows;
  } finally {
    await removeTopology(monitor, id, work);
  }
}

async function repeat(
  monitor: EngineMonitor,
  id: string,
  afterMs: number,
  act: (masterId: string) => Promise<unknown>,
): Promise<Observed<unknown>[]> {
  const seen: Observed<unknown>[] = [];
  for (let i = 0; i < RUNS; i++) {
    await healthy(monitor, id);
    seen.push(await underWrite(monitor, id, afterMs, (master) => act(master.id)));
  }
  return seen;
}

/** Waits until it has got over the last one; a replica may be elected again only after 4 node timeouts. */
async function healthy(monitor: EngineMonitor, id: string): Promise<void> {
  const end = Date.now() + 60_000;
  await sleep(5000);
  for (;;) {
    const topology = await monitor.askAll(id);
    if (topology && topologyHealth(topology).level === 'ok') return;
    if (Date.now() > end) throw new Error('not healthy again within 60 s');
    await sleep(200);
  }
}

function rowsOf(
  shape: Shape,
  image: string,
  how: string,
  ours: readonly Observed<unknown>[],
  theirs: readonly Observed<unknown>[],
  say: Say,
): BenchRow[] {
  const what = `${shape}, ${image.replace('valkey/', '').replace(':', ' ')}${how}`;
  const waited = (of: readonly Observed<unknown>[]) => median(of.map((o) => o.waitedMs));
  const lost = (of: readonly Observed<unknown>[]) => median(of.map((o) => o.lost));
  const most = WRITERS_WAIT_MS[shape];
  const none = ours.every((o) => o.lost === 0);
  say(
    `${what}: waited ${ours.map((o) => o.waitedMs.toFixed(0)).join(', ')} ms, lost ${ours.map((o) => o.lost).join(', ')}; ` +
      `plain ${theirs.map((o) => o.waitedMs.toFixed(0)).join(', ')} ms, lost ${theirs.map((o) => o.lost).join(', ')}`,
  );
  return [
    {
      what: `${what}: writers waited`,
      ours: waited(ours),
      theirs: waited(theirs),
      unit: 'ms',
      goal: `<= ${most} ms and 0 lost`,
      met: waited(ours) <= most && none,
      runs: RUNS,
    },
    {
      what: `${what}: acknowledged writes lost`,
      ours: Math.max(...ours.map((o) => o.lost)),
      theirs: lost(theirs),
      unit: 'writes',
      goal: '0',
      met: none,
      runs: RUNS,
    },
  ];
}
