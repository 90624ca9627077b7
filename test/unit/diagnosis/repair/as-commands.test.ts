import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { withRepairAsCommands } from '../../../../src/diagnosis/findings/repairs/repair-commands';
import { cluster, replication, replicaWith } from '../../../fixtures/offline/broken';

function orphan(replicationId: string, offset: number): PollResult {
  const answer = replicaWith(0, {
    linkStatus: 'down',
    linkDownSeconds: 9,
    lastIoSeconds: undefined,
    replicationId,
    offset,
  });
  return answer.kind === 'data' ? { ...answer, server: { ...answer.server, keyCount: 5 } } : answer;
}

/** The first finding about a dead master and two replicas. */
function withoutMaster(...replicas: PollResult[]) {
  const dead: PollResult = { kind: 'unreachable', since: 0, reason: 'refused', cause: '' };
  const nodes = replication().nodes.map((n, i) => ({
    ...n,
    host: n.container?.ip,
    container: undefined,
    pollResult: replicas[i - 1] ?? dead,
  }));
  const t: TopologySnapshot = { ...replication(), origin: 'address', nodes };
  return evaluateRulesWithoutDelay(t, 0).map((finding) =>
    withRepairAsCommands(finding, t, (id) => ['-h', id]),
  )[0];
}

test('the commands promote the replica that is ahead', () => {
  expect(withoutMaster(orphan('x', 10), orphan('x', 20))?.shellCommands).toEqual([
    'redis-cli -h t/n2 REPLICAOF NO ONE',
    'redis-cli -h t/n1 REPLICAOF 10.0.0.4 6381',
  ]);
});

test('there are no commands if only the keys could show which replica is ahead', () => {
  const found = withoutMaster(orphan('x', 10), orphan('y', 20));
  expect([found?.rule, found?.remedy.kind, found?.shellCommands]).toEqual(['no-master', 'advice', undefined]);
});

test('keys of a slot that two masters have are moved by hand, because redis-cli can delete them', () => {
  const t: TopologySnapshot = {
    ...cluster({
      open: {
        a: [{ slot: 7, kind: 'migrating', peerId: 'c' }],
        c: [{ slot: 7, kind: 'importing', peerId: 'a' }],
      },
    }),
    origin: 'address',
  };
  const repair = { kind: 'closeSlots', slots: [7] } as const;
  const any = requireTopologyExists(withoutMaster(orphan('x', 10), orphan('x', 20)));
  const { remedy } = withRepairAsCommands(
    { ...any, shellCommands: [], remedy: { kind: 'action', repair } },
    t,
    () => [],
  );
  const advice = remedy.kind === 'advice' ? render(remedy.text) : '';
  expect(advice).toMatch(/MIGRATE them .* Do not use “redis-cli --cluster fix”/);
});
