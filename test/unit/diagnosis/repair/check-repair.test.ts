import { expect, test } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { Finding } from '../../../../src/core/model/rules/rule';
import type { SentinelView, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { waitForRepairResult } from '../../../../src/diagnosis/repair/check-repair';
import { master, observed, replica, sentinel, topology } from '../../../fixtures/offline/observed';

const before = topology('replication', [observed(0, master()), observed(1, replica(0))]);
const twoMasters = topology('replication', [observed(0, master()), observed(1, master())]);
const finding = (rule: string) => ({ id: `${rule}/a`, rule, severity: 'error' }) as Finding;

/** The rules that remain, if each examination ends at the given second with the given result. */
async function remainingAfter(...looks: [seconds: number, TopologySnapshot, ...rules: string[]][]) {
  let now = 0;
  const diagnose = async () => {
    const [seconds, topology, ...rules] = looks.shift() ?? expect.unreachable('examined too often');
    now = seconds * 1000;
    return { topology, findings: rules.map(finding), uncheckedInputs: [] };
  };
  const monitor = {
    now: () => now,
    queryNodes: async () => before,
    relistTopologies: async () => {},
    store: { topologies: [] },
  };
  const context = { monitor, diagnostics: { diagnose } };
  const { remainingProblems: remaining } = await waitForRepairResult(
    context,
    before,
    [finding('unresolved-name')],
    {},
    {
      signal: NEVER_ABORTED,
      reportStep() {},
    },
  );
  return remaining.map(({ rule }) => rule);
}

test('a failover that begins while a repair is checked gets time to end', async () => {
  expect(await remainingAfter([1, before, 'tilt'], [41, twoMasters, 'two-masters'], [81, before])).toEqual(
    [],
  );
});

test('further failovers do not prolong the check', async () => {
  expect(
    await remainingAfter([1, before, 'tilt'], [41, twoMasters, 'two-masters'], [81, before, 'tilt']),
  ).toEqual(['tilt']);
});

const watchedBy = (view: Partial<SentinelView>): TopologySnapshot =>
  topology('sentinel', [
    ...before.nodes,
    observed(2, sentinel({ masterRunId: 'r', ...view }), { intendedRole: 'sentinel' }),
  ]);

test('TILT mode is reported instead of awaited if slow lookups remain anyway', async () => {
  expect(await remainingAfter([1, watchedBy({}), 'slow-lookups', 'tilt'])).toEqual(['slow-lookups', 'tilt']);
});

test.each<[string, Partial<SentinelView>]>([
  ['has begun a failover', { failoverState: 'wait_start' }],
  ['has not heard from the restarted master', { masterRunId: 'old' }],
  ['is not connected to the master', { flags: ['master', 'disconnected'] }],
])('TILT mode is awaited if a sentinel %s', async (_, view) => {
  expect(
    await remainingAfter([1, watchedBy(view), 'slow-lookups', 'tilt'], [31, watchedBy({}), 'slow-lookups']),
  ).toEqual(['slow-lookups']);
});

test('TILT mode is awaited if nothing else is wrong', async () => {
  expect(await remainingAfter([1, watchedBy({}), 'tilt'], [31, before])).toEqual([]);
});

test('a node that was grouped elsewhere in the middle of a repair is asked again, and so returns', async () => {
  const whole = watchedBy({});
  const store: { topologies: TopologySnapshot[] } = {
    topologies: [
      { ...whole, nodes: whole.nodes.slice(0, 2) },
      { ...whole, id: 'stray', nodes: whole.nodes.slice(2) },
    ],
  };
  let now = 0;
  const askAll = async (id: string) => {
    if (id === 'stray') store.topologies = [whole];
    return undefined;
  };
  const diagnose = async () => {
    now += 600_000;
    return { topology: store.topologies[0] ?? whole, findings: [], uncheckedInputs: [] };
  };
  const monitor = { now: () => now, queryNodes: askAll, relistTopologies: async () => {}, store };
  const { problemsWithoutFinding: unchecked } = await waitForRepairResult(
    { monitor, diagnostics: { diagnose } },
    whole,
    [],
    {},
    { signal: NEVER_ABORTED, reportStep() {} },
  );
  expect(unchecked).toEqual([]);
});
