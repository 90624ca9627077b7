import type { Locator } from 'playwright-core';
import type { Workbench } from '../lab/editor/workbench';

/** The entries of Problems that have this text. */
export const problemRows = ({ page }: Workbench, hasText: string | RegExp = ''): Locator =>
  page.locator('.markers-panel .monaco-list-row', { hasText }).filter({ has: page.locator('.marker-icon') });

/** Goes to a problem, and chooses one of its Quick Fixes by keyboard. `look` runs while they are listed. */
export async function quickFix(
  workbench: Workbench,
  problem: Locator,
  title: string,
  look: () => Promise<unknown> = async () => {},
): Promise<void> {
  const { page } = workbench;
  // VS Code drops a request for fixes when another provider registers, which they do while it loads.
  await workbench.fullyLoaded();
  await problem.dblclick({ position: { x: 120, y: 10 } });
  // The row's tooltip would take the place of the list of fixes.
  await page.mouse.move(0, 0);
  // The first click already shows the light bulb, but while Problems has the focus, the key opens a context menu.
  await page
    .locator('.editor-instance .monaco-editor.focused')
    .locator('.lightBulbWidget, [class*=gutter-lightbulb]')
    .first()
    .waitFor();
  await page.keyboard.press('ControlOrMeta+.');
  const row = page.locator('.action-widget .monaco-list-row', { hasText: title });
  await row.waitFor();
  await look();
  while (!(await row.getAttribute('class'))?.includes('focused')) await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
}

/** The button in the title bar of a preview. */
export const applyButton = ({ page }: Workbench, name = 'Apply Patch'): Locator =>
  page.locator('.editor-actions').getByRole('button', { name });

/** The reasons between the lines of a preview. */
export const reasons = ({ page }: Workbench, hasText: string | RegExp): Locator =>
  page.locator('.review-widget .review-comment', { hasText });
