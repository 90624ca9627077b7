import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startTopologyInProcess } from '../../../src/cli/library/start-topology';
import { cli, succeed } from '../../fixtures/command-line';
import { replicasOf } from '../../fixtures/shards';
import { topologiesPerTest } from '../../fixtures/topologies-per-test';
import { serverImage } from '../../lab/chosen-image';

vi.setConfig({ testTimeout: 120_000 });

const { fixture, create } = topologiesPerTest();

/** A sentinel that stands still for two seconds enters TILT mode. */
const PAUSE_MS = 2100;

test('whatever brings nodes back names the sentinels that are in TILT mode, and does not wait for them', async () => {
  const t = await create('sentinel', 'redis:8.0', { replicas: 1 });
  const tilted = t.nodes.filter(({ intendedRole: intended }) => intended === 'sentinel').slice(0, 2);
  const names = tilted.map(({ name }) => name);
  const replica = replicasOf(t)[0]?.name ?? '';
  const notesOf = async (command: string, ...words: string[]): Promise<string[]> =>
    JSON.parse(await succeed(command, t.name, ...words, '--json')).notes;
  const setPeriod = (ms: string) =>
    Promise.all(tilted.map((one) => fixture.run(one, 'SENTINEL', 'DEBUG', 'tilt-period', ms)));
  const said = expect.arrayContaining([expect.stringContaining(`TILT mode on ${names.join(', ')}:`)]);
  await setPeriod('600000');
  await succeed('pause', t.name, ...names);
  await sleep(PAUSE_MS);

  expect(await notesOf('unpause', '--wait')).toEqual(said);
  expect(await notesOf('restart', replica)).toEqual(said);
  await succeed('stop', t.name, replica);
  expect(await notesOf('start')).toEqual(said);
  expect(await notesOf('start'), 'with nothing to start').toEqual(said);
  expect((await cli('up', t.name)).stderr).toContain('TILT mode on');

  await fixture.monitor.relistTopologies();
  await setPeriod('1');
  for (const one of tilted)
    await expect.poll(() => fixture.run(one, 'INFO', 'sentinel')).toContain('sentinel_tilt:0');
  expect(await notesOf('start')).toEqual([]);
});

test('the library tells of TILT mode as a step', { tags: ['release'] }, async () => {
  const steps: string[] = [];
  const onStep = (step: string): void => void steps.push(step);
  const redis = await startTopologyInProcess({ shape: 'sentinel', image: serverImage('redis:8.0'), onStep });
  onTestFinished(() => redis.remove(), 60_000);
  await redis.pause('sentinel-1');
  await sleep(PAUSE_MS);
  await redis.unpause('sentinel-1');
  expect(steps.at(-1)).toContain('TILT mode on sentinel-1:');
});
