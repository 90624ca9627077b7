import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Frame, Locator, Page } from 'playwright-core';
import { resultsDir } from '../paths';
import { QuickInput } from './quick-input';
import { webviewHolding } from './webview';

/** VS Code's window, driven as a user would. Every wait ends after the page's default timeout. */
export class Workbench {
  readonly quickInput: QuickInput;

  constructor(readonly page: Page) {
    this.quickInput = new QuickInput(page);
  }

  /** Runs a command from the palette by its full title, such as "Redis Topologies: Create Topology…". */
  async runCommand(title: string): Promise<void> {
    await this.page.keyboard.press('F1');
    await this.quickInput.fill(`>${title}`);
    await this.commandRow(title).first().click();
  }

  /** Whether the palette currently offers a command. Leaves the palette closed. */
  async offersCommand(title: string): Promise<boolean> {
    await this.page.keyboard.press('F1');
    await this.quickInput.fill(`>${title}`);
    // The list always shows at least one row, if only "No matching commands".
    await this.quickInput.widget.locator('.monaco-list-row').first().waitFor();
    const offered = (await this.commandRow(title).count()) > 0;
    await this.quickInput.escape();
    await this.quickInput.closed();
    return offered;
  }

  private commandRow(title: string): Locator {
    return this.quickInput.widget
      .locator('.monaco-list-row')
      .filter({ has: this.page.getByText(title, { exact: true }) });
  }

  /**
   * Waits for the parts that VS Code loads in idle time, in its last two lifecycle phases. One runs code actions on
   * save. Another registers a code action provider, which drops any request for Quick Fixes that is under way.
   */
  async fullyLoaded(): Promise<void> {
    await this.page.waitForFunction(() =>
      [3, 4].every(
        (phase) => performance.getEntriesByName(`code/didCreateWorkbenchContributions/${phase}`).length > 0,
      ),
    );
  }

  /** Opens a view container by its title in the activity bar. */
  async openContainer(title: string): Promise<void> {
    const icon = this.page.locator(`.activitybar .action-item a[aria-label^="${title}"]`);
    await icon.waitFor();
    const open = this.page.locator(`.activitybar .action-item.checked a[aria-label^="${title}"]`);
    if (await open.isVisible()) return;
    await icon.click();
    // After a reload, the editor may have restored the view just before the click, which has then closed it.
    if (!(await becomes(open, 'visible', 5000))) await icon.click();
  }

  /** A view (pane) in the side bar, by its title. */
  view(title: string): Locator {
    return this.page.locator('.pane').filter({ has: this.page.locator('.pane-header', { hasText: title }) });
  }

  /** A tree row by its accessible name: label, description and state, in the order a screen reader reads them. */
  treeRow(name: string | RegExp): Locator {
    return this.page.locator('.part.sidebar').getByRole('treeitem', { name }).first();
  }

  /** The current accessible names of all tree rows in the side bar, from top to bottom. */
  async treeRows(): Promise<string[]> {
    const rows = await this.page.locator('.part.sidebar [role=treeitem]').all();
    const said = await Promise.all(rows.map((row) => row.getAttribute('aria-label').catch(() => null)));
    return said.filter((label) => label !== null);
  }

  /** Expands a row if it is collapsed. VS Code does not keep the expansion of an extension's tree across a reload. */
  async expand(name: string | RegExp): Promise<void> {
    const row = this.treeRow(name);
    await row.waitFor();
    if ((await row.getAttribute('aria-expanded')) !== 'false') return;
    // A click on the row itself may run a command instead.
    await row.locator('.monaco-tl-twistie').click();
    await this.page.waitForFunction(
      (it) => it?.getAttribute('aria-expanded') !== 'false',
      await row.elementHandle(),
    );
  }

  /** Chooses an item from a row's context menu. For an item of a submenu, the submenu's label comes first. */
  async chooseFromMenu(row: Locator, ...path: readonly [string, ...string[]]): Promise<void> {
    await this.chooseInOpenMenu(await this.openMenuAt(row, path));
  }

