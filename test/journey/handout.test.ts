// @module-tag release
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { BuiltInExerciseStepId } from '../../src/core/stored/built-in-steps';
import { localizedStringToText } from '../../src/core/stored/exercise-plan';
import { SETUP_EXERCISE_BY_SHAPE } from '../../src/learn/exercises/plan-of';
import { chineseStyleProblems } from '../lab/chinese-style';
import { HANDOUT } from '../lab/handout';
import { resultsDir } from '../lab/paths';
import { expectEvidence } from '../lab/report-evidence';
import { chinese } from './chinese';
import { journey } from './journey';
import { Learner, settings } from './learner';

function reach(learner: Learner, builtIn: BuiltInExerciseStepId): Promise<void> {
  const steps = Object.values(SETUP_EXERCISE_BY_SHAPE).flatMap((plan) => plan.steps);
  const step = steps.find(({ check }) => check?.some((one) => 'builtIn' in one && one.builtIn === builtIn));
  return learner.reach(localizedStringToText(step?.title ?? '').chinese ?? '');
}

/** `LAB_HANDOUT` names a real handout, with a `###` heading for each shape. */
const [REPLICATION = '', SENTINEL = '', CLUSTER = ''] = process.env.LAB_HANDOUT
  ? readFileSync(process.env.LAB_HANDOUT, 'utf8')
      .split(/^(?=### )/m)
      .slice(1)
  : [
      [HANDOUT.replicas, HANDOUT.write],
      [HANDOUT.sentinelConf, HANDOUT.failover, HANDOUT.writeAgain],
      [HANDOUT.meet, HANDOUT.pair, HANDOUT.slots],
    ].map((parts) => parts.join('\n'));

journey(
  'pasting a course’s handout completes all three exercises in Chinese, and gives one report',
  'handout',
  async (me) => {
    const { workbench, picture } = me;
    const after = (learner: Learner): Promise<Learner> => learner.next(chinese);

    const replication = await Learner.after(me, async () => {
      await workbench.runCommand('Redis 拓扑: 开始练习…');
      await workbench.quickInput.choose(chinese('Replication'));
    });
    await reach(replication, 'firstReplica');
    await picture('1-start');
    await replication.paste(REPLICATION);

    const sentinel = await after(replication);
    await sentinel.paste(REPLICATION);
    await reach(sentinel, 'monitor');
    await sentinel.paste(SENTINEL, async () => void (await picture('2-review')));
    // With the handout's timeout, a tied vote would be repeated after six minutes.
    for (const i of [3, 4, 5]) await sentinel.type(i, 'sentinel set mymaster failover-timeout 10000');
    await sentinel.answerPause('2-stop');
    await sentinel.answerPause('2-start', async () => void (await picture('2-matched-again')));

    const cluster = await after(sentinel);
    await cluster.paste(CLUSTER);
    await reach(cluster, 'spread');
    // The handout ends before it writes a key.
    await cluster.type(0, 'set a 1', 'set b 1', 'set c 1');
    const save = cluster.part('button', chinese('Save Report…'));
    await save.waitFor();
    await picture('3-finished');
    await save.click();
    const report = await cluster.saveReport(replication, sentinel);
    writeFileSync(join(resultsDir, 'journey', 'handout-report.md'), report);

    writeFileSync(join(resultsDir, 'journey', 'handout-report.html'), cluster.htmlReport);
    await picture('4-saved');
    expect(await cluster.openReport(chinese('Open'))).toBe(chinese('Redis exercise report'));

    for (const steps of ['3', '6', '4'])
      expect(report).toContain(chinese('Steps done: {0} of {1}.', steps, steps));
    expect(report.split(chinese('No finding is open.'))).toHaveLength(4);
    expectEvidence(report);
    expectEvidence(cluster.htmlReport);
    expect(report).toMatch(/set syw gogo.*parallel-syncs.*set test2 test2\s+OK/s);
    // Indented lines are code.
    expect(chineseStyleProblems(report.replace(/^ {4}.*/gm, ''))).toEqual([]);
  },
  {
    settings,
    locale: 'zh-cn',
    container: 'Redis 拓扑',
    viewport: { width: 1440, height: 900 },
    timeout: 3 * 180_000,
  },
);
