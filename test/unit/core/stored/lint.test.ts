import { describe, test } from 'vitest';
import { expectAsRecorded } from '../../../engine/core/stored/recorded-line';
import { Folder } from '../../compose/lint/folder';
import for200 from './lint-for-2.0.0.json';

// The answers were recorded from the release. Never record them again. Warnings are left out: they may come and go.
describe('a script for 2.0.0', () => {
  test.each(for200)('that lints $name gets the same exit codes, ids and JSON fields', async (project) => {
    const folder = new Folder(Object.fromEntries(Object.entries(project.files)));
    for (const recorded of project.script) {
      const { code, stdout, output } = await folder.run(...recorded.line.split(' '));
      expectAsRecorded({ code, stdout, stderr: output }, recorded);
    }
  });
});