  /** Chooses an item from the … menu in the title of the side bar's only view. */
  async chooseFromViewMenu(label: string): Promise<void> {
    const button = this.page.locator('.part.sidebar .title-actions .codicon-toolbar-more');
    await this.openMenuWith(label, 'the view', async () => {
      await button.click();
      await this.menuItems().first().waitFor();
    });
    await this.chooseInOpenMenu(label);
  }

  /** Opens a row's menu, and its submenus up to the last item of the path. @returns that item's label */
  async openMenuAt(row: Locator, [first, ...rest]: readonly [string, ...string[]]): Promise<string> {
    await this.openMenuWith(first, String(row), () => this.openMenu(row));
    let label = first;
    for (const next of rest) {
      await this.clickUntil(label, this.menuItem(next), 'visible');
      label = next;
    }
    return label;
  }

  async chooseInOpenMenu(label: string): Promise<void> {
    await this.clickUntil(label, this.menuItem(label), 'hidden');
  }

  /** A menu ignores clicks in its first 100 ms, as they may still belong to the click that opened it. */
  private async clickUntil(label: string, item: Locator, state: 'visible' | 'hidden'): Promise<void> {
    for (let tries = 0; tries < 5; tries++) {
      await this.menuItem(label).click();
      if (await becomes(item, state, 1000)) return;
    }
    throw new Error(`a click on ${label} in the menu has no effect`);
  }

  menuItem(label: string): Locator {
    return this.menuItems().filter({ hasText: new RegExp(`^\\s*${literally(label)}\\s*$`) });
  }

  /** An open menu does not follow the state, which may be just about to allow the item. If it is missing, tries again. */
  private async openMenuWith(label: string, owner: string, open: () => Promise<void>): Promise<void> {
    for (let tries = 0; tries < 4; tries++) {
      await open();
      if (await this.menuItem(label).isVisible()) return;
      await this.page.keyboard.press('Escape');
      await this.menuItems().first().waitFor({ state: 'hidden' });
      await this.page.waitForTimeout(500);
    }
    throw new Error(`the menu of ${owner} has no ${label}`);
  }

  /** The items of a row's context menu. Leaves the menu closed; `look` runs while it is open. */
  async offeredOn(row: Locator, look: () => Promise<unknown> = async () => {}): Promise<string[]> {
    await this.openMenu(row);
    await look();
    const offered = await this.menuItems().allTextContents();
    await this.page.keyboard.press('Escape');
    await this.menuItems().first().waitFor({ state: 'hidden' });
    return offered.map((item) => item.trim()).filter((item) => item !== '');
  }

  /**
   * VS Code closes a menu that opens just as the tree finishes loading: the tree learns from a timer that it has lost
   * the focus, and until then takes it back (treeView.ts, doRefresh). No extension can prevent that, so a user clicks
   * again. A menu that is missing for any other reason fails the test.
   */
  private async openMenu(row: Locator): Promise<void> {
    for (let tries = 0; tries < 4; tries++) {
      // The tooltip of the row on which the mouse rests would cover the rows below it.
      await this.page.mouse.move(0, 0);
      const treeTookFocus = await this.page.evaluateHandle(watchFocusLeavingMenu);
      await row.click({ button: 'right' });
      if (!(await treeTookFocus.evaluate((ask) => ask()))) return this.menuItems().first().waitFor();
      console.warn(`VS Code closed the menu of ${row}; opening it again`);
      await this.menuItems().first().waitFor({ state: 'hidden' });
    }
    throw new Error(`the tree closes the menu of ${row} each time it opens`);
  }

  /** The items of the open context menu, without the window's own menu button. */
  private menuItems(): Locator {
    return this.page.locator('.monaco-menu').getByRole('menuitem');
  }

  /** Clicks a button, by its label, in a view's title bar or in a tree row (shown while the mouse is over it). */
  async clickAction(within: Locator, label: string): Promise<void> {
    await within.hover();
    await within.locator(`.action-label[aria-label^="${label}"]`).first().click();
  }

  /** A notification by its text or a part of it. Wait for it with `waitFor()`. */
  notification(text: string | RegExp): Locator {
    return this.page.locator('.notification-toast').filter({ hasText: text });
  }

