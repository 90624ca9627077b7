// A real server cannot be made to die between two particular commands.

import { expect, test } from 'vitest';
import { NEVER } from '../../../../src/core/model/operation-context';
import { NoReply } from '../../../../src/core/redis/reply';
import type { NodeHandle } from '../../../../src/topologies/nodes/node-handle';
import { proveCluster, proveWrite } from '../../../../src/topologies/verify/checks';

const closed = () => Promise.reject(new NoReply('the connection was closed'));
const dying = {
  name: 'a',
  connection: { run: async ([command]: string[]) => (command === 'SET' ? 'OK' : closed()), batch: closed },
} as unknown as NodeHandle;

test('a cluster node that has died fails the checks instead of ending them', async () => {
  const checks = await proveCluster([dying], { timeoutMs: 0, signal: NEVER });
  expect(checks.map(({ outcome }) => outcome)).toEqual(['failed', 'failed', 'failed', 'failed']);
});

test('a master that dies before its test key is deleted fails the check', async () => {
  expect(await proveWrite(dying, [], undefined, { timeoutMs: 0, signal: NEVER })).toMatchObject({
    outcome: 'failed',
    evidence: ['SET on a: OK', 'DEL on a: the connection was closed'],
  });
});
