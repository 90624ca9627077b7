import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { NodeConnection } from '../../../../src/core/redis/connection';
import type { RedisCommand } from '../../../../src/core/redis/reply';
import { createKeyComparer } from '../../../../src/topologies/compare-data/compare-keys';
import { type ConnectedServer, queryInfo, runInDatabase } from '../../../../src/topologies/nodes/keyspace';
import { openDedicatedConnection } from '../../../../src/topologies/nodes/node-handle';
import { Fixture, node } from '../../../fixtures/fixture';

const fixture = new Fixture();
const KEY = Buffer.from('k');
const LATER = 4_000_000_000_000;
let original: ConnectedServer;
let copy: ConnectedServer;
let oldCopy: ConnectedServer;

beforeAll(async () => {
  const start = async (image: string): Promise<ConnectedServer> => {
    const t = await fixture.create(await fixture.spec('replication', image, { replicas: 0 }));
    const master = node(t, ({ index }) => index === 0);
    return { name: master.name, connection: openDedicatedConnection(fixture.monitor, master) };
  };
  original = await start('redis:8.8');
  copy = await start('redis:8.8');
  oldCopy = await start('redis:7.0');
});
beforeEach(async () => {
  for (const server of [original, copy, oldCopy]) await send(server, 'FLUSHALL', 'ACL SETUSER default +@all');
});
afterAll(async () => {
  for (const { connection } of [original, copy, oldCopy]) connection.close();
  await fixture.dispose();
}, 60_000);

const send = (server: ConnectedServer, ...lines: string[]) =>
  runInDatabase(
    server,
    0,
    lines.map((line) => line.split(' ')),
  );
const lua = (server: ConnectedServer, script: string) =>
  runInDatabase(server, 0, [['EVAL', `local call = redis.call ${script}`, '0']]);
const verdictOn = async (a: ConnectedServer, b: ConnectedServer) =>
  (await (await createKeyComparer(a, b, { signal: NEVER_ABORTED }))(0, [KEY]))[0];

/** @param onReply sees the replies to each batch */
const intercepted = (
  { name, connection }: ConnectedServer,
  change: (command: RedisCommand) => RedisCommand,
  onReply = (_: unknown) => {},
): ConnectedServer => ({
  name,
  connection: {
    run: connection.run.bind(connection),
    runAllSettledAsBytes: async (commands, timeoutMs) => {
      const replies = await connection.runAllSettledAsBytes(commands.map(change), timeoutMs);
      onReply(replies);
      return replies;
    },
  } as NodeConnection,
});

/** Lua that adds the element `i`, and a command that damages one element far from the start, but not the size. */
const LARGE = [
  ['string', "call('SETRANGE', 'k', i * 100, i)", 'SETRANGE k 1700001 x'],
  ['list', "call('RPUSH', 'k', i)", 'LSET k 17000 x'],
  ['set', "call('SADD', 'k', 'm' .. i)", 'SREM k m17000|SADD k x'],
  ['hash', "call('HSET', 'k', i, i)", 'HSET k 17000 x'],
  ['sorted set', "call('ZADD', 'k', i / 10, i)", 'ZINCRBY k 0.0001 17000'],
  ['stream', "call('XADD', 'k', i .. '-1', 'f', i)", 'XDEL k 17000-1'],
] as const;

describe.each([
  ['in scripts', 'ACL SETUSER default +@all'],
  ['without scripts', 'ACL SETUSER default -eval -eval_ro'],
])('%s', (_, rights) => {
  test.each(LARGE)(
    'one damaged element of a large %s is found, also by another version',
    async (_type, add, damage) => {
      for (const server of [original, oldCopy]) await lua(server, `for i = 1, 20000 do ${add} end`);
      await send(oldCopy, rights);
      expect(await verdictOn(original, oldCopy)).toBe('same');
      await send(oldCopy, ...damage.split('|'));
      expect(await verdictOn(original, oldCopy)).toBe('different');
    },
  );

  test.each([
    'XACK k readers 4700-1',
    'XGROUP SETID k readers 1',
    'XGROUP CREATE k others 0',
    'XSETID k 9000-1',
  ])('a stream differs after %s', async (line) => {
    for (const server of [original, oldCopy]) {
      await lua(server, "for i = 1, 5000 do call('XADD', 'k', i .. '-1', 'f', i) end");
      await send(server, 'XGROUP CREATE k readers 0', 'XREADGROUP GROUP readers one STREAMS k >');
    }
    await send(oldCopy, rights);
    expect(await verdictOn(original, oldCopy)).toBe('same');
    await send(oldCopy, line);
    expect(await verdictOn(original, oldCopy)).toBe('different');
  });

  test.each([
    ['ARMSET k 17000 17000 18446744073709551614 z', 'same'],
    ['ARMSET k 17000 x 18446744073709551614 z', 'different'],
    ['ARMSET k 17000 17000 18446744073709551614 other', 'different'],
  ])('a large array is compared by its elements (%s)', async (line, verdict) => {
    for (const server of [original, copy])
      await lua(server, "for i = 1, 20000 do call('ARSET', 'k', i, i) end");
    await send(original, 'ARMSET k 17000 17000 18446744073709551614 z');
    await send(copy, line, rights);
    expect(await verdictOn(original, copy)).toBe(verdict);
  });

  test.each([
    [`HPEXPIREAT k ${LATER} FIELDS 1 a`, 'same'],
    [`HPEXPIREAT k ${LATER + 1} FIELDS 1 a`, 'different'],
    ['PING', 'different'],
  ])('the expiry of a field counts (%s)', async (line, verdict) => {
    await send(original, 'HSET k a 1 b 1 c 1', `HPEXPIREAT k ${LATER} FIELDS 1 a`);
    await send(copy, 'HSET k c 1 b 1 a 1', line, rights);
    expect(await verdictOn(original, copy)).toBe(verdict);
  });

  test.each([
    ['SET k a', 'PING', 'missing'],
    ['PING', 'SET k a', 'extra'],
    ['SET k a', 'RPUSH k a', 'different'],
    ['SET k a', 'SET k a EX 9000', 'different'],
    [`SET k a PXAT ${LATER}`, `SET k a PXAT ${LATER + 1}`, 'different'],
    ['HSET k a 1 b 2', 'HSET k a 2 b 1', 'different'],
    ['ZADD k -0 a inf b 0.1 c', 'ZADD k 0 a inf b 0.1 c', 'same'],
    ['PFADD k a', 'PFADD k a|PFCOUNT k', 'same'],
    ['PFADD k a', 'PFADD k b', 'unchecked'],
  ])('after %s, a copy with %s is %s', async (own, its, verdict) => {
    await send(original, own);
    await send(oldCopy, ...its.split('|'), rights);
    expect(await verdictOn(original, oldCopy)).toBe(verdict);
  });
});

