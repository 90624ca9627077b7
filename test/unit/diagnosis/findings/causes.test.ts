import { expect, test } from 'vitest';
import { describeTopologyInRow } from '../../../../src/core/model/health/describe';
import { topologyHealthWithFindings } from '../../../../src/core/model/health/topology-health';
import { repairRemedy } from '../../../../src/core/model/rules/remedy';
import { type Finding, findingToRepair, repairableFindings } from '../../../../src/core/model/rules/rule';
import type { RuleId } from '../../../../src/core/model/rules/rule-id';
import { render, text } from '../../../../src/core/model/text';
import { arrangeFindingsByCause } from '../../../../src/diagnosis/findings/causes';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { topologyRow } from '../../../../src/ui/core/tree/topology-rows';
import { changed, container, replication, stopped, withEvidence } from '../../../fixtures/offline/broken';

const finding = (id: string, explains: string[] = [], change: Partial<Finding> = {}): Finding => ({
  ...{ id, rule: id, subjectKey: '', severity: 'warning', since: 0, nodes: ['n0'], evidence: [] },
  ...{ what: text('{0}', id), why: text('{0}', id), remedy: repairRemedy({ kind: 'spreadReplicas' }) },
  symptomRules: [{ rules: explains as RuleId[], onlyOnNodeIds: ['n0'] }],
  ...change,
});

const arrange = (findings: Finding[], due = findings.map(({ id }) => id)): Finding[] =>
  arrangeFindingsByCause(findings, new Set(due));
const outline = (findings: readonly Finding[]): string[] =>
  findings.map(({ id, causedBy }) => (causedBy ? `${causedBy} > ${id}` : id));

test('symptoms follow their root cause, which is as severe as the worst of them', () => {
  const found = arrange([
    finding('other'),
    finding('c', [], { severity: 'error' }),
    finding('b', ['c']),
    finding('a', ['b']),
  ]);
  expect(outline(found)).toEqual(['a', 'a > c', 'a > b', 'other']);
  expect(found[0]?.severity).toBe('error');
});

test('a symptom offers no repair unless it is asked for by id', () => {
  const found = arrange([finding('a', ['b']), finding('b')]);
  expect(outline(repairableFindings(found))).toEqual(['a']);
  expect(findingToRepair(found, 'b')?.remedy.repair).toEqual({ kind: 'spreadReplicas' });
});

test('a cause does not explain the same problem on another node', () => {
  expect(outline(arrange([finding('a', ['b']), finding('b', [], { nodes: ['n0', 'n1'] })]))).toEqual([
    'a',
    'b',
  ]);
});

test('of findings that explain each other, the first is the cause', () => {
  expect(outline(arrange([finding('a', ['b']), finding('b', ['a'])]))).toEqual(['a', 'a > b']);
});

test('a symptom is never reported before its cause', () => {
  const findings = [finding('a', ['b']), finding('b')];
  expect([[], ['a'], ['b']].map((due) => outline(arrange(findings, due)))).toEqual([
    [],
    ['a'],
    ['a', 'a > b'],
  ]);
});

test('the tree and the health quote an unknown fatal line as text, and count its symptom with it', () => {
  const crashed = withEvidence({ container: { ...container, exitCode: 1 }, fatalLine: '[sealed]' });
  const topology = changed(replication(), { n0: (node) => crashed(stopped(node)) });
  const found = evaluateRulesWithoutDelay(topology, 0);
  expect(render(topologyHealthWithFindings(topology, found).sentence)).toBe('n0 exited: [sealed]');
  expect(render(describeTopologyInRow(replication(), 'error', found))).toBe('1 finding');
  const row = topologyRow(topology, found);
  expect(row.appearance.tooltip?.()).toContain('- n0 exited\\: \\[sealed\\]\n  - No master is responding');
  expect(row.children[0]?.appearance.description).toBe('exited: [sealed] · no master');
});
