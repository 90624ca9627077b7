import { expect, onTestFinished, test, vi } from 'vitest';
import { Parser } from 'yaml';
import { Folder } from './folder';

const services = (count: number): string =>
  `services:\n${Array.from({ length: count }, (_, i) => `  r${i}: {image: 'redis:8.0'}\n`).join('')}`;

test.each([
  ['includes itself', `include: [compose.yaml]\n${services(1)}`, 'refers to itself'],
  ['is nested too deep', '['.repeat(200), 'limit of 64 levels'],
  ['has too many services', services(2001), 'more services than the limit of 2000'],
])('a file that %s is refused, whether it is named or found', async (_, content, message) => {
  const folder = new Folder({ 'compose.yaml': content });
  const named = await folder.lint(folder.at('compose.yaml'));
  expect(named).toMatchObject({ code: 2, stdout: expect.stringContaining(message) });
  expect(await folder.lint(folder.path)).toEqual(named);
});

test('a project with as many services as the limit is checked', async () => {
  const folder = new Folder({ 'compose.yaml': services(2000) });
  expect(await folder.json(folder.path)).toMatchObject({ unreadable: [], projects: [{ problems: [] }] });
});

test('a file that is nested too deep is not parsed to its end', async () => {
  const next = vi.spyOn(Parser.prototype, 'next');
  onTestFinished(() => next.mockRestore());
  const folder = new Folder({ 'compose.yaml': '['.repeat(20_000) });
  expect((await folder.json(folder.at('compose.yaml'))).unreadable).toHaveLength(1);
  expect(next.mock.calls.length).toBeLessThan(2000);
});
