// @module-tag release
import { expect } from 'vitest';
import { CLUSTER_TUTORIAL } from '../lab/handout';
import { journey } from './journey';
import { Learner, settings } from './learner';

journey(
  'a tutorial with --cluster create is pasted, and the exercise accepts the result',
  'pasted-cluster',
  async (me) => {
    const learner = await Learner.start(me, /^Cluster/);
    await learner.paste(CLUSTER_TUTORIAL, async () => {
      const flush = learner.dashboard.frame.locator('.paste-commands li', { hasText: 'flushall' });
      expect(await flush.getByRole('checkbox').isChecked()).toBe(false);
      await me.picture('1-review');
      await me.workbench.page.setViewportSize({ width: 1024, height: 700 });
      await me.picture('1-review-small');
    });
    await learner.said('All 16384 slots covered').waitFor();
    await me.picture('2-done');
    await learner.finish();
  },
  { settings, viewport: { width: 1440, height: 900 } },
);
