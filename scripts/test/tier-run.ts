export interface TierResult {
  readonly passed: number;
  readonly failures: readonly TestFailure[];
  readonly notRun: readonly NotRun[];
  /** The seconds that each file took, with its imports and hooks. */
  readonly files: Readonly<Record<string, number>>;
}

export const NO_TESTS: TierResult = { passed: 0, failures: [], notRun: [], files: {} };

export interface TestFailure {
  /** Undefined if the failure is not that of one file. */
  readonly file?: string;
  readonly title?: string;
  readonly message: string;
}

/** A test or tier that this machine cannot run. */
export interface NotRun {
  /** The test's file; undefined for the whole tier. */
  readonly what?: string;
  readonly why: string;
  /** It is tagged for another operating system. */
  readonly isForOtherSystem?: boolean;
}

/**
 * `core` is what `npm test` runs. `merge` is all that guards a change, the core included. `release` is the rest,
 * except for the weekly tests, and `all` is everything.
 */
export const TEST_SETS = ['core', 'merge', 'release', 'all'] as const;
export type TestSet = (typeof TEST_SETS)[number];

/** The command that runs a set, ready for arguments. */
export const commandFor = (set: TestSet): string =>
  set === 'core' ? 'npm test --' : `npm run test:${set} --`;

export const ENGINES = ['docker', 'built-in', 'current-docker', 'podman'] as const;
export type EngineName = (typeof ENGINES)[number];

export interface Shard {
  /** From 1. */
  readonly index: number;
  readonly count: number;
}

export interface TierOptions {
  /** Parts of file names; empty: all files. */
  readonly filters: readonly string[];
  /** Parts of the names of files that another job runs. */
  readonly except?: readonly string[] | undefined;
  /** The part of the files to run, as Vitest divides them. */
  readonly shard?: Shard | undefined;
  /** Run only tests whose title contains this; undefined: all. */
  readonly title: string | undefined;
  readonly set: TestSet;
  /** Whether the built-in engine and Docker each run their share of these tests. */
  readonly isShared: boolean;
  /** The most files that may run at once, beside another tier. */
  readonly workers?: number;
}

/** What the process of a tier reports. */
export type TierMessage =
  | { readonly kind: 'progress'; readonly done: number; readonly files: number }
  | { readonly kind: 'failure' | 'note'; readonly text: string }
  | { readonly kind: 'result'; readonly result: TierResult };
