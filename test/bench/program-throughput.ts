import { spawn } from 'node:child_process';
import { homedir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { silentLog } from '../../src/core/model/log';
import { parseInfo } from '../../src/core/model/parse/info';
import { defaultSpec } from '../../src/core/model/spec';
import { ProgramObserver } from '../../src/drills/programs/observe-programs';
import { createEngineMonitor } from '../../src/features';
import { withFreePortRanges } from '../../src/topologies/create/choose-ports';
import { createTopology } from '../../src/topologies/create/create-topology';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import { ensureStockClients } from '../fixtures/client-programs';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';

const ROUNDS = 13;

/** Long enough for two samples of a server's scripts, ms. */
const RUN_MS = 4000;

/** Calls a script that the server does not have, ten times a second. */
const LACKING = ['-r', '-1', '-i', '0.1', 'EVALSHA', '0'.repeat(40), '0'];

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

/**
 * What observing programs costs a master that is fully loaded. Throughput is counted in commands per second of the server's
 * processor time, which does not depend on what else the machine does.
 */
export async function run(say: Say): Promise<BenchResult> {
  await ensureStockClients();
  const endpoint = () => resolveEngineEndpoint({ env: process.env, home: homedir() });
  const monitor = createEngineMonitor({ endpoint, log: silentLog });
  const work = { signal: new AbortController().signal, reportStep() {} };
  const wish = {
    ...defaultSpec('replication', uniqueName('bench-throughput'), 'redis:8.6'),
    replicas: 0,
    persistence: 'none' as const,
    firstPort: 23_600,
  };
  const spec = await withFreePortRanges(await monitor.connect(), wish);
  const { id } = await createTopology({ monitor, operation: work }, spec, {});
  const master = monitor.store.get(id)?.nodes[0];
  const address = ['-h', master?.container?.ip ?? '127.0.0.1', '-p', `${spec.firstPort}`];
  const writes = ['-t', 'set', '-d', '100', '-r', '10000', '-c', '50', '-P', '16', '-n', '2000000000', '-q'];
  const load = spawn('redis-benchmark', [...address, ...writes], { stdio: 'ignore' });
  const counted = async () => {
    const info = parseInfo(String(await (await monitor.connectionTo(master?.id ?? '')).run(['INFO'])));
    const seconds = Number(info.get('used_cpu_sys')) + Number(info.get('used_cpu_user'));
    return { commands: Number(info.get('total_commands_processed')), seconds };
  };
  const throughput = async (isObserved: boolean, lacksScript: boolean): Promise<number> => {
    const observer = new ProgramObserver(monitor, id);
    const caller = lacksScript
      ? spawn('redis-cli', [...address, ...LACKING], { stdio: 'ignore' })
      : undefined;
    try {
      const before = await counted();
      if (isObserved) await observer.start();
      await sleep(RUN_MS);
      const after = await counted();
      return (after.commands - before.commands) / (after.seconds - before.seconds);
    } finally {
      observer.stop();
      caller?.kill();
    }
  };
  const rounds: (readonly [alone: number, observed: number, sampled: number])[] = [];
  try {
    await throughput(false, false);
    for (let i = 0; i < ROUNDS; i++) {
      const observed = await throughput(true, false);
      rounds.push([await throughput(false, false), observed, await throughput(true, true)]);
      say(rounds.at(-1)?.map(Math.round).join(', ') ?? '');
    }
  } finally {
    load.kill();
    await removeTopology({ monitor, operation: work }, id);
    monitor.dispose();
  }
  const row = (what: string, column: 1 | 2): BenchRow => {
    const ratio = median(rounds.map((round) => round[column] / round[0]));
    const [ours, theirs] = [
      median(rounds.map((round) => round[column])),
      median(rounds.map(([alone]) => alone)),
    ];
    return {
      what,
      ours,
      theirs,
      ratio,
      unit: 'commands/s',
      goal: 'ratio >= 0.95',
      met: ratio >= 0.95,
      runs: ROUNDS,
    };
  };
  return { section: 'program-throughput', rows: [row('observed', 1), row('observed, with NOSCRIPT', 2)] };
}
