import { delimiter, join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { withPythonEnvironment } from '../../../../src/ui/drills/python-environment';
import { configured, installedExtensions } from '../../../fixtures/offline/fake-vscode';

afterEach(() => {
  installedExtensions.clear();
  configured.user.clear();
});

const OWN = { PATH: 'system', HOME: 'home' };
const VENV = join('shop', '.venv');

function select(type: string | undefined): void {
  const environments = {
    getActiveEnvironmentPath: ({ fsPath }: { fsPath: string }) => join(fsPath, '.venv'),
    resolveEnvironment: async (fsPath: string) => ({
      executable: { uri: { fsPath: join(fsPath, 'bin', 'python') } },
      environment: type && { type, folderUri: { fsPath } },
    }),
  };
  installedExtensions.set('ms-python.python', { isActive: true, exports: { environments } });
}

test('a program gets the environment that the Python extension has selected for its folder', async () => {
  select('VirtualEnvironment');
  expect(await withPythonEnvironment(OWN, 'shop')).toEqual({
    HOME: 'home',
    PATH: `${join(VENV, 'bin')}${delimiter}system`,
    VIRTUAL_ENV: VENV,
  });
  select('Conda');
  expect(await withPythonEnvironment(OWN, 'shop')).toMatchObject({ CONDA_PREFIX: VENV });
});

test('nothing changes without the extension, with the system’s Python, or if terminals are not activated', async () => {
  expect(await withPythonEnvironment(OWN, 'shop')).toEqual(OWN);
  select(undefined);
  expect(await withPythonEnvironment(OWN, 'shop')).toEqual(OWN);
  select('VirtualEnvironment');
  configured.user.set('python.terminal.activateEnvironment', false);
  expect(await withPythonEnvironment(OWN, 'shop')).toEqual(OWN);
});
