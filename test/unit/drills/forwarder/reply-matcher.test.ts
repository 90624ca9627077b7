import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MAX_UNANSWERED_COMMANDS, ReplyMatcher } from '../../../../src/drills/forwarder/reply-matcher';

const bulk = (word: string): string => `$${word.length}\r\n${word}\r\n`;
const array = (...words: string[]): string => `*${words.length}\r\n${words.map(bulk).join('')}`;
const send = (line: string): string => array(...line.split(' '));
const confirm = (type: string, name: string, count: number): string =>
  `${type}3\r\n${bulk(name)}${bulk('c')}:${count}\r\n`;

/** What a client sends, what the server sends after that, and what must be reported. */
type Script = readonly [client: string, server: string, heard: readonly string[]];

function follow(client: string, server: string, sizes: readonly number[] = [Infinity]) {
  const heard: string[] = [];
  const kept: unknown[] = [];
  const conversation = new ReplyMatcher({
    onCommand: (command) => kept.push(command),
    onReply: ({ name, key }, { kind, errorCode: code }) =>
      heard.push([name, key, kind, code].filter(Boolean).join(' ')),
    onUnparsableStream: (why) => heard.push(`unknown: ${why}`),
  });
  const chunks = (stream: string): Buffer[] => {
    const found: Buffer[] = [];
    for (let rest = Buffer.from(stream, 'latin1'); rest.length > 0;) {
      const size = sizes[found.length % sizes.length];
      found.push(rest.subarray(0, size));
      rest = rest.subarray(size);
    }
    return found;
  };
  for (const chunk of chunks(client)) conversation.onClientData(chunk, 1);
  for (const chunk of chunks(server)) conversation.onServerData(chunk, 2);
  return { heard, kept, conversation };
}

const SCRIPTS: Readonly<Record<string, Script>> = {
  'RESP2 replies': [
    ['SET a 1', 'GET b', 'INCR c', 'BLPOP d 1', 'KEYS *'].map(send).join(''),
    '+OK\r\n$-1\r\n-READONLY You cannot write\r\n*-1\r\n*0\r\n',
    ['set a value', 'get b null', 'incr c error READONLY', 'blpop d null', 'keys value'],
  ],
  'RESP3 replies, attributes and pushes': [
    ['HELLO 3', 'GET a', 'GET b', 'GET c'].map(send).join(''),
    `%1\r\n+a\r\n~3\r\n,1.5\r\n#t\r\n(1\r\n>2\r\n${bulk('invalidate')}_\r\n|1\r\n+ttl\r\n:1\r\n_\r\n!6\r\nOOM no\r\n=5\r\ntxt:a\r\n`,
    ['hello value', 'get a null', 'get b error OOM', 'get c value'],
  ],
  'inline commands': ['PING\r\n\r\nset "a b" 1\n', '+PONG\r\n+OK\r\n', ['ping value', 'set a b value']],
  'keys that are not the first argument': [
    ['EVAL s 1 a v', 'EVAL s 0 v', 'XREADGROUP GROUP g streams BLOCK 0 STREAMS b >', 'LMPOP 1 c LEFT']
      .map(send)
      .join(''),
    ':1\r\n'.repeat(4),
    ['eval a value', 'eval value', 'xreadgroup b value', 'lmpop c value'],
  ],
  'subscriptions in RESP2': [
    ['SUBSCRIBE a b', 'PSUBSCRIBE p', 'PING', 'UNSUBSCRIBE', 'PUNSUBSCRIBE', 'LRANGE l 0 1']
      .map(send)
      .join(''),
    [
      confirm('*', 'subscribe', 1) + array('message', 'a', 'x') + confirm('*', 'subscribe', 2),
      confirm('*', 'psubscribe', 3) + array('pmessage', 'p', 'a', 'x') + array('pong', ''),
      confirm('*', 'unsubscribe', 2) + confirm('*', 'unsubscribe', 1) + confirm('*', 'punsubscribe', 0),
      array('message', 'a', 'x'),
    ].join(''),
    ['subscribe a', 'psubscribe p', 'ping', 'unsubscribe', 'punsubscribe', 'lrange l'].map(
      (c) => `${c} value`,
    ),
  ],
  'a list that looks like a message, in RESP3': [
    ['HELLO 3', 'SUBSCRIBE a', 'LRANGE l 0 2'].map(send).join(''),
    `%0\r\n${confirm('>', 'subscribe', 1)}${array('message', 'a', 'x')}`,
    ['hello value', 'subscribe a value', 'lrange l value'],
  ],
  'a transaction': [
    ['MULTI', 'INCR a', 'EVALSHA s 0', 'EXEC'].map(send).join(''),
    '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n-NOSCRIPT No\r\n',
    ['multi value', 'incr a queued', 'evalsha queued', 'exec value NOSCRIPT'],
  ],
  'CLIENT REPLY': [
    ['CLIENT REPLY SKIP', 'INCR a', 'INCR b', 'CLIENT REPLY OFF', 'INCR c', 'CLIENT REPLY ON']
      .map(send)
      .join(''),
    ':1\r\n+OK\r\n',
    ['client none', 'incr a none', 'client none', 'incr c none', 'incr b value', 'client value'],
  ],
  MONITOR: [
    send('MONITOR') + send('QUIT'),
    '+OK\r\n+1700000000.123456 [0 127.0.0.1:1] "set" "a" "b"\r\n+OK\r\n',
    ['monitor value', 'quit value'],
  ],
  'a replication handshake': [
    send('REPLCONF capa eof') + send('PSYNC ? -1'),
    `+OK\r\n\n\n+FULLRESYNC id 0\r\n$5\r\nREDIS${send('PING')}`,
    ['replconf value', 'psync value'],
  ],
  'SYNC without a length': [send('SYNC'), '\n$EOF:mark\r\nREDIS', ['sync value']],
  'a reply to no command': ['', '+OK\r\n+OK\r\n', ['unknown: the server sent a reply to no command']],
  'a TLS handshake': ['\x16\x03\x01\n', '-ERR\r\n', ['unknown: the client does not speak RESP']],
  'a streamed reply': [send('GET a'), '$?\r\n', ['unknown: a length is not a number']],
  'a subscription in a transaction': [
    send('MULTI') + send('SUBSCRIBE a'),
    '+OK\r\n',
    ['unknown: SUBSCRIBE was sent in a transaction'],
  ],
};

const chunkSizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 });

test.each(Object.entries(SCRIPTS))('reports %s alike wherever the streams are split', async (_, script) => {
  const [client, server, heard] = script;
  for (const sizes of [[Infinity], [1]]) expect(follow(client, server, sizes).heard).toEqual(heard);
  await fc.assert(
    fc.property(chunkSizes, (sizes) => void expect(follow(client, server, sizes).heard).toEqual(heard)),
  );
});

const bytes = fc.string({ unit: fc.constantFrom(...'\r\n*$+-:>1a \x00\xff') });

const { reply } = fc.letrec<{ reply: string }>((tie) => ({
  reply: fc.oneof(
    { maxDepth: 3 },
    bytes.map(bulk),
    fc.constantFrom(':9223372036854775807\r\n', '+OK\r\n', ',1\r\n', '|1\r\n+a\r\n+b\r\n:1\r\n'),
    fc.array(tie('reply'), { maxLength: 4 }).map((all) => `*${all.length + 1}\r\n_\r\n${all.join('')}`),
    fc.tuple(tie('reply'), tie('reply')).map((pair) => `%1\r\n${pair.join('')}`),
  ),
}));

test('matches any replies with any commands, wherever the streams are split', async () => {
  const exchanges = fc.array(fc.record({ key: bytes.map((key) => `k${key}`), value: bytes, reply }));
  await fc.assert(
    fc.property(exchanges, chunkSizes, (all, sizes) => {
      const client = all.map(({ key, value }) => array('SET', key, value)).join('');
      const { heard } = follow(client, all.map((one) => one.reply).join(''), sizes);
      expect(heard).toEqual(all.map(({ key }) => `set ${key} value`));
    }),
  );
});

test('reports arbitrary bytes alike wherever they are split, and does not throw', async () => {
  await fc.assert(
    fc.property(bytes, bytes, chunkSizes, (client, server, sizes) => {
      expect(follow(client, server, sizes).heard).toEqual(follow(client, server).heard);
    }),
  );
});

test('keeps the name and library of a client, but no password or value', () => {
  const lines = [
    'AUTH secret',
    'HELLO 3 AUTH setname secret SETNAME shop',
    'CLIENT SETINFO LIB-NAME ioredis',
  ];
  const more = ['SET a secret', 'ECHO secret', 'EVAL secret 0 secret', 'CONFIG SET requirepass secret'];
  const { kept } = follow([...lines, ...more].map(send).join(''), '');
  expect(kept.slice(1, 3)).toMatchObject([{ clientName: 'shop' }, { library: 'ioredis' }]);
  expect(JSON.stringify(kept)).not.toContain('secret');
});

test('gives up rather than remember any number of unanswered commands', () => {
  const { heard, conversation } = follow(send('PING').repeat(MAX_UNANSWERED_COMMANDS + 1), '');
  expect(heard).toEqual([`unknown: more than ${MAX_UNANSWERED_COMMANDS} commands wait for a reply`]);
  expect(conversation.unansweredCommands).toEqual([]);
});
