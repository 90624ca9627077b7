import { test } from 'vitest';
import { describeSetup, SETUPS } from '../../../../fixtures/shard-model/explore';
import { checkEveryState } from './every-state';

test(
  'within four steps on two nodes, no command loses a write, or is refused or holds back without cause',
  { tags: ['long'] },
  () =>
    checkEveryState(
      SETUPS.filter(
        ({ origin, shape, persistence, isQuiet }) =>
          persistence.length < 3 &&
          (origin === 'ours' ? new Set(persistence).size === 1 : shape !== 'cluster') &&
          (!isQuiet || persistence.every((one) => one === 'aof')),
      ),
      4,
    ),
);

test('within three steps on three nodes, of which at most one saves, no command loses a write or is refused in vain', () =>
  checkEveryState(
    SETUPS.filter((setup) =>
      /(ours replication|hand-made sentinel) none\+(aof|none)\+none$/.test(describeSetup(setup)),
    ),
    3,
  ));
