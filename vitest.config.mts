import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import TEST_FILES from './scripts/test/test-files.json' with { type: 'json' };

/**
 * On the built-in engine, a server starts in 25 ms; a Docker container costs a second of CPU time. This many workers keep
 * two cores busy, and more would only make tests time out.
 */
const builtInWorkers = 5;

/** Modules are loaded once for all files, not anew for each, which would take as long as the short tests themselves. */
const together = { isolate: false };

const engineTests = {
  ...together,
  include: TEST_FILES.engine,
  setupFiles: ['test/engine/own-events.ts'],
  // Only a guard against hanging: several files share the processor, so a test takes several times as long as alone.
  testTimeout: 180_000,
  hookTimeout: 120_000,
  // vitest's own second is less than one request to a busy engine may take.
  expect: { poll: { timeout: 10_000 } },
};

/** One file at a time: an editor or sixty servers are enough for two cores. */
const serial = { fileParallelism: false, maxWorkers: 1 };

/** Most of the time they wait, for servers or for the next frame. What each file makes has names and ports of its own. */
const pairs = { fileParallelism: true, maxWorkers: 2 };

export default defineConfig({
  test: {
    tags: [
      { name: 'long', description: 'Not in `npm test`, only in the long sets.' },
      { name: 'release', description: 'Runs in `npm run test:release` instead of `test:merge`.' },
      { name: 'core', description: 'Of `servers`, `engine` and `journey`: what `npm test` runs.' },
      {
        name: 'slow',
        description: 'Takes a core test out of `npm test`; `test:merge` still runs it on Docker.',
      },
      { name: 'docker', description: 'Is about what the built-in engine refuses: runs on Docker only.' },
      {
        name: 'prefer-docker',
        description: 'A core test or a journey that runs on Docker, although the built-in engine could.',
      },
      {
        name: 'current-docker',
        description: 'Also runs on the newest Docker and on Podman, as core tests do.',
      },
      { name: 'posix', description: 'Needs sh, Unix sockets or file modes: not run on Windows.' },
      { name: 'linux', description: 'Needs /proc, GNU programs or OpenSSL: runs on Linux only.' },
    ],
    projects: [
      {
        extends: true,
        resolve: {
          alias: { vscode: fileURLToPath(new URL('test/fixtures/offline/fake-vscode.ts', import.meta.url)) },
        },
        test: {
          name: 'unit',
          include: TEST_FILES.unit,
          // A few wait for seconds by design, which vitest's own 5 s leave no room for on a busy machine.
          testTimeout: 60_000,
          // By default, one core would be left idle.
          maxWorkers: '100%',
          ...together,
        },
      },
      {
        extends: true,
        test: {
          name: 'engine',
          ...engineTests,
          fileParallelism: true,
          maxWorkers: process.env.LAB_ENGINE === 'built-in' ? builtInWorkers : 3,
        },
      },
      // The tests of `engine` that are about servers, which start and stop many times faster here than in Docker.
      {
        extends: true,
        test: {
          name: 'servers',
          ...engineTests,
          globalSetup: ['test/built-in/own-engine.ts'],
          setupFiles: ['test/built-in/worker-engine.ts', 'test/built-in/worker-priority.ts'],
          fileParallelism: true,
          maxWorkers: builtInWorkers,
        },
      },
      // The core of `engine` again; scripts/test/current-docker-run.ts provides the engine.
      { extends: true, test: { name: 'current-docker', ...engineTests, maxWorkers: 3 } },
      // Likewise; scripts/test/podman-run.ts provides the engine.
      { extends: true, test: { name: 'podman', ...engineTests, maxWorkers: 3 } },
      {
        extends: true,
        test: {
          name: 'windows',
          include: TEST_FILES.windows,
          testTimeout: 600_000,
          hookTimeout: 900_000,
          ...serial,
        },
      },
      // What holds on Docker holds on the built-in engine.
      {
        extends: true,
        test: {
          name: 'built-in',
          include: TEST_FILES['built-in'],
          globalSetup: ['test/built-in/own-engine.ts'],
          // There are journeys among them.
          testTimeout: 180_000,
          hookTimeout: 120_000,
          ...serial,
        },
      },
      // Long and quiet: what must not happen while nothing does.
      {
        extends: true,
        test: {
          name: 'endurance',
          include: TEST_FILES.endurance,
          hookTimeout: 180_000,
          ...serial,
        },
      },
      {
        extends: true,
        test: {
          name: 'page',
          include: TEST_FILES.page,
          // Ten times what the slowest takes: shared processors were seen to be slower by a factor of five.
          testTimeout: 90_000,
          hookTimeout: 60_000,
          expect: { poll: { timeout: 10_000 } },
          ...pairs,
          ...together,
        },
      },
      {
        extends: true,
        test: {
          name: 'journey',
          include: TEST_FILES.journey,
          globalSetup: ['test/journey/pack-once.ts'],
          testTimeout: 180_000,
          hookTimeout: 180_000,
          ...serial,
        },
      },
      // The journeys that are about the editor rather than the engine.
      {
        extends: true,
        test: {
          name: 'journey-built-in',
          include: TEST_FILES['journey-built-in'],
          globalSetup: ['test/journey/pack-once.ts', 'test/built-in/own-engine.ts'],
          testTimeout: 180_000,
          hookTimeout: 180_000,
          ...serial,
        },
      },
      { extends: true, test: { name: 'start', include: TEST_FILES.start, testTimeout: 180_000, ...serial } },
      // No tier of `npm test`: `npm run pictures` takes README's pictures anew.
      {
        extends: true,
        test: {
          name: 'pictures',
          include: ['test/pictures/**/*.test.ts'],
          globalSetup: ['test/journey/pack-once.ts', 'test/pictures/own-engine.ts'],
          testTimeout: 300_000,
          hookTimeout: 180_000,
          ...serial,
        },
      },
    ],
  },
});
