import { setImmediate as settled } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { ConsoleCall, PageCallResult } from '../../../../src/protocol';
import { ConsoleModel } from '../../../../webview-ui/console/model';
import { LIST, withSentinels } from './surroundings';

vi.mock('../../../../webview-ui/l10n', () => ({ t: (template: string) => template }));

const topology = withSentinels();
const node = (i: number) => requireTopologyExists(topology.nodes[i]);

/** A console on n0, whose commands run until the test ends them. */
async function openConsole() {
  const sent: string[] = [];
  const calls: ConsoleCall[] = [];
  const ends = new Map<string, (result: PageCallResult) => void>();
  const ask = async (call: ConsoleCall): Promise<PageCallResult> => {
    calls.push(call);
    if (call.action === 'replay')
      return { ok: true, value: calls.findLast((one) => one.action === 'keep')?.unsent };
    if (call.action !== 'run') return { ok: true, value: call.action === 'commands' ? LIST : undefined };
    sent.push(`${call.node.slice(2)}> ${call.line}`);
    return new Promise((resolve) => ends.set(call.line, resolve));
  };
  const ignore = (): void => {};
  const model = new ConsoleModel(ask, ignore, ignore);
  model.setTargetNode(node(0), topology);
  model.commandInfosOf(node(0));
  await settled();
  const type = (i: number, draft: string): void => {
    model.setTargetNode(node(i), topology);
    model.setInputText(draft);
    void model.submit(node(i));
  };
  const end = (line: string, hasWorked: boolean): Promise<void> => {
    requireTopologyExists(ends.get(line))({ ok: true, value: hasWorked });
    return settled();
  };
  return { model, sent, calls, type, end };
}

test('a blocked node holds up no other, and Esc returns its waiting lines in order', async () => {
  const { model, sent, type, end } = await openConsole();
  for (const line of ['BLPOP q 0', 'GET a', 'GET b']) type(0, line);
  type(1, 'GET c');
  expect(sent).toEqual(['n0> BLPOP q 0', 'n1> GET c']);
  model.setTargetNode(node(0), topology);
  model.setInputText('GET d');
  model.interrupt(node(0));
  await end('BLPOP q 0', false);
  expect([model.inputText, sent.length]).toEqual(['GET a\nGET b\nGET d', 2]);
});

test('lines that return while the console is on another node keep their own', async () => {
  const { model, type, end } = await openConsole();
  type(0, 'INCR a\nDEL a');
  model.setTargetNode(node(1), topology);
  await end('INCR a', false);
  expect(model.inputText).toBe('n0> DEL a');
});

test('loading the history after a paste does not copy the paste into the input', async () => {
  const { model, calls } = await openConsole();
  model.tryReviewPaste('incr a\nincr b');
  await vi.waitFor(() => expect(calls.at(-1)).toMatchObject({ action: 'keep' }));
  model.loadHistory();
  await settled();
  expect([model.inputText, model.pasteController.unsentText]).toEqual(['', 'incr a\nincr b']);
});

test('a proposed command deletes nothing', async () => {
  const { model, sent } = await openConsole();
  model.setInputText('GET a\nGET b');
  model.proposeLine('ROLE');
  model.proposeLine('PING');
  void model.submit(node(0));
  expect([sent, model.inputText]).toEqual([['n0> PING'], 'GET a\nGET b']);
});

test('a paste runs only once confirmed, passes an error that the tutorial shows, and pauses at another', async () => {
  const { model, sent, calls, end } = await openConsole();
  model.tryReviewPaste('127.0.0.1:6380> set a 1\n(error) OOM\n127.0.0.1:6381> incr b\n127.0.0.1:6379> get c');
  expect(sent).toEqual([]);
  void model.pasteController.runTickedCommands();
  await end('set a 1', false);
  await end('incr b', false);
  expect([sent, model.pasteController.state]).toEqual([['n1> set a 1', 'n2> incr b'], 'paused']);
  await vi.waitFor(() => expect(calls.at(-1)).toMatchObject({ action: 'keep', unsent: 'n0[0]> get c' }));
  model.pasteController.show('review');
  void model.pasteController.runTickedCommands();
  await end('get c', true);
  expect([sent.slice(2), model.pasteController.state]).toEqual([['n0> get c'], 'none']);
});

test('a paste with a server that has no node yet cannot be confirmed, and Esc returns its text', async () => {
  const { model, sent } = await openConsole();
  const text = 'redis-cli -p 6380 ping\ndocker exec 8af7e096e16c redis-cli ping';
  model.tryReviewPaste(text);
  void model.pasteController.runTickedCommands();
  model.interrupt(node(0));
  expect([sent, model.inputText]).toEqual([[], text]);
});

test('a paste cannot be confirmed before the server’s commands are known', async () => {
  const ask = vi.fn(async () => ({ ok: true, value: LIST }) as PageCallResult);
  const model = new ConsoleModel(ask, vi.fn(), vi.fn());
  model.setTargetNode(node(0), topology);
  model.tryReviewPaste('CONTAINER ID IMAGE\n\nget a');
  expect(model.pasteController.canRun).toBe(false);
  await settled();
  expect(model.pasteController.review?.tickedCommands.map(({ line }) => line)).toEqual(['get a']);
});

test.each(['GET a', '10.0.0.3', 'ab'.repeat(20), '你好'])('pasting %s only fills the input', async (text) => {
  expect((await openConsole()).model.tryReviewPaste(text)).toBe(false);
});
