import { expect, test } from 'vitest';
import { describeSetup, explore, SETUPS } from '../../fixtures/shard-model/explore';
import { describeMove } from '../../fixtures/shard-model/moves';
import { SEQUENCES, simulate } from '../../fixtures/shard-model/sequences';
import type { Setup } from '../../fixtures/shard-model/world';

const replayed = new Set(
  SEQUENCES.flatMap((one) => simulate(one).steps.flatMap(({ outcome }) => outcome.branches)),
);

/** Also fails with a sequence for each kind of step, refusal or answer that no replay on real servers has. */
function check(setups: readonly Setup[], depth: number): void {
  const notReplayed = new Map<string, string>();
  const results = setups.map((setup) =>
    explore(setup, depth, (path, { branches, world }) => {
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

test('within four steps on two nodes, no command loses a write, or is refused or holds back without cause', () =>
  check(
    SETUPS.filter(({ persistence }) => persistence.length < 3),
    4,
  ));

test('nor within three steps on three nodes, of which one or none saves', () =>
  check(
    SETUPS.filter((setup) =>
      /(ours replication|hand-made sentinel) none\+(aof|none)\+none/.test(describeSetup(setup)),
    ),
    3,
  ));

test.each(['replication', 'sentinel', 'cluster'])(
  'nor within six steps in any setup: %s',
  { tags: ['release'], timeout: 30 * 60_000 },
  (wanted) =>
    check(
      SETUPS.filter(({ shape }) => shape === wanted),
      6,
    ),
);
