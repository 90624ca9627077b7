import { expect, test } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import { render } from '../../../../src/core/model/text';
import { copyNonKeyData, planNonKeyDataCopy } from '../../../../src/topologies/slots/copy-non-key-data';
import type { MigrationNodePool } from '../../../../src/topologies/slots/migration-node';
import { planNonKeyDataPreservation } from '../../../../src/topologies/slots/plans/plan-non-key-data';

const REDIS_8_2 = 'module:name=search,ver=80200,api=1';
const REDIS_8_4 = 'module:name=search,ver=80400,api=1';
const VALKEY = 'valkey_version:9.1.0\r\nmodule:name=search,ver=131072,api=1';

/** No package has a search module with FT._LIST, so these masters reply as the modules' sources say. */
function masters(info: string, indexesOf: (id: string) => string[], coordinator = 'no') {
  const of = (id: string) => ({
    name: id,
    controlConnection: {
      run: async () => `${info}\r\n`,
      runAllSettled: async () => [['search.use-coordinator', coordinator]],
      runAllSettledAsBytes: async () => ['OK', indexesOf(id)],
    },
  });
  return { nodeById: of } as unknown as MigrationNodePool;
}

const MOVE = [{ from: 'old', to: 'new' }];
const operation = { signal: NEVER_ABORTED, reportStep: () => {} };
const onlyOnSource = (id: string): string[] => (id === 'old' ? ['books', 'films'] : ['films']);

test.each([
  [REDIS_8_2, 'keyByKey'],
  [REDIS_8_2, 'atomic'],
  [REDIS_8_4, 'keyByKey'],
  [VALKEY, 'atomic'],
] as const)('a move that leaves an index behind needs consent: %j, %s', async (info, method) => {
  const nodes = masters(info, onlyOnSource);
  const plan = await planNonKeyDataCopy(nodes, MOVE, method);
  await expect(copyNonKeyData(nodes, plan, operation)).rejects.toThrow(LossNotAcceptedFailure);
  const remarks = await copyNonKeyData(nodes, plan, { ...operation, acceptLoss: true });
  expect(remarks.map((remark) => render(remark))).toEqual([expect.stringContaining('indexes books of old')]);
  const alike = masters(info, () => ['books']);
  expect((await planNonKeyDataCopy(alike, MOVE, method)).losses).toEqual([]);
});

test('an atomic migration of Redis 8.4 is expected to bring the indexes', async () => {
  const { losses, transfers } = await planNonKeyDataCopy(masters(REDIS_8_4, onlyOnSource), MOVE, 'atomic');
  expect([losses, transfers.map(({ searchIndexes: indexes }) => indexes)]).toEqual([[], [['books']]]);
});

test('no slot moves before the coordinator of valkey-search has spread the indexes', async () => {
  let asked = 0;
  const nodes = masters(VALKEY, (id) => (id === 'old' || ++asked > 2 ? ['books'] : []), 'yes');
  expect(await copyNonKeyData(nodes, await planNonKeyDataCopy(nodes, MOVE, 'atomic'), operation)).toEqual([]);
  expect(asked).toBe(3);
});

test('removing a master is a loss only for the indexes that no remaining one has', () => {
  const master = (id: string, ...indexes: string[]) => ({ id, name: id, libraries: [], indexes });
  const { losses } = planNonKeyDataPreservation(
    [master('spare', 'books', 'films')],
    [master('a'), master('b', 'films')],
  );
  expect(losses.map((loss) => render(loss))).toEqual([
    expect.stringContaining('indexes books are deleted with spare'),
  ]);
});
