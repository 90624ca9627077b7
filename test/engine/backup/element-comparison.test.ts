import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { compareValues } from '../../../src/operations/backup/compare-keys';
import { digestsOf, isSameDigest } from '../../../src/operations/keys/key-digests';
import { type Command, infoOf, runIn, type Server } from '../../../src/operations/keys/keyspace';
import { ownConnection } from '../../../src/operations/nodes/node-handle';
import type { NodeConnection } from '../../../src/redis/connection';
import { Fixture, node } from '../../fixtures/fixture';

const fixture = new Fixture();
const KEY = Buffer.from('k');
const LATER = 4_000_000_000_000;
const real: Server[] = [];

beforeAll(async () => {
  for (const image of ['redis:8', 'redis:8']) {
    const t = await fixture.create(await fixture.spec('replication', image, { replicas: 1 }));
    const master = node(t, ({ index }) => index === 0);
    real.push({ name: master.name, connection: ownConnection(fixture.monitor, master) });
  }
});
beforeEach(async () => {
  for (const server of real) await send(server, 'FLUSHALL');
});
afterAll(async () => {
  for (const { connection } of real) connection.close();
  await fixture.dispose();
}, 60_000);

const send = (server: Server, ...lines: string[]) =>
  runIn(
    server,
    0,
    lines.map((line) => line.split(' ')),
  );

/** No server here has members that expire, so this makes a hash look like such a set to a script. */
const HASH_AS_SET = `local server, as = redis, {SMEMBERS = 'HKEYS', SCARD = 'HLEN', SPEXPIRETIME = 'HPEXPIRETIME'}
local function translated(call)
  return function(command, ...)
    local args = {...}
    assert(command:sub(1, 1) ~= 'H' and (command ~= 'SPEXPIRETIME' or args[2] == 'MEMBERS'))
    if command == 'SPEXPIRETIME' then args[2] = 'FIELDS' end
    local reply = call(as[command] or command, unpack(args))
    return command == 'TYPE' and reply.ok == 'hash' and {ok = 'set'} or reply
  end
end
local redis = {REDIS_VERSION_NUM = server.REDIS_VERSION_NUM, sha1hex = server.sha1hex}
for _, name in ipairs({'call', 'pcall', 'acl_check_cmd'}) do redis[name] = translated(server[name]) end
`;

function withExpiringMembers({ name, connection }: Server): Server {
  const translated = ([command = '', script = '', ...args]: Command): Command => [
    command,
    HASH_AS_SET + script,
    ...args.map((word) => (word === 'hash' ? 'set' : word)),
  ];
  const batchBytes: NodeConnection['batchBytes'] = (commands, timeoutMs) =>
    connection.batchBytes(
      commands.map((one) => (one[0] === 'EVAL' ? translated(one) : one)),
      timeoutMs,
    );
  return { name, connection: { batchBytes } as NodeConnection };
}

describe.each([
  ['fields of a hash', (server: Server) => server],
  ['members of a set (simulated)', withExpiringMembers],
])('%s', (_, wrap) => {
  function pair(): [Server, Server] {
    const [original, copy] = real.map(wrap);
    if (!original || !copy) throw new Error('two servers');
    return [original, copy];
  }

  test.each([
    ['the same', LATER, true],
    ['another', LATER + 1, false],
    ['no', undefined, false],
  ])('a restore and a restart judge a copy with %s expiry', async (_what, expires, isSame) => {
    const [original, copy] = pair();
    await send(original, 'HSET k a 1 b 1 c 1', `HPEXPIREAT k ${LATER} FIELDS 1 a`);
    await send(copy, 'HSET k c 1 b 1 a 1', ...(expires ? [`HPEXPIREAT k ${expires} FIELDS 1 a`] : []));
    expect(await compareValues(original, copy, 0, [KEY])).toEqual([isSame ? 'same' : 'different']);
    const [[a], [b]] = [await digestsOf(original, 0, [KEY]), await digestsOf(copy, 0, [KEY])];
    expect(a && b && isSameDigest(a, b)).toBe(isSame);
  });

  test.each(['HSET k b 1', 'PING'])(
    'a restore does not miss what has expired by the clock of the copy (%s)',
    async (line) => {
      const [original, copy] = pair();
      await send(original, 'HSET k a 1', `HPEXPIREAT k ${LATER} FIELDS 1 a`, line);
      await send(copy, line);
      const batchBytes: NodeConnection['batchBytes'] = (commands) =>
        copy.connection.batchBytes(
          commands.map((one) => (one[0] === 'TIME' ? ['EVAL_RO', `return {${LATER / 1000}, 0}`, '0'] : one)),
        );
      const ahead = { name: copy.name, connection: { batchBytes } as NodeConnection };
      expect(await compareValues(original, ahead, 0, [KEY])).toEqual(['same']);
      expect(await compareValues(original, copy, 0, [KEY])).not.toEqual(['same']);
    },
  );
});

test.each([
  ['ARMSET k 18446744073709551614 z 5 x', true],
  ['ARMSET k 5 x 18446744073709551614 other', false],
  ['ARMSET k 6 x 18446744073709551614 z', false],
])('a restore and a restart compare the elements of an array (%s)', async (line, isSame) => {
  const [original, copy] = real;
  if (!original || !copy) throw new Error('two servers');
  await send(original, 'ARMSET k 5 x 18446744073709551614 z');
  await send(copy, line);
  expect(await compareValues(original, copy, 0, [KEY])).toEqual([isSame ? 'same' : 'different']);
  const [[a], [b]] = [await digestsOf(original, 0, [KEY]), await digestsOf(copy, 0, [KEY])];
  expect(a && b && isSameDigest(a, b)).toBe(isSame);
});

test('reading a set counts no error, whether or not its members can expire', async () => {
  const [server] = real;
  if (!server) throw new Error('a server');
  await send(server, 'SADD k a b', 'CONFIG RESETSTAT');
  expect(await digestsOf(server, 0, [KEY])).toMatchObject([{ elementExpiries: '0' }]);
  expect((await infoOf(server, 'stats')).get('total_error_replies')).toBe('0');
});
