import { keyName, patternOf, stemOf } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand, ForwardedReply } from '../exchange';
import { ArrivalTimes, needsWatching, REGULAR_BURSTS } from '../work/arrival-times';
import { CommandTracker, type Recovery } from '../work/command-tracker';
import type { Workload } from '../work/workload';

/** Groups of keys that are told apart. Further keys are counted together, as `*`. */
const MAX_GROUPS = 200;
/** Key patterns that are told apart in one group. */
const MAX_PATTERNS = 30;
/** Keys in each cache, which is emptied when it is full. */
const MAX_CACHED_KEYS = 5000;

/** A rare pattern that has not come for this long makes room for others. ms */
const STALE_MS = 2000;

/** The bursts that a catch-all needs to count as regular. A few different commands in a row are only a program's start. */
const MIN_CATCH_ALL_BURSTS = 10;

/** A random token that happens to have no digit changes its case more often than a name does. It may be a secret. */
export const TOKEN = /[a-z].*[A-Z]{2}.*[a-z][^a-z]*[A-Z]|[A-Z]{2}.*[a-z][A-Z].*[a-z][A-Z]/;

/** An empty queue, or a transaction that lost a race, is no sign of trouble. */
const MAY_BE_EMPTY = /pop|move|xread|exec|eval|fcall/;

/** Such as `RPUSH jobs:*`. The prefix of keyspace notifications is no id, although it has a number. */
export const commandPattern = ({ name, key }: Pick<ForwardedCommand, 'name' | 'key'>): string =>
  [
    keyName(name).toUpperCase(),
    ...(key === undefined
      ? []
      : [
          keyName(key).replace(/^(__key\w+@.+?__:)?(.*)/, (_, events = '', rest) => events + patternOf(rest)),
        ]),
  ].join(' ');

/** Tracks one command with one key pattern, such as `GET user:*`. */
export class PatternTracker extends CommandTracker {
  /** The trackers of all commands on the connection that last sent this one. */
  companions: ReadonlyMap<PatternTracker, number> = new Map();
  /** How many connections carried it when the fault began. */
  connectionsBefore = 0;
  /** Whether it has only ever written what a read had missed, and so ends when its cache is warm. */
  fillsCache = true;

  constructor(
    label: string,
    readonly workload: Workload,
    /** Equal for the trackers with this command, database and key prefix, on all shards. */
    readonly family: string,
    readonly pattern: string,
  ) {
    super(label, workload.waits ? 'blocking' : 'command', workload.shard);
  }
}

/** The trackers with one command, database and key prefix, on one shard. */
interface Group {
  readonly patterns: Map<string, PatternTracker>;
  /** Tracks together all patterns of the group that are too rare by themselves, such as those of random session keys. */
  readonly catchAll: PatternTracker;
  prunedAt: number;
}

/** What keys that differ only in a number, such as `user:17` and `user:42`, have in common. */
interface KeyShape {
  readonly pattern: string;
  readonly stem: string;
  /** Where each command with such a key was last counted. Most are counted there again. */
  known?: Map<string, { readonly group: Group; readonly database: number }>;
}

