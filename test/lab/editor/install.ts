import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { condaPackages } from '../conda';
import { withLock } from '../lock';
import { cacheDir } from '../paths';
import { run } from '../run';
import type { Say } from '../say';
import { Unavailable } from '../unavailable';
import { trim } from './trim';

/** Versions of the npm package that contains a whole VS Code server, with the expected hashes of its files. */
const PACKAGES = {
  /** VS Code 1.139.1. */
  newest: {
    version: '4.139.1',
    integrity:
      'sha512-fUYvJVdz4ZoVJfakGiGWXFMpF8K1ObsrpGvX17ZxNpKOzdNHs7lANT670JTr4ZhA8DnWqyvvmFG/d3HV9Yy6ew==',
  },
  /** VS Code 1.103.2, the oldest that the manifest allows. */
  oldest: {
    version: '4.103.2',
    integrity:
      'sha512-dbYFASiePozmAfA2e3BYE7r83CdZ7LMDEAzKhLVRJwFbnd4zAaFlsxvBNrLAkunDJUaEqbtawsBfbtDZu6SXnQ==',
  },
} as const;

/** The VS Code versions that tests run in. */
export type EditorVersion = keyof typeof PACKAGES;

/** Raise this when the installation steps here change: installations by an older recipe are not used. */
const recipe = 1;

const editorDir = (editor: EditorVersion): string =>
  join(cacheDir, 'editor', `${PACKAGES[editor].version}-${recipe}`);

/** The VS Code server's own folder (with `out/server-main.js`), available after {@link ensureEditor}. */
export const vscodeDir = (editor: EditorVersion): string => join(editorDir(editor), 'lib', 'vscode');

/**
 * The Node that runs a VS Code server. The oldest gets the one that it ships with, which lacks what later ones have added.
 * @throws Unavailable
 */
export async function nodeOf(editor: EditorVersion): Promise<string> {
  if (editor === 'newest') return process.execPath;
  return join(await condaPackages('node-22.17', ['nodejs=22.17']), 'bin', 'node');
}

/** Installs a VS Code server from npm packages into the cache unless it is there. Runs no package scripts. */
export async function ensureEditor(say: Say, editor: EditorVersion = 'newest'): Promise<void> {
  // On Windows the server depends on native modules that would have to be compiled.
  if (process.platform === 'win32') throw new Unavailable('Linux, macOS or WSL for VS Code in the browser');
  const folder = editorDir(editor);
  if (existsSync(folder)) return;
  await withLock('editor', async () => {
    if (existsSync(folder)) return;
    say(`installing VS Code for the browser into ${folder} (once, 450 MB)`);
    const parent = dirname(folder);
    mkdirSync(parent, { recursive: true });
    const unfinished = mkdtempSync(join(parent, 'unfinished-'));
    try {
      await unpack(unfinished, PACKAGES[editor]);
      await installDependencies(join(unfinished, 'lib', 'vscode'));
      // Renaming is atomic: an unfinished installation never appears under its final name.
      renameSync(unfinished, folder);
    } finally {
      rmSync(unfinished, { recursive: true, force: true });
    }
  });
}

async function unpack(
  folder: string,
  { version, integrity }: (typeof PACKAGES)[EditorVersion],
): Promise<void> {
  const args = ['pack', '--loglevel=error', '--pack-destination', folder, `code-server@${version}`];
  const name = (await run('npm', args, { timeoutMs: 300_000, cwd: folder })).trim().split('\n').at(-1) ?? '';
  const file = join(folder, name);
  const found = `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}`;
  if (found !== integrity)
    throw new Error(`code-server@${version}: its integrity is ${found}, not ${integrity}`);
  await run('tar', ['-xzf', file, '-C', folder, '--strip-components=1'], { timeoutMs: 120_000 });
  rmSync(file);
}

async function installDependencies(server: string): Promise<void> {
  // Without --legacy-peer-deps, npm fails because the package's own lock file lacks a peer dependency (tslib).
  const args = ['ci', '--legacy-peer-deps', '--omit=dev', '--ignore-scripts', '--no-fund', '--no-audit'];
  for (const cwd of [server, join(server, 'extensions')]) await run('npm', args, { timeoutMs: 300_000, cwd });

  // Two native modules have no prebuilt binary. The log writer gets a stand-in; the watchdog is not needed.
  const modules = join(server, 'node_modules', '@vscode');
  const here = dirname(fileURLToPath(import.meta.url));
  cpSync(join(here, 'spdlog-stand-in.cjs'), join(modules, 'spdlog', 'index.js'));
  const watchdog = 'exports.start = () => {};\nexports.exit = (code) => process.exit(code);\n';
  // Not every version has it.
  if (existsSync(join(modules, 'native-watchdog')))
    writeFileSync(join(modules, 'native-watchdog', 'index.js'), watchdog);
  trim(server);
}
