import { describe, expect, test } from 'vitest';
import { expectAsRecorded } from '../../../engine/core/stored/recorded-line';
import { Folder } from '../../compose/lint/folder';
import for180 from './lint-for-1.8.0.json';

/** These fixes can empty a replica, so calling them safe was a wrong result. `--fix` still gives the recorded answers. */
const WRONGLY_SAFE = ['an error with a safe fix', 'a server in the background, with a safe fix'];

// The answers were recorded from the release. Never record them again. Warnings are left out: they may come and go.
describe('a script for 1.8.0', () => {
  test.each(for180)('that lints $name gets the same exit codes, ids and JSON fields', async (project) => {
    const folder = new Folder(Object.fromEntries(Object.entries(project.files)));
    for (const recorded of project.script) {
      const words = recorded.line.split(' ');
      if (WRONGLY_SAFE.includes(project.name) && words.includes('--fix-safe')) {
        expect((await folder.run(...words)).code).toBe(1);
        words.splice(words.indexOf('--fix-safe'), 1, '--fix');
      }
      const { code, stdout, output } = await folder.run(...words);
      expectAsRecorded({ code, stdout, stderr: output }, recorded);
    }
  });
});
