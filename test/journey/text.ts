import type { Locator } from 'playwright-core';
import { webviewHolding } from '../lab/editor/webview';
import type { Workbench } from '../lab/editor/workbench';

/** The text on the clipboard. */
export function clipboard({ page }: Workbench): Promise<string> {
  return page.evaluate(() => navigator.clipboard.readText());
}

/** The whole text of the active document, including what is scrolled out of view, obtained by select all and copy. */
export async function wholeDocument(workbench: Workbench): Promise<string> {
  const { page } = workbench;
  await page.locator('.editor-group-container.active .monaco-editor .view-line').first().click();
  await page.keyboard.press('Control+A');
  await page.keyboard.press('Control+C');
  // Clears the selection, which would cover the text in screenshots.
  await page.keyboard.press('Control+Home');
  return (await clipboard(workbench)).replaceAll('\r', '');
}

/** The rendered Markdown document that contains these words. */
export async function renderedDocument({ page }: Workbench, says: string): Promise<Locator> {
  const selector = `.markdown-body:has-text(${JSON.stringify(says)})`;
  return (await webviewHolding(page, selector, 60_000)).locator(selector);
}

/** Waits for a text in the visible output channel. */
export async function seeOutput({ page }: Workbench, says: string | RegExp): Promise<void> {
  await page.locator('.part.panel .view-line').filter({ hasText: says }).first().waitFor();
}

/** Waits for a text in the visible terminal. Needs the setting {@link readableTerminal}. */
export async function seeTerminal({ page }: Workbench, says: string | RegExp): Promise<void> {
  await page
    .locator('.terminal-wrapper.active .xterm-rows > div')
    .filter({ hasText: says })
    .first()
    .waitFor();
}

/** Makes the terminal render its text as DOM elements, which tests can read. */
export const readableTerminal = { 'terminal.integrated.gpuAcceleration': 'off' } as const;
