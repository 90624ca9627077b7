import { expect, onTestFinished, test } from 'vitest';
import type { Memento } from 'vscode';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import {
  forgetProgram,
  readRememberedPrograms,
  rememberProgram,
} from '../../../../src/ui/drills/choose-program';
import { runDrillWithUserProgram } from '../../../../src/ui/drills/drill-program';
import { workspace } from '../../../fixtures/offline/fake-vscode';
import { topology } from '../../../fixtures/offline/observed';

test('no program is started in Restricted Mode', async () => {
  workspace.isTrusted = false;
  onTestFinished(() => {
    workspace.isTrusted = true;
  });
  await expect(
    runDrillWithUserProgram({} as CommandContext, topology('sentinel', []), {} as never, false),
  ).rejects.toMatchObject({
    remedies: ['manageTrust'],
  });
});

test('a command is remembered once, the latest first, with the drills that Run Again may repeat, until it fails', async () => {
  const stored = new Map<string, unknown>();
  const state = {
    get: (key: string) => stored.get(key),
    update: async (key: string, value: unknown) => void stored.set(key, value),
  } as unknown as Memento;
  const [server, worker] = [
    { line: 'npm start', folder: '/shop', url: 'http://localhost/' },
    { line: 'node worker.js', folder: '/shop' },
  ];
  await rememberProgram(state, server, { at: 1 });
  await rememberProgram(state, worker, { at: 2 });
  await rememberProgram(state, server, { at: 3 });
  expect(readRememberedPrograms(state)).toEqual([
    { ...server, drills: [{ at: 3 }, { at: 1 }] },
    { ...worker, drills: [{ at: 2 }] },
  ]);
  await forgetProgram(state, server);
  expect(readRememberedPrograms(state)).toMatchObject([worker]);
});
