import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished, test } from 'vitest';
import { cli } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';
import { projectDir } from '../../../lab/paths';
import partitionFor200 from './partition-for-2.0.0.json';
import { expectAsRecorded, type Line } from './recorded-line';
import for200 from './script-for-2.0.0.json';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

async function expectSameAnswers(script: readonly Line[]): Promise<void> {
  const { name, firstPort } = await fixture.spec('cluster', 'redis:8.0');
  const folder = mkdtempSync(join(tmpdir(), 'script-'));
  onTestFinished(async () => {
    await cli('down', name);
    // `export` writes to a folder of the topology's name.
    for (const path of [folder, join(projectDir, name)]) rmSync(path, { recursive: true, force: true });
  });
  for (const recorded of script) {
    const args = recorded.line
      .replaceAll('NAME', name)
      .replace(/PORT(\d)/g, (_, n) => `${firstPort + Number(n)}`)
      .split(' ')
      .map((word) => word.replace('FOLDER', folder));
    expectAsRecorded(await cli('--json', ...args), recorded);
  }
}

// The exit codes and fields were recorded from the release. Never record them again. A line without them only sets
// something up.
test(
  'a script for 2.0.0 gets the same exit codes, and all JSON fields',
  // One of its exercises partitions nodes.
  { tags: ['release', 'docker'], timeout: 480_000 },
  () => expectSameAnswers(for200),
);

test(
  'a script for 2.0.0, in brief, gets the same exit codes, and all JSON fields',
  { timeout: 480_000 },
  () => expectSameAnswers(for200.filter(({ brief }) => brief)),
);

test(
  'a script for 2.0.0 that partitions and heals gets the same exit codes, and all JSON fields',
  {
    tags: ['docker'],
    timeout: 120_000,
  },
  () => expectSameAnswers(partitionFor200),
);
