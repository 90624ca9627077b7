import { expect, test } from 'vitest';
import { ReplyMatcher } from '../../../../src/drills/forwarder/reply-matcher';
import { CommandTranslator } from '../../../../src/drills/forwarder/translators';

function encode(line: string): string {
  const words = line.split(' ');
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

/** The node at 172.18.0.2:7000 has a forwarder at port 41000. */
function expectInChunksOfAnySize(client: string, server: string): void {
  for (let size = 1; size <= client.length; size++) {
    const translator = new CommandTranslator(
      new ReplyMatcher({ onCommand() {}, onReply() {}, onUnparsableStream() {} }),
      {
        isSentinel: false,
        forwarderPortFor: () => undefined,
        nodeAddressBehind: (port) => (port === 41_000 ? { host: '172.18.0.2', port: 7000 } : undefined),
      },
    );
    let result = '';
    for (let at = 0; at < client.length; at += size)
      result += translator
        .translate(Buffer.from(client.slice(at, at + size), 'latin1'), 1)
        .toString('latin1');
    expect(result, `in chunks of ${size} bytes`).toBe(server);
  }
}

test.each([
  'REPLICAOF @',
  'slaveof @',
  'MIGRATE @  0 1000 KEYS \xff 127.0.0.1 41000',
  'CLUSTER MEET @',
  'FAILOVER TO @ TIMEOUT 1000',
  'SENTINEL MONITOR other @ 2',
])('%s names the node, not its forwarder', (line) => {
  const stream = (address: string): string =>
    ['PING', line, line, 'GET a'].map((one) => encode(one.replace('@', address))).join('');
  expectInChunksOfAnySize(stream('127.0.0.1 41000'), stream('172.18.0.2 7000'));
});

test.each([
  ['data', encode('RPUSH list 127.0.0.1 41000')],
  ['the address of another server', encode('REPLICAOF 10.0.0.1 41000') + encode('REPLICAOF 127.0.0.1 6379')],
  ['a command without an address', encode('FAILOVER') + encode('CLUSTER KEYSLOT 127.0.0.1')],
  ['a command that cannot be followed', '*3\r\n$9\r\nREPLICAOF\r\n$9\r\n127.0.0.1\r\n:41000\r\nmore'],
])('leaves %s unchanged', (_, client) => expectInChunksOfAnySize(client, client));
