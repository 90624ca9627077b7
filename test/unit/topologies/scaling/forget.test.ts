import { expect, test } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { type NodeHandle, toNodeBeingRemoved } from '../../../../src/topologies/nodes/node-handle';
import { makeClusterForgetNodes } from '../../../../src/topologies/scaling/forget-nodes';
import { observed } from '../../../fixtures/offline/observed';

test('a stopped node is forgotten though the engine does not tell its address', async () => {
  const stopped = observed(1, { kind: 'notRunning', since: 0 }, { container: { ip: undefined } });
  const myself = 'a 10.0.0.2:6379@16379 myself,master - 0 0 1 connected 0-16383';
  let known = `${myself}\nb 10.0.0.3:6380@16380 slave,fail a 0 0 1 disconnected`;
  const told: string[] = [];
  const batch = async (commands: readonly (readonly string[])[]) =>
    commands.map((command) => {
      if (command[1] === 'NODES') return known;
      if (command[1] === 'INFO')
        return 'cluster_state:ok\ncluster_slots_assigned:16384\ncluster_current_epoch:1';
      told.push(command.join(' '));
      known = myself;
      return 'OK';
    });
  const node = { name: 'n0', connection: { runAllSettled: batch } } as unknown as NodeHandle;
  await makeClusterForgetNodes([node], [toNodeBeingRemoved(stopped)], NEVER_ABORTED);
  expect(told).toEqual(['CLUSTER FORGET b']);
});
