import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { projectDir } from '../paths';

/** The bundle. .vscode/launch.json refers to it too. */
export const SUITES_FILE = join(projectDir, '.lab', 'host', 'suites.js');

/**
 * Bundles the mocha suites of a folder (every *.test.ts) into a file that exports `run()`, the form in which VS Code
 * loads an extension host's tests. @returns the file's path
 */
export async function bundleSuites(folder: string): Promise<string> {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => name.endsWith('.test.ts')).sort();
  if (files.length === 0) throw new Error(`${folder}: no *.test.ts in it`);
  const suite = JSON.stringify(join(projectDir, 'test', 'lab', 'editor', 'host-suite'));
  const loads = files.map((file) => `require(${JSON.stringify(join(folder, file))});`).join('\n  ');
  await build({
    stdin: {
      // require, not import: mocha's globals must exist before a test file is loaded.
      contents: `import { runSuites } from ${suite};\nexport const run = () => runSuites(() => {\n  ${loads}\n});\n`,
      resolveDir: projectDir,
      loader: 'ts',
    },
    outfile: SUITES_FILE,
    bundle: true,
    platform: 'node',
    format: 'cjs',
    target: 'node22.17',
    sourcemap: 'inline',
    // Packages are resolved from node_modules above the bundle; `vscode` is provided by the extension host.
    external: ['vscode', 'mocha', 'dockerode'],
    logLevel: 'warning',
  });
  return SUITES_FILE;
}
