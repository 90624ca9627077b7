import { keyPatternOf, keyPrefixPatternOf, printableKey } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand, ForwardedReply } from '../../forwarder/exchange';
import { ArrivalTimes, MIN_REGULAR_BURSTS, needsLongerBaseline } from './arrival-times';
import { CommandTracker, type Recovery } from './command-tracker';
import type { Workload } from './workload';

/** Groups of keys that are told apart. Further keys are counted together, as `*`. */
const MAX_GROUPS = 200;
/** Key patterns that are told apart in one group. */
const MAX_PATTERNS = 30;
/** Keys in each cache, which is emptied when it is full. */
const MAX_CACHED_KEYS = 5000;

/** A rare pattern that has not come for this long makes room for others. */
const MAX_RARE_PATTERN_AGE_MS = 2000;

/** The bursts that a catch-all needs to count as regular. A few different commands in a row are only a program's start. */
const MIN_CATCH_ALL_BURSTS = 10;

/** A random token that happens to have no digit changes its case more often than a name does. It may be a secret. */
export const RANDOM_TOKEN_PATTERN = /[a-z].*[A-Z]{2}.*[a-z][^a-z]*[A-Z]|[A-Z]{2}.*[a-z][A-Z].*[a-z][A-Z]/;

/** An empty queue, or a transaction that lost a race, is no sign of trouble. */
const OFTEN_EMPTY_COMMANDS = /pop|move|xread|exec|eval|fcall/;

/** Such as `RPUSH jobs:*`. The prefix of keyspace notifications is no id, although it has a number. */
export const commandPattern = ({ name, key }: Pick<ForwardedCommand, 'name' | 'key'>): string =>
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
export class PatternTracker extends CommandTracker {
  /** The trackers of all commands on the connection that last sent this one. */
  companions: ReadonlyMap<PatternTracker, number> = new Map();
  /** How many connections carried the command when the fault began. */
  connectionsBeforeFault = 0;
  /** Whether the command has only ever written what a read had missed, and so ends when its cache is warm. */
  fillsCache = true;

  constructor(
    label: string,
    readonly workload: Workload,
    /** Equal for the trackers with this command, database and key prefix, on all shards. */
    readonly family: string,
    readonly pattern: string,
  ) {
    super(label, workload.waitsForData ? 'blocking' : 'command', workload.shard);
  }
}

/** The trackers with one command, database and key prefix, on one shard. */
interface TrackerGroup {
  readonly patterns: Map<string, PatternTracker>;
  /** Tracks together all patterns of the group that are too rare by themselves, such as those of random session keys. */
  readonly catchAll: PatternTracker;
  prunedAt: number;
}

/** The pattern and prefix that are shared by keys that differ only in a number, such as `user:17` and `user:42`. */
interface KeyShape {
  readonly pattern: string;
  readonly stem: string;
  /** Where each command with such a key was last counted. Most are counted there again. */
  known?: Map<string, { readonly group: TrackerGroup; readonly database: number }>;
}

/** Sorts the commands of one program by name and key pattern. Times are in ms since 1970. */
export class PatternTrackers {
  /** When the program's first command was answered. */
  firstServedAt = Number.POSITIVE_INFINITY;
  readonly #groups = new Map<string, TrackerGroup>();
  readonly #shapes = new Map<string, KeyShape>();
  #lastShape: { readonly form: string; readonly shape: KeyShape } | undefined;
  /** By key pattern: how many reads found nothing, and were not followed by a write. */
  readonly #misses = new Map<string, number>();
  readonly #recoveries = new Map<number | undefined, Recovery>();
  #faultAt: number | undefined;

