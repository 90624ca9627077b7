import { keyPatternOf, keyPrefixPatternOf, printableKey } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand, ForwardedReply } from '../../forwarder/exchange';
import { ArrivalTimes, MIN_REGULAR_BURSTS, needsLongerBaseline } from './arrival-times';
import { CommandTracker, type RecoveryTimes } from './command-tracker';
import type { Workload } from './workload';

/** Groups of keys that are told apart. Further keys are counted together, as `*`. */
const MAX_TRACKER_GROUPS = 200;
/** Key patterns that are told apart in one group. */
const MAX_PATTERNS_PER_GROUP = 30;
/** Keys in each cache, which is emptied when it is full. */
const MAX_CACHED_KEYS = 5000;

/** A rare pattern that has not come for this long makes room for others. */
const MAX_RARE_PATTERN_AGE_MS = 2000;

/** The bursts that a catch-all needs to count as regular. A few different commands in a row are only a program's start. */
const MIN_CATCH_ALL_BURSTS = 10;

/** A random token that happens to have no digit changes its case more often than a name does. It may be a secret. */
export const RANDOM_TOKEN_PATTERN = /[a-z].*[A-Z]{2}.*[a-z][^a-z]*[A-Z]|[A-Z]{2}.*[a-z][A-Z].*[a-z][A-Z]/;

/** An empty queue, or a transaction that lost a race, is no sign of trouble. */
const OFTEN_NULL_REPLY_COMMAND_PATTERN = /pop|move|xread|exec|eval|fcall/;

/** Such as `RPUSH jobs:*`. The prefix of keyspace notifications is no id, although it has a number. */
export const formatCommandPattern = ({ name, key }: Pick<ForwardedCommand, 'name' | 'key'>): string =>
  [
    printableKey(name).toUpperCase(),
    ...(key === undefined
      ? []
      : [
          printableKey(key).replace(
            /^(__key\w+@.+?__:)?(.*)/,
            (_, events = '', rest) => events + keyPatternOf(rest),
          ),
        ]),
  ].join(' ');

/** Tracks one command with one key pattern, such as `GET user:*`. */
export class KeyPatternTracker extends CommandTracker {
  /** The trackers of all commands on the connection that last sent this one. */
  trackersOnSameConnection: ReadonlyMap<KeyPatternTracker, number> = new Map();
  /** How many connections carried the command when the fault began. */
  connectionsBeforeFault = 0;
  /** Whether the command has only ever written what a read had missed, and so ends when its cache is warm. */
  onlyFillsCache = true;

  constructor(
    label: string,
    readonly workload: Workload,
    /** Equal for the trackers with this command, database and key prefix, on all shards. */
    readonly commandPrefixKey: string,
    readonly pattern: string,
  ) {
    super(label, workload.blocksOrSubscribes ? 'blocking' : 'command', workload.shard);
  }
}

/** The trackers with one command, database and key prefix, on one shard. */
interface TrackerGroup {
  readonly patterns: Map<string, KeyPatternTracker>;
  /** Tracks together all patterns of the group that are too rare by themselves, such as those of random session keys. */
  readonly catchAll: KeyPatternTracker;
  prunedAt: number;
}

/** The pattern and prefix that are shared by keys that differ only in a number, such as `user:17` and `user:42`. */
interface KeyPatternInfo {
  readonly pattern: string;
  readonly prefixPattern: string;
  /** Where each command with such a key was last counted. Most are counted there again. */
  lastGroupByCommand?: Map<string, { readonly group: TrackerGroup; readonly database: number }>;
}

/** Sorts the commands of one program by name and key pattern. Times are in ms since 1970. */
export class PatternTrackerSet {
  /** When the program's first command was answered. */
  firstServedAt = Number.POSITIVE_INFINITY;
  readonly #groups = new Map<string, TrackerGroup>();
  readonly #patternInfoByMaskedKey = new Map<string, KeyPatternInfo>();
  #lastPatternInfo: { readonly maskedKey: string; readonly shape: KeyPatternInfo } | undefined;
  /** By key pattern: how many reads found nothing, and were not followed by a write. */
  readonly #unfilledMissesByPattern = new Map<string, number>();
  readonly #recoveryByShard = new Map<number | undefined, RecoveryTimes>();
  #faultAt: number | undefined;

