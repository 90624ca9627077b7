import { expect, test } from 'vitest';
import { restartNodes } from '../../../../../src/topologies/start-stop/lifecycle';
import { ApplyFixture } from '../../../../fixtures/apply-fixture';
import { work } from '../../../../fixtures/fixture';

const fixture = new ApplyFixture();

test('a restart waits for replicas that synchronize, instead of comparing them or leaving them loading', async () => {
  const slowly = ['key-load-delay 500', 'loading-process-events-interval-bytes 1024'];
  await fixture.begin('replication', 'redis:8.0', { replicas: 2, extraConfig: slowly });
  const master = fixture.master(fixture.id);
  await fixture.run(master, 'EVAL', "for i = 1, 3000 do redis.call('SET', i, redis.sha1hex(i)) end", '0');
  await fixture.run(master, 'WAIT', '2', '2000');
  const replicas = fixture.dataNodes.filter(({ id }) => id !== master.id);
  const operation = work();
  await restartNodes(
    { monitor: fixture.monitor, operation },
    [...replicas, master].map(({ id }) => id),
  );
  for (const replica of replicas) {
    expect(await fixture.run(replica, 'INFO', 'replication')).toContain('master_link_status:up');
    expect(await fixture.run(replica, 'DBSIZE')).toBe(3000);
  }
  expect(operation.steps.join()).not.toMatch(/Comparing|snapshot/);
  expect(operation.steps.find((step) => step.startsWith('Restarting'))).toContain(replicas[0]?.name);
}, 120_000);
