// Packages the extension as a VSIX. Takes the options of `vsce package`, and `--no-build` to use what is in dist/.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { listFiles, PackageManager } from '@vscode/vsce';
import manifest from '../package.json';
import { buildExtension } from '../test/lab/extension-package';
import { live } from '../test/lab/lifetime';
import { projectDir } from '../test/lab/paths';
import { runVisibly } from '../test/lab/run';
import { timedSay } from '../test/lab/say';
import { publishedAt } from './build/release.mjs';
import { vsixPages } from './build/vsix-pages';

/** Copies what belongs in the VSIX. */
async function stage(folder: string): Promise<void> {
  const files = await listFiles({ cwd: projectDir, packageManager: PackageManager.None });
  for (const file of [...files, '.vscodeignore']) cpSync(join(projectDir, file), join(folder, file));
  const read = (file: string): string => readFileSync(join(projectDir, file), 'utf8');
  for (const [page, markdown] of vsixPages(files, read, publishedAt(manifest)))
    writeFileSync(join(folder, page), markdown);
  // These describe the npm package, and name files that a VSIX does not have.
  const { bin, exports, types, scripts, ...forEditor } = manifest;
  writeFileSync(join(folder, 'package.json'), JSON.stringify(forEditor, null, 2));
}

/** vsce runs in the copy, where a relative path would be lost. */
const withAbsoluteOut = (args: readonly string[]): string[] =>
  args
    .flatMap((arg) => (arg.startsWith('--out=') ? ['--out', arg.slice('--out='.length)] : arg))
    .map((arg, i, all) => (all[i - 1] === '--out' || all[i - 1] === '-o' ? resolve(arg) : arg));

live(async (atEnd) => {
  const args = process.argv.slice(2);
  if (!args.includes('--no-build')) await buildExtension(timedSay());
  const folder = mkdtempSync(join(tmpdir(), 'vsix-'));
  atEnd(async () => rmSync(folder, { recursive: true, force: true }));
  await stage(folder);
  const vsce = join(projectDir, 'node_modules', '@vscode', 'vsce', 'vsce');
  const defaults = ['--no-dependencies', '--allow-missing-repository', '--out', projectDir];
  const chosen = withAbsoluteOut(args.filter((arg) => arg !== '--no-build'));
  return runVisibly(process.execPath, [vsce, 'package', ...defaults, ...chosen], {
    timeoutMs: 300_000,
    cwd: folder,
  });
});
