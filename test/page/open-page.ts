import { beforeAll } from 'vitest';
import { type Opened, type Options, type Pages, startPages } from './browse';
import type { Bundle } from './bundle';

export type { Opened };

/** For tests of what an open console changes: the ids of calls, the first focus, and the cards' buttons. */
export const NO_CONSOLE: Options = { consoleLayout: { isHidden: true } };

/** One browser and one server for all test files that run one after another in a process. */
let started: Promise<Pages> | undefined;

/** Starts browser and server before the tests unless they are running. @returns what opens pages */
export function pages(): { open: (options?: Options) => Promise<Opened>; bundle: () => Bundle } {
  let all: Pages;
  beforeAll(async () => {
    started ??= startPages();
    all = await started;
  });
  return { open: (options) => all.open(options), bundle: () => all.bundle };
}
