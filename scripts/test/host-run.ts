import { rmSync } from 'node:fs';
import { runHostSuites } from '../../test/lab/editor/host';
import type { EditorVersion } from '../../test/lab/editor/install';
import { beginLog, logFileOf } from '../../test/lab/log-files';
import { hostTests } from '../../test/lab/paths';
import {
  NO_TESTS,
  type TestFailure,
  type TestSet,
  type TierMessage,
  type TierOptions,
  type TierResult,
} from './tier-run';

const EDITORS: Readonly<Record<TestSet, readonly EditorVersion[]>> = {
  core: ['newest'],
  merge: ['newest'],
  release: ['oldest'],
  all: ['newest', 'oldest'],
};

/** Runs the mocha suites of test/host in the extension host of a real VS Code. */
export async function runHost(
  { title, set }: TierOptions,
  send: (message: TierMessage) => void,
): Promise<TierResult> {
  // Mocha has no tags, so they are part of the title.
  const skip = set === 'core' ? '@long' : undefined;
  const logFile = logFileOf('host', 'suites');
  beginLog(logFile);
  const failures: TestFailure[] = [];
  let passed = 0;
  for (const editor of EDITORS[set]) {
    const results = await runHostSuites({ suites: hostTests, only: title, skip, editor }, (text) =>
      send({ kind: 'note', text }),
    );
    for (const { title, message } of results.failed)
      send({ kind: 'failure', text: `${title} (${editor} VS Code)\n${message}` });
    failures.push(...results.failed, ...results.pending.map((title) => ({ title, message: 'skipped' })));
    passed += results.passed.length;
  }
  if (failures.length === 0) rmSync(logFile, { force: true });
  return { ...NO_TESTS, passed, failures };
}
