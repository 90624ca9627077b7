import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { WORKING_PROJECTS } from '../../../engine/compose/working-projects';
import { BROKEN, Folder, replicaOf, WORKING } from './folder';
import { compose, linterOf, MASTER_AT, SENTINEL, SUBNET, server } from './project';

const WATCHED = {
  'compose.yaml': compose({ master: '', replica: server('--replicaof 127.0.0.1 6379'), s: SENTINEL }),
  's.conf': 'sentinel monitor main 127.0.0.1 6379 1\n',
};

const NODES = Object.fromEntries(['a', 'b', 'c'].map((name) => [name, server('--cluster-enabled yes')]));
const CREATE = 'redis-cli --cluster create a:6379 b:6379 c:6379';
const cluster = (command: string, more = {}): string =>
  compose({ ...NODES, ...more, init: ['depends_on: [a, b, c]', `command: ${command}`] });

test('--fix-safe is advised for a safe fix, and applies it', async () => {
  const folder = new Folder({ 'compose.yaml': cluster(CREATE) });
  expect((await folder.lint()).stdout).toMatch(/lint --fix-safe\n$/);
  expect((await folder.lint('--fix-safe', '--diff')).stdout).toContain('--cluster-yes');
  expect(folder.read('compose.yaml')).toBe(cluster(CREATE));
  expect((await folder.lint('--fix-safe')).code).toBe(0);
  expect(folder.read('compose.yaml')).toContain('--cluster-yes');
});

test('--fix says what its fixes can cost', async () => {
  const { stdout } = await new Folder(WATCHED).lint('--fix');
  expect(stdout).toContain('only one copy of the project');
  expect(stdout).toContain('loses the keys that only it has');
});

const FOLLOWS = server('--replicaof master 6379');
const DATA = 'volumes: [./data:/data]';

test.each([
  ['a replica that may have saved keys', `${BROKEN}    ${DATA}\n`, /replica would lose/],
  ['a writable replica', replicaOf('localhost 6379 --replica-read-only no'), /replica would lose/],
  [
    'the master of a replica with saved keys',
    compose({ master: server('--daemonize yes'), replica: [FOLLOWS, DATA] }),
    /replica would lose/,
  ],
  ['a new role', compose({ master: '', b: 'environment: [REDIS_REPLICATION_MODE=slave]' }), /b would lose/],
  ['one of two possible masters', `${BROKEN}  cache: {image: "redis:7.4"}\n`, /master that you mean/],
  ['a replica that may have keys in an anonymous volume', BROKEN, /anonymous volume/],
  [
    'a master that does not start',
    compose({ master: server('--daemonize yes'), replica: FOLLOWS }),
    /replicas replace/,
  ],
  [
    'a server in protected mode',
    compose({ master: server('--protected-mode yes'), replica: FOLLOWS }),
    /who can reach/,
  ],
  [
    'a data folder',
    compose(
      { master: [server('--dir /var/lib/redis'), 'volumes: [kept:/var/redis]'], replica: FOLLOWS },
      'volumes: {kept: {}}',
    ),
    /--dir \/var\/redis.*where the server keeps its data/s,
  ],
  ['a creation in a script', cluster(`sh -c "sleep 5 && ${CREATE}"`), /what follows it runs/],
  [
    'a creation with replicas',
    cluster(`${CREATE} d:6379 e:6379 f:6379 --cluster-replicas 1`, { d: NODES.a, e: NODES.a, f: NODES.a }),
    /may become replicas/,
  ],
  [
    'a published server',
    compose({ master: [server('--bind 127.0.0.1'), 'ports: ["6379:6379"]'], replica: FOLLOWS }),
    /who can reach/,
  ],
  ['a new service', compose({ a: server('--cluster-enabled yes') }), /more containers/],
])('the fix for %s is only offered, with its cost', async (_, content, cost) => {
  const folder = new Folder({ 'compose.yaml': content });
  const { stdout } = await folder.lint('--fix-safe');
  expect(folder.read('compose.yaml')).toBe(content);
  expect(stdout).toMatch(cost);
  expect(stdout).toMatch(/lint --fix\n$/);
});

test.each(Object.entries(WORKING_PROJECTS))('a working project has no safe fix: %s', (_, { files }) => {
  const own = Object.entries(files).map(([name, content]) => [name, content.replaceAll('NET.', '10.215.0.')]);
  expect(linterOf(Object.fromEntries(own)).planFix('safe').fix).toBeUndefined();
});

