import { delimiter, dirname, join } from 'node:path';
import { extensions, Uri, workspace } from 'vscode';

/** The part of the API of the extension `ms-python.python` that is used here. */
interface PythonApi {
  readonly environments?: {
    getActiveEnvironmentPath(resource: Uri): unknown;
    resolveEnvironment(path: unknown): Promise<PythonEnvironment | undefined>;
  };
}

interface PythonEnvironment {
  readonly executable: { readonly uri: Uri | undefined };
  /** Undefined for an interpreter of the system. */
  readonly environment: { readonly type: string; readonly folderUri: Uri } | undefined;
}

/**
 * Adds the Python environment that VS Code would activate in a terminal for this folder. No extension can read what another
 * one adds to terminals, so this asks the Python extension for its choice. Activation scripts are not run.
 */
export async function withPythonEnvironment(
  variables: NodeJS.ProcessEnv,
  folder: string,
): Promise<NodeJS.ProcessEnv> {
  const resource = Uri.file(folder);
  const pythonExtension = extensions.getExtension<PythonApi | undefined>('ms-python.python');
  const api = pythonExtension?.isActive ? pythonExtension.exports?.environments : undefined;
  if (!api || workspace.getConfiguration('python', resource).get('terminal.activateEnvironment') === false)
    return variables;
  const { executable, environment } =
    (await api.resolveEnvironment(api.getActiveEnvironmentPath(resource))) ?? {};
  if (!executable?.uri || !environment) return variables;
  const environmentFolder = environment.folderUri.fsPath;
  const isConda = environment.type === 'Conda';
  const isWindows = process.platform === 'win32';
  const condaFolders =
    isConda && isWindows
      ? [join(environmentFolder, 'Library', 'bin'), join(environmentFolder, 'Scripts')]
      : [];
  // Windows usually spells it Path.
  const pathVariable = (isWindows && Object.keys(variables).find((name) => /^path$/i.test(name))) || 'PATH';
  return {
    ...variables,
    [isConda ? 'CONDA_PREFIX' : 'VIRTUAL_ENV']: environmentFolder,
    [pathVariable]: [dirname(executable.uri.fsPath), ...condaFolders, variables[pathVariable]]
      .filter(Boolean)
      .join(delimiter),
  };
}
