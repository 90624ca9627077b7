import { expect, test } from 'vitest';
import { CliPromptDriver } from '../../../src/learn/redis-cli/cli-prompt-driver';

/** Output arrives one character at a time, the worst that a network can do to it. */
function session() {
  const seen = { typed: '', shown: '' };
  const typist = new CliPromptDriver(
    (keys) => {
      seen.typed += keys;
    },
    (output) => {
      seen.shown += output;
    },
  );
  typist.nodeIpByPort = new Map([[7002, '10.0.0.4']]);
  const print = (output: string): void => {
    for (const character of output) typist.onCliOutput(character);
  };
  return { typist, seen, print };
}

const PROMPT = '127.0.0.1:7000> ';
const REDIRECTED = '-> Redirected to slot [15495] located at 127.0.0.1:7002\r\n';
const REFUSED = 'Could not connect to Redis at 127.0.0.1:7002: Connection refused\r\nnot connected> ';

test('a hidden command shows nothing, and what the user types meanwhile follows it', () => {
  const { typist, seen, print } = session();
  typist.runHidden('PING');
  print(PROMPT);
  typist.onUserInput('get a');
  print(`PING\r\nPONG\r\n${PROMPT}`);
  expect(seen).toEqual({ typed: 'PING\rget a', shown: PROMPT });
});

test('a suggestion waits for an empty prompt, and never presses Enter', () => {
  const { typist, seen, print } = session();
  print(PROMPT);
  typist.onUserInput('del ');
  typist.prefillLine('MONITOR\r');
  expect(seen.typed).toBe('del ');
  print(`del \r\n(error)\r\n${PROMPT}`);
  expect(seen.typed).toBe('del MONITOR ');
});

test('a redirection that fails is followed by address, and its command repeated', () => {
  const { seen, print } = session();
  print(`${PROMPT}incr a\r\n${REDIRECTED}${REFUSED}connect 10.0.0.4 7002\r\n10.0.0.4:7002> `);
  expect(seen.typed).toBe('connect 10.0.0.4 7002\r\x1b[A\x1b[A\r');
  expect(seen.shown).not.toContain('Could not connect');
});

test.each([
  ['was executed', `incr a\r\n${REDIRECTED}(integer) 1\r\n127.0.0.1:7002> `],
  ['may have been executed', `incr a\r\n${REDIRECTED}Error: Server closed the connection\r\nnot connected> `],
  ['may not be in the history', `MIGRATE h 1 a 0 9 AUTH x\r\n${REDIRECTED}${REFUSED}`],
])('a command that %s is not repeated', (_, output) => {
  const { seen, print } = session();
  print(PROMPT + output);
  expect(seen).toEqual({ typed: '', shown: PROMPT + output });
});
