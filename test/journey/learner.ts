import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Locator } from 'playwright-core';
import { expect } from 'vitest';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { Dashboard } from './dashboard';
import type { JourneyContext } from './journey';
import { readableTerminal } from './text';
import { rowOf, seeRow } from './tree';

export const settings = {
  ...readableTerminal,
  'redisTopologyLab.defaultImage': 'redis:8.0',
  'redisTopologyLab.discovery.enabled': false,
};

type Surroundings = Pick<JourneyContext, 'editor' | 'workbench' | 'testbed'> & {
  picture(name: string): Promise<unknown>;
};

/** Someone who works through an exercise in the dashboard and its console. */
export class Learner {
  /** What `saveReport` found beside the Markdown file. */
  htmlReport = '';

  private constructor(
    private readonly me: Surroundings,
    readonly name: string,
    private readonly nodes: readonly NodeSnapshot[],
    public dashboard: Dashboard,
  ) {}

  static async start(me: Surroundings, exercise: RegExp): Promise<Learner> {
    const learner = await Learner.after(me, async () => {
      await me.workbench.runCommand('Redis Topologies: Start Exercise…');
      await me.workbench.quickInput.choose(exercise);
    });
    await seeRow(me.workbench, learner.name, 'Exercise, step 1');
    return learner;
  }

  /** @param look finds the exercise, if it is not on the engine of the tests */
  static async after(
    me: Surroundings,
    start: () => Promise<void>,
    look = (name: string): Promise<{ readonly nodes: readonly NodeSnapshot[] }> => me.testbed.look(name),
  ): Promise<Learner> {
    const { workbench, testbed } = me;
    let name = 'learn';
    for (let n = 2; await testbed.has(name); n++) name = `learn${n}`;
    await testbed.claim(name);
    await start();
    const dashboard = await Dashboard.shown(workbench, name);
    return new Learner(me, name, (await look(name)).nodes, dashboard);
  }

  /** Goes on to the next exercise, whose topology takes the name and the dashboard of this one. */
  next(say = (english: string): string => english): Promise<Learner> {
    return this.replaceBy(() => this.part('button', say('Next Exercise')).click(), say);
  }

  async replaceBy(start: () => Promise<void>, say = (english: string): string => english): Promise<Learner> {
    const { workbench, testbed } = this.me;
    await start();
    await workbench.answerDialog(this.name, say('Remove and Begin'));
    const [old] = this.node(0).id.split('/');
    await workbench.webview(`.sheet:has([data-node]:not([data-node^="${old}/"])) .exercise [aria-current]`);
    const dashboard = await Dashboard.shown(workbench, this.name);
    return new Learner(this.me, this.name, (await testbed.look(this.name)).nodes, dashboard);
  }

  async findDashboard(): Promise<void> {
    await rowOf(this.me.workbench, this.name).waitFor();
    this.dashboard = await Dashboard.shown(this.me.workbench, this.name);
  }

  node(index: number): NodeSnapshot {
    const node = this.nodes[index];
    if (!node) throw new Error(`no node ${index}`);
    return node;
  }

  part(selector: string, says = ''): Locator {
    return this.dashboard.frame.locator(`.exercise ${selector}`).filter({ hasText: says });
  }

  /** The last entry of the console with these words. */
  said(words: string): Locator {
    return this.dashboard.frame.locator('.console-log li').filter({ hasText: words }).last();
  }

  /** Reads a node's address from the diagram, in the form that commands take. */
  async address(index: number): Promise<string> {
    const row = this.dashboard.frame.locator(`.shape .node:has([data-node="${this.node(index).id}"])`);
    return String(await row.locator('.address').textContent()).replace(':', ' ');
  }

  /** Clicks a node and types. @returns the last reply */
  async type(index: number, ...lines: string[]): Promise<string> {
    await this.dashboard.drawn(this.node(index).name).click();
    let reply = '';
    for (const line of lines) reply = await this.typeMore(line);
    return reply;
  }

  /** Types wherever the focus is, and presses Enter. @returns the reply */
  async typeMore(line: string): Promise<string> {
    const { keyboard } = this.me.workbench.page;
    const entries = this.dashboard.frame.locator('.console-log li:not([data-state="running"])');
    const entry = entries.nth(await entries.count());
    await keyboard.insertText(line);
    await keyboard.press('Enter');
    await entry.waitFor();
    return (await entry.locator('pre').allTextContents()).join();
  }

