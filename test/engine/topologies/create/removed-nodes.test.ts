import { afterAll, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { waitUntilTopologyVerified } from '../../../../src/topologies/start-stop/bring-up';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { docker } from '../../../fixtures/docker-command';
import { Fixture, node, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test('a topology is ready although its sentinels remember a removed replica, which Verify still reports', async () => {
  const t = await fixture.create(await fixture.spec('sentinel', 'redis:8.0'));
  const { id } = requireContainer(node(t, (n) => observedRole(n) === 'replica'));
  const container = (await fixture.engine()).docker.getContainer(id);
  const { Mounts } = await container.inspect();
  await docker('rm', '-f', id);
  await docker('volume', 'rm', ...Mounts.flatMap(({ Name }) => Name ?? []));

  await waitUntilTopologyVerified({ monitor: fixture.monitor, operation: work() }, t.id, 20_000);
  const failed = (await verifyTopology({ monitor: fixture.monitor, operation: work() }, t.id)).filter(
    (c) => c.outcome === 'failed',
  );
  expect(failed.map(({ what }) => render(what))).toEqual([
    expect.stringMatching(/^Every sentinel knows 1 replica/),
  ]);
}, 90_000);
