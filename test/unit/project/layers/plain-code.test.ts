// @module-tag posix
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

const root = join(__dirname, '../../../..');
const biome = join(root, 'node_modules/.bin/biome');

const PLUGIN = 'scripts/plain-code.grit';

const FORMS = [
  { file: 'src/declaration.ts', code: 'const [a, b] = [1, 2];', isCompressed: true },
  { file: 'src/assignment.ts', code: '[a, b] = [1, 2];', isCompressed: true },
  { file: 'src/object.ts', code: 'use({ ...{ a, b }, c });', isCompressed: true },
  { file: 'webview-ui/array.ts', code: 'use([...[a, b], c]);', isCompressed: true },
  { file: 'src/first.ts', code: 'const [first] = [...set];', isCompressed: false },
  { file: 'src/mapped.ts', code: 'use([...[a, b].map(String), c]);', isCompressed: false },
];

/** The files of a folder of its own about which our plugin complains. */
let compressed: ReadonlySet<string>;
const folder = mkdtempSync(join(tmpdir(), 'layers-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

beforeAll(() => {
  const config = JSON.parse(readFileSync(join(root, 'biome.json'), 'utf8'));
  writeFileSync(join(folder, 'biome.json'), JSON.stringify({ ...config, vcs: { enabled: false } }));
  for (const top of ['src', 'webview-ui']) mkdirSync(join(folder, top));
  cpSync(join(root, PLUGIN), join(folder, PLUGIN));
  for (const { file, code } of FORMS) writeFileSync(join(folder, file), code);
  const args = ['lint', '--reporter=github', '--max-diagnostics=none', '.'];
  const { stdout } = spawnSync(biome, args, { cwd: folder, encoding: 'utf8' });
  const lines = stdout.split('\n').filter((line) => line.includes('title=plugin'));
  compressed = new Set(lines.map((line) => relative(folder, /file=([^,]+)/.exec(line)?.[1] ?? '')));
});

test.each(FORMS)('the linter takes $code for compressed code: $isCompressed', ({ file, isCompressed }) =>
  expect(compressed.has(file)).toBe(isCompressed),
);
