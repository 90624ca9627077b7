import { expect, test } from 'vitest';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import { requireContainer } from '../../src/core/model/topology';
import type { PageSnapshot } from '../../src/protocol';
import { el } from '../../webview-ui/rendering/elements';
import { pageHtml } from '../../webview-ui/shell';
import { pages } from './open-page';
import { cluster } from './snapshots/cluster';
import { NOW } from './snapshots/nodes';
import { withNode } from './snapshots/replication';
import { sentinel } from './snapshots/sentinel';
import { unreachable } from './snapshots/states';

const { open } = pages();
const EVIL = `<img src=x onerror="window.pwned=1"><script>window.pwned=1</script>"'><b id=evil>&lt;`;

/** Every string of a value, replaced; ids, roles and whatever the model decides by are left alone. */
function poisoned(snapshot: PageSnapshot): PageSnapshot {
  const node = (n: NodeSnapshot): NodeSnapshot => ({
    ...n,
    name: `${n.name}${EVIL}`,
    container: { ...requireContainer(n), name: EVIL, image: EVIL, status: EVIL, ip: EVIL, networkName: EVIL },
    pollResult:
      n.pollResult.kind === 'sentinel'
        ? {
            ...n.pollResult,
            server: { ...n.pollResult.server, version: EVIL },
            masterViews: n.pollResult.masterViews.map((v) => ({
              ...v,
              masterName: EVIL,
              flags: [EVIL],
              ckquorumReply: EVIL,
              failoverState: EVIL,
            })),
          }
        : n.pollResult.kind === 'data'
          ? { ...n.pollResult, server: { ...n.pollResult.server, version: EVIL } }
          : n.pollResult,
  });
  return { ...snapshot, name: EVIL, nodes: snapshot.nodes.map(node) };
}

test('markup and script in names, values and errors are text everywhere', async () => {
  const { page, send, offences, close } = await open();
  const first = cluster().nodes[0]?.name ?? '';
  for (const snapshot of [sentinel(), cluster(), withNode(cluster(), first, unreachable(EVIL))]) {
    await send({
      kind: 'hydrate',
      snapshot: poisoned(snapshot),
      engineName: EVIL,
      translations: { Nodes: EVIL },
      now: NOW,
    });
    await send({ kind: 'engine', engineError: text('{0}', EVIL) });
    await page.locator('.shape .name').first().press('Enter');
    await page.locator('.side-panel .strip .btn').first().click();
    const id = await page.evaluate(() => window.sent.length);
    for (let i = 1; i <= id; i++) await send({ kind: 'reply', id: i, result: { ok: false, message: EVIL } });
    await expect.poll(() => page.locator('h1').textContent()).toBe(EVIL);
    await expect.poll(() => page.locator('.failed').first().textContent()).toContain(EVIL);
  }
  expect(await page.locator('#evil, main img, main script').count()).toBe(0);
  expect(await page.evaluate(() => 'pwned' in window)).toBe(false);
  expect(await offences()).toEqual([]);
  await close();
});

test('the shell escapes what it is given and allows nothing by default', () => {
  const html = pageHtml({
    script: 'run()',
    style: `a::before { content: '"${EVIL}' }`,
    nonce: 'N0NCE',
    lang: 'zh-cn',
    title: EVIL,
    initialMessages: [{ kind: 'engine', engineError: { key: `'"${EVIL}`, args: [] } }],
  });
  expect(html).not.toContain('<img');
  expect(html.match(/<script/g)).toHaveLength(1);
  expect(html).toContain('lang="zh-cn"');
  expect(html).toContain('<meta property="csp-nonce" content="N0NCE">');
  const csp = /Content-Security-Policy" content="([^"]*)"/.exec(html)?.[1]?.replaceAll('&#39;', "'");
  expect(csp).toBe("default-src 'none'; script-src 'nonce-N0NCE'; style-src 'nonce-N0NCE'");
});

test('an element cannot be described with an inline style, a handler in a string, or an address', () => {
  for (const name of ['style', 'onclick', 'href', 'src', 'srcdoc']) {
    expect(() => el('a', { [name]: 'x' })).toThrow(`attribute not allowed: ${name}`);
  }
});

test('a script that would close its own script element is refused', () => {
  const shell = { style: '', nonce: 'n', lang: 'en', title: 't' };
  for (const script of ['"</script>"', '`</SCRIPT >`', '"<!-- <script>"'])
    expect(() => pageHtml({ ...shell, script })).toThrow(RangeError);
});
