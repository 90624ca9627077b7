import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { expect, test } from 'vitest';

/** A folder of a layer, or a loose file in it. */
const partOf = (path: string) => path.split('/')[0]?.replace(/\.ts$/, '') ?? '';

/** For each part, the other parts that it imports, with one such import as an example. Types count too. */
function importsOfParts(root: string) {
  const imports = new Map<string, Map<string, string>>();
  for (const found of readdirSync(root, { recursive: true, encoding: 'utf8' })) {
    const file = found.replaceAll('\\', '/');
    if (!file.endsWith('.ts')) continue;
    const imported = imports.get(partOf(file)) ?? new Map();
    imports.set(partOf(file), imported);
    const source = readFileSync(`${root}/${file}`, 'utf8');
    for (const [, specifier = ''] of source.matchAll(/(?:from |import |import\()'(\.[^']+)'/g)) {
      const target = posix.join(posix.dirname(file), specifier);
      if (partOf(target) !== partOf(file)) imported.set(partOf(target), `${file} imports ${target}`);
    }
  }
  return imports;
}

test.each([['core/model', 'health', 'snapshot']])(
  'no two folders or loose files of %s import each other, directly or through others',
  (layer, user, used) => {
    const imports = importsOfParts(`src/${layer}`);
    expect(imports.get(user)?.has(used)).toBe(true);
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
  },
);
