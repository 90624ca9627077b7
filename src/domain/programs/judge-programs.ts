import { SUBSCRIPTION } from './connection-work';
import type { DroppedWrites } from './dropped-writes';
import {
  type JoinedRecord,
  joinAcrossVersions,
  keyWithoutLibrary,
  mayContinueAsLookalike,
} from './mixed-versions';
import { NOTICED_MS, type ProgramImpact, type Refusal, wasObserved, worstFirst } from './program-impact';
import { type ProgramRecord, programKey, type RefusedSpan } from './program-log';
import { isLasting, isNew, longestBreak, withoutFailures } from './sampled-breaks';
import { lossOf } from './sampled-losses';
import {
  GONE_MS,
  type Held,
  hasMoved,
  missing,
  missingConsumers,
  type Period,
  usedBefore,
  workloadsOf,
} from './sampled-workloads';

/** A program whose commands were refused this recently is still trying. ms */
const STILL_MS = 5000;

/** Works out from samples what happened to each program, those that fared worst first. */
export function programImpacts(
  records: readonly ProgramRecord[],
  dropped: readonly DroppedWrites[],
  period: Period,
): ProgramImpact[] {
  const all = new Map(records.map((record) => [programKey(record.program), record]));
  for (const { program } of dropped)
    if (!all.has(programKey(program))) all.set(programKey(program), { ...UNLISTED, program });
  return (
    joinAcrossVersions([...all.values()], period)
      .map((record) => {
        const keys = record.listedAs.map(programKey);
        const own = dropped.filter(({ program }) => keys.includes(programKey(program)));
        return { ...withDoubts(impactOn(record, period), record, period), ...lossOf(record, own, period) };
      })
      // Such as a health check, or a connection that has only just been opened.
      .filter((one) => wasObserved(one) || one.name !== '' || one.library !== '')
      .filter((one, _, programs) => wasObserved(one) || !programs.some((other) => isPartOf(one, other)))
      .sort(worstFirst)
  );
}

/** On a busy server, a connection can be listed when it has sent its name, but not yet its library and version. */
const isPartOf = (one: ProgramImpact, other: ProgramImpact): boolean =>
  keyWithoutLibrary(one) === keyWithoutLibrary(other) &&
  one.library !== other.library &&
  (one.library === '' || other.library.split(' ').includes(one.library));

/** A program that seems to have gone or hung may only have moved to a node that lists it differently. */
function withDoubts(impact: ProgramImpact, record: JoinedRecord, period: Period): ProgramImpact {
  const { hung, ending, outcome } = impact;
  const isMissed = ending === 'disconnected' || ending === 'silent' || (hung && outcome !== 'gone');
  return isMissed && mayContinueAsLookalike(record, period)
    ? { ...impact, hung: undefined, ending: undefined, isAmbiguous: true }
    : impact;
}

const UNLISTED = {
  served: [],
  refused: [],
  connections: new Map(),
  consumers: new Map(),
  mostConnections: 1,
  usualRates: new Map(),
  oldNodes: new Set<string>(),
};

/** Longer than the commands with which a program starts are seen. ms */
const STEADY_MS = 1500;

/** Whether a program has been served for a while without a break, or at three separate times. */
export const worksSteadily = ({ served }: ProgramRecord): boolean =>
  served.some(
    ({ node, part, from, to }) =>
      to - from >= STEADY_MS || served.filter((span) => span.node === node && span.part === part).length >= 3,
  );

/** The programs that worked with a master before the event, and do not yet use another node instead. */
export const strandedPrograms = (
  records: readonly ProgramRecord[],
  period: Period,
  held: Held,
): ProgramRecord[] =>
  joinAcrossVersions(records, period).filter((record) =>
    workloadsOf(record, period).some(
      (workload) =>
        usedBefore(workload.served, held.node, period) &&
        (!hasMoved(workload, period, held) ||
          missing(workload, period) > 0 ||
          missingConsumers(record, { ...period, until: held.until }) > 0),
    ),
  );

