import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { masterOf, observedRole } from '../../../../src/core/model/topology';
import { queryStrandedKeys } from '../../../../src/core/redis/queries/query-stranded-keys';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { cli, succeed } from '../../../fixtures/command-line';
import { fillSlot } from '../../../fixtures/fill-slot';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';
import { master, masters, plant } from '../../../fixtures/slot-moves';
import { onEveryServer } from '../../../fixtures/variants';

const fixture = new Fixture();
const repairer = new Repairer(fixture.monitor);
afterAll(async () => {
  repairer.dispose();
  await fixture.dispose();
});

/** Runs a test on a cluster of its own. */
async function onCluster(
  image: string,
  changes: Parameters<Fixture['spec']>[2],
  run: (t: TopologySnapshot) => Promise<void>,
): Promise<void> {
  const t = await fixture.create(await fixture.spec('cluster', image, changes));
  await run(t).finally(() => removeTopology({ monitor: fixture.monitor, operation: work() }, t.id));
}

/** Has the replica of a master replace it, and waits until all nodes know. @returns that replica */
async function failOver({ id }: TopologySnapshot, old: NodeSnapshot): Promise<NodeSnapshot> {
  const heir = node(fixture.get(id), (n) => masterOf(n, fixture.get(id))?.id === old.id);
  await fixture.run(heir, 'CLUSTER', 'FAILOVER');
  await fixture.see(id, 'the replica has taken over', 20_000, ({ nodes }) =>
    nodes.every(
      ({ pollResult }) =>
        pollResult.kind === 'data' &&
        pollResult.cluster?.peers.some(
          (peer) => peer.masterId === myselfEntryOf(heir)?.id && peer.id === myselfEntryOf(old)?.id,
        ) &&
        (pollResult.replication.role === 'master' || pollResult.replication.linkStatus === 'up'),
    ),
  );
  return heir;
}

const kindsIn = (status: string): string[] =>
  JSON.parse(status).findings.map(({ kind }: { kind: string }) => kind);

// The slots of these hash tags belong to the first and the third master.
const [FIRST, THIRD] = ['{b}', '{a}'];

