import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test } from 'vitest';
import { listTopologyContainers } from '../../../../src/core/docker/containers/list-containers';
import { listTopologyNetworks } from '../../../../src/core/docker/networks/networks';
import { listTopologyVolumes } from '../../../../src/core/docker/volumes/volumes';
import { cli, start } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';

const IMAGE = 'redis:8.0';
const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'exercise-test-'));

afterAll(async () => {
  rmSync(folder, { recursive: true });
  await fixture.dispose();
});

/** The topologies of this file's commands. Other files run the command too. */
const names = new Set<string>();

afterEach(async () => {
  const engine = await fixture.engine();
  const left = [
    ...(await listTopologyContainers(engine)).map(({ facts }) => facts),
    ...(await listTopologyVolumes(engine)),
    ...(await listTopologyNetworks(engine)),
  ];
  expect(left.filter(({ name }) => [...names].some((ours) => name.startsWith(ours)))).toEqual([]);
});

const SET = { on: 'master', run: 'SET a 1' };
const IS_SET = { on: 'master', reply: 'GET a', is: 1 };

function write(name: string, step: object, more: object = {}): string {
  const file = join(folder, `${name}.redis-exercise.json`);
  const topology = { shape: 'replication', replicas: 0, image: 'overridden:1' };
  const steps = [{ title: 'Write', text: 'Set a.', check: IS_SET, ...step }];
  writeFileSync(file, JSON.stringify({ title: name, topology, steps, ...more }));
  return file;
}

const command = (...files: string[]) => ['exercise', 'test', ...files, '--image', IMAGE, '--verbose'];

async function run(...args: string[]) {
  const ended = await cli(...command(...args));
  const created = new Set(ended.stderr.match(/exercise-[\da-f]{8}/g));
  for (const name of created) names.add(name);
  return { ...ended, created: created.size };
}

test('an exercise file with a correct solution passes', { tags: ['core'] }, async () => {
  const { code, stdout, created } = await run(write('right', { solution: SET }));
  expect({ code, created }).toEqual({ code: 0, created: 1 });
  expect(stdout).toMatch(/^✔ right .*\n {2}✔ 1\. Write: /);
});

test('each wrong file is reported', async () => {
  const { code, stdout, created } = await run(
    write('solved', { solution: SET }, { prepare: SET }),
    write('unsolved', { solution: { on: 'master', run: 'GET a', is: 1 } }),
    write('unproven', {}),
    write('mistyped', { actions: [{ on: 'master', run: 'SET a' }, SET] }),
    write('unprepared', { solution: SET }, { prepare: { on: 'master', run: 'SET a' } }),
    '--json',
  );
  const failed = (problem: string) => ({
    steps: [{ outcome: 'failed', problem: expect.stringContaining(problem) }],
  });
  expect({ code, created }).toEqual({ code: 1, created: 5 });
  expect(JSON.parse(stdout)).toMatchObject({
    passed: false,
    exercises: [
      failed('pass before anything is done'),
      failed('gives “(nil)”, not “1”'),
      failed('neither actions nor a solution'),
      failed('master refused SET a'),
      { problem: expect.stringContaining('refused SET a'), steps: [{ outcome: 'skipped' }] },
    ],
  });
});

test('nothing is created if a later file has a mistake', async () => {
  const { code, stderr, created } = await run(
    write('first', { solution: SET }),
    write('second', { hnit: 'x' }),
  );
  expect({ code, created }).toEqual({ code: 1, created: 0 });
  expect(stderr).toContain('second.redis-exercise.json:1:');
});

test('Ctrl+C removes the topology', { tags: ['posix'] }, async () => {
  const { child, lines, ended } = start(...command(write('waiting', { solution: { wait: IS_SET } })));
  for await (const line of lines) if (line.includes('Step 1.')) break;
  child.stderr?.resume();
  child.kill('SIGINT');
  const { code, stderr } = await ended;
  for (const name of stderr.match(/exercise-[\da-f]{8}/g) ?? []) names.add(name);
  expect(code).toBe(130);
});
