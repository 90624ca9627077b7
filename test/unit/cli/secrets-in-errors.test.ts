// @module-tag posix
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { readLogin } from '../../../src/cli/core/arguments/password';
import { CliOutput } from '../../../src/cli/core/output';
import { createCliProgram } from '../../../src/cli/program';
import { specWithDefaults } from '../../../src/cli/topologies/arguments/spec-options';
import { Failure } from '../../../src/core/model/failure';
import { text } from '../../../src/core/model/text';

const folder = mkdtempSync(join(tmpdir(), 'errors-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** What is printed in a process with these arguments. */
async function printed(args: string[], act: () => unknown): Promise<string> {
  const { argv } = process;
  process.argv = ['node', 'main.js', ...args];
  const writes = [process.stdout, process.stderr].map((one) => vi.spyOn(one, 'write').mockReturnValue(true));
  try {
    await act();
    return writes.flatMap(({ mock }) => mock.calls.map(([words]) => words)).join('');
  } finally {
    process.argv = argv;
    for (const write of writes) write.mockRestore();
  }
}

const outputs = [false, true].map((json) => new CliOutput({ json, verbose: false }));

const failing = (given: string, error: unknown): Promise<string> =>
  printed(['status', given], () => {
    for (const out of outputs) out.printFailure(error, given);
  });

test.each([
  ['cache:6379,password=s3cret,ssl=True', 'cache:6379,password=•••'],
  ["cache:6379,password=it's s3cret", 'cache:6379,password=•••'],
  ['redis://app:my s3cret@cache', 'redis://app:•••@cache'],
  ['app:s3cret@cache', 'app:•••@cache'],
  ['s3cret@cache:6379', '•••@cache:6379'],
  ['requirepass s3cret', 'requirepass •••'],
  ...['redis:8@sha256:0a1b', 'ssh://me@host:22', 'C:\\a@b'].map((harmless) => [harmless, harmless]),
])('an error repeats %s as %s', async (given = '', shown = '') => {
  const what = text('There is no topology {0}', given);
  const all = await failing(
    given,
    new Failure(what, { why: given, next: what, remedies: ['openDashboard'] }),
  );
  expect(all).toContain(`There is no topology ${shown}: ${shown}. `);
  expect(all).not.toContain('s3cret');
});

test('a password stays hidden in a URL that was taken for a path or a name', async () => {
  const given = 'redis://:s3cret@cache';
  expect(await failing(given, new Error(`no file ${join(folder, given)}`))).toMatch(
    /^(?!.*s3cret).*•••@cache/s,
  );
  const refusal = await Promise.resolve()
    .then(() => specWithDefaults({ name: given }, 'any', undefined))
    .catch((error: unknown) => error);
  expect(await failing(given, refusal)).toMatch(/^(?!.*s3cret).*lowercase letters/s);
});

test.each([
  ['status --pass=s3cret', "unknown option '--pass=•••'"],
  ['status -as3cret', "unknown option '-a•••'"],
  ['up shop --auth password s3cret', 'Expected 1 argument but got 2.'],
  ['up shop --auth s3cret', "argument '•••' is invalid. Allowed choices are none"],
  ['redis://s3cret@cache', "unknown command 'redis://•••@cache'"],
  ['status --timeout=password=s3cret', "argument 'password=•••' is invalid"],
])('the usage error of “%s” has no password', async (line, shown) => {
  const args = line.split(' ');
  const program = await createCliProgram(['status', 'up']);
  const all = await printed(args, () => expect(program.parseAsync(args, { from: 'user' })).rejects.toThrow());
  expect(all).toContain(shown);
});

test('a password file of 3 GB, or without an end, is refused for its size', async () => {
  const large = join(folder, 'large');
  writeFileSync(large, '');
  truncateSync(large, 3 * 2 ** 30);
  onTestFinished(() => rmSync(large));
  for (const passwordFile of [large, '/dev/zero'])
    await expect(readLogin({ passwordFile })).rejects.toMatchObject({
      next: text('The file is larger than 1 MB. Check that it is the right one.'),
    });
});
