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
  const loaded = new Set(['src/cli/start.ts', `src/cli/${command}.ts`]);
  for (const file of loaded)
    for (const { path, kind } of inputs[file]?.imports ?? []) if (kind !== 'dynamic-import') loaded.add(path);
  return [...loaded];
}

const OPERATIONS =
  'drills/drill/inject-fault|start-stop/(shut-down|lifecycle)|backup/(restore/|restore-backup|load-seed|create-backup)';

test.each([
  [
    'topologies/ls',
    `^(yaml|zod)|compose/checks|create/create-topology|${OPERATIONS}|findings/evaluate-rules`,
  ],
  ['diagnosis/status', `^(yaml|zod)|compose/checks|create/create-topology|${OPERATIONS}`],
  ['run/run', `^yaml|compose/checks|${OPERATIONS}|drills/forwarder`],
])('%s starts without the code of other features', (command, unwanted) => {
  const loaded = loadedBy(command);
  expect(loaded).toContain('src/core/monitor/engine-monitor.ts');
  expect(loaded.filter((file) => new RegExp(unwanted).test(file))).toEqual([]);
});
