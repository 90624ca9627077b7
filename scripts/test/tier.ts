import { projectDir } from '../../test/lab/paths';
import { tryRun } from '../../test/lab/run';
import type { Project } from './projects.mjs';
import type { Need } from './setup';
import { runInProcess, type TierContext } from './tier-process';
import { type EngineName, NO_TESTS, type TestSet, type TierResult } from './tier-run';

/** A folder of test/, on one engine if it runs on several, or a static check. */
export interface Tier {
  /** By which it is asked for. */
  readonly name: string;
  readonly on?: EngineName;
  /** Unique: the name, with any engine but Docker. */
  readonly id: string;
  readonly needs: readonly Need[];
  /** What a part of it can be selected by: files and titles, titles only, or nothing, if it is a single check. */
  readonly selects: 'files' | 'titles' | 'nothing';
  /** The sets that it has tests for, besides `all`. It also runs when it is named. */
  readonly sets: readonly TestSet[];
  /** Its project in vitest.config.mts, if its files can run separately. */
  readonly project?: Project;
  run(context: TierContext): Promise<TierResult>;
}

const ALWAYS = ['core', 'merge', 'release'] as const;
const LONG = ['merge', 'release'] as const;
const RELEASE = ['release'] as const;

/** A tier that is the npm script of the same name. */
const script = (name: string): Tier => ({
  ...{ name, id: name, needs: [], selects: 'nothing', sets: ['core', 'merge'] },
  run: async () => {
    const limits = { timeoutMs: 5 * 60_000, cwd: projectDir };
    const { code, trouble, stdout, stderr } = await tryRun('npm', ['run', '--silent', name], limits);
    if (code !== 0) throw new Error(`${trouble ?? `exit status ${code}`}\n${stdout}${stderr}`);
    return { ...NO_TESTS, passed: 1 };
  },
});

function tests(name: Project, sets: readonly TestSet[], needs: readonly Need[], on?: EngineName): Tier {
  const id = on === undefined || on === 'docker' ? name : `${name}-${on}`;
  const project = on === 'built-in' ? (id as Project) : name;
  return {
    ...{ name, id, needs, selects: 'files', sets, project, ...(on && { on }) },
    run: (context) => runInProcess(id, context),
  };
}

const DOCKER: readonly Need[] = ['dist', 'engine', 'images'];
const BUILT_IN: readonly Need[] = ['apt', 'dist'];
const EDITOR: readonly Need[] = ['vsix', 'chromium', 'editor'];

const lint = script('lint');
const types = script('types');
const unit = tests('unit', ALWAYS, ['dist']);
const page = tests('page', ALWAYS, ['chromium']);
// It gets its own editor: the desktop one where there is a screen.
const host: Tier = {
  ...{ name: 'host', id: 'host', needs: DOCKER, selects: 'titles', sets: ALWAYS },
  run: (context) => runInProcess('host', context),
};
const engineBuiltIn = tests('engine', ALWAYS, BUILT_IN, 'built-in');
const engine = tests('engine', ALWAYS, DOCKER, 'docker');
const currentDocker = tests('engine', RELEASE, ['apt', 'docker', ...DOCKER], 'current-docker');
const podman = tests('engine', RELEASE, ['apt', 'docker', ...DOCKER], 'podman');
const journeyBuiltIn = tests('journey', LONG, [...BUILT_IN, ...EDITOR], 'built-in');
const journey = tests('journey', LONG, [...DOCKER, ...EDITOR], 'docker');
const builtIn = tests('built-in', LONG, [...BUILT_IN, ...EDITOR]);
const start = tests('start', LONG, ['engine', 'images', 'chromium', 'editor']);
const endurance = tests('endurance', RELEASE, ['engine', 'images']);
const kubernetes = tests('kubernetes', RELEASE, [...DOCKER, ...EDITOR]);
const windows = tests('windows', RELEASE, ['engine', 'images']);

/** Stages run one after another. The lanes of a stage run side by side and share the workers; a lane's tiers run in order. */
export type Stages = readonly (readonly (readonly Tier[])[])[];

const LAST_STAGES: Stages = [
  // One lane, although the engines differ: journeys accept the ports that the editor proposes, and two that run at once
  // would both find 6379 free on this machine.
  [[builtIn, journeyBuiltIn, journey]],
  // Alone, because it builds anew what the other tiers run.
  [[start]],
  // Most of its ten minutes are spent waiting.
  [[endurance], [currentDocker]],
  [[podman, windows]],
  [[kubernetes]],
];

/** The tests on servers mostly wait, which leaves time for the static checks. */
export const STAGES: Stages = [
  [[unit, page]],
  [[engineBuiltIn], [host, engine], [lint, types]],
  ...LAST_STAGES,
];

/** For a run with long tests on servers, which have enough files for all workers. What fails soonest comes first. */
export const LONG_STAGES: Stages = [
  [[lint], [types]],
  [[unit, page]],
  [[engineBuiltIn, host, engine]],
  ...LAST_STAGES,
];

export const TIERS: readonly Tier[] = LONG_STAGES.flat(2);
