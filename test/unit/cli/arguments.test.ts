import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CLI_ACTION_NAMES } from '../../../src/cli/core/advice';
import { readLogin, warnIfPasswordFlagHasValue } from '../../../src/cli/core/arguments/password';
import { createCliProgram } from '../../../src/cli/program';
import { withProgramSeparator } from '../../../src/cli/run/run-arguments';

const program = await createCliProgram();

test('every command is found when only its own feature is loaded', async () => {
  for (const command of program.commands) {
    const { commands } = await createCliProgram([command.name()]);
    expect(commands.map((one) => one.name())).toContain(command.name());
    expect(commands.length, command.name()).toBeLessThan(program.commands.length);
  }
});

test('advice names only commands and options that exist', () => {
  const known = [program, ...program.commands].flatMap((command) => [
    command.name(),
    ...command.options.map(({ long }) => long),
  ]);
  const named = Object.values(CLI_ACTION_NAMES).map(
    (name) => name.replace(/[“”]|redis-topology-lab /g, '').split(' ')[0],
  );
  expect(named.filter((name) => !known.includes(name))).toEqual([]);
});

test.each([
  ['run node --test', 'run -- node --test'],
  ['--engine run run -s cluster --tls pytest -s', '--engine run run -s cluster --tls -- pytest -s'],
  ['run --image=redis:8 jest --json', 'run --image=redis:8 -- jest --json'],
  ['run npm test -- --watch', 'run -- npm test -- --watch'],
  ['run npm test --shape cluster', 'run -- npm test --shape cluster'],
  ['run -- node --test', 'run -- node --test'],
  ['status run --json', 'status run --json'],
  ['run node --version', 'run -- node --version'],
  ['run --help', 'run --help'],
])('“%s” is read as “%s”', (given, meant) => {
  expect(withProgramSeparator(program, given.split(' ')).join(' ')).toBe(meant);
});

test('--password says that it takes no value, without repeating the value', () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  for (const fine of ['up shop --password --tls', 'run --password -- app --password secret'])
    warnIfPasswordFlagHasValue(program, fine.split(' '));
  expect(write).not.toHaveBeenCalled();
  warnIfPasswordFlagHasValue(program, ['up', '--password', 'secret']);
  expect(write).toHaveBeenCalledWith(expect.stringContaining('is read as the topology’s name'));
  expect(() => warnIfPasswordFlagHasValue(program, ['up', '--password=secret'])).toThrow('--password-env');
  expect(write.mock.calls.join()).not.toContain('secret');
});

test('a password comes from a variable, or from a file as any shell writes it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'password-'));
  vi.stubEnv('CHOSEN', 'a b');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  expect(await readLogin({ passwordEnv: 'CHOSEN', user: 'ops' })).toEqual({ user: 'ops', password: 'a b' });
  await expect(readLogin({ passwordEnv: 'a b' })).rejects.toThrow('is not set');
  await expect(readLogin({ user: 'ops' })).rejects.toThrow('--user needs');
  const passwordFile = join(folder, 'password');
  const fromFile = (content: string, encoding?: BufferEncoding): Promise<unknown> => {
    writeFileSync(passwordFile, content, encoding);
    return readLogin({ passwordFile });
  };
  expect(await fromFile(' é \n')).toEqual({ password: ' é ' });
  expect(await fromFile('\uFEFFé\r\n', 'utf16le')).toEqual({ password: 'é' });
  expect(await fromFile('é\r\n  \r\n')).toEqual({ password: 'é' });
  await expect(fromFile('\n')).rejects.toThrow('is empty');
  await expect(fromFile('a\nb')).rejects.toThrow('more than one line');
});
