import { expect, test } from 'vitest';
import { topologyStructure } from '../../../../src/core/model/topology';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { AppFixture } from '../../../fixtures/app-fixture';
import { work } from '../../../fixtures/fixture';

const fixture = new AppFixture();

test('sentinels that reject our hello message still learn of the new master', async () => {
  const topology = await fixture.create(await fixture.spec('sentinel', 'valkey/valkey:9.1', { replicas: 1 }));
  const { shards, sentinels } = topologyStructure(topology);
  for (const sentinel of sentinels) await fixture.run(sentinel, 'ACL', 'SETUSER', 'default', '-publish');
  const [replica] = shards[0]?.replicas ?? [];

  await runFailover({ monitor: fixture.monitor, operation: work() }, topology.id, replica?.id ?? '');

  for (const sentinel of sentinels)
    expect(await fixture.run(sentinel, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', topology.name)).toEqual([
      replica?.container?.ip,
      `${replica?.port}`,
    ]);
});
