// Writes the tests of the long projects, with their tags, to the file that it is given. It imports them but runs none.
// Of `unit` and `page`, it only parses the files that name a tag.
import { readFileSync, writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { createVitest, type TestModule } from 'vitest/node';
import { SET_TAGS, selectionFor } from '../../../../scripts/test/selection';
import { filesToRun } from '../../../../scripts/test/test-files.mjs';

const testsIn = (files: readonly TestModule[]) =>
  files.flatMap((file) =>
    [...file.children.allTests()].map(({ fullName, tags }) => ({
      file: file.relativeModuleId,
      fullName,
      tags,
    })),
  );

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

const quick = await createVitest({ project: ['unit', 'page'], watch: false });
const namesTag = new RegExp(`(tags:|@module-tag).*\\b(${SET_TAGS.join('|')})\\b`);
const taggedFiles = (await quick.globTestSpecifications()).filter(({ moduleId }) =>
  namesTag.test(readFileSync(moduleId, 'utf8')),
);
const quickTests = testsIn(await quick.parseSpecifications(taggedFiles));

writeFileSync(
  process.argv[2] ?? '',
  JSON.stringify({ tests: testsIn(testModules), parsedAsCore, quickTests }),
);
process.exit(0);
