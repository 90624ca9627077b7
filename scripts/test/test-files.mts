import type { TestSpecification, Vitest } from 'vitest/node';
import type { Project } from './projects.mjs';
import { type Selection, wantsCoreTag } from './selection';
import type { TierOptions } from './tier-run';

/** Vitest parses these files first, because importing one takes a hundred times longer. */
const ON_SERVERS = /^(engine|journey|built-in|start)/;

/**
 * The files that may have selected tests. Vitest's parser sees a file's `@module-tag`, and tags that are written in a call
 * of `test` or `describe`; it does not see those that a table or a helper gives.
 */
export async function filesToRun(
  vitest: Vitest,
  project: Project,
  options: TierOptions,
  selection: Selection,
): Promise<TestSpecification[]> {
  const { filters, except = [] } = options;
  const found = await vitest.globTestSpecifications([...filters]);
  const files = found.filter(({ moduleId }) => !except.some((file) => moduleId.endsWith(`/${file}`)));
  if (!ON_SERVERS.test(project)) return files;
  const modules = await vitest.parseSpecifications(files);
  const wanted = modules.filter((module) => {
    if (wantsCoreTag(project, options))
      return module.children.allTests().some(({ tags }) => selection.has(tags));
    // The reported module has no getter for its tags.
    return selection.mayHave((module as unknown as { task: { tags?: string[] } }).task.tags ?? []);
  });
  vitest.state.filesMap.clear();
  return files.filter((file) => wanted.some(({ moduleId }) => moduleId === file.moduleId));
}
