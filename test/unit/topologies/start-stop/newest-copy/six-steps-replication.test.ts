// Each shape has a file of its own, so that they run on several cores.
import { test } from 'vitest';
import { SETUPS } from '../../../../fixtures/shard-model/explore';
import { checkEveryState } from './every-state';

const setups = SETUPS.filter(({ shape }) => shape === 'replication');

const options = { tags: ['release'], timeout: 30 * 60_000 };

test('within six steps on two nodes, no command loses a write in any replication setup', options, () =>
  checkEveryState(
    setups.filter(({ persistence }) => persistence.length < 3),
    6,
  ),
);

test('within four steps on three nodes, no command loses a write in any replication setup', options, () =>
  checkEveryState(
    setups.filter(({ persistence }) => persistence.length === 3),
    4,
  ),
);
