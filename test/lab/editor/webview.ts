import type { Frame, Page } from 'playwright-core';

/**
 * The extension's own document in a webview, found by an element it contains. VS Code puts all webviews at the end of
 * the workbench's DOM, whatever editor or view they belong to, so their position does not identify them.
 */
export async function webviewHolding(page: Page, selector: string, withinMs = 60_000): Promise<Frame> {
  for (const until = Date.now() + withinMs; Date.now() < until; await page.waitForTimeout(100)) {
    for (const frame of page.frames()) {
      if (!frame.parentFrame()?.url().includes('/webview/browser/pre/')) continue;
      // The frame may be removed while it is queried.
      if (
        (await frame
          .locator(selector)
          .count()
          .catch(() => 0)) > 0
      )
        return frame;
    }
  }
  throw new Error(`no webview holds ${selector} within ${withinMs / 1000} s`);
}
