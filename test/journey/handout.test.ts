// @module-tag release
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { LESSONS } from '../../src/domain/exercise/lessons';
import type { StepId } from '../../src/domain/exercise/progress';
import { HANDOUT } from '../lab/handout';
import { resultsDir } from '../lab/paths';
import { chinese } from './chinese';
import { journey } from './journey';
import { Learner, settings } from './learner';

const reach = (learner: Learner, step: StepId): Promise<void> =>
  learner.reach(chinese(LESSONS[step].title.key));

journey(
  'all three exercises in Chinese, by pasting a course’s handout, in one report',
  'handout',
  async (me) => {
    const { workbench, picture } = me;
    const after = (learner: Learner): Promise<Learner> =>
      Learner.after(me, () => learner.part('button', chinese('Next Exercise')).click());

    const replication = await Learner.after(me, async () => {
      await workbench.runCommand('Redis 拓扑: 开始练习…');
      await workbench.quickInput.choose(chinese('Replication'));
    });
    await reach(replication, 'firstReplica');
    await picture('1-start');
    await replication.paste(HANDOUT.replicas);
    await reach(replication, 'write');
    await replication.paste(HANDOUT.write);

    const sentinel = await after(replication);
    await sentinel.paste(HANDOUT.replicas);
    await reach(sentinel, 'monitor');
    await sentinel.paste(HANDOUT.sentinelConf);
    // With the handout's timeout, a tied vote would be repeated after six minutes.
    await sentinel.paste('# not in the handout\nsentinel failover-timeout mymaster 5000');
    await reach(sentinel, 'failover');
    // The handout has no commands for stopping and starting the master.
    await sentinel.type(0, 'SHUTDOWN');
    await reach(sentinel, 'rejoin');
    await picture('2-failed-over');
    await sentinel.dashboard
      .row(sentinel.node(0).name)
      .getByRole('button', { name: chinese('Start Node') })
      .click();
    await reach(sentinel, 'writeAgain');
    await sentinel.paste(HANDOUT.writeAgain);

    const cluster = await after(sentinel);
    await cluster.paste(HANDOUT.meet);
    await reach(cluster, 'pair');
    await cluster.paste(HANDOUT.pair);
    await reach(cluster, 'slots');
    // The handout ends before it writes a key, as this first attempt shows.
    await cluster.type(0, 'set a 1');
    await cluster.paste(HANDOUT.slots);
    await reach(cluster, 'spread');
    await cluster.type(0, 'set a 1', 'set b 1', 'set c 1');
    const save = cluster.part('button', chinese('Save Report…'));
    await save.waitFor();
    await picture('3-finished');
    await save.click();
    const report = await cluster.saveReport(replication, sentinel);
    writeFileSync(join(resultsDir, 'journey', 'handout-report.md'), report);

    const [opening = ''] = report.split('## 实验步骤');
    for (const steps of ['3', '6', '4'])
      expect(opening).toContain(chinese('Steps done: {0} of {1}.', steps, steps));
    expect(opening.split(chinese('No finding is open.'))).toHaveLength(4);
    expect(opening).toMatch(/姓名.*实验结果：主从复制.*实验结果：哨兵.*实验结果：集群.*0–5460/s);
    expect(report).toMatch(/set syw gogo.*parallel-syncs.*### 4.*set test2 test2.*<details>.*CLUSTERDOWN/s);
  },
  {
    settings,
    locale: 'zh-cn',
    container: 'Redis 拓扑',
    viewport: { width: 1440, height: 900 },
    timeout: 3 * 180_000,
  },
);
