/** Keeps a fix from harming the other projects that read its files. What is right with one overlay may be wrong without it. */

import { basename, dirname, join } from 'node:path';
import { groupBy } from '../../core/model/util/group-by';
import { nameOf } from '../checks/check-context';
import { isRedis } from '../checks/groups';
import { changedMembers } from '../edit/edit-effects';
import { filesBelow } from '../projects/files-below';
import type { ProjectFiles } from '../projects/project-files';
import { mayMount } from '../read/container-files';
import { readable } from '../read/limits';
import type { Member } from '../setup';
import type { LintProblem } from './lint-result';
import type { Linter } from './linter';
import { defaultProject, type ProjectChoice } from './project-choice';
import { isComposeName, projectOfFile } from './project-of-file';

const SEARCH = { depth: 4, entries: 5000 };

/** The top of the repository, if that is near. */
function topOf(folder: string, machine: ProjectFiles): string {
  const above = [folder, dirname(folder), dirname(dirname(folder)), dirname(dirname(dirname(folder)))];
  return above.find((one) => (machine.kindOf(join(one, '.git')) ?? 'absent') !== 'absent') ?? folder;
}

/** The other projects in and around a project's folder, whether or not the user has asked about them. */
export function projectsNear(
  own: ProjectChoice,
  known: readonly ProjectChoice[],
  machine: ProjectFiles,
): ProjectChoice[] {
  const files = [...new Set([own.folder, topOf(own.folder, machine)])]
    .flatMap((folder) => filesBelow(folder, machine.log, SEARCH).files)
    .filter((file) => isComposeName(basename(file)));
  const found = [...new Set(files)]
    .filter((file) => !known.some((one) => one.files.includes(file)))
    .flatMap((file) => readable(() => projectOfFile(file, machine, own.envFiles)) ?? []);
  const usual = readable(() => defaultProject(own.folder, machine, own.envFiles)) ?? [];
  return groupBy([known, usual, found].flat(), ({ files }) => files.join())
    .map(([one]) => one)
    .filter(({ files }) => files.length > 0 && files.join() !== own.files.join());
}

type Judged = Pick<Linter, 'setup' | 'result'>;

export interface SharedEdit {
  readonly files: readonly string[];
  /** The Compose files of the project that is fixed. */
  readonly ownFiles: readonly string[];
  readonly mustBeSafe: boolean;
}

const problemsOf = ({ result }: Judged, name: string): LintProblem[] =>
  result.problems.filter(({ services }) => services.includes(name));

const isAlike = (a: LintProblem, b: LintProblem): boolean => a.rule === b.rule && a.setting === b.setting;

/** An edit may change a service of another project only to cure a problem that it has there too. */
export function isHarmed(
  before: Judged,
  after: Judged,
  { files, ownFiles, mustBeSafe }: SharedEdit,
): boolean {
  const isOwn = ({ service }: Member): boolean => ownFiles.includes(service.span.file);
  const isUnread = (one: Member): boolean =>
    !isOwn(one) &&
    one.start.kind === 'script' &&
    isRedis(one) &&
    files.some(
      (file) =>
        !ownFiles.includes(file) &&
        mayMount({ mounts: one.service.mounts.filter(({ kind }) => kind === 'bind') }, file),
    );
  if (after.setup.members.some(isUnread)) return true;
  const changed = changedMembers(before.setup, after.setup);
  return before.setup.members.some((member) => {
    const old = problemsOf(before, nameOf(member));
    const current = problemsOf(after, nameOf(member));
    const cured = old.filter((one) => !current.some((other) => isAlike(one, other)));
    const added = current.filter(
      (one) => !old.some((other) => isAlike(one, other) && other.severity === one.severity),
    );
    // Fixing one error can reveal the next: with the right address, a replica may turn out to lack a password.
    // The edit has not caused that.
    const isUncovered = isOwn(member) && cured.length > 0;
    if (
      added.some(({ severity, rule }) => rule === 'master-address' || (severity === 'error' && !isUncovered))
    )
      return true;
    if (!changed.includes(member)) return false;
    if (mustBeSafe) return !cured.some(({ fixIsSafe }) => fixIsSafe);
    return (
      !isOwn(member) &&
      (cured.length === 0 || after.result.notChecked.length > before.result.notChecked.length)
    );
  });
}
