import { afterAll, beforeAll, expect, test } from 'vitest';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { gatherNodeEvidence } from '../../../../src/diagnosis/evidence/collect-evidence';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { docker } from '../../../fixtures/docker-command';
import { Watch } from '../../../fixtures/findings-watch';
import { Fixture, work } from '../../../fixtures/fixture';
import { testLog } from '../../../lab/test-log';

const fixture = new Fixture();
const watch = new Watch(fixture);
const SLOT = 5;
let id = '';
/** As made: master, its replica, the next master … */
let nodes: readonly NodeSnapshot[] = [];
const clusterId = new Map<NodeSnapshot, string>();

beforeAll(async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'valkey/valkey:9.1', { nodeTimeoutMs: 5000 }));
  id = t.id;
  nodes = t.nodes;
  for (const n of nodes) clusterId.set(n, myselfEntryOf(n)?.id ?? '');
  await watch.expect(id, []);
});
afterAll(async () => {
  watch.dispose();
  await fixture.dispose();
});

const at = (i: number): NodeSnapshot => nodes[i] as NodeSnapshot;
const idOf = (i: number) => clusterId.get(at(i)) ?? '';
const say = (i: number, ...args: string[]) => fixture.run(at(i), 'CLUSTER', ...args);
const mark = (i: number, kind: 'MIGRATING' | 'IMPORTING', peer: number) =>
  say(i, 'SETSLOT', String(SLOT), kind, idOf(peer));
const wellAgain = () => watch.expect(id, [], 40_000);
const sentence = async (rules: string[]) => {
  const found = await watch.expect(id, rules);
  return found.map((f) => `${f.what.key} ${f.what.args.join('|')}`);
};
const stable = async () => {
  for (const i of [0, 2, 4]) await say(i, 'SETSLOT', String(SLOT), 'STABLE');
};
const setEverywhere = async (name: string, value: string) => {
  for (const n of nodes) await fixture.run(n, 'CONFIG', 'SET', name, value);
};

/** {tag} of which the slot is 5. */
async function keyIn(slot: number, i: number): Promise<string> {
  for (let n = 0; ; n++) {
    const key = `k${n}`;
    if (Number(await say(i, 'KEYSLOT', key)) === slot) return key;
  }
}

test('each combination of importing and migrating marks on a slot gets its own message', {
  timeout: 120_000,
}, async () => {
  const [a, b, c] = [at(0).name, at(2).name, at(4).name];
  await mark(2, 'IMPORTING', 0);
  expect(await sentence(['open-slots'])).toEqual([
    `{1} is importing slots {0}, but no node is migrating them 5|${b}`,
  ]);
  await mark(0, 'MIGRATING', 2);
  expect(await sentence(['open-slots'])).toEqual([
    `The migration of slots {0} from {1} to {2} has stalled 5|${a}|${b}`,
  ]);
  await mark(4, 'IMPORTING', 0);
  expect(await sentence(['open-slots'])).toEqual([`Several nodes are importing slots {0}: {1} 5|${b}, ${c}`]);
  await say(2, 'SETSLOT', String(SLOT), 'STABLE');
  expect(await sentence(['open-slots'])).toEqual([
    `{2} is importing slots {0}, but {1} is migrating them to a different node 5|${a}|${c}`,
  ]);
  await say(4, 'SETSLOT', String(SLOT), 'STABLE');
  expect(await sentence(['open-slots'])).toEqual([
    `{1} is migrating slots {0}, but no node is importing them 5|${a}`,
  ]);
  await stable();
  await wellAgain();
});

test('clients need not reach the container’s address if redirections name another', {
  tags: ['release'],
}, async () => {
  const { monitor } = fixture;
  const round = {
    engine: await fixture.engine(),
    log: testLog,
    now: () => monitor.now(),
    connectionTo: (nodeId: string) => monitor.connectionTo(nodeId),
    targetTo: () => undefined,
    nodesOfAllTopologies: [],
    topology: fixture.get(id),
    containers: [],
    shutdownRecords: [],
    sentinelPauses: [],
    slotsNeedingKeyCounts: [],
    hasOurCertificates: false,
    isBackgroundPoll: false,
  };
  const hidden = { ...at(0), container: { ...requireContainer(at(0)), ip: '127.254.254.254' } };
  expect((await gatherNodeEvidence(hidden, undefined, round)).isContainerAddressReachable).toBe(true);
});

