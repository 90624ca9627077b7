import { expect, test } from 'vitest';
import { joinCommandLine, splitCommandLine } from '../../../../src/learn/console/command-line';
import { maskPasswordsInLine } from '../../../../src/learn/console/hide-passwords';
import { formatReplyLikeRedisCli } from '../../../../src/learn/console/print-reply';
import { type ParsedReply, TruncatingReplyReader } from '../../../../src/learn/console/reply-reader';
import { decodeUtf8 } from '../../../../src/learn/console/typed-command';

function read(bytes: string, size: number): ParsedReply {
  const [reader, all] = [new TruncatingReplyReader(), Buffer.from(bytes)];
  for (let at = 0; at < all.length; at += size) {
    const reply = reader.read(all.subarray(at, at + size));
    expect(reply !== undefined, 'complete with the last byte').toBe(at + size >= all.length);
    if (reply) return reply;
  }
  throw new Error('no bytes');
}

test.each([1, 2, 7, 1000])('a reply is read in pieces of %i bytes', (size) => {
  const { reply, isTruncated } = read('*4\r\n+好\r\n*2\r\n*0\r\n$-1\r\n$0\r\n\r\n$4\r\na\r\nb\r\n', size);
  expect(formatReplyLikeRedisCli(reply, [])).toEqual([
    '1) 好',
    '2) 1) (empty array)',
    '   2) (nil)',
    '3) ""',
    '4) "a\\r\\nb"',
  ]);
  expect(isTruncated).toBe(false);
});

test('of a long array, the beginning is kept and the rest is read', () => {
  const { reply, isTruncated } = read(`*50000\r\n${'$1\r\nx\r\n'.repeat(50_000)}`, 4096);
  expect([isTruncated, formatReplyLikeRedisCli(reply, []).at(-1)]).toEqual([true, '  999) "x"']);
});

test.each(['get "a', "get 'a\\'", 'get "a"b'])('%s is malformed', (line) => {
  expect(splitCommandLine(line)).toBeUndefined();
});

test('joining words into a command line and splitting it gives the same words', () => {
  const words = ['', 'a b', '"', "it's", 'a\\b', '\n', '你\u3000好', '{0..1}'];
  expect(splitCommandLine(joinCommandLine(words))?.map(decodeUtf8)).toEqual(words);
});

test.each([
  ['auth is', 'auth •••'],
  ['AUTH\u3000x', 'AUTH •••'],
  ['config set requirepass "a b', 'config set requirepass ••• •••'],
  ['sentinel set m auth-pass on quorum 2', 'sentinel set m auth-pass ••• quorum 2'],
  ['migrate h 1 k 0 9 auth2 u p', 'migrate h 1 k 0 9 auth2 ••• •••'],
  ['127.0.0.1:6379> auth x', '127.0.0.1:6379> auth •••'],
  ['echo known', 'echo •••'],
  ['config get requirepass port', 'config get requirepass port'],
  ["set  a 'b c'", "set  a 'b c'"],
])('%s is shown as %s', (line, shown) => {
  expect(maskPasswordsInLine(line, new Set(['known'])).line).toBe(shown);
});

test.each([
  ['Chinese', Buffer.from('你好 "é"\n'), String.raw`"你好 \"é\"\n"`],
  ['a bidi override', Buffer.from('好\u202ea'), String.raw`"好\xe2\x80\xaea"`],
  ['control characters', Buffer.from('\ufeff\x1b\u0085'), String.raw`"\xef\xbb\xbf\x1b\xc2\x85"`],
  ['bytes that are no text', Buffer.from([0xe4, 0xbd, 0xa0, 0xff]), String.raw`"\xe4\xbd\xa0\xff"`],
])('a value with %s is printed so that it can be typed again', (_, bytes, printed) => {
  expect(formatReplyLikeRedisCli({ kind: 'string', bytes }, [])).toEqual([printed]);
  expect(splitCommandLine(printed)).toEqual([Uint8Array.from(bytes)]);
});
