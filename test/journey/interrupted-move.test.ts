// @module-tag release
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { claimedSlotsOf } from '../../src/core/model/cluster-facts';
import { countSlots } from '../../src/core/model/slot-ranges';
import { observedRole } from '../../src/core/model/topology';
import { requireContainerAddresses } from '../lab/container-addresses';
import { Dashboard } from './dashboard';
import { fillCluster } from './fill-cluster';
import { journey } from './journey';
import { rowOf, seeRow } from './tree';

const KEYS = 60_000;

journey(
  'a move is canceled, both masters are stopped and started, and every key is still there',
  'interrupted-move',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const { name, nodes } = await testbed.make('cluster', { nodeTimeoutMs: 3000 });
    await requireContainerAddresses(nodes);
    const masters = nodes.filter((node) => observedRole(node) === 'master');
    const [from, , to] = masters;
    if (!from || !to) throw new Error('not three masters');
    await fillCluster(testbed, masters, KEYS);
    const targetNow = async () => {
      const found = (await testbed.look(name)).nodes.find(
        (n) => n.shard === to.shard && observedRole(n) === 'master',
      );
      if (!found) throw new Error('the target has no master');
      return found;
    };

    const client = new Cluster(
      nodes.map(({ container, port }) => ({ host: container?.ip ?? '', port })),
      { redisOptions: { commandTimeout: 2000, connectTimeout: 1000 }, slotsRefreshInterval: 1000 },
    );
    // Stopped nodes cause errors. Only the writes that were acknowledged count.
    client.on('error', () => {});
    onTestFinished(() => client.disconnect());
    const acknowledged: string[] = [];
    let isWriting = true;
    onTestFinished(() => {
      isWriting = false;
    });
    const writing = (async () => {
      for (let i = 0; isWriting; i++, await sleep(5))
        if ((await client.set(`written:${i}`, 'x').catch(String)) === 'OK') acknowledged.push(`written:${i}`);
    })();

    const dashboard = await Dashboard.open(workbench, name);
    const form = dashboard.frame.locator('section.migration');
    const move = async (slots: number) => {
      await dashboard.button('Move Slots…').click();
      await dashboard.choose('move-to', (await targetNow()).name);
      await form.locator('#move-count input').fill(`${slots}`);
      await form.getByText(/[1-9][\d,]+ keys$/).waitFor();
      await form.getByRole('button', { name: /^Move [\d,]+ Slots$/ }).click();
    };
    await move(4000);
    await dashboard.frame.locator('.header').getByText('Speed').waitFor();
    await dashboard.inHeader('Cancel').click();
    await dashboard.happened(/Canceled after moving [1-9][\d,]* slots?/).waitFor();
    await picture('1-canceled');

    for (const master of [from, to]) {
      const heir = nodes.find(({ shard, id }) => shard === master.shard && id !== master.id)?.name ?? '';
      await workbench.chooseFromMenu(rowOf(workbench, master.name), 'Stop Node');
      await seeRow(workbench, heir, /master · slots/);
      await picture(`2-stopped-${master.port - from.port}`);
      await workbench.chooseFromMenu(rowOf(workbench, master.name), 'Start Node');
      await seeRow(workbench, master.name, `healthy, replica of ${heir}`);
    }

    const wanted = countSlots(claimedSlotsOf(to)) + 4000;
    await move(wanted - countSlots(claimedSlotsOf(await targetNow())));
    await dashboard.happened(/Moved .* keys in/).waitFor({ timeout: 120_000 });
    await seeRow(workbench, name, 'healthy');
    await picture('3-finished');
    isWriting = false;
    await writing;

    expect(countSlots(claimedSlotsOf(await targetNow()))).toBe(wanted);
    expect(acknowledged.length).toBeGreaterThan(500);
    const keys = [...Array.from({ length: KEYS }, (_, i) => `key:${i + 1}`), ...acknowledged];
    const missing: string[] = [];
    for (let i = 0; i < keys.length; i += 1000)
      await Promise.all(
        keys.slice(i, i + 1000).map(async (key) => (await client.get(key)) === null && missing.push(key)),
      );
    expect(missing).toEqual([]);
  },
);
