import type { ProgramIdentity, ProgramImpact, Refusal } from '../../../core/model/observed/program-impact';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ProgramEvidence, Wait, WorkEvidence } from '../evidence';
import { SUBSCRIPTION } from '../forwarded/connection-work';
import { type DroppedWrites, LINGER_MS } from '../forwarded/dropped-writes';
import { judge } from '../judge';
import { keyWithoutLibrary, programKey } from '../program-identity';
import { NOTICED_MS, wasObserved } from '../program-impact';
import type { CommandStatsTrackers } from './command-stats-trackers';
import { type JoinedRecord, joinAcrossVersions, mayContinueAsLookalike } from './mixed-versions';
import type { ConnectionsOn } from './monitor-trackers';
import { JOINED_MS } from './node-sample';
import { type ProgramLog, ProgramRecord, type RefusedSpan, type Span } from './program-log';
import {
  GONE_MS,
  hasMoved,
  missing,
  missingConsumers,
  type Period,
  type SampledWorkload,
  usedBefore,
  workloadsOf,
} from './sampled-workloads';

/** A program whose commands were refused this recently is still trying. ms */
const STILL_MS = 5000;

/** What the samples show of each program. */
export function sampledEvidence(
  { records, trackers }: ProgramLog,
  dropped: readonly DroppedWrites[],
  period: Period,
): ProgramEvidence[] {
  const all = new Map(records.map((record) => [programKey(record.program), record]));
  for (const { program } of dropped)
    getOrCreate(all, programKey(program), () => ({ ...new ProgramRecord(program), mostConnections: 1 }));
  const found = joinAcrossVersions([...all.values()], period).map((record) =>
    evidenceOf(record, trackers, dropped, period),
  );
  return found.filter(
    (one) =>
      wasObserved(judge(one, period)) ||
      !(isAccessory(one.facts) || found.some((other) => isPartOf(one.facts, other.facts))),
  );
}

/**
 * Whether connections are no program of their own: a health check, one that has only just been opened, or one over
 * which Lettuce follows the topology.
 */
const isAccessory = ({ name, library }: ProgramIdentity): boolean =>
  (name === '' && library === '') || name.startsWith('lettuce#');

/** On a busy server, a connection can be listed when it has sent its name, but not yet its library and version. */
const isPartOf = (one: ProgramIdentity, other: ProgramIdentity): boolean =>
  keyWithoutLibrary(one) === keyWithoutLibrary(other) &&
  one.library !== other.library &&
  (one.library === '' || other.library.split(' ').includes(one.library));

/** How long a program must be served to count as steady: longer than the commands of its start take. ms */
const STEADY_MS = 1500;

/** Whether a program has been served for a while without a break, or at three separate times. */
export const worksSteadily = ({ served }: ProgramRecord): boolean =>
  served.some(
    ({ node, part, from, to }) =>
      to - from >= STEADY_MS || served.filter((span) => span.node === node && span.part === part).length >= 3,
  );

/** A part of a program, with its longest break. */
type Part = SampledWorkload &
  ReturnType<typeof longestBreak> & {
    /** The master that it had not left when its time was up. */
    readonly strandedOn: string | undefined;
    /** How many fewer connections it has than before. */
    readonly lacking: number;
  };

function partOf({ usualRates }: JoinedRecord, workload: SampledWorkload, period: Period): Part {
  const rate = [...usualRates].reduce((sum, [node, one]) => sum + (workload.covers(node) ? one : 0), 0);
  const usualMs = rate > 0 && workload.part !== SUBSCRIPTION ? 1000 / rate : 0;
  const stranded = period.held?.find(
    (one) => usedBefore(workload.served, one.node, period) && !hasMoved(workload, period, one),
  );
  return {
    ...workload,
    ...longestBreak(withoutFailures(workload, period), usualMs, period),
    strandedOn: stranded?.node,
    lacking: missing(workload, period),
  };
}

