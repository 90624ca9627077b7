import { spawn } from 'node:child_process';
import { homedir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { resolveEndpoint } from '../../src/docker/connection/endpoint';
import { silentLog } from '../../src/domain/log';
import { parseInfo } from '../../src/domain/parse/info';
import { defaultSpec } from '../../src/domain/spec';
import { EngineMonitor } from '../../src/monitor/engine-monitor';
import { choosePorts } from '../../src/operations/create/choose-ports';
import { createTopology } from '../../src/operations/create/create-topology';
import { ProgramObserver } from '../../src/operations/programs/observe-programs';
import { removeTopology } from '../../src/operations/removal/remove-topology';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';

const WATCHED_MS = 20_000;

/** Opens connections that each send a command ten times a second, in a process of their own. */
const CLIENTS = `
const { Redis } = require('ioredis');
const [port, count] = process.argv.slice(1).map(Number);
for (let i = 0; i < count; i++) {
  const client = new Redis(port, { connectionName: 'program-' + (i % 5) });
  setInterval(() => client.get('key'), 100);
}`;

/** What it costs to observe the programs of a topology, beyond watching the topology itself. */
export async function run(say: Say): Promise<BenchResult> {
  const endpoint = () => resolveEndpoint({ env: process.env, home: homedir() });
  const monitor = new EngineMonitor({ endpoint, log: silentLog });
  const work = { signal: new AbortController().signal, step() {} };
  const engine = await monitor.connect();
  const wish = {
    ...defaultSpec('replication', uniqueName('bench-programs'), 'redis:8.0'),
    firstPort: 23_500,
  };
  const spec = await choosePorts(engine, wish);
  const { id } = await createTopology(monitor, spec, {}, work);
  const rows: BenchRow[] = [];
  try {
    monitor.attention('bench', id);
    const master = monitor.store.get(id)?.nodes[0]?.id ?? '';
    for (const connections of [10, 100, 1000]) {
      const clients = spawn(process.execPath, ['-e', CLIENTS, `${spec.firstPort}`, `${connections}`]);
      await sleep(3000);
      const before = await use(monitor, master);
      const observer = new ProgramObserver(monitor, id);
      await observer.start();
      const during = await use(monitor, master);
      observer.stop();
      clients.kill();
      const [ours, server] = [during.ours - before.ours, during.server - before.server];
      say(`${connections} connections: ${ours.toFixed(2)} % here, ${server.toFixed(2)} % of the server`);
      rows.push(row(`extension host, ${connections} connections`, ours, 10));
      rows.push(row(`master, ${connections} connections`, server, 2));
    }
  } finally {
    await removeTopology(monitor, id, work);
    monitor.dispose();
  }
  return { section: 'programs', rows };
}

/** The share of a core that this process uses, and that a server spends on telling about itself, %. */
async function use(monitor: EngineMonitor, node: string): Promise<{ ours: number; server: number }> {
  const connection = await monitor.connectionTo(node);
  const spentUs = async () => {
    const stats = parseInfo(String(await connection.run(['INFO', 'commandstats'])));
    const spent = (name: string) => Number(/usec=(\d+)/.exec(stats.get(`cmdstat_${name}`) ?? '')?.[1] ?? 0);
    return spent('client|list') + spent('info');
  };
  const [began, cpu, told] = [performance.now(), process.cpuUsage(), await spentUs()];
  await sleep(WATCHED_MS);
  const used = process.cpuUsage(cpu);
  const us = (performance.now() - began) * 1000;
  return { ours: ((used.user + used.system) / us) * 100, server: (((await spentUs()) - told) / us) * 100 };
}

const row = (what: string, ours: number, most: number): BenchRow => ({
  what,
  ours,
  unit: '% of a core',
  goal: `<= ${most}`,
  met: ours <= most,
  runs: 1,
});
