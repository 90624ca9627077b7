import { expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { cli, succeed } from '../../../fixtures/command-line';
import { node, work } from '../../../fixtures/fixture';
import { moveOf } from '../../../fixtures/slot-moves';
import { ModuleData, ownerOf, TAGS } from './module-data';

const data = new ModuleData('cluster', { replicasPerMaster: 0 });
const LOSS = 'lose their compaction rules';
const SLOT = String(keySlot('{b}'));

/** The owner of {b}, and another master. */
function ends(t: TopologySnapshot): [NodeSnapshot, NodeSnapshot] {
  const from = ownerOf(t, '{b}');
  return [from, node(t, ({ id }) => id !== from.id)];
}

async function setSlot(at: NodeSnapshot, state: string, peer: NodeSnapshot): Promise<void> {
  await data.run(at, 'CLUSTER', 'SETSLOT', SLOT, state, String(await data.run(peer, 'CLUSTER', 'MYID')));
}

async function expectRefused(...command: string[]): Promise<void> {
  const { code, stdout, stderr } = await cli(...command);
  expect(stdout + stderr).toContain(LOSS);
  expect(stdout + stderr).toContain('--accept-loss');
  expect(code).not.toBe(0);
}

/** Runs a command with consent, and expects that just the rules of the keys that moved are gone. */
async function expectAccepted(before: TopologySnapshot, ...command: string[]): Promise<void> {
  const { code, stdout, stderr } = await cli(...command, '--accept-loss');
  expect(code, stdout + stderr).toBe(0);
  expect(stdout + stderr).toContain(LOSS);
  const after = await data.now();
  for (const tag of TAGS) if (ownerOf(before, tag).id !== ownerOf(after, tag).id) data.forgetRule(tag);
  await data.expectSame();
}

test.each([
  ['as the servers prefer', {}],
  ['key by key', { method: 'keyByKey' }],
] as const)('a time series loses its compaction rule only if that is accepted: %s', async (_, options) => {
  const t = await data.fill();
  const [owner, other] = ends(t);
  const move = (from: NodeSnapshot, to: NodeSnapshot, acceptLoss: boolean) =>
    moveSlots(
      {
        monitor: data.monitor,
        operation: {
          ...work(),
          acceptLoss,
        },
      },
      new MigrationRegistry(),
      t.id,
      [moveOf(from, to, [Number(SLOT)])],
      options,
    );
  await expect(move(owner, other, false)).rejects.toThrow(`{b}raw ${LOSS}`);
  await data.expectSame();
  expect((await move(owner, other, true)).remarks.map((remark) => render(remark)).join()).toContain(LOSS);
  // The rule that this master has in another slot is no obstacle.
  await move(other, owner, false);
  data.forgetRule('{b}');
  await data.expectSame();
});

async function interrupted(): Promise<TopologySnapshot> {
  const t = await data.fill();
  const [from, to] = ends(t);
  await setSlot(to, 'IMPORTING', from);
  await setSlot(from, 'MIGRATING', to);
  await data.run(from, 'MIGRATE', to.container?.ip ?? '', String(to.port), '{b}json', '0', '5000');
  return t;
}

test('undoing an interrupted move keeps the rules that have not moved', async () => {
  const t = await interrupted();
  await succeed('repair', t.name, '--strategy', 'undo', '--yes');
  await data.expectSame();
});

test('finishing an interrupted move drops a rule only with consent', async () => {
  const t = await interrupted();
  const command = ['repair', t.name, '--strategy', 'finish', '--yes'];
  await expectRefused(...command);
  await expectAccepted(t, ...command);
});

test('returning stranded keys drops a rule only with consent', async () => {
  const t = await data.fill();
  const [owner, other] = ends(t);
  await setSlot(other, 'IMPORTING', owner);
  const lines = ['TS.ADD {b}x 1 1', 'TS.CREATE {b}y', 'TS.CREATERULE {b}x {b}y AGGREGATION sum 10'];
  await (await data.monitor.connectionTo(other.id)).runAllSettled(
    lines.flatMap((line) => [['ASKING'], line.split(' ')]),
  );
  await data.run(other, 'CLUSTER', 'SETSLOT', SLOT, 'STABLE');
  await expectRefused('repair', t.name, '--yes');
  await expectAccepted(t, 'repair', t.name, '--yes');
  expect(await data.run(owner, 'TS.GET', '{b}x')).toEqual([1, '1']);
});

test('apply asks before it adds or restarts a node', async () => {
  const t = await data.fill();
  const containers = ({ nodes }: TopologySnapshot) => nodes.map((n) => n.container?.id);
  await expectRefused('apply', t.name, '--masters', '12');
  await expectRefused('apply', t.name, '--masters', '1', '--set', 'extraConfig=["tcp-backlog 300"]');
  expect(containers(await data.now())).toEqual(containers(t));
  expect(await data.run(ownerOf(t, '{b}'), 'CONFIG', 'GET', 'tcp-backlog')).not.toContain('300');
  await data.expectSame();
});

test('a new shard gets the module data, and moving slots to it or removing it drops rules only with consent', async () => {
  const t = await data.fill();
  await succeed('add', t.name, 'shard', '--replicas', '0');
  const added = node(await data.now(), ({ id }) => !t.nodes.some((n) => n.id === id));
  expect(await data.run(added, 'TS.QUERYINDEX', 'kind=raw')).toHaveLength(TAGS.length);
  for (const command of [
    ['reshard', t.name, '--from', ownerOf(t, '{a}').name, '--to', added.name, '--slots', '5400'],
    ['remove-node', t.name, added.name, '--yes'],
  ]) {
    const before = await data.fill();
    await expectRefused(...command);
    await data.expectSame();
    await expectAccepted(before, ...command);
  }
});

test('without rules, rebalancing and shrinking need no consent, and keep everything', async () => {
  const t = await data.fill();
  for (const tag of TAGS) {
    await data.run(ownerOf(t, tag), 'TS.DELETERULE', `${tag}raw`, `${tag}sums`);
    data.forgetRule(tag);
  }
  await succeed('reshard', t.name, '--to', ownerOf(t, '{b}').name, '--slots', '6000');
  await data.expectSame();
  await succeed('rebalance', t.name);
  await data.expectSame();
  await succeed('apply', t.name, '--masters', '1');
  await data.expectSame();
});
