import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { DrillReport } from '../../../../src/core/model/observed/drill-report';
import { FAULTS, type Fault } from '../../../../src/core/model/observed/drill-report';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { longestWaitMs } from '../../../../src/drills/drill/drill-result';
import { FaultVerifier } from '../../../../src/drills/drill/fault-verifier';
import { planDrillOrThrow } from '../../../../src/drills/drill/prepare-drill';
import { executeDrill } from '../../../../src/drills/drill/run-drill';
import { EngineRelay } from '../../../fixtures/engine-relay';
import { Fixture, pollTopology, quickFailover, work } from '../../../fixtures/fixture';
import { headOf } from '../../../fixtures/shards';

const fixture = new Fixture();
let t: TopologySnapshot;
beforeAll(async () => {
  // Its scripts have no os.clock.
  t = await fixture.create(await fixture.spec('replication', 'redis:7.0', { replicas: 1 }));
}, 60_000);
afterAll(() => fixture.dispose(), 60_000);

const run = (fault: Fault, topology = t, monitor = fixture.monitor): Promise<DrillReport> =>
  executeDrill(monitor, topology.id, headOf(topology).id, fault, { ...work(), report() {} });

async function runThrough(relay: EngineRelay, fault: Fault, topology = t): Promise<DrillReport> {
  await relay.listen();
  const monitor = relay.monitor();
  onTestFinished(async () => {
    monitor.dispose();
    await relay.close();
  });
  await pollTopology(monitor, topology.id);
  return run(fault, topology, monitor);
}

test('a drill waits for the failover when the engine takes 2.5 s to pause the master', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const small = { ...quickFailover(2000), replicas: 1, sentinels: 1, quorum: 1 };
  const watched = await fixture.create(await fixture.spec('sentinel', 'redis:8.0', small));
  const relay = new EngineRelay();
  relay.intercept(/\/pause/, { delayMs: 2500 });
  const { felt, masterAfter, settings } = await runThrough(relay, 'freeze', watched);
  expect(relay.intercepted).toBe(1);
  expect(masterAfter).toBe(watched.nodes[1]?.name);
  expect(longestWaitMs(felt)).toBeGreaterThan(1900);
  expect(felt[0]?.refusals[0]?.words).toMatch(/^ETIMEDOUT /);
  expect(settings).toMatchObject({
    version: expect.stringMatching(/^redis 8\.0/),
    replicas: '1',
    'down-after-milliseconds': '2000',
  });
});

test('a drill fails and leaves no keys when the engine accepts its fault but does nothing', async () => {
  const relay = new EngineRelay();
  relay.intercept(/\/pause/, 'pretend');
  await expect(runThrough(relay, 'freeze')).rejects.toThrow(
    `had no effect on ${headOf(t).name}: it still replies`,
  );
  expect(await fixture.run(headOf(t), 'DBSIZE')).toBe(0);
});

// The witness of `slow` runs a script itself, so that fault cannot be left out.
test.for(FAULTS.filter((fault) => fault !== 'slow'))(
  '"%s" is not confirmed on a healthy server',
  { tags: ['release'] },
  async (fault) => {
    const plan = await planDrillOrThrow(fixture.monitor, t, headOf(t), 'freeze');
    const witness = new FaultVerifier(fixture.monitor, t, { ...plan, fault });
    await witness.open();
    await expect(witness.confirm(NEVER_ABORTED).finally(() => witness.close())).rejects.toThrow(
      'had no effect',
    );
  },
);

test.each(['slow', 'busy'] as const)(
  '"%s" fails on a server that refuses scripts',
  { tags: ['release'] },
  async (fault) => {
    await fixture.run(headOf(t), 'ACL', 'SETUSER', 'default', '-eval');
    onTestFinished(async () => void (await fixture.run(headOf(t), 'ACL', 'SETUSER', 'default', '+@all')));
    await expect(run(fault)).rejects.toThrow(/NOPERM|had no effect/);
  },
);

test('"slow" takes effect on Redis 7.0', { tags: ['release'] }, async () => {
  expect(longestWaitMs((await run('slow')).felt)).toBeGreaterThan(400);
});

test('a drill fails when somebody else ends its fault', async () => {
  let isUnpaused = false;
  const report = (): void => {
    if (!isUnpaused) execFileSync('docker', ['unpause', requireContainer(headOf(t)).id]);
    isUnpaused = true;
  };
  await expect(
    executeDrill(fixture.monitor, t.id, headOf(t).id, 'freeze', { ...work(), report }),
  ).rejects.toThrow('came back before the drill ended the fault');
});

test.each(['kill', 'restart'] as const)(
  'after "%s", a node has the settings and users that it was given at run time',
  { tags: ['release'] },
  async (fault) => {
    const master = headOf(t);
    await fixture.run(master, 'CONFIG', 'SET', 'maxmemory', '100000000');
    await fixture.run(master, 'ACL', 'SETUSER', 'reader', 'on', '>secret', '~*', '+get');
    const { remarks = [], felt } = await run(fault);
    expect(await fixture.run(master, 'CONFIG', 'GET', 'maxmemory')).toEqual(['maxmemory', '100000000']);
    expect(await fixture.run(master, 'ACL', 'USERS')).toContain('reader');
    expect(remarks.map((remark) => render(remark))).toEqual([
      expect.stringContaining('run time: maxmemory, user reader.'),
    ]);
    const errors = felt.flatMap(({ refusals }) => refusals.map(({ words }) => words));
    expect(errors.length).toBeGreaterThan(0);
    for (const words of errors) expect(words).toMatch(/^(ECONNREFUSED|ECONNRESET|ETIMEDOUT|LOADING) /);
  },
);
