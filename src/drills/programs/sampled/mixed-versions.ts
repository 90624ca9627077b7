import type { ClientProgramIdentity } from '../../../core/model/observed/program-impact';
import { groupBy } from '../../../core/model/util/collections';
import { programKeyWithoutLibrary } from '../program-identity';
import type { ProgramRecord } from './program-log';
import {
  countMissingConnections,
  type ObservationPeriod,
  PROGRAM_GONE_TIMEOUT_MS,
  sampledWorkloadsOf,
} from './sampled-workloads';

// Servers before Redis 7.2 do not list client libraries. So during an upgrade, or with mixed versions, one program has a
// record without a library and another one with it.

export interface JoinedProgramRecord extends ProgramRecord {
  /** The identities under which the nodes have listed it. */
  readonly listedIdentities: readonly ClientProgramIdentity[];
  /** Other records that may be the same program. */
  readonly possiblySameRecords: readonly ProgramRecord[];
}

/** Joins the records that old and new servers have of the same program. */
export function joinRecordsAcrossServerVersions(
  records: readonly ProgramRecord[],
  period: ObservationPeriod,
): JoinedProgramRecord[] {
  return groupBy(records, ({ program }) => programKeyWithoutLibrary(program)).flatMap((group) => {
    const withoutLibrary = group.find(isLibraryUnknown);
    if (!withoutLibrary) return group.map((record) => toUnjoinedRecord(record, []));
    const withLibrary = group.filter((record) => record !== withoutLibrary);
    const matches = findRecordsOfSameProgram(withoutLibrary, withLibrary, period);
    if (matches.length === 0)
      return [
        toUnjoinedRecord(withoutLibrary, withLibrary),
        ...withLibrary.map((record) => toUnjoinedRecord(record, [withoutLibrary])),
      ];
    const otherRecords = withLibrary.filter((record) => !matches.includes(record));
    return [
      joinRecords(withoutLibrary, matches),
      ...otherRecords.map((record) => toUnjoinedRecord(record, [])),
    ];
  });
}

/** Whether the work that a program has stopped doing may go on under another of its possible identities. */
export function mayContinueUnderOtherIdentity(
  record: JoinedProgramRecord,
  period: ObservationPeriod,
): boolean {
  const workloads = sampledWorkloadsOf(record, period);
  return record.possiblySameRecords.some(({ servedSpans }) =>
    servedSpans.some(
      ({ node, connectionGroup, from, to }) =>
        to > period.faultAt &&
        // If one node listed both at the same time, one with a library name and one without, they are two programs.
        !record.servedSpans.some((span) => span.node === node && span.from <= to && span.to >= from) &&
        workloads.some(
          (workload) => workload.connectionGroup === connectionGroup && workload.coversNode(node),
        ),
    ),
  );
}

/** A client that names no library, and does its work on new servers, is known to be another program. */
const isLibraryUnknown = ({ nodesWithoutLibraryInfo, servedSpans }: ProgramRecord): boolean =>
  nodesWithoutLibraryInfo.size > 0 &&
  (servedSpans.length === 0 || servedSpans.some(({ node }) => nodesWithoutLibraryInfo.has(node)));

/**
 * Finds the records that are the same program as the one without a library. The result never has two records that are
 * known to be different programs, and that both worked before the event.
 */
function findRecordsOfSameProgram(
  withoutLibrary: ProgramRecord,
  withLibrary: readonly ProgramRecord[],
  period: ObservationPeriod,
): readonly ProgramRecord[] {
  const workedBeforeEvent = ({ servedSpans }: ProgramRecord): boolean =>
    servedSpans.some(({ from }) => from <= period.faultAt);
  const activeBefore = withLibrary.filter(workedBeforeEvent);
  const activeOnlyAfter = withLibrary.filter((record) => !workedBeforeEvent(record));
  if (!workedBeforeEvent(withoutLibrary)) {
    const candidates = activeBefore.length > 0 ? activeBefore : withLibrary;
    return candidates.length === 1 ? candidates : [];
  }
  if (activeBefore.length === 0 || activeOnlyAfter.some(({ servedSpans }) => servedSpans.length > 0))
    return activeOnlyAfter;
  // Both worked side by side. If they are two programs, one must not stand in for the other.
  return activeBefore.length === 1 && !hasLostConnections(joinRecords(withoutLibrary, activeBefore), period)
    ? activeBefore
    : [];
}

const hasLostConnections = (record: ProgramRecord, period: ObservationPeriod): boolean =>
  [period, ...(period.absentMasters ?? [])].some(({ until }) =>
    sampledWorkloadsOf(record, period).some(
      (workload) =>
        countMissingConnections(workload, { ...period, until }) > 0 ||
        workload.servedSpans.every(({ to }) => to < until - PROGRAM_GONE_TIMEOUT_MS),
    ),
  );

const toUnjoinedRecord = (
  record: ProgramRecord,
  possiblySameRecords: readonly ProgramRecord[],
): JoinedProgramRecord => ({
  ...record,
  listedIdentities: [record.program],
  possiblySameRecords,
});

function joinRecords(
  withoutLibrary: ProgramRecord,
  withLibrary: readonly ProgramRecord[],
): JoinedProgramRecord {
  const records = [withoutLibrary, ...withLibrary];
  const connections = sumByNode(records.map((record) => record.connectionCountByNode));
  const total = (counts: Iterable<number>): number => [...counts].reduce((sum, one) => sum + one, 0);
  return {
    program: ((withLibrary.length === 1 && withLibrary[0]) || withoutLibrary).program,
    listedIdentities: records.map(({ program }) => program),
    possiblySameRecords: [],
    servedSpans: records
      .flatMap(({ program: { library }, servedSpans }) => servedSpans.map((span) => ({ ...span, library })))
      .sort((a, b) => a.from - b.from),
    refusedSpans: records.flatMap(({ refusedSpans: refused }) => refused).sort((a, b) => a.from - b.from),
    connectionCountByNode: connections,
    blockingPeriodByConnection: new Map(
      records.flatMap(({ blockingPeriodByConnection }) => [...blockingPeriodByConnection]),
    ),
    peakConnections: Math.max(total(connections.values()), ...records.map((one) => one.peakConnections)),
    baselineRateByNode: sumByNode(records.map(({ baselineRateByNode }) => baselineRateByNode)),
    nodesWithoutLibraryInfo: withoutLibrary.nodesWithoutLibraryInfo,
  };
}

function sumByNode(maps: readonly ReadonlyMap<string, number>[]): Map<string, number> {
  const totals = new Map<string, number>();
  for (const map of maps) for (const [node, count] of map) totals.set(node, (totals.get(node) ?? 0) + count);
  return totals;
}
