import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import type { Repair } from '../../../../src/core/model/rules/remedy';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { observedRole } from '../../../../src/core/model/topology';
import { executeRepairPlan } from '../../../../src/diagnosis/repair/run-repair';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { agreed, Repairer } from '../../../fixtures/repairer';

/** One Sentinel deployment with a password, broken in one way after another and mended after each. */
const PASSWORD = 'a b"c';
const fixture = new Fixture();
const repairer = new Repairer(fixture.monitor);
let id = '';
let name = '';

beforeAll(async () => {
  const spec = await fixture.spec('sentinel', 'valkey/valkey:9.1', { auth: 'password' });
  ({ id, name } = await fixture.create(spec, { password: PASSWORD }));
}, 60_000);
afterAll(async () => {
  repairer.dispose();
  await fixture.dispose();
}, 60_000);

const nodes = (role: 'master' | 'replica' | 'sentinel') =>
  fixture.get(id).nodes.filter((n) => observedRole(n) === role);
const one = (role: 'master' | 'replica' | 'sentinel'): NodeSnapshot => {
  const [first] = nodes(role);
  if (!first) throw new Error(`no ${role}`);
  return first;
};
const again = (n: NodeSnapshot) => node(fixture.get(id), (o) => o.id === n.id);
const setting = async (n: NodeSnapshot, option: string) =>
  ((await fixture.run(n, 'CONFIG', 'GET', option)) as string[])[1];
const view = (n: NodeSnapshot) => {
  const { pollResult } = again(n);
  return pollResult.kind === 'sentinel' ? pollResult.masterViews[0] : undefined;
};
const sentinelIds = () => nodes('sentinel').map((s) => s.id);

async function found(rule: string): Promise<Repair> {
  const wrong = await repairer.wrong(id);
  const finding = wrong.find((f) => f.rule === rule);
  if (finding?.remedy.kind !== 'action') throw new Error(`no ${rule} among ${wrong.map((f) => f.rule)}`);
  return finding.remedy.repair;
}

test('a quorum that cannot be had is set to a majority', async () => {
  for (const s of nodes('sentinel')) await fixture.run(s, 'SENTINEL', 'SET', name, 'quorum', '7');
  await fixture.monitor.queryNodes(id);
  await repairer.repair(id, await found('quorum-too-large'));
  expect(nodes('sentinel').map((s) => view(s)?.quorum)).toEqual([2, 2, 2]);
});

test('a sentinel that monitors a wrong address is pointed to the master, with the password masked in the output', async () => {
  const [lost] = nodes('sentinel');
  if (!lost) throw new Error('a sentinel');
  await fixture.run(lost, 'SENTINEL', 'REMOVE', name);
  await fixture.run(lost, 'SENTINEL', 'MONITOR', name, lost.container?.ip ?? '', '1', '2');
  await fixture.monitor.queryNodes(id);
  const said = await repairer.repair(id, await found('masters-differ'));
  expect(said.join('\n')).toContain('auth-pass •••');
  expect(said.join('\n')).not.toContain(PASSWORD);
  const master = one('master');
  expect(view(lost)).toMatchObject({
    masterIp: master.container?.ip,
    masterPort: master.port,
    flags: ['master'],
  });
  expect(view(lost)?.otherSentinels).toHaveLength(2);
}, 90_000);

test('if a repair is canceled after SENTINEL REMOVE, the idle sentinel is reported and the next repair finishes', {
  tags: ['release'],
  timeout: 90_000,
}, async () => {
  const [lost] = nodes('sentinel');
  if (!lost) throw new Error('a sentinel');
  await fixture.run(lost, 'SENTINEL', 'REMOVE', name);
  await fixture.run(lost, 'SENTINEL', 'MONITOR', name, lost.container?.ip ?? '', '1', '2');
  await fixture.monitor.queryNodes(id);
  const plan = agreed(await repairer.plan(id, await found('masters-differ')));
  expect(plan.steps).toHaveLength(2);
  const doing = work((step, cancel) => {
    if (step.startsWith('1 of 2')) cancel();
  });
  await expect(executeRepairPlan(repairer, id, plan, doing)).rejects.toThrow(Cancelled);
  expect(await repairer.rules(id)).toEqual(['idle-sentinel']);
  await repairer.repair(id, await found('idle-sentinel'));
  expect(await repairer.rules(id)).toEqual([]);
  expect(view(lost)?.otherSentinels).toHaveLength(2);
});

