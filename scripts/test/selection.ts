import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { canInstallPackages } from '../../test/lab/debian';
import { projectDir } from '../../test/lab/paths';
import type { TierOptions } from './tier-run';

/** Selects tests by their tags, which vitest.config.mts explains. */
export interface Selection {
  /** In vitest's tag filter syntax. */
  readonly expression: string;
  /** The same condition, to distinguish tests that were skipped from tests that were not selected. */
  has(tags: readonly string[]): boolean;
  /** Whether a file may have such tests. Vitest would import it to learn its tags, which takes more than a second. */
  mayBeIn?(source: string): boolean;
}

const isCore = (tags: readonly string[]): boolean => tags.includes('core') && !tags.includes('all');
const mentionsCore = (source: string): boolean =>
  /\bCORE\b|\bonRows\b|'core'|@module-tag core/.test(source) && !source.includes('@module-tag slow');

const EVERYTHING: Selection = { expression: '', has: () => true };
const USUAL: Selection = { expression: '!all', has: (tags) => !tags.includes('all') };
const CORE: Selection = {
  expression: 'core && !all && !slow',
  has: (tags) => isCore(tags) && !tags.includes('slow'),
  mayBeIn: mentionsCore,
};
/** Of `engine`, if there is Docker and the built-in engine takes the rest. */
const ON_DOCKER: Selection = {
  expression: 'docker || (core && !all)',
  has: (tags) => tags.includes('docker') || isCore(tags),
  mayBeIn: (source) => /CORE|DOCKER|onRows|('|@module-tag )(core|docker)/.test(source),
};
const ON_BUILT_IN: Selection = {
  expression: '!docker && (all || !core)',
  has: (tags) => !ON_DOCKER.has(tags),
  mayBeIn: (source) => !source.includes('@module-tag docker'),
};
const ON_CURRENT_DOCKER: Selection = {
  expression: `current-docker || (${CORE.expression})`,
  has: (tags) => tags.includes('current-docker') || CORE.has(tags),
  // Swarm tests start engines of their own, which would be the machine's version again.
  mayBeIn: (source) =>
    source.includes('current-docker') || (mentionsCore(source) && !source.includes('Swarm.make(')),
};

/** Projects that take long: `npm test` runs only their tests tagged as core. */
const LONG = new Set(['engine', 'journey']);

export function selectionFor(project: string, { all, title }: TierOptions): Selection {
  if (project === 'servers') return ON_BUILT_IN;
  if (project === 'current-docker') return title === undefined ? ON_CURRENT_DOCKER : USUAL;
  // A test that is asked for by its title runs even if it is not a core test.
  if (!all) return LONG.has(project) && title === undefined ? CORE : USUAL;
  return project === 'engine' && canInstallPackages() ? ON_DOCKER : EVERYTHING;
}

/** The files worth importing for a selection; empty: all files. */
export function filesFor(project: string, { mayBeIn }: Selection): string[] {
  if (!mayBeIn) return [];
  const folder = project === 'journey' ? 'journey' : 'engine';
  return globSync(`test/${folder}/**/*.test.ts`, { cwd: projectDir }).filter((file) =>
    mayBeIn(readFileSync(join(projectDir, file), 'utf8')),
  );
}