function impactOn(record: JoinedRecord, period: Period): ProgramImpact {
  const { program, refused, connections, mostConnections } = record;
  const { at, until, held = [] } = period;
  const workloads = workloadsOf(record, period).map((workload) => {
    const rate = [...record.usualRates].reduce(
      (sum, [node, one]) => sum + (workload.covers(node) ? one : 0),
      0,
    );
    const usualMs = rate > 0 && workload.part !== SUBSCRIPTION ? 1000 / rate : 0;
    const isStranded = held.some(
      (one) => usedBefore(workload.served, one.node, period) && !hasMoved(workload, period, one),
    );
    return { ...workload, isStranded, ...longestBreak(withoutFailures(workload, period), usualMs, period) };
  });
  const [worst] = workloads.toSorted((a, b) => Number(a.isOver) - Number(b.isOver) || b.forMs - a.forMs);
  const refusals = refused.filter(({ to }) => to >= at);
  const lasting = (kind: RefusedSpan['kind']): RefusedSpan | undefined =>
    refusals.findLast((span) => span.kind === kind && isNew(span, period) && isLasting(span, period));
  const hung = workloads.some(({ isStranded, forMs }) => isStranded && forMs > 0);
  const stuck = workloads.filter(({ isOver, isStranded, forMs }) => !isOver || (isStranded && forMs > 0));
  const subscriptions = stuck.filter(({ part }) => part === SUBSCRIPTION).length;
  const told = {
    ...program,
    connections: mostConnections,
    perSecond: rateBefore(record, at),
    refusals: totals(refusals),
    ...(hung && { hung }),
    ...(subscriptions > 0 &&
      ({ stuckSubscriptions: subscriptions === stuck.length ? 'only' : 'also' } as const)),
  };
  const none = { silentMs: 0, fromMs: 0, ending: undefined };
  const failing = lasting('failing');
  // It may have been idle before, or have used another shard.
  if (failing && until - failing.from > GONE_MS && worst?.isOver !== false) {
    const silence = { silentMs: Math.round(until - failing.from), fromMs: Math.round(failing.from - at) };
    return { ...told, ...silence, outcome: 'gone', node: failing.node, ending: 'refused' };
  }
  if (!worst || (worst.forMs === 0 && workloads.some(({ isStranded }) => isStranded)))
    return { ...told, ...none, outcome: 'idle', node: undefined };
  const silence = { silentMs: Math.round(worst.forMs), fromMs: Math.round(worst.from - at) };
  if (worst.isOver) {
    // One that was listed in several ways has reconnected, however short the break was.
    const isJoined = record.listedAs.length > 1;
    const missingConnections = workloads.reduce(
      (sum, workload) => sum + (workload.forMs > 0 || isJoined ? missing(workload, period) : 0),
      0,
    );
    const consumers = missingConsumers(record, period);
    const suspectedError = lasting('doubtful')?.code;
    const pauseMs = Math.round(Math.max(...workloads.map((workload) => workload.pauseMs)));
    return {
      ...told,
      ...silence,
      outcome: worst.forMs === 0 ? 'unaffected' : 'back',
      node: worst.node,
      ending: undefined,
      ...(missingConnections > 0 && { missingConnections }),
      ...(consumers > 0 && { missingConsumers: consumers }),
      ...(suspectedError && { suspectedError }),
      ...(pauseMs > Math.max(NOTICED_MS, silence.silentMs) && { pauseMs }),
    };
  }
  const still = refusals.findLast(({ to, kind }) => kind !== 'doubtful' && until - to <= STILL_MS);
  const connected = [...connections.keys()].find(worst.covers);
  const ending = still ? 'refused' : connected === undefined ? 'disconnected' : 'silent';
  return { ...told, ...silence, outcome: 'gone', node: still?.node ?? connected, ending };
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
  const nodes = [...new Set(before.map(({ node }) => node))];
  const rate = nodes.reduce((sum, name) => {
    const spans = before.filter(({ node }) => node === name);
    const ms = Math.max(...spans.map(({ to }) => to)) - Math.min(...spans.map(({ from }) => from));
    const commands = spans.reduce((total, span) => total + (span.commands ?? 0), 0);
    return sum + (ms > 0 ? (commands * 1000) / ms : (usualRates.get(name) ?? 0));
  }, 0);
  return Math.round(rate * 10) / 10;
}