  /** Clicks a button in a notification. */
  async answerNotification(text: string | RegExp, button: string): Promise<void> {
    await this.notification(text).getByRole('button', { name: button }).click();
  }

  /** Clears all notifications so that they do not hide the next one. */
  async clearNotifications(): Promise<void> {
    await this.runCommand('Notifications: Clear All Notifications');
    await this.quickInput.closed();
    // VS Code returns the focus to a webview 50 ms later, by a message (webviewElement.ts, _doFocus). That would close
    // a palette that was opened in the meantime.
    await this.page.waitForTimeout(300);
  }

  /** Waits for the notification of a result, and clears it, because it covers the lower right of a dashboard. */
  async dismissResult(text: string | RegExp): Promise<void> {
    await this.notification(text).waitFor();
    await this.clearNotifications();
  }

  /** The open modal dialog, by its text or a part of it. */
  dialog(text: string | RegExp): Locator {
    return this.page.locator('.monaco-dialog-box').filter({ hasText: text });
  }

  /** Unfolds a confirmation. @returns its whole text */
  async dialogDetails(text: string | RegExp): Promise<string> {
    const button = this.dialog(text).getByRole('button', { name: 'Show Details' });
    await button.click();
    await button.waitFor({ state: 'hidden' });
    return (await this.dialog(text).textContent()) ?? '';
  }

  /** Clicks a button in a modal dialog. */
  async answerDialog(text: string | RegExp, button: string): Promise<void> {
    await this.dialog(text).getByRole('button', { name: button }).click();
    await this.dialog(text).waitFor({ state: 'hidden' });
  }

  /** An editor tab by its title. */
  tab(title: string | RegExp): Locator {
    return this.page.locator('.tabs-container [role=tab]').filter({ hasText: title });
  }

  /** The visible text of the active text editor; lines scrolled out of view are not rendered. */
  async editorText(): Promise<string> {
    const lines = await this.page.locator('.editor-group-container.active .view-line').all();
    const placed = await Promise.all(
      lines.map(async (line) => ({
        top: (await line.boundingBox())?.y ?? 0,
        text: (await line.textContent()) ?? '',
      })),
    );
    const sorted = placed.sort((a, b) => a.top - b.top);
    return sorted.map((line) => line.text.replaceAll('\u00a0', ' ')).join('\n');
  }

  /** The document of the webview that contains an element. */
  webview(selector: string): Promise<Frame> {
    return webviewHolding(this.page, selector);
  }

  /** The status bar item with this text. */
  statusBarItem(text: string | RegExp): Locator {
    return this.page.locator('.statusbar-item').filter({ hasText: text });
  }

  /**
   * The active terminal. Its text is drawn on a canvas and cannot be read: type into it and check the effects or a
   * screenshot.
   */
  terminal(): Locator {
    return this.page.locator('.terminal-wrapper.active');
  }

  /** Saves a screenshot in test-results/ and returns its path. */
  async screenshot(name: string): Promise<string> {
    mkdirSync(resultsDir, { recursive: true });
    const path = join(resultsDir, `${name}.png`);
    await this.page.screenshot({ path, animations: 'disabled' });
    return path;
  }
}

const literally = (words: string): string => words.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');

async function becomes(what: Locator, state: 'visible' | 'hidden', withinMs: number): Promise<boolean> {
  try {
    await what.waitFor({ state, timeout: withinMs });
    return true;
  } catch {
    // Not yet: the caller tries again and reports it in the end.
    return false;
  }
}

/** Runs in the page. The returned function stops watching and says whether a tree took the focus from a menu. */
function watchFocusLeavingMenu(): () => Promise<boolean> {
  let taken = false;
  const onFocus = ({ target, relatedTarget }: FocusEvent) => {
    const within = (node: unknown, selector: string) =>
      node instanceof Element && node.closest(selector) !== null;
    taken ||= within(relatedTarget, '.monaco-menu') && within(target, '.customview-tree');
  };
  document.addEventListener('focusin', onFocus);
  return async () => {
    // Timers fire in order, so after this one the tree knows that it has lost the focus.
    await new Promise((resolve) => setTimeout(resolve, 0));
    document.removeEventListener('focusin', onFocus);
    return taken;
  };
}
