import { expect, test } from 'vitest';
import { adviceRemedy, type Repair, repairRemedy } from '../../../../src/core/model/rules/remedy';
import type { Finding } from '../../../../src/core/model/rules/rule';
import { render, text } from '../../../../src/core/model/text';
import { createRepairPlan, type RepairPlan } from '../../../../src/diagnosis/repair-plans/repair-plan';
import {
  findingsFingerprint,
  findingsRepairedByDefault,
  findUnagreedRisk,
  mergeRepairs,
  repairMergeKey,
} from '../../../../src/diagnosis/repair-plans/repair-rounds';
import type { RepairStep } from '../../../../src/diagnosis/repair-plans/repair-step';

const node = { id: 't/a', name: 'a', ip: '10.0.0.2', port: 6379 };
const command: RepairStep = { kind: 'command', what: text('set'), node, commands: [] };
const setting = (value: string, ...nodes: string[]): Repair => ({
  kind: 'setConfig',
  nodes,
  settings: { hz: value },
});
const harmless = createRepairPlan(setting('1', 't/a'), [command]);
const cost = text('It costs {0}', 'something');
const costly = { ...harmless, sideEffects: [cost] };

function risk(later: RepairPlan, ...agreed: RepairPlan[]): string | undefined {
  const found = findUnagreedRisk(later, agreed);
  return found && render(found);
}

test('a later plan may have routine remarks, and costs that were agreed to, but no others', () => {
  expect(risk(harmless)).toBeUndefined();
  expect(risk({ ...costly, routineSideEffects: [cost] })).toBeUndefined();
  expect(risk(costly, costly)).toBeUndefined();
  expect(risk(costly, harmless)).toBe('It costs something');
});

test.each<Partial<RepairPlan>>([
  { replicasLosingKeys: ['t/a'] },
  { overwrites: [{ node: 't/a', sourceNodeId: 't/b', needsConsent: false }] },
  { repair: { kind: 'forgetNodes', clusterIds: ['x'] } },
])('a loss is a new risk even if the same was agreed to before: %j', (loss) => {
  expect(risk({ ...costly, ...loss }, { ...costly, ...loss })).toBe('It costs something');
});

test('a restart is a new risk even if its plan names no cost', () => {
  const restart: RepairStep = { kind: 'renewSentinelId', what: text('restart'), node, path: '/f' };
  expect(risk({ ...harmless, steps: [command, restart] })).toBe('The repair would restart or promote a');
});

test('only repairs that do the same to each node are joined', () => {
  expect(repairMergeKey(setting('1', 't/a'))).toBe(repairMergeKey(setting('1', 't/b')));
  expect(repairMergeKey(setting('1', 't/a'))).not.toBe(repairMergeKey(setting('2', 't/a')));
  expect(repairMergeKey({ kind: 'separateTwins', nodes: ['t/a', 't/b'] })).toBeUndefined();
  expect(mergeRepairs(setting('1', 't/a'), [setting('1', 't/b', 't/a')])).toEqual(setting('1', 't/a', 't/b'));
});

const found = (id: string, repair: Repair) =>
  ({ id, severity: 'error', remedy: repairRemedy(repair) }) as Finding;

test('a symptom is repaired with its cause only if it needs the same repair', () => {
  const symptom = (id: string, withheld: Repair): Finding => ({
    ...found(id, withheld),
    causedBy: 'cause',
    remedy: adviceRemedy(text('Fix the cause first')),
    repairOnRequest: withheld,
  });
  const all = [
    found('cause', setting('1', 't/a')),
    symptom('same', setting('1', 't/b')),
    symptom('other', setting('2', 't/b')),
  ];
  expect(findingsRepairedByDefault(all).map(({ id }) => id)).toEqual(['cause', 'same']);
});

test('a round has changed something if a repair has become smaller, but not if findings only change places', () => {
  const [a, b] = [found('a', setting('1', 't/a', 't/b')), found('b', setting('2', 't/a'))];
  expect(findingsFingerprint([a, b])).toBe(findingsFingerprint([b, a]));
  expect(findingsFingerprint([found('a', setting('1', 't/a')), b])).not.toBe(findingsFingerprint([a, b]));
});

test('a cluster replica may be told the address of the master that was agreed to, unless it is known to lose keys', () => {
  const overwrite = { node: 't/b', sourceNodeId: 't/a', needsConsent: false };
  const connecting: RepairPlan = {
    ...costly,
    repair: { kind: 'reintroduceNodes', nodes: ['t/b'] },
    overwrites: [overwrite],
  };
  expect(risk(connecting, connecting)).toBeUndefined();
  for (const later of [
    { ...connecting, overwrites: [{ ...overwrite, sourceNodeId: 't/c' }] },
    { ...connecting, overwrites: [{ ...overwrite, needsConsent: true }] },
    { ...connecting, replicasLosingKeys: ['t/b'] },
  ])
    expect(risk(later, connecting)).toBe('It costs something');
});