onEveryServer('redis:8.6', (image) => {
  // Valkey 9 deletes the keys of slots that are not open when it promotes a replica.
  const losesKeysAtFailover = image.startsWith('valkey/valkey:9');

  test(
    'status and verify report the keys that a master has in foreign slots, and repair returns them',
    () =>
      onCluster(image, {}, async (t) => {
        const [first, holder, third] = [master(t, 0), master(t, 1), master(t, 2)];
        await fillSlot(fixture, holder, 6000, 50);
        await plant(fixture, keySlot(FIRST), first, holder, `${FIRST}1`, 'one');
        await plant(fixture, keySlot(FIRST), first, holder, `${FIRST}2`, 'two');
        await plant(fixture, keySlot(THIRD), third, holder, `${THIRD}3`, 'three');
        const heir = losesKeysAtFailover ? holder : await failOver(t, holder);

        const status = await cli('status', t.name, '--json');
        expect([status.code, kindsIn(status.stdout)]).toEqual([1, ['stranded-keys']]);
        const verify = await cli('verify', t.name);
        expect(verify.code).toBe(1);
        expect(verify.stdout).toContain(`${heir.name} has 3 keys in slots that it does not own`);

        await succeed('repair', t.name, '--yes');
        expect(await fixture.run(first, 'MGET', `${FIRST}1`, `${FIRST}2`)).toEqual(['one', 'two']);
        expect(await fixture.run(third, 'GET', `${THIRD}3`)).toBe('three');
        expect(await fixture.run(heir, 'DBSIZE')).toBe(50);
        expect(kindsIn(await succeed('status', t.name, '--json'))).toEqual([]);
      }),
    120_000,
  );

  test(
    'keys that are written, expire, are evicted and move to other masters are not stranded',
    { tags: ['release'], timeout: 120_000 },
    () =>
      onCluster(image, { replicasPerMaster: 0 }, async (t) => {
        const [source, target] = [master(t, 0), master(t, 1)];
        for (let slot = 0; slot < 300; slot += 10) await fillSlot(fixture, source, slot, 2000);
        const full = master(t, 2);
        await fillSlot(fixture, full, keySlot(THIRD), 50_000);
        const used = /used_memory:(\d+)/.exec(String(await fixture.run(full, 'INFO', 'memory')))?.[1] ?? '';
        await fixture.run(full, 'CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru', 'maxmemory', used);
        // While a client tracks keys, Redis deletes those of migrated slots gradually.
        await fixture.run(source, 'CLIENT', 'TRACKING', 'ON');
        let isMoving = true;
        const move = (from: NodeSnapshot, to: NodeSnapshot) =>
          succeed('reshard', t.name, '--from', from.name, '--to', to.name, '--slots', '300');
        const moved = move(source, target)
          .then(() => move(target, source))
          .finally(() => {
            isMoving = false;
          });
        const writing = async (): Promise<void> => {
          for (let n = 0; isMoving; n++, await sleep(1)) {
            await fixture.run(source, 'SET', `${FIRST}${n}`, 'v', 'PX', '20');
            await fixture.run(full, 'SET', `${THIRD}${n}`, 'v'.repeat(1000));
          }
        };
        const kinds = new Set<string>();
        const asking = async ({ id }: NodeSnapshot): Promise<void> => {
          for (; isMoving; await sleep(10))
            kinds.add((await queryStrandedKeys(await fixture.monitor.connectionTo(id))).kind);
        };
        await Promise.all([moved, writing(), ...masters(t).map(asking)]);
        expect([...kinds].filter((kind) => kind !== 'moving')).toEqual(['none']);
      }),
  );

  test(
    'a repair fails if the importing master is replaced meanwhile, and the next one returns the rest',
    () =>
      onCluster(image, {}, async (t) => {
        const [owner, holder, third] = [master(t, 0), master(t, 1), master(t, 2)];
        await fixture.run(owner, 'SET', `${FIRST}both`, 'newer');
        await plant(fixture, keySlot(FIRST), owner, holder, `${FIRST}both`, 'older');
        await plant(fixture, keySlot(THIRD), third, holder, `${THIRD}rest`, 'kept');
        const slots = [keySlot(FIRST), keySlot(THIRD)];
        for (const [slot, from] of [
          [slots[0], owner],
          [slots[1], third],
        ] as const)
          await fixture.run(
            holder,
            'CLUSTER',
            'SETSLOT',
            String(slot),
            'IMPORTING',
            myselfEntryOf(from)?.id ?? '',
          );
        repairer.resolveConflict = async () => {
          await failOver(t, holder);
          return 'leave';
        };
        await expect(repairer.repair(t.id, { kind: 'closeSlots', slots })).rejects.toThrow(
          `${holder.name} no longer responds as a master`,
        );
        repairer.resolveConflict = async () => 'owner';
        // Valkey passes open slots on to the replica, and Redis only their keys.
        const heir = node(fixture.get(t.id), (n) => n.shard === holder.shard && observedRole(n) === 'master');
        await repairer.repair(
          t.id,
          image.startsWith('valkey') ? { kind: 'closeSlots', slots } : { kind: 'returnKeys', node: heir.id },
        );
        expect(await fixture.run(owner, 'GET', `${FIRST}both`)).toBe('newer');
        expect(await fixture.run(third, 'GET', `${THIRD}rest`)).toBe('kept');
        expect(await fixture.run(heir, 'DBSIZE')).toBe(0);
      }),
    120_000,
  );
});

test(
  'a key that a client has written anew keeps both values, and does not hold up the other keys',
  { tags: ['release'], timeout: 60_000 },
  () =>
    onCluster('redis:8.0', { replicasPerMaster: 0 }, async (t) => {
      const [owner, holder, third] = [master(t, 0), master(t, 1), master(t, 2)];
      const keys = Array.from({ length: 150 }, (_, n) => `${FIRST}${n}`);
      const [contested, others] = [keys.slice(0, 110), keys.slice(110)];
      for (const key of keys) await plant(fixture, keySlot(FIRST), owner, holder, key, 'older');
      await plant(fixture, keySlot('{f}'), owner, holder, '{f}', 'older');
      await plant(fixture, keySlot(THIRD), third, holder, THIRD, 'older');
      for (const key of contested) await fixture.run(owner, 'SET', key, 'newer');

      const { code, stderr } = await cli('repair', t.name, '--yes');
      expect([code, stderr]).toEqual([1, expect.stringContaining('has different values')]);
      expect(await fixture.run(owner, 'MGET', ...keys)).toEqual([
        ...contested.map(() => 'newer'),
        ...others.map(() => 'older'),
      ]);
      expect([await fixture.run(owner, 'GET', '{f}'), await fixture.run(third, 'GET', THIRD)]).toEqual([
        'older',
        'older',
      ]);
      expect(await fixture.run(holder, 'DBSIZE')).toBe(contested.length);
    }),
);

