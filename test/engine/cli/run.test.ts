import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { findCreatedTopology } from '../../../src/core/monitor/known-topologies';
import { ByHand } from '../../fixtures/by-hand';
import { COMMAND, cli, type Started, start } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';
import { serverImage } from '../../lab/chosen-image';
import { projectDir } from '../../lab/paths';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const IMAGE = ['--image', serverImage('redis:8.8')];

/** A program for `node -e` that writes through the sentinels, as an application would. */
const APPLICATION = `
const Redis = require('ioredis');
const sentinels = process.env.REDIS_SENTINELS.split(',').map((one) => {
  const [host, port] = one.split(':');
  return { host, port };
});
const redis = new Redis({ sentinels, name: process.env.REDIS_SENTINEL_MASTER, password: process.env.REDIS_PASSWORD });
redis.set('a', 'b').then(async () => {
  console.log(process.env.REDIS_TOPOLOGY, await redis.get('a'));
  process.exit(7);
});`;

test('a program gets a topology of its own, which is gone when it has ended, and its exit code is passed on', {
  tags: ['core'],
}, async () => {
  const made = ['--shape', 'sentinel', '--password', ...IMAGE];
  const { code, stdout, stderr } = await cli('run', ...made, '--', process.execPath, '-e', APPLICATION);
  expect({ code, stdout, stderr }).toEqual({
    code: 7,
    stdout: expect.stringMatching(/^run-\w+ b\n$/),
    stderr: '',
  });
  expect(await fixture.leftovers(stdout.split(' ')[0] ?? '')).toEqual([]);
});

test('the exit code is also passed on if a container of the program keeps the network from being removed', {
  tags: ['docker', 'posix'],
}, async () => {
  const hand = new ByHand();
  onTestFinished(() => hand.dispose());
  await hand.run('app', 'redis:8.8');
  const program = `echo $REDIS_TOPOLOGY; docker network connect $REDIS_TOPOLOGY ${hand.name('app')} && exit 7`;
  const { code, stdout, stderr } = await cli('run', '--replicas', '0', ...IMAGE, '--', 'sh', '-c', program);
  const name = stdout.trim();
  await hand.docker('network', 'disconnect', name, hand.name('app'));
  expect.soft(code).toBe(7);
  expect.soft(stderr).toContain(`Network ${name} could not be removed`);
  expect.soft(stderr).toContain('The next run tries again');
  expect(await cli('run', '--replicas', '0', ...IMAGE, '--', 'true')).toMatchObject({ code: 0 });
  expect(await fixture.leftovers(name)).toEqual([]);
});

/** A program that runs until it is told to end. It counts how often it is told. */
const PATIENT = `
let told = 0;
for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, () => {
    told++;
    setTimeout(() => {
      console.log('told', told);
      process.exit(5);
    }, 200);
  });
console.log(process.env.REDIS_TOPOLOGY, process.pid, '.');
setInterval(() => {}, 1000);`;

/** Starts a run, and waits until its program is at work. */
async function patient(...options: string[]): Promise<Started & { name: string; pid: number }> {
  const started = start('run', ...IMAGE, ...options, '--', process.execPath, '-e', PATIENT);
  const [, name = '', pid] = await started.says(/(run-\w+) (\d+) \./);
  return { ...started, name, pid: Number(pid) };
}

test('what a killed run left behind is removed by the next one, but nothing whose owner lives', async () => {
  const [killed, suspended] = await Promise.all([patient(), patient()]);
  suspended.child.kill('SIGSTOP');
  killed.child.kill('SIGKILL');
  // Its program goes on, as it would without us.
  process.kill(killed.pid, 'SIGKILL');
  const temporaryState = async () => {
    await fixture.monitor.relistTopologies();
    return findCreatedTopology(fixture.monitor, killed.name)?.temporaryState;
  };
  await expect.poll(temporaryState, { timeout: 10_000 }).toBe('abandoned');
  expect(await fixture.leftovers(killed.name)).not.toEqual([]);

  expect(await cli('run', ...IMAGE, '--', 'true')).toEqual({ code: 0, stdout: '', stderr: '' });
  expect(await fixture.leftovers(killed.name)).toEqual([]);
  expect((await fixture.leftovers(suspended.name)).length).toBeGreaterThan(0);

  suspended.child.kill('SIGCONT');
  suspended.child.kill('SIGTERM');
  expect(await suspended.ended).toMatchObject({ code: 5, stdout: expect.stringContaining('told 1') });
  expect(await fixture.leftovers(suspended.name)).toEqual([]);
});

