import { expect } from 'vitest';
import { describeSetup, explore } from '../../../../fixtures/shard-model/explore';
import { describeMove } from '../../../../fixtures/shard-model/moves';
import { SEQUENCES, simulate } from '../../../../fixtures/shard-model/sequences';
import type { Setup } from '../../../../fixtures/shard-model/world';

const replayed = new Set(
  SEQUENCES.flatMap((one) => simulate(one).steps.flatMap(({ outcome }) => outcome.branches)),
);

/** Also fails with a sequence for each kind of step, refusal or answer that no replay on real servers has. */
export function checkEveryState(setups: readonly Setup[], depth: number): void {
  const notReplayed = new Map<string, string>();
  const results = setups.map((setup) =>
    explore(setup, depth, (path, { branches, world }) => {
      // A replay tells the writes apart by their keys.
      const isReplayable =
        ['add', 'overwrite', undefined].includes(world.workload) &&
        path.every(({ kind }) => kind !== 'flush');
      if (!isReplayable) return;
      for (const branch of branches.filter((one) => !replayed.has(one) && !notReplayed.has(one)))
        notReplayed.set(
          branch,
          `${describeSetup(setup)}: ${world.workload ?? 'add'}: ${path.map(describeMove).join(', ')}`,
        );
    }),
  );
  const total = (count: 'states' | 'commands') => results.reduce((sum, one) => sum + one[count], 0);
  process.stdout.write(
    `${setups.length} setups, ${depth} steps: ${total('states')} states, ${total('commands')} commands\n`,
  );
  expect(results.flatMap(({ faults }) => faults)).toEqual([]);
  expect(Object.fromEntries(notReplayed)).toEqual({});
}
