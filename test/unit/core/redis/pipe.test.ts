import { Duplex } from 'node:stream';
import { expect, test } from 'vitest';
import { pipeCommands } from '../../../../src/core/redis/pipe';
import { ConnectionLostError } from '../../../../src/core/redis/reply';

const socket = (): Duplex => new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });

test('replies are read however they are split, and the client gets only later ones', async () => {
  const stream = socket();
  const seen: string[] = [];
  stream.on('data', (chunk) => seen.push(String(chunk)));
  const errors = pipeCommands(stream, [Buffer.from('three commands')], 3);
  for (const character of '+OK\r\n-OOM no room\r\n+OK\r\n') stream.push(character);
  expect((await errors).map(({ message }) => message)).toEqual(['OOM no room']);
  stream.push('+PONG\r\n');
  await expect.poll(() => seen).toEqual(['+PONG\r\n']);
});

test('a connection that closes before the last reply is an error', async () => {
  const stream = socket();
  const errors = pipeCommands(stream, [Buffer.from('one command')], 1);
  stream.destroy();
  await expect(errors).rejects.toThrow(ConnectionLostError);
});

test('a piece is asked for only when the one before has left, and a failure to get it is passed on', async () => {
  const leaving: (() => void)[] = [];
  const stream = new Duplex({ read() {}, write: (_chunk, _encoding, done) => void leaving.push(done) });
  let asked = 0;
  async function* pieces(): AsyncGenerator<Buffer> {
    while (++asked < 2) yield Buffer.from('half a command');
    throw new Error('no more');
  }
  const errors = pipeCommands(stream, pieces(), 1);
  await expect.poll(() => leaving.length).toBe(1);
  expect(asked).toBe(1);
  leaving[0]?.();
  await expect(errors).rejects.toThrow('no more');
});
