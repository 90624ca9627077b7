import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Memento } from 'vscode';
import { Failure } from '../../../../src/core/model/failure';
import { render, text } from '../../../../src/core/model/text';
import { type DrillPlan, planDrill } from '../../../../src/drills/drill/plan-drill';
import { askForDrillChoice } from '../../../../src/ui/drills/choose-drill';
import { needsDrillConfirmation } from '../../../../src/ui/drills/drill';
import {
  chosenVictim,
  type DrillChoice,
  defaultDrillChoice,
  guessProgramStartProblem,
  sentinelConnectionAdvice,
} from '../../../../src/ui/drills/drill-choice';
import {
  beginShowing,
  type FakeInput,
  input,
  Uri,
  window,
  workspace,
} from '../../../fixtures/offline/fake-vscode';
import { master, observed, replica, sentinel, topology } from '../../../fixtures/offline/observed';
import { contextWith } from '../../ui/commands/context';

const shop = topology('sentinel', [
  observed(0, master(100, [[1, 100]])),
  observed(1, replica(0)),
  observed(2, sentinel(), { intendedRole: 'sentinel' }),
]);

const stateWith = (programs: readonly object[] = []): Memento =>
  ({ get: () => programs }) as unknown as Memento;

async function plan(choice: DrillChoice): Promise<DrillPlan> {
  const planned = planDrill(shop, chosenVictim(shop, choice), choice.fault, 'none');
  if ('steps' in planned) return planned;
  throw new Failure(planned);
}

function openFolder(files: Readonly<Record<string, string>>): string {
  const folder = mkdtempSync(join(tmpdir(), 'drill-summary-'));
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  Object.assign(workspace, { workspaceFolders: [{ uri: Uri.file(folder) }] });
  onTestFinished(() => {
    Object.assign(workspace, { workspaceFolders: undefined, isTrusted: true });
    rmSync(folder, { recursive: true });
  });
  return folder;
}

async function summary(changes: Partial<DrillChoice> = {}): Promise<DrillChoice> {
  const state = stateWith();
  const first = { ...(await defaultDrillChoice(state, shop)), ...changes };
  return askForDrillChoice(
    { topology: shop, workspaceState: state, isEndpointInUse: false, planDrill: plan },
    first,
  );
}

let seen = 0;
const next = (): Promise<FakeInput> => input(++seen);

beforeEach(() => {
  beginShowing();
  seen = 0;
});

test('one Enter chooses the defaults: run the workspace’s server.js and freeze the master', async () => {
  const folder = openFolder({ 'server.js': '' });
  const done = summary();
  const shown = await next();
  expect(
    JSON.stringify(shown.items.map(({ label, description, detail }) => [label, description, detail])),
  ).not.toMatch(/endpoint/i);
  shown.enter();
  expect(await done).toEqual({
    program: { line: 'node server.js', folder },
    connectionMode: 'endpoint',
    oldConnections: 'keep',
    fault: 'freeze',
  });
});

test.each([
  [{ test: 'x', dev: 'x', start: 'x' }, 'npm start'],
  [{ 'dev:reset': 'x', dev: 'x' }, 'npm run dev'],
  [{ 'dev:reset': 'x', test: 'x' }, undefined],
])('of the scripts %j, the default is %s', async (scripts, line) => {
  openFolder({ 'package.json': JSON.stringify({ scripts }) });
  expect((await defaultDrillChoice(stateWith(), shop)).program?.line).toBe(line);
});

test('Restricted Mode proposes no program', async () => {
  openFolder({ 'server.js': '' });
  workspace.isTrusted = false;
  expect((await defaultDrillChoice(stateWith(), shop)).program).toBeUndefined();
});

test('the default is the latest program that got as far as a drill, with its answers', async () => {
  const worked = { line: 'npm start', folder: '/shop', url: 'http://localhost/' };
  const state = stateWith([
    { line: 'npm start', folder: '/shop', drills: [] },
    { ...worked, drills: [{ at: 1, oldConnections: 'close' }] },
  ]);
  expect(await defaultDrillChoice(state, shop)).toMatchObject({ program: worked, oldConnections: 'close' });
});

