import { median } from '../../test/lab/median';
import { filesOf, type Job } from './plan';
import type { TestSet } from './tier-run';
import core from './times/core.json';
import merge from './times/merge.json';
import release from './times/release.json';

export interface Shard {
  /** From 1. */
  readonly index: number;
  readonly count: number;
}

/** Seconds by "TIER FILE", and by "TIER" for a whole tier, as a run records them. */
export type Times = Readonly<Record<string, number>>;

const RECORDED: Readonly<Record<TestSet, readonly Times[]>> = {
  core: [core],
  merge: [merge],
  release: [release],
  all: [merge, release],
};

/** For the files of a tier that has no recorded time yet. */
const DEFAULT_SECONDS = 30;

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** @throws Error unless it is I/N, with I from 1 to N */
export function parseShard(words: string): Shard {
  const [index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(words)?.slice(1).map(Number) ?? [];
  if (index < 1 || index > count)
    throw new Error(`--shard ${words}: write I/N with I from 1 to N, for example --shard 2/6.`);
  return { index, count };
}

/** How long a file took in a run of this set; 0 if it is new. */
export const recordedSeconds = (set: TestSet, tier: string, file: string): number =>
  sum(RECORDED[set].map((times) => times[`${tier} ${file}`] ?? 0));

/** How long a file, or else the whole job, adds to a run. Files of a tier overlap, so each counts only in part. */
export function secondsOf({ tier, set }: Job, file?: string): number {
  const recorded = RECORDED[set].filter((times) => tier.id in times);
  if (recorded.length === 0) return DEFAULT_SECONDS;
  return sum(
    recorded.map((times) => {
      const whole = times[tier.id] ?? 0;
      const files = Object.entries(times).flatMap(([key, seconds]) =>
        key.startsWith(`${tier.id} `) ? seconds : [],
      );
      if (file === undefined) return whole;
      if (files.length === 0) return DEFAULT_SECONDS;
      // A file without a time is new, or has no test in this set. Counting it as a typical one is the smaller mistake.
      const own = times[`${tier.id} ${file}`] ?? median(files);
      return (own / (sum(files) || 1)) * whole;
    }),
  );
}

/**
 * One of several parts that take about equally long, and together are all jobs. The parts are consecutive stretches, so
 * that each needs the setup of few tiers.
 */
export function shardOf(jobs: readonly Job[], { index, count }: Shard): Job[] {
  const pieces = jobs.flatMap((job) =>
    (filesOf(job) ?? [undefined]).map((file) => ({ job, file, seconds: secondsOf(job, file) })),
  );
  const total = sum(pieces.map(({ seconds }) => seconds));
  let before = 0;
  const own = pieces.filter(({ seconds }) => {
    const middle = before + seconds / 2;
    before += seconds;
    return Math.min(count, Math.floor((middle / (total || 1)) * count) + 1) === index;
  });
  return [...Map.groupBy(own, ({ job }) => job)].map(([job, parts]) => ({
    ...job,
    filters: parts.flatMap(({ file }) => file ?? []),
  }));
}
