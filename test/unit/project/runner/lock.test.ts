import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { withAnyLock, withLock } from '../../../lab/lock';
import { cacheDir } from '../../../lab/paths';

test('only one caller holds the lock at a time, and a stale lock file blocks nobody', async () => {
  const name = `test-${process.pid}`;
  const file = join(cacheDir, `${name}.lock`);
  const done: string[] = [];
  const act = (who: string) =>
    withLock(name, async () => {
      done.push(`${who} begins`);
      await sleep(50);
      done.push(`${who} ends`);
    });
  await act('first');
  expect(existsSync(file)).toBe(false);
  // The number of a process that is alive, and has nothing to do with it.
  writeFileSync(file, '1');
  await Promise.all([act('second'), act('third')]);
  expect(done.filter((_, i) => i % 2 === 0).map((line) => line.replace('begins', 'ends'))).toEqual(
    done.filter((_, i) => i % 2 === 1),
  );
  expect(done).toHaveLength(6);
});

test('with several locks, each caller gets the first free one, and waits when all are held', async () => {
  const names = [`test-a-${process.pid}`, `test-b-${process.pid}`];
  const hold = () => {
    const [got, over] = [Promise.withResolvers<string>(), Promise.withResolvers<void>()];
    const released = withAnyLock(names, (name) => {
      got.resolve(name);
      return over.promise;
    });
    const release = (): Promise<void> => {
      over.resolve();
      return released;
    };
    return { name: got.promise, release };
  };
  const first = hold();
  expect(await first.name).toBe(names[0]);
  const second = hold();
  expect(await second.name).toBe(names[1]);
  const third = hold();
  await second.release();
  expect(await third.name).toBe(names[1]);
  await Promise.all([first.release(), third.release()]);
});
