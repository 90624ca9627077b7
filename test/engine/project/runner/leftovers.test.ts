// @module-tag posix
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { hasVolume } from '../../../../src/core/docker/volumes/volumes';
import { Fixture } from '../../../fixtures/fixture';
import { Run } from '../../../lab/leftovers';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test('the next run removes what a killed run left, but nothing of a live run or of anyone else', async () => {
  const records = mkdtempSync(join(tmpdir(), 'runs-'));
  const first = fork(join(__dirname, 'run-until-killed.ts'), [records], { execArgv: ['--import', 'tsx'] });
  onTestFinished(() => {
    first.kill();
    rmSync(records, { recursive: true });
  });
  const [{ name, pid, folder }] = await once(first, 'message');
  const similar = await fixture.create(await fixture.spec('replication', 'redis:7.0', { replicas: 1 }));
  const ofSimilar = (await fixture.leftovers(similar.name)).sort();
  const remains = async () => ({
    topology: (await fixture.leftovers(name)).length > 0,
    volume: await hasVolume(await fixture.engine(), `${name}-by-hand`),
    folder: existsSync(folder),
  });

  const next = new Run(() => {}, records);
  await next.useEngine();
  expect(await remains()).toEqual({ topology: true, volume: true, folder: true });
  expect(process.kill(pid, 0)).toBe(true);

  first.kill('SIGKILL');
  await once(first, 'exit');
  await next.removeLeftovers();
  expect(await remains()).toEqual({ topology: false, volume: false, folder: false });
  await expect.poll(() => existsSync(`/proc/${pid}/exe`)).toBe(false);
  expect((await fixture.leftovers(similar.name)).sort()).toEqual(ofSimilar);
  await next.end();
  expect(readdirSync(records)).toEqual([]);
});
