import type { ExtensionContext } from 'vscode';

/** The editor's storage, with a copy of what a release has left in it. */
export function storageOf(stored: { readonly workspaceState: object; readonly secrets: object }) {
  const state = new Map(Object.entries(stored.workspaceState));
  const secrets = new Map<string, string>(Object.entries(stored.secrets));
  const storage: Pick<ExtensionContext, 'workspaceState' | 'secrets'> = {
    workspaceState: {
      get: (key: string, otherwise: unknown) => state.get(key) ?? otherwise,
      update: state.set.bind(state),
    },
    secrets: {
      get: secrets.get.bind(secrets),
      store: secrets.set.bind(secrets),
      delete: secrets.delete.bind(secrets),
    },
  } as never;
  return { storage, secrets };
}
