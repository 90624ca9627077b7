import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { startTopologyInProcess } from '../../../src/cli/library/start-topology';
import type { SentinelSpec } from '../../../src/core/model/spec';
import { COMMAND, cli } from '../../fixtures/command-line';
import { ProjectFolder } from './project-folder';

const folder = new ProjectFolder();
afterAll(() => folder.dispose());

const SMALL = { shape: 'sentinel', image: 'redis:8.0', replicas: 1, sentinels: 1 } as const;
const PRINT = ['--', process.execPath, '-p', 'process.env.REDIS_PORT + " " + process.env.REDIS_SENTINELS'];
const set = (fields: object): string[] =>
  Object.entries(fields).flatMap(([field, value]) => ['--set', `${field}=${value}`]);

async function freePorts() {
  const { firstPort, firstSentinelPort } = (await folder.fixture.spec(
    'sentinel',
    SMALL.image,
  )) as SentinelSpec;
  const file = join(folder.path, `ports-${firstPort}.redis-topology.json`);
  writeFileSync(file, JSON.stringify({ ...SMALL, firstPort, firstSentinelPort }));
  return { ports: { firstPort, firstSentinelPort }, file };
}

async function take(port: number): Promise<void> {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
}

test('ports are given, whether they are in --set or in a file', async () => {
  const { ports, file } = await freePorts();
  for (const way of [set({ ...SMALL, ...ports }), ['--file', file]])
    expect(await cli('run', ...way, ...PRINT)).toEqual({
      code: 0,
      stdout: `${ports.firstPort} 127.0.0.1:${ports.firstSentinelPort}\n`,
      stderr: '',
    });
});

test.each(['firstPort', 'firstSentinelPort'] as const)(
  'a %s that is taken is refused, or replaced with a warning if it is in a file',
  async (field) => {
    const { ports, file } = await freePorts();
    await take(ports[field]);
    const named = { ...SMALL, [field]: ports[field] };
    const refusal = `starting at port ${ports[field]}, are not all free`;
    for (const words of [
      ['run', ...set(named), ...PRINT],
      ['up', 'never-made', ...set(named)],
    ])
      expect(await cli(...words)).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(refusal) });
    await expect(startTopologyInProcess(named)).rejects.toThrow(refusal);

    const { code, stdout, stderr } = await cli('run', '--file', file, ...PRINT);
    const [firstPort, , firstSentinelPort] = stdout.split(/[ :]/).map(Number);
    const got = { firstPort, firstSentinelPort };
    expect(code).toBe(0);
    expect(got[field]).not.toBe(ports[field]);
    expect(stderr).toMatch(new RegExp(`\\(${ports[field]}.*has ${got[field]}`));
  },
);

test('parallel jobs share a file with ports', { tags: ['release'] }, async () => {
  const { file } = await freePorts();
  const wait = [
    '--',
    process.execPath,
    '-e',
    'console.log(process.env.REDIS_PORT); setTimeout(() => {}, 5000)',
  ];
  const jobs = await Promise.all([1, 2, 3].map(() => cli('run', '--file', file, ...wait)));
  expect(jobs).toMatchObject([{ code: 0 }, { code: 0 }, { code: 0 }]);
  expect(new Set(jobs.map(({ stdout }) => stdout)).size).toBe(3);
});

test('an inner run passes on nothing of the outer topology', async () => {
  const inner = [...COMMAND.split(' '), 'run', ...set({ image: SMALL.image, replicas: 0 })];
  const print = 'Object.keys(process.env).filter((name) => name.startsWith("REDIS_")).sort().join()';
  const outer = set({ ...SMALL, auth: 'users', tls: true });
  const { stdout } = await cli('run', ...outer, '--', ...inner, '--', process.execPath, '-p', print);
  expect(stdout).toBe('REDIS_HOST,REDIS_PORT,REDIS_TOPOLOGY,REDIS_URL\n');
});

test('a topology that is published to the network gets a warning only if it has no password', {
  tags: ['release', 'docker'],
}, async () => {
  const open = ['run', '--publish-on', '0.0.0.0', ...set(SMALL)];
  expect((await cli(...open, ...PRINT)).stderr).toMatch(/Open to the network without a password/);
  for (const auth of ['password', 'users'])
    expect(await cli(...open, '--auth', auth, ...PRINT)).toMatchObject({ code: 0, stderr: '' });
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  await (await startTopologyInProcess({ ...SMALL, publishOn: '0.0.0.0' })).remove();
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('without a password'), 'TopologyLabWarning');
});
