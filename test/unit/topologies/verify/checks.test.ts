// A real server cannot be made to die between two particular commands, or to keep the config epoch of another master.

import { expect, test } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { NoReplyError } from '../../../../src/core/redis/reply';
import type { NodeHandle } from '../../../../src/topologies/nodes/node-handle';
import { verifyCluster, verifyWriteReplicates } from '../../../../src/topologies/verify/checks';

const closed = () => Promise.reject(new NoReplyError('the connection was closed'));
const dying = {
  name: 'a',
  connection: {
    run: async ([command]: string[]) => (command === 'SET' ? 'OK' : closed()),
    runAllSettled: closed,
  },
} as unknown as NodeHandle;

test('a cluster node that has died fails the checks instead of ending them', async () => {
  const checks = await verifyCluster([dying], { timeoutMs: 0, signal: NEVER_ABORTED });
  expect(checks.map(({ outcome }) => outcome)).toEqual(['failed', 'failed', 'failed', 'failed']);
});

test('a master that dies before its test key is deleted fails the check', async () => {
  expect(
    await verifyWriteReplicates(dying, [], undefined, { timeoutMs: 0, signal: NEVER_ABORTED }),
  ).toMatchObject({
    outcome: 'failed',
    evidence: ['SET on a: OK', 'DEL on a: the connection was closed'],
  });
});

/** The check of slots, on a node that has the epoch 5 itself. The other master's is 5 in the first ten replies. */
async function coverageWith(laterEpoch: number, timeoutMs: number) {
  let replies = 0;
  const line = (id: string, flags: string, epoch: number, slots: string) =>
    `${id.repeat(40)} 10.0.0.1:7000@17000 ${flags} - 0 0 ${epoch} connected ${slots}\n`;
  const batch = async ([first]: string[][]) => {
    if (first?.[0] !== 'CLUSTER') return closed();
    const epoch = replies++ < 10 ? 5 : laterEpoch;
    return [
      line('a', 'myself,master', 5, '0-99') + line('b', 'master', epoch, '100-16383'),
      'cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_current_epoch:6\r\n',
    ];
  };
  const node = { name: 'a', connection: { run: closed, runAllSettled: batch } } as unknown as NodeHandle;
  return (await verifyCluster([node], { timeoutMs, signal: NEVER_ABORTED }, false))[2];
}

test('equal config epochs are waited for, but fail no check, because the masters settle them', async () => {
  expect(await coverageWith(6, 30_000)).toMatchObject({
    outcome: 'passed',
    evidence: ['16384 slots, 2 masters, epochs 5, 6'],
  });
  expect(await coverageWith(5, 200)).toMatchObject({
    outcome: 'passed',
    evidence: ['16384 slots, 2 masters, epochs 5, 5'],
  });
});
