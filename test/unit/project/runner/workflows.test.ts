import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { readArguments } from '../../../../scripts/test/arguments';
import { filesOf, planJobs } from '../../../../scripts/test/plan';
import { projectDir } from '../../../lab/paths';

interface Row {
  readonly tests: string;
}

const { jobs } = parse(readFileSync(join(projectDir, '.github/workflows/test.yml'), 'utf8'));

/** "TIER FILE", or "TIER" if it has no files, for all that these arguments run. */
function piecesOf(line: string): string[] {
  return planJobs(readArguments(line.split(' ')), true).flatMap((job) => {
    const { tier, filters, except = [], shard = { index: 1, count: 1 } } = job;
    const files = filesOf(job)
      ?.filter((file) => filters.length === 0 || filters.some((part) => file.includes(part)))
      .filter((file) => !except.some((part) => file.includes(part)))
      // Any division shows whether a shard is missing.
      .filter((_, i) => i % shard.count === shard.index - 1);
    return files?.map((file) => `${tier.id} ${file}`) ?? tier.id;
  });
}

test.each(['merge', 'release'])(
  'the jobs of the set %s run each of its files once',
  { tags: ['long'] },
  (set) => {
    const { strategy, env = {} } = jobs[set];
    const pieces = strategy.matrix.include.flatMap(({ tests }: Row) =>
      piecesOf(`--set ${set} ${tests.replace(/\$(\w+)/g, (_, name) => env[name])}`),
    );
    expect(pieces.sort()).toEqual(piecesOf(`--set ${set}`).sort());
  },
);
