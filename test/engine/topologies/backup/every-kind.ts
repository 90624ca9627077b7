import { keySlotOfBytes } from '../../../../src/core/model/slots/key-slot';
import { slotOwners } from '../../../../src/core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { observedRole } from '../../../../src/core/model/topology';
import { ServerError } from '../../../../src/core/redis/reply';
import type { Fixture } from '../../../fixtures/fixture';

type Command = readonly (string | Buffer)[];

export const mastersOf = (topology: TopologySnapshot): NodeSnapshot[] =>
  topology.nodes.filter((node) => observedRole(node) === 'master');

/** Sends each command to the master that owns its key. */
export async function send(
  fixture: Fixture,
  topology: TopologySnapshot,
  commands: readonly Command[],
): Promise<void> {
  const masters = mastersOf(topology);
  const { ownerIdBySlot: owner } = slotOwners(topology);
  for (const master of masters) {
    const mine = commands.filter(
      (command) => topology.shape !== 'cluster' || owner[keySlotOfBytes(keyOf(command))] === master.id,
    );
    const replies = await (await fixture.monitor.connectionTo(master.id)).runAllSettledAsBytes(mine, 20_000);
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
  }
}

/** The key is the second word, or the third if there is a subcommand. */
const keyOf = ([name, first = '', second = '']: Command) => Buffer.from(name === 'XGROUP' ? second : first);

/** Loads a library of functions on every master. */
export async function loadFunctions(fixture: Fixture, topology: TopologySnapshot): Promise<void> {
  const code = "#!lua name=lab\nredis.register_function('twice', function(k, a) return a[1] * 2 end)";
  for (const master of mastersOf(topology)) await fixture.run(master, 'FUNCTION', 'LOAD', 'REPLACE', code);
}

/** Keys of every type, in all sizes that servers encode differently. Some expire, one is not text, one is large. */
export function everyKind(count: number): Command[] {
  const inAnHour = String(Date.now() + 3_600_123);
  return [
    ...Array.from({ length: count }, (_, i) => ['SET', `plain:${i}`, `value ${i}`]),
    ['SET', Buffer.from([0, 255, 254, 13, 10, 123]), Buffer.from([1, 0, 200, 10])],
    ['SET', 'expires', 'in an hour', 'PXAT', inAnHour],
    ['SET', 'large', Buffer.alloc(12_000_000, 'abcdefgh')],
    ['RPUSH', 'list', ...Array.from({ length: 300 }, (_, i) => `item ${i}`)],
    ['SADD', 'numbers', '1', '2', '3'],
    ['SADD', 'set', ...Array.from({ length: 600 }, (_, i) => `member ${i}`)],
    ['ZADD', 'scores', '1.5', 'one', '-2', 'two', '3', 'three'],
    ['HSET', 'hash', 'field', 'value', 'other', '2'],
    ['XADD', 'stream', '1-1', 'a', 'b'],
    ['XADD', 'stream', '2-1', 'c', 'd'],
    ['XGROUP', 'CREATE', 'stream', 'readers', '1-1'],
    ['XCLAIM', 'stream', 'readers', 'me', '0', '1-1', 'FORCE', 'JUSTID'],
    ['PFADD', 'visitors', 'a', 'b', 'c'],
    ['GEOADD', 'places', '13.4', '52.5', 'Berlin'],
  ];
}

/** Everything that the masters hold: each key's content, byte for byte, and expiry time, and the functions. */
export async function contents(fixture: Fixture, topology: TopologySnapshot): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (const master of mastersOf(topology)) {
    const connection = await fixture.monitor.connectionTo(master.id);
    const [keys, functions] = await connection.runAllSettledAsBytes(
      [
        ['KEYS', '*'],
        ['FUNCTION', 'LIST', 'WITHCODE'],
      ],
      20_000,
    );
    found.set('functions', JSON.stringify(functions));
    const named = (keys as Buffer[]).filter((one) => !one.toString().startsWith('__'));
    const asked = named.flatMap((key): Command[] => [['PEXPIRETIME', key], read(key)]);
    const told = await connection.runAllSettledAsBytes(asked, 30_000);
    for (const [i, key] of named.entries()) {
      found.set(key.toString('latin1'), `${String(told[2 * i])} ${canonical(key, told[2 * i + 1])}`);
    }
  }
  return found;
}

/** Members of a large set have no order of their own: its dump follows the order of the server's hash table. */
const read = (key: Buffer): Command => (key.toString() === 'set' ? ['SMEMBERS', key] : ['DUMP', key]);

const canonical = (key: Buffer, value: unknown): string =>
  key.toString() === 'set' && Array.isArray(value)
    ? value.map(String).sort().join()
    : Buffer.isBuffer(value)
      ? value.toString('base64')
      : String(value);
