import { expect, test } from 'vitest';
import { LeaseWatcher } from '../../../../src/core/locks/lease-watch';
import { LABEL } from '../../../../src/core/stored/labels';

const NOW = 1_000_000_000;

/** What the watch says after each look. A look is its time, and the name and creation time of the lease's newest volume. */
function statesAfter(
  ...looks: readonly (readonly [at: number, name?: string, createdAt?: number])[]
): string[] {
  const watch = new LeaseWatcher();
  return looks.map(([at, name, createdAt]) => {
    const time = createdAt === undefined ? {} : { createdAt: NOW + createdAt };
    watch.observe(name ? [{ name, labels: { [LABEL.lease]: 'lease' }, ...time }] : [], NOW + at);
    return watch.holderStateOf('lease');
  });
}

test('a holder is alive once it is seen to renew, and gone once it has released the lease', () => {
  expect(statesAfter([0, 'a', 0], [2000, 'b', 2000], [2500])).toEqual(['unsure', 'alive', 'gone']);
});

test('a lease that is not renewed lapses after 8 s of watching, whatever the engine says about its age', () => {
  for (const createdAt of [0, 3_600_000, undefined])
    expect(statesAfter([0, 'a', createdAt], [7900, 'a', createdAt], [8000, 'a', createdAt])).toEqual([
      'unsure',
      'unsure',
      'gone',
    ]);
});

test('an old lease needs no watching, but a renewal counts more than its age', () => {
  expect(statesAfter([0, 'a', -60_000], [2000, 'b', -58_000])).toEqual(['gone', 'alive']);
});

test('a renewal at an unknown time in a long gap between two polls does not prove that the holder is alive', () => {
  expect(statesAfter([0, 'a', 0], [60_000, 'b', 59_000])).toEqual(['unsure', 'unsure']);
});
