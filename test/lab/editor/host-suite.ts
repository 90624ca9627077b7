import { writeFileSync } from 'node:fs';
import Mocha from 'mocha';
import type { HostResults } from './host-results';

/**
 * Runs the mocha suites in the extension host, bundled together with them. Writes their outcome to the file named by
 * LAB_RESULTS: VS Code reports a crashed extension host as a success, so `npm test` trusts only that file. Without the
 * variable, as in VS Code's debugger, results appear on the console.
 */
export function runSuites(load: () => void): Promise<void> {
  process.setSourceMapsEnabled(true);
  const mocha = new Mocha({ ui: 'bdd', color: false, timeout: 20_000, reporter: 'spec' });
  mocha.suite.emit('pre-require', globalThis as unknown as Mocha.MochaGlobals, '', mocha);
  load();
  const file = process.env.LAB_RESULTS;
  const only = process.env.LAB_GREP;
  const skip = process.env.LAB_SKIP;
  if (only) mocha.fgrep(only);
  else if (skip) mocha.fgrep(skip).invert();
  return new Promise((done, fail) => {
    const results: HostResults = { passed: [], failed: [], pending: [] };
    const runner = mocha.run((failures) => {
      if (file) writeFileSync(file, JSON.stringify(results));
      if (failures > 0) fail(new Error(`${failures} failed`));
      else done();
    });
    runner.on('pass', (test) => results.passed.push(test.fullTitle()));
    runner.on('pending', (test) => results.pending.push(test.fullTitle()));
    runner.on('fail', (test, error: unknown) => {
      const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
      results.failed.push({ title: test.fullTitle(), message });
    });
  });
}