test('four runs at once do not disturb each other', { tags: ['release'] }, async () => {
  const program = ['sh', '-c', 'echo $REDIS_TOPOLOGY $REDIS_PORT'];
  const shapes = ['sentinel', 'cluster', 'cluster', 'replication'];
  const runs = await Promise.all(shapes.map((shape) => cli('run', ...IMAGE, '-s', shape, '--', ...program)));
  for (const run of runs) expect(run).toMatchObject({ code: 0, stderr: '' });
  expect(new Set(runs.map(({ stdout }) => stdout)).size).toBe(4);
});

test('Ctrl-C ends a creation and leaves nothing', async () => {
  const run = start('--verbose', 'run', ...IMAGE, '-s', 'cluster', '--', 'true');
  let name = '';
  for await (const line of run.lines) {
    name ||= /Creating the network (\S+)/.exec(line)?.[1] ?? '';
    if (line.startsWith('Starting')) break;
  }
  run.child.kill('SIGINT');
  expect(await run.ended).toMatchObject({ code: 130, stdout: '' });
  expect(name).not.toBe('');
  expect(await fixture.leftovers(name)).toEqual([]);
});

test('a closed terminal ends a creation and leaves nothing', { tags: ['release'] }, async () => {
  const command = `${COMMAND} --verbose run ${IMAGE.join(' ')} -s cluster -- true`;
  const terminal = spawn('script', ['-qfec', command, '/dev/null'], { cwd: projectDir });
  let name = '';
  for await (const line of createInterface(terminal.stdout)) {
    name ||= /Creating the network (\S+)/.exec(line)?.[1] ?? '';
    if (line.startsWith('Starting')) break;
  }
  terminal.kill('SIGKILL');
  expect(name).not.toBe('');
  await expect.poll(() => fixture.leftovers(name), { timeout: 30_000 }).toEqual([]);
});

test('a program that does not end in time is stopped, and its topology removed', {
  tags: ['release'],
}, async () => {
  const run = await patient('--timeout', '20s');
  const { code, stderr, stdout } = await run.ended;
  expect({ code, stderr, stdout }).toEqual({
    code: 1,
    stderr: `${process.execPath} did not end in time and was stopped\n`,
    stdout: expect.stringContaining('told 1'),
  });
  expect(await fixture.leftovers(run.name)).toEqual([]);
});

test('a missing image, program or engine, or a bad option, gets a command-line message and a failing exit code', async () => {
  const missing = await cli('run', '--image', 'redis:no-such-tag', '--', 'true');
  expect(missing.code).toBe(1);
  expect(missing.stderr).toMatch(
    /^Image redis:no-such-tag could not be pulled: .*\nChoose another image with --image\.\n$/,
  );
  expect(await cli('run', ...IMAGE, '--', 'no-such-program')).toMatchObject({
    code: 1,
    stderr: 'no-such-program could not be started: spawn no-such-program ENOENT\n',
  });
  expect(await cli('run', '--masters', 'many', '--', 'true')).toMatchObject({ code: 2 });
  const nobody = await cli('--engine', 'unix:///no/such.sock', 'ls');
  expect(nobody.code).toBe(1);
  expect(nobody.stderr).toContain('Choose another engine with --engine');
});

test('a command whose standard output is closed early exits with 0 and prints no error', {
  tags: ['release'],
}, async () => {
  const run = start('ls', '--json');
  run.child.stdout?.destroy();
  await once(run.child, 'exit');
  expect(await run.ended).toMatchObject({ code: 0, stderr: '' });
});

test('a result that cannot be written is a failure', { tags: ['release'] }, async () => {
  const shell = spawn('sh', ['-c', `${COMMAND} ls --json > /dev/full`], { cwd: projectDir });
  expect(await once(shell, 'exit')).toEqual([1, null]);
});

test('--keep-on-failure keeps the topology of a program that failed, also through the next run', {
  tags: ['release'],
}, async () => {
  const run = (code: number, ...options: string[]) => {
    const program = `console.log(process.env.REDIS_TOPOLOGY, process.env.REDIS_SENTINEL_MASTER); process.exit(${code})`;
    return cli('run', ...IMAGE, '--keep-on-failure', ...options, process.execPath, '-e', program);
  };
  const failed = await run(
    3,
    ...'--shape sentinel --replicas 1 --sentinels 1 --master-name mymaster'.split(' '),
  );
  const [name = '', master] = failed.stdout.trim().split(' ');
  onTestFinished(async () => void (await cli('down', name)));
  expect(failed).toMatchObject({
    code: 3,
    stderr: expect.stringContaining(`redis-topology-lab down ${name}`),
  });
  expect(master).toBe('mymaster');
  const passed = await run(0, '--replicas', '0');
  expect(passed).toMatchObject({ code: 0, stderr: '' });
  expect(await fixture.leftovers(passed.stdout.split(' ')[0] ?? '')).toEqual([]);
  expect((await cli('logs', name, 'sentinel')).stdout).toContain('+monitor master mymaster');
});