/** Whether a program that worked with a failed master had not moved with all its connections by then. */
const wasMoving = (record: JoinedRecord, parts: readonly Part[], period: Period, until: number): boolean =>
  (period.failed ?? []).some((node) =>
    parts.some(
      (part) =>
        usedBefore(part.served, node, period) &&
        (!hasMoved(part, period, { node, until }) ||
          part.lacking > 0 ||
          missingConsumers(record, { ...period, until }) > 0),
    ),
  );

function evidenceOf(
  record: JoinedRecord,
  trackers: CommandStatsTrackers,
  dropped: readonly DroppedWrites[],
  period: Period,
): ProgramEvidence {
  const { at, until, held = [] } = period;
  const keys = record.listedAs.map(programKey);
  const parts = workloadsOf(record, period).map((workload) => partOf(record, workload, period));
  const connectionsOn: ConnectionsOn = (shard) => {
    const own = parts.filter((one) => shard === undefined || one.shard === shard);
    const isServed = ({ to }: Span): boolean => to >= trackers.recoveredAt;
    if (!own.some(({ isOver, served }) => isOver && served.some(isServed))) return undefined;
    return own.some(({ lacking }) => lacking > 0) ? 'fewer' : 'all';
  };
  const commands = trackers.evidence({ keys, connectionsOn }, until);
  const ownDropped = dropped.filter(({ program }) => keys.includes(programKey(program)));
  const refusals = record.refused.filter(({ to }) => to >= at);
  const lasting = (kind: RefusedSpan['kind']): RefusedSpan | undefined =>
    refusals.findLast((span) => span.kind === kind && isNew(span, period) && isLasting(span, period));
  // It sends so seldom that not even the whole fault shows as a break.
  const isTooRare = parts.every(({ forMs }) => forMs === 0) && parts.some(({ strandedOn }) => strandedOn);
  const isBack = parts.length > 0 && !isTooRare && parts.every(({ isOver }) => isOver);
  const still = refusals.findLast(({ to, kind }) => kind !== 'doubtful' && until - to <= STILL_MS);
  const failing = parts.every(({ isOver }) => isOver) ? lasting('failing') : undefined;
  // One that was listed in several ways has reconnected, however short the break was.
  const reconnected = parts.filter(({ forMs }) => forMs > 0 || record.listedAs.length > 1);
  const missingConnections = reconnected.reduce((sum, { lacking }) => sum + lacking, 0);
  const consumers = missingConsumers(record, period);
  const suspectedError = lasting('doubtful')?.code;
  const stranded = parts.filter(({ strandedOn, forMs }) => strandedOn && forMs > 0);
  const isMoving = wasMoving(record, parts, period, until);
  return {
    facts: {
      ...record.program,
      connections: record.mostConnections,
      perSecond: rateBefore(record, at),
      refusals: [...totals(refusals), ...commands.refusals],
      ...lossOf(record, ownDropped, period),
      ...(isBack && missingConnections > 0 && { missingConnections }),
      ...(isBack && commands.lacksKeys && { withoutKeys: true }),
      ...(isBack && consumers > 0 && { missingConsumers: consumers }),
      ...(isBack && suspectedError && { suspectedError }),
    },
    work: [
      ...(isTooRare ? [] : parts.toSorted((a, b) => b.forMs - a.forMs)).map((part) =>
        partEvidence(record, part, still),
      ),
      // It may have been idle before, or have used another shard.
      ...(failing && until - failing.from > GONE_MS ? [refusedWork(failing)] : []),
      ...commands.work,
    ],
    waits: [],
    newWork: commands.newWork,
    atRelease:
      held.length > 0
        ? {
            work: record.listedAs.flatMap((one) => period.workAtRelease?.get(programKey(one)) ?? []),
            // Errors that only the new master can have given show that the program had reached it.
            waits: stranded
              .filter(
                ({ shard }) =>
                  !commands.work.some((one) => one.shard === shard && one.error && one.isCertain),
              )
              .flatMap((part) => waitsOf(record, part, period)),
          }
        : undefined,
    pauseMs: Math.max(0, ...parts.map(({ pauseMs }) => pauseMs)),
    hasLookalike: mayContinueAsLookalike(record, period),
    isMoving,
    isLingering: !isMoving && wasMoving(record, parts, period, until - LINGER_MS),
    wroteTo: (node) =>
      parts.some(({ part, served }) => part !== SUBSCRIPTION && usedBefore(served, node, period)),
  };
}

