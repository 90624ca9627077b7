import { expect, test } from 'vitest';
import { UNKNOWN_DATA_COPY } from '../../../../src/core/model/copies/copy';
import { DataCopyComparer } from '../../../../src/topologies/newest-copy/data-copy-comparer';
import {
  type DataComparisonResult,
  type ShardMember,
  shardFactRequestKey,
} from '../../../../src/topologies/newest-copy/shard';
import { pickOne, randomNumbers } from '../../../lab/random';

test('of two generated copies, at most one is ahead of the other', () => {
  const random = randomNumbers(1);
  const pick = <T>(...among: T[]) => pickOne(among, random()) as T;
  const time = () => pick(undefined, 1000, 9000, 10_000, 20_000);
  const positions = () => pick([], [], [{ replicationId: pick('x', 'y'), offset: pick(7, 21) }]);
  const member = (id: string, other: string): ShardMember => ({
    id,
    state: pick('running', 'stopped'),
    masterId: pick(undefined, other),
    exitedAsMasterAt: time(),
    dataCopy: {
      ...UNKNOWN_DATA_COPY,
      kind: pick('whole', 'cutShort', 'stale'),
      content: pick('data', 'data', 'unknown', 'empty', 'blank'),
      reaches: positions(),
      endsAt: positions(),
      recencyHints: {
        changedAt: time(),
        lastMasterContactAt: time(),
        isTimeOfWrite: pick(true, false),
        isAppendOnly: pick(true, false),
        hasReplicated: pick(true, false),
      },
    },
  });
  let ordered = 0;
  for (let round = 0; round < 20_000; round++) {
    const [a, b] = [member('a', 'b'), member('b', 'a')];
    const answers = new Map<string, DataComparisonResult>();
    for (const about of ['equal', 'containsAofTail', 'containsAllKeys'] as const) {
      answers.set(shardFactRequestKey({ aspect: about, node: 'a', otherNode: 'b' }), pick(true, false));
      answers.set(shardFactRequestKey({ aspect: about, node: 'b', otherNode: 'a' }), pick(true, false));
    }
    const order = new DataCopyComparer({ members: [a, b], comparisonResults: answers });
    const ahead = [order.isPreferredOver(a, b), order.isPreferredOver(b, a)].filter(Boolean).length;
    if (ahead > 1) expect.fail(`Each is ahead: ${JSON.stringify([a, b, [...answers]])}`);
    ordered += ahead;
  }
  expect(ordered).toBeGreaterThan(1000);
});
