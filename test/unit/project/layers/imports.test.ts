// @module-tag posix
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

const root = join(__dirname, '../../../..');
const biome = join(root, 'node_modules/.bin/biome');

const FORBIDDEN: readonly (readonly [file: string, module: string])[] = [
  ['src/domain/a.ts', 'node:fs'],
  ['src/domain/b.ts', 'vscode'],
  ['src/domain/c.ts', '../docker/engine'],
  ['src/domain/parse/a.ts', '../../redis/query-node'],
  ['src/protocol.ts', 'vscode'],
  ['src/docker/a.ts', 'vscode'],
  ['src/docker/b.ts', 'ioredis'],
  ['src/docker/c.ts', '../monitor/store'],
  ['src/docker/e.ts', '../built-in-engine/api'],
  ['src/stored/a.ts', 'node:fs'],
  ['src/stored/b.ts', '../operations/wait'],
  ['src/kubernetes/a.ts', 'vscode'],
  ['src/kubernetes/b.ts', '../monitor/store'],
  ['src/redis/a.ts', 'dockerode'],
  ['src/redis/b.ts', '../docker/engine'],
  ['src/redis/c.ts', '../operations/wait'],
  ['src/monitor/a.ts', '../ui/localize'],
  ['src/monitor/b.ts', 'dockerode'],
  ['src/monitor/discovery/c.ts', '../../operations/wait'],
  ['src/operations/a.ts', 'vscode'],
  ['src/operations/failover/a.ts', 'ioredis'],
  ['src/operations/failover/b.ts', '../../app/access'],
  ['src/operations/b.ts', '../monitor/engine-monitor'],
  ['src/operations/repair/a.ts', '../../monitor/engine-monitor'],
  ['src/app/a.ts', 'vscode'],
  ['src/app/reports/b.ts', '../../ui/localize'],
  ['src/ui/commands/a.ts', 'dockerode'],
  ['src/ui/e.ts', '../built-in-engine/api'],
  ['src/api/a.ts', 'dockerode'],
  ['src/app/c.ts', '../cli/output'],
  ['src/cli/a.ts', 'vscode'],
  ['src/cli/b.ts', 'ioredis'],
  ['src/cli/e.ts', '../ui/localize'],
  ['src/extension.ts', 'ioredis'],
  ['src/built-in-engine/a.ts', 'vscode'],
  ['src/built-in-engine/b.ts', '../docker/tar'],
  ['webview-ui/a.ts', '../src/ui/localize'],
  ['webview-ui/widgets/a.ts', '../../src/docker/engine'],
];

const ALLOWED: readonly (readonly [file: string, module: string])[] = [
  ['src/domain/d.ts', './text'],
  ['src/docker/d.ts', 'dockerode'],
  ['src/redis/d.ts', 'ioredis'],
  ['src/monitor/d.ts', '../docker/engine'],
  ['src/operations/d.ts', '../monitor/roles'],
  ['src/app/d.ts', '../operations/wait'],
  ['src/ui/d.ts', 'vscode'],
  ['src/cli/d.ts', '../app/create'],
  ['src/built-in-engine/d.ts', './refusal'],
  ['webview-ui/d.ts', '../src/protocol'],
  ['webview-ui/e.ts', '../src/domain/text'],
];

const PLUGIN = 'scripts/plain-code.grit';

const FORMS = [
  { file: 'src/declaration.ts', code: 'const [a, b] = [1, 2];', isCompressed: true },
  { file: 'src/assignment.ts', code: '[a, b] = [1, 2];', isCompressed: true },
  { file: 'src/object.ts', code: 'use({ ...{ a, b }, c });', isCompressed: true },
  { file: 'webview-ui/array.ts', code: 'use([...[a, b], c]);', isCompressed: true },
  { file: 'src/first.ts', code: 'const [first] = [...set];', isCompressed: false },
  { file: 'src/mapped.ts', code: 'use([...[a, b].map(String), c]);', isCompressed: false },
];

/** Files of a folder of its own in which the linter, with our configuration, forbids an import. */
let refused: ReadonlySet<string>;
/** The files there about which our plugin complains. */
let compressed: ReadonlySet<string>;
const folder = mkdtempSync(join(tmpdir(), 'layers-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

beforeAll(() => {
  const config = JSON.parse(readFileSync(join(root, 'biome.json'), 'utf8'));
  writeFileSync(join(folder, 'biome.json'), JSON.stringify({ ...config, vcs: { enabled: false } }));
  for (const [file, module] of [...FORBIDDEN, ...ALLOWED]) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), `import { x } from '${module}';\n\nexport const y = x;\n`);
  }
  cpSync(join(root, PLUGIN), join(folder, PLUGIN));
  for (const { file, code } of FORMS) writeFileSync(join(folder, file), code);
  const args = ['lint', '--reporter=github', '--max-diagnostics=none', '.'];
  const { stdout } = spawnSync(biome, args, { cwd: folder, encoding: 'utf8' });
  const reportedBy = (rule: string) => {
    const lines = stdout.split('\n').filter((line) => line.includes(rule));
    return new Set(lines.map((line) => relative(folder, /file=([^,]+)/.exec(line)?.[1] ?? '')));
  };
  refused = reportedBy('noRestrictedImports');
  compressed = reportedBy('title=plugin');
});

describe('imports go down only, and the linter bites', () => {
  test.each(FORBIDDEN)('%s must not import %s', (file) => expect(refused).toContain(file));
  test.each(ALLOWED)('%s may import %s', (file) => expect(refused).not.toContain(file));
});

test.each(FORMS)('the linter takes $code for compressed code: $isCompressed', ({ file, isCompressed }) =>
  expect(compressed.has(file)).toBe(isCompressed),
);

test('no layer is left without a rule', () => {
  const layers = execFileSync('git', ['ls-files', 'src'], { cwd: root, encoding: 'utf8' })
    .split('\n')
    .map((f) => f.split('/')[1])
    .filter((l): l is string => l !== undefined && !l.endsWith('.ts'));
  expect([...new Set(layers)].sort()).toEqual([
    'api',
    'app',
    'built-in-engine',
    'cli',
    'docker',
    'domain',
    'kubernetes',
    'monitor',
    'operations',
    'redis',
    'stored',
    'ui',
  ]);
});
