import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { parseInfo } from '../../../../src/core/model/parse/info';
import { flatReplyToMap } from '../../../../src/core/model/parse/sentinel';
import { countRoles } from '../../../../src/core/model/sizes';
import { topologyStructure } from '../../../../src/core/model/topology';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { ApplyFixture, only } from '../../../fixtures/apply-fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { whileWriting } from '../scaling/cluster-writer';

const fixture = new ApplyFixture();

testRows<[string]>([forRelease(['redis:8.6']), forRelease(['valkey/valkey:9.1'])])(
  'a cluster grows and shrinks without losing a write, on %s',
  async (image) => {
    await fixture.begin('cluster', image, { masters: 1, replicasPerMaster: 0 });
    const kept = await whileWriting(fixture, fixture.id, async () => {
      const { programImpacts: programs } = await fixture.apply(
        only({ masters: 3, replicas: 1, nodeTimeoutMs: 15_000, maxmemoryMb: 200 }),
      );
      expect(programs).not.toEqual([]);
      expect(countRoles(fixture.get(fixture.id))).toMatchObject({ masters: 3, replicas: 3 });
      expect(await fixture.setting('cluster-node-timeout')).toEqual(Array(6).fill('15000'));
      await fixture.expectHealthy(fixture.id);
      await fixture.apply(only({ masters: 1, replicas: 0, clients: 'host' }));
    });
    expect(await fixture.setting('cluster-announce-hostname')).toEqual(['127.0.0.1']);
    expect(kept.acknowledged).toBeGreaterThan(0);
    expect(kept.lost).toEqual([]);
  },
  300_000,
);

/** Writes once what fits into the backlog, and returns while the master reports a rate that would overflow it. */
async function writeBurst(): Promise<void> {
  const master = requireTopologyExists(topologyStructure(fixture.get(fixture.id)).shards[0]?.master);
  await fixture.run(master, 'SET', 'burst', 'x'.repeat(400_000));
  await fixture.run(master, 'DEL', 'burst');
  const inputKbps = async (): Promise<number> =>
    Number(parseInfo(String(await fixture.run(master, 'INFO', 'stats'))).get('instantaneous_input_kbps'));
  await expect.poll(inputKbps).toBeGreaterThan(110);
}

test('a single server becomes a Sentinel topology, whose size and timeouts then change', {
  tags: ['release'],
  timeout: 300_000,
}, async () => {
  await fixture.begin('replication', 'redis:8.0', { replicas: 0 });
  const expectKept = await fixture.fill(5);
  const option = (name: string): Promise<unknown[]> =>
    Promise.all(
      fixture
        .get(fixture.id)
        .nodes.filter(({ intendedRole: intended }) => intended === 'sentinel')
        .map(async (node) =>
          flatReplyToMap(await fixture.run(node, 'SENTINEL', 'MASTER', 'mymaster'))?.get(name),
        ),
    );
  await fixture.apply(
    only({ shape: 'sentinel', replicas: 2, sentinels: 1, masterName: 'mymaster', downAfterMs: 20_000 }),
  );
  const foundRules = async (): Promise<string[]> =>
    (await diagnoseTopology(fixture.app, fixture.id)).findings.map(({ rule }) => rule);
  expect(await foundRules()).not.toContain('small-backlog');
  // The filling was a burst too, but only a fast engine gets here while the server still reports it.
  await writeBurst();
  expect(await foundRules()).not.toContain('small-backlog');
  await fixture.apply(only({ sentinels: 3, failoverTimeoutMs: 90_000 }));
  expect(await option('quorum')).toEqual(['2', '2', '2']);
  expect(await option('failover-timeout')).toEqual(['90000', '90000', '90000']);
  await fixture.expectHealthy(fixture.id);
  await fixture.apply(only({ sentinels: 1, replicas: 1, downAfterMs: 15_000 }));
  expect(await option('quorum')).toEqual(['1']);
  expect(await option('num-slaves')).toEqual(['1']);
  expect(await option('down-after-milliseconds')).toEqual(['15000']);
  await expectKept();
});
