import { chinese } from '../journey/chinese';
import { Learner } from '../journey/learner';
import { renderedDocument } from '../journey/text';
import type { Workbench } from '../lab/editor/workbench';
import { HANDOUT } from '../lab/handout';
import { scene } from './studio';

const IN_CHINESE = { locale: 'zh-cn', viewport: { width: 1280, height: 860 } } as const;

async function startExercise(workbench: Workbench): Promise<void> {
  await workbench.runCommand('Redis 拓扑: 开始练习…');
  await workbench.quickInput.choose(chinese('Replication'));
}

scene(
  'a pull that fails, where Docker Hub cannot be reached',
  'Light Modern',
  async ({ workbench, take }) => {
    await startExercise(workbench);
    await workbench.page.getByRole('button', { name: chinese('Set Registry Prefix…') }).waitFor();
    await workbench.notification('正在创建').waitFor({ state: 'detached' });
    await workbench.page.locator('.welcome-view .monaco-button').first().waitFor();
    await take('zh-mirror');
  },
  {
    ...IN_CHINESE,
    viewport: { width: 1024, height: 520 },
    settings: { 'redisTopologyLab.defaultImage': 'redis:8.12' },
  },
);

scene(
  'an exercise, its handout and its report',
  'Light Modern',
  async (editor) => {
    const { workbench, testbed, take } = editor;
    const learner = await Learner.after({ editor, workbench, testbed, picture: take }, () =>
      startExercise(workbench),
    );
    await learner.type(1, `REPLICAOF ${await learner.address(0)}`);
    await learner.reach(chinese('Connect a second replica'));
    await workbench.page.getByRole('treeitem').filter({ hasText: '第 2 步' }).waitFor();
    await take('zh-exercise');
    await learner.paste(HANDOUT.replicas, () => take('zh-paste'));
    await learner.paste(HANDOUT.write);
    await learner.part('button', chinese('Save Report…')).click();
    await learner.saveReport();
    await renderedDocument(workbench, '实验');
    await workbench.page.locator('.statusbar').getByText('.md').waitFor({ state: 'detached' });
    await take('zh-report');
  },
  IN_CHINESE,
);
