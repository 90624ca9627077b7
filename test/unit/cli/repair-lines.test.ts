import { expect, test } from 'vitest';
import { repairPreviewLines, repairResultLines } from '../../../src/cli/diagnosis/repair-lines';
import { unsavedPasswordRemark } from '../../../src/core/model/config/saving';
import type {
  ComposePatch,
  NextStartPrediction,
  PatchRolloutStep,
} from '../../../src/core/model/observed/next-start';
import { adviceRemedy } from '../../../src/core/model/rules/remedy';
import type { Finding } from '../../../src/core/model/rules/rule';
import { text } from '../../../src/core/model/text';
import type { RepairPreview } from '../../../src/diagnosis/repair/preview-repairs';
import type { RepairOutcome } from '../../../src/diagnosis/repair/repair';
import { changed, replication, stopped } from '../../fixtures/offline/broken';

const said = (words: string) => text('{0}', words);

const exited = {
  id: 'exited/n1',
  severity: 'error',
  what: said('n1 has exited'),
  why: said('It serves nobody.'),
  nodes: [],
  evidence: [],
  remedy: adviceRemedy(said('Start it.')),
} as unknown as Finding;

/** What is printed after a patch for a finding that the running servers keep. */
function afterPatch(findingIds: string[], step: Partial<PatchRolloutStep> = {}): string[] {
  const usual = {
    folder: '/shop',
    commands: ['docker compose up -d'],
    emptiedServices: [],
    nodesAtRiskOfDataLoss: [],
    interruptedMasters: [],
  };
  const patch = {
    folder: '/shop',
    diff: 'DIFF',
    patchedFiles: [{ name: 'compose.yaml' }],
    nextStartAfterPatch: { outlook: [], problems: [], notChecked: [] },
    review: { isCheckedByCompose: true, rolloutSteps: [{ ...usual, ...step }] },
  } as unknown as ComposePatch;
  const problems = [{ what: said('a mount is wrong'), isPatched: true, findingIds }];
  const next = { wereFilesRead: true, problems, patch } as unknown as NextStartPrediction;
  const result = {
    isResolved: false,
    summary: said('Nothing can be repaired automatically'),
    examinedTopology: replication(),
    remainingProblems: [exited],
    repaired: [],
    problemsWithoutFinding: [],
    remarks: [],
    manualEdits: [],
  } as unknown as RepairOutcome;
  const files = { data: {}, shouldWrite: true, nextStart: next, writtenPatch: patch, areFilesFixed: true };
  return repairResultLines(result, files, { name: 'shop', isBrief: true, shortensPlans: true });
}

test('a patch that removes the cause says so without a tick, as the exit code is 1, and ends with its command', () => {
  const lines = afterPatch([exited.id]);
  expect(lines[0]).toMatch(/^▲ Changed compose.yaml, which removes the cause/);
  expect(lines.join('\n')).not.toMatch(/✖|Start it/);
  expect(lines.at(-1)).toBe('  docker compose up -d');
});

const CALL = { name: 'shop', isBrief: true, shortensPlans: true };

const ran = (more: object) =>
  ({
    examinedTopology: replication(),
    remainingProblems: [],
    repaired: [],
    problemsWithoutFinding: [],
    remarks: [],
    manualEdits: [],
    ...more,
  }) as unknown as RepairOutcome;

test('a repair that ran without success does not claim that nothing was changed', () => {
  const problems = [
    { what: said('wrong'), isPatched: true, findingIds: [exited.id], filePositions: [], manualSteps: [] },
  ];
  const patch = { patchedFiles: [{ name: 'compose.yaml' }], diff: 'DIFF' };
  const next = {
    wereFilesRead: true,
    problems,
    notChecked: [],
    outlook: [],
    patch,
  } as unknown as NextStartPrediction;
  const result = ran({ summary: said('The repair did not solve the problem'), remainingProblems: [exited] });
  expect(
    repairResultLines(
      result,
      { data: {}, shouldWrite: false, nextStart: next, areFilesFixed: true },
      CALL,
    )[0],
  ).toBe('✖ The repair did not solve the problem. A patch for compose.yaml would remove the cause.');
});

test('the repair of one named finding says nothing about the rest of the servers', () => {
  const result = ran({ isResolved: true, repaired: [{ finding: exited }] });
  const files = { data: {}, shouldWrite: false, nextStart: undefined, areFilesFixed: true };
  expect(repairResultLines(result, files, { ...CALL, findingNameOrId: 'exited' })[0]).toBe(
    '✔ Repaired this finding.',
  );
});

test('a finding that the patch is not known to cure stays, without a tick', () => {
  expect(afterPatch([]).join('\n')).toMatch(/^▲ Changed compose.yaml\..*✖ n1 has exited/s);
});

test('if the patch would delete keys, its command stays inside that warning', () => {
  expect(afterPatch([exited.id], { emptiedServices: ['master'] }).at(-1)).toMatch(
    /up -d”.* That deletes the present keys/,
  );
});

const NO_FILES = { data: {}, shouldWrite: false, nextStart: undefined, areFilesFixed: true };

test('a repair whose files could not be read for --write has no tick', () => {
  const next = { wereFilesRead: false, problems: [], notChecked: [] } as unknown as NextStartPrediction;
  const result = ran({ isResolved: true, repaired: [{ finding: exited }] });
  expect(
    repairResultLines(
      result,
      { data: {}, shouldWrite: true, nextStart: next, areFilesFixed: false },
      CALL,
    )[0],
  ).toMatch(/^▲ /);
});

