import { expect, test, vi } from 'vitest';
import { CliOutput, formatTable } from '../../../src/cli/core/output';
import { appendSentenceColumn, wrapIfTerminal } from '../../../src/cli/core/wrap-lines';
import { Failure } from '../../../src/core/model/failure';
import { text } from '../../../src/core/model/text';
import { inTerminal } from './terminal';

const PROSE =
  'Sentinels discover each other through a channel on the master, where each must announce an address';
const COMMAND = 'docker exec a-sentinel-with-a-long-name redis-cli -p 26379 SUBSCRIBE __sentinel__:hello';

test.each([
  [`${PROSE}. This shows it: ${COMMAND}`, COMMAND],
  [`${PROSE}.\n${COMMAND}`, COMMAND],
  [`${PROSE}, which “${COMMAND}” shows.`, `“${COMMAND}”`],
  [`${PROSE} ("${COMMAND}").`, `("${COMMAND}").`],
])('a terminal gets prose wrapped and a command whole: %#', (words, whole) => {
  inTerminal(80);
  const long = wrapIfTerminal(words, '  ').filter(({ length }) => length > 80);
  expect(long.map((line) => line.trim())).toEqual([whole]);
});

function printedFailure(): string {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  new CliOutput({ json: false, verbose: false }).printFailure(new Failure(text(PROSE)), undefined);
  const printed = write.mock.calls.map(([words]) => words).join('');
  write.mockRestore();
  return printed;
}

test('an error is wrapped in a terminal, and stays one line in a pipe', () => {
  expect(printedFailure()).toBe(`${PROSE}\n`);
  inTerminal(80);
  expect(printedFailure()).toBe(`${PROSE.replace('must ', 'must\n')}\n`);
});

test.each(['shop', 'a-project-with-such-a-long-name-that-no-room-is-left'])(
  'the sentences beside %s fit a terminal, and a pipe gets the plain table',
  (name) => {
    const lines = () =>
      appendSentenceColumn(formatTable(['Name', 'Shape'], [[name, 'cluster']]), ['HEALTH', PROSE]);
    expect(lines()).toEqual(formatTable(['Name', 'Shape', 'Health'], [[name, 'cluster', PROSE]]));
    inTerminal(80);
    expect(lines().filter(({ length }) => length > 80)).toEqual([]);
    expect(lines().join(' ').replace(/ +/g, ' ')).toBe(`NAME SHAPE HEALTH ${name} cluster ${PROSE}`);
  },
);
