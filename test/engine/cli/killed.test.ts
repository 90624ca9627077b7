import { expect, test, vi } from 'vitest';
import type { TopologySnapshot } from '../../../src/core/model/snapshot';
import { cli, start, succeed } from '../../fixtures/command-line';
import { docker } from '../../fixtures/docker-command';
import { headOf } from '../../fixtures/shards';
import { topologiesPerTest } from '../../fixtures/topologies-per-test';

vi.setConfig({ testTimeout: 120_000 });

const { fixture, create } = topologiesPerTest();

const running = async ({ name }: TopologySnapshot): Promise<string[]> =>
  (await docker('ps', '--filter', `name=${name}-`, '--format', '{{.Names}}')).split('\n');

/** Starts a command, and keeps the replica that it adds waiting for its data. @returns what ends the command */
async function holdWhileAdding(
  t: TopologySnapshot,
  ...args: readonly string[]
): Promise<(signal?: NodeJS.Signals) => Promise<void>> {
  const set = (...settings: readonly string[]) => fixture.run(headOf(t), 'CONFIG', 'SET', ...settings);
  await set('repl-diskless-sync', 'yes', 'repl-diskless-sync-max-replicas', '0');
  await set('repl-diskless-sync-delay', '100');
  const command = start(...args);
  await expect.poll(() => running(t), { timeout: 30_000 }).toHaveLength(t.nodes.length + 1);
  return async (signal = 'SIGKILL') => {
    command.child.kill(signal);
    await command.ended;
    await set('repl-diskless-sync-delay', '0');
  };
}

/** The kinds of problems for which `status` fails. */
async function problemsOf(name: string): Promise<string[]> {
  const { code, stdout } = await cli('status', name, '--json');
  expect(code).toBe(1);
  const { findings } = JSON.parse(stdout) as { findings: { id: string; severity: string }[] };
  return findings.flatMap(({ id, severity }) => (severity === 'info' ? [] : id.split('/').slice(0, 1)));
}

test.for([
  { strategy: [], replicas: 1 },
  { strategy: ['--strategy', 'finish'], replicas: 2 },
])(
  'status names an addition that was killed, and repair $strategy ends it',
  async ({ strategy, replicas }) => {
    const t = await create('replication', 'redis:8.0', { replicas: 1 });
    const kill = await holdWhileAdding(t, 'add', t.name, 'replica');
    await kill();
    const added = (await running(t)).find((name) => !t.nodes.some((node) => node.name === name));
    expect(await problemsOf(t.name)).toEqual(['unfinished-addition']);
    expect((await cli('add', t.name, 'replica')).stderr).toContain(
      `Adding ${added} was interrupted. Finish or undo that with “repair”.`,
    );

    await succeed('repair', t.name, '--yes', ...strategy);
    expect(await running(t)).toHaveLength(1 + replicas);
    expect(String(await fixture.run(headOf(t), 'INFO'))).toContain(`connected_slaves:${replicas}`);
    await succeed('status', t.name);
  },
);

test.for([
  ['apply', '--replicas', '2'],
  ['repair', '--yes'],
] as const)(
  'status names a change only once it was killed, and %s finishes it',
  async ([command, ...options]) => {
    const t = await create('replication', 'redis:8.0', { replicas: 1 });
    const kill = await holdWhileAdding(t, 'apply', t.name, '--replicas', '2');
    await succeed('status', t.name);
    await kill();
    expect(await problemsOf(t.name)).toContain('unfinished-change');
    await succeed(command, t.name, ...options);
    expect(String(await fixture.run(headOf(t), 'INFO'))).toContain('connected_slaves:2');
    await succeed('status', t.name);
  },
);

test.for([
  ['repair', '--yes'],
  ['apply', '--image', 'redis:8.8'],
])(
  '%s finishes an upgrade that was killed while it held off a failover',
  async ([command = '', ...options]) => {
    const t = await create('sentinel', 'redis:8.0', { replicas: 1 });
    const upgrade = start('--verbose', 'apply', t.name, '--image', 'redis:8.8');
    upgrade.child.stderr?.on(
      'data',
      (said) => /to rejoin/.test(String(said)) && upgrade.child.kill('SIGKILL'),
    );
    await upgrade.ended;
    expect(await problemsOf(t.name)).toEqual(expect.arrayContaining(['unfinished-change', 'held-back']));
    await succeed(command, t.name, ...options);
    const images = await docker('ps', '--filter', `name=${t.name}-`, '--format', '{{.Image}}');
    expect(images.split('\n')).toEqual(t.nodes.map(() => 'redis:8.8'));
    await succeed('status', t.name);
  },
);

test('repair does not go on with a change that was canceled', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1 });
  const end = await holdWhileAdding(t, 'apply', t.name, '--replicas', '2');
  await end('SIGINT');
  expect((await cli('repair', t.name, '--yes')).stdout).toContain('apply it again');
  expect(await running(t)).toHaveLength(2);
});

test('status names a creation that was killed, and repair finishes it', async () => {
  const { name, firstPort } = await fixture.spec('cluster', 'redis:8.0');
  const creation = start(
    '--verbose',
    'up',
    name,
    '--image',
    'redis:8.0',
    '--shape',
    'cluster',
    '--port',
    `${firstPort}`,
  );
  for await (const line of creation.lines) if (line.startsWith('Connecting')) break;
  creation.child.kill('SIGKILL');
  await creation.ended;
  expect(await problemsOf(name)).toEqual(['unfinished-creation']);
  await succeed('repair', name, '--yes');
  await succeed('verify', name);
});
