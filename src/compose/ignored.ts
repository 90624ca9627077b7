/** Problems that the user has accepted, by an option or by a comment such as `# topology-lab-ignore masterauth, bind`. */

import type { PatchedFile } from '../core/model/observed/next-start';
import { getOrCreate, groupBy, oncePer } from '../core/model/util/collections';
import type { Span } from '../core/startup/traced';
import type { Problem } from './checks/check-context';
import { indentAt, lineBreakOf, lineEnd, lineStart, withEdits } from './edit/text-edit';
import { allServices } from './read/compare-readings';
import type { Service } from './read/model';
import type { LintRule } from './rules';
import type { Setup } from './setup';

const IGNORE_COMMENT = 'topology-lab-ignore';

const COMMENT = new RegExp(
  String.raw`#[ \t]*${IGNORE_COMMENT}:?[ \t]+([a-z-]+(?:[ \t]*,[ \t]*[a-z-]+)*)`,
  'g',
);

interface Comment {
  readonly rules: readonly string[];
  /**
   * The service in which, or directly above which, the comment stands. Without one, the comment holds for all
   * services.
   */
  readonly service: Service | undefined;
}

const knownComments = oncePer((_: Setup) => new Map<string, Comment[]>());

function commentsIn(file: string, setup: Setup): Comment[] {
  return getOrCreate(knownComments(setup), file, () => {
    const content = setup.contentOf(file);
    const services = setup.projects.flatMap(allServices);
    return [...content.matchAll(COMMENT)].map(({ 1: rules = '', index }) => {
      const isAlone = content.slice(lineStart(content, index), index).trim() === '';
      const below = /^(?:[ \t]*#.*\r?\n)*[ \t]*/.exec(content.slice(index))?.[0].length ?? 0;
      const at = isAlone ? index + below : index;
      const contains = ({ file: own, start, end }: Span): boolean =>
        own === file && start <= at && at <= lineEnd(content, Math.max(start, end - 1));
      return {
        rules: rules.split(/[\s,]+/),
        service: services.find(({ extents }) => extents.some(contains)),
      };
    });
  });
}

/**
 * The files with a comment that accepts a rule, above each of some services. On the problem's own line, a comment could
 * become part of a command.
 */
export function withIgnoreComments(setup: Setup, rule: LintRule, services: readonly string[]): PatchedFile[] {
  const own = setup.projects.flatMap(allServices).filter(({ name }) => services.includes(name));
  return groupBy(own, ({ span }) => span.file).map((same) => {
    const { file } = same[0].span;
    const before = setup.contentOf(file);
    const edits = same.map(({ span: { start } }) => ({
      file,
      start: lineStart(before, start),
      end: lineStart(before, start),
      text: `${indentAt(before, start)}# ${IGNORE_COMMENT} ${rule}${lineBreakOf(before)}`,
    }));
    return { path: file, name: setup.machine.nameOf(file), before, after: withEdits(before, edits) };
  });
}

/** A comment counts in the project's Compose files, and in the file in which the problem is. */
export function isIgnored(
  { rule, member, span }: Pick<Problem, 'rule' | 'member' | 'span'>,
  setup: Setup,
  everywhere: readonly string[] = [],
): boolean {
  const files = setup.projects.flatMap(({ roots }) => roots.map((root) => root.span.file));
  const isAbout = ({ rules, service }: Comment): boolean =>
    rules.includes(rule) && (service === undefined || service.name === member.service.name);
  return (
    everywhere.includes(rule) ||
    [...files, ...(span ? [span.file] : [])].some((file) => commentsIn(file, setup).some(isAbout))
  );
}
