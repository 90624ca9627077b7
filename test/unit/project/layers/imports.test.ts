import { builtinModules } from 'node:module';
import { describe, expect, test } from 'vitest';
import { readText, sourceFiles } from '../../../fixtures/offline/project-files';
import { importsOf } from './imports-of';

const files = sourceFiles('src', 'webview-ui');

const imports = new Map(files.map((file) => [file, importsOf(file)]));

const importsWhere = (isWrong: (file: string, imported: string) => boolean): string[] =>
  [...imports].flatMap(([file, all]) =>
    all.filter((imported) => isWrong(file, imported)).map((imported) => `${file} imports ${imported}`),
  );

const topOf = (file: string): string => file.split('/')[1] ?? '';

const FOLDERS = ['core', 'topologies', 'diagnosis', 'compose', 'drills', 'learn'];
const ORDER = [
  ...FOLDERS,
  'on-demand.ts',
  'features.ts',
  'protocol-calls.ts',
  'protocol.ts',
  'api',
  'cli',
  'ui',
  'extension.ts',
];

test('src consists of its folders, and each imports only those before it', () => {
  const tops = new Set(sourceFiles('src').map(topOf));
  expect([...tops].sort()).toEqual([...ORDER, 'built-in-engine'].sort());
  const isLater = (file: string, imported: string): boolean =>
    imported.startsWith('src/') && ORDER.indexOf(topOf(imported)) > ORDER.indexOf(topOf(file));
  expect(
    importsWhere((file, imported) => ORDER.includes(topOf(file)) && isLater(file, imported)),
    'Move what is shared into an earlier folder, or hand it in through src/features.ts',
  ).toEqual([]);
});

test.each([
  ['dockerode', /^src\/(core\/docker|built-in-engine)\//],
  ['ioredis', /^src\/core\/redis\//],
  ['vscode', /^src\/(ui\/|extension\.ts)/],
  ['src/cli/', /^src\/cli\//],
  ['src/built-in-engine/', /^src\/built-in-engine\//],
])('%s is imported only by %s', (name, allowed) => {
  const isIt = (imported: string): boolean =>
    name.endsWith('/') ? imported.startsWith(name) : imported === name;
  expect(importsWhere((_, imported) => isIt(imported))).not.toEqual([]);
  expect(importsWhere((file, imported) => isIt(imported) && !allowed.test(file))).toEqual([]);
});

test.each([
  ['src/built-in-engine/', /^src\/(?!built-in-engine\/)/],
  ['src/core/model/', /^src\/(?!core\/model\/)/],
  ['src/core/docker/', /^src\/core\/(redis|monitor)\//],
  ['src/core/redis/', /^src\/core\/(docker|monitor)\//],
])('%s imports nothing of %s', (folder, forbidden) => {
  expect(importsWhere((file, imported) => file.startsWith(folder) && forbidden.test(imported))).toEqual([]);
});

describe('no I/O', () => {
  const doesIo = (name: string): boolean =>
    ['vscode', 'dockerode', 'ioredis', 'ws', ...builtinModules].includes(name.replace('node:', ''));

  /** The chains of imports from these files to a package that does I/O. */
  function pathsToIo(starts: readonly string[]): string[] {
    const chains = new Map(starts.map((file) => [file, file]));
    for (const [file, chain] of chains)
      for (const next of imports.get(file) ?? [])
        if (!chains.has(next)) chains.set(next, `${chain} → ${next}`);
    return [...chains].filter(([name]) => doesIo(name)).map(([, chain]) => chain);
  }

  test('I/O that a file reaches only through its imports is detected', () => {
    expect(pathsToIo(['src/topologies/failover/promote.ts'])).not.toEqual([]);
  });

  test.each([
    ['plans', /\/((repair-)?plans\/|plan-[\w-]+\.ts|[\w-]+-plan\.ts)/],
    ['the dashboard', /^(webview-ui\/|src\/protocol\.ts)/],
    ['the model', /^src\/core\/(model|startup)\//],
    ['the rules of the diagnosis', /^src\/diagnosis\/(findings\/\w+|links|logs|discovery\/grouping)\//],
    ['the checks of Compose files', /^src\/compose\/(read\/|checks\/|edit\/|[\w-]+\.ts)/],
    ['the judges of programs', /^src\/drills\/programs\/\w+\//],
    ['pasting and the goals of exercises', /^src\/learn\/(paste|goals)\//],
  ])('in %s', (_, pattern) => {
    const starts = files.filter((file) => pattern.test(file));
    expect(starts.length).toBeGreaterThan(10);
    expect(pathsToIo(starts)).toEqual([]);
  });
});

test('a front end changes a topology only through a use case, which locks it and writes the activity', () => {
  const isBareOperation = (file: string): boolean =>
    FOLDERS.slice(1).includes(topOf(file)) &&
    imports.has(file) &&
    /\b(assertLockHeld|NodeProvisioner)\b/.test(readText(file)) &&
    !imports.get(file)?.includes('src/core/application.ts');
  expect(files.filter(isBareOperation)).toContain('src/topologies/start-stop/shut-down.ts');
  const ofFrontEnds = importsWhere(
    (file, imported) => /^src\/(ui|cli|api)\//.test(file) && isBareOperation(imported),
  );
  expect(ofFrontEnds).toEqual([]);
});
