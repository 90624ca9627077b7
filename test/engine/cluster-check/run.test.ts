import { readFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { cli } from '../cli/command-line';
import { Scratch } from '../connection-code/client-programs';

const scratch = new Scratch();
afterAll(() => scratch.dispose());

const check = (commands: string, options: readonly string[] = [], exitCode = 0) => {
  const program = `const tls = process.env.REDIS_CA_FILE && { ca: fs.readFileSync(process.env.REDIS_CA_FILE) };
    const redis = new (require('ioredis'))(process.env.REDIS_URL, { tls });
    console.log('own output');
    Promise.all([${commands}]).then(() => process.exit(${exitCode}));`;
  return cli(
    'run',
    '--check-cluster',
    '--image',
    'redis:8.0',
    ...options,
    '--',
    process.execPath,
    '-e',
    program,
  );
};

const TROUBLE = "redis.mget('user:1:name', 'user:1:cart'), redis.flushdb()";

test('findings fail the run in every format, until they are accepted', async () => {
  const [junit, markdown] = [scratch.file('a.xml', ''), scratch.file('a.md', '')];
  const failed = await check(TROUBLE, [
    '--junit',
    junit,
    '--markdown',
    markdown,
    '--tls',
    '--auth',
    'password',
  ]);
  expect(failed.code, failed.stderr).toBe(1);
  for (const report of [failed.stdout, readFileSync(markdown, 'utf8'), readFileSync(junit, 'utf8')]) {
    expect(report).toContain('MGET user:*:cart user:*:name  (1×, ioredis)');
    expect(report).toContain('user:{1}:name, user:{1}:cart');
    expect(report).toContain('run --shape cluster --image redis:8.0 --auth password --tls --');
  }
  expect(readFileSync(junit, 'utf8')).toContain('<testsuites tests="3" failures="2">');

  const accept = scratch.file('accept.json', '["MGET user:*", "flushdb", // only in tests\n "KEYS",]');
  const accepted = await check(TROUBLE, ['--accept', accept, '--json']);
  expect(accepted.code).toBe(0);
  expect(JSON.parse(accepted.stdout)).toMatchObject({
    verdict: 'passed',
    commands: 2,
    unusedAccepted: ['KEYS'],
  });
  expect(accepted.stderr).toContain('own output');
});

test('a program that fails keeps its exit code, and its check is incomplete', async () => {
  const { code, stdout } = await check("redis.get('a')", ['--json'], 7);
  expect([code, JSON.parse(stdout).verdict]).toEqual([7, 'incomplete']);
});

test('a program that only connects fails the run, and replaces an earlier report', async () => {
  const junit = scratch.file('b.xml', 'passed');
  const { code, stderr } = await check('redis.ping()', ['--junit', junit]);
  expect([code, stderr]).toEqual([1, expect.stringContaining('nothing was checked')]);
  expect(readFileSync(junit, 'utf8')).toContain('failures="1"');
});
