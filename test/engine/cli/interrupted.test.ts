import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cli, start } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';

const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'silent-'));
/** An engine that accepts connections and never replies. Commands report that after some seconds. */
const silent = createServer();
const engine = ['--engine', `unix://${join(folder, 'engine.sock')}`];

beforeAll(() => once(silent.listen(join(folder, 'engine.sock')), 'listening'));
afterAll(async () => {
  silent.close();
  await fixture.dispose();
  rmSync(folder, { recursive: true });
});

test('a command that only reads ends at once: with Ctrl-C, or when its time is up', async () => {
  const listing = start(...engine, 'ls');
  await once(silent, 'connection');
  listing.child.kill('SIGINT');
  expect(await listing.ended).toEqual({ code: 130, stdout: '', stderr: '' });
  expect(await cli(...engine, '--timeout', '100.5ms', 'status', 'shop')).toEqual({
    code: 1,
    stdout: '',
    stderr: '“status” did not finish in time and was canceled\n',
  });
});

test('two SIGINTs at once, as under npm, count as one Ctrl-C: the canceled creation leaves nothing', async () => {
  const { name, firstPort } = await fixture.spec('cluster', 'redis:8.0');
  const options = ['--image', 'redis:8.0', '--shape', 'cluster', '--port', `${firstPort}`];
  const creation = start('--verbose', 'up', name, ...options);
  for await (const line of creation.lines) if (line.startsWith('Starting')) break;
  creation.child.kill('SIGINT');
  creation.child.kill('SIGINT');
  expect(await creation.ended).toMatchObject({ code: 130 });
  expect(await fixture.leftovers(name)).toEqual([]);
});

test('a second Ctrl-C ends any command at once', async () => {
  const creation = start(...engine, 'up');
  await once(silent, 'connection');
  const pressing = setInterval(() => creation.child.kill('SIGINT'), 100);
  const ended = await creation.ended;
  clearInterval(pressing);
  expect(ended).toEqual({ code: 130, stdout: '', stderr: '' });
});
