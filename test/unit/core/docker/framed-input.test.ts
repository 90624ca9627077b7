// @module-tag posix
import { spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { FramedInput, withFramedInput } from '../../../../src/core/docker/exec/framed-input';

/** Runs a script with a standard input that is never closed. */
function start(script: string) {
  const [shell = '', ...args] = withFramedInput(['sh', '-c', script]);
  const child = spawn(shell, args);
  onTestFinished(() => void child.stdin.destroy());
  const ended = Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit').then(([code]) => code),
  ]);
  return { input: new FramedInput(child.stdin), ended };
}

test('a program gets every byte, and then the end of its input', async () => {
  const chunks = [
    Buffer.from('0\n'),
    Buffer.alloc(0),
    randomBytes(200_000),
    ...Array.from({ length: 5000 }, () => randomBytes(9)),
  ];
  const { input, ended } = start('shasum -a 256 2>/dev/null || sha256sum');
  Readable.from(chunks).pipe(input);
  expect(await ended).toEqual([
    `${createHash('sha256').update(Buffer.concat(chunks)).digest('hex')}  -\n`,
    '',
    0,
  ]);
});

test('a program that exits before its input ends is not waited for, and keeps its exit code', async () => {
  const { input, ended } = start('read -r line; echo "$line"; exit 7');
  input.write('quit\n');
  expect(await ended).toEqual(['quit\n', '', 7]);
});
