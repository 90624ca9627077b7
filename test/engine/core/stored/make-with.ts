import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { TopologyOptions } from '../../../../src/cli/library-types';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import type { Spec } from '../../../../src/core/model/spec';
import { activityEventText } from '../../../../src/core/stored/event-texts';
import type { ExerciseProgress } from '../../../../src/core/stored/exercise-progress';
import type { ConsoleEntry } from '../../../../src/learn/console/entry';
import { projectDir } from '../../../lab/paths';
import { run, tryRun } from '../../../lab/run';
import { Unavailable } from '../../../lab/unavailable';

const COMMITS = {
  '1.0.0': 'aaa90f8',
  '1.1.0': 'ab0aab8',
  '1.2.0': 'e6aad97b',
  '1.3.0': 'e87cf217',
  '1.4.0': '981da7d4',
  '1.5.0': 'b9a942b3',
  '1.6.0': '7be961a6',
  '1.7.0': '2f13f38a',
  '1.8.0': '32e77003',
  '2.0.0': '486183ad',
};

export type Release = keyof typeof COMMITS;

interface Made {
  readonly topologies: readonly {
    readonly id: string;
    readonly name: string;
    readonly nodes: readonly string[];
    readonly activity: readonly ActivityEntry[];
  }[];
  /** The workspace's storage, where 1.0.0 kept the activity. */
  readonly stored: Readonly<Record<string, unknown>>;
  readonly progress?: ExerciseProgress;
  readonly transcript?: readonly ConsoleEntry[];
  /** The names of the topologies that wait to be reused. */
  readonly offered: readonly string[];
  /** The name of the topology whose run has died. */
  readonly abandoned?: string;
  /** The activity after the act `splitBrain`. */
  readonly activity?: readonly ActivityEntry[];
}

export interface Wanted {
  readonly specs: readonly Spec[];
  /** Applied to each topology after its creation. */
  readonly changes?: Partial<Spec> | undefined;
  /** A replication exercise, whose first step is done. */
  readonly exerciseSpec?: Spec;
  /** Another exercise of the course, by the name of its file. Since 2.0.0. */
  readonly course?: string;
  /** Runs with `reuse`, and how long ago they ended. */
  readonly offers?: readonly { readonly options: TopologyOptions; readonly agoMs: number }[];
  /** A run that dies with the process. */
  readonly abandons?: TopologyOptions;
  /** Whether each topology goes through a drill, while a program uses it. */
  readonly drills?: boolean;
  /** Whether the process dies while it restores the backup of the first topology. */
  readonly interruptsRestore?: boolean;
  /** One operation on an existing topology or container. Since 1.5.0. */
  readonly act?:
    | readonly ['backUp', topology: string]
    | readonly ['stopAll', topology: string]
    | readonly [
        'stop' | 'kill' | 'startWithLoss' | 'dieInRestart' | 'dieInPause' | 'partition' | 'splitBrain',
        topology: string,
        nodeId: string,
      ]
    | readonly ['dieInRecreation', containerId: string];
}

/** A stored text of an event has an id, for which today's reader puts in the current wording. */
export const inCurrentWording = (activity: readonly unknown[]): unknown[] =>
  JSON.parse(JSON.stringify(activity), (_, value) => {
    if (!value?.key || !value.args) return value;
    const { id, ...rest } = value;
    return id ? { ...rest, key: activityEventText(id).key } : rest;
  });

/** Has the released code itself create the topologies. */
export async function makeWith(version: Release, wanted: Wanted): Promise<Made> {
  const folder = mkdtempSync(join(tmpdir(), 'release-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const commit = COMMITS[version];
  const limits = { timeoutMs: 180_000, cwd: folder };
  const paths = ['src', 'package.json', ...(version.startsWith('1.') ? [] : ['media/exercises'])];
  const archive = ['-C', projectDir, 'archive', '-o', join(folder, 'src.tar'), commit, ...paths];
  if ((await tryRun('git', archive, limits)).code !== 0) throw new Unavailable('a clone with its history');
  await run('tar', ['xf', 'src.tar'], limits);
  symlinkSync(join(projectDir, 'node_modules'), join(folder, 'node_modules'), 'junction');
  const driver = join(projectDir, 'test/engine/core/stored/use-release.cjs');
  return JSON.parse(
    await run(process.execPath, ['--import', 'tsx', driver, version, JSON.stringify(wanted)], limits),
  );
}
