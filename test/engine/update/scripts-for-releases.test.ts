import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { cli } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';
import { projectDir } from '../../lab/paths';
import { jsonFields } from './json-fields';
import for110 from './script-for-1.1.0.json';
import for110WithReplicas from './script-for-1.1.0-with-replicas.json';
import for120 from './script-for-1.2.0.json';
import for130 from './script-for-1.3.0.json';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

interface Line {
  readonly line: string;
  readonly code?: number;
  readonly fields?: string;
}

// The exit codes and fields were recorded from each release. Never record them again. A line without them only sets
// something up.
test.for<[string, readonly Line[]]>([
  ['1.1.0', for110],
  ['1.1.0 with replicas', for110WithReplicas],
  ['1.2.0', for120],
  ['1.3.0', for130],
])(
  'a script for %s gets the same exit codes, and all JSON fields',
  { timeout: 480_000 },
  async ([, script]) => {
    const { name, firstPort } = await fixture.spec('cluster', 'redis:8.0');
    const folder = mkdtempSync(join(tmpdir(), 'script-'));
    onTestFinished(async () => {
      await cli('down', name);
      // `export` writes to a folder of the topology's name.
      for (const path of [folder, join(projectDir, name)]) rmSync(path, { recursive: true, force: true });
    });
    for (const { line, code = 0, fields } of script) {
      const args = line
        .replaceAll('NAME', name)
        .replace(/PORT(\d)/g, (_, n) => `${firstPort + Number(n)}`)
        .split(' ')
        .map((word) => word.replace('FOLDER', folder));
      const ended = await cli('--json', ...args);
      expect(ended.code, `${line}: ${ended.stdout}${ended.stderr}`).toBe(code);
      if (!fields) continue;
      const present = jsonFields(JSON.parse(ended.stdout));
      expect
        .soft(
          fields.split(' ').filter((field) => !present.includes(field)),
          line,
        )
        .toEqual([]);
    }
  },
);
