import { join } from 'node:path';
import * as vscode from 'vscode';
import { REGISTRY_PREFIX_VARIABLE } from '../../core/docker/images/registry-prefix';
import { settings } from './settings';

/** What Cursor adds to the API for extensions: https://cursor.com/docs/extension-api */
interface CursorMcp {
  registerServer(config: {
    readonly name: string;
    readonly server: {
      readonly command: string;
      readonly args: readonly string[];
      readonly env: Readonly<Record<string, string>>;
    };
  }): void;
  unregisterServer(name: string): void;
}

const SERVER_NAME = 'redis-topology-lab';

/**
 * Offers the tools for assistants as an MCP server, if the editor takes them in that form.
 * @returns undefined for an editor that does not, such as VS Code, whose assistant uses the tools that extensions
 * register
 */
export function registerMcpServer(extensionPath: string): vscode.Disposable | undefined {
  const { cursor } = vscode as typeof vscode & { readonly cursor?: { readonly mcp?: CursorMcp } };
  const mcp = cursor?.mcp;
  if (!mcp) return undefined;
  const register = () => {
    const engine = settings.dockerContext();
    const registryPrefix = settings.registryPrefix();
    const engineArgs = engine === '' ? [] : ['--engine', engine];
    const args = [join(extensionPath, 'dist', 'command-line.js'), ...engineArgs, 'mcp'];
    // The editor's own program, which runs scripts like Node if it is told to.
    const env = {
      ELECTRON_RUN_AS_NODE: '1',
      ...(registryPrefix && { [REGISTRY_PREFIX_VARIABLE]: registryPrefix }),
    };
    mcp.registerServer({ name: SERVER_NAME, server: { command: process.execPath, args, env } });
  };
  const registerAgain = () => {
    mcp.unregisterServer(SERVER_NAME);
    register();
  };
  register();
  return vscode.Disposable.from(
    settings.onDockerContextChange(registerAgain),
    settings.onRegistryPrefixChange(registerAgain),
    new vscode.Disposable(() => mcp.unregisterServer(SERVER_NAME)),
  );
}
