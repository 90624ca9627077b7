import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { DATA_CONF_PATH } from '../../../../src/core/model/config/node-paths';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { text } from '../../../../src/core/model/text';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { recreateNode } from '../../../../src/diagnosis/repair/recreate-node';
import type { RecreateStep } from '../../../../src/diagnosis/repair-plans/repair-step';
import { toNodeRef } from '../../../../src/topologies/failover/failover-plan';
import { planFailover } from '../../../../src/topologies/failover/plan-failover';
import { runPromotion } from '../../../../src/topologies/failover/promote';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { killNodes, startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { work } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { faultAt, topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, onServers, testRows } from '../../../fixtures/variants';
import { run } from '../../../lab/run';

const { fixture, create, keepsAll, put, replicated } = topologiesPerTest();

const recreation = (node: NodeSnapshot): RecreateStep => ({
  kind: 'recreate',
  node: toNodeRef(node),
  what: text('The container of {0} is recreated with its data', node.name),
  change: { kind: 'fixedAddress' },
  commandsBeforeStop: [],
});

/** The replica that a failover makes master when none is chosen. */
function planned(t: TopologySnapshot): NodeSnapshot {
  const plan = planFailover(t);
  const found = plan.kind === 'failover' && t.nodes.find((n) => n.id === plan.to.id);
  if (!found) throw new Error('no plan');
  return found;
}

onServers('redis:8.8', (image) => {
  testRows<['replication' | 'sentinel', RegExp]>([
    ['replication', / is master$/],
    forRelease(['replication', / has received everything/]),
    forRelease(['sentinel', / is master$/]),
  ])(
    'no acknowledged write is lost when our process stalls during a failover (%s, %s)',
    async (shape, when) => {
      const t = await create(shape, image);
      const old = headOf(t);
      const count = `redis-cli -p ${old.port} -r 100000000 INCR n > /data/n 2>&1`;
      await run('docker', ['exec', '-d', requireContainer(old).id, 'sh', '-c', count], { timeoutMs: 10_000 });
      await expect
        .poll(async () => Number(await fixture.run(old, 'GET', 'n')), { timeout: 10_000 })
        .toBeGreaterThan(1000);
      const stalled = faultAt(when, () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2500));
      const result = await runFailover(
        { monitor: fixture.monitor, operation: stalled },
        t.id,
        undefined,
      ).catch((error: Error) => error);
      // It may give up after such a stall, but must not crash.
      if (result instanceof Error) expect(result).toBeInstanceOf(Failure);
      const stdout = await run(
        'docker',
        ['exec', requireContainer(old).id, 'sh', '-c', "grep -E '^[0-9]+$' /data/n | tail -n 1"],
        { timeoutMs: 10_000 },
      );
      const now = await fixture.monitor.queryNodes(t.id);
      const there = Number(await fixture.run(headOf(now ?? t), 'GET', 'n'));
      expect(Number(stdout)).toBeGreaterThanOrEqual(1000);
      // Who reads a counter while it is written sees more, never less.
      expect(there, String(result)).toBeGreaterThanOrEqual(Number(stdout));
    },
  );

  testRows<['master' | 'replica']>([['master'], forRelease(['replica'])])(
    'a failover in which the %s stands still for 15 s loses nothing, and leaves a master',
    async (who) => {
      const t = await create('replication', image, { auth: 'password' });
      await put(headOf(t), 100);
      const frozen = who === 'master' ? headOf(t) : planned(t);
      let thawed: Promise<unknown> | undefined;
      const standStill = faultAt(/ has received everything/, () => {
        execFileSync('docker', ['pause', requireContainer(frozen).id]);
        thawed = sleep(15_000).then(() => execFileSync('docker', ['unpause', requireContainer(frozen).id]));
      });
      await expect(
        runFailover({ monitor: fixture.monitor, operation: standStill }, t.id, undefined),
      ).rejects.toThrow(Failure);
      await thawed;
      await keepsAll(t);
      expect(fixture.get(t.id).nodes.filter((n) => observedRole(n) === 'master')).toHaveLength(1);
    },
    120_000,
  );

  testRows<['failover' | 'promotion']>([['failover'], forRelease(['promotion'])])(
    'new roles are saved even if another replica stands still during the %s',
    async (how) => {
      const t = await create('replication', image);
      const [old, to] = [headOf(t), planned(t)];
      const other = replicasOf(t).find(({ id }) => id !== to.id)?.container?.id ?? '';
      const standStill = faultAt(/ is master$/, () => execFileSync('docker', ['pause', other]));
      if (how === 'promotion') {
        await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
        await fixture.monitor.queryNodes(t.id);
        await expect(
          runPromotion({ monitor: fixture.monitor, operation: standStill }, t.id, to.id, 'promote'),
        ).rejects.toThrow(Failure);
      } else
        await expect(
          runFailover({ monitor: fixture.monitor, operation: standStill }, t.id, undefined),
        ).rejects.toThrow(Failure);
      execFileSync('docker', ['unpause', other]);
      const [, file = ''] = /config_file:(\S+)/.exec(String(await fixture.run(to, 'INFO', 'server'))) ?? [];
      const saved = execFileSync('docker', ['exec', requireContainer(to).id, 'cat', file], {
        encoding: 'utf8',
      });
      expect(saved).toContain('port');
      expect(saved).not.toContain('replicaof');
    },
  );

  test('a replica that stands still when it is promoted is no second master afterwards', async () => {
    const t = await create('replication', image);
    await put(headOf(t), 100);
    const frozen = requireContainer(planned(t)).id;
    let orders = Number.NaN;
    const context = {
      ...work((step) => {
        if (/ has received everything/.test(step)) orders = 0;
      }),
      // Before each order: the first one demotes the master.
      assertLockHeld: async () => {
        if (++orders !== 2) return;
        execFileSync('docker', ['pause', frozen]);
        setTimeout(() => execFileSync('docker', ['unpause', frozen]), 5000);
      },
    };
    await expect(
      runFailover({ monitor: fixture.monitor, operation: context }, t.id, undefined),
    ).rejects.toThrow('did not become master');
    await keepsAll(t);
    expect(headOf(fixture.get(t.id)).id).toBe(headOf(t).id);
    expect(fixture.get(t.id).nodes.filter((n) => observedRole(n) === 'master')).toHaveLength(1);
  });

  test('a failover that was left half done by a dead window can be repaired without losing keys', async () => {
    const t = await create('replication', image);
    await put(headOf(t), 100);
    await replicated(t);
    const [old, to] = [headOf(t), planned(t)];
    await fixture.run(old, 'REPLICAOF', to.container?.ip ?? '', String(to.port));
    const repairer = new Repairer(fixture.monitor);
    try {
      // The two may take each other's stream: then it is not their link that is wrong, but that there is no master.
      const found = await repairer.wrong(t.id);
      const repair = found.flatMap(({ remedy }) => (remedy.kind === 'action' ? remedy.repair : []))[0];
      if (!repair) throw new Error(`no repair is offered: ${found.map((f) => f.rule)}`);
      await repairer.repair(t.id, repair);
    } finally {
      repairer.dispose();
    }
    await keepsAll(t);
  });

  test('a master that was only busy is no second master after a promotion', async () => {
    const t = await create('replication', image);
    const [replica] = replicasOf(t);
    const old = headOf(t);
    await run(
      'docker',
      ['exec', '-d', requireContainer(old).id, 'redis-cli', '-p', String(old.port), 'DEBUG', 'SLEEP', '12'],
      { timeoutMs: 10_000 },
    );
    await fixture.see(t.id, 'the master is silent', 10_000, ({ nodes }) =>
      nodes.some(({ id, pollResult }) => id === old.id && pollResult.kind === 'unreachable'),
    );
    await runPromotion({ monitor: fixture.monitor, operation: work() }, t.id, replica?.id ?? '', 'promote');
    const now = await fixture.see(t.id, 'it follows', 30_000, (s) => {
      const node = s.nodes.find((n) => n.id === old.id);
      return node && observedRole(node) === 'replica' && s;
    });
    expect(now.nodes.filter((n) => observedRole(n) === 'master')).toHaveLength(1);
  });

  test('a master that comes back in the middle of a promotion is no second master', {
    tags: ['core'],
  }, async () => {
    const t = await create('replication', image, { persistence: 'none' });
    await put(headOf(t), 100);
    await replicated(t);
    const [old, [replica]] = [headOf(t), replicasOf(t)];
    await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await fixture.monitor.queryNodes(t.id);
    // As when our window dies at this moment, and somebody starts what is stopped.
    const started = faultAt(/ is master$/, () => execFileSync('docker', ['start', requireContainer(old).id]));
    await runPromotion({ monitor: fixture.monitor, operation: started }, t.id, replica?.id ?? '', 'promote');
    await keepsAll(t);
    expect(fixture.get(t.id).nodes.filter((n) => observedRole(n) === 'master')).toHaveLength(1);
  });

  test('a master is not killed for a replica that refuses to replace it, or stays stopped if it refuses later', async () => {
    const t = await create('replication', image, { persistence: 'none' });
    const [old, [replica]] = [headOf(t), replicasOf(t)];
    if (!replica) throw new Error('no replica');
    await put(old, 100);
    await fixture.run(old, 'WAIT', '2', '5000');
    const cli = (at: NodeSnapshot, ...words: string[]) => [
      'exec',
      requireContainer(at).id,
      'redis-cli',
      '-p',
      String(at.port),
      ...words,
    ];
    const may = (rule: string) => execFileSync('docker', cli(replica, 'ACL', 'SETUSER', 'default', rule));
    const promoted = (onStep?: (step: string) => void) =>
      runPromotion({ monitor: fixture.monitor, operation: work(onStep) }, t.id, replica.id, 'promote');
    const stateOfOld = async () => {
      await fixture.monitor.relistTopologies();
      return fixture.get(t.id).nodes.find(({ id }) => id === old.id)?.container?.state;
    };
    execFileSync('docker', ['pause', requireContainer(old).id]);
    await fixture.monitor.queryNodes(t.id);

    may('-replicaof');
    await expect(promoted()).rejects.toThrow('NOPERM');
    expect(await stateOfOld()).toBe('paused');

    may('+replicaof');
    await expect(promoted((step) => /^Promoting/.test(step) && may('-replicaof'))).rejects.toThrow('NOPERM');
    expect(await stateOfOld()).toBe('exited');

    may('+replicaof');
    await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await keepsAll(t);
  });

  test('a replica that is still empty cannot replace a master that does not respond', async () => {
    const t = await create('replication', image, { persistence: 'none' });
    await put(headOf(t), 100);
    execFileSync('docker', ['pause', requireContainer(headOf(t)).id]);
    execFileSync('docker', ['restart', ...replicasOf(t).map(({ container }) => container?.id ?? '')]);
    const now = await fixture.see(t.id, 'both replicas wait for their master', 20_000, (s) => {
      const waiting = s.nodes.filter(
        ({ pollResult }) =>
          pollResult.kind === 'data' &&
          pollResult.replication.role === 'replica' &&
          pollResult.replication.linkStatus === 'down',
      );
      // The replicas can be back before the master's last reply has expired.
      return (
        waiting.length === 2 &&
        s.nodes.filter(({ pollResult }) => pollResult.kind === 'data').length === 2 &&
        s
      );
    });
    const why = { key: '{0} has not received any data from its master yet' };
    expect(planFailover(now)).toMatchObject({ kind: 'cannot', why, promotions: [] });
    const [replica] = replicasOf(t);
    await expect(
      runPromotion({ monitor: fixture.monitor, operation: work() }, t.id, replica?.id ?? '', 'promote'),
    ).rejects.toThrow(`${replica?.name} cannot be promoted with the chosen method right now`);
    for (const one of replicasOf(t)) expect(await fixture.run(one, 'ROLE')).toContain('slave');
    execFileSync('docker', ['unpause', requireContainer(headOf(t)).id]);
    await keepsAll(t);
  });

  test.for([
    ['a moment', 0],
    ['longer than the new server is waited for', 100_000],
  ] as const)('a recreated container that runs stays, even if the engine is away for %s', async ([, ms]) => {
    const t = await create('replication', image);
    await put(headOf(t), 100);
    const { id, container } = headOf(t);
    const { monitor } = fixture;
    const relist = monitor.relistTopologies.bind(monitor);
    const now = performance.now.bind(performance);
    let isAway = false;
    monitor.relistTopologies = async () => {
      await relist();
      const current = monitor.store.findNode(id)?.node.container;
      if (isAway || current?.state !== 'running' || current.id === container?.id) return;
      isAway = true;
      performance.now = () => now() + ms;
      throw new Error('the engine is away');
    };
    try {
      const recreated = recreateNode({ monitor, topology: t, operation: work() }, recreation(headOf(t)), []);
      if (ms === 0) await recreated;
      else await expect(recreated).rejects.toThrow('has not responded yet');
    } finally {
      monitor.relistTopologies = relist;
      performance.now = now;
    }
    expect(isAway).toBe(true);
    expect(fixture.get(t.id).nodes.find((n) => n.id === id)?.container?.id).not.toBe(container?.id);
    await keepsAll(t);
  });

  test('a recreated master keeps what it accepted after its data was saved', async () => {
    const t = await create('replication', image, { persistence: 'none' });
    const master = headOf(t);
    let stoodStill = false;
    // As if this process had stood still until the pause of writes expired.
    const assertLockHeld = async () => {
      if (stoodStill) return;
      stoodStill = true;
      await fixture.run(master, 'CLIENT', 'UNPAUSE');
      await put(master, 100);
    };
    await recreateNode(
      { monitor: fixture.monitor, topology: t, operation: { ...work(), assertLockHeld } },
      recreation(master),
      [],
    );
    expect(stoodStill).toBe(true);
    await keepsAll(t);
  });

  test('a failover that is cancelled leaves the sentinels free to begin their own', async () => {
    const quick = { downAfterMs: 1000, failoverTimeoutMs: 30_000 };
    const t = await create('sentinel', image, quick);
    const cancelled = faultAt(/ has received everything/, (cancel) => cancel());
    await expect(
      runFailover({ monitor: fixture.monitor, operation: cancelled }, t.id, undefined),
    ).rejects.toThrow(Cancelled);
    const [leader, candidate, voter] = t.nodes.filter((n) => n.intendedRole === 'sentinel');
    if (!leader || !candidate || !voter) throw new Error('expected three sentinels');
    const old = headOf(t);
    // If both sentinels started a failover, each would vote for itself and then wait a minute. So only the candidate
    // notices the failure, and a quorum of 1 lets it start alone. It still needs the voter's vote.
    await fixture.run(voter, 'SENTINEL', 'SET', t.name, 'down-after-milliseconds', '60000');
    await fixture.run(candidate, 'SENTINEL', 'SET', t.name, 'quorum', '1');
    await killNodes({ monitor: fixture.monitor, operation: work() }, [leader.id, old.id]);
    await fixture.see(t.id, 'a new master', 20_000, (s) =>
      s.nodes.some((n) => n.id !== old.id && observedRole(n) === 'master'),
    );
  }, 120_000);
});

test('a recreated server that exits is reported at once, in its own words', {
  tags: ['release'],
}, async () => {
  const t = await create('replication', 'redis:8.0');
  const [replica] = replicasOf(t);
  if (!replica) throw new Error('no replica');
  execFileSync('docker', [
    'exec',
    requireContainer(replica).id,
    'sh',
    '-c',
    `echo nonsense >> ${DATA_CONF_PATH}`,
  ]);
  await expect(
    recreateNode({ monitor: fixture.monitor, topology: t, operation: work() }, recreation(replica), []),
  ).rejects.toThrow('Bad directive');
});
