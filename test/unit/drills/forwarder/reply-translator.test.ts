import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ReplyMatcher } from '../../../../src/drills/forwarder/reply-matcher';
import { ReplyTranslator } from '../../../../src/drills/forwarder/translators';

type Reply = string | number | readonly Reply[];

function encode(reply: Reply): string {
  if (typeof reply === 'number') return `:${reply}\r\n`;
  if (typeof reply === 'string') return `$${reply.length}\r\n${reply}\r\n`;
  return `*${reply.length}\r\n${reply.map(encode).join('')}`;
}

/** The node at port 7000 has a forwarder at port 41000. */
const [NODE, FORWARDER] = [
  ['172.18.0.2', 7000],
  ['127.0.0.1', 41_000],
] as const;

function translated(
  commands: readonly string[],
  server: string,
  isSentinel: boolean,
  sizes: number[],
): string {
  const conversation = new ReplyMatcher({ onCommand() {}, onReply() {}, onUnparsableStream() {} });
  const portFor = (port: number) => (port === NODE[1] ? FORWARDER[1] : undefined);
  const translator = new ReplyTranslator(conversation, {
    isSentinel,
    forwarderPortFor: portFor,
    nodeAddressBehind: () => undefined,
  });
  conversation.onClientData(Buffer.from(commands.map((line) => encode(line.split(' '))).join('')), 1);
  let [rest, result] = [Buffer.from(server, 'latin1'), ''];
  for (let i = 0; rest.length > 0; i++) {
    const size = sizes[i % sizes.length];
    result += translator.translate(rest.subarray(0, size), 2).toString('latin1');
    rest = rest.subarray(size);
  }
  return result;
}

async function expectWhereverSplit(
  commands: readonly string[],
  server: string,
  client: string,
  isSentinel = false,
): Promise<void> {
  const check = (sizes: number[]): void =>
    void expect(translated(commands, server, isSentinel, sizes)).toBe(client);
  for (const sizes of [[server.length], [1]]) check(sizes);
  await fc.assert(fc.property(fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1 }), check), {
    numRuns: 30,
  });
}

type Row = readonly [command: string, reply: (host: string, port: number) => string];

test.each<Row>([
  ['GET a', (host, port) => `-MOVED 7000 ${host}:${port}\r\n`],
  ['EXEC', (host, port) => `-ASK 1 ${host}:${port}\r\n`],
  [
    'CLUSTER SLOTS',
    (host, port) => encode([[0, 7000, ['127.0.0.1', port, 'id', ['ip', host]], ['172.18.0.9', 7009, 'id']]]),
  ],
  [
    'CLUSTER SHARDS',
    (host, port) =>
      `*1\r\n%3\r\n${['tls-port', port, 'ip', host, 'replication-offset', 7000].map(encode).join('')}`,
  ],
  [
    'CLUSTER NODES',
    (host, port) => encode(`id ${host}:${port}@17000,127.0.0.1 master - 0 7000 1 connected 7000\n`),
  ],
  ['ROLE', (host, port) => encode(['master', 7000, [[host, `${port}`, '7000']]])],
  ['ROLE', (host, port) => encode(['slave', host, port, 'connected', 7000])],
  [
    'INFO',
    (host, port) =>
      encode(
        `master_host:${host}\r\nmaster_port:${port}\r\nslave0:ip=${host},port=${port},offset=7000\r\nkeys:7000`,
      ),
  ],
])('translates the reply to %s, and not the data around it', async (command, reply) => {
  const data = encode(NODE.join(':'));
  const commands = ['GET a', command, 'GET a'];
  await expectWhereverSplit(commands, data + reply(...NODE) + data, data + reply(...FORWARDER) + data);
});

test('translates a redirection and a slot map of a node that does not know its host', async () => {
  const slots = (port: number): string => `*2\r\n$-1\r\n:${port}\r\n`;
  const commands = ['GET a', 'CLUSTER SLOTS'];
  await expectWhereverSplit(
    commands,
    `-MOVED 1 :7000\r\n${slots(7000)}`,
    `-MOVED 1 127.0.0.1:41000\r\n${slots(41_000)}`,
  );
});

test.each<Row>([
  ['SENTINEL get-master-addr-by-name m', (host, port) => encode([host, `${port}`])],
  [
    'SENTINEL replicas m',
    (host, port) =>
      encode([['name', `${host}:${port}`, 'ip', host, 'port', `${port}`, 'last-ping-reply', '7000']]),
  ],
  [
    'SUBSCRIBE +switch-master',
    (host, port) =>
      encode(['subscribe', '+switch-master', 1]) +
      encode(['message', '+switch-master', `m 172.18.0.9 7009 ${host} ${port}`]),
  ],
])('translates what a sentinel sends after %s', async (command, reply) => {
  await expectWhereverSplit([command], reply(...NODE), reply(...FORWARDER), true);
});

test.each<readonly [what: string, commands: string[], server: string]>([
  ['a list', ['LRANGE a 0 1'], encode(NODE)],
  ['a value that looks like a redirection', ['GET a'], encode('-MOVED 1 172.18.0.2:7000\r\n')],
  ['the error of a script', ['EVAL s 0'], '-ERR 172.18.0.2:7000\r\n'],
  ['the names of keys', ['CLUSTER GETKEYSINSLOT 1 1'], encode([NODE.join(':')])],
  [
    'a message that comes before a reply',
    ['INFO'],
    `>${encode(['message', 'c', NODE.join(':')]).slice(1)}+OK\r\n`,
  ],
  ['a reply that cannot be followed', ['INFO'], '*2\r\n$?\r\n172.18.0.2:7000\r\n'],
])('leaves %s unchanged', async (_, commands, server) => {
  await expectWhereverSplit(commands, server, server);
});
