import { expect, test } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import { render } from '../../../../src/core/model/text';
import { backUpTopology, restoreTopology } from '../../../../src/topologies/backup/backup';
import { deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { AppFixture } from '../../../fixtures/app-fixture';
import { work } from '../../../fixtures/fixture';
import { master, plant } from '../../../fixtures/slot-moves';
import { onServers } from '../../../fixtures/variants';

const fixture = new AppFixture();

onServers('redis:8.6', (image) => {
  test('a backup has the keys of an open slot and stranded keys, and restores the values that clients saw', async ({
    onTestFinished,
  }) => {
    const create = async () => fixture.create(await fixture.spec('cluster', image, { replicasPerMaster: 0 }));
    const t = await create();
    const [first, second, third] = [master(t, 0), master(t, 1), master(t, 2)];
    // The slot of {b} belongs to the first master, and that of {a} to the third.
    const [open, closed] = [keySlot('{b}'), keySlot('{a}')];
    await fixture.run(first, 'MSET', '{b}stayed', 'v', '{b}both', 'seen');
    await fixture.run(third, 'SET', '{a}both', 'seen');
    await plant(fixture, open, first, second, '{b}moved', 'v');
    await plant(fixture, open, first, second, '{b}both', 'hidden');
    await plant(fixture, closed, third, first, '{a}stranded', 'v');
    await plant(fixture, closed, third, first, '{a}both', 'hidden');
    await fixture.run(
      second,
      'CLUSTER',
      'SETSLOT',
      String(open),
      'IMPORTING',
      myselfEntryOf(first)?.id ?? '',
    );
    await fixture.run(
      first,
      'CLUSTER',
      'SETSLOT',
      String(open),
      'MIGRATING',
      myselfEntryOf(second)?.id ?? '',
    );

    await backUpTopology(fixture.app, t, t.name, work());
    const engine = await fixture.engine();
    const backup = (await listBackups(engine)).completed.find(({ name }) => name === t.name);
    if (!backup) throw new Error('no backup');
    onTestFinished(() => deleteBackup(engine, backup.id));

    const copy = await create();
    const said = render((await restoreTopology(fixture.app, backup, copy, work())).summary);
    expect(said).toContain(`${second.name} had other values for keys of another master (keys: 1)`);
    expect(await fixture.run(master(copy, 0), 'MGET', '{b}stayed', '{b}moved', '{b}both')).toEqual([
      'v',
      'v',
      'seen',
    ]);
    expect(await fixture.run(master(copy, 2), 'MGET', '{a}stranded', '{a}both')).toEqual(['v', 'seen']);
  }, 120_000);
});
