import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { formatCount } from '../../../core/model/format';
import { keySlotOfBytes } from '../../../core/model/slots/key-slot';
import { type Text, text } from '../../../core/model/text';
import {
  type ConnectedServer,
  replyField,
  replyItems,
  runInDatabase,
  runOnEachKey,
  scanKeys,
} from '../../nodes/keyspace';
import type { LoadedModule } from './modules';
import type { RestoreScope } from './restore-target';

const TIME_SERIES_MODULE = 'timeseries';
export const TIME_SERIES_TYPE = 'TSDB-TYPE';

/**
 * DUMP leaves out compaction rules unless the module is loaded with this option, misspelled as in its config.c. Unlike
 * TS.CREATERULE, it also carries over what a rule has aggregated for its current bucket.
 */
export const moduleArgsForDumpingRules = ({ name }: LoadedModule): string[] =>
  name === TIME_SERIES_MODULE ? ['DEUBG_FORCE_RULE_DUMP', 'enable'] : [];

/**
 * Whether a temporary server's DUMP includes rules. Old versions of the module lack that option, later ones may drop it,
 * and all ignore arguments that they do not know.
 */
async function dumpIncludesCompactionRules(server: ConnectedServer): Promise<boolean> {
  const source = randomUUID();
  const destination = randomUUID();
  const [, , withoutRule, , withRule] = await runInDatabase(server, 0, [
    ['TS.CREATE', source],
    ['TS.CREATE', destination],
    ['DUMP', source],
    ['TS.CREATERULE', source, destination, 'AGGREGATION', 'sum', '1000'],
    ['DUMP', source],
    ['DEL', source, destination],
  ]);
  return !isDeepStrictEqual(withoutRule, withRule);
}

/**
 * Deletes those compaction rules from the temporary servers that cannot be restored.
 * @returns that loss, if there is one
 */
export async function dropUnrestorableCompactionRules(
  { target, operation }: RestoreScope,
  sources: readonly ConnectedServer[],
  modules: readonly LoadedModule[],
): Promise<Text[]> {
  const [first] = sources;
  if (!first || !modules.some(({ name }) => name === TIME_SERIES_MODULE)) return [];
  const canCopyRules = await dumpIncludesCompactionRules(first);
  if (canCopyRules && target.topology.shape !== 'cluster') return [];
  let count = 0;
  let example = '';
  for (const server of sources) {
    for await (const { db, source, destination } of scanCompactionRules(server, operation.signal)) {
      if (canCopyRules && keySlotOfBytes(source) === keySlotOfBytes(destination)) continue;
      await runInDatabase(server, db, [['TS.DELETERULE', source, destination]]);
      count++;
      example = `${source} → ${destination}`;
    }
  }
  if (count === 0) return [];
  const why = canCopyRules
    ? text('a cluster needs a rule’s source and destination keys in the same slot')
    : text('this version of the module cannot copy them');
  return [
    text(
      'Time-series rules such as {0} cannot be restored ({1} in all): {2}.',
      example,
      formatCount(count),
      why,
    ),
  ];
}

/** The compaction rules of all series on a server. @throws Failure, Cancelled */
async function* scanCompactionRules(
  server: ConnectedServer,
  signal: AbortSignal,
): AsyncGenerator<{ db: number; source: Buffer; destination: Buffer }> {
  for await (const { db, keys } of scanKeys(server, signal, ['TYPE', TIME_SERIES_TYPE])) {
    const infos = await runOnEachKey(server, db, 'TS.INFO', keys);
    for (const [i, source] of keys.entries())
      for (const [destination] of replyItems(replyField(infos[i], 'rules')).map(replyItems))
        if (Buffer.isBuffer(destination)) yield { db, source, destination };
  }
}

const COMPARED_INFO_FIELDS = ['totalSamples', 'retentionTime', 'labels', 'sourceKey', 'rules'];
const SAMPLES_PER_PAGE = 5000;

/** Compares a series on two servers, with its rules and samples. */
export async function isSameTimeSeries(
  servers: readonly [ConnectedServer, ConnectedServer],
  db: number,
  key: Buffer,
): Promise<boolean> {
  for (let start = 0; ;) {
    const [first, second] = await Promise.all(
      servers.map(async (server) => {
        const [info, samples] = await runInDatabase(server, db, [
          ['TS.INFO', key],
          ['TS.RANGE', key, String(start), '+', 'COUNT', String(SAMPLES_PER_PAGE)],
        ]);
        return {
          info: COMPARED_INFO_FIELDS.map((name) => replyField(info, name)),
          samples: replyItems(samples),
        };
      }),
    );
    if (!isDeepStrictEqual(first, second)) return false;
    const [lastTimestamp] = replyItems(first?.samples[SAMPLES_PER_PAGE - 1]);
    if (lastTimestamp === undefined) return true;
    start = Number(lastTimestamp) + 1;
  }
}
