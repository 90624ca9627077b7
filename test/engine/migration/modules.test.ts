import { afterAll, expect, test } from 'vitest';
import { keySlot } from '../../../src/domain/slots/key-slot';
import { render } from '../../../src/domain/text';
import { moveSlots } from '../../../src/operations/migration/move-slots';
import { Migrations } from '../../../src/operations/migration/running-migrations';
import { Fixture, work } from '../../fixtures/fixture';
import { master, moveOf } from '../../fixtures/slot-moves';
import { Unavailable } from '../../lab/unavailable';

/** The official image has the module. The one built from Debian's packages does not. */
const IMAGE = process.env.LAB_MODULES_IMAGE ?? 'redis:8.0';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test('a time series loses its compaction rule only if that is accepted', async () => {
  const t = await fixture.create(await fixture.spec('cluster', IMAGE, { replicasPerMaster: 0 }));
  const [from, to] = [master(t, 0), master(t, 1)];
  if (String(await fixture.run(from, 'COMMAND', 'INFO', 'TS.CREATE')) === '')
    throw new Unavailable('an image with TS.CREATE');
  for (const line of [
    'TS.CREATE {b}raw',
    'TS.CREATE {b}mean',
    'TS.CREATERULE {b}raw {b}mean AGGREGATION avg 1000',
  ])
    await fixture.run(from, ...line.split(' '));
  const move = (acceptLoss: boolean) =>
    moveSlots(
      fixture.monitor,
      new Migrations(),
      t.id,
      [moveOf(from, to, [keySlot('b')])],
      { method: 'keyByKey' },
      { ...work(), acceptLoss },
    );
  await expect(move(false)).rejects.toThrow('{b}raw lose their compaction rules');
  expect(String(await fixture.run(from, 'TS.INFO', '{b}raw'))).toContain('{b}mean');
  expect((await move(true)).remarks.map((remark) => render(remark)).join()).toContain('compaction rules');
  expect(String(await fixture.run(to, 'TS.INFO', '{b}raw'))).not.toContain('{b}mean');
});