test('each answer leads back to the summary, and no input closes before the next is open', async () => {
  const folder = openFolder({});
  const done = summary();
  (await next()).choose('Program');
  (await next()).choose('Enter a Command');
  const box = await next();
  const closed = vi.spyOn(box, 'dispose');
  const shown = vi.spyOn(Object.getPrototypeOf(box), 'show');
  onTestFinished(() => shown.mockRestore());
  box.type('python app.py');
  box.enter();
  (await next()).choose('Connects to');
  expect(closed.mock.invocationCallOrder[0]).toBeGreaterThan(Number(shown.mock.invocationCallOrder[0]));
  (await next()).choose('Sentinels');
  (await next()).choose('Fault');
  (await next()).escape();
  const last = await next();
  const lastClosed = vi.spyOn(last, 'dispose');
  expect(last.items.map(({ label }) => label).join()).not.toContain('old master');
  last.enter();
  expect(await done).toMatchObject({
    program: { line: 'python app.py', folder },
    connectionMode: 'nodes',
    fault: 'freeze',
  });
  expect(lastClosed).toHaveBeenCalled();
});

test('a drill that is not possible says why, and Enter does not start it', async () => {
  const done = summary({ fault: 'restart' });
  const refused = await next();
  expect(refused.items[0]).toMatchObject({
    label: expect.stringContaining('cannot start'),
    detail: expect.stringMatching(/data|persist/),
  });
  refused.enter();
  (await next()).choose('Node');
  (await next()).choose('n1');
  (await next()).enter();
  expect(await done).toMatchObject({ victimId: 't/n1', fault: 'restart' });
});

test('after a setback, Enter changes the answer that is to blame', async () => {
  const program = { line: 'npm start', folder: '/shop' };
  const done = summary({
    program,
    startProblem: { suspectedField: 'url', failedUrl: 'http://localhost:1/' },
  });
  (await next()).enter();
  const box = await next();
  expect([box.kind, box.value]).toEqual(['text', '']);
  box.type('http://localhost:1/visits');
  box.enter();
  (await next()).enter();
  expect((await done).program).toEqual({ ...program, url: 'http://localhost:1/visits' });
});

test('a program that exits without the variables for sentinels is led to the row that sets them', async () => {
  const choice = {
    ...(await defaultDrillChoice(stateWith(), shop)),
    program: { line: 'npm start', folder: '/shop' },
  };
  const advice = sentinelConnectionAdvice('sentinel', choice);
  expect(advice && render(advice)).toMatch(/REDIS_SENTINELS.*“Connects to”.*“Sentinels”/);
  expect(sentinelConnectionAdvice('replication', choice)).toBeUndefined();
  expect(guessProgramStartProblem('sentinel', { ...choice, connectionMode: 'nodes' }, false)).toEqual({
    suspectedField: 'program',
  });

  const done = summary({ ...choice, startProblem: guessProgramStartProblem('sentinel', choice, false) });
  const rows = await next();
  await vi.waitFor(() =>
    expect(rows.items.find(({ label }) => label.includes('Connects to'))?.detail).toContain(
      'REDIS_SENTINELS',
    ),
  );
  rows.enter();
  (await next()).choose('Sentinels');
  (await next()).enter();
  expect((await done).connectionMode).toBe('nodes');
});

test('a dialog follows for other people’s servers and for warnings, and otherwise not', async () => {
  const context = contextWith();
  const usual = await plan(await defaultDrillChoice(stateWith(), shop));
  expect(needsDrillConfirmation(context, shop, usual)).toBe(false);
  expect(needsDrillConfirmation(context, { ...shop, origin: 'discovered' }, usual)).toBe(true);
  expect(needsDrillConfirmation(context, shop, { ...usual, remarks: [text('None')] })).toBe(true);
});

test('a script takes the place of the program and the fault, and one that cannot run does not start', async () => {
  const script = join(openFolder({ 'server.js': '', 'runbook.js': '' }), 'runbook.js');
  Object.assign(window, { showOpenDialog: async () => [Uri.file(script)] });
  const done = summary();
  (await next()).choose('Script');
  (await next()).choose('Select a File');
  const refused = await next();
  await vi.waitFor(() => expect(refused.items[0]?.detail).toContain('it is empty'));
  writeFileSync(script, '1');
  refused.enter();
  const fixed = await next();
  await vi.waitFor(() => expect(fixed.items[0]?.label).toContain('Start the drill'));
  fixed.enter();
  expect(await done).toMatchObject({ scriptPath: script, program: undefined, fault: 'none' });
});

test('Restricted Mode offers no script', async () => {
  openFolder({});
  workspace.isTrusted = false;
  const done = summary();
  const shown = await next();
  expect(shown.items.map(({ label }) => label).join()).toMatch(/Fault$/);
  shown.enter();
  await done;
});
