import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { downloadAndUnzipVSCode, runTests } from '@vscode/test-electron';
import { cacheDir, projectDir } from '../paths';
import { messageOf, type Say } from '../say';
import { ensureChromium } from './chromium';
import { bundleSuites } from './host-bundle';
import type { HostResults } from './host-results';
import { type EditorVersion, ensureEditor } from './install';

export interface HostOptions {
  /** Folder with the suites (*.test.ts; mocha, BDD style). */
  readonly suites: string;
  /** Folder of the extension; this project by default. */
  readonly extension?: string;
  /** Run only tests whose title contains this. */
  readonly only?: string;
  /** Leave out tests whose title contains this. Ignored if `only` is given. */
  readonly skip?: string;
  /** Default: the newest. */
  readonly editor?: EditorVersion;
}

/** Runs mocha suites in the extension host of a real VS Code and returns the results they wrote. */
export async function runHostSuites(
  { suites, extension, only, skip, editor = 'newest' }: HostOptions,
  say: Say,
): Promise<HostResults> {
  const executable = await vscodeExecutable(editor, say);
  const tests = await bundleSuites(suites);
  const folder = mkdtempSync(join(tmpdir(), 'topology-lab-host-'));
  const results = join(folder, 'results.json');
  const workspace = join(folder, 'workspace');
  mkdirSync(workspace);
  try {
    const verdict = await runTests({
      vscodeExecutablePath: executable,
      extensionDevelopmentPath: extension ?? projectDir,
      extensionTestsPath: tests,
      extensionTestsEnv: {
        LAB_RESULTS: results,
        LAB_EDITOR: editor,
        LAB_GREP: only ?? '',
        LAB_SKIP: skip ?? '',
      },
      launchArgs: [
        workspace,
        '--disable-extensions',
        '--no-sandbox',
        `--user-data-dir=${join(folder, 'user')}`,
      ],
    }).catch(messageOf);
    // The verdict alone proves nothing: VS Code reports a crashed host as a success.
    if (!existsSync(results)) throw new Error(`the suites left no results (VS Code said: ${verdict})`);
    return JSON.parse(readFileSync(results, 'utf8')) as HostResults;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The oldest release that the manifest allows. */
const OLDEST = '1.103.2';

/**
 * A desktop VS Code if there is a screen and one can be downloaded; otherwise the stand-in that uses the VS Code
 * server.
 */
async function vscodeExecutable(editor: EditorVersion, say: Say): Promise<string> {
  if (process.platform !== 'linux' || process.env.DISPLAY || process.env.WAYLAND_DISPLAY) {
    try {
      const cachePath = join(cacheDir, 'vscode');
      mkdirSync(cachePath, { recursive: true });
      say(`downloading VS Code into ${cachePath}, unless it is there`);
      return await downloadAndUnzipVSCode({
        version: editor === 'newest' ? 'stable' : OLDEST,
        cachePath,
        timeout: 15_000,
      });
    } catch (error) {
      say(`no VS Code can be downloaded (${messageOf(error)})`);
    }
  }
  say('host tests run in the VS Code server');
  await ensureEditor(say, editor);
  await ensureChromium(say);
  return join(dirname(fileURLToPath(import.meta.url)), 'code-stand-in.mjs');
}
