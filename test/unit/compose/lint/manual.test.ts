// Runs the examples of docs/lint.md, and checks what the page says about their fixes.
import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { LINT_RULES } from '../../../../src/compose/rules';
import { readText } from '../../../fixtures/offline/project-files';
import { nextStart, type Options, type Running } from '../project';
import { type Files, found, gaps, linterOf } from './project';

const PAGE = readText('docs/lint.md');

const BASES: Files = Object.fromEntries(
  [...PAGE.matchAll(/^```(?:yaml|text)\n# (\S+)\n(.*?)^```/gms)].map(([, name, body]) => [name, body]),
);

const SECTIONS = PAGE.split(/^### /m)
  .slice(1)
  .map((section) => ({
    rule: section.slice(0, section.indexOf('\n')),
    kind: /^\*\*(.+?)\.\*\* \S/m.exec(section)?.[1],
    diff: /^```diff\n(.*?)^```/ms.exec(section)?.[1] ?? '',
  }));

/** The project on one side of a diff. */
function filesOf(diff: string, side: '-' | '+'): Files {
  const lines = diff.replace(side === '-' ? /^\+.*\n/gm : /^-.*\n/gm, '').replace(/^[-+ ]/gm, '');
  const [[base, shown] = ['', ''], ...others] = [...lines.matchAll(/^@@ (\S+) @@\n([^@]*)/gm)].map(
    ([, name = '', body = '']) => [name, body] as const,
  );
  const project = parse(BASES[base] ?? '');
  for (const [name, keys] of Object.entries<object | null>(parse(shown) ?? {}))
    project.services[name] = keys ? { ...project.services[name], ...keys } : undefined;
  return {
    'compose.yaml': stringify(project, { lineWidth: 0 }),
    'sentinel.conf': BASES['sentinel.conf'] ?? '',
    ...Object.fromEntries(others),
  };
}

interface Servers extends Options {
  nodes: Record<string, Running | Running['role']>;
  /** What runs once the right example is started, if that differs. */
  cured?: Servers['nodes'];
}

const WITHOUT_SLOTS: Running = { role: 'cluster', slotsAssigned: 0, keys: 0 };

const MODULES = {
  modulePaths: ['/usr/local/lib/redis/modules'],
  configFile: '/redis.conf',
  exitMessage: undefined,
  lines: ['loadmodule /usr/local/lib/redis/modules/rejson.so'],
};

/** What runs, for the rules that need servers. */
const SERVERS: Record<string, Servers> = {
  'cluster-create-failed': {
    nodes: { a: WITHOUT_SLOTS, b: WITHOUT_SLOTS, c: WITHOUT_SLOTS, init: 'exited' },
    cured: { a: 'cluster', b: 'cluster', c: 'cluster' },
  },
  'duplicate-module': {
    nodes: { master: 'master', replica: { role: 'stopped', evidence: { duplicateModules: MODULES } } },
  },
  'open-port': { nodes: { master: 'master', replica: 'replica' }, repaired: [{ rule: 'demoted-master' }] },
  'runtime-change': {
    nodes: { master: 'master', replica: { role: 'replica', repaired: ['replica-priority'] } },
  },
  'stop-signal': {
    nodes: { master: { role: 'master', processId: 7, parent: 'sh' }, replica: 'replica' },
    cured: { master: { role: 'master', processId: 1 }, replica: 'replica' },
  },
};

test('each rule has an example, under the heading to which the editor links', () => {
  const explained = SECTIONS.filter(({ diff }) => diff).map(({ rule }) => rule);
  expect(explained.sort()).toEqual([...LINT_RULES].sort());
});

describe.each(SECTIONS.filter(({ rule }) => !SERVERS[rule]))('$rule', ({ rule, kind, diff }) => {
  test('the wrong example has the problem, and the kind of fix that the page names', () => {
    const linter = linterOf(filesOf(diff, '-'));
    const isFixedBy = (scope: 'safe' | 'all') =>
      linter.planFix(scope).fix?.fixedProblems.some((one) => one.rule === rule);
    expect(linter.result.problems.map((one) => one.rule)).toContain(rule);
    expect(isFixedBy('safe') ? 'Safe fix' : isFixedBy('all') ? 'Offered fix' : 'By hand').toBe(kind);
  });

  test('the right example is checked in full, and has no problem', () => {
    const files = filesOf(diff, '+');
    expect([...found(files), ...gaps(files)]).toEqual([]);
    expect(linterOf(files).result.redisServiceNames).not.toEqual([]);
  });
});

describe.each(Object.entries(SERVERS))(
  '%s, with running servers',
  (rule, { nodes, cured = nodes, ...options }) => {
    const { kind, diff = '' } = SECTIONS.find((one) => one.rule === rule) ?? {};

    test('the wrong example has the problem, and the kind of fix that the page names', () => {
      const { problems } = nextStart(filesOf(diff, '-'), nodes, options);
      expect(problems.map((one) => one.rule)).toEqual([rule]);
      expect(problems[0]?.isPatched ? 'Fix by `repair`' : 'By hand').toBe(kind);
    });

    test('the right example is checked in full, and has no problem', () => {
      expect(nextStart(filesOf(diff, '+'), cured, options)).toMatchObject({
        wereFilesRead: true,
        problems: [],
        notChecked: [],
      });
    });
  },
);
