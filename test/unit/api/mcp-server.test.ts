import { expect, test, vi } from 'vitest';
import { registerMcpServer } from '../../../src/ui/core/mcp-server';
import { configured, cursor } from '../../fixtures/offline/fake-vscode';

test('an editor that wants an MCP server gets one for the engine in use; others get none', () => {
  expect(registerMcpServer('/ext')).toBeUndefined();
  const mcp = { registerServer: vi.fn(), unregisterServer: vi.fn() };
  cursor.mcp = mcp;
  configured.user.set('redisTopologyLab.docker.context', 'laptop');
  const offered = registerMcpServer('/ext');
  const args = ['/ext/dist/command-line.js', '--engine', 'laptop', 'mcp'];
  expect(mcp.registerServer).toHaveBeenCalledExactlyOnceWith({
    name: 'redis-topology-lab',
    server: { command: process.execPath, args, env: { ELECTRON_RUN_AS_NODE: '1' } },
  });
  offered?.dispose();
  expect(mcp.unregisterServer).toHaveBeenCalledWith('redis-topology-lab');
});