  /** Pastes text into the console, confirms it as proposed, and waits until all of it has run, or it pauses. */
  async paste(pasted: string, review?: () => Promise<void>): Promise<void> {
    const { frame } = this.dashboard;
    await frame.locator('#console-input').evaluate((input: HTMLElement, data) => {
      const clipboardData = new DataTransfer();
      clipboardData.setData('text/plain', data);
      input.focus();
      input.dispatchEvent(new ClipboardEvent('paste', { clipboardData, cancelable: true }));
    }, pasted);
    await this.runPasted(review);
  }

  private async runPasted(review?: () => Promise<void>): Promise<void> {
    const { frame } = this.dashboard;
    const run = frame.locator('.paste .primary:not([aria-disabled])');
    await run.waitFor();
    await review?.();
    await run.click();
    await frame
      .locator('.paste, .paste-progress:not(.paste-pause)')
      .waitFor({ state: 'detached', timeout: 90_000 });
  }

  /** Does what a pause offers, waits for the nodes, and runs what follows. */
  async answerPause(name: string, review?: () => Promise<void>): Promise<void> {
    const button = (state: string): Locator =>
      this.dashboard.frame.locator(`.paste-pause[data-state="${state}"] .primary`);
    await button('open').waitFor();
    await this.me.picture(`${name}-pause`);
    await button('open').click();
    await button('done').click({ timeout: 90_000 });
    await this.runPasted(review);
  }

  reach(step: string): Promise<void> {
    return this.part('[aria-current] .goal', step).waitFor();
  }

  async seeMistake(words: string): Promise<void> {
    await this.part('.mistake', words).waitFor();
    await this.me.picture('mistake');
  }

  async finish(): Promise<void> {
    await this.part('button', 'Save Report…').waitFor();
    await seeRow(this.me.workbench, this.name, 'healthy');
    await this.me.picture('finished');
  }

  /** Presses the button of the notification about a saved report. @returns the heading that the browser shows */
  async openReport(label: string): Promise<string | null> {
    const { page } = this.me.workbench;
    const opened = page.context().waitForEvent('page');
    const toast = page.locator('.notification-toast').filter({ hasText: '.html' });
    await toast.getByRole('button', { name: label, exact: true }).click();
    const tab = await opened;
    const heading = await tab.locator('h1').textContent();
    await tab.close();
    return heading;
  }

  /** Unticks whatever else is on the engine, and accepts the proposed file. @returns its content */
  async saveReport(...others: Learner[]): Promise<string> {
    const { workbench, editor } = this.me;
    const rows = workbench.quickInput.widget.locator('.monaco-list-row');
    const askedForName = workbench.quickInput.widget.getByText(/Your name|你的姓名/);
    await rows.or(askedForName).filter({ visible: true }).first().waitFor();
    if (
      !(await askedForName.isVisible()) &&
      (await rows.filter({ hasText: `${this.name} · ` }).count()) > 0
    ) {
      const ours = new RegExp(`(kept|已保留|${[this, ...others].map(({ name }) => name).join('|')}) · `);
      for (const row of await rows.filter({ hasNotText: ours }).all())
        await row.getByRole('checkbox').uncheck();
      await workbench.quickInput.input.press('Enter');
    }
    const proposed = async (): Promise<string> =>
      (await askedForName.isVisible()) ? 'name' : workbench.quickInput.input.inputValue();
    await expect.poll(proposed, { timeout: 30_000 }).toMatch(/^name$|redis-.*\.md$/);
    if (await askedForName.isVisible()) await workbench.quickInput.answer('张三');
    await expect.poll(proposed, { timeout: 30_000 }).toMatch(/redis-.*\.md$/);
    const file = basename(await workbench.quickInput.input.inputValue());
    await workbench.quickInput.accept();
    await workbench.page.getByRole('tab', { name: file }).waitFor();
    const path = join(editor.server.profile.workspaceDir, file);
    this.htmlReport = readFileSync(path.replace(/md$/, 'html'), 'utf8');
    expect(this.htmlReport).toContain('张三');
    return readFileSync(path, 'utf8');
  }
}
