import { type Browser, chromium } from 'playwright-core';
import { chromiumPath } from '../../../scripts/bootstrap/programs.mjs';

/** No sandbox: Chromium cannot create one as root or in containers, and we open only our own pages. */
const flags = [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/** Leave signals to the caller: on Ctrl-C, Playwright would end the process before everything is cleaned up. */
const noHandlers = { handleSIGINT: false, handleSIGTERM: false, handleSIGHUP: false };

/** Starts the installed Chromium without a window. */
export async function launchBrowser(): Promise<Browser> {
  const executablePath = chromiumPath();
  if (!executablePath) throw new Error('no Chromium on this machine: see ensureChromium');
  return chromium.launch({ executablePath, headless: true, args: flags, timeout: 30_000, ...noHandlers });
}
