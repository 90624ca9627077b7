/** Problems that the user has accepted, by an option or by a comment such as `# topology-lab-ignore masterauth, bind`. */

import type { PatchedFile } from '../core/model/observed/next-start';
import { getOrCreate, groupBy, memoizeByObject } from '../core/model/util/collections';
import type { SourceSpan } from '../core/startup/traced';
import type { ComposeProblem } from './problem';
import { allServicesOfProject } from './read/compare-readings';
import type { ComposeService } from './read/model';
import { applyTextEdits, indentAt, lineBreakOf, lineEndOffset, lineStartOffset } from './read/text-edit';
import type { LintRule } from './rules';
import type { ComposeSetup } from './setup';

const IGNORE_KEYWORD = 'topology-lab-ignore';

const IGNORE_COMMENT_PATTERN = new RegExp(
  String.raw`#[ \t]*${IGNORE_KEYWORD}:?[ \t]+([a-z-]+(?:[ \t]*,[ \t]*[a-z-]+)*)`,
  'g',
);

interface IgnoreComment {
  readonly rules: readonly string[];
  /**
   * The service in which, or directly above which, the comment stands. Without one, the comment holds for all
   * services.
   */
  readonly service: ComposeService | undefined;
}

const ignoreCommentCacheOf = memoizeByObject((_: ComposeSetup) => new Map<string, IgnoreComment[]>());

function ignoreCommentsIn(file: string, setup: ComposeSetup): IgnoreComment[] {
  return getOrCreate(ignoreCommentCacheOf(setup), file, () => {
    const content = setup.contentOf(file);
    const services = setup.projects.flatMap(allServicesOfProject);
    return [...content.matchAll(IGNORE_COMMENT_PATTERN)].map(({ 1: rules = '', index }) => {
      const isOnOwnLine = content.slice(lineStartOffset(content, index), index).trim() === '';
      const distanceToCode = /^(?:[ \t]*#.*\r?\n)*[ \t]*/.exec(content.slice(index))?.[0].length ?? 0;
      const offset = isOnOwnLine ? index + distanceToCode : index;
      const containsComment = ({ file: spanFile, start, end }: SourceSpan): boolean =>
        spanFile === file && start <= offset && offset <= lineEndOffset(content, Math.max(start, end - 1));
      return {
        rules: rules.split(/[\s,]+/),
        service: services.find(({ definitionSpans }) => definitionSpans.some(containsComment)),
      };
    });
  });
}

/**
 * Returns the files with a comment that ignores a rule above each of the services. On the problem's own line, a comment
 * could become part of a command.
 */
export function filesWithIgnoreComments(
  setup: ComposeSetup,
  rule: LintRule,
  serviceNames: readonly string[],
): PatchedFile[] {
  const selectedServices = setup.projects
    .flatMap(allServicesOfProject)
    .filter(({ name }) => serviceNames.includes(name));
  return groupBy(selectedServices, ({ span }) => span.file).map((servicesInFile) => {
    const { file } = servicesInFile[0].span;
    const before = setup.contentOf(file);
    const edits = servicesInFile.map(({ span: { start } }) => ({
      file,
      start: lineStartOffset(before, start),
      end: lineStartOffset(before, start),
      newText: `${indentAt(before, start)}# ${IGNORE_KEYWORD} ${rule}${lineBreakOf(before)}`,
    }));
    return {
      path: file,
      name: setup.fileSystem.displayNameOf(file),
      before,
      after: applyTextEdits(before, edits),
    };
  });
}

/** A comment counts in the project's Compose files, and in the file in which the problem is. */
export function isProblemIgnored(
  { rule, member, span }: Pick<ComposeProblem, 'rule' | 'member' | 'span'>,
  setup: ComposeSetup,
  globallyIgnoredRules: readonly string[] = [],
): boolean {
  const files = setup.projects.flatMap(({ yamlRoots }) => yamlRoots.map((root) => root.span.file));
  const coversProblem = ({ rules, service }: IgnoreComment): boolean =>
    rules.includes(rule) && (service === undefined || service.name === member.service.name);
  return (
    globallyIgnoredRules.includes(rule) ||
    [...files, ...(span ? [span.file] : [])].some((file) => ignoreCommentsIn(file, setup).some(coversProblem))
  );
}
