// Writes the tests of the long projects, with their tags, to the file that it is given. It imports them but runs none.
import { writeFileSync } from 'node:fs';
import { createVitest } from 'vitest/node';

const vitest = await createVitest({
  project: ['engine', 'journey'],
  watch: false,
  isolate: false,
  maxWorkers: 1,
});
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
writeFileSync(process.argv[2] ?? '', JSON.stringify(tests));
process.exit(0);
