import type { PatchedFile } from '../../core/model/observed/next-start';
import { groupBy } from '../../core/model/util/group-by';
import { indentAt, lineBreakOf, lineStart, withEdits } from '../edit/text-edit';
import { IGNORE_COMMENT } from '../ignored';
import { ProjectFiles } from '../projects/project-files';
import { allServices } from '../read/compare-readings';
import { readProject } from '../read/project';
import { type LintOptions, ProjectLint } from './lint-project';
import type { LintProblem } from './lint-result';
import { labelsOf, type ProjectChoice } from './project-choice';

/**
 * The files with a comment that accepts a problem, above each service that has it. On the problem's own line, a comment
 * could become part of a command. Writes nothing.
 * @returns undefined if those comments would not accept it
 * @throws Failure
 */
export function acceptingComments(
  choice: ProjectChoice,
  problem: LintProblem,
  options: LintOptions,
): PatchedFile[] | undefined {
  const machine = new ProjectFiles([choice], options.log, options.unsaved);
  const names = allServices(readProject(labelsOf(choice, machine), machine))
    .filter(({ name }) => problem.services.includes(name))
    .map(({ span }) => span);
  const files = groupBy(names, ({ file }) => file).map((spans): PatchedFile => {
    const { file } = spans[0];
    const before = machine.read(file) ?? '';
    const edits = spans.map(({ start }) => ({
      file,
      start: lineStart(before, start),
      end: lineStart(before, start),
      text: `${indentAt(before, start)}# ${IGNORE_COMMENT} ${problem.rule}${lineBreakOf(before)}`,
    }));
    return { path: file, name: machine.nameOf(file), before, after: withEdits(before, edits) };
  });
  if (!files.every(({ path }) => machine.mayWrite(path))) return undefined;
  const unsaved = (file: string) => files.find(({ path }) => path === file)?.after ?? options.unsaved?.(file);
  const { problems } = new ProjectLint(choice, { ...options, unsaved }).result;
  return problems.some(({ id }) => id === problem.id) ? undefined : files;
}
