import { expect, test } from 'vitest';
import type { Sample } from '../../../../scripts/start/sample';
import { welcome } from '../../../../scripts/start/welcome';

const roles = ['replica', 'master', 'replica', 'sentinel', 'sentinel', 'sentinel'];
const sample: Sample = {
  id: 'sample-id',
  image: 'redis:8',
  nodes: roles.map((role, i) => ({
    name: `node-${i}`,
    role,
    address: '127.0.0.1',
    port: 6379 + i,
    containerId: 'a128db3bad92',
  })),
};
const url = 'http://127.0.0.1:8123/';

test('npm start ends with one screen: what it made, where to click first, how to stop it', () => {
  const said = welcome({ sample, url, keep: false });
  expect(said.split('\n').length).toBeLessThanOrEqual(24);
  expect(said).toContain(url);
  expect(said).toContain('Right-click "node-1", the master');
  expect(said).toContain('Press Ctrl+C here to stop VS Code and remove the sample.');
});

test.each([
  [{ sample, url, keep: true }, 'Press Ctrl+C here to stop VS Code. The sample keeps running.'],
  [{ sample: undefined, url, keep: false }, 'Press Ctrl+C here to stop VS Code.'],
  [{ sample, url: undefined, keep: false }, 'remove the sample. Nothing was installed in your VS Code.'],
])('the last line says how to stop, and whether the sample keeps running', (started, words) => {
  const last = welcome(started).trim().split('\n').at(-1);
  expect(last).toContain(words);
});
