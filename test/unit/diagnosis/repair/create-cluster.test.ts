import { expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { commandCreatesOnlyMasters } from '../../../../src/diagnosis/repair-plans/create-cluster';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { cluster, clusterPeer, evidence } from '../../../fixtures/offline/broken';
import { master } from '../../../fixtures/offline/observed';

const SIX = 'a:1 b:1 c:1 d:1 e:1 f:1';

test.each([
  [`redis-cli --cluster create ${SIX} --cluster-replicas 0 --cluster-yes`, true],
  [`sh -c 'sleep 3; echo yes | valkey-cli --cluster create ${SIX}'`, true],
  ['sh -c "redis-cli --cluster create $NODES --cluster-replicas 0"', true],
  ['sh -c "redis-cli --cluster create $NODES"', false],
  [`redis-cli --cluster create ${SIX} --cluster-replicas 1`, false],
  [`sh -c "redis-cli --cluster create ${SIX} --cluster-replicas $N"`, false],
  ['redis-cli --cluster create a:1 b:1 c:1 --cluster-replicas 0', false],
  ['redis-server --cluster-enabled yes', false],
])('the command %s is checked for whether it creates six masters without replicas', (command, expected) => {
  expect(commandCreatesOnlyMasters(command, 6)).toBe(expected);
});

test.each([
  [true, 'masters-only'],
  [false, 'with-replicas'],
])(
  'the owner’s command creates only masters: %s; the default strategy is then %s',
  (isMeantAsMaster, preferred) => {
    const t = cluster();
    const nodes = t.nodes.map((node, i): NodeSnapshot => {
      const myId = 'abcdef'.charAt(i);
      const self = clusterPeer(myId, { flags: ['myself', 'master'], masterId: undefined, slots: [] });
      const view = {
        myId,
        state: 'fail' as const,
        slotsAssigned: 0,
        currentEpoch: 0,
        open: [],
        peers: [self],
      };
      const answer = master(0, [], view);
      return {
        ...node,
        pollResult:
          answer.kind === 'data' ? { ...answer, server: { ...answer.server, keyCount: 0 } } : answer,
        evidence: evidence({ isMeantAsMaster }),
      };
    });
    expect(planRepair({ kind: 'createCluster' }, { ...t, nodes }, new Map())).toMatchObject({
      defaultStrategy: preferred,
    });
  },
);
