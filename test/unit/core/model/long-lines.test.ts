import { expect, test } from 'vitest';
import { maskSecrets, SECRET_MASK } from '../../../../src/core/model/mask';
import { parseServerLog } from '../../../../src/core/model/parse/parse-log';
import * as causes from '../../../../src/diagnosis/logs/log-causes';
import { findStartupError } from '../../../../src/topologies/nodes/load-failure';

// Nothing is timed here: at this length, quadratic work exceeds any test's time limit, and linear work is quick.
const LENGTH = 300_000;

const PIECES = [
  ...['ab ', 'a', ' ', 'auth ', 'user ', 'requirepass ', '-', '-a ', 'a=', 'a:', 'a.', '=', '(', ',a', '\\'],
  ...['"', "'", '" ', '\\"', "\\'", '\\" ', '"\\', 'a="', '"a b"', `"'`, '{\\"a\\":', '{"a":"b c"},', '".'],
  ...['redis', 'redis@', 'redis://', 'redis://a:', 'a://b:', ':@', '@', 'password=""', '\\\n', '\r', '密'],
];

const filled = (piece: string, length: number): string => piece.repeat(length / piece.length);

test.each(PIECES)('a secret is masked after 300 KB of %j', (piece) => {
  const masked = maskSecrets(`:@${filled(piece, LENGTH)}x x x requirepass hunter2`);
  expect(masked.slice(-30)).not.toContain('hunter2');
  expect(masked.slice(-30)).toContain(SECRET_MASK);
});

test('a long quoted text keeps everything but its secret', () => {
  const words = filled('ab ', LENGTH);
  expect(maskSecrets(`sh -c "${words}--pass hunter2"`) === `sh -c "${words}--pass ${SECRET_MASK}"`).toBe(
    true,
  );
});

/** The beginnings of messages that patterns look for, which they could then try again and again. */
const BEGINNINGS = [
  ...['>>> ', 'pas', 'Unknown command ', 'reading the append only file ', 'RDB file contains ', '==> '],
  ...[
    "Can't resolve ",
    'Module ',
    'Client id=',
    'Node ',
    'connecting to MASTER ',
    '\x1b[1',
    '<a> ',
    '1',
    'a',
  ],
];

test.each(BEGINNINGS)('a log of long lines of %j still shows why the server exited', (piece) => {
  const line = (length: number): string => `1:M 03 Mar 2025 10:00:00.000 * >>> ${filled(piece, length)}`;
  const fatal = 'Wrong RDB checksum. Aborting now.';
  const lines = [...Array(50).fill(line(3900)), line(LENGTH), `1:M 03 Mar 2025 10:00:00.000 # ${fatal}`];
  const log = parseServerLog(lines.join('\n'));
  expect(causes.findLastFatalLine(log)).toBe(fatal);
  expect(findStartupError(lines.join('\n'))).toBe(fatal);
  expect([causes.findLinkErrorLine(log), causes.findConfigSaveErrorLine(log)]).toEqual([
    undefined,
    undefined,
  ]);
  expect([...causes.findUnresolvedHostnames(log), ...causes.findReplicaBufferOverflows(log, 0)]).toEqual([]);
});
