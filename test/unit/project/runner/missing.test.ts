// @module-tag linux
// @module-tag long
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { projectDir } from '../../../lab/paths';

const DOCKER = { docker: 'true' };

test.each<[string, string, Record<string, string>, number, RegExp]>([
  ['start', 'nothing', {}, 1, /docker-cli.*proot/],
  ['start', 'Docker', DOCKER, 0, /^$/],
  [
    'start',
    'a placeholder for Docker',
    { docker: 'echo activate WSL; exit 1', proot: '', perl: '' },
    1,
    /activate WSL/,
  ],
  [
    'start --check',
    'a placeholder for Chromium',
    { ...DOCKER, chromium: 'echo get the snap; exit 1' },
    1,
    /get the snap/,
  ],
  ['test --set merge', 'nothing', {}, 1, /docker-cli.*chromium.*redis-tools/s],
  ['test --verbose', 'Docker', DOCKER, 0, /chromium.*The other tests will run/s],
  ['test engine --on podman', 'Docker', DOCKER, 1, /Root on Debian/],
  ['test lint types unit', 'nothing', {}, 0, /^$/],
])('npm %s on a machine with %s says what is missing', (line, _, programs, status, said) => {
  const PATH = mkdtempSync(join(tmpdir(), 'programs-'));
  onTestFinished(() => rmSync(PATH, { recursive: true }));
  for (const [name, script] of Object.entries(programs))
    writeFileSync(join(PATH, name), `#!/bin/sh\n${script}`, { mode: 0o755 });
  const [script, ...args] = line.split(' ');
  const code = `import('./scripts/bootstrap/missing.mjs').then((m) => m.reportMissing('scripts/${script}.ts', ${JSON.stringify(args)}))`;
  const ended = spawnSync(process.execPath, ['-e', code], {
    cwd: projectDir,
    env: { PATH },
    encoding: 'utf8',
  });
  expect(ended).toMatchObject({ status, stderr: expect.stringMatching(said) });
});
