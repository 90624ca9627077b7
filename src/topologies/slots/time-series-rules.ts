import { Failure } from '../../core/model/failure';
import { keySlotOfBytes } from '../../core/model/slots/key-slot';
import { type Text, text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { readLoadedModules } from '../backup/restore/modules';
import { TIME_SERIES_TYPE } from '../backup/restore/time-series';
import {
  type ConnectedServer,
  replyField,
  replyItems,
  runInDatabase,
  scanKeys,
  tryInDatabase,
} from '../nodes/keyspace';
import { type SlotMoveWithKeyCounts, totalKeysOf } from './count-keys';
import { formatKeyForMessage } from './migrate-keys';
import { type MigrationNode, type MigrationNodePool, toConnectedServer } from './migration-node';

const KEYS_PER_BATCH = 1000;

/** The replies of TS.INFO for a key that has another type, or is gone since it was listed. */
const NO_SERIES_PATTERN = /WRONGTYPE|key does not exist|^ASK /;

const hasTimeSeriesModule = async (server: ConnectedServer): Promise<boolean> =>
  (await readLoadedModules(server)).some(({ name }) => name === 'timeseries');

/**
 * The loss if these slots move. Both MIGRATE and an atomic migration send what DUMP returns, which leaves out compaction
 * rules. Creating them again would not bring back what they have aggregated for their current buckets.
 * @throws Failure, Cancelled, and connection errors
 */
export async function describeCompactionRuleLoss(
  nodes: MigrationNodePool,
  moves: readonly SlotMoveWithKeyCounts[],
  signal: AbortSignal,
): Promise<Text[]> {
  for (const id of new Set(moves.map(({ from }) => from))) {
    const sourceMoves = moves.filter(({ from }) => from === id);
    const server = toConnectedServer(nodes.nodeById(id));
    if (totalKeysOf(sourceMoves) === 0 || !(await hasTimeSeriesModule(server))) continue;
    const movingSlots = new Set(sourceMoves.flatMap(({ slots }) => slots.map(({ slot }) => slot)));
    try {
      for await (const { db, keys } of scanKeys(server, signal, ['TYPE', TIME_SERIES_TYPE])) {
        const movingKeys = keys.filter((key) => movingSlots.has(keySlotOfBytes(key)));
        const losses = await describeRuleLossOfKeys(server, db, movingKeys);
        if (losses.length > 0) return losses;
      }
    } finally {
      await server.connection.run(['SELECT', '0']);
    }
  }
  return [];
}

/** Like {@link describeCompactionRuleLoss}, for one slot that a node imports, without a scan of all its keys. */
export async function describeCompactionRuleLossOfSlot(node: MigrationNode, slot: number): Promise<Text[]> {
  const server = toConnectedServer(node);
  if (!(await hasTimeSeriesModule(server))) return [];
  const [count] = await runInDatabase(server, 0, [['CLUSTER', 'COUNTKEYSINSLOT', String(slot)]]);
  const [keys] = await runInDatabase(server, 0, [['CLUSTER', 'GETKEYSINSLOT', String(slot), String(count)]]);
  return describeRuleLossOfKeys(server, 0, replyItems(keys).filter(Buffer.isBuffer));
}

async function describeRuleLossOfKeys(
  server: ConnectedServer,
  db: number,
  keys: readonly Buffer[],
): Promise<Text[]> {
  for (let start = 0; start < keys.length; start += KEYS_PER_BATCH) {
    const batch = keys.slice(start, start + KEYS_PER_BATCH);
    const replies = await tryInDatabase(
      server,
      db,
      batch.flatMap((key) => [['ASKING'], ['TS.INFO', key]]),
    );
    for (const [i, key] of batch.entries()) {
      const info = replies[2 * i + 1];
      if (info instanceof ServerError) {
        if (NO_SERIES_PATTERN.test(info.message)) continue;
        throw new Failure(text('{0} rejected {1}', server.name, 'TS.INFO'), { why: info.message });
      }
      if (replyItems(replyField(info, 'rules')).length > 0)
        return [
          text(
            'Time series such as {0} lose their compaction rules when they move to another master.',
            formatKeyForMessage(key),
          ),
        ];
    }
  }
  return [];
}

export const COMPACTION_RULE_LOSS_ADVICE: Text = text(
  'Leave these slots where they are, or create the rules again afterwards (TS.CREATERULE).',
);
