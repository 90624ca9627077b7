// Writes the tests of the long projects, with their tags, to the file that it is given. It imports them but runs none.
import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { createVitest } from 'vitest/node';
import { selectionFor } from '../../../../scripts/test/selection';
import { filesToRun } from '../../../../scripts/test/test-files.mjs';

const vitest = await createVitest({
  project: ['engine', 'journey'],
  watch: false,
  isolate: false,
  maxWorkers: 1,
});
const core = { set: 'core', filters: [], title: undefined, isShared: false } as const;
const parsedAsCore = (await filesToRun(vitest, 'engine', core, selectionFor('engine', core)))
  .map(({ moduleId }) => relative(process.cwd(), moduleId).replaceAll('\\', '/'))
  .sort();
const { testModules } = await vitest.collect([], { staticParse: false });
const errors = testModules.flatMap((file) =>
  file.errors().map(({ message }) => `${file.moduleId}: ${message}`),
);
if (errors.length > 0) throw new Error(errors.join('\n'));
const tests = testModules.flatMap((file) =>
  [...file.children.allTests()].map(({ fullName, tags }) => ({
    file: file.relativeModuleId,
    fullName,
    tags,
  })),
);
writeFileSync(process.argv[2] ?? '', JSON.stringify({ tests, parsedAsCore }));
process.exit(0);