  /**
   * The trackers that are judged. If a group has many rare patterns, its catch-all stands for them, so that no single
   * key is named.
   */
  get all(): KeyPatternTracker[] {
    return [...this.#groups.values()].flatMap(({ patterns, catchAll }) => {
      const regular = [...patterns.values()].filter(({ baseline }) => baseline);
      const hasFewRare = patterns.size - regular.length <= MIN_REGULAR_BURSTS && !catchAll.baseline;
      return hasFewRare ? [...patterns.values()] : [...regular, catchAll];
    });
  }

  /** The labels of the commands that were rare or unknown before the fault, and go on now. */
  newCommandPatterns(now: number, recoveredAt: number): string[] {
    return [...this.#groups.values()]
      .flatMap(({ patterns }) => [...patterns.values()])
      .filter(
        ({ baseline, arrivalTimes }) =>
          !baseline &&
          arrivalTimes.isOngoing(now) &&
          arrivalTimes.burstsSince(recoveredAt) >= Math.max(MIN_REGULAR_BURSTS, arrivalTimes.burstCount - 1),
      )
      .map(({ label }) => label);
  }

  needsLongerBaseline(now: number): boolean {
    const allArrivals = [...this.#groups.values()].flatMap(({ patterns }) =>
      [...patterns.values()].map(({ arrivalTimes }) => arrivalTimes),
    );
    return needsLongerBaseline(allArrivals, now);
  }

  beginFault(at: number): void {
    for (const { patterns, catchAll } of this.#groups.values()) {
      for (const tracker of patterns.values()) tracker.beginFault(at, this.firstServedAt);
      // The catch-all pools keys that are too rare to judge one by one.
      // A busy pattern, such as a heartbeat, is left out: it would make them look regular.
      const rareTrackers = [...patterns.values()].filter(
        ({ baseline, arrivalTimes }) => !baseline && arrivalTimes.burstCount < MIN_CATCH_ALL_BURSTS,
      );
      const usesCatchAll = rareTrackers.length > MIN_REGULAR_BURSTS;
      if (usesCatchAll)
        catchAll.arrivalTimes = ArrivalTimes.merge(
          [catchAll, ...rareTrackers].map(({ arrivalTimes }) => arrivalTimes),
        );
      catchAll.beginFault(at, this.firstServedAt);
      if (!usesCatchAll || catchAll.arrivalTimes.burstCount < MIN_CATCH_ALL_BURSTS)
        catchAll.baseline = undefined;
      else if (catchAll.baseline)
        catchAll.baseline = {
          ...catchAll.baseline,
          lateAfterMs: catchAll.baseline.stoppedAfterMs,
          isSteady: false,
        };
    }
    this.#faultAt = at;
  }

  /** The tracker by which a command is judged: that of its key pattern, or its group's catch-all. */
  trackerFor(command: ForwardedCommand, workload: Workload, database: number): KeyPatternTracker {
    const [patternTracker, catchAll] = this.#findTrackers(command, workload, database);
    return !patternTracker.baseline && catchAll.baseline ? catchAll : patternTracker;
  }

  /**
   * Records a reply of a node that clients should use.
   * @param nodeMisses how many reads have found nothing since the recovery, for observers that see no replies
   * @returns the trackers that count it, that of its own key pattern first
   */
  add(
    command: ForwardedCommand,
    {
      kind,
      errorCode: code,
      receivedAt: repliedAt,
    }: Pick<ForwardedReply, 'kind' | 'errorCode' | 'receivedAt'>,
    workload: Workload,
    { node, database }: { readonly node: string; readonly database: number },
    recoveredAt: number,
    nodeMisses?: number,
  ): KeyPatternTracker[] {
    const [patternTracker, catchAll] = this.#findTrackers(command, workload, database);
    const at = workload.blocksOrSubscribes ? repliedAt : command.sentAt;
    this.firstServedAt = Math.min(this.firstServedAt, at);
    const servedKind =
      kind === 'null' && !OFTEN_NULL_REPLY_COMMAND_PATTERN.test(command.name) ? 'null' : 'value';
    const misses = nodeMisses ?? this.#unfilledMissesByPattern.get(patternTracker.pattern) ?? 0;
    if (code === undefined) this.#trackCacheMisses(patternTracker, catchAll, servedKind === 'null');
    patternTracker.hasNothingToDo = patternTracker.onlyFillsCache && misses < MIN_REGULAR_BURSTS;
    catchAll.hasNothingToDo = catchAll.onlyFillsCache && misses < MIN_REGULAR_BURSTS;
    const recovery = this.#recoveryOf(workload.shard, recoveredAt, at);
    const trackers =
      patternTracker === catchAll || patternTracker.baseline || this.#faultAt === undefined
        ? [patternTracker]
        : [patternTracker, catchAll];
    for (const tracker of trackers)
      if (code === undefined) tracker.noteServed(node, at, servedKind, recovery);
      else tracker.noteError(node, at, code, recovery);
    return trackers;
  }

  /**
   * Whether a command that has not come back is still needed. It is not if its cache is warm, or if the program has
   * gone on to other keys with the same prefix, as with sessions or a key for each minute.
   */
  mustResume(tracker: KeyPatternTracker, recoveredAt: number): boolean | 'perhaps' {
    if (tracker.onlyFillsCache)
      return (this.#unfilledMissesByPattern.get(tracker.pattern) ?? 0) >= MIN_REGULAR_BURSTS && 'perhaps';
    const samePrefixTrackers = [...this.#groups.values()]
      .filter(({ catchAll }) => catchAll.commandPrefixKey === tracker.commandPrefixKey)
      .flatMap(({ patterns }) => [...patterns.values()]);
    const hasSuccessor = samePrefixTrackers.some(
      ({ baseline, arrivalTimes }) =>
        !baseline &&
        arrivalTimes.burstsSince(recoveredAt) >= MIN_REGULAR_BURSTS &&
        arrivalTimes.firstAt > tracker.arrivalTimes.firstAt &&
        arrivalTimes.perSecond * 2 >= (tracker.baseline?.perSecond ?? 0),
    );
    if (!hasSuccessor) return true;
    const changesKeys =
      samePrefixTrackers.some(({ wasServedBeforeFault, baseline }) => wasServedBeforeFault && !baseline) ||
      tracker.pattern.includes('*');
    return !changesKeys && 'perhaps';
  }

  #recoveryOf(shard: number | undefined, recoveredAt: number, at: number): RecoveryTimes {
    const existingRecovery = this.#recoveryByShard.get(shard);
    if (existingRecovery?.recoveredAt === recoveredAt) return existingRecovery;
    const recovery = { recoveredAt, firstServedAt: at };
    if (at >= recoveredAt) this.#recoveryByShard.set(shard, recovery);
    return recovery;
  }

  #trackCacheMisses(patternTracker: KeyPatternTracker, catchAll: KeyPatternTracker, isEmpty: boolean): void {
    const { workload, pattern } = patternTracker;
    const misses = this.#unfilledMissesByPattern.get(pattern) ?? 0;
    if (workload.kind === 'write' && misses > 0) this.#unfilledMissesByPattern.set(pattern, misses - 1);
    else patternTracker.onlyFillsCache = catchAll.onlyFillsCache = false;
    if (workload.kind !== 'read' || !isEmpty) return;
    if (this.#unfilledMissesByPattern.size >= MAX_CACHED_KEYS) this.#unfilledMissesByPattern.clear();
    this.#unfilledMissesByPattern.set(pattern, misses + 1);
  }

  #patternInfoOf(key: string | undefined): KeyPatternInfo {
    if (key === undefined) return { pattern: '', prefixPattern: '' };
    if (this.#lastPatternInfo && matchesMaskedKey(key, this.#lastPatternInfo.maskedKey))
      return this.#lastPatternInfo.shape;
    if (this.#patternInfoByMaskedKey.size >= MAX_CACHED_KEYS) this.#patternInfoByMaskedKey.clear();
    // Most keys differ only in a number, and finding a pattern costs more than forwarding a command.
    const maskedKey = maskNumbersInKey(key);
    const patternInfo = getOrCreate(this.#patternInfoByMaskedKey, maskedKey, () => {
      const keyWithoutTokens = printableKey(key).replace(/[\w+/=-]{10,}/g, (word) =>
        RANDOM_TOKEN_PATTERN.test(word) ? '0' : word,
      );
      const prefixPattern = keyPrefixPatternOf(keyWithoutTokens);
      return {
        pattern: keyPatternOf(keyWithoutTokens),
        prefixPattern: prefixPattern.endsWith('*') ? prefixPattern : '*',
      };
    });
    this.#lastPatternInfo = { maskedKey, shape: patternInfo };
    return patternInfo;
  }

  #findTrackers(
    { name, key, sentAt }: ForwardedCommand,
    workload: Workload,
    database: number,
  ): [own: KeyPatternTracker, catchAll: KeyPatternTracker] {
    const patternInfo = this.#patternInfoOf(key);
    const { pattern, prefixPattern } = patternInfo;
    const lastGroup = patternInfo.lastGroupByCommand?.get(name);
    const cachedTracker =
      lastGroup?.database === database ? lastGroup.group.patterns.get(pattern) : undefined;
    if (lastGroup && cachedTracker?.workload === workload) return [cachedTracker, lastGroup.group.catchAll];
    // A client sends EVAL when a server lacks the script that it has called with EVALSHA.
    const commandKey = `${workload.kind} ${workload.kind === 'script' ? '' : name} ${database}`;
    const createTracker = (commandAndPrefixKey: string, keyPattern: string): KeyPatternTracker => {
      const labelParts = [
        printableKey(name).toUpperCase(),
        keyPattern,
        database > 0 && `(database ${database})`,
      ];
      const tracker = new KeyPatternTracker(
        labelParts.filter(Boolean).join(' '),
        workload,
        commandAndPrefixKey,
        keyPattern,
      );
      if (this.#faultAt !== undefined) tracker.beginFault(this.#faultAt, this.firstServedAt);
      return tracker;
    };
    const groupOf = (keyPattern: string): TrackerGroup =>
      getOrCreate(this.#groups, `${workload.shard} ${commandKey} ${keyPattern}`, () => ({
        patterns: new Map(),
        catchAll: createTracker(`${commandKey} ${keyPattern}`, keyPattern),
        prunedAt: sentAt,
      }));
    const group =
      this.#groups.get(`${workload.shard} ${commandKey} ${prefixPattern}`) ??
      groupOf(this.#groups.size < MAX_TRACKER_GROUPS ? prefixPattern : '*');
    patternInfo.lastGroupByCommand = (patternInfo.lastGroupByCommand ?? new Map()).set(name, {
      group,
      database,
    });
    const { patterns, catchAll } = group;
    if (!patterns.has(pattern) && tryMakeRoomInGroup(group, sentAt))
      patterns.set(pattern, createTracker(catchAll.commandPrefixKey, pattern));
    return [patterns.get(pattern) ?? catchAll, catchAll];
  }
}

