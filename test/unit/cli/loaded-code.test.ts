import { buildSync } from 'esbuild';
import { expect, test } from 'vitest';

const { inputs } = buildSync({
  entryPoints: ['src/cli/main.ts'],
  bundle: true,
  platform: 'node',
  packages: 'external',
  metafile: true,
  write: false,
}).metafile;

/** The files and libraries that are loaded before a command begins. */
function loadedBy(command: string): string[] {
  const loaded = new Set(['src/cli/start.ts', `src/cli/topologies/${command}.ts`]);
  for (const file of loaded)
    for (const { path, kind } of inputs[file]?.imports ?? []) if (kind !== 'dynamic-import') loaded.add(path);
  return [...loaded];
}

test.each([
  [
    'ls',
    /^(yaml|zod)|compose\/checks|operations\/(create|drill|lifecycle|take-down|backup)|findings\/evaluate-rules/,
  ],
  ['status', /^(yaml|zod)|compose\/checks|operations\/(create|drill|lifecycle|take-down|backup)/],
  ['run', /^yaml|compose\/checks|operations\/(drill|lifecycle|take-down|backup)|redis\/forwarder/],
])('%s starts without the code of other features', (command, unwanted) => {
  const loaded = loadedBy(command);
  expect(loaded).toContain('src/core/monitor/engine-monitor.ts');
  expect(loaded.filter((file) => unwanted.test(file))).toEqual([]);
});
