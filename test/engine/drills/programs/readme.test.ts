import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cli } from '../../../fixtures/command-line';
import { freePort } from '../../../lab/free-port';
import { projectDir } from '../../../lab/paths';

/** The options of the README's drill. Its port may be taken on this machine, so another one is put in. */
function readmeOptions(port: number): string[] {
  const readme = readFileSync(join(projectDir, 'README.md'), 'utf8');
  const [, options] =
    /redis-topology-lab run (--endpoint --drill .*?) -- node server\.js$/m.exec(readme) ?? [];
  if (!options) throw new Error('README.md has no `run --endpoint --drill` for `node server.js`');
  return options.replace(':3000/', `:${port}/`).split(' ');
}

test('the README’s drill passes a web server with a timeout, which goes on with the new master', {
  tags: ['core'],
}, async () => {
  const port = await freePort();
  const server = ['node', 'test/engine/drills/programs/good-web-server.mjs', `${port}`];
  const { code, stdout, stderr } = await cli('run', ...readmeOptions(port), '--json', '--', ...server);
  expect(code, stdout + stderr.slice(-1000)).toBe(0);
  const { recovered, programs } = JSON.parse(stdout);
  expect([recovered, programs]).toMatchObject([
    true,
    [{ verdict: 'survived', outcome: 'back', lostWrites: 0 }],
  ]);

  // By the program's own log, two servers have counted its visits, and the second went on where the first had stopped.
  const writes = [...stderr.matchAll(/acknowledged (\d+) by (\w+)\n/g)];
  expect(new Set(writes.map(([, , server]) => server)).size).toBe(2);
  expect(new Set(writes.map(([, visits]) => visits)).size).toBe(writes.length);
});