test(
  'keys in numbered databases are stranded only in foreign slots, and return to their database',
  { tags: ['release'], timeout: 60_000 },
  () =>
    onCluster(
      'valkey/valkey:9.1',
      { replicasPerMaster: 0, extraConfig: ['cluster-databases 4'] },
      async (t) => {
        const [owner, holder] = [master(t, 0), master(t, 1)];
        const inDatabase = async (at: NodeSnapshot, ...commands: string[][]) =>
          (
            await (
              await fixture.monitor.connectionTo(at.id)
            ).runAllSettled([['SELECT', '3'], ...commands, ['SELECT', '0']])
          ).at(-2);
        await inDatabase(owner, ['SET', `${FIRST}same`, 'v']);
        expect(await repairer.rules(t.id)).not.toContain('stranded-keys');

        const slot = String(keySlot(FIRST));
        await fixture.run(holder, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', myselfEntryOf(owner)?.id ?? '');
        for (const key of ['same', 'own'])
          await inDatabase(holder, ['ASKING'], ['SET', `${FIRST}${key}`, 'v']);
        await fixture.run(holder, 'CLUSTER', 'SETSLOT', slot, 'STABLE');
        await succeed('repair', t.name, '--yes');
        expect(await inDatabase(owner, ['MGET', `${FIRST}same`, `${FIRST}own`])).toEqual(['v', 'v']);
        expect([await inDatabase(holder, ['DBSIZE']), await fixture.run(owner, 'DBSIZE')]).toEqual([0, 0]);
      },
    ),
);

test(
  'status says that it has not checked a master on which it may not count keys',
  { tags: ['release'], timeout: 60_000 },
  () =>
    onCluster('redis:8.0', { replicasPerMaster: 0 }, async (t) => {
      const closed = master(t, 0);
      await fixture.run(closed, 'SET', FIRST, 'v');
      await fixture.run(closed, 'ACL', 'SETUSER', 'default', '-cluster|countkeysinslot');
      const { notChecked } = JSON.parse(await succeed('status', t.name, '--json'));
      expect(notChecked).toMatchObject([{ input: 'keys', nodeIds: [closed.id], rules: ['stranded-keys'] }]);
    }),
);

test(
  'a watched cluster is not counted slot by slot during a move, but as soon as its slots are closed',
  { tags: ['release'] },
  () =>
    onCluster('redis:8.0', { replicasPerMaster: 0 }, async (t) => {
      const [owner, holder] = [master(t, 0), master(t, 1)];
      const counts = async () =>
        Number(
          /countkeysinslot:calls=(\d+)/.exec(String(await fixture.run(holder, 'INFO', 'commandstats')))?.[1],
        );
      const open = (slot: number) =>
        fixture.run(holder, 'CLUSTER', 'SETSLOT', `${slot}`, 'IMPORTING', myselfEntryOf(owner)?.id ?? '');
      const found = () => repairer.diagnostics.findingsOf(t.id).map(({ rule }) => rule);
      await fillSlot(fixture, holder, 6000, 50);
      await open(0);
      await repairer.rules(t.id);
      const before = await counts();
      fixture.monitor.setViewing(t.id, t.id);
      await open(1);
      // Each round counts the keys of the open slots.
      await expect.poll(counts, { timeout: 20_000 }).toBeGreaterThan(before);
      await sleep(1000);
      expect((await counts()) - before).toBeLessThan(100);

      await plant(fixture, keySlot(FIRST), owner, holder, `${FIRST}1`, 'one');
      for (const slot of ['0', '1']) await fixture.run(holder, 'CLUSTER', 'SETSLOT', slot, 'STABLE');
      await expect.poll(found, { timeout: 30_000 }).toContain('stranded-keys');
      fixture.monitor.setViewing(t.id, undefined);
    }),
);
