// @module-tag release
// @module-tag docker

import { writeFileSync } from 'node:fs';
import { expect } from 'vitest';
import { expectEvidence } from '../lab/report-evidence';
import { type JourneyContext, journey } from './journey';
import { Learner, settings } from './learner';
import { renderedDocument } from './text';

/** Step, nodes and console must be in view together, in a small and a large window. */
async function seeTogether(
  { workbench, picture }: JourneyContext,
  { dashboard }: Learner,
  slug: string,
): Promise<void> {
  const parts = dashboard.frame.locator(
    '.exercise [aria-current] > :is(p, .strip), .shape .node, .address, .console',
  );
  const hidden = (): Promise<string[]> =>
    parts.evaluateAll(
      (all) =>
        new Promise<string[]>((resolve) => {
          const observer = new IntersectionObserver((seen) => {
            observer.disconnect();
            resolve(
              seen.filter((one) => one.intersectionRatio < 0.99).map(({ target }) => `${target.textContent}`),
            );
          });
          for (const part of all) observer.observe(part);
        }),
    );
  for (const [width, height] of [
    [1440, 900],
    [1024, 700],
  ] as const) {
    await workbench.page.setViewportSize({ width, height });
    for (const colorScheme of ['light', 'dark'] as const) {
      await workbench.page.emulateMedia({ colorScheme });
      await dashboard.frame.locator(`body.vscode-${colorScheme}`).waitFor();
      await picture(`${slug}-${width}-${colorScheme}`);
    }
    expect(await parts.count()).toBeGreaterThanOrEqual(10);
    expect.soft(await hidden(), `out of view at ${width}×${height}`).toEqual([]);
  }
}

journey(
  'the cluster exercise is completed in the console in Chinese, despite a wrong MEET, and gives a report',
  'console',
  async (me) => {
    const { workbench } = me;
    const learner = await Learner.after(me, async () => {
      await workbench.runCommand('Redis 拓扑: 开始练习…');
      await workbench.quickInput.choose(/集群/);
    });
    const reachStep = (step: number): Promise<void> =>
      learner.part(`li:nth-child(${step})[aria-current]`).waitFor();
    const takeAdvice = async (words: string): Promise<void> => {
      await learner.said(words).getByRole('button').click();
      expect(await learner.typeMore('')).toBe('OK');
    };

    expect(await learner.type(0, `cluster meet 127.0.0.1 ${learner.node(1).port}`)).toBe('OK');
    await learner.said('127.0.0.1 指的是容器自己').waitFor();
    await seeTogether(me, learner, '1-meet');
    await takeAdvice('指的是容器自己');
    for (const i of [2, 3, 4, 5]) await learner.typeMore(`cluster meet ${await learner.address(i)}`);
    await reachStep(2);
    await learner.typeMore('cluster nodes');
    for (const i of [0, 2, 4])
      await learner.type(i + 1, `cluster replicate ${JSON.parse(await learner.type(i, 'cluster myid'))}`);
    await reachStep(3);

    await workbench.page.reload();
    await workbench.openContainer('Redis 拓扑');
    await learner.findDashboard();
    await learner.said('cluster replicate').waitFor();
    expect(await learner.type(0, 'cluster addslots {0..5460}')).toBe(
      '(error) ERR Invalid or out of range slot',
    );
    await takeAdvice('才会把 {0..5460} 展开');
    await me.picture('2-braces');
    await learner.type(2, 'cluster addslotsrange 5461 10920');
    await learner.type(4, 'cluster addslotsrange 10921 16383');
    await reachStep(4);

    await learner.type(0, 'set b 1', 'set a 你好');
    await expect
      .poll(() => learner.dashboard.frame.locator('.key-mark').allTextContents(), { timeout: 30_000 })
      .toEqual(['1重定向', '2存有此键', '3已同步此键']);
    await seeTogether(me, learner, '3-key');
    await learner.typeMore('set c 3');
    await learner.typeMore('get a');
    await learner.part('button', '保存报告…').click();
    const report = await learner.saveReport();
    writeFileSync('test-results/journey/console-report.md', report);
    await renderedDocument(workbench, '实验报告');
    await me.picture('4-report');

    const [main = ''] = report.split('\n### 1.4');
    expect(main.slice(main.indexOf('### 1.3')).split('\n').length).toBeLessThanOrEqual(150);
    expect(main).toMatch(
      /步骤 1.*meet 127\.0\.0\.1.*并未连上.*步骤 3.*\{0\.\.5460\}\n +\(error\).*步骤 4.*set a 你好/s,
    );
    expect(main.match(/^检查通过：/gm)).toHaveLength(4);
    expect(main.match(/docker run/g)).toHaveLength(6);
    expect(main).not.toContain('帮我完成');
    expect(main).toContain('myself,master');
    expectEvidence(report, ['cluster']);
  },
  {
    locale: 'zh-cn',
    container: 'Redis 拓扑',
    settings: { ...settings, 'window.autoDetectColorScheme': true },
  },
);
