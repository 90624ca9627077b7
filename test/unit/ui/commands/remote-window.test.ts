import { afterEach, expect, test, vi } from 'vitest';
import { type ExtensionContext, window, workspace } from 'vscode';
import type { EngineSessions } from '../../../../src/core/sessions/engine-sessions';
import { explainRemoteWindow } from '../../../../src/ui/core/remote-window';

const { showInformationMessage } = window;
const { workspaceFolders, textDocuments, onDidOpenTextDocument } = workspace;
afterEach(() => {
  Object.assign(window, { showInformationMessage });
  Object.assign(workspace, { workspaceFolders, textDocuments, onDidOpenTextDocument });
});

/** An editor that runs the extension on the local side cannot be had here: it needs WSL or SSH. */
function windowOn(scheme: string, stored = new Map<string, unknown>()) {
  const told = vi.fn(async () => undefined);
  const events = { open: (_: object) => {}, useEngine: () => {} };
  Object.assign(window, { showInformationMessage: told });
  Object.assign(workspace, {
    workspaceFolders: [{ uri: { scheme } }],
    textDocuments: [],
    onDidOpenTextDocument(open: typeof events.open) {
      events.open = open;
      return { dispose() {} };
    },
  });
  const globalState = {
    get: (key: string) => stored.get(key),
    update: async (key: string, value: unknown) => stored.set(key, value),
  };
  const subscribe = (useEngine: () => void) => Object.assign(events, { useEngine }) && (() => {});
  explainRemoteWindow(
    { globalState } as unknown as ExtensionContext,
    { subscribe } as unknown as EngineSessions,
  );
  const after = async (act: () => void) => {
    act();
    await new Promise(setImmediate);
    return told.mock.calls.length;
  };
  return {
    stored,
    open: (path: string) => after(() => events.open({ uri: { scheme, path } })),
    useEngine: () => after(events.useEngine),
  };
}

test('on the local side of a remote window, what is off is said once', async () => {
  const { open, useEngine, stored } = windowOn('vscode-remote');
  expect([await open('/p/ci.yml'), await open('/p/compose.yaml'), await useEngine()]).toEqual([0, 1, 1]);
  expect(await windowOn('vscode-remote', stored).useEngine()).toBe(0);
  expect(await windowOn('vscode-remote').useEngine()).toBe(1);
});

test('where the extension has the files, nothing is said', async () => {
  const { open, useEngine } = windowOn('file');
  expect([await open('/p/compose.yaml'), await useEngine()]).toEqual([0, 0]);
});