/** Samples show that connections are served, but not with what. */
const UNNAMED = { label: undefined, isCertain: true, hasClientMoved: false } as const;

/** @param refusal what the program still gets, if anything */
function partEvidence(
  { connections }: JoinedRecord,
  part: Part,
  refusal: RefusedSpan | undefined,
): WorkEvidence {
  const { isOver, from, forMs, node, shard, covers } = part;
  return {
    ...UNNAMED,
    kind: part.part === SUBSCRIPTION ? 'subscription' : 'command',
    shard,
    node,
    // A break is only open once it is longer than usual.
    baseline: { perSecond: 0, overdueMs: 0 },
    servedAgain: isOver ? 'regularly' : 'never',
    quietMs: isOver ? 0 : forMs,
    missedSince: from,
    isInTrouble: !isOver,
    error: refusal && !isOver ? { node: refusal.node, code: refusal.code, weight: 'last' } : undefined,
    outage: { from, ms: isOver ? forMs : 0 },
    connectedTo: [...connections.keys()].find(covers),
  };
}

const refusedWork = ({ node, code, from }: RefusedSpan): WorkEvidence => ({
  ...UNNAMED,
  kind: 'command',
  shard: undefined,
  node,
  baseline: undefined,
  servedAgain: 'never',
  quietMs: 0,
  missedSince: from,
  isInTrouble: true,
  error: { node, code, weight: 'lasting' },
  outage: { from, ms: 0 },
  connectedTo: node,
});

/** A master that has failed cannot be asked, so this is what the part's connections did there before. */
function waitsOf({ consumers }: JoinedRecord, part: Part, { at }: Period): Wait[] {
  const { strandedOn: node, from: since, served } = part;
  const wait = { on: 'oldMaster', node, since, goesOnElsewhere: false } as const;
  if (part.part === SUBSCRIPTION) return [{ ...wait, kind: 'subscription' }];
  const blocked = [...consumers].filter(([id, { from }]) => id.startsWith(`${node} `) && from <= at).length;
  const used = served.findLast((span) => span.node === node && span.from <= at)?.connections ?? 1;
  return [
    ...(used > blocked ? [{ ...wait, kind: 'command' } as const] : []),
    ...(blocked > 0 ? [{ ...wait, kind: 'blocking' } as const] : []),
  ];
}

/** One total for each node and error, the most recent last. */
function totals(refusals: readonly RefusedSpan[]): Refusal[] {
  const found = new Map<string, Refusal>();
  for (const { node, code, times, kind } of refusals.toSorted((a, b) => a.to - b.to)) {
    const key = `${node} ${code}`;
    const before = found.get(key);
    const doubtful = kind === 'doubtful' && (!before || before.doubtful);
    found.delete(key);
    found.set(key, { node, code, times: (before?.times ?? 0) + times, ...(doubtful && { doubtful }) });
  }
  return [...found.values()];
}

function rateBefore({ served, usualRates }: ProgramRecord, at: number): number | undefined {
  const before = served.filter(({ from, part }) => from <= at && part !== SUBSCRIPTION);
  if (before.some(({ commands }) => commands === undefined)) return undefined;
  const rate = [...Map.groupBy(before, ({ node }) => node)].reduce((sum, [name, spans]) => {
    const ms = Math.max(...spans.map(({ to }) => to)) - Math.min(...spans.map(({ from }) => from));
    const commands = spans.reduce((total, span) => total + (span.commands ?? 0), 0);
    return sum + (ms > 0 ? (commands * 1000) / ms : (usualRates.get(name) ?? 0));
  }, 0);
  return Math.round(rate * 10) / 10;
}

