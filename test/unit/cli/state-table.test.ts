import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
// This loads most of the source, which must not count toward a test's time limit on a cold machine.
import '../../../src/cli/other-commands';
import { createCliProgram } from '../../../src/cli/program';
import { MERGE_CELLS, OUTCOMES, OUTCOMES_OF, STATE_NAMES } from '../../engine/cli/states/table';
import { projectDir } from '../../lab/paths';

test('the table of states has a row for every command of the command line', async () => {
  const commands = (await createCliProgram()).commands.map((command) => command.name());
  const rows = new Set([...OUTCOMES_OF.keys()].map((row) => row.replace(/ .*/, '')));
  expect([...rows].sort()).toEqual(commands.sort());
});

test('every row has an outcome for every state', () => {
  for (const [row, outcomes] of OUTCOMES_OF)
    expect(outcomes, row).toEqual(STATE_NAMES.map(() => expect.toBeOneOf([...OUTCOMES])));
});

test.each(STATE_NAMES)(
  'the cells that run before a merge cover each outcome of “%s” exactly once',
  (state) => {
    const outcomeOf = (command: string) => OUTCOMES_OF.get(command)?.[STATE_NAMES.indexOf(state)];
    const all = new Set([...OUTCOMES_OF.keys()].map(outcomeOf));
    expect(MERGE_CELLS[state].map(outcomeOf).sort()).toEqual([...all].sort());
  },
);

test('every state is run by one test file', () => {
  const folder = join(projectDir, 'test', 'engine', 'cli', 'states');
  const sources = readdirSync(folder).map((file) => readFileSync(join(folder, file), 'utf8'));
  const checked = [...sources.join('\n').matchAll(/checkState\('(.+?)'\)/g)].map(([, state]) => state);
  expect(checked.sort()).toEqual(STATE_NAMES.toSorted());
});
