import type { WorkloadEvidence } from '../evidence';
import { overdueAfterMs } from '../workloads/arrival-times';
import { SUBSCRIBER_CONNECTION_GROUP } from '../workloads/connection-activity';
import { SAMPLE_GAP_TOLERANCE_MS } from '../workloads/node-sample';
import type { ProgramRecord, RefusedSpan, ServedSpan } from './program-log';

export interface ObservationPeriod {
  /** When the event happened that may have affected programs, ms since 1970. */
  readonly faultAt: number;
  /** When observation ended, ms since 1970. */
  readonly until: number;
  /**
   * The shard of a node. In a cluster, a program can lose one shard and go on using the others. Slots that move from one
   * shard to another take their commands with them; then all nodes count as one shard.
   */
  readonly shardOf: (node: string) => number;
  /** A program counts as gone if its last interruption has lasted this long, in ms. */
  readonly goneAfterMs?: number;
  /** The masters that a drill has broken. */
  readonly faultedMasters?: readonly string[];
  readonly absentMasters?: readonly AbsentMaster[];
  /** The evidence of each program's commands when its time to move was up, by the program's key. */
  readonly workloadsAtFaultEnd?: ReadonlyMap<string, readonly WorkloadEvidence[]>;
}

/** A master that a drill kept away after it had been replaced, and until when (ms since 1970). */
export interface AbsentMaster {
  readonly node: string;
  readonly until: number;
}

/** Shorter pauses at the end of the observation may be coincidence. */
export const PROGRAM_GONE_TIMEOUT_MS = 3000;

/**
 * One part of a program on one shard, which has to be served for the program to work. A subscription works on any
 * shard.
 */
export interface SampledWorkload {
  readonly connectionGroup: string;
  readonly shard: number | undefined;
  readonly coversNode: (node: string) => boolean;
  readonly servedSpans: readonly ServedSpan[];
  readonly refusedSpans: readonly RefusedSpan[];
}

/** The workloads of a program that were going on at the event. */
export function sampledWorkloadsOf(
  { servedSpans, refusedSpans: refused, disconnectedAt }: ProgramRecord,
  { faultAt: at, shardOf }: ObservationPeriod,
): SampledWorkload[] {
  if (disconnectedAt !== undefined && disconnectedAt < at) return [];
  const workloads = new Map<string, SampledWorkload>();
  for (const { connectionGroup, node, from, to } of servedSpans) {
    const isSubscription = connectionGroup === SUBSCRIBER_CONNECTION_GROUP;
    const key = isSubscription ? connectionGroup : `${shardOf(node)} ${connectionGroup}`;
    if (from > at || workloads.has(key) || (isSubscription && to < at - PROGRAM_GONE_TIMEOUT_MS)) continue;
    const coversNode = (other: string): boolean => isSubscription || shardOf(other) === shardOf(node);
    workloads.set(key, {
      connectionGroup,
      shard: isSubscription ? undefined : shardOf(node),
      coversNode,
      servedSpans: servedSpans.filter(
        (span) => span.connectionGroup === connectionGroup && coversNode(span.node),
      ),
      refusedSpans: isSubscription ? [] : refused.filter((span) => coversNode(span.node) && span.to >= at),
    });
  }
  const ongoing = [...workloads.values()].filter((workload) => !hadWorkloadEndedBefore(workload, at));
  // A program that has nothing else may only be quiet.
  return ongoing.length > 0 ? ongoing : [...workloads.values()];
}

/** Whether work had stayed away for unusually long before the event, as that of a program's start does. */
function hadWorkloadEndedBefore({ servedSpans }: SampledWorkload, at: number): boolean {
  const spansBefore = servedSpans.filter(({ from }) => from <= at);
  const gaps = spansBefore.slice(1).map(({ from }, i) => from - (spansBefore[i]?.to ?? from));
  return (
    at - Math.max(...spansBefore.map(({ to }) => to)) >
    overdueAfterMs(Math.max(SAMPLE_GAP_TOLERANCE_MS / 2, ...gaps))
  );
}

/** Whether a node served one of these spans before the event. */
export const didNodeServeBeforeEvent = (
  served: readonly ServedSpan[],
  node: string,
  { faultAt: at }: ObservationPeriod,
): boolean => served.some((span) => span.node === node && span.from <= at);

/** Errors of a cluster that is down or redirects do not show that a program has found the new master. */
export const hasMovedToOtherNode = (
  { servedSpans, refusedSpans: refused }: Pick<SampledWorkload, 'servedSpans' | 'refusedSpans'>,
  { faultAt: at }: ObservationPeriod,
  { node, until }: AbsentMaster,
): boolean =>
  [...servedSpans, ...refused.filter(({ kind, code }) => kind === 'failing' && code !== 'CLUSTERDOWN')].some(
    (span) => span.node !== node && span.to > at && span.firstSampledAt <= until,
  );

/** How many fewer connections a workload uses in the end than at the event. */
export function countMissingConnections(
  { servedSpans }: SampledWorkload,
  { faultAt: at, until }: ObservationPeriod,
): number {
  const connectionsAt = (moment: number): number => {
    const startedSpans = servedSpans.filter(({ from }) => from <= moment);
    const lastServedAt = Math.min(moment, Math.max(...startedSpans.map(({ to }) => to)));
    const byNode = new Map(
      startedSpans
        .filter(({ to }) => to >= lastServedAt - SAMPLE_GAP_TOLERANCE_MS)
        .map((span) => [`${span.node} ${span.library}`, span.peakConnections]),
    );
    return [...byNode.values()].reduce((sum, one) => sum + one, 0);
  };
  return Math.max(0, connectionsAt(at) - connectionsAt(until));
}

/**
 * How many fewer connections waited for data in the end, or when a master was released, than at the event. A pool may
 * shrink, but a consumer that stays away has ended or hangs, unless it is busy with a long job.
 */
export function countMissingConsumers(
  { blockingPeriodByConnection }: ProgramRecord,
  { faultAt: at, until, absentMasters = [] }: ObservationPeriod,
): number {
  const consumersAt = (moment: number, withinMs: number): number =>
    [...blockingPeriodByConnection.values()].filter(
      ({ from, to }) => from <= moment && to >= moment - withinMs,
    ).length;
  const countsAfterwards = [until, ...absentMasters.map((one) => one.until)].map((moment) =>
    consumersAt(moment, PROGRAM_GONE_TIMEOUT_MS),
  );
  return Math.max(0, consumersAt(at, SAMPLE_GAP_TOLERANCE_MS) - Math.min(...countsAfterwards));
}
