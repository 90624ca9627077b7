// Real servers cannot be made to ignore a repair, or to produce a given problem after one.
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { Cancelled, Failure, withNothingChanged } from '../../../../src/core/model/failure';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { type Repair, repairRemedy } from '../../../../src/core/model/rules/remedy';
import type { Finding } from '../../../../src/core/model/rules/rule';
import { render, text } from '../../../../src/core/model/text';
import { recheckAfterRepair } from '../../../../src/diagnosis/findings/repairs/recheck';
import * as checks from '../../../../src/diagnosis/repair/check-repair';
import * as preparation from '../../../../src/diagnosis/repair/prepare-repair';
import { repairTopology } from '../../../../src/diagnosis/repair/repair';
import * as repairs from '../../../../src/diagnosis/repair/run-repair';
import { createRepairPlan } from '../../../../src/diagnosis/repair-plans/repair-plan';
import type { RepairStep } from '../../../../src/diagnosis/repair-plans/repair-step';
import { createHeadlessApplication } from '../../../../src/features';
import { toNodeRef } from '../../../../src/topologies/failover/failover-plan';
import * as operations from '../../../../src/topologies/run-operation';
import { localize } from '../../../../src/ui/core/localize';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';
import { offlineMonitor } from '../../../fixtures/offline/offline-monitor';

afterEach(() => void vi.restoreAllMocks());

const t = topology('replication', [observed(0, master(100, [[1, 100]])), observed(1, replica(0))]);

const finding = (about: string): Finding => ({
  ...{
    id: `rule/${about}`,
    rule: 'rule',
    subjectKey: about,
    severity: 'error',
    since: 0,
    nodes: [],
    evidence: [],
  },
  ...{ what: text(about), why: text(about) },
  remedy: repairRemedy({ kind: 'attachReplica', master: about }),
});

const aboutOf = (repair: Repair): string => (repair.kind === 'attachReplica' ? repair.master : '');

/**
 * Repairs a topology that has the problem `first`. The plan for `lossy` discards data, `open` needs a
 * decision, and the repair of `failing` fails.
 * @param next the problem that follows the repair of another
 */
async function repair(
  next: (repaired: string) => string | undefined,
  named?: string,
  first = 'first',
  say = render,
) {
  const app = createHeadlessApplication(offlineMonitor(), 'here', '1.4.0');
  onTestFinished(() => app.engineSessions.dispose());
  let findings = [finding(first)];
  const ran: string[] = [];
  vi.spyOn(app.diagnostics, 'diagnose').mockImplementation(async () => ({ topology: t, findings }));
  vi.spyOn(operations, 'runOperation').mockImplementation((_app, _topology, _shown, own, act) => act(own));
  vi.spyOn(checks, 'waitForRepairResult').mockImplementation(async () =>
    recheckAfterRepair(t, t, findings, []),
  );
  vi.spyOn(preparation, 'prepareRepair').mockImplementation(async (_means, _id, wanted) =>
    aboutOf(wanted) === 'open'
      ? {
          kind: 'choose',
          question: text('Finish or undo?'),
          defaultStrategy: undefined,
          strategies: (['finish', 'undo'] as const).map((name) => ({
            name,
            label: text(name),
            plan: createRepairPlan(wanted, []),
          })),
        }
      : aboutOf(wanted) === 'lossy'
        ? { ...createRepairPlan(wanted, [], [text('n1 discards its data')]), replicasLosingKeys: ['t/n1'] }
        : createRepairPlan(wanted, []),
  );
  vi.spyOn(repairs, 'executeRepairPlan').mockImplementation(async (_context, _id, agreed, { acceptLoss }) => {
    const about = aboutOf(agreed.repair);
    if (about === 'failing') throw new Failure(text('n1 rejects it'));
    ran.push(acceptLoss ? `${about}, accepting loss` : about);
    findings = [next(about) ?? []].flat().map(finding);
    return [];
  });
  const operation = { signal: NEVER_ABORTED, reportStep() {}, acceptLoss: true };
  const { isResolved: resolved, remarks } = await repairTopology(
    app,
    t.id,
    { findingNameOrId: named },
    operation,
  );
  return { resolved, ran, notes: remarks.map((remark) => say(remark)).join() };
}

const then = (second: string) => (repaired: string) => (repaired === 'first' ? second : undefined);

test('a problem that turns up is repaired too, but an accepted loss does not extend to it', async () => {
  expect(await repair(then('second'))).toEqual({
    resolved: true,
    ran: ['first, accepting loss', 'second'],
    notes: '',
  });
});

test('naming a finding repairs only that one', async () => {
  expect(await repair(then('second'), 'rule/first')).toEqual({
    resolved: false,
    ran: ['first, accepting loss'],
    notes: '',
  });
});

