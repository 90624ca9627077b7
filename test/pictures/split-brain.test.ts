import { succeed } from '../fixtures/command-line';
import { Dashboard } from '../journey/dashboard';
import { whileWritingTo } from '../journey/fixed-writer';
import { seeRow } from '../journey/tree';
import { scene } from './studio';

const NAME = 'shop';

scene(
  'a split brain: two masters, and the writes that only the old one has',
  'Dark Modern',
  async ({ workbench, testbed, take }) => {
    const ports = { firstPort: 6379, firstSentinelPort: 26379 };
    const { nodes } = await testbed.make(
      'sentinel',
      { name: NAME, downAfterMs: 5000, clients: 'host', ...ports },
      { image: 'redis:8.8' },
    );
    const [master] = nodes;
    if (!master) throw new Error('no master');
    await seeRow(workbench, NAME, /healthy, .*3 of 3 sentinels agree/);
    const dashboard = await Dashboard.open(workbench, NAME);
    await dashboard.health('3 of 3 sentinels agree').waitFor();
    await whileWritingTo(testbed, master, async () => {
      await succeed('partition', NAME, master.name);
      await dashboard.frame.locator('.sole-writes strong', { hasText: /\b[3-9]\d\d writes/ }).waitFor();
      await workbench.clearNotifications();
      await take('split-brain');
    });
  },
  { viewport: { width: 1380, height: 760 } },
);
