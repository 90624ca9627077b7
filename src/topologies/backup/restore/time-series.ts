import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { formatCount } from '../../../core/model/format';
import { keySlotOfBytes } from '../../../core/model/slots/key-slot';
import { type Text, text } from '../../../core/model/text';
import { fieldOf, listOf, runIn, runOnEach, type Server, scanKeys } from '../../compare-data/keyspace';
import type { Module } from './modules';
import type { Restore } from './restore-target';

const MODULE = 'timeseries';
export const SERIES_TYPE = 'TSDB-TYPE';

/**
 * DUMP leaves out compaction rules unless the module is loaded with this option, misspelled as in its config.c. Unlike
 * TS.CREATERULE, it also carries over what a rule has aggregated for its current bucket.
 */
export const argumentsForDump = ({ name }: Module): string[] =>
  name === MODULE ? ['DEUBG_FORCE_RULE_DUMP', 'enable'] : [];

/**
 * Whether a temporary server's DUMP includes rules. Old versions of the module lack that option, later ones may drop it,
 * and all ignore arguments that they do not know.
 */
async function dumpsRules(server: Server): Promise<boolean> {
  const source = randomUUID();
  const destination = randomUUID();
  const [, , without, , withRule] = await runIn(server, 0, [
    ['TS.CREATE', source],
    ['TS.CREATE', destination],
    ['DUMP', source],
    ['TS.CREATERULE', source, destination, 'AGGREGATION', 'sum', '1000'],
    ['DUMP', source],
    ['DEL', source, destination],
  ]);
  return !isDeepStrictEqual(without, withRule);
}

/**
 * Deletes those compaction rules from the temporary servers that cannot be restored.
 * @returns that loss, if there is one
 */
export async function dropUnrestorableRules(
  { to, operation }: Restore,
  from: readonly Server[],
  modules: readonly Module[],
): Promise<Text[]> {
  const [first] = from;
  if (!first || !modules.some(({ name }) => name === MODULE)) return [];
  const canCopy = await dumpsRules(first);
  if (canCopy && to.topology.shape !== 'cluster') return [];
  let count = 0;
  let example = '';
  for (const server of from) {
    for await (const { db, source, destination } of rulesOf(server, operation.signal)) {
      if (canCopy && keySlotOfBytes(source) === keySlotOfBytes(destination)) continue;
      await runIn(server, db, [['TS.DELETERULE', source, destination]]);
      count++;
      example = `${source} → ${destination}`;
    }
  }
  if (count === 0) return [];
  const why = canCopy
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
async function* rulesOf(
  server: Server,
  signal: AbortSignal,
): AsyncGenerator<{ db: number; source: Buffer; destination: Buffer }> {
  for await (const { db, keys } of scanKeys(server, signal, ['TYPE', SERIES_TYPE])) {
    const infos = await runOnEach(server, db, 'TS.INFO', keys);
    for (const [i, source] of keys.entries())
      for (const [destination] of listOf(fieldOf(infos[i], 'rules')).map(listOf))
        if (Buffer.isBuffer(destination)) yield { db, source, destination };
  }
}

const COMPARED = ['totalSamples', 'retentionTime', 'labels', 'sourceKey', 'rules'];
const SAMPLES_AT_ONCE = 5000;

/** Compares a series on two servers, with its rules and samples. */
export async function isSameSeries(
  servers: readonly [Server, Server],
  db: number,
  key: Buffer,
): Promise<boolean> {
  for (let start = 0; ;) {
    const [one, other] = await Promise.all(
      servers.map(async (server) => {
        const [info, samples] = await runIn(server, db, [
          ['TS.INFO', key],
          ['TS.RANGE', key, String(start), '+', 'COUNT', String(SAMPLES_AT_ONCE)],
        ]);
        return { info: COMPARED.map((name) => fieldOf(info, name)), samples: listOf(samples) };
      }),
    );
    if (!isDeepStrictEqual(one, other)) return false;
    const [last] = listOf(one?.samples[SAMPLES_AT_ONCE - 1]);
    if (last === undefined) return true;
    start = Number(last) + 1;
  }
}