/** Sorts the commands of one program by name and key pattern. Times are in ms since 1970. */
export class PatternTrackers {
  /** When its first command was answered. */
  since = Number.POSITIVE_INFINITY;
  readonly #groups = new Map<string, Group>();
  readonly #shapes = new Map<string, KeyShape>();
  #last: { readonly form: string; readonly shape: KeyShape } | undefined;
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
      const hasFewRare = patterns.size - regular.length <= REGULAR_BURSTS && !catchAll.baseline;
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
          arrivals.isGoingOn(now) &&
          arrivals.timesSince(recoveredAt) >= Math.max(REGULAR_BURSTS, arrivals.times - 1),
      )
      .map(({ label }) => label);
  }

  needsWatching(now: number): boolean {
    const allArrivals = [...this.#groups.values()].flatMap(({ patterns }) =>
      [...patterns.values()].map(({ arrivals }) => arrivals),
    );
    return needsWatching(allArrivals, now);
  }

  beginFault(at: number): void {
    for (const { patterns, catchAll } of this.#groups.values()) {
      for (const tracker of patterns.values()) tracker.beginFault(at, this.since);
      // The catch-all pools keys that are too rare to judge one by one.
      // A busy pattern, such as a heartbeat, is left out: it would make them look regular.
      const rare = [...patterns.values()].filter(
        ({ baseline, arrivals }) => !baseline && arrivals.times < MIN_CATCH_ALL_BURSTS,
      );
      const usesCatchAll = rare.length > REGULAR_BURSTS;
      if (usesCatchAll)
        catchAll.arrivals = ArrivalTimes.of([catchAll, ...rare].map(({ arrivals }) => arrivals));
      catchAll.beginFault(at, this.since);
      if (!usesCatchAll || catchAll.arrivals.times < MIN_CATCH_ALL_BURSTS) catchAll.baseline = undefined;
      else if (catchAll.baseline)
        catchAll.baseline = { ...catchAll.baseline, lateMs: catchAll.baseline.overdueMs, isSteady: false };
    }
    this.#faultAt = at;
  }

  /** The tracker by which a command is judged: that of its key pattern, or its group's catch-all. */
  of(command: ForwardedCommand, workload: Workload, database: number): PatternTracker {
    const [own, catchAll] = this.#find(command, workload, database);
    return !own.baseline && catchAll.baseline ? catchAll : own;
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
    const [own, catchAll] = this.#find(command, workload, database);
    const at = workload.waits ? repliedAt : command.sentAt;
    this.since = Math.min(this.since, at);
    const answer = kind === 'null' && !MAY_BE_EMPTY.test(command.name) ? 'null' : 'value';
    const misses = nodeMisses ?? this.#misses.get(own.pattern) ?? 0;
    if (code === undefined) this.#followCache(own, catchAll, answer === 'null');
    own.isIdle = own.fillsCache && misses < REGULAR_BURSTS;
    catchAll.isIdle = catchAll.fillsCache && misses < REGULAR_BURSTS;
    const recovery = this.#recoveryOf(workload.shard, recoveredAt, at);
    const trackers =
      own === catchAll || own.baseline || this.#faultAt === undefined ? [own] : [own, catchAll];
    for (const tracker of trackers)
      if (code === undefined) tracker.serve(node, at, answer, recovery);
      else tracker.fail(node, at, code, recovery);
    return trackers;
  }

  /**
   * Whether a command that has not come back is still needed. It is not if its cache is warm, or if the program has
   * gone on to other keys with the same prefix, as with sessions or a key for each minute.
   */
  isNeeded(tracker: PatternTracker, recoveredAt: number): boolean | 'perhaps' {
    if (tracker.fillsCache) return (this.#misses.get(tracker.pattern) ?? 0) >= REGULAR_BURSTS && 'perhaps';
    const relatives = [...this.#groups.values()]
      .filter(({ catchAll }) => catchAll.family === tracker.family)
      .flatMap(({ patterns }) => [...patterns.values()]);
    const hasSuccessor = relatives.some(
      ({ baseline, arrivals }) =>
        !baseline &&
        arrivals.timesSince(recoveredAt) >= REGULAR_BURSTS &&
        arrivals.firstAt > tracker.arrivals.firstAt &&
        arrivals.perSecond * 2 >= (tracker.baseline?.perSecond ?? 0),
    );
    if (!hasSuccessor) return true;
    const changesKeys =
      relatives.some(({ isKnown, baseline }) => isKnown && !baseline) || tracker.pattern.includes('*');
    return !changesKeys && 'perhaps';
  }

  #recoveryOf(shard: number | undefined, recoveredAt: number, at: number): Recovery {
    const known = this.#recoveries.get(shard);
    if (known?.at === recoveredAt) return known;
    const recovery = { at: recoveredAt, servedAt: at };
    if (at >= recoveredAt) this.#recoveries.set(shard, recovery);
    return recovery;
  }

  #followCache(own: PatternTracker, catchAll: PatternTracker, isEmpty: boolean): void {
    const { workload, pattern } = own;
    const misses = this.#misses.get(pattern) ?? 0;
    if (workload.kind === 'write' && misses > 0) this.#misses.set(pattern, misses - 1);
    else own.fillsCache = catchAll.fillsCache = false;
    if (workload.kind !== 'read' || !isEmpty) return;
    if (this.#misses.size >= MAX_CACHED_KEYS) this.#misses.clear();
    this.#misses.set(pattern, misses + 1);
  }

  #shapeOf(key: string | undefined): KeyShape {
    if (key === undefined) return { pattern: '', stem: '' };
    if (this.#last && hasForm(key, this.#last.form)) return this.#last.shape;
    if (this.#shapes.size >= MAX_CACHED_KEYS) this.#shapes.clear();
    // Most keys differ only in a number, and finding a pattern costs more than forwarding a command.
    const form = formOf(key);
    const shape = getOrCreate(this.#shapes, form, () => {
      const name = keyName(key).replace(/[\w+/=-]{10,}/g, (word) => (TOKEN.test(word) ? '0' : word));
      const stem = stemOf(name);
      return { pattern: patternOf(name), stem: stem.endsWith('*') ? stem : '*' };
    });
    this.#last = { form, shape };
    return shape;
  }

  #find(
    { name, key, sentAt }: ForwardedCommand,
    workload: Workload,
    database: number,
  ): [own: PatternTracker, catchAll: PatternTracker] {
    const shape = this.#shapeOf(key);
    const { pattern, stem } = shape;
    const known = shape.known?.get(name);
    const same = known?.database === database ? known.group.patterns.get(pattern) : undefined;
    if (known && same?.workload === workload) return [same, known.group.catchAll];
    // A client sends EVAL when a server lacks the script that it has called with EVALSHA.
    const verb = `${workload.kind} ${workload.kind === 'script' ? '' : name} ${database}`;
    const create = (family: string, keys: string): PatternTracker => {
      const words = [keyName(name).toUpperCase(), keys, database > 0 && `(database ${database})`];
      const tracker = new PatternTracker(words.filter(Boolean).join(' '), workload, family, keys);
      if (this.#faultAt !== undefined) tracker.beginFault(this.#faultAt, this.since);
      return tracker;
    };
    const groupOf = (keys: string): Group =>
      getOrCreate(this.#groups, `${workload.shard} ${verb} ${keys}`, () => ({
        patterns: new Map(),
        catchAll: create(`${verb} ${keys}`, keys),
        prunedAt: sentAt,
      }));
    const group =
      this.#groups.get(`${workload.shard} ${verb} ${stem}`) ??
      groupOf(this.#groups.size < MAX_GROUPS ? stem : '*');
    shape.known = (shape.known ?? new Map()).set(name, { group, database });
    const { patterns, catchAll } = group;
    if (!patterns.has(pattern) && hasRoom(group, sentAt))
      patterns.set(pattern, create(catchAll.family, pattern));
    return [patterns.get(pattern) ?? catchAll, catchAll];
  }
}

