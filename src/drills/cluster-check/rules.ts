import type { SentCommand } from '../../core/model/parse/monitor';
import { type Bytes, slotOf, strayKey } from '../../core/model/slots/key-names';
import { callsScript, wordsOf } from '../../core/model/slots/key-positions';
import type { Incident } from './finding';

export type Breach = Omit<Incident, 'sender'>;

/** EVAL and EVALSHA count as one: libraries switch between them. */
export const shownCommand = (name: string): string =>
  callsScript(name) ? name.replace(/SHA|_RO/g, '') : name;

/**
 * What a cluster would not do in the same way, as far as one command shows it.
 * @param sortsByTag whether this server version accepts patterns of SORT that have the key's hash tag
 */
export function breachesOf(command: SentCommand, keys: readonly Bytes[], sortsByTag: boolean): Breach[] {
  const own = ownBreach(command, sortsByTag);
  const breaches = own ? [own] : [];
  if (forbidsCluster(command))
    breaches.push({
      rule: 'no-cluster',
      command: shownCommand(command.name),
      keys: callsScript(command.name) ? keys : ['LOAD'],
    });
  if (strayKey(keys) !== undefined)
    breaches.push({ rule: 'cross-slot', command: shownCommand(command.name), keys });
  return breaches;
}

/**
 * The commands for which a module waits for the other masters: those behind `cannotBlockCtx` in RediSearch, and behind
 * `IsMRCluster` in RedisTimeSeries (src/module.c of each).
 */
const ASKS_ALL_SHARDS: ReadonlySet<string> = new Set(
  [
    'FT.SEARCH FT.AGGREGATE FT.HYBRID FT.PROFILE FT.INFO FT.SPELLCHECK FT.TAGVALS FT.MGET',
    'FT.CREATE FT.ALTER FT.DROP FT.DROPINDEX FT.DICTADD FT.DICTDEL FT.SYNUPDATE',
    'FT.ALIASADD FT.ALIASDEL FT.ALIASUPDATE',
    'TS.MGET TS.MRANGE TS.MREVRANGE TS.QUERYINDEX TS.QUERYLABELS',
  ].flatMap((names) => names.split(' ')),
);

/** What a cluster refuses only in a transaction or script, because nothing may wait there. */
export function atomicBreachesOf({ name, word }: SentCommand): Breach[] {
  const asksAll = ASKS_ALL_SHARDS.has(name) || (name === 'FT.CURSOR' && word(1).toUpperCase() === 'READ');
  return asksAll ? [{ rule: 'all-shards', command: name, keys: [] }] : [];
}

const SCRIPT_FLAG = /^#![^\n]* flags=(?:[\w-]+,)*no-cluster\b/;

/** Whether it sends a script or a function with the flag `no-cluster`. Later calls show only a digest or a name. */
function forbidsCluster({ name, length, word }: SentCommand): boolean {
  if (name === 'EVAL' || name === 'EVAL_RO') return SCRIPT_FLAG.test(word(1));
  if ((name !== 'SCRIPT' && name !== 'FUNCTION') || word(1).toUpperCase() !== 'LOAD') return false;
  const code = word(length - 1);
  return name === 'SCRIPT' ? SCRIPT_FLAG.test(code) : /flags\s*=\s*\{[^{}]*['"]no-cluster['"]/.test(code);
}

function ownBreach(command: SentCommand, sortsByTag: boolean): Breach | undefined {
  const { name } = command;
  const ifAny = (rule: Breach['rule'], keys: readonly Bytes[]): Breach | undefined =>
    keys.length > 0 ? { rule, command: name, keys } : undefined;
  const isOther = (database: Bytes): boolean => database !== '0';
  switch (name) {
    case 'SELECT':
      return ifAny('database', wordsOf(command, 1).filter(isOther));
    case 'SWAPDB':
      return ifAny('database', wordsOf(command, 1));
    case 'MOVE':
      return ifAny('database', wordsOf(command, 2));
    case 'COPY':
      return ifAny('database', optionValues(command, 3, 'DB').filter(isOther));
    case 'KEYS':
      return ifAny('one-node', wordsOf(command, 1));
    case 'SCAN':
      return ifAny('one-node', [optionValues(command, 2, 'MATCH').at(-1) ?? '*']);
    case 'DBSIZE':
    case 'RANDOMKEY':
    case 'FLUSHDB':
    case 'FLUSHALL':
      return { rule: 'one-node', command: name, keys: [] };
    case 'PUBSUB':
      return /^(?:channels|numsub|numpat|shardchannels)$/i.test(command.word(1))
        ? { rule: 'one-node', command: name, keys: wordsOf(command, 2) }
        : undefined;
    case 'SUBSCRIBE':
    case 'PSUBSCRIBE':
      return ifAny(
        'notifications',
        wordsOf(command, 1).filter((channel) => /^__(?:sub)?key(?:space|event|\*)/.test(channel)),
      );
    case 'SCRIPT':
    case 'FUNCTION':
      return /^(?:load|restore)$/i.test(command.word(1))
        ? { rule: 'loaded-code', command: name, keys: [command.word(1).toUpperCase()] }
        : undefined;
    case 'SORT':
    case 'SORT_RO': {
      const refused = refusedPatterns(command, sortsByTag);
      return refused.length > 0 ? ifAny('sort-pattern', [command.word(1), ...refused]) : undefined;
    }
    default:
      return undefined;
  }
}

const optionValues = (command: SentCommand, from: number, option: string): Bytes[] =>
  wordsOf(command, from).filter((_, i, words) => words[i - 1]?.toUpperCase() === option);

function refusedPatterns(command: SentCommand, sortsByTag: boolean): Bytes[] {
  // BY without a wildcard only turns sorting off.
  const patterns = [
    ...optionValues(command, 2, 'BY').filter((by) => by.includes('*')),
    ...optionValues(command, 2, 'GET'),
  ];
  const staysInSlot = (pattern: Bytes): boolean =>
    pattern === '#' ||
    (/^[^*?[\\{]*\{[^*?[\\}]+\}/.test(pattern) && slotOf(pattern) === slotOf(command.word(1)));
  return patterns.filter((pattern) => !(sortsByTag && staysInSlot(pattern)));
}
