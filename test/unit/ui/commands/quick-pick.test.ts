import { beforeEach, expect, test, vi } from 'vitest';
import { window } from 'vscode';
import { Cancelled } from '../../../../src/core/model/failure';
import { quickPickMany, quickPickWhileLoading } from '../../../../src/ui/core/dialogs/quick-pick';
import { FakeInput } from '../../../fixtures/offline/fake-vscode';

const [local, swarm, remote] = [{ label: 'local' }, { label: 'swarm' }, { label: 'remote' }];

let list: FakeInput;
beforeEach(() => {
  list = new FakeInput('pick');
  const spy = vi.spyOn(window, 'createQuickPick').mockReturnValue(list as never);
  return () => spy.mockRestore();
});

test('an item can be chosen while the others are still unknown', async () => {
  const picked = quickPickWhileLoading([local, remote], new Promise(() => {}), {});
  expect(list.busy).toBe(true);
  list.choose('remote');
  expect(await picked).toBe(remote);
});

test('items that arrive late are offered, and Enter still chooses the highlighted one', async () => {
  const all = Promise.resolve([local, swarm, remote]);
  const picked = quickPickWhileLoading([local, remote], all, {});
  list.activeItems = [remote];
  await all;
  expect(list).toMatchObject({ items: [local, swarm, remote], busy: false });
  list.enter();
  expect(await picked).toBe(remote);
});

test('Escape cancels, and an error in fetching the items is reported', async () => {
  const escaped = quickPickWhileLoading([local], new Promise(() => {}), {});
  list.escape();
  await expect(escaped).rejects.toBeInstanceOf(Cancelled);
  await expect(quickPickWhileLoading([local], Promise.reject(new Error('EACCES')), {})).rejects.toThrow(
    'EACCES',
  );
});

test('a list with check boxes gives the ticked items, or else the highlighted one', async () => {
  for (const [ticked, wanted] of [
    [
      [local, remote],
      [local, remote],
    ],
    [[], [swarm]],
  ]) {
    const picked = quickPickMany([local, swarm, remote], {});
    expect(list).toMatchObject({ canSelectMany: true });
    Object.assign(list, { selectedItems: ticked, activeItems: [swarm] });
    list.accept();
    expect(await picked).toEqual(wanted);
  }
});
