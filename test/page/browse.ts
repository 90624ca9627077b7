import { randomBytes } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser, Disposable, Page } from 'playwright-core';
import type { ConsoleLayout, MessageToExtension, MessageToPage, PageSnapshot } from '../../src/protocol';
import { pageHtml } from '../../webview-ui/shell';
import { launchBrowser } from '../lab/editor/browser';
import { type Bundle, bundlePage } from './bundle';
import { NOW } from './snapshots/nodes';
import { applyTheme, type Theme } from './themes';

declare global {
  interface Window {
    sent: MessageToExtension[];
    kept: unknown;
    violations: string[];
  }
}

export interface Options {
  readonly theme?: Theme;
  readonly width?: number;
  readonly height?: number;
  readonly lang?: string;
  readonly kept?: unknown;
  readonly reducedMotion?: boolean;
  /** The test controls the page's clock. */
  readonly clock?: boolean;
  /** Messages embedded in the document. */
  readonly initialMessages?: readonly MessageToPage[];
  /** Whether the user has preferred the table before. */
  readonly showsNodeTable?: boolean;
  /** How the user has left the console before. */
  readonly consoleLayout?: ConsoleLayout;
}

/** The extension's records of a topology. */
type Records = Pick<Extract<MessageToPage, { kind: 'hydrate' }>, 'history' | 'activity'>;

/** The page in Chromium under its real CSP. The test plays the part of the extension. */
export interface Opened {
  readonly page: Page;
  readonly send: (message: MessageToPage | unknown) => Promise<void>;
  readonly show: (
    snapshot: PageSnapshot,
    translations?: Record<string, string>,
    records?: Partial<Records>,
  ) => Promise<void>;
  readonly sent: () => Promise<MessageToExtension[]>;
  /** CSP violations, errors, console messages and requests to other servers. Must be empty. */
  readonly offences: () => Promise<string[]>;
  readonly close: () => Promise<void>;
}

/** A browser that opens the page, and the server that delivers it. */
export interface Pages {
  readonly open: (options?: Options) => Promise<Opened>;
  readonly bundle: Bundle;
  readonly close: () => Promise<void>;
}

/** Bundles the page and starts browser and server. */
export async function startPages(): Promise<Pages> {
  const bundle = await bundlePage();
  let origin = '';
  const documents: Pick<Options, 'initialMessages' | 'showsNodeTable' | 'consoleLayout'>[] = [];
  const server = createServer((request, response) => {
    const answer = (type: string, body: string) =>
      response.writeHead(200, { 'content-type': type }).end(body);
    const asked = new URL(request.url ?? '/', origin).searchParams;
    const lang = asked.get('lang') ?? 'en';
    const own = documents[Number(asked.get('document'))];
    const nonce = randomBytes(16).toString('base64url');
    answer('text/html; charset=utf-8', pageHtml({ ...bundle, nonce, lang, title: 'Topology', ...own }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const tabs = new Tabs(await launchBrowser());
  return {
    bundle,
    open: (options) => {
      const { lang = 'en', initialMessages, showsNodeTable: asTable, consoleLayout } = options ?? {};
      const document = documents.push({ initialMessages, showsNodeTable: asTable, consoleLayout }) - 1;
      return openPage(tabs, origin, `${origin}/?lang=${lang}&document=${document}`, options);
    },
    close: async () => {
      await tabs.browser.close();
      server.close();
    },
  };
}

/** Reuses the tabs that tests have closed: loading a new document takes a third of the time that a new tab does. */
class Tabs {
  readonly #idle: Page[] = [];

  constructor(readonly browser: Browser) {}

  async take(): Promise<Page> {
    return this.#idle.pop() ?? (await this.browser.newContext({ timezoneId: 'UTC' })).newPage();
  }

  async giveBack(page: Page, initScripts: readonly Disposable[]): Promise<void> {
    for (const script of initScripts) await script.dispose();
    page.removeAllListeners();
    await page.mouse.move(0, 0);
    this.#idle.push(page);
  }
}

async function openPage(tabs: Tabs, origin: string, address: string, options: Options = {}): Promise<Opened> {
  const { theme = 'dark', width = 1100, height = 900 } = options;
  const page = await tabs.take();
  // What has not appeared by then will not appear.
  page.setDefaultTimeout(10_000);
  await page.setViewportSize({ width, height });
  await page.emulateMedia({ reducedMotion: options.reducedMotion === false ? 'no-preference' : 'reduce' });
  if (options.clock) await page.clock.install();
  const offences: string[] = [];
  page.on('console', (m) => offences.push(`console ${m.type()}: ${m.text()}`));
  page.on('pageerror', (e) => offences.push(`error: ${e.message}`));
  page.on('dialog', (d) => {
    offences.push(`dialog: ${d.message()}`);
    void d.dismiss();
  });
  page.on('request', (r) => {
    if (!r.url().startsWith(origin)) offences.push(`request: ${r.url()}`);
  });
  // tsx, which runs the benchmarks, adds calls to this helper to every function passed to the page.
  const initScripts = [
    await page.addInitScript('globalThis.__name = (f) => f'),
    await page.addInitScript(playExtension, { ...applyTheme(theme), kept: options.kept }),
  ];
  await page.goto(address);
  const send = async (message: MessageToPage | unknown) => {
    await page.evaluate((m) => window.postMessage(m, '*'), message);
    // The message is delivered in a task of its own; two frames later its effects are rendered.
    await page.evaluate(() => new Promise((r) => requestAnimationFrame(() => requestAnimationFrame(r))));
  };
  return {
    page,
    send,
    show: (snapshot, translations = {}, { history = {}, activity = [] } = {}) =>
      send({
        kind: 'hydrate',
        snapshot,
        engineName: 'default',
        translations,
        now: NOW,
        history,
        activity,
      }),
    sent: () => page.evaluate(() => window.sent),
    offences: async () => [...offences, ...(await page.evaluate(() => window.violations))],
    // An installed clock cannot be removed, so such a tab is not reused.
    close: () => (options.clock ? page.close() : tabs.giveBack(page, initScripts)),
  };
}

/** Runs in the page before anything else. */
function playExtension(given: { variables: Record<string, string>; bodyClass: string; kept: unknown }): void {
  window.sent = [];
  window.kept = given.kept;
  window.violations = [];
  document.addEventListener('securitypolicyviolation', (e) =>
    window.violations.push(
      `CSP: ${e.violatedDirective} ${e.blockedURI} ${e.sample} ${e.sourceFile}:${e.lineNumber}`,
    ),
  );
  Object.assign(window, {
    acquireVsCodeApi: () => ({
      postMessage: (message: MessageToExtension) => window.sent.push(structuredClone(message)),
      getState: () => window.kept,
      setState: (state: unknown) => {
        window.kept = state;
      },
    }),
  });
  const dress = () => {
    for (const [name, value] of Object.entries(given.variables)) {
      document.documentElement.style.setProperty(`--vscode-${name}`, value);
    }
    document.body.className = given.bodyClass;
  };
  new MutationObserver((_, observer) => {
    if (!document.body) return;
    observer.disconnect();
    dress();
  }).observe(document, { childList: true, subtree: true });
}
