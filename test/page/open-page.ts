import { afterAll, beforeAll } from 'vitest';
import { type Opened, type Options, type Pages, startPages } from './browse';
import type { Bundle } from './bundle';

export type { Opened };

/** For tests of what an open console changes: the ids of calls, the first focus, and the cards' buttons. */
export const NO_CONSOLE: Options = { consoleLayout: { isHidden: true } };

/** One browser and one server for all test files that run one after another in a process. */
let started: Promise<Pages> | undefined;

interface Opener {
  readonly open: (options?: Options) => Promise<Opened>;
  /** One page for those tests of a file that only show snapshots and read them. They do not close it. */
  readonly shared: () => Promise<Opened>;
  readonly bundle: () => Bundle;
}

/** Starts browser and server before the tests unless they are running. */
export function pages(): Opener {
  let all: Pages;
  let shared: Opened | undefined;
  afterAll(() => shared?.close());
  beforeAll(async () => {
    started ??= startPages();
    all = await started;
  });
  return {
    open: (options) => all.open(options),
    shared: async () => (shared ??= await all.open()),
    bundle: () => all.bundle,
  };
}
