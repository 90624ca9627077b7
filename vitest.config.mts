import { fileURLToPath } from 'node:url';
import { defineConfig, type TestUserConfig } from 'vitest/config';
import { CORES, PROJECT_FILES, type Project, WORKERS } from './scripts/test/projects.mts';

/** Modules are loaded once for all files, not anew for each, which would take as long as the short tests themselves. */
const together = { isolate: false };

/** The limits only guard against hanging. */
const onServers = (...setupFiles: string[]): TestUserConfig => ({
  setupFiles: ['test/lab/log-each-file.ts', 'test/lab/forget-passwords.ts', ...setupFiles],
  testTimeout: 180_000,
  hookTimeout: 180_000,
  // Vitest's own second is less than one request to a busy engine may take.
  expect: { poll: { timeout: 10_000 } },
  // An editor with its browser is enough for two cores, and would see the topologies of another.
  maxWorkers: 1,
});

const project = (name: Project | 'pictures', test: TestUserConfig) => ({
  extends: true as const,
  test: {
    name,
    include: name === 'pictures' ? ['test/pictures/**/*.test.ts'] : PROJECT_FILES[name],
    provide: { project: name },
    ...test,
  },
});

const PACK = 'test/journey/pack-once.ts';
const BUILT_IN_ENGINE = 'test/built-in/own-engine.ts';

export default defineConfig({
  test: {
    // A test has at most one of the first four, which say when it runs: see test/README.md.
    tags: [
      { name: 'core', description: 'A test on servers that also runs in `npm test`.' },
      { name: 'long', description: 'A unit or page test that `npm test` has no time for.' },
      { name: 'release', description: 'Runs in `test:release` and with `--changed`, not in `test:merge`.' },
      { name: 'weekly', description: 'Runs only in `test:all` and with `--changed`.' },
      { name: 'docker', description: 'Needs what the built-in engine cannot do.' },
      { name: 'prefer-docker', description: 'Runs on Docker where there is one.' },
      { name: 'posix', description: 'Needs sh, Unix sockets or file modes: not run on Windows.' },
      { name: 'linux', description: 'Needs /proc, GNU programs or OpenSSL: runs on Linux only.' },
    ],
    projects: [
      {
        // A few wait for seconds by design, which Vitest's own 5 s leave no room for on a busy machine.
        ...project('unit', { ...together, testTimeout: 60_000, maxWorkers: WORKERS }),
        resolve: {
          alias: { vscode: fileURLToPath(new URL('test/fixtures/offline/fake-vscode.ts', import.meta.url)) },
        },
      },
      project('page', {
        ...together,
        // Ten times what the slowest takes: shared processors were seen to be slower by a factor of five.
        testTimeout: 90_000,
        hookTimeout: 60_000,
        expect: { poll: { timeout: 10_000 } },
        maxWorkers: CORES,
      }),
      project('engine', { ...onServers('test/lab/own-events.ts'), ...together, maxWorkers: WORKERS }),
      // Here a server starts in 25 ms, while a Docker container costs a second of processor time.
      project('engine-built-in', {
        ...onServers('test/built-in/worker-engine.ts'),
        ...together,
        globalSetup: [BUILT_IN_ENGINE],
        maxWorkers: WORKERS,
      }),
      project('journey', { ...onServers(), globalSetup: [PACK] }),
      project('journey-built-in', { ...onServers(), globalSetup: [PACK, BUILT_IN_ENGINE] }),
      project('built-in', { ...onServers(), globalSetup: [BUILT_IN_ENGINE] }),
      project('start', onServers()),
      project('endurance', onServers()),
      project('kubernetes', {
        ...onServers(),
        globalSetup: [PACK, 'test/kubernetes/own-cluster.ts'],
        testTimeout: 300_000,
      }),
      project('windows', { ...onServers(), testTimeout: 600_000, hookTimeout: 900_000 }),
      // No tier: `npm run pictures` takes the pictures for the documentation anew.
      project('pictures', {
        ...onServers(),
        globalSetup: [PACK, 'test/pictures/own-engine.ts'],
        testTimeout: 300_000,
      }),
    ],
  },
});
