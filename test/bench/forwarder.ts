import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { programOf } from '../lab/engines/program';
import { projectDir } from '../lab/paths';
import type { Say } from '../lab/say';

const execute = promisify(execFile);

/** With LAB_BENCH_QUICK, it shows within a minute whether a change helps. Such figures are not for publishing. */
const IS_QUICK = process.env.LAB_BENCH_QUICK !== undefined;
const ROUNDS = IS_QUICK ? 1 : 5;
const SCALE = IS_QUICK ? 0.1 : 1;

const HAPROXY_PORT = 23_790;

/** Says the endpoint's port, and keeps `run` going until its input ends. */
const HOLDER = 'console.log(process.env.REDIS_PORT); process.stdin.resume()';

const RELAY_PORT = 23_791;

/** The floor for a forwarder in Node: it passes bytes on without reading them. */
const RELAY = `const [host, port] = process.argv[1].split(':');
net.createServer({ noDelay: true }, (client) => {
  const server = net.connect({ host, port, noDelay: true });
  for (const [from, to] of [[client, server], [server, client]]) from.on('error', () => to.destroy()).pipe(to);
}).listen(${RELAY_PORT}, '127.0.0.1');`;

const LOADS = [
  { what: 'one connection, median latency', clients: 1, pipeline: 1, commands: 20_000 },
  { what: '50 connections', clients: 50, pipeline: 1, commands: 200_000 },
  { what: '50 connections, pipeline 16', clients: 50, pipeline: 16, commands: 2_000_000 },
] as const;

type Load = (typeof LOADS)[number];

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

/** @returns the median latency in ms for one connection, and otherwise commands per second */
async function measure(address: string, { clients, pipeline, commands }: Load): Promise<number> {
  const [host = '', port = ''] = address.split(':');
  const load = `-t set -d 100 -r 10000 --csv -c ${clients} -P ${pipeline} -n ${commands * SCALE}`.split(' ');
  const { stdout } = await execute('redis-benchmark', ['-h', host, '-p', port, ...load]);
  const cells = stdout.trim().split('\n').at(-1)?.replaceAll('"', '').split(',') ?? [];
  return Number(cells[clients === 1 ? 4 : 1]);
}

function rowsOf(
  { what, clients }: Load,
  [direct = 0, ours = 0, haproxy = 0, relay = 0]: readonly number[],
): BenchRow[] {
  const row = (peer: string, theirs: number, goal = 'none', met = true): BenchRow => ({
    what: `${what}, against ${peer}`,
    ours,
    theirs,
    ratio: ours / theirs,
    goal,
    met,
    unit: clients === 1 ? 'ms' : 'commands/s',
    runs: ROUNDS,
  });
  const judged =
    clients === 1
      ? [row('direct', direct, 'at most 0.2 ms more', ours - direct <= 0.2), row('HAProxy', haproxy)]
      : [row('direct', direct), row('HAProxy', haproxy, 'ratio >= 0.8', ours / haproxy >= 0.8)];
  return [...judged, row('a relay in Node', relay)];
}

async function memoryRow(what: string, pid: number | undefined): Promise<BenchRow> {
  const ours = Number(/VmHWM:\s+(\d+)/.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
  return { what, ours, unit: 'MB', goal: '< 150', met: ours < 150, runs: 1 };
}

/** `run --endpoint`, as it is shipped, beside a direct connection and HAProxy. It needs Linux. */
export async function run(say: Say): Promise<BenchResult> {
  const haproxyPath = await programOf('haproxy', ['haproxy']);
  await programOf('redis-benchmark', ['redis-tools']);
  await execute(process.execPath, ['scripts/build-npm.mjs'], { cwd: projectDir });
  const folder = await mkdtemp(join(tmpdir(), 'bench-forwarder-'));
  const options = 'run --endpoint --replicas 0 --image redis:8.6 --set persistence=none'.split(' ');
  const lab = spawn(
    process.execPath,
    ['dist-npm/main.js', ...options, '--', process.execPath, '-e', HOLDER],
    {
      cwd: projectDir,
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  const exited = once(lab, 'exit');
  const cleanUps: (() => unknown)[] = [];
  try {
    const [said] = await Promise.race([once(lab.stdout, 'data'), exited]);
    if (lab.exitCode !== null) throw new Error(`run --endpoint exited with ${lab.exitCode}`);
    const endpoint = `127.0.0.1:${Number(String(said))}`;
    const client = new Redis(`redis://${endpoint}`);
    cleanUps.push(() => client.disconnect());
    const direct = /laddr=(\S+)/.exec(String(await client.call('CLIENT', 'INFO')))?.[1] ?? '';
    const config = join(folder, 'haproxy.cfg');
    const timeouts = ['connect', 'client', 'server'].map((side) => `timeout ${side} 1m`);
    const lines = [
      'listen redis',
      'mode tcp',
      ...timeouts,
      `bind 127.0.0.1:${HAPROXY_PORT}`,
      `server master ${direct}`,
    ];
    await writeFile(config, `${lines.join('\n')}\n`);
    const haproxy = spawn(haproxyPath, ['-db', '-f', config], { stdio: 'inherit' });
    cleanUps.push(() => haproxy.kill());
    const relay = spawn(process.execPath, ['-e', RELAY, direct], { stdio: 'inherit' });
    cleanUps.push(() => relay.kill());
    const addresses = [direct, endpoint, `127.0.0.1:${HAPROXY_PORT}`, `127.0.0.1:${RELAY_PORT}`];
    const rows: BenchRow[] = [];
    for (const load of LOADS) {
      say(load.what);
      const samples = addresses.map((): number[] => []);
      for (let round = 0; round < ROUNDS; round++)
        for (const [i, address] of addresses.entries()) samples[i]?.push(await measure(address, load));
      rows.push(...rowsOf(load, samples.map(median)));
    }
    const commands = LOADS.reduce((sum, load) => sum + load.commands, 0) * ROUNDS * SCALE;
    rows.push(await memoryRow(`peak memory after ${commands.toLocaleString('en')} commands`, lab.pid));
    const value = Buffer.alloc(200 * 1024 * 1024, 'x');
    await client.set('large', value);
    if (!(await client.getBuffer('large'))?.equals(value))
      throw new Error('the large value came back changed');
    rows.push(await memoryRow('peak memory after a value of 200 MB as well', lab.pid));
    return { section: 'forwarder', rows };
  } finally {
    for (const cleanUp of cleanUps) cleanUp();
    lab.stdin.end();
    await exited;
    await rm(folder, { recursive: true });
  }
}
