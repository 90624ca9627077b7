import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { TreeView } from 'vscode';
import { silentLog } from '../../../../../src/core/model/log';
import { TreeStateRestorer } from '../../../../../src/ui/core/tree/tree-state-restorer';
import { EventEmitter } from '../../../../fixtures/offline/fake-vscode';

/** A view whose selected row has just been displaced. A real editor cannot be made to refresh late. */
function displacedRow(id: string) {
  const selections = new EventEmitter<{ selection: string[] }>();
  const displaced = new EventEmitter<readonly string[]>();
  const select = (...selection: string[]) => {
    view.selection = selection;
    selections.fire({ selection });
  };
  const view = {
    visible: true,
    selection: [] as string[],
    reveal: async (row: string) => select(row),
    onDidChangeSelection: selections.event,
    onDidExpandElement: new EventEmitter().event,
    onDidCollapseElement: new EventEmitter().event,
  };
  new TreeStateRestorer(view as unknown as TreeView<string>, displaced.event, silentLog);
  select(id);
  displaced.fire([id]);
  return { view, select };
}

test('a displaced row is selected again if a late refresh deselects it', async () => {
  const { view, select } = displacedRow('replica');
  await sleep(10);
  select();
  await expect.poll(() => view.selection, { timeout: 5000 }).toEqual(['replica']);
});

test('a displaced row is not selected again after the user has chosen another', async () => {
  const { view, select } = displacedRow('replica');
  await sleep(10);
  select('master');
  select();
  await sleep(600);
  expect(view.selection).toEqual([]);
});