test('several nodes that import a slot and hold its keys are an error, with a repair that closes the slot', {
  tags: ['release'],
}, async () => {
  const key = await keyIn(SLOT, 0);
  await mark(2, 'IMPORTING', 0);
  await mark(4, 'IMPORTING', 0);
  await mark(0, 'MIGRATING', 2);
  await (await fixture.monitor.connectionTo(at(2).id)).runAllSettled([['ASKING'], ['SET', key, 'v']]);
  const [found] = await watch.expect(id, ['open-slots']);
  expect(found?.severity).toBe('error');
  expect(found?.what.key).toBe('Several nodes are importing slots {0} and already hold keys: {1}');
  expect(found?.remedy).toEqual({ kind: 'action', repair: { kind: 'closeSlots', slots: [SLOT] } });
  await (await fixture.monitor.connectionTo(at(2).id)).runAllSettled([['ASKING'], ['DEL', key]]);
  await stable();
  await wellAgain();
});

test('unassigned slots are reported with their keys, and as an outage only if full coverage is required', {
  tags: ['release'],
}, async () => {
  const key = await keyIn(SLOT, 0);
  await fixture.run(at(0), 'SET', key, 'v');
  for (let i = 0; i < 6; i++) await say(i, 'DELSLOTSRANGE', String(SLOT), String(SLOT + 4));
  const found = await watch.expect(id, ['unassigned-slots', 'refuses-all']);
  expect(found[0]?.rule).toBe('unassigned-slots');
  const unassigned = found.find((f) => f.rule === 'unassigned-slots');
  expect(unassigned?.what.args).toEqual([5, '5–9']);
  expect(unassigned?.evidence).toContainEqual({
    node: at(0).name,
    content: `(keys in slot ${SLOT}: 1)`,
  });
  await setEverywhere('cluster-require-full-coverage', 'no');
  await watch.expect(id, ['unassigned-slots']);
  await say(0, 'ADDSLOTSRANGE', String(SLOT), String(SLOT + 4));
  await setEverywhere('cluster-require-full-coverage', 'yes');
  await wellAgain();
});

test('slots that their owner has dropped are reported as unassigned, although other nodes still list them', {
  tags: ['release'],
}, async () => {
  await setEverywhere('cluster-require-full-coverage', 'no');
  await say(0, 'DELSLOTSRANGE', String(SLOT), String(SLOT + 1));
  const [found] = await watch.expect(id, ['unassigned-slots']);
  expect(found?.what.args).toEqual([2, '5–6']);
  await say(0, 'ADDSLOTSRANGE', String(SLOT), String(SLOT + 1));
  await setEverywhere('cluster-require-full-coverage', 'yes');
  await wellAgain();
});

test('a master without a replica is reported', async () => {
  await setEverywhere('cluster-allow-replica-migration', 'no');
  await say(3, 'REPLICATE', idOf(0));
  const [found] = await watch.expect(id, ['bare-master']);
  expect(found?.nodes).toEqual([at(2).id]);
  await say(3, 'REPLICATE', idOf(2));
  await wellAgain();
});

test('a node that has left the cluster is reported, with a repair that introduces it again', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  await say(5, 'RESET', 'HARD');
  const found = await watch.expect(id, ['bare-master', 'leftovers', 'not-in-cluster'], 30_000);
  const stranger = found.find((f) => f.rule === 'not-in-cluster');
  expect(stranger?.remedy).toEqual({
    kind: 'action',
    repair: { kind: 'reintroduceNodes', nodes: [at(5).id] },
  });
  for (let i = 0; i < 5; i++) await say(i, 'FORGET', idOf(5));
  await say(5, 'MEET', at(4).container?.ip ?? '', String(at(4).port));
  // It knows whom to follow a moment after they met.
  for (let tries = 0; ; tries++) {
    try {
      await say(5, 'REPLICATE', idOf(4));
      break;
    } catch (error) {
      if (tries > 40) throw error;
      await new Promise((r) => setTimeout(r, 250));
    }
  }
  await wellAgain();
});

