import { expect, test } from 'vitest';
import type { NodeEvidence } from '../../../../src/core/model/observed/evidence/node-evidence';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { manualShellCommandsOf } from '../../../../src/diagnosis/repair-plans/manual-steps';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { master, observed, topology } from '../../../fixtures/offline/observed';

const client = { docker: ['docker'], redisCliOptions: ['-p', '6380'], user: undefined, needsPassword: false };
const settings = { dir: '/data', dbfilename: 'dump.rdb' };

/** A master with keys and a history of its own. */
function rival(evidence: Omit<NodeEvidence, 'at'>): NodeSnapshot {
  const node = observed(1, master(5), { container: { name: 'b; reboot' } });
  if (node.pollResult.kind !== 'data') return expect.unreachable();
  const { server, replication } = node.pollResult;
  const answer = {
    ...node.pollResult,
    server: { ...server, keyCount: 1 },
    replication: { ...replication, replicationId: 'y' },
  };
  return { ...node, pollResult: answer, evidence: { at: 1, ...evidence } };
}

function commandsFor(nodes: NodeSnapshot[], origin: TopologySnapshot['origin'] = 'discovered'): string[] {
  const snapshot = { ...topology('replication', nodes), origin };
  const planned = planRepair({ kind: 'repoint', replicas: ['t/n1'], master: 't/n0' }, snapshot, new Map());
  return planned.kind === 'cannot'
    ? manualShellCommandsOf(planned, snapshot).flatMap((one) => one.split(' &&\n'))
    : expect.unreachable();
}

const first = observed(0, master(100));

test('data is copied before it is discarded, and no file is rewritten', () => {
  expect(commandsFor([first, rival({ cliAccess: client, settings })])).toEqual([
    "docker exec 'b; reboot' redis-cli -e -p 6380 SAVE",
    `docker cp 'b; reboot:/data/dump.rdb' ./n1-"$(date +%s)".rdb`,
    "docker exec 'b; reboot' redis-cli -e -p 6380 REPLICAOF 10.0.0.2 6379",
  ]);
});

test('by address, the copy is made by the client', () => {
  expect(commandsFor([first, rival({ cliAccess: { ...client, docker: undefined } })], 'address')).toEqual([
    'redis-cli -e -p 6380 --rdb ./n1-"$(date +%s)".rdb',
    'redis-cli -e -p 6380 REPLICAOF 10.0.0.2 6379',
  ]);
});

test('there are no commands if no copy can be made', () => {
  expect(commandsFor([first, rival({ cliAccess: client })])).toEqual([]);
});

test('a stopped master is started with our own command, which protects its replicas', () => {
  const answer = { kind: 'unreachable', since: 0, reason: 'refused', cause: '' } as const;
  const stopped: NodeSnapshot = {
    ...first,
    pollResult: answer,
    container: { ...requireContainer(first), state: 'exited' },
  };
  expect(commandsFor([stopped, rival({ cliAccess: client, settings })])).toEqual([
    'redis-topology-lab start t n0',
  ]);
});

test.each([
  ['t before 12:00', "redis-topology-lab restore t 't before 12:00' --yes"],
  [undefined, 'docker volume rm v'],
])('an interrupted restore with the backup %s has a command', (backup, command) => {
  const unfinishedRestore = { source: 'big', backup, volume: 'v' };
  const findings = evaluateRulesWithoutDelay({ ...topology('replication', [first]), unfinishedRestore }, 0);
  expect(findings.find(({ rule }) => rule === 'unfinished-restore')?.shellCommands).toEqual([command]);
});