/** How much longer than usual a break must be to count as an interruption: requests do not arrive evenly. */
const UNUSUAL = 5;

/** Errors that a program got before the event are not its effect. */
const isNew = ({ from }: RefusedSpan, { at }: Period): boolean => from >= at - JOINED_MS;

const isLasting = ({ to, gapMs }: RefusedSpan, { until }: Period): boolean => until - to <= gapMs + JOINED_MS;

/** When a workload was served without getting errors as well. */
function withoutFailures({ served, refused }: SampledWorkload, period: Period): readonly Span[] {
  return refused
    .filter((failure) => failure.kind === 'failing' && isNew(failure, period))
    .reduce((spans, failure) => {
      const end = isLasting(failure, period) ? period.until : failure.to;
      return spans.flatMap((span) => {
        if (span.to < failure.from || span.from > end) return span;
        // The commands that precede the first error on a new connection are no recovery.
        const hasStart = span.from <= period.at || failure.from - span.from > JOINED_MS;
        return [
          ...(hasStart ? [{ ...span, to: Math.max(span.from, failure.from) }] : []),
          ...(span.to > end ? [{ ...span, from: end }] : []),
        ];
      });
    }, served);
}

/**
 * The longest break after the event, or the one that still lasts; and the longest pause, however usual it is.
 * @param usualMs the average time between two commands
 */
function longestBreak(spans: readonly Span[], usualMs: number, { at, until, goneAfterMs = GONE_MS }: Period) {
  const [first, ...rest] = spans.toSorted((a, b) => a.from - b.from);
  let servedUntil = first?.to ?? until;
  let usual = usualMs;
  let pauseMs = 0;
  let longest = { from: at, forMs: 0, node: rest.at(-1)?.node ?? first?.node, isOver: true };
  for (const { from, to, node } of rest) {
    const forMs = from - servedUntil;
    if (from > at) pauseMs = Math.max(pauseMs, forMs);
    if (from <= at) usual = Math.max(usual, forMs);
    else if (forMs > longest.forMs && forMs > Math.max(NOTICED_MS, usual * UNUSUAL))
      longest = { from: servedUntil, forMs, node, isOver: true };
    servedUntil = Math.max(servedUntil, to);
  }
  const forMs = until - servedUntil;
  const isOpen = forMs > Math.max(goneAfterMs, usual * UNUSUAL);
  return { ...(isOpen ? { from: servedUntil, forMs, node: undefined, isOver: false } : longest), pauseMs };
}

/** A program that had moved on well before the old master answered was no longer waiting for it, unless it stayed connected. */
function lossOf(
  record: ProgramRecord,
  dropped: readonly DroppedWrites[],
  period: Period,
): Pick<ProgramImpact, 'lostWrites' | 'possiblyLostWrites'> {
  let lost = 0;
  let possibly = 0;
  const workloads = workloadsOf(record, period).filter(({ part }) => part !== SUBSCRIPTION);
  for (const { node, at, writes, acknowledgment, inFlight = 0 } of dropped) {
    const own = workloads.filter(({ covers }) => covers(node));
    const movedBy = (until: number): boolean =>
      own.length > 0 && own.every((workload) => hasMoved(workload, period, { node, until }));
    if (acknowledgment === 'received' || (acknowledgment === 'likely' && !movedBy(at))) {
      lost += writes - inFlight;
      possibly += inFlight;
    } else if (acknowledgment === 'unknown' || !movedBy(at - LINGER_MS)) possibly += writes;
    // A server needs a moment for a long backlog, so that alone does not show that a connection was left behind.
    else if (
      acknowledgment === 'likely' &&
      own.some((workload) => missing(workload, { ...period, until: at }) > 0)
    )
      possibly += writes;
  }
  return { lostWrites: lost, ...(possibly > 0 && { possiblyLostWrites: possibly }) };
}
