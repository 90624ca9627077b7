import type { ProgramIdentity } from '../../../core/model/observed/program-impact';
import { groupBy } from '../../../core/model/util/collections';
import { keyWithoutLibrary } from '../program-identity';
import type { ProgramRecord } from './program-log';
import { GONE_MS, missing, type Period, workloadsOf } from './sampled-workloads';

// Servers before Redis 7.2 do not list client libraries. So during an upgrade, or with mixed versions, one program has a
// record without a library and another one with it.

export interface JoinedRecord extends ProgramRecord {
  /** The identities under which the nodes have listed it. */
  readonly listedAs: readonly ProgramIdentity[];
  /** Other records that may be the same program. */
  readonly lookalikes: readonly ProgramRecord[];
}

/** Joins the records that old and new servers have of the same program. */
export function joinAcrossVersions(records: readonly ProgramRecord[], period: Period): JoinedRecord[] {
  return groupBy(records, ({ program }) => keyWithoutLibrary(program)).flatMap((group) => {
    const unknown = group.find(isLibraryUnknown);
    if (!unknown) return group.map((record) => alone(record, []));
    const known = group.filter((record) => record !== unknown);
    const same = sameProgramAs(unknown, known, period);
    if (same.length === 0) return [alone(unknown, known), ...known.map((record) => alone(record, [unknown]))];
    const others = known.filter((record) => !same.includes(record));
    return [joined(unknown, same), ...others.map((record) => alone(record, []))];
  });
}

/** Whether the work that a program has stopped doing may go on under another of its possible identities. */
export function mayContinueAsLookalike(record: JoinedRecord, period: Period): boolean {
  const workloads = workloadsOf(record, period);
  return record.lookalikes.some(({ served }) =>
    served.some(
      ({ node, part, from, to }) =>
        to > period.at &&
        // If one node listed both at the same time, one with a library name and one without, they are two programs.
        !record.served.some((span) => span.node === node && span.from <= to && span.to >= from) &&
        workloads.some((workload) => workload.part === part && workload.covers(node)),
    ),
  );
}

/** A client that names no library, and does its work on new servers, is known to be another program. */
const isLibraryUnknown = ({ oldNodes, served }: ProgramRecord): boolean =>
  oldNodes.size > 0 && (served.length === 0 || served.some(({ node }) => oldNodes.has(node)));

/** Never two records that are known to be different programs, and both worked before the event. */
function sameProgramAs(
  unknown: ProgramRecord,
  known: readonly ProgramRecord[],
  period: Period,
): readonly ProgramRecord[] {
  const workedBefore = ({ served }: ProgramRecord): boolean => served.some(({ from }) => from <= period.at);
  const earlier = known.filter(workedBefore);
  const later = known.filter((record) => !workedBefore(record));
  if (!workedBefore(unknown)) {
    const candidates = earlier.length > 0 ? earlier : known;
    return candidates.length === 1 ? candidates : [];
  }
  if (earlier.length === 0 || later.some(({ served }) => served.length > 0)) return later;
  // Both worked side by side. If they are two programs, one must not stand in for the other.
  return earlier.length === 1 && !lacksConnections(joined(unknown, earlier), period) ? earlier : [];
}

const lacksConnections = (record: ProgramRecord, period: Period): boolean =>
  [period, ...(period.held ?? [])].some(({ until }) =>
    workloadsOf(record, period).some(
      (workload) =>
        missing(workload, { ...period, until }) > 0 ||
        workload.served.every(({ to }) => to < until - GONE_MS),
    ),
  );

const alone = (record: ProgramRecord, lookalikes: readonly ProgramRecord[]): JoinedRecord => ({
  ...record,
  listedAs: [record.program],
  lookalikes,
});

function joined(unknown: ProgramRecord, known: readonly ProgramRecord[]): JoinedRecord {
  const all = [unknown, ...known];
  const connections = sums(all.map((record) => record.connections));
  const total = (counts: Iterable<number>): number => [...counts].reduce((sum, one) => sum + one, 0);
  return {
    program: ((known.length === 1 && known[0]) || unknown).program,
    listedAs: all.map(({ program }) => program),
    lookalikes: [],
    served: all
      .flatMap(({ program: { library }, served }) => served.map((span) => ({ ...span, library })))
      .sort((a, b) => a.from - b.from),
    refused: all.flatMap(({ refused }) => refused).sort((a, b) => a.from - b.from),
    connections,
    consumers: new Map(all.flatMap(({ consumers }) => [...consumers])),
    mostConnections: Math.max(total(connections.values()), ...all.map((one) => one.mostConnections)),
    usualRates: sums(all.map(({ usualRates }) => usualRates)),
    oldNodes: unknown.oldNodes,
  };
}

function sums(maps: readonly ReadonlyMap<string, number>[]): Map<string, number> {
  const all = new Map<string, number>();
  for (const map of maps) for (const [node, count] of map) all.set(node, (all.get(node) ?? 0) + count);
  return all;
}
