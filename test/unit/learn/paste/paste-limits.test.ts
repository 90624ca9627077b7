// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a shell
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hasPromptOrShellProgram } from '../../../../src/learn/paste/line-patterns';
import { PASTE_LIMITS } from '../../../../src/learn/paste/lines';
import { parsePastedText } from '../../../../src/learn/paste/read-paste';
import { LIST, withSentinels } from '../console/surroundings';
import { plan, reasons } from './pasted';

const topology = withSentinels();

test.each([
  [String.raw`$'x\ny'`, 'x\ny'],
  [String.raw`a$'\t\x41\'\\ $B'b`, "a\tA'\\ $Bb"],
  [`"$'x'"`, "$'x'"],
])('a shell passes %s on as %j', (written, value) => {
  expect(parsePastedText(`redis-cli SET a ${written}`, LIST).commands[0]?.args).toEqual(['SET', 'a', value]);
});

test('a line with an escape that may stand for any byte is left out', () => {
  expect(reasons(String.raw`redis-cli SET a $'\xff\0'`)).toEqual(['variable']);
});

test('any text is read without an exception', async () => {
  const piece = fc.constantFrom(
    ...' \n\r"\'`\\$#{}()<>|;:.-“中\0\ud83d\u20281a'.split(''),
    ...[
      'redis-cli ',
      'SET a ',
      '--cluster create ',
      '127.0.0.1:7000',
      '> ',
      'docker run --name ',
      "$'",
      '{1..3}',
    ],
    ...[
      'a:\n  image: redis\n  ',
      'PS> ',
      'REPLICAOF ',
      'sentinel monitor ',
      '<<EOF\n',
      'constructor',
      'sed ',
    ],
  );
  const texts = fc.array(fc.oneof({ weight: 9, arbitrary: piece }, fc.string({ maxLength: 3 })), {
    size: 'medium',
  });
  await fc.assert(
    fc.property(texts, (pieces) => {
      expect(plan(pieces.join(''), topology).isTooLarge).toBeUndefined();
    }),
    { numRuns: Number(process.env.LAB_FUZZ_RUNS ?? 300) },
  );
});

// A pattern that goes back over its line would need about a minute for each of these.
test.each([
  ['redis-cli SET a ', 'x'],
  ['SET a ', '1'],
  ['SET a ', '中'],
  ['SET a ', '\u200b'],
  ['SET a "', '\\"'],
  ['SET a "', '# '],
  ['sed -i ', 'a/'],
  ['docker inspect ', 'a_'],
  ['redis-server ', '/'],
  ['PS C:\\> redis-cli.exe ', '$('],
  ['redis-cli --cluster create ', '\t'],
  ['redis-cli --cluster create a:1\na', ':11'],
])('%j, followed by 150,000 characters of %j, is read', (start, unit) => {
  const text = `${start}${unit.repeat(150_000 / unit.length)}!`;
  const { commands, skippedLines } = parsePastedText(text, LIST);
  expect(commands.length + skippedLines.length).toBeGreaterThan(0);
  expect(hasPromptOrShellProgram(text)).toBe(!start.startsWith('SET'));
});

test.each([
  ['characters', `SET a ${'x'.repeat(PASTE_LIMITS.characters)}`],
  ['lines', 'PING\n'.repeat(PASTE_LIMITS.lines)],
  ['words in ranges', 'redis-cli DEL k{1..16000}\n'.repeat(40)],
  ['servers', Array.from({ length: PASTE_LIMITS.servers + 1 }, (_, i) => `h${i}:1> PING`).join('\n')],
])('a text with too many %s is refused as a whole', (_, text) => {
  expect(plan(text, topology)).toMatchObject({ commands: [], isTooLarge: true });
});
