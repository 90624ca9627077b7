import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { renderForCli } from '../../../src/cli/core/output';
import { killTreeOnWindows } from '../../../src/drills/programs/child-program';

/** Ends a program with a shell script in place of taskkill. @returns the warnings, once the program has exited */
async function endWith(taskkill: string, program = 'setInterval(() => {}, 1000)'): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'taskkill-'));
  writeFileSync(join(folder, 'taskkill'), `#!/bin/sh\n${taskkill}`, { mode: 0o755 });
  vi.stubEnv('PATH', folder);
  const child = spawn(process.execPath, ['-e', program]);
  onTestFinished(() => {
    child.kill();
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  const exited = once(child, 'exit');
  if (program === '') await exited;
  const warnings: string[] = [];
  await killTreeOnWindows(child, (what) => warnings.push(renderForCli(what)));
  await exited;
  return warnings;
}

test('if taskkill fails, the program is ended anyway, and the user hears what may be left', {
  tags: ['posix'],
}, async () => {
  expect(await endWith('echo "ERROR: Access is denied." >&2; exit 1')).toEqual([
    'Processes that the program started may still be running, because taskkill failed: ERROR: Access is denied. End them in Task Manager.',
  ]);
});

test('there is no warning if taskkill works, or if the program has just ended by itself', {
  tags: ['posix'],
}, async () => {
  expect(await endWith('kill "$2"')).toEqual([]);
  expect(await endWith('echo "ERROR: not found." >&2; exit 128', '')).toEqual([]);
});
