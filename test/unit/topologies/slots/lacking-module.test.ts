import { expect, test } from 'vitest';
import type { MigrationNode } from '../../../../src/topologies/slots/migration-node';
import { assertKeysMovable } from '../../../../src/topologies/slots/target-limits';

/** The types that the source reports for its keys. Nodes of one cluster with different modules cannot be created. */
const refusalOf = (...types: string[]) => {
  const source = {
    name: 'a',
    controlConnection: { runAllSettledAsBytes: async () => types },
  } as unknown as MigrationNode;
  const target = { name: 'b' } as MigrationNode;
  const limits = {
    maxValueBytes: Number.POSITIVE_INFINITY,
    maxMemoryBytes: Number.POSITIVE_INFINITY,
    missingModules: ['ReJSON'],
  };
  const keys = types.map((type) => Buffer.from(`${type} key`));
  const listed = { keys, bigKeys: [], averageBytes: 1 };
  return assertKeysMovable({ source, target }, limits, [{ slot: 1, keyCount: keys.length }], [listed]);
};

test('a key of a module that the target lacks is refused before its slot is opened, and named', async () => {
  await expect(refusalOf('string', 'zset')).resolves.toBeUndefined();
  await expect(refusalOf('string', 'ReJSON-RL')).rejects.toMatchObject({
    what: { args: ['ReJSON-RL key', 'a', 'b'] },
    why: 'its type is ReJSON-RL, and b lacks modules: ReJSON',
  });
});

test.each(['array', 'bitmap', 'none'])('the type %s needs no module', async (type) => {
  await expect(refusalOf(type)).resolves.toBeUndefined();
});
