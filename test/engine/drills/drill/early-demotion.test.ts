import { readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { COMMAND, cli, succeed } from '../../../fixtures/command-line';
import { quickFailover } from '../../../fixtures/fixture';
import { uniqueName } from '../../../lab/run-record';

const EARLY = /told\sa\ssentinel\snot\sto\swait/;

const QUICK = Object.entries(quickFailover(1000)).flatMap(([name, value]) => ['--set', `${name}=${value}`]);

const WRITER = `
const { Redis } = require('ioredis');
const connect = (...args) => new Redis(...args).on('error', () => {});
const redis = connect(process.env.REDIS_URL, { socketTimeout: 1000 });
setInterval(() => redis.incr('visits').catch(() => {}), 100);`;

const drill = (options: readonly string[], program = WRITER) =>
  cli('run', '--image', 'redis:8.0', ...QUICK, '--drill', 'freeze', ...options, '--', 'node', '-e', program);

test('the old master is demoted early once the program has left it, and each phase and the failed limit are printed', async () => {
  const name = uniqueName('t-early');
  onTestFinished(async () => void (await cli('down', name)));
  const report = join(tmpdir(), `${name}.md`);
  onTestFinished(() => rmSync(report, { force: true }));
  const kept = ['--set', `name=${name}`, '--keep-on-failure', '--markdown', report];
  const { code, stdout, stderr } = await drill(['--endpoint', '--max-program-outage', '300ms', ...kept]);
  expect(readFileSync(report, 'utf8'), stderr).toMatch(EARLY);
  expect(stdout).not.toMatch(EARLY);
  expect(stdout).toMatch(
    /\nThe drill failed\. Your ioredis program: [^.]*(?:\.\d+)? s; the limit is 300 ms\.\n$/,
  );
  expect(code).toBe(1);
  expect(stderr.replace(new RegExp(`${name}\\S*`, 'g'), 'X').match(/(?<=^… ).*/gm)).toEqual([
    'Preparing the topology',
    'Waiting for your program to use X',
    'Writing to X',
    'Freezing X',
    'Waiting for a replica to take over',
    'Holding the fault until your programs have moved',
    'Unpausing X',
    'Waiting for X to recover',
    'Checking the written keys',
  ]);

  expect(await succeed('logs', name)).toContain('+convert-to-slave');
  const { REDIS_SENTINELS } = JSON.parse(await succeed('env', name, '--json'));
  for (const address of REDIS_SENTINELS.split(',')) {
    const sentinel = new Redis(`redis://${address}`);
    onTestFinished(() => sentinel.disconnect());
    expect(String(await sentinel.call('SENTINEL', 'DEBUG'))).toMatch(
      /INFO-PERIOD,10000,.*PUBLISH-PERIOD,2000,/,
    );
  }
});

test('the old master is also demoted early after a kill, on Valkey, with users', {
  tags: ['release'],
}, async () => {
  const options = ['--endpoint', '--drill', 'kill', '--image', 'valkey/valkey:9.1', '--auth', 'users'];
  expect(await drill([...options, '--verbose'])).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(EARLY),
  });
});

const SENTINEL_CLIENT = `
const sentinels = env.REDIS_SENTINELS.split(',').map((one) => ({ host: one.split(':')[0], port: +one.split(':')[1] }));
const other = new (require('ioredis').Redis)({ sentinels, name: env.REDIS_SENTINEL_MASTER, failoverDetector: true, connectionName: 'other' });
other.on('error', () => {});
setInterval(() => other.incr('orders').catch(() => {}), 100);`;

const LOOK_UP = `const env = JSON.parse(require('child_process').execSync(${JSON.stringify(`${COMMAND} env --json `)} + process.env.REDIS_TOPOLOGY));`;

test.each([
  ['keeps an idle connection to it', ['--endpoint'], `${WRITER} connect(process.env.REDIS_URL);`],
  ['counts replicas', ['--endpoint'], `${WRITER} setInterval(() => redis.wait(1, 50).catch(() => {}), 200);`],
  ['bypasses the endpoint', ['--endpoint'], `${LOOK_UP} ${WRITER} ${SENTINEL_CLIENT}`],
  ['knows the nodes', ['--shape', 'sentinel'], `const { env } = process; ${SENTINEL_CLIENT}`],
])(
  'the old master returns at its usual pace for a program that %s',
  { tags: ['release'] },
  async (_, options, program) => {
    const { stdout, stderr } = await drill([...options, '--verbose'], program);
    expect(stdout, stderr).toContain('✔ The topology recovers');
    expect(stdout).not.toMatch(EARLY);
  },
);
