import { setImmediate as settled } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { PageCallResult } from '../../../../src/protocol';
import { ConsoleModel } from '../../../../webview-ui/console/model';
import { master, observed } from '../../../fixtures/offline/observed';

vi.mock('../../../../webview-ui/l10n', () => ({ t: (template: string) => template }));

const node = observed(0, master());
const LIST = [{ name: 'GET' }];
const FAILED = { ok: false, message: 'no reply' } as PageCallResult;

/** A console whose first call has this result, and whose later calls succeed. */
function consoleAfter(first: PageCallResult) {
  const ask = vi.fn(async () => ({ ok: true, value: LIST }) as PageCallResult).mockResolvedValueOnce(first);
  const ignore = (): void => {};
  return { ask, model: new ConsoleModel(ask, ignore, ignore) };
}

test.each([
  ['failed', FAILED],
  ['found none', { ok: true, value: [] } as PageCallResult],
])(
  'after a fetch that %s, the commands are fetched again for the next line, not for each redraw',
  async (_, first) => {
    const { ask, model } = consoleAfter(first);
    const draw = async () => {
      model.commandInfosOf(node);
      await settled();
      return model.commandInfosOf(node);
    };
    expect([await draw(), await draw(), ask.mock.calls.length]).toEqual([[], [], 1]);
    model.setInputText('g');
    expect(await draw()).toEqual(LIST);
  },
);

test('earlier entries that could not be fetched are asked for again with the next line', async () => {
  const { ask, model } = consoleAfter(FAILED);
  const callsAfterDrawing = async () => {
    model.loadHistory();
    await settled();
    return ask.mock.calls.length;
  };
  expect([await callsAfterDrawing(), await callsAfterDrawing()]).toEqual([1, 1]);
  model.setInputText('g');
  expect([await callsAfterDrawing(), await callsAfterDrawing()]).toEqual([2, 2]);
});
