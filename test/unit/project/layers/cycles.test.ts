import { posix } from 'node:path';
import { expect, test } from 'vitest';
import { readText, sourceFiles } from '../../../fixtures/offline/project-files';
import { importsOf } from './imports-of';

/** These files only re-export what is loaded with one import(), so that the bundler makes one chunk of it. */
const LAZY_CHUNK = /\/(on-demand|deferred|other-commands)\.ts$/;

/** A file that loads a lazy chunk depends only on the files from which it takes something. */
function dependenciesOf(file: string): string[] {
  const words = new Set(readText(file).match(/\w+/g));
  return importsOf(file)
    .filter((imported) => imported.startsWith('src/'))
    .flatMap((imported) =>
      LAZY_CHUNK.test(imported)
        ? [...readText(imported).matchAll(/^export ([^';]+) from '(.+)';$/gm)]
            .filter(
              ([, names = '']) =>
                names === '*' || names.match(/\w+/g)?.some((name) => name !== 'as' && words.has(name)),
            )
            .map(([, , from]) => `${posix.join(posix.dirname(imported), from ?? '')}.ts`)
        : imported,
    );
}

/**
 * Each import counts where the paths of its two files part, such as `src/core/docker` to `src/core/model`.
 * @returns for each folder or loose file, the siblings that it imports, with one such import as an example
 */
function importsBetweenSiblings() {
  const imports = new Map<string, Map<string, string>>();
  for (const file of sourceFiles('src'))
    for (const imported of dependenciesOf(file).filter((path) => path !== file)) {
      const paths = [file, imported].map((path) => path.split('/'));
      const depth = file.split('/').findIndex((segment, i) => segment !== paths[1]?.[i]) + 1;
      const [from = '', to = ''] = paths.map((segments) => segments.slice(0, depth).join('/'));
      imports.set(from, (imports.get(from) ?? new Map()).set(to, `${file} imports ${imported}`));
    }
  return imports;
}

test('no two folders or files of src import each other, directly or through others', () => {
  const imports = importsBetweenSiblings();
  expect(imports.get('src/core/docker')?.has('src/core/model')).toBe(true);
  const finished = new Set<string>();
  const cycles: string[][] = [];
  const visit = (part: string, path: readonly { from: string; example: string }[]) => {
    const start = path.findIndex(({ from }) => from === part);
    if (start >= 0) cycles.push(path.slice(start).map(({ example }) => example));
    if (start >= 0 || finished.has(part)) return;
    for (const [next, example] of imports.get(part) ?? []) visit(next, [...path, { from: part, example }]);
    finished.add(part);
  };
  for (const part of imports.keys()) visit(part, []);
  expect(cycles, 'Move what is shared into a folder below its users').toEqual([]);
});