test('a node that is disconnected from its network is reported, with a repair that reconnects it', {
  tags: ['docker', 'release'],
  timeout: 120_000,
}, async () => {
  const { networkName = '', name, ip = '' } = requireContainer(at(1));
  await docker('network', 'disconnect', networkName, name);
  // That its master has no replica now is a consequence, and ends with the same repair.
  const [found] = await watch.expect(id, ['cut-off'], 30_000);
  const repair = { kind: 'joinNetwork', nodes: [at(1).id], network: networkName };
  expect(found?.remedy).toEqual({ kind: 'action', repair });
  await docker('network', 'connect', '--ip', ip, networkName, name);
  await wellAgain();
});

test('a stopped master and replica are reported with a repair that starts the master, and Verify fails', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  await docker('stop', '-t', '1', requireContainer(at(1)).name, requireContainer(at(0)).name);
  await fixture.see(id, 'stopped', 8000, (t) => t.nodes[0]?.container?.state === 'exited');
  const found = await watch.expect(id, ['owner-away', 'refuses-all'], 30_000);
  const away = found.find((f) => f.rule === 'owner-away');
  expect(away?.remedy).toEqual({ kind: 'action', repair: { kind: 'startNodes', nodes: [at(0).id] } });
  // Verify says who does not run, and goes on with those that do.
  const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, id, false);
  const said = checks.map(
    (c) => `${c.outcome}: ${render(c.what).replace(' (only responding nodes were checked)', ' …')}`,
  );
  expect(said.slice(0, 5)).toEqual([
    'failed: All 6 nodes are running',
    'passed: All running nodes respond',
    'failed: Every node reports cluster_state:ok …',
    'passed: All nodes agree about slot ownership …',
    'failed: All 16384 slots are covered …',
  ]);
  expect(said.slice(5).sort()).toEqual(
    [2, 4].map((i) => `passed: Every replica is connected to ${at(i).name} …`),
  );
  expect(checks[4]?.evidence.slice(1)).toEqual([
    `${at(0).container?.ip}:${at(0).port} with 5461 slots: master,fail`,
    `not asked: ${at(0).name}, ${at(1).name}`,
  ]);
  await docker('start', requireContainer(at(0)).name, requireContainer(at(1)).name);
  await fixture.see(id, 'started', 8000, (t) => t.nodes[1]?.container?.state === 'running');
  await wellAgain();
});

test('after a failover, the new master is reported to lack a replica, and the repair starts the killed one', async () => {
  const dead = fixture.get(id).nodes.find((n) => observedRole(n) === 'master') as NodeSnapshot;
  await docker('kill', requireContainer(dead).name);
  const [found] = await watch.expect(id, ['bare-master'], 30_000);
  expect(found?.remedy).toEqual({ kind: 'action', repair: { kind: 'startNodes', nodes: [dead.id] } });
  await docker('start', requireContainer(dead).name);
  await wellAgain();
}, 120_000);

test('losing the majority of the masters is reported, with a takeover as the repair', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const masters = fixture.get(id).nodes.filter((n) => observedRole(n) === 'master');
  const names = masters.slice(0, 2).map((n) => requireContainer(n).name);
  await docker('kill', ...names);
  await fixture.see(
    id,
    'stopped',
    8000,
    (t) => t.nodes.filter((n) => n.container?.state === 'exited').length === 2,
  );
  const [found] = await watch.expect(id, ['lost-majority'], 30_000);
  expect(found?.remedy).toMatchObject({ repair: { kind: 'takeOver' } });
  await docker('start', ...names);
  await fixture.see(id, 'started', 8000, (t) => t.nodes.every((n) => n.container?.state === 'running'));
  await wellAgain();
});

test('a node that was removed with its volume is reported, with a repair that makes the others forget it', {
  tags: ['release'],
}, async () => {
  const replica = fixture.get(id).nodes.find((n) => observedRole(n) === 'replica');
  await docker('rm', '-f', replica?.container?.name ?? '');
  await docker('volume', 'rm', replica?.container?.volumeName ?? '');
  await fixture.monitor.refresh();
  await fixture.see(id, 'gone', 8000, (t) => t.nodes.length === 5);
  const found = await watch.expect(id, ['leftovers'], 30_000);
  expect(found[0]?.remedy).toMatchObject({
    repair: { kind: 'forgetNodes', clusterIds: [myselfEntryOf(replica as NodeSnapshot)?.id] },
  });
});
