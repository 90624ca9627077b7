import { existsSync } from 'node:fs';
import { join, normalize } from 'node:path';
import { expect, it } from 'vitest';
import { readJson } from '../../../fixtures/offline/project-files';
import { SUITES_FILE } from '../../../lab/editor/host-bundle';
import { projectDir } from '../../../lab/paths';

interface Task {
  readonly label: string;
  readonly script?: string;
  readonly args?: readonly string[];
  readonly dependsOn?: string;
}

const { tasks } = readJson<{ tasks: readonly Task[] }>('.vscode/tasks.json');
const { configurations } = readJson<{
  configurations: readonly { readonly args: readonly string[]; readonly preLaunchTask: string }[];
}>('.vscode/launch.json');
const labels = tasks.map(({ label }) => label);

it('the preLaunchTask of every F5 configuration exists, and so do the scripts of the tasks', () => {
  const { scripts } = readJson<{ scripts: Record<string, string> }>('package.json');
  for (const { preLaunchTask } of configurations) expect(labels).toContain(preLaunchTask);
  for (const { script, args = [], dependsOn } of tasks) {
    if (script) expect(scripts).toHaveProperty([script]);
    if (dependsOn) expect(labels).toContain(dependsOn);
    for (const file of args.filter((arg) => arg.endsWith('.ts')))
      expect(existsSync(join(projectDir, file)), file).toBe(true);
  }
});

it('F5 runs the tests where they are bundled', () => {
  const [tests] = configurations.flatMap(({ args }) => args.filter((arg) => arg.includes('TestsPath=')));
  expect(normalize(tests ?? '').replace(/\$\{workspaceFolder\}/, projectDir)).toBe(
    `--extensionTestsPath=${SUITES_FILE}`,
  );
});