  /**
   * The trackers that are judged. If a group has many rare patterns, its catch-all stands for them, so that no single
   * key is named.
   */
  get all(): PatternTracker[] {
    return [...this.#groups.values()].flatMap(({ patterns, catchAll }) => {
      const regular = [...patterns.values()].filter(({ baseline }) => baseline);
      const hasFewRare = patterns.size - regular.length <= MIN_REGULAR_BURSTS && !catchAll.baseline;
      return hasFewRare ? [...patterns.values()] : [...regular, catchAll];
    });
  }

  /** The labels of the commands that were rare or unknown before the fault, and go on now. */
  newWork(now: number, recoveredAt: number): string[] {
    return [...this.#groups.values()]
      .flatMap(({ patterns }) => [...patterns.values()])
      .filter(
        ({ baseline, arrivals }) =>
          !baseline &&
          arrivals.isOngoing(now) &&
          arrivals.burstsSince(recoveredAt) >= Math.max(MIN_REGULAR_BURSTS, arrivals.burstCount - 1),
      )
      .map(({ label }) => label);
  }

  needsLongerBaseline(now: number): boolean {
    const allArrivals = [...this.#groups.values()].flatMap(({ patterns }) =>
      [...patterns.values()].map(({ arrivals }) => arrivals),
    );
    return needsLongerBaseline(allArrivals, now);
  }

  beginFault(at: number): void {
    for (const { patterns, catchAll } of this.#groups.values()) {
      for (const tracker of patterns.values()) tracker.beginFault(at, this.firstServedAt);
      // The catch-all pools keys that are too rare to judge one by one.
      // A busy pattern, such as a heartbeat, is left out: it would make them look regular.
      const rareTrackers = [...patterns.values()].filter(
        ({ baseline, arrivals }) => !baseline && arrivals.burstCount < MIN_CATCH_ALL_BURSTS,
      );
      const usesCatchAll = rareTrackers.length > MIN_REGULAR_BURSTS;
      if (usesCatchAll)
        catchAll.arrivals = ArrivalTimes.merge([catchAll, ...rareTrackers].map(({ arrivals }) => arrivals));
      catchAll.beginFault(at, this.firstServedAt);
      if (!usesCatchAll || catchAll.arrivals.burstCount < MIN_CATCH_ALL_BURSTS) catchAll.baseline = undefined;
      else if (catchAll.baseline)
        catchAll.baseline = { ...catchAll.baseline, lateMs: catchAll.baseline.overdueMs, isSteady: false };
    }
    this.#faultAt = at;
  }

  /** The tracker by which a command is judged: that of its key pattern, or its group's catch-all. */
  trackerFor(command: ForwardedCommand, workload: Workload, database: number): PatternTracker {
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
    { kind, code, at: repliedAt }: Pick<ForwardedReply, 'kind' | 'code' | 'at'>,
    workload: Workload,
    { node, database }: { readonly node: string; readonly database: number },
    recoveredAt: number,
    nodeMisses?: number,
  ): PatternTracker[] {
    const [patternTracker, catchAll] = this.#findTrackers(command, workload, database);
    const at = workload.waitsForData ? repliedAt : command.sentAt;
    this.firstServedAt = Math.min(this.firstServedAt, at);
    const answer = kind === 'null' && !OFTEN_EMPTY_COMMANDS.test(command.name) ? 'null' : 'value';
    const misses = nodeMisses ?? this.#misses.get(patternTracker.pattern) ?? 0;
    if (code === undefined) this.#trackCacheMisses(patternTracker, catchAll, answer === 'null');
    patternTracker.isIdle = patternTracker.fillsCache && misses < MIN_REGULAR_BURSTS;
    catchAll.isIdle = catchAll.fillsCache && misses < MIN_REGULAR_BURSTS;
    const recovery = this.#recoveryOf(workload.shard, recoveredAt, at);
    const trackers =
      patternTracker === catchAll || patternTracker.baseline || this.#faultAt === undefined
        ? [patternTracker]
        : [patternTracker, catchAll];
    for (const tracker of trackers)
      if (code === undefined) tracker.noteServed(node, at, answer, recovery);
      else tracker.noteError(node, at, code, recovery);
    return trackers;
  }

  /**
   * Whether a command that has not come back is still needed. It is not if its cache is warm, or if the program has
   * gone on to other keys with the same prefix, as with sessions or a key for each minute.
   */
  isNeeded(tracker: PatternTracker, recoveredAt: number): boolean | 'perhaps' {
    if (tracker.fillsCache)
      return (this.#misses.get(tracker.pattern) ?? 0) >= MIN_REGULAR_BURSTS && 'perhaps';
    const familyTrackers = [...this.#groups.values()]
      .filter(({ catchAll }) => catchAll.family === tracker.family)
      .flatMap(({ patterns }) => [...patterns.values()]);
    const hasSuccessor = familyTrackers.some(
      ({ baseline, arrivals }) =>
        !baseline &&
        arrivals.burstsSince(recoveredAt) >= MIN_REGULAR_BURSTS &&
        arrivals.firstAt > tracker.arrivals.firstAt &&
        arrivals.perSecond * 2 >= (tracker.baseline?.perSecond ?? 0),
    );
    if (!hasSuccessor) return true;
    const changesKeys =
      familyTrackers.some(({ wasServedBeforeFault, baseline }) => wasServedBeforeFault && !baseline) ||
      tracker.pattern.includes('*');
    return !changesKeys && 'perhaps';
  }

  #recoveryOf(shard: number | undefined, recoveredAt: number, at: number): Recovery {
    const existingRecovery = this.#recoveries.get(shard);
    if (existingRecovery?.at === recoveredAt) return existingRecovery;
    const recovery = { at: recoveredAt, servedAt: at };
    if (at >= recoveredAt) this.#recoveries.set(shard, recovery);
    return recovery;
  }

  #trackCacheMisses(patternTracker: PatternTracker, catchAll: PatternTracker, isEmpty: boolean): void {
    const { workload, pattern } = patternTracker;
    const misses = this.#misses.get(pattern) ?? 0;
    if (workload.kind === 'write' && misses > 0) this.#misses.set(pattern, misses - 1);
    else patternTracker.fillsCache = catchAll.fillsCache = false;
    if (workload.kind !== 'read' || !isEmpty) return;
    if (this.#misses.size >= MAX_CACHED_KEYS) this.#misses.clear();
    this.#misses.set(pattern, misses + 1);
  }

  #shapeOf(key: string | undefined): KeyShape {
    if (key === undefined) return { pattern: '', stem: '' };
    if (this.#lastShape && hasKeyForm(key, this.#lastShape.form)) return this.#lastShape.shape;
    if (this.#shapes.size >= MAX_CACHED_KEYS) this.#shapes.clear();
    // Most keys differ only in a number, and finding a pattern costs more than forwarding a command.
    const form = keyFormOf(key);
    const shape = getOrCreate(this.#shapes, form, () => {
      const name = printableKey(key).replace(/[\w+/=-]{10,}/g, (word) =>
        RANDOM_TOKEN_PATTERN.test(word) ? '0' : word,
      );
      const stem = keyPrefixPatternOf(name);
      return { pattern: keyPatternOf(name), stem: stem.endsWith('*') ? stem : '*' };
    });
    this.#lastShape = { form, shape };
    return shape;
  }

  #findTrackers(
    { name, key, sentAt }: ForwardedCommand,
    workload: Workload,
    database: number,
  ): [own: PatternTracker, catchAll: PatternTracker] {
    const shape = this.#shapeOf(key);
    const { pattern, stem } = shape;
    const lastGroup = shape.known?.get(name);
    const cachedTracker =
      lastGroup?.database === database ? lastGroup.group.patterns.get(pattern) : undefined;
    if (lastGroup && cachedTracker?.workload === workload) return [cachedTracker, lastGroup.group.catchAll];
    // A client sends EVAL when a server lacks the script that it has called with EVALSHA.
    const commandKey = `${workload.kind} ${workload.kind === 'script' ? '' : name} ${database}`;
    const createTracker = (family: string, keyPattern: string): PatternTracker => {
      const labelParts = [
        printableKey(name).toUpperCase(),
        keyPattern,
        database > 0 && `(database ${database})`,
      ];
      const tracker = new PatternTracker(labelParts.filter(Boolean).join(' '), workload, family, keyPattern);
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
      this.#groups.get(`${workload.shard} ${commandKey} ${stem}`) ??
      groupOf(this.#groups.size < MAX_GROUPS ? stem : '*');
    shape.known = (shape.known ?? new Map()).set(name, { group, database });
    const { patterns, catchAll } = group;
    if (!patterns.has(pattern) && makeRoom(group, sentAt))
      patterns.set(pattern, createTracker(catchAll.family, pattern));
    return [patterns.get(pattern) ?? catchAll, catchAll];
  }
}

/**
 * Makes room in a full group now and then, so that work which begins late is still learned. Returns whether there is
 * room.
 */
function makeRoom(group: TrackerGroup, now: number): boolean {
  const { patterns } = group;
  if (patterns.size >= MAX_PATTERNS && now - group.prunedAt > MAX_RARE_PATTERN_AGE_MS) {
    group.prunedAt = now;
    const stale = [...patterns].filter(
      ([, { baseline, arrivals }]) =>
        !baseline && !arrivals.isOngoing(now) && now - arrivals.lastAt > MAX_RARE_PATTERN_AGE_MS,
    );
    for (const [pattern] of stale.slice(0, MAX_PATTERNS / 2)) patterns.delete(pattern);
  }
  return patterns.size < MAX_PATTERNS;
}

/** A key with each number of several digits replaced: `user:17` and `user:4711` both become `user:00`. */
export const keyFormOf = (key: string): string => key.replace(/\d\d+/g, '00');

const ZERO_CHAR_CODE = 48;

const isDigitAt = (key: string, index: number): boolean =>
  index < key.length &&
  key.charCodeAt(index) >= ZERO_CHAR_CODE &&
  key.charCodeAt(index) <= ZERO_CHAR_CODE + 9;

/** The same as `keyFormOf(key) === form`, without creating a string. */
export function hasKeyForm(key: string, form: string): boolean {
  let formIndex = 0;
  for (let keyIndex = 0; keyIndex < key.length;) {
    if (isDigitAt(key, keyIndex) && isDigitAt(key, keyIndex + 1)) {
      if (!form.startsWith('00', formIndex)) return false;
      formIndex += 2;
      while (isDigitAt(key, keyIndex)) keyIndex++;
    } else if (key.charCodeAt(keyIndex++) !== form.charCodeAt(formIndex++)) return false;
  }
  return formIndex === form.length;
}