test('a result says if the patch is no longer the one that was previewed', () => {
  const patch = { patchedFiles: [{ name: 'compose.yaml' }], diff: 'DIFF' };
  const next = { wereFilesRead: true, problems: [], notChecked: [], patch } as unknown as NextStartPrediction;
  const lines = (isPatchRevised: boolean) =>
    repairResultLines(
      ran({ isResolved: true, repaired: [{ finding: exited }], isPatchRevised }),
      { ...NO_FILES, nextStart: next },
      CALL,
    ).join();
  expect([true, false].map((one) => lines(one).includes('differs from its preview'))).toEqual([true, false]);
});

test('a password is said to last only until a restart, unless the patch has put it into the files', () => {
  const checked = { outlook: [], problems: [], notChecked: [] };
  const patch = {
    folder: '/shop',
    patchedFiles: [{ name: 'compose.yaml' }],
    diff: 'DIFF',
    nextStartAfterPatch: checked,
  } as unknown as ComposePatch;
  const next = { wereFilesRead: true, ...checked, patch } as unknown as NextStartPrediction;
  const result = ran({
    isResolved: true,
    repaired: [{ finding: exited }],
    remarks: [unsavedPasswordRemark('n1')],
  });
  const printed = (files: object) =>
    repairResultLines(result, { ...NO_FILES, nextStart: next, ...files }, CALL).join();
  expect(printed({})).toContain('until the next restart');
  expect(printed({ shouldWrite: true, writtenPatch: patch })).not.toContain('until the next restart');
});

const unsaved = (name: string) => text('On {0}, this lasts until the next restart.', name);

const edit = (name: string) => text('{0}: {1}', name, said('add “--masterauth”'));

const planFor = (name: string, more: object = {}) => ({
  finding: {
    ...exited,
    ...{
      id: `link/t/${name}`,
      rule: 'link',
      nodes: [`t/${name}`],
      what: text('{0} sends no password', name),
    },
  },
  plan: {
    sideEffects: [unsaved(name)],
    steps: [{ kind: 'command', what: text('{0} is changed', name), node: { name }, commands: [['PING']] }],
    ...more,
  },
  strategies: [],
  permanentEdits: [{ instruction: edit(name), nodeIds: [`t/${name}`] }],
});

const previewOf = (plans: object[], examined = replication()) =>
  ({ examinedTopology: examined, plans, remainingProblems: [], remarks: [] }) as unknown as RepairPreview;

test('a preview shows a step once if the plans of two findings both have it', () => {
  const first = planFor('n1');
  const second = planFor('n2', { steps: first.plan.steps });
  expect(repairPreviewLines(previewOf([first, second]), NO_FILES, CALL)).toContain('  n1 is changed: PING');
});

test('a preview tells a cause once for all its nodes, and says that more may follow', () => {
  expect(repairPreviewLines(previewOf([planFor('n1'), planFor('n2')]), NO_FILES, CALL)).toEqual([
    'This can be repaired. Nothing has been changed.',
    '',
    'n1 sends no password (likewise n2)',
    'On n1, n2, this lasts until the next restart.',
    '  n1 is changed (same for n2): PING',
    'For the repair to last, change this yourself:',
    '  n1, n2: add “--masterauth”',
    '',
    'Problems that this uncovers, also on other nodes, are repaired too if that adds no risk.',
    'To do it: redis-topology-lab repair shop --yes',
  ]);
  const named = repairPreviewLines(previewOf([planFor('n1')]), NO_FILES, {
    ...CALL,
    findingNameOrId: 'link',
  });
  expect(named.join()).not.toContain('uncovers');
});

test('a result tells a cause once for all its nodes', () => {
  const names = ['n1', 'n2'];
  const result = ran({
    isResolved: true,
    repaired: names.map((name) => planFor(name)),
    remarks: [...names.map(unsaved), ...names.map((name) => text('{0} has a backup', name))],
    manualEdits: names.map(edit),
  });
  expect(repairResultLines(result, NO_FILES, CALL).slice(1)).toEqual([
    '  Repaired: n1 sends no password (likewise n2)',
    'On n1, n2, this lasts until the next restart.',
    'n1 has a backup',
    'n2 has a backup',
    'For the repair to last, change this yourself:',
    '  n1, n2: add “--masterauth”',
  ]);
});

test('the last command of a preview does what it claims, if a plan needs --accept-loss', () => {
  const lossy = planFor('n1', { lossesNeedingConsent: [said('n1 loses keys')] });
  const lines = (...plans: object[]) => repairPreviewLines(previewOf(plans), NO_FILES, CALL);
  expect(lines(lossy).at(-1)).toBe(
    'To do it, and accept the loss: redis-topology-lab repair shop --yes --accept-loss',
  );
  expect(lines(lossy, planFor('n2')).join('\n')).toMatch(
    /^n1 sends no password\n.*only with --accept-loss.*\nTo do the rest: redis-topology-lab repair shop --yes$/ms,
  );
});

test('a node that stays stopped is told after the outcome, and its start is the one next command', () => {
  const examined = changed(replication(), { n1: stopped });
  expect(repairPreviewLines(previewOf([], examined), NO_FILES, CALL)).toEqual([
    'There is nothing to repair.',
    '▲ The node n1 is stopped',
    '',
    'To start it: redis-topology-lab start shop',
  ]);
});
