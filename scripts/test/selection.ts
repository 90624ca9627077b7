import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDir } from '../../test/lab/paths';
import TEST_FILES from './test-files.json';
import type { TestSet, TierOptions } from './tier-run';

/** A project of vitest.config.mts, which takes its files from the same table. */
export type Project = keyof typeof TEST_FILES;

/** Selects tests by their tags, which vitest.config.mts explains. */
export interface Selection {
  /** In vitest's tag filter syntax; empty: every test. */
  readonly expression: string;
  /** The same condition, to distinguish tests that were skipped from tests that were not selected. */
  has(tags: readonly string[]): boolean;
  /** Whether a file may have such tests. Vitest would import it to learn its tags, which takes more than a second. */
  mayBeIn(source: string): boolean;
}

const FOR_RELEASE = /\bRELEASE\b|\b(forRelease|on(Every)?Servers?)\(/;

/** What gives tests a tag besides its name in quotes or in `@module-tag`: the exports of test/fixtures/variants.ts. */
const GIVEN_BY: Readonly<Record<string, RegExp>> = {
  core: /CORE\b|\bonRows\b/,
  slow: /\bSLOW_CORE\b/,
  all: FOR_RELEASE,
  docker: /\bDOCKER\b/,
  'prefer-docker': /\bDOCKER_CORE\b/,
  release: FOR_RELEASE,
};

const isOnFile = (name: string, source: string): boolean =>
  new RegExp(`@module-tag ${name}$`, 'm').test(source);

const tag = (name: string): Selection => ({
  expression: name,
  has: (tags) => tags.includes(name),
  mayBeIn: (source) =>
    isOnFile(name, source) || source.includes(`'${name}'`) || GIVEN_BY[name]?.test(source) === true,
});

const not = (name: string): Selection => ({
  expression: `!${name}`,
  has: (tags) => !tags.includes(name),
  mayBeIn: (source) => !isOnFile(name, source),
});

function and(...parts: Selection[]): Selection {
  const expressions = parts.map(({ expression }) => expression).filter(Boolean);
  return {
    expression: expressions.length > 0 ? `(${expressions.join(' && ')})` : '',
    has: (tags) => parts.every((part) => part.has(tags)),
    mayBeIn: (source) => parts.every((part) => part.mayBeIn(source)),
  };
}

const or = (...parts: Selection[]): Selection => ({
  expression: `(${parts.map(({ expression }) => expression).join(' || ')})`,
  has: (tags) => parts.some((part) => part.has(tags)),
  mayBeIn: (source) => parts.some((part) => part.mayBeIn(source)),
});

const EVERYTHING = and();
const QUICK = and(not('all'), not('release'));
const QUICK_CORE = and(tag('core'), not('slow'), QUICK);
const CORE: Selection = {
  ...QUICK_CORE,
  mayBeIn: (source) => QUICK_CORE.mayBeIn(source.replaceAll('SLOW_CORE', '')),
};

const LONG_SETS: Readonly<Record<Exclude<TestSet, 'core'>, Selection>> = {
  merge: not('release'),
  release: tag('release'),
  all: EVERYTHING,
};

/** How `engine` and `servers` divide the tests. On Docker, each container costs a second of processor time. */
const SHARES = {
  engine: or(tag('docker'), and(tag('core'), not('all'), or(tag('prefer-docker'), tag('slow')))),
  servers: and(not('docker'), or(not('core'), tag('all'), and(not('prefer-docker'), not('slow')))),
};

/** Likewise for journeys. Two on one engine would see each other's topologies, so each engine runs one at a time. */
const JOURNEY_SHARES = {
  journey: or(tag('core'), tag('docker'), tag('prefer-docker'), tag('release')),
  'journey-built-in': and(not('core'), not('docker'), not('prefer-docker'), not('release')),
};

const ON_OTHER_ENGINE = or(tag('current-docker'), {
  ...CORE,
  // Swarm tests start engines of their own, which would be the machine's version again.
  mayBeIn: (source) => CORE.mayBeIn(source) && !source.includes('Swarm.make('),
});

export type Scope = Pick<TierOptions, 'set' | 'title' | 'withServers'>;

export function selectionFor(project: Project, { set, title, withServers }: Scope): Selection {
  if (project === 'current-docker' || project === 'podman')
    return title === undefined ? ON_OTHER_ENGINE : not('all');
  if (project === 'endurance' || project === 'windows') return EVERYTHING;
  const hasCore = project === 'engine' || project === 'servers' || project === 'journey';
  // A test that is asked for by its title runs even if it is not a core test.
  if (set === 'core' && title !== undefined) return project === 'servers' ? not('docker') : not('all');
  const wanted = set !== 'core' ? LONG_SETS[set] : hasCore ? CORE : QUICK;
  if (project === 'journey-built-in' || (project === 'journey' && withServers))
    return and(wanted, JOURNEY_SHARES[project]);
  const isShared = project === 'servers' || (project === 'engine' && withServers);
  return isShared ? and(wanted, SHARES[project]) : wanted;
}

/** The files of a project that may have tests of a selection, sorted, with forward slashes. */
export const filesFor = (project: Project, { mayBeIn }: Selection, root = projectDir): string[] =>
  globSync(TEST_FILES[project], { cwd: root })
    .map((file) => file.replaceAll('\\', '/'))
    .filter((file) => mayBeIn(readFileSync(join(root, file), 'utf8')))
    .sort();
