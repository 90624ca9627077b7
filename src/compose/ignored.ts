/** Problems that the user has accepted, by an option or by a comment such as `# topology-lab-ignore masterauth, bind`. */

import { getOrCreate, oncePer } from '../core/model/util/cache';
import type { Span } from '../core/startup/traced';
import type { Problem } from './checks/check-context';
import { lineEnd, lineStart } from './edit/text-edit';
import { allServices } from './read/compare-readings';
import type { Service } from './read/model';
import type { LintRule } from './rules';
import type { Setup } from './setup';

export const IGNORE_COMMENT = 'topology-lab-ignore';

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

/** A comment counts in the project's Compose files, and in the file in which the problem is. */
export function isIgnored(
  { rule, member, span }: Pick<Problem, 'rule' | 'member' | 'span'>,
  setup: Setup,
  everywhere: readonly LintRule[] = [],
): boolean {
  const files = setup.projects.flatMap(({ roots }) => roots.map((root) => root.span.file));
  const isAbout = ({ rules, service }: Comment): boolean =>
    rules.includes(rule) && (service === undefined || service.name === member.service.name);
  return (
    everywhere.includes(rule) ||
    [...files, ...(span ? [span.file] : [])].some((file) => commentsIn(file, setup).some(isAbout))
  );
}
