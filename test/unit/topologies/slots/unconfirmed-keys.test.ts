import { expect, test } from 'vitest';
import type { MigrationNode } from '../../../../src/topologies/slots/migration-node';
import { UnconfirmedKeys } from '../../../../src/topologies/slots/unconfirmed-keys';

test('concurrent callers take keys in doubt back only once, and keys that are noted meanwhile are not forgotten', async () => {
  const taken: string[][] = [];
  const control = {
    run: async () => '',
    runAllSettledAsBytes: async ([, [, , , ...args]]: [string[], Buffer[]]) => {
      taken.push(args.filter((_, i) => i % 2 === 0).map(String));
      return [];
    },
  };
  const target = { clusterId: 'b', controlConnection: control } as unknown as MigrationNode;
  const source = { address: '10.0.0.2' } as MigrationNode;
  const note = (key: string) => doubts.record(1, target, [Buffer.from(key), Buffer.from('digest')]);
  const doubts = new UnconfirmedKeys(async () => {
    if (taken.length === 0) note('late');
  });

  note('early');
  await Promise.all([1, 2, 3].map(() => doubts.retractFromTarget(1, source, target)));
  // A second time, the target might have the only copy.
  expect(taken).toEqual([['early'], ['late']]);
});