/**
 * Makes room in a full group now and then, so that work which begins late is still learned. Returns whether there is
 * room.
 */
function tryMakeRoomInGroup(group: TrackerGroup, now: number): boolean {
  const { patterns } = group;
  if (patterns.size >= MAX_PATTERNS_PER_GROUP && now - group.prunedAt > MAX_RARE_PATTERN_AGE_MS) {
    group.prunedAt = now;
    const stale = [...patterns].filter(
      ([, { baseline, arrivalTimes }]) =>
        !baseline && !arrivalTimes.isOngoing(now) && now - arrivalTimes.lastAt > MAX_RARE_PATTERN_AGE_MS,
    );
    for (const [pattern] of stale.slice(0, MAX_PATTERNS_PER_GROUP / 2)) patterns.delete(pattern);
  }
  return patterns.size < MAX_PATTERNS_PER_GROUP;
}

/** A key with each number of several digits replaced: `user:17` and `user:4711` both become `user:00`. */
export const maskNumbersInKey = (key: string): string => key.replace(/\d\d+/g, '00');

const ZERO_CHAR_CODE = 48;

const isDigitAt = (key: string, index: number): boolean =>
  index < key.length &&
  key.charCodeAt(index) >= ZERO_CHAR_CODE &&
  key.charCodeAt(index) <= ZERO_CHAR_CODE + 9;

/** The same as `maskNumbersInKey(key) === maskedKey`, without creating a string. */
export function matchesMaskedKey(key: string, maskedKey: string): boolean {
  let maskedIndex = 0;
  for (let keyIndex = 0; keyIndex < key.length;) {
    if (isDigitAt(key, keyIndex) && isDigitAt(key, keyIndex + 1)) {
      if (!maskedKey.startsWith('00', maskedIndex)) return false;
      maskedIndex += 2;
      while (isDigitAt(key, keyIndex)) keyIndex++;
    } else if (key.charCodeAt(keyIndex++) !== maskedKey.charCodeAt(maskedIndex++)) return false;
  }
  return maskedIndex === maskedKey.length;
}
