// Runs before each file of tests on real servers. The runner deletes the logs of the files that pass.
import { relative } from 'node:path';
import { beforeEach, expect, inject } from 'vitest';
import { beginLog, logFileOf } from './log-files';
import { projectDir } from './paths';
import { testLog } from './test-log';

declare module 'vitest' {
  interface ProvidedContext {
    project: string;
  }
}

const file = relative(projectDir, expect.getState().testPath ?? '').replaceAll('\\', '/');
beginLog(logFileOf(inject('project'), file));
beforeEach(({ task }) => testLog.info(`TEST ${task.name}`));
