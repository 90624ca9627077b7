import type { MonitorFeedCommand } from '../../core/model/parse/monitor';
import { type ByteString, findCrossSlotKey, slotOfByteString } from '../../core/model/slots/key-names';
import { isScriptOrFunctionCall, sliceArgs } from '../../core/model/slots/key-positions';
import type { ClusterIncident } from './finding';

export type ClusterRuleViolation = Omit<ClusterIncident, 'sender'>;

/** EVAL and EVALSHA count as one: libraries switch between them. */
export const normalizeCommandName = (name: string): string =>
  isScriptOrFunctionCall(name) ? name.replace(/SHA|_RO/g, '') : name;

/**
 * Finds what a cluster would not do in the same way, as far as one command shows it.
 * @param allowsTaggedSortPatterns whether this server version accepts patterns of SORT that have the key's hash tag
 */
export function clusterViolationsOf(
  command: MonitorFeedCommand,
  keys: readonly ByteString[],
  allowsTaggedSortPatterns: boolean,
): ClusterRuleViolation[] {
  const specificViolation = commandSpecificViolation(command, allowsTaggedSortPatterns);
  const violations = specificViolation ? [specificViolation] : [];
  if (hasNoClusterFlag(command))
    violations.push({
      rule: 'no-cluster',
      command: normalizeCommandName(command.name),
      keys: isScriptOrFunctionCall(command.name) ? keys : ['LOAD'],
    });
  if (findCrossSlotKey(keys) !== undefined)
    violations.push({ rule: 'cross-slot', command: normalizeCommandName(command.name), keys });
  return violations;
}

/**
 * The commands for which a module waits for the other masters: those behind `cannotBlockCtx` in RediSearch, and behind
 * `IsMRCluster` in RedisTimeSeries (src/module.c of each).
 */
const ALL_SHARD_COMMANDS: ReadonlySet<string> = new Set(
  [
    'FT.SEARCH FT.AGGREGATE FT.HYBRID FT.PROFILE FT.INFO FT.SPELLCHECK FT.TAGVALS FT.MGET',
    'FT.CREATE FT.ALTER FT.DROP FT.DROPINDEX FT.DICTADD FT.DICTDEL FT.SYNUPDATE',
    'FT.ALIASADD FT.ALIASDEL FT.ALIASUPDATE',
    'TS.MGET TS.MRANGE TS.MREVRANGE TS.QUERYINDEX TS.QUERYLABELS',
  ].flatMap((names) => names.split(' ')),
);

/** Finds what a cluster refuses only in a transaction or script, because nothing may wait there. */
export function violationsInTransactionOrScript({ name, argAt }: MonitorFeedCommand): ClusterRuleViolation[] {
  const needsAllShards =
    ALL_SHARD_COMMANDS.has(name) || (name === 'FT.CURSOR' && argAt(1).toUpperCase() === 'READ');
  return needsAllShards ? [{ rule: 'all-shards', command: name, keys: [] }] : [];
}

const NO_CLUSTER_FLAG_PATTERN = /^#![^\n]* flags=(?:[\w-]+,)*no-cluster\b/;

/**
 * Whether the command sends a script or a function with the flag `no-cluster`. Later calls show only a digest or a
 * name.
 */
function hasNoClusterFlag({ name, argCount: length, argAt }: MonitorFeedCommand): boolean {
  if (name === 'EVAL' || name === 'EVAL_RO') return NO_CLUSTER_FLAG_PATTERN.test(argAt(1));
  if ((name !== 'SCRIPT' && name !== 'FUNCTION') || argAt(1).toUpperCase() !== 'LOAD') return false;
  const code = argAt(length - 1);
  return name === 'SCRIPT'
    ? NO_CLUSTER_FLAG_PATTERN.test(code)
    : /flags\s*=\s*\{[^{}]*['"]no-cluster['"]/.test(code);
}

function commandSpecificViolation(
  command: MonitorFeedCommand,
  allowsTaggedSortPatterns: boolean,
): ClusterRuleViolation | undefined {
  const { name } = command;
  const violationIfAny = (
    rule: ClusterRuleViolation['rule'],
    keys: readonly ByteString[],
  ): ClusterRuleViolation | undefined => (keys.length > 0 ? { rule, command: name, keys } : undefined);
  const isNonZeroDatabase = (database: ByteString): boolean => database !== '0';
  switch (name) {
    case 'SELECT':
      return violationIfAny('database', sliceArgs(command, 1).filter(isNonZeroDatabase));
    case 'SWAPDB':
      return violationIfAny('database', sliceArgs(command, 1));
    case 'MOVE':
      return violationIfAny('database', sliceArgs(command, 2));
    case 'COPY':
      return violationIfAny('database', optionValues(command, 3, 'DB').filter(isNonZeroDatabase));
    case 'KEYS':
      return violationIfAny('one-node', sliceArgs(command, 1));
    case 'SCAN':
      return violationIfAny('one-node', [optionValues(command, 2, 'MATCH').at(-1) ?? '*']);
    case 'DBSIZE':
    case 'RANDOMKEY':
    case 'FLUSHDB':
    case 'FLUSHALL':
      return { rule: 'one-node', command: name, keys: [] };
    case 'PUBSUB':
      return /^(?:channels|numsub|numpat|shardchannels)$/i.test(command.argAt(1))
        ? { rule: 'one-node', command: name, keys: sliceArgs(command, 2) }
        : undefined;
    case 'SUBSCRIBE':
    case 'PSUBSCRIBE':
      return violationIfAny(
        'notifications',
        sliceArgs(command, 1).filter((channel) => /^__(?:sub)?key(?:space|event|\*)/.test(channel)),
      );
    case 'SCRIPT':
    case 'FUNCTION':
      return /^(?:load|restore)$/i.test(command.argAt(1))
        ? { rule: 'loaded-code', command: name, keys: [command.argAt(1).toUpperCase()] }
        : undefined;
    case 'SORT':
    case 'SORT_RO': {
      const patterns = refusedSortPatterns(command, allowsTaggedSortPatterns);
      return patterns.length > 0
        ? violationIfAny('sort-pattern', [command.argAt(1), ...patterns])
        : undefined;
    }
    default:
      return undefined;
  }
}

const optionValues = (command: MonitorFeedCommand, from: number, option: string): ByteString[] =>
  sliceArgs(command, from).filter((_, i, args) => args[i - 1]?.toUpperCase() === option);

function refusedSortPatterns(command: MonitorFeedCommand, allowsTaggedSortPatterns: boolean): ByteString[] {
  // BY without a wildcard only turns sorting off.
  const patterns = [
    ...optionValues(command, 2, 'BY').filter((by) => by.includes('*')),
    ...optionValues(command, 2, 'GET'),
  ];
  const staysInSlot = (pattern: ByteString): boolean =>
    pattern === '#' ||
    (/^[^*?[\\{]*\{[^*?[\\}]+\}/.test(pattern) &&
      slotOfByteString(pattern) === slotOfByteString(command.argAt(1)));
  return patterns.filter((pattern) => !(allowsTaggedSortPatterns && staysInSlot(pattern)));
}
