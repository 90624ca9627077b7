import { expect, test } from 'vitest';
import { servePageTemporarily } from '../../../../src/learn/report/serve-page';

test('a page is served on the loopback address, at its own path only, and only for a while', async () => {
  const url = await servePageTemporarily('<h1>报告</h1>', 2000);
  expect(new URL(url).hostname).toBe('127.0.0.1');
  const response = await fetch(url);
  expect(response.headers.get('content-type')).toBe('text/html; charset=utf-8');
  expect(await response.text()).toBe('<h1>报告</h1>');
  expect((await fetch(new URL('/', url))).status).toBe(404);
  const isServed = () =>
    fetch(url).then(
      ({ ok }) => ok,
      () => false,
    );
  await expect.poll(isServed, { timeout: 4000 }).toBe(false);
});
