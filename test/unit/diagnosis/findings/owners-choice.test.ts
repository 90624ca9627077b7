import { expect, test } from 'vitest';
import type { StartupChoices } from '../../../../src/core/model/observed/evidence/startup';
import { isAboutDeliberateSetting, pickStartupChoices } from '../../../../src/core/model/rules/owners-choice';
import { findingToRepair } from '../../../../src/core/model/rules/rule';
import type { NodeSnapshot, PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec } from '../../../../src/core/model/spec';
import { recheckAfterRepair } from '../../../../src/diagnosis/findings/repairs/recheck';
import { deliberateChoiceRemarks } from '../../../../src/diagnosis/repair/preview-repairs';
import { findingsRepairedByDefault } from '../../../../src/diagnosis/repair-plans/repair-rounds';
import {
  changed,
  cluster,
  evidence,
  findingsOf,
  replication,
  replicaWith,
  watched,
} from '../../../fixtures/offline/broken';

const discovered = (t: TopologySnapshot): TopologySnapshot => ({ ...t, origin: 'discovered' });

const started =
  (startsWith: StartupChoices | undefined, answer?: PollResult) =>
  (node: NodeSnapshot): NodeSnapshot => ({
    ...node,
    pollResult: answer ?? node.pollResult,
    evidence: evidence({ settingsAtStart: startsWith }),
  });

const WRITABLE = replicaWith(0, { readOnly: false });

const writable = (startsWith: StartupChoices | undefined): TopologySnapshot =>
  changed(replication(), { n1: started(startsWith, WRITABLE) });

const chained = (t: TopologySnapshot, replicaof: string): TopologySnapshot =>
  changed(t, { n2: started({ replicaof }, replicaWith(1, {})) });

const neverFailingOver = (startsWith: StartupChoices): TopologySnapshot =>
  changed(cluster({ peer: (p) => (p.id === 'b' ? { ...p, flags: [...p.flags, 'nofailover'] } : p) }), {
    n1: started(startsWith),
  });

const impatient = changed(watched(), {
  n3: (node) => ({
    ...node,
    evidence: {
      ...node.evidence,
      at: 1,
      monitoredMasters: [{ name: 't', quorum: 2, downAfterMs: 300, failoverTimeoutMs: 3000 }],
    },
  }),
});

test.each<[string, string, TopologySnapshot]>([
  ['a replica that is started writable', 'writable-replica', writable({ 'replica-read-only': 'no' })],
  ['a writable replica whose files cannot be read', 'writable-replica', writable(undefined)],
  ['a replica that is started below another', 'chained-replica', chained(replication(), '10.0.0.3 6380')],
  [
    'a replica that is started never to take over',
    'failover-disabled',
    neverFailingOver({ 'cluster-replica-no-failover': 'yes' }),
  ],
  ['the timeout of a sentinel', 'sentinel-timeouts', impatient],
])('%s is repaired only by name, and is no remaining problem', (_, rule, ours) => {
  const t = discovered(ours);
  const findings = findingsOf(t);
  const choices = findings.filter(isAboutDeliberateSetting);
  expect(choices.map((one) => one.rule)).toEqual([rule]);
  expect(findingsRepairedByDefault(findings)).toEqual([]);
  expect(findingToRepair(findings, choices[0]?.id ?? '')?.rule).toBe(rule);
  expect(recheckAfterRepair(t, t, findings, []).isResolved).toBe(true);
  expect(recheckAfterRepair(t, t, findings, choices).isResolved).toBe(false);
  // No file of the user belongs to a topology that was created here.
  expect(findingsRepairedByDefault(findingsOf(ours)).map((one) => one.rule)).toEqual([rule]);
});

test.each<[string, string, TopologySnapshot]>([
  ['a replica that was made writable while it ran', 'writable-replica', writable({})],
  ['a replica that was moved below another', 'chained-replica', chained(replication(), '10.0.0.2 6379')],
  ['a replica that the sentinels cannot see', 'chained-replica', chained(watched(), '10.0.0.3 6380')],
  ['a replica whose failover was turned off while it ran', 'failover-disabled', neverFailingOver({})],
])('%s is repaired without being named', (_, rule, t) => {
  expect(findingsRepairedByDefault(findingsOf(discovered(t))).map((one) => one.rule)).toContain(rule);
});

test('of two writable replicas, only the one that is not started so is repaired', () => {
  const t = changed(writable({ 'replica-read-only': 'no' }), { n2: started({}, WRITABLE) });
  expect(findingsRepairedByDefault(findingsOf(discovered(t))).map(({ remedy }) => remedy.repair)).toEqual([
    { kind: 'makeReadOnly', nodes: ['t/n2'] },
  ]);
});

test('the last line counts, under any of its names, unless a file is included', () => {
  const lines = [
    ['replica-read-only', 'yes'],
    ['SLAVE-READ-ONLY', 'No'],
  ];
  expect(pickStartupChoices(lines)).toEqual({ 'replica-read-only': 'no' });
  expect(pickStartupChoices([...lines, ['include', 'more.conf']])).toBeUndefined();
});

test('the editor points to Repair… only on a choice that has that button', () => {
  const inEditor = (t: TopologySnapshot) =>
    deliberateChoiceRemarks(findingsOf(t)).map(({ editorKey }) => editorKey);
  expect(inEditor(discovered(impatient))).toEqual([expect.stringContaining('choose Repair…')]);
  const spec = { ...defaultSpec('sentinel', 't', 'redis:8.8'), downAfterMs: 300, failoverTimeoutMs: 3000 };
  expect(inEditor({ ...impatient, spec })).toEqual(['{0}. This is left as you configured it.']);
});
