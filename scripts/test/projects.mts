import { availableParallelism } from 'node:os';

/** The files of each project of vitest.config.mts. */
export const PROJECT_FILES = {
  unit: ['test/unit/**/*.test.ts'],
  page: ['test/page/**/*.test.ts'],
  engine: ['test/engine/**/*.test.ts'],
  'engine-built-in': ['test/engine/**/*.test.ts'],
  journey: ['test/journey/**/*.test.ts'],
  'journey-built-in': ['test/journey/**/*.test.ts'],
  // What holds on Docker holds on the built-in engine.
  'built-in': [
    'test/built-in/**/*.test.ts',
    'test/engine/core/docker/{containers,events,exec,networks,uploads}.test.ts',
    'test/engine/topologies/create/create.test.ts',
  ],
  start: ['test/start/**/*.test.ts'],
  endurance: ['test/endurance/**/*.test.ts'],
  kubernetes: ['test/kubernetes/**/*.test.ts'],
  windows: ['test/windows/**/*.test.ts'],
};

export type Project = keyof typeof PROJECT_FILES;

/** More gain little, because one Docker engine serves all workers. */
const MOST_CORES = 7;

export const CORES = Math.min(availableParallelism(), MOST_CORES);

/** Tests often wait, so one more worker than cores is still no overload. */
export const WORKERS = CORES + 1;

/** How many test files may run at once, this one included. */
export function workersFor(file: string): number {
  // It keeps every core busy itself.
  if (file.endsWith('/busy-machine.test.ts')) return 1;
  // They compare a drill's times with those of real clients, which time out by themselves if they wait for a core.
  return /^test\/engine\/drills\/(programs|drill)\//.test(file) ? CORES : WORKERS;
}
