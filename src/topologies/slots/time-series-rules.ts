import { Failure } from '../../core/model/failure';
import { keySlotOfBytes } from '../../core/model/slots/key-slot';
import { type Text, text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { loadedModules } from '../backup/restore/modules';
import { SERIES_TYPE } from '../backup/restore/time-series';
import { fieldOf, listOf, runIn, type Server, scanKeys, tryIn } from '../compare-data/keyspace';
import { type CountedMove, keysIn } from './count-keys';
import { printableKey } from './migrate-keys';
import { type MigrationNode, type MigrationNodes, serverOf } from './migration-node';

const AT_ONCE = 1000;

/** The replies of TS.INFO for a key that has another type, or is gone since it was listed. */
const NO_SERIES = /WRONGTYPE|key does not exist|^ASK /;

const hasModule = async (server: Server): Promise<boolean> =>
  (await loadedModules(server)).some(({ name }) => name === 'timeseries');

/**
 * The loss if these slots move. Both MIGRATE and an atomic migration send what DUMP returns, which leaves out compaction
 * rules. Creating them again would not bring back what they have aggregated for their current buckets.
 * @throws Failure, Cancelled, and connection errors
 */
export async function lostCompactionRules(
  nodes: MigrationNodes,
  moves: readonly CountedMove[],
  signal: AbortSignal,
): Promise<Text[]> {
  for (const id of new Set(moves.map(({ from }) => from))) {
    const own = moves.filter(({ from }) => from === id);
    const server = serverOf(nodes.of(id));
    if (keysIn(own) === 0 || !(await hasModule(server))) continue;
    const moving = new Set(own.flatMap(({ slots }) => slots.map(({ slot }) => slot)));
    try {
      for await (const { db, keys } of scanKeys(server, signal, ['TYPE', SERIES_TYPE])) {
        const leaving = keys.filter((key) => moving.has(keySlotOfBytes(key)));
        const lost = await lostAmong(server, db, leaving);
        if (lost.length > 0) return lost;
      }
    } finally {
      await server.connection.run(['SELECT', '0']);
    }
  }
  return [];
}

/** The same for one slot that a node imports, without a scan of all its keys. */
export async function lostRulesOfSlot(node: MigrationNode, slot: number): Promise<Text[]> {
  const server = serverOf(node);
  if (!(await hasModule(server))) return [];
  const [count] = await runIn(server, 0, [['CLUSTER', 'COUNTKEYSINSLOT', String(slot)]]);
  const [keys] = await runIn(server, 0, [['CLUSTER', 'GETKEYSINSLOT', String(slot), String(count)]]);
  return lostAmong(server, 0, listOf(keys).filter(Buffer.isBuffer));
}

async function lostAmong(server: Server, db: number, keys: readonly Buffer[]): Promise<Text[]> {
  for (let start = 0; start < keys.length; start += AT_ONCE) {
    const some = keys.slice(start, start + AT_ONCE);
    const replies = await tryIn(
      server,
      db,
      some.flatMap((key) => [['ASKING'], ['TS.INFO', key]]),
    );
    for (const [i, key] of some.entries()) {
      const info = replies[2 * i + 1];
      if (info instanceof ServerError) {
        if (NO_SERIES.test(info.message)) continue;
        throw new Failure(text('{0} rejected {1}', server.name, 'TS.INFO'), { why: info.message });
      }
      if (listOf(fieldOf(info, 'rules')).length > 0)
        return [
          text(
            'Time series such as {0} lose their compaction rules when they move to another master.',
            printableKey(key),
          ),
        ];
    }
  }
  return [];
}

export const AVOID_RULE_LOSS: Text = text(
  'Leave these slots where they are, or create the rules again afterwards (TS.CREATERULE).',
);