test('the fix of a sentinel’s file says that it runs as root', () => {
  const sentinel = ['volumes: [./s.conf:/s.conf:ro]', 'command: redis-sentinel /s.conf'];
  const files = {
    'compose.yaml': compose({ master: MASTER_AT, s: sentinel }, SUBNET),
    's.conf': 'sentinel monitor main 10.5.0.10 6379 1\n',
  };
  expect(linterOf(files).result.problems).toMatchObject([
    { fixIsSafe: false, fixRisk: { key: expect.stringContaining('as root') } },
  ]);
});

test('a safe fix leaves alone a command that an application shares', async () => {
  const content = `${cluster(`&create ${CREATE}`)}  web: {image: node, environment: {NOTE: *create}}\n`;
  const folder = new Folder({ 'compose.yaml': content });
  await folder.lint('--fix-safe');
  expect(parse(folder.read('compose.yaml')).services.web.environment.NOTE).toBe(CREATE);
});

test('--fix keeps the address that the file of a second machine needs', async () => {
  const replica = ['volumes: [./r.conf:/r.conf]', server('/r.conf')];
  const conf = 'replicaof 192.168.63.10 6379\n';
  const folder = new Folder({
    'compose.yaml': compose({ master: MASTER_AT, a: replica }, SUBNET),
    'compose-second.yaml': compose({ b: replica }),
    'r.conf': conf,
  });
  expect((await folder.lint('--fix')).stdout).toContain('compose-second.yaml shares the file');
  expect(folder.read('r.conf')).toBe(conf);
});

test('a fix that cannot be made is not advised, and says why', async () => {
  const node = ['volumes: [./n.conf:/n.conf]', server('/n.conf')];
  const folder = new Folder({
    'compose.yaml': compose({ a: node }),
    'n.conf': 'cluster-enabled yes\nrequirepass tulip-4711\n',
  });
  for (const args of [[], ['--fix'], ['--diff']]) {
    const { output } = await folder.lint(...args);
    expect(output).toContain('not fixed, because a password would be copied to another file');
    expect(output).not.toContain('--fix');
  }
});

test('--max-warnings fails a run that has more', async () => {
  const folder = new Folder({ 'compose.yaml': replicaOf('$HOST 6379') });
  const codes = [];
  for (const count of ['1', '0']) codes.push((await folder.lint('--max-warnings', count)).code);
  expect(codes).toEqual([0, 1]);
  await expect(folder.lint('--max-warnings', 'few')).rejects.toThrow('Use a whole number');
});

test('a name is shown whole although the password is a part of it', async () => {
  const content = compose({ master: server('--requirepass copy'), 'redis-copy1': FOLLOWS });
  expect((await new Folder({ 'compose.yaml': content }).lint()).stdout).toContain(
    'redis-copy1 would be unable',
  );
});

test('a no-break space in the indentation is named', async () => {
  const { stdout } = await new Folder({ 'compose.yaml': WORKING.replaceAll('  ', '\u00a0 ') }).lint();
  expect(stdout).toMatch(/^compose.yaml:2:1: .*U\+00A0 NO-BREAK SPACE/);
});

test('the masters of two topologies are advised, and get, different addresses', () => {
  const watched = (master: string) => ({
    [master]: '',
    [`${master}-copy`]: server(`--replicaof ${master} 6379`),
    [`${master}-s`]: `command: sh -c 'echo sentinel monitor ${master} ${master} 6379 1 >/tmp/s.conf; exec redis-sentinel /tmp/s.conf'`,
  });
  const linter = linterOf(compose({ ...watched('one'), ...watched('two') }));
  const addressesIn = (said: unknown) => new Set(JSON.stringify(said).match(/ipv4_address: [\d.]+/g));
  expect(addressesIn(linter.result.problems).size).toBe(2);
  expect(addressesIn(linter.planFix('all').fix?.diff)).toEqual(addressesIn(linter.result.problems));
});

test('the command that is suggested for an offered fix adds no subnet', async () => {
  const folder = new Folder({
    ...WATCHED,
    'compose.yaml': `${WATCHED['compose.yaml']}  cache: {image: "redis:7.4"}\n`,
  });
  const [, flags = ''] = /lab lint (.*)\n$/.exec((await folder.lint()).stdout) ?? [];
  expect((await folder.lint(...flags.split(' '))).code).toBe(0);
  expect(folder.read('compose.yaml')).not.toContain('subnet');
});
