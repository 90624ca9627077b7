import type { WorkEvidence } from '../evidence';
import { SUBSCRIPTION } from '../forwarded/connection-work';
import { overdueAfterMs } from '../work/arrival-times';
import { JOINED_MS } from './node-sample';
import type { ProgramRecord, RefusedSpan, Span } from './program-log';

export interface Period {
  /** When the event happened that may have affected programs, ms since 1970. */
  readonly at: number;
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
  readonly failed?: readonly string[];
  readonly held?: readonly AbsentMaster[];
  /** How the commands of each program were doing when that time was up, by the program's key. */
  readonly workAtRelease?: ReadonlyMap<string, readonly WorkEvidence[]>;
}

/** A master that a drill kept away after it had been replaced, and until when (ms since 1970). */
export interface AbsentMaster {
  readonly node: string;
  readonly until: number;
}

/** Shorter pauses at the end of the observation may be coincidence. ms */
export const GONE_MS = 3000;

/** What has to work for a program to work: one of its parts, on one shard. A subscription works on any. */
export interface SampledWorkload {
  readonly part: string;
  readonly shard: number | undefined;
  readonly covers: (node: string) => boolean;
  readonly served: readonly Span[];
  readonly refused: readonly RefusedSpan[];
}

/** The workloads of a program that were going on at the event. */
export function workloadsOf(
  { served, refused, leftAt }: ProgramRecord,
  { at, shardOf }: Period,
): SampledWorkload[] {
  if (leftAt !== undefined && leftAt < at) return [];
  const workloads = new Map<string, SampledWorkload>();
  for (const { part, node, from, to } of served) {
    const isSubscription = part === SUBSCRIPTION;
    const key = isSubscription ? part : `${shardOf(node)} ${part}`;
    if (from > at || workloads.has(key) || (isSubscription && to < at - GONE_MS)) continue;
    const covers = (other: string): boolean => isSubscription || shardOf(other) === shardOf(node);
    workloads.set(key, {
      part,
      shard: isSubscription ? undefined : shardOf(node),
      covers,
      served: served.filter((span) => span.part === part && covers(span.node)),
      refused: isSubscription ? [] : refused.filter((span) => covers(span.node) && span.to >= at),
    });
  }
  const lasting = [...workloads.values()].filter((workload) => !hadEnded(workload, at));
  // A program that has nothing else may only be quiet.
  return lasting.length > 0 ? lasting : [...workloads.values()];
}

/** Whether work had stayed away for unusually long before the event, as that of a program's start does. */
function hadEnded({ served }: SampledWorkload, at: number): boolean {
  const before = served.filter(({ from }) => from <= at);
  const gaps = before.slice(1).map(({ from }, i) => from - (before[i]?.to ?? from));
  return at - Math.max(...before.map(({ to }) => to)) > overdueAfterMs(Math.max(JOINED_MS / 2, ...gaps));
}

/** Whether a node served one of these spans before the event. */
export const usedBefore = (served: readonly Span[], node: string, { at }: Period): boolean =>
  served.some((span) => span.node === node && span.from <= at);

/** Errors of a cluster that is down or redirects do not show that a program has found the new master. */
export const hasMoved = (
  { served, refused }: Pick<SampledWorkload, 'served' | 'refused'>,
  { at }: Period,
  { node, until }: AbsentMaster,
): boolean =>
  [...served, ...refused.filter(({ kind, code }) => kind === 'failing' && code !== 'CLUSTERDOWN')].some(
    (span) => span.node !== node && span.to > at && span.seenAt <= until,
  );

/** How many fewer connections a workload uses in the end than at the event. */
export function missing({ served }: SampledWorkload, { at, until }: Period): number {
  const count = (moment: number): number => {
    const begun = served.filter(({ from }) => from <= moment);
    const last = Math.min(moment, Math.max(...begun.map(({ to }) => to)));
    const byNode = new Map(
      begun
        .filter(({ to }) => to >= last - JOINED_MS)
        .map((span) => [`${span.node} ${span.library}`, span.connections]),
    );
    return [...byNode.values()].reduce((sum, one) => sum + one, 0);
  };
  return Math.max(0, count(at) - count(until));
}

/**
 * How many fewer connections waited for data in the end, or when a master was released, than at the event. A pool may
 * shrink, but a consumer that stays away has ended or hangs, unless it is busy with a long job.
 */
export function missingConsumers({ consumers }: ProgramRecord, { at, until, held = [] }: Period): number {
  const count = (moment: number, withinMs: number): number =>
    [...consumers.values()].filter(({ from, to }) => from <= moment && to >= moment - withinMs).length;
  const afterwards = [until, ...held.map((one) => one.until)].map((moment) => count(moment, GONE_MS));
  return Math.max(0, count(at, JOINED_MS) - Math.min(...afterwards));
}
