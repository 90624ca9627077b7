import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { Scratch } from '../../../fixtures/client-programs';
import { cli, start } from '../../../fixtures/command-line';
import { currentCompose } from '../../../lab/engines/compose';
import { freePort } from '../../../lab/free-port';
import { projectDir } from '../../../lab/paths';
import { uniqueName } from '../../../lab/run-record';

const scratch = new Scratch();
afterAll(() => scratch.dispose());

const SINGLE = ['run', '--image', 'redis:8.0', '--replicas', '0'];
const FREEZE = [...SINGLE, '--drill', 'freeze'];
const CONNECT = `const redis = new (require('ioredis').Redis)(process.env.REDIS_URL);`;
const WRITER = `${CONNECT} setInterval(() => redis.incr('n'), 100);`;
const IDLE = 'setInterval(() => {}, 1000)';
const ADDRESS = /connect to 127\.0\.0\.1:\d+, the address in the variable REDIS_URL/g;

test('a late program is told its address and is still drilled; a single server points to the endpoint', async () => {
  const go = join(dirname(scratch.file('late', '')), 'go');
  const late = `console.log('port', process.env.REDIS_PORT);
    const timer = setInterval(() => {
      if (!require('fs').existsSync(process.argv[1])) return;
      clearInterval(timer); ${WRITER}
    }, 100);`;
  const drill = start(...FREEZE, '--auth', 'password', '--', 'node', '-e', late, go);
  for await (const line of drill.lines) if (line.includes('Still waiting')) scratch.file('go', '');
  const { code, stdout, stderr } = await drill.ended;
  expect(stderr).toMatch(/port (\d+)\n.*connect to 127\.0\.0\.1:\1,/s);
  expect(stderr).not.toContain('redis://');
  expect(stdout).toMatch(/No failover was tried.*--endpoint/s);
  expect(code).toBe(0);
});

test('the hint also comes while a URL does not answer, and again when time is up', {
  tags: ['release'],
}, async () => {
  const request = ['--request', `http://127.0.0.1:${await freePort()}/`];
  const { code, stderr } = await cli(...FREEZE, ...request, '--timeout', '20s', '--', 'node', '-e', IDLE);
  expect([code, stderr.match(ADDRESS)?.length], stderr).toEqual([1, 2]);
});

test.each([
  ['without connecting', '', 1],
  ['while the drill prepares itself', `${WRITER} setTimeout(process.exit, 1500);`, undefined],
  [
    'after some work and a long pause',
    `${CONNECT} redis.get('n'); setTimeout(process.exit, 9000);`,
    undefined,
  ],
])(
  'a program that exits %s gets the hint only if it never connected',
  { tags: ['release'] },
  async (_, program, hints) => {
    const { code, stderr } = await cli(...FREEZE, '--', 'node', '-e', program);
    expect(stderr).toContain('exited with code 0 before the drill began');
    expect([code, stderr.match(ADDRESS)?.length]).toEqual([1, hints]);
  },
);

test('the refusal to kill a single server points to the endpoint', { tags: ['release'] }, async () => {
  const { code, stderr } = await cli(
    ...SINGLE,
    '--set',
    'persistence=rdb',
    '--drill',
    'kill',
    '--',
    'node',
    '-e',
    WRITER,
  );
  expect([code, stderr]).toEqual([1, expect.stringMatching(/is not possible.*run --endpoint/)]);
});

const PROJECT = `services:
  cache: { image: "redis:8.0" }
  shop:
    image: "redis:8.0"
    depends_on: [cache]
    environment: { REDIS_URL: "redis://cache:6379" }
    command: [sh, -c, 'trap exit TERM; while true; do redis-cli -u "$$REDIS_URL" incr n >/dev/null 2>&1; sleep 0.2; done']
`;

test('the override and the command that are printed for Compose pass, word for word', {
  tags: ['release', 'docker', 'linux'],
}, async () => {
  const cwd = dirname(scratch.file('compose.yaml', PROJECT));
  const PATH = [await currentCompose(), process.env.PATH].join(delimiter);
  const env = { ...process.env, PATH, COMPOSE_PROJECT_NAME: uniqueName('t-compose') };
  /** Presses Ctrl+C when it is told to run something else. */
  const type = async (line: string): Promise<{ code: number; output: string }> => {
    const ours = `${process.execPath} ${join(projectDir, 'dist/command-line.js')}`;
    const child = spawn('sh', ['-c', `exec ${line.replace(/^redis-topology-lab/, ours)} 2>&1`], { cwd, env });
    let output = '';
    child.stdout.on('data', (chunk) => {
      output += chunk;
      if (output.includes('Then run:') && !child.killed) child.kill('SIGINT');
    });
    const [code] = await once(child, 'close');
    return { code, output };
  };
  onTestFinished(async () => void (await type('docker-compose down -v -t 0')));

  const first = await type('redis-topology-lab run --image redis:8.0 --drill kill -- docker-compose up');
  const [, file = '', override = '', command = ''] =
    /Save this as (\S+):\n(.*)Then run:\n +([^\n]+)/s.exec(first.output) ?? [];
  expect(override, first.output).toMatch(/^ +services:\n +shop:\n/);
  scratch.file(file, override);
  const { code, output } = await type(command);
  expect(output).toMatch(/docker-compose came back after/);
  expect(code, output).toBe(0);
});

test('a planned failover that fails ends with the reason too', { tags: ['release'] }, async () => {
  const drill = ['--endpoint', '--drill', 'failover', '--old-connections', 'keep', '--hold', '1s'];
  const program = `${CONNECT} setInterval(() => redis.incr('n').catch(() => {}), 100);`;
  const { code, stdout } = await cli(
    'run',
    '--image',
    'redis:8.0',
    '--shape',
    'replication',
    ...drill,
    '--',
    'node',
    '-e',
    program,
  );
  expect([code, stdout]).toEqual([
    1,
    expect.stringMatching(
      /reconnectOnError.*\n\nThe drill failed\. Your ioredis program did not come back\. INCR n now gets READONLY\.\n$/s,
    ),
  ]);
});
