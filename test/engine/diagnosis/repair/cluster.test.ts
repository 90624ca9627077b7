import { afterAll, beforeAll, expect, test } from 'vitest';
import { readContainerFile, writeContainerFiles } from '../../../../src/core/docker/files/files';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import { type Failure, formatFailure } from '../../../../src/core/model/failure';
import type { Repair } from '../../../../src/core/model/rules/remedy';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { masterOf, requireContainer, topologyStructure } from '../../../../src/core/model/topology';
import { executeRepairPlan } from '../../../../src/diagnosis/repair/run-repair';
import type { RepairKeyConflict } from '../../../../src/diagnosis/repair-plans/repair-plan';
import { SERVER_GID, SERVER_UID } from '../../../../src/topologies/servers/inspect-image';
import { killNodes, startNodes, stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { Fixture, work } from '../../../fixtures/fixture';
import { agreed, Repairer } from '../../../fixtures/repairer';

/** One cluster, broken in one way after another by plain commands and mended after each. */
const fixture = new Fixture();
const repairer = new Repairer(fixture.monitor);
let id = '';

beforeAll(async () => {
  id = (await fixture.create(await fixture.spec('cluster', 'redis:8.8', { nodeTimeoutMs: 5000 }))).id;
});
afterAll(async () => {
  repairer.dispose();
  await fixture.dispose();
});

const masters = (): NodeSnapshot[] =>
  topologyStructure(fixture.get(id)).shards.flatMap((s) => s.master ?? []);
const ownerOf = (slot: number): NodeSnapshot => {
  const found = masters().find((m) => myselfEntryOf(m)?.slots.some(([a, b]) => slot >= a && slot <= b));
  if (!found) throw new Error(`nobody owns ${slot}`);
  return found;
};
const others = (m: NodeSnapshot) => masters().filter((o) => o.id !== m.id);
const clusterId = (m: NodeSnapshot) => myselfEntryOf(m)?.id ?? '';
const say = (m: NodeSnapshot, ...args: string[]) => fixture.run(m, ...args);

/** Puts a key into a slot that a node does not own. */
async function stray(at: NodeSnapshot, owner: NodeSnapshot, key: string, value: string): Promise<void> {
  const slot = String(keySlot(key));
  await say(at, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', clusterId(owner));
  const connection = await fixture.monitor.connectionTo(at.id);
  const replies = await connection.runAllSettled([['ASKING'], ['SET', key, value]]);
  expect(replies).toEqual(['OK', 'OK']);
  await say(at, 'CLUSTER', 'SETSLOT', slot, 'STABLE');
}

/** The repair that the rule's finding names. */
async function repairOf(rule: string): Promise<Repair> {
  const wrong = await repairer.wrong(id);
  const found = wrong.find((f) => f.rule === rule);
  if (found?.remedy.kind !== 'action') throw new Error(`no ${rule} among ${wrong.map((f) => f.rule)}`);
  return found.remedy.repair;
}

/** A key that a master owns. */
function keyOf(m: NodeSnapshot): string {
  for (let n = 0; ; n++) if (ownerOf(keySlot(`own${n}`)).id === m.id) return `own${n}`;
}

const well = (topologyId = id) =>
  fixture.see(topologyId, 'nothing open, all served', 20_000, (t) =>
    t.nodes.every(
      ({ pollResult }) =>
        pollResult.kind === 'data' &&
        pollResult.cluster?.state === 'ok' &&
        pollResult.cluster.open.length === 0,
    ),
  );

test('slots that nobody serves go back to the one that holds their keys', { tags: ['core'] }, async () => {
  const key = 'orphan';
  const owner = ownerOf(keySlot(key));
  await say(owner, 'SET', key, 'kept');
  await say(owner, 'CLUSTER', 'DELSLOTS', String(keySlot(key)));
  const said = await repairer.repair(id, await repairOf('unassigned-slots'));
  expect(said).toEqual([expect.stringMatching(new RegExp(`^${owner.name}: MULTI; .*ADDSLOTSRANGE`))]);
  await well();
  expect(await say(owner, 'GET', key)).toBe('kept');
});

test('keys in numbered databases count: an unserved slot goes to the node that has most, and the others follow', async () => {
  const spec = await fixture.spec('cluster', 'valkey/valkey:9.1', { extraConfig: ['cluster-databases 16'] });
  const created = await fixture.create(spec);
  const numbered = created.id;
  const [owner, holder] = topologyStructure(created).shards.flatMap((s) => s.master ?? []);
  if (!owner || !holder) throw new Error('three masters');
  const slot = myselfEntryOf(owner)?.slots[0]?.[0] ?? 0;
  const tag = Array.from({ length: 200_000 }, (_, n) => `{${n}}`).find((key) => keySlot(key) === slot) ?? '';
  /** Sets a key on a node that does not own its slot. */
  const strayIn = async (database: string, at: NodeSnapshot, from: NodeSnapshot, key: string) => {
    await say(at, 'CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', clusterId(from));
    const connection = await fixture.monitor.connectionTo(at.id);
    const commands = [['SELECT', database], ['ASKING'], ['SET', key, 'kept'], ['SELECT', '0']];
    expect(await connection.runAllSettled(commands)).toEqual(['OK', 'OK', 'OK', 'OK']);
    await say(at, 'CLUSTER', 'SETSLOT', String(slot), 'STABLE');
  };
  const cover = { kind: 'coverSlots', slots: [[slot, slot]] } as const;
  await strayIn('1', holder, owner, tag);
  await say(owner, 'CLUSTER', 'DELSLOTS', String(slot));
  await repairer.repair(numbered, cover);
  const connection = await fixture.monitor.connectionTo(holder.id);
  expect(
    (
      await connection.runAllSettled([
        ['SELECT', '1'],
        ['GET', tag],
        ['SELECT', '0'],
      ])
    )[1],
  ).toBe('kept');
  await well(numbered);

  // Now another master has more keys of the slot, so those in database 1 move there.
  for (const key of [`${tag}a`, `${tag}b`]) await strayIn('0', owner, holder, key);
  await say(holder, 'CLUSTER', 'DELSLOTS', String(slot));
  await repairer.repair(numbered, cover);
  await well(numbered);
  const heir = await fixture.monitor.connectionTo(owner.id);
  const read = [
    ['SELECT', '1'],
    ['GET', tag],
    ['SELECT', '0'],
    ['GET', `${tag}a`],
  ];
  expect(await heir.runAllSettled(read)).toEqual(['OK', 'kept', 'OK', 'kept']);
}, 90_000);

test.each(['owner', 'other'] as const)(
  'two nodes hold one key with different values: both are shown, and the one that the user chooses is kept (%s)',
  async (verdict) => {
    const key = `contested-${verdict}`;
    const slot = keySlot(key);
    const owner = ownerOf(slot);
    const [other] = others(owner);
    if (!other) throw new Error('three masters');
    await say(owner, 'MSET', key, 'one', `{${key}}b`, 'b');
    await stray(other, owner, key, 'two');
    await stray(other, owner, `{${key}}only-there`, 'three');
    await say(other, 'CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', clusterId(owner));
    await fixture.monitor.queryNodes(id);
    // Left alone, nothing is overwritten and the slot stays open.
    repairer.resolveConflict = async () => 'leave';
    const repair = await repairOf('open-slots');
    await expect(repairer.repair(id, repair)).rejects.toThrow(/different values on .* and/);
    expect(await say(owner, 'GET', key)).toBe('one');
    const shown: RepairKeyConflict[] = [];
    repairer.resolveConflict = async (conflict) => {
      shown.push(conflict);
      return verdict;
    };
    await repairer.repair(id, await repairOf('open-slots'));
    expect(shown).toMatchObject([
      {
        key,
        slot,
        ownerValue: { node: owner.name, summary: 'string "one"' },
        otherValue: { summary: 'string "two"' },
      },
    ]);
    expect(await say(owner, 'GET', key)).toBe(verdict === 'owner' ? 'one' : 'two');
    expect(await say(owner, 'GET', `{${key}}only-there`)).toBe('three');
    expect(await say(other, 'CLUSTER', 'COUNTKEYSINSLOT', String(slot))).toBe(0);
    await well();
  },
  60_000,
);

test('the advice for a key with two values keeps the one that clients see', {
  tags: ['release'],
  timeout: 60_000,
}, async () => {
  const key = 'contested-by-hand';
  const owner = ownerOf(keySlot(key));
  const [other] = others(owner);
  if (!other) throw new Error('three masters');
  await say(owner, 'SET', key, 'one');
  await stray(other, owner, key, 'two');
  await say(other, 'CLUSTER', 'SETSLOT', String(keySlot(key)), 'IMPORTING', clusterId(owner));
  repairer.resolveConflict = async () => 'leave';
  const failure = await repairer.repair(id, await repairOf('open-slots')).catch((error: Failure) => error);
  expect(formatFailure(failure as Failure)).toContain(
    `To keep it, send ASKING and then DEL for the key to ${other.name}, over one connection.`,
  );
  const connection = await fixture.monitor.connectionTo(other.id);
  expect(await connection.runAllSettled([['ASKING'], ['DEL', key]])).toEqual(['OK', 1]);
  await repairer.repair(id, await repairOf('open-slots'));
  expect(await say(owner, 'GET', key)).toBe('one');
  await well();
});

test.each(['owner', 'other'] as const)(
  'no copy of a key is deleted once another operation may have taken over (%s)',
  async (verdict) => {
    const key = `overtaken-${verdict}`;
    const slot = String(keySlot(key));
    const owner = ownerOf(keySlot(key));
    const [other] = others(owner);
    if (!other) throw new Error('three masters');
    await say(owner, 'SET', key, 'one');
    await stray(other, owner, key, 'two');
    await say(other, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', clusterId(owner));
    await fixture.monitor.queryNodes(id);
    let isLost = false;
    repairer.resolveConflict = async () => {
      isLost = true;
      return verdict;
    };
    const assertLockHeld = async () => {
      if (isLost) throw new Error('the lock is lost');
    };
    const plan = agreed(await repairer.plan(id, await repairOf('open-slots')));
    await expect(executeRepairPlan(repairer, id, plan, { ...work(), assertLockHeld })).rejects.toThrow(
      'the lock is lost',
    );
    expect(await say(owner, 'GET', key)).toBe('one');
    expect(await say(other, 'CLUSTER', 'COUNTKEYSINSLOT', slot)).toBe(1);
    await repairer.repair(id, await repairOf('open-slots'));
    await well();
  },
  60_000,
);

test('if two importing nodes hold keys of a slot, the repair returns all of them to its owner', async () => {
  const key = 'twice';
  const slot = keySlot(key);
  const owner = ownerOf(slot);
  const [one, two] = others(owner);
  if (!one || !two) throw new Error('three masters');
  await say(owner, 'SET', key, '0');
  await stray(one, owner, `{${key}}1`, '1');
  await stray(two, owner, `{${key}}2`, '2');
  await say(one, 'CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', clusterId(owner));
  await say(two, 'CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', clusterId(owner));
  await say(owner, 'CLUSTER', 'SETSLOT', String(slot), 'MIGRATING', clusterId(one));
  await fixture.monitor.queryNodes(id);
  await repairer.repair(id, await repairOf('open-slots'));
  await well();
  for (const [k, v] of [
    [key, '0'],
    [`{${key}}1`, '1'],
    [`{${key}}2`, '2'],
  ] as const)
    expect(await say(owner, 'GET', k)).toBe(v);
}, 60_000);

test.each([0, 1])(
  'the repair of a half-moved slot finishes or undoes the move, as the user chooses (%s)',
  { tags: ['release'], timeout: 60_000 },
  async (way) => {
    const key = `half-${way}`;
    const slot = keySlot(key);
    const owner = ownerOf(slot);
    const [target] = others(owner);
    if (!target) throw new Error('three masters');
    await say(owner, 'SET', key, 'here');
    await say(target, 'CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', clusterId(owner));
    await say(owner, 'CLUSTER', 'SETSLOT', String(slot), 'MIGRATING', clusterId(target));
    await fixture.monitor.queryNodes(id);
    const repair = await repairOf('open-slots');
    expect((await repairer.plan(id, repair)).kind).toBe('choose');
    await repairer.repair(id, repair, way);
    await well();
    const now = ownerOf(slot);
    expect(now.id).toBe(way === 0 ? target.id : owner.id);
    expect(await say(now, 'GET', key)).toBe('here');
  },
);

test('a repair is refused if the cluster has changed since it was planned', async () => {
  const key = 'stale';
  const owner = ownerOf(keySlot(key));
  const [other] = others(owner);
  await say(owner, 'CLUSTER', 'DELSLOTS', String(keySlot(key)));
  const repair = await repairOf('unassigned-slots');
  const plan = await repairer.plan(id, repair);
  if (plan.kind !== 'repair' || !other) throw new Error('a plan');
  await say(owner, 'CLUSTER', 'ADDSLOTS', String(keySlot(key)));
  await expect(executeRepairPlan(repairer, id, plan, work())).rejects.toThrow(/changed since the plan/);
  await well();
}, 60_000);

test.each([
  ['port', 'cluster-announce-port', '7999'],
  ['address', 'cluster-announce-ip', '127.254.254.254'],
])(
  'a node that announces a wrong %s sends clients nowhere until that is corrected',
  { tags: ['release'], timeout: 60_000 },
  async (_, name, value) => {
    const [one] = masters();
    if (!one) throw new Error('a master');
    await say(one, 'CONFIG', 'SET', name, value);
    await fixture.see(id, 'the others know it', 20_000, (t) =>
      t.nodes.every(
        ({ pollResult }) =>
          pollResult.kind === 'data' &&
          pollResult.cluster?.peers.some(
            (p) => p.id === clusterId(one) && [p.ip, String(p.port)].includes(value),
          ),
      ),
    );
    const wrong = await repairer.wrong(id);
    expect(wrong.map((f) => f.rule)).toEqual(['misannounced']);
    expect(wrong[0]?.evidence.map((e) => e.content)[0]).toBe(`${name} ${value}`);
    await repairer.repair(id, await repairOf('misannounced'));
    await well();
    expect(await repairer.wrong(id)).toEqual([]);
  },
);

test('a node that was started with a copy of its master’s nodes.conf gets an id of its own', async () => {
  const [one] = masters();
  const copy = fixture.get(id).nodes.find((n) => one && masterOf(n, fixture.get(id))?.id === one.id);
  if (!one || !copy) throw new Error('a master and its replica');
  await say(one, 'SET', keyOf(one), 'kept');
  await stopNodes({ monitor: fixture.monitor, operation: work() }, [copy.id]);
  const engine = await fixture.engine();
  const file = await readContainerFile(engine, requireContainer(one).id, '/data/nodes.conf');
  const owner = { mode: 0o600, uid: SERVER_UID, gid: SERVER_GID };
  await writeContainerFiles(engine, requireContainer(copy).id, '/data', [
    { path: 'nodes.conf', content: String(file), ...owner },
  ]);
  await startNodes({ monitor: fixture.monitor, operation: work() }, [copy.id]);
  await fixture.see(id, 'it is another master', 20_000, (t) => masters().length === 4 && t);
  const twins = (await repairer.wrong(id)).filter((f) => f.rule === 'same-node-id');
  expect(twins.map((f) => [...f.nodes].sort())).toEqual([[one.id, copy.id].sort()]);
  // It has its master's keys from before, and nobody but the user knows whose are right.
  expect(twins[0]?.remedy.kind).toBe('advice');
  await say(copy, 'FLUSHALL');
  await repairer.repair(id, await repairOf('same-node-id'));
  await well();
  // What it was before is gone for good.
  const wrong = () => repairer.rules(id);
  await expect.poll(wrong, { timeout: 20_000 }).toEqual(['leftovers']);
  await repairer.repair(id, await repairOf('leftovers'));
  await expect.poll(wrong, { timeout: 20_000 }).toEqual([]);
  expect(await say(one, 'GET', keyOf(one))).toBe('kept');
}, 90_000);

test('most masters are lost: replicas take over, and slots of a silent owner are never given away', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const [one, two] = masters();
  if (!one || !two) throw new Error('masters');
  await killNodes({ monitor: fixture.monitor, operation: work() }, [one.id, two.id]);
  await fixture.see(
    id,
    'they are gone',
    10_000,
    (t) => topologyStructure(t).shards.filter((s) => !s.master).length === 2,
  );
  const slots = myselfEntryOf(one)?.slots ?? [];
  expect(await repairer.plan(id, { kind: 'coverSlots', slots })).toMatchObject({ kind: 'cannot' });
  const repair = await repairOf('lost-majority');
  const plan = await repairer.plan(id, repair);
  if (plan.kind !== 'repair') throw new Error('a plan');
  expect(plan.steps.map((s) => s.kind)).toEqual(['takeOver', 'takeOver']);
  expect(plan.sideEffects.map((t) => render(t)).join()).toContain('TAKEOVER: no vote takes place');
  await repairer.repair(id, repair);
  await startNodes({ monitor: fixture.monitor, operation: work() }, [one.id, two.id]);
  await well();
});
