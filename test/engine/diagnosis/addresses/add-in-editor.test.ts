// @module-tag linux
import { expect, onTestFinished, test, vi } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { addServersCommand } from '../../../../src/ui/diagnosis/addresses';
import { SavedAddressMonitor } from '../../../../src/ui/diagnosis/saved-addresses';
import { window } from '../../../fixtures/offline/fake-vscode';
import { freePort } from '../../../lab/free-port';
import { PlainServers } from '../../../lab/plain-servers';
import { testLog } from '../../../lab/test-log';

// Files share their modules, but not what the editor has shown.
vi.hoisted(() => vi.resetModules());
vi.mock('vscode', () => import('../../../fixtures/offline/fake-vscode'));

/** Types the address of a server whose password is s3cret, and cancels any further prompt. */
async function add(login: string, earlier: string[] = []) {
  const servers = new PlainServers();
  const update = vi.fn();
  const store = vi.fn();
  const storage = { workspaceState: { get: () => ({}), update }, secrets: { store } };
  const monitor = new SavedAddressMonitor(storage as never, testLog);
  onTestFinished(() => {
    monitor.dispose();
    return servers.stop();
  });
  const { address } = await servers.start('requirepass s3cret');
  const showInputBox = vi.fn();
  for (const typed of [...earlier, `redis://${login}@${address}`]) showInputBox.mockResolvedValueOnce(typed);
  // Chooses to log in as another user.
  Object.assign(window, { showInputBox, showQuickPick: async (items: unknown[]) => items[1] });
  const context = {
    engineSessions: { watchedAddressSession: { monitor } },
    log: testLog,
    openDashboard() {},
  };
  const error = await Promise.resolve(addServersCommand(context as unknown as CommandContext, [])).catch(
    (thrown: unknown) => thrown,
  );
  return { error, prompts: showInputBox.mock.calls.slice(1).flat(), update, store };
}

test('a single word before the @ is the password, as it is for redis-cli', async () => {
  const { error, prompts, update, store } = await add('s3cret');
  expect([error, prompts]).toEqual([undefined, []]);
  expect(store).toHaveBeenCalledWith(expect.any(String), '[{"password":"s3cret"}]');
  expect(JSON.stringify(update.mock.calls)).not.toContain('s3cret');
});

test('a rejected word before the @ is not proposed as a user name', async () => {
  const { error, prompts } = await add('mistyped-s3cret');
  expect(error).toBeInstanceOf(Cancelled);
  expect(prompts).toEqual([
    expect.objectContaining({ value: undefined, prompt: expect.stringContaining('user name') }),
  ]);
});

test.each([
  ['', 'The password.'],
  ['viewer:', 'The password of viewer.'],
])('after %s@, the first question is for the password', async (login, prompt) => {
  const { prompts } = await add(login);
  expect(prompts).toEqual([
    expect.objectContaining({ password: true, prompt: expect.stringContaining(prompt) }),
  ]);
});

test('an address at which nothing answers is offered again, with the reason', async () => {
  const wrong = `redis://127.0.0.1:${await freePort()}`;
  const { error, prompts } = await add('s3cret', [wrong]);
  expect([error, prompts]).toEqual([
    undefined,
    [expect.objectContaining({ value: wrong, prompt: expect.stringContaining('cannot be reached') })],
  ]);
});
