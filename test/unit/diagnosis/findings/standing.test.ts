import { expect, test } from 'vitest';
import {
  shortDiagnosis,
  topologyHealthWithFindings,
} from '../../../../src/core/model/health/topology-health';
import { render } from '../../../../src/core/model/text';
import {
  ALL_RULES,
  evaluateRules,
  evaluateRulesWithoutDelay,
} from '../../../../src/diagnosis/findings/evaluate-rules';
import { renderDiagnosisMarkdown } from '../../../../src/diagnosis/reports/diagnostics-report';
import {
  answering,
  changed,
  cluster,
  replication,
  replicaWith,
  stopped,
  watched,
  withEvidence,
} from '../../../fixtures/offline/broken';
import { master } from '../../../fixtures/offline/observed';

const twoMasters = () => changed(replication(), { n2: answering(master()) });
const writable = { n1: answering(replicaWith(0, { readOnly: false })) };

test('every rule has a unique id', () => {
  expect(new Set(ALL_RULES.map((r) => r.id)).size).toBe(ALL_RULES.length);
});

test('a problem that may be transient is reported only once it has lasted, and its timer resets when it ends', () => {
  const first = evaluateRules(twoMasters(), new Map(), 1000);
  expect(first.findings).toEqual([]);
  const soon = evaluateRules(twoMasters(), first.firstSeenByFindingId, 20_999);
  expect(soon.findings).toEqual([]);
  const late = evaluateRules(twoMasters(), soon.firstSeenByFindingId, 21_000);
  expect(late.findings.map((f) => [f.rule, f.since])).toEqual([['two-masters', 1000]]);
  const well = evaluateRules(replication(), late.firstSeenByFindingId, 22_000);
  expect([well.findings, well.firstSeenByFindingId.size]).toEqual([[], 0]);
});

test('an unfinished topology has only that finding, and a fully stopped one has none', () => {
  expect(evaluateRulesWithoutDelay({ ...twoMasters(), state: 'incomplete' }, 1)).toMatchObject([
    { rule: 'unfinished-creation', remedy: { repair: { kind: 'finishCreation' } } },
  ]);
  const t = replication();
  expect(evaluateRulesWithoutDelay({ ...t, nodes: t.nodes.map(stopped) }, 1)).toEqual([]);
});

test('a topology with an unfinished change is not healthy', () => {
  const unfinishedChange = {
    fields: ['image'],
    directives: [],
    restarting: true,
    leaving: [],
    rebalance: false,
  };
  const t = { ...replication(), unfinishedChange };
  const findings = evaluateRulesWithoutDelay(t, 1);
  expect(findings).toMatchObject([{ rule: 'unfinished-change' }]);
  expect(topologyHealthWithFindings(t, findings).level).toBe('warning');
});

test('the most severe finding comes first, and is the headline of the health', () => {
  const t = changed(twoMasters(), writable);
  const found = evaluateRulesWithoutDelay(t, 1);
  expect(found.map((f) => f.severity)).toEqual(['error', 'warning']);
  const { level, sentence } = topologyHealthWithFindings(t, found);
  expect([level, render(sentence)]).toEqual([
    'error',
    '2 nodes claim to be master: n0, n2 (and 1 other problem)',
  ]);
  expect(render(shortDiagnosis(t, found))).toBe('2 nodes claim to be master: n0, n2 (and 1 other problem)');
});

test('a node’s problem that no finding covers is added to the health, and a covered one is not repeated', () => {
  const t = changed(replication(), { ...writable, n2: stopped });
  expect(render(topologyHealthWithFindings(t, evaluateRulesWithoutDelay(t, 1)).sentence)).toBe(
    'n1 is a replica but accepts writes; n2: stopped',
  );
  const down = changed(replication(), {
    n1: answering(replicaWith(0, { linkStatus: 'down', linkDownSeconds: 9 })),
  });
  expect(render(topologyHealthWithFindings(down, evaluateRulesWithoutDelay(down, 1)).sentence)).toBe(
    'n1 is not connected to its master 10.0.0.2:6379, although the master responds',
  );
});

test('only findings count as other problems; what only the nodes show is named', () => {
  const found = evaluateRulesWithoutDelay(changed(replication(), writable), 1);
  const unlinked = changed(replication(), {
    ...writable,
    n2: answering(replicaWith(0, { linkStatus: 'down', linkDownSeconds: 1 })),
  });
  expect(render(topologyHealthWithFindings(unlinked, found).sentence)).toBe(
    'n1 is a replica but accepts writes; n2: disconnected from its master',
  );
  const two = [...found, ...found.map((one) => ({ ...one, id: 'another' }))];
  expect(render(topologyHealthWithFindings(changed(unlinked, { n2: stopped }), two).sentence)).toBe(
    'n1 is a replica but accepts writes (and 1 other problem); n2: stopped',
  );
});

test('a diagnostics report has versions, nodes, findings and views, and no secret', () => {
  const t = changed(cluster(), {
    n1: (n) => ({
      ...withEvidence({})(n),
      pollResult: replicaWith(0, { linkStatus: 'down', linkDownSeconds: 3 }),
      evidence: { at: 1, linkError: 'requirepass s3cret redis://me:s3cret@h' },
    }),
  });
  const yes = { canConnect: 'yes', wasConnectionTried: true } as const;
  const access = {
    localHostName: 'vm',
    host: yes,
    container: { ...yes, wasConnectionTried: false },
    remote: yes,
  };
  const told = renderDiagnosisMarkdown(t, evaluateRulesWithoutDelay(t, 1), {
    now: 0,
    engine: 'Docker 27',
    extensionVersion: '0.1.0',
    clientAccess: access,
  });
  expect(told).toContain('A client on this machine: can connect (tried from the computer “vm”)');
  expect(told).toContain('# t\n');
  expect(told).toContain('1970-01-01T00:00:00.000Z · Docker 27 · Topology Lab 0.1.0');
  expect(told).toContain('✖ n1 is not connected to its master');
  expect(told).toContain('| n0 | master · slots 0–5460 | redis 8.0.2 | 10.0.0.2:6379 |');
  expect(told).toContain('a 10.0.0.2:6379@16379 master - 1 connected 0-5460');
  expect(told).not.toContain('s3cret');
  expect(renderDiagnosisMarkdown(watched(), [], { now: 0, engine: '', extensionVersion: '' })).toContain(
    'n3: t 10.0.0.2:6379 master; quorum 2',
  );
});