test('only digests leave the server, and no call reads a large collection whole', async () => {
  for (const server of [original, copy])
    await lua(server, "for i = 1, 100000 do call('HSET', 'k', i, i) end");
  const sizes: number[] = [];
  const watched = intercepted(
    original,
    (command) => command,
    (replies) => sizes.push(JSON.stringify(replies).length),
  );
  expect(await verdictOn(watched, copy)).toBe('same');
  expect(sizes.length).toBeGreaterThan(10);
  expect(Math.max(...sizes)).toBeLessThan(500);
});

test.each(['HSET k b 1', 'PING'])(
  'what has expired by the clock of the copy is not missed (%s)',
  async (line) => {
    await send(original, 'HSET k a 1', `HPEXPIREAT k ${LATER} FIELDS 1 a`, line);
    await send(copy, line);
    const ahead = intercepted(copy, (one) =>
      one[0] === 'TIME' ? ['EVAL_RO', `return {${LATER / 1000}, 0}`, '0'] : one,
    );
    expect(await verdictOn(original, ahead)).toBe('same');
    expect(await verdictOn(original, copy)).not.toBe('same');
  },
);

/** No server here has members that expire, so this makes a hash look like such a set to a script. */
const HASH_AS_SET = `local server, as = redis, {SSCAN = 'HSCAN', SPEXPIRETIME = 'HPEXPIRETIME'}
local function translated(call)
  return function(command, ...)
    local args = {...}
    assert(command:sub(1, 1) ~= 'H' and (command ~= 'SPEXPIRETIME' or args[2] == 'MEMBERS'))
    if command == 'SPEXPIRETIME' then args[2] = 'FIELDS' end
    if command == 'SSCAN' then args[#args + 1] = 'NOVALUES' end
    local reply = call(as[command] or command, unpack(args))
    return command == 'TYPE' and reply.ok == 'hash' and {ok = 'set'} or reply
  end
end
local redis = {REDIS_VERSION_NUM = server.REDIS_VERSION_NUM, sha1hex = server.sha1hex}
for _, name in ipairs({'call', 'pcall', 'acl_check_cmd'}) do redis[name] = translated(server[name]) end
`;

test.each([
  [LATER, 'same'],
  [LATER + 1, 'different'],
])('the expiry of a member of a set counts (simulated, %i)', async (expires, verdict) => {
  const asSet = (server: ConnectedServer) =>
    intercepted(server, (one) => (one[0] === 'EVAL_RO' ? one.with(1, HASH_AS_SET + one[1]) : one));
  await send(original, 'HSET k a 1 b 1', `HPEXPIREAT k ${LATER} FIELDS 1 a`);
  await send(copy, 'HSET k b 1 a 1', `HPEXPIREAT k ${expires} FIELDS 1 a`);
  expect(await verdictOn(asSet(original), asSet(copy))).toBe(verdict);
});

test('reading a set counts no error, and goes on while writes are paused', async () => {
  for (const server of [original, copy]) await send(server, 'SADD k a b', 'CONFIG RESETSTAT');
  await send(original, 'CLIENT PAUSE 60000 WRITE');
  try {
    expect(await verdictOn(original, copy)).toBe('same');
  } finally {
    await send(original, 'CLIENT UNPAUSE');
  }
  expect((await queryInfo(original, 'stats')).get('total_error_replies')).toBe('0');
});
