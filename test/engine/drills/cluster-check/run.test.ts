import { readFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { Scratch } from '../../../fixtures/client-programs';
import { cli } from '../../../fixtures/command-line';
import { freePort } from '../../../lab/free-port';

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
  const password = scratch.file('password', 'secret');
  const failed = await check(TROUBLE, [
    '--junit',
    junit,
    '--markdown',
    markdown,
    '--tls',
    '--password-file',
    password,
  ]);
  expect(failed.code, failed.stderr).toBe(1);
  for (const report of [failed.stdout, readFileSync(markdown, 'utf8'), readFileSync(junit, 'utf8')]) {
    expect(report).toContain('MGET user:*:cart user:*:name  (1×, ioredis)');
    expect(report).toContain('user:{1}:name, user:{1}:cart');
    expect(report).toContain(
      `run --shape cluster --image redis:8.0 --auth password --password-file ${password} --tls --`,
    );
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
  expect([code, stderr]).toEqual([1, expect.stringMatching(/nothing was checked.*--port 6379/s)]);
  expect(readFileSync(junit, 'utf8')).toContain('failures="1"');
});

const PIPELINE = "redis.ping().then(() => redis.pipeline().get('item:1').get('item:2').exec())";

test('a pipeline across nodes and refused commands are seen, and fail the run only with --strict', {
  tags: ['release'],
}, async () => {
  const commands = `${PIPELINE}.then(() => redis.call('NO.SUCH', 'private').catch(() => {}))`;
  const lenient = await check(commands, ['--json']);
  expect(lenient.code, lenient.stderr).toBe(0);
  expect(JSON.parse(lenient.stdout)).toMatchObject({
    verdict: 'depends',
    findings: [{ id: 'PIPELINE item:*', outcome: 'depends', programs: ['ioredis'] }],
    refusedCommands: [{ command: 'NO.SUCH', reason: 'unknown command', count: 1 }],
  });
  expect(lenient.stdout.replace(/"next":.*/, '')).not.toContain('private');

  const junit = scratch.file('c.xml', '');
  const strict = await check(commands, ['--strict', '--junit', junit]);
  expect(strict.code).toBe(1);
  expect(readFileSync(junit, 'utf8')).toMatch(
    /classname="Check for Cluster" name="PIPELINE item:\* \(pipeline, depends\)"[^>]*>\s*<failure/,
  );
});

/** Sends a command from a container in the topology's network. */
const fromNetwork = (command: string): string =>
  `(({ REDIS_TOPOLOGY: name, REDIS_PORT: port }) => child_process.execSync(
    \`docker run --rm --network \${name} redis:8.0 redis-cli -e -h \${name}-\${port} -p \${port} ${command}\`))(process.env)`;

test('a port that is built in leads through the forwarder, and in its network to the server', {
  tags: ['release'],
}, async () => {
  const port = await freePort();
  const builtIn = `new (require('ioredis'))(${port}, '127.0.0.1')`;
  const { stdout, stderr } = await check(
    `${fromNetwork('MGET a b')}, ((redis) => ${PIPELINE})(${builtIn}), console.log('port', process.env.REDIS_PORT)`,
    ['--port', `${port}`],
  );
  expect(stdout, stderr).toMatch(
    /MGET a b .*Possible pipeline: item:\* .*did not use the port in REDIS_URL/s,
  );
  expect(stdout).toContain(`port ${port}\n`);
  expect(stdout).toContain(`--port ${port} -- ${process.execPath} …`);
});

test.for(['0', '1'])(
  'REDIS_PORT is also the server’s port in its network, with %s replicas',
  { tags: ['release'] },
  async (replicas) => {
    const { stdout, stderr } = await check(fromNetwork('MGET a b'), ['--replicas', replicas]);
    expect(stdout, stderr).toContain('MGET a b  (1×)');
  },
);

test('the last commands of a program are checked, although it does not wait for their replies', {
  tags: ['release'],
}, async () => {
  const program = `const socket = net.connect(process.env.REDIS_PORT, '127.0.0.1', () =>
    socket.write('MSETNX a 1 b 2\\r\\n', () => process.exit(0)));`;
  const { code, stdout } = await cli(
    'run',
    '--check-cluster',
    '--image',
    'redis:8.0',
    '--',
    process.execPath,
    '-e',
    program,
  );
  expect([code, stdout]).toEqual([1, expect.stringContaining('MSETNX a b')]);
});

test('flushes between tests are called clean-up, and still count until they are accepted', {
  tags: ['release'],
}, async () => {
  const { code, stdout } = await check("redis.get('a'), redis.flushdb()");
  expect([code, stdout]).toEqual([1, expect.stringContaining('seems to be only your tests’ clean-up')]);
  expect(stdout).not.toContain('Not ready');
});