/** Makes room in a full group now and then, so that work which begins late is still learned. */
function hasRoom(group: Group, now: number): boolean {
  const { patterns } = group;
  if (patterns.size >= MAX_PATTERNS && now - group.prunedAt > STALE_MS) {
    group.prunedAt = now;
    const stale = [...patterns].filter(
      ([, { baseline, arrivals }]) =>
        !baseline && !arrivals.isGoingOn(now) && now - arrivals.lastAt > STALE_MS,
    );
    for (const [pattern] of stale.slice(0, MAX_PATTERNS / 2)) patterns.delete(pattern);
  }
  return patterns.size < MAX_PATTERNS;
}

/** A key with each number of several digits replaced: `user:17` and `user:4711` both become `user:00`. */
export const formOf = (key: string): string => key.replace(/\d\d+/g, '00');

const ZERO = 48;

const isDigitAt = (key: string, at: number): boolean =>
  at < key.length && key.charCodeAt(at) >= ZERO && key.charCodeAt(at) <= ZERO + 9;

/** The same as `formOf(key) === form`, without creating a string. */
export function hasForm(key: string, form: string): boolean {
  let inForm = 0;
  for (let at = 0; at < key.length;) {
    if (isDigitAt(key, at) && isDigitAt(key, at + 1)) {
      if (!form.startsWith('00', inForm)) return false;
      inForm += 2;
      while (isDigitAt(key, at)) at++;
    } else if (key.charCodeAt(at++) !== form.charCodeAt(inForm++)) return false;
  }
  return inForm === form.length;
}
