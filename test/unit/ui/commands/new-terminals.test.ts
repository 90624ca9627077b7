import { expect, test } from 'vitest';
import { setTerminalVariablesCommand } from '../../../../src/ui/topologies/access';
import { offered } from '../../../fixtures/offline/fake-vscode';
import { master, observed, topology } from '../../../fixtures/offline/observed';
import { contextWith } from './context';

test('new terminals do not get the loopback address of another machine, nor is the password asked for', async () => {
  const context = contextWith('password', { app: 'secret' });
  const node = observed(0, master(), { container: { publishedHostIp: '127.0.0.1' } });
  context.monitor.store.setTopologies([{ ...topology('replication', [node]), engineId: 'ssh://far' }]);
  offered.length = 0;
  await expect(setTerminalVariablesCommand(context, ['t'])).rejects.toThrow('only for programs on far');
  expect(offered).toEqual([]);
});
