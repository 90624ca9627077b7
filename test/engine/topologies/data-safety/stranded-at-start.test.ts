import { expect, onTestFinished, test } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { hostOf, requireContainer, topologyStructure } from '../../../../src/core/model/topology';
import { deleteBackups } from '../../../../src/topologies/backup/backup';
import { succeed } from '../../../fixtures/command-line';
import { docker } from '../../../fixtures/docker-command';
import { work } from '../../../fixtures/fixture';
import { headOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

const { fixture, create } = topologiesPerTest();

test('keys that a master would delete as it starts, because their slot is another’s, are backed up first', async () => {
  const t = await create('cluster', 'redis:8', { replicas: 0 });
  const source = headOf(t);
  const target = topologyStructure(t).shards[1]?.master ?? source;
  const idOf = async (one: typeof source) => String(await fixture.run(one, 'CLUSTER', 'MYID'));
  await fixture.run(source, 'MSET', '{b}1', 'v', '{b}2', 'v');
  await fixture.run(target, 'CLUSTER', 'SETSLOT', '3300', 'IMPORTING', await idOf(source));
  await fixture.run(source, 'CLUSTER', 'SETSLOT', '3300', 'MIGRATING', await idOf(target));
  await fixture.run(source, 'MIGRATE', String(hostOf(target)), String(target.port), '{b}1', '0', '5000');
  // As when the target's replica has taken over, which knows nothing of the move.
  await fixture.run(target, 'CLUSTER', 'SETSLOT', '3300', 'STABLE');
  await Promise.all([source, target].map((one) => fixture.run(one, 'CLUSTER', 'SAVECONFIG')));
  await docker('stop', ...t.nodes.map((one) => requireContainer(one).id));
  const ours = async () =>
    (await listBackups(await fixture.engine())).completed.filter(({ name }) => name.startsWith(t.name));
  onTestFinished(
    async () => void (await deleteBackups({ monitor: fixture.monitor, operation: work() }, await ours())),
  );

  await succeed('start', t.name);

  expect((await ours()).map(({ name }) => name)).toEqual([expect.stringContaining(`${target.name} before`)]);
});
