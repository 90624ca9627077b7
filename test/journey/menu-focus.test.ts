// @module-tag release
import { expect } from 'vitest';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { seeRow } from './tree';

/**
 * VS Code polls every 250 ms whether a webview has the focus (pre/index.html, trackFocus), and does not return the focus
 * to one that it last saw without. A poll can fall into the moment at which a menu opens; the next one corrects that.
 * Timers of one frame fire in order, so there has been a poll when this one has fired.
 */
const nextFocusPoll = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 251));

journey(
  'a menu that is closed returns the keyboard to its node',
  'menu-focus',
  async ({ workbench, testbed }) => {
    const { name, nodes } = await testbed.make('replication', { replicas: 0 });
    const [node] = nodes;
    await seeRow(workbench, name, /healthy/);
    const { frame } = await Dashboard.open(workbench, name);
    const host = frame.parentFrame();
    if (!node || !host) throw new Error('no node in a webview');
    const { keyboard } = workbench.page;

    await frame.locator('.shape [data-node]').click();
    // The click has led to the console.
    await frame.locator('.shape [data-node]').focus();
    await host.evaluate(nextFocusPoll);
    for (const key of ['Tab', 'Enter']) await keyboard.press(key);
    await workbench.page.getByRole('menuitem', { name: 'Inspect Node' }).waitFor();
    await frame.locator('body.vscode-context-menu-visible').waitFor();
    await host.evaluate(nextFocusPoll);
    await keyboard.press('Escape');
    const focused = () =>
      frame.evaluate(() => document.hasFocus() && document.activeElement?.getAttribute('data-node'));
    await expect.poll(focused, { timeout: 10_000 }).toBe(node.id);
  },
);
