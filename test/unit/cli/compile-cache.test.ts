import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';

/** A program with one part. */
function program() {
  const root = mkdtempSync(join(tmpdir(), 'compile-cache-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const temporary = join(root, 'tmp');
  mkdirSync(temporary);
  const outfile = join(root, 'cache.js');
  buildSync({ entryPoints: ['src/cli/core/compile-cache.ts'], outfile, platform: 'node', format: 'cjs' });
  writeFileSync(
    join(root, 'main.js'),
    `require('./cache.js').enableCompileCache();
    console.log(require('./part.js')());`,
  );
  const folder = () => join(temporary, readdirSync(temporary)[0] ?? '');
  return {
    temporary,
    folder,
    files: () => readdirSync(folder()).map((name) => join(folder(), name)),
    run(word: string) {
      writeFileSync(
        join(root, 'part.js'),
        `module.exports = () => require('node:path').basename('${word}');`,
      );
      const env = { TMPDIR: temporary, TEMP: temporary };
      return execFileSync(process.execPath, [join(root, 'main.js')], { env, encoding: 'utf8' }).trim();
    },
  };
}

test('Node’s own cache is private, and not in its shared default folder', { tags: ['posix'] }, () => {
  const { run, temporary, folder, files } = program();
  run('one');
  expect(readdirSync(temporary)).toEqual([expect.stringMatching(/^redis-topology-lab/)]);
  expect([statSync(folder()).mode & 0o077, files().length]).toEqual([0, 1]);
  rmSync(files()[0] ?? '', { recursive: true });
  chmodSync(folder(), 0o777);
  expect([run('two'), files()]).toEqual(['two', []]);
});

test('there is no cache where others could replace its folder', { tags: ['posix'] }, () => {
  const { run, temporary } = program();
  chmodSync(temporary, 0o777);
  expect([run('one'), readdirSync(temporary)]).toEqual(['one', []]);
});