test('sentinels are reset one after another, each knowing all again before the next', {
  tags: ['release'],
  timeout: 150_000,
}, async () => {
  const began = Date.now();
  const sentinels = sentinelIds().slice(0, 2);
  await repairer.repair(id, { kind: 'resetSentinels', sentinels, masterName: name });
  expect(Date.now() - began).toBeGreaterThan(30_000);
  for (const s of nodes('sentinel')) {
    expect(view(s)?.replicas).toHaveLength(2);
    expect(view(s)?.otherSentinels).toHaveLength(2);
  }
});

test('while there are two masters, sentinels are left alone', {
  tags: ['release'],
  timeout: 30_000,
}, async () => {
  const replica = one('replica');
  const { container, port } = one('master');
  await fixture.run(replica, 'REPLICAOF', 'NO', 'ONE');
  await fixture.monitor.queryNodes(id);
  for (const kind of ['resetSentinels', 'monitorMaster'] as const)
    expect(await repairer.plan(id, { kind, sentinels: sentinelIds(), masterName: name })).toMatchObject({
      kind: 'cannot',
      why: { key: 'More than one node is master: {0}' },
    });
  await fixture.run(replica, 'REPLICAOF', container?.ip ?? '', String(port));
  await fixture.see(
    id,
    'it follows again',
    20_000,
    (t) =>
      t.nodes.every(
        ({ pollResult }) =>
          pollResult.kind !== 'data' ||
          pollResult.replication.role === 'master' ||
          pollResult.replication.linkStatus === 'up',
      ) && nodes('replica').length === 2,
  );
});

test('repairs fix a replica of a replica, a writable replica and one that may never be promoted', async () => {
  const [first, second] = nodes('replica');
  if (!first || !second) throw new Error('two replicas');
  await fixture.run(second, 'REPLICAOF', first.container?.ip ?? '', String(first.port));
  await fixture.run(second, 'CONFIG', 'SET', 'replica-read-only', 'no');
  await fixture.monitor.queryNodes(id);
  const master = one('master').id;
  await repairer.repair(id, { kind: 'repoint', replicas: [second.id], master });
  await repairer.repair(id, { kind: 'makeReadOnly', nodes: [second.id] });
  expect(again(second).pollResult).toMatchObject({
    replication: { masterPort: one('master').port, linkStatus: 'up', readOnly: true },
  });
  for (const r of [first, second]) await fixture.run(r, 'CONFIG', 'SET', 'replica-priority', '0');
  await fixture.monitor.queryNodes(id);
  await repairer.repair(id, await found('no-candidate'));
  expect(await setting(first, 'replica-priority')).toBe('100');
}, 60_000);

test('a repair restores a replica’s masterauth, and masks it in the output', async () => {
  const replica = one('replica');
  await fixture.run(replica, 'CONFIG', 'SET', 'masterauth', '');
  const said = await repairer.repair(id, { kind: 'setMasterPassword', nodes: [replica.id] });
  expect(said.join()).toContain('CONFIG SET masterauth •••');
  expect(await setting(replica, 'masterauth')).toBe(PASSWORD);
});

test('a repair turns the append-only file back on', { tags: ['release'] }, async () => {
  const master = one('master');
  await fixture.run(master, 'CONFIG', 'SET', 'appendonly', 'no');
  await repairer.repair(id, { kind: 'enablePersistence', nodes: [master.id] });
  expect(await setting(master, 'appendonly')).toBe('yes');
});
