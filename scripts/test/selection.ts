import type { Project } from './projects.mjs';
import type { TestSet, TierOptions } from './tier-run';

/** The tags that say when a test runs; it has at most one. The other tags say what it needs. */
export const SET_TAGS: readonly string[] = ['core', 'long', 'release', 'weekly'];

/** Selects tests by their tags, which vitest.config.mts explains. */
export interface Selection {
  /** In Vitest's tag filter syntax; empty: every test. */
  readonly expression: string;
  /** The same condition, to distinguish tests that were skipped from tests that were not selected. */
  has(tags: readonly string[]): boolean;
  /** False if no test with these tags is selected, whatever further tags it has. */
  mayHave(tags: readonly string[]): boolean;
}

const tag = (name: string): Selection => ({
  expression: name,
  has: (tags) => tags.includes(name),
  mayHave: () => true,
});

export function not(name: string): Selection {
  const has = (tags: readonly string[]): boolean => !tags.includes(name);
  return { expression: `!${name}`, has, mayHave: has };
}

export function and(...parts: Selection[]): Selection {
  const expressions = parts.map(({ expression }) => expression).filter(Boolean);
  return {
    expression: expressions.length > 0 ? `(${expressions.join(' && ')})` : '',
    has: (tags) => parts.every((part) => part.has(tags)),
    mayHave: (tags) => parts.every((part) => part.mayHave(tags)),
  };
}

const anyOf = (names: readonly string[]): Selection => ({
  expression: `(${names.join(' || ')})`,
  has: (tags) => names.some((name) => tags.includes(name)),
  mayHave: () => true,
});

const IN_MERGE = and(not('release'), not('weekly'));

const LONG_SETS: Readonly<Record<Exclude<TestSet, 'core'>, Selection>> = {
  merge: IN_MERGE,
  // No test has both tags, but only `not` spares the import of the weekly files.
  release: and(tag('release'), not('weekly')),
  all: and(),
};

/** The tags of the tests that stay on Docker when the built-in engine runs the others. */
const ON_DOCKER: Readonly<Record<string, readonly string[]>> = {
  engine: ['docker', 'prefer-docker'],
  journey: ['docker', 'prefer-docker', 'release'],
};

export type Scope = Pick<TierOptions, 'set' | 'title' | 'isShared'>;

/** Whether only tests with the tag `core` are wanted. A test that is asked for by its title runs without it. */
export const wantsCoreTag = (project: Project, { set, title }: Scope): boolean =>
  set === 'core' && title === undefined && project.startsWith('engine');

export function selectionFor(project: Project, scope: Scope): Selection {
  if (['endurance', 'windows', 'kubernetes'].includes(project)) return and();
  const quick = scope.title === undefined ? and(IN_MERGE, not('long')) : IN_MERGE;
  const inSet = scope.set === 'core' ? quick : LONG_SETS[scope.set];
  const wanted = wantsCoreTag(project, scope) ? and(inSet, tag('core')) : inSet;
  // `engine` runs these on Docker.
  if (project === 'built-in') return and(wanted, not('docker'));
  const onDocker = ON_DOCKER[project.replace(/-built-in$/, '')];
  if (!onDocker || !scope.isShared) return wanted;
  return project.endsWith('-built-in') ? and(wanted, ...onDocker.map(not)) : and(wanted, anyOf(onDocker));
}