test.each([
  ['a round changes nothing', () => 'first', 1, /last round changed nothing/],
  [
    'two repairs undo each other',
    (about: string) => (about === 'first' ? 'second' : 'first'),
    2,
    /changed nothing/,
  ],
  ['new problems keep turning up', (about: string) => `${about}+`, 8, /stopped after 8 rounds/],
  [
    'the next repair discards data',
    then('lossy'),
    1,
    /only if you specify it by name \(rule-\w{6}\).*n1 discards its data/,
  ],
  ['a later repair fails', then('failing'), 1, /stopped in round 2: n1 rejects it/],
])('it stops, and says why, if %s', async (_, next, count, why) => {
  const { resolved, ran, notes } = await repair(next);
  expect([resolved, ran.length, notes]).toEqual([false, count, expect.stringMatching(why)]);
});

test.each(['lossy', 'open'])(
  'the editor points to a button, not to a name, for a repair that is %s',
  async (left) => {
    const said = (await repair(then(left), undefined, undefined, localize)).notes;
    expect(said).toContain('choose Repair… on');
    expect(said).not.toContain('rule-');
  },
);

test('a drastic repair that has not helped is not said to be waiting for its name', async () => {
  const { ran, notes } = await repair(() => 'lossy', undefined, 'lossy');
  expect([ran.length, notes]).toEqual([1, 'lossy. Its repair was carried out, but did not solve it.']);
});

test('a repair that needs a decision is left, with the strategies to choose from', async () => {
  const { ran, notes } = await repair(then('open'));
  expect(ran).toEqual(['first, accepting loss']);
  expect(notes).toMatch(/needs your decision: repair rule-\w+ with one of these strategies \(finish, undo\)/);
});

const BACKUP = 'The previous data of n1 is in a backup.';

const START: RepairStep = {
  kind: 'start',
  action: 'start',
  what: text('starts'),
  node: toNodeRef(observed(0, master(0, []))),
};

const PROMOTION: RepairStep = {
  ...START,
  kind: 'takeOver',
  what: text('takes over'),
  displayedCommands: [],
  masterIdToKill: undefined,
};

/**
 * Repairs the problems `first` and `second`, whose plans are confirmed together.
 * @param second what has become of the second plan when its turn comes: other steps, or an error
 */
function repairBoth(second: readonly RepairStep[] | Error) {
  const app = createHeadlessApplication(offlineMonitor(), 'here', '1.4.0');
  onTestFinished(() => app.engineSessions.dispose());
  let findings = ['first', 'second'].map(finding);
  const [ran, said]: [string[], string[]] = [[], []];
  vi.spyOn(app.diagnostics, 'diagnose').mockImplementation(async () => ({ topology: t, findings }));
  vi.spyOn(operations, 'runOperation').mockImplementation((_app, _topology, _shown, own, act) => act(own));
  vi.spyOn(checks, 'waitForRepairResult').mockImplementation(async () =>
    recheckAfterRepair(t, t, findings, []),
  );
  vi.spyOn(preparation, 'prepareRepair').mockImplementation(async (_means, _id, wanted) =>
    createRepairPlan(wanted, ran.length > 0 && !(second instanceof Error) ? second : [START]),
  );
  vi.spyOn(repairs, 'executeRepairPlan').mockImplementation(
    async (_context, _id, { repair: done, steps }) => {
      if (aboutOf(done) === 'second' && second instanceof Error) throw second;
      ran.push(`${aboutOf(done)}: ${steps.map(({ kind }) => kind)}`);
      findings = findings.filter(({ subjectKey: about }) => about !== aboutOf(done));
      return [text(BACKUP)];
    },
  );
  const result = repairTopology(
    app,
    t.id,
    {},
    { signal: NEVER_ABORTED, reportStep: (what) => void said.push(render(what)) },
  );
  return { result, ran, said };
}

test('a confirmed plan that fails does not hide what the one before it has done', async () => {
  const {
    isResolved: resolved,
    repaired,
    remarks,
  } = await repairBoth(new Failure(text('n1 rejects it'))).result;
  expect([resolved, repaired.map((one) => one.finding.subjectKey)]).toEqual([false, ['first']]);
  expect(remarks.map((remark) => render(remark))).toEqual([
    BACKUP,
    'The repair stopped in round 1: n1 rejects it',
  ]);
});

test('a plan that is refused after another does not say that nothing was changed', async () => {
  const refusal = new Failure(text('n1 rejects it'), { next: withNothingChanged(text('Ask n1.')) });
  const { remarks } = await repairBoth(refusal).result;
  expect(remarks.map((remark) => render(remark)).at(-1)).toBe(
    'The repair stopped in round 1: n1 rejects it\nAsk n1.',
  );
});

test('a repair that is canceled still names the backups of the plans that it has carried out', async () => {
  const { result, said } = repairBoth(new Cancelled());
  await expect(result).rejects.toBeInstanceOf(Cancelled);
  expect(said).toContain(BACKUP);
});

test('a confirmed start runs when it is planned again, but not if it has gained a promotion', async () => {
  const same = repairBoth([START]);
  expect([(await same.result).isResolved, same.ran]).toEqual([true, ['first: start', 'second: start']]);
  const grown = repairBoth([PROMOTION, START]);
  const { isResolved: resolved, remarks } = await grown.result;
  expect([resolved, grown.ran]).toEqual([false, ['first: start']]);
  expect(remarks.map((remark) => render(remark)).join()).toContain('would restart or promote n0');
});
