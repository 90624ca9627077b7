import { afterAll, beforeAll, expect, test } from 'vitest';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { keyCountOf } from '../../../../src/core/model/topology';
import { describeFailoverOutcome } from '../../../../src/topologies/failover/failover';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { Fixture, node, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

let id: string;
let nodes: Record<'master' | 'replica', NodeSnapshot>;

beforeAll(async () => {
  const spec = await fixture.spec('replication', 'redis:8.0', { replicas: 1, auth: 'password' });
  const t = await fixture.create(spec, { password: 'secret' });
  id = t.id;
  nodes = { master: node(t, (n) => n.index === 0), replica: node(t, (n) => n.index === 1) };
  await fixture.run(
    nodes.master,
    'EVAL',
    "for i = 1, 6000 do redis.call('SET', i, string.rep('x', 1000)) end",
    '0',
  );
  await fixture.see(id, 'replicated', 10_000, (now) => now.nodes.every((n) => keyCountOf(n) === 6000));
});

test.for([
  ['master', 'CONFIG SET masterauth ', 'CONFIG SET masterauth secret', 'Set masterauth', false],
  ['master', 'CONFIG SET masterauth wrong', 'CONFIG SET masterauth secret', 'reject its password', false],
  ['master', 'CONFIG SET masteruser nobody', 'CONFIG SET masteruser ', 'nobody is missing', false],
  ['replica', 'ACL SETUSER default -psync', 'ACL SETUSER default +@all', 'to run PSYNC', false],
  ['master', 'ACL SETUSER shop on >pw', 'ACL DELUSER shop', 'as shop would lose access', true],
  ['replica', 'ACL SETUSER default -hset', 'ACL SETUSER default +@all', 'different permissions', true],
  ['replica', 'CONFIG SET maxmemory 4mb', 'CONFIG SET maxmemory 0', 'maxmemory of 4.0 MB', true],
  [
    'replica',
    'CONFIG SET min-replicas-to-write 2',
    'CONFIG SET min-replicas-to-write 0',
    'reject writes',
    true,
  ],
] as const)('a failover is refused after the %s ran %s', async ([role, change, undo, cause, canAccept]) => {
  await fixture.run(nodes[role], ...change.split(' '));
  const error = await runFailover({ monitor: fixture.monitor, operation: work() }, id, undefined).catch(
    (e: unknown) => e,
  );
  await fixture.run(nodes[role], ...undo.split(' '));
  expect(String(error)).toContain(cause);
  expect(error instanceof LossNotAcceptedFailure).toBe(canAccept);
  expect(await fixture.run(nodes.replica, 'INFO', 'replication')).toContain('master_link_status:up');
});

test('an accepted eviction is reported instead of "nothing was lost"', async () => {
  await fixture.run(nodes.replica, 'CONFIG', 'SET', 'maxmemory', '5mb', 'maxmemory-policy', 'allkeys-lru');
  const outcome = await runFailover(
    { monitor: fixture.monitor, operation: { ...work(), acceptLoss: true } },
    id,
    undefined,
  );
  expect(outcome.evictedKeys).toBeGreaterThan(1000);
  const message = render(describeFailoverOutcome(outcome));
  expect(message).toMatch(/evicted [\d,]+ keys.*differs from .* in: maxmemory, maxmemory-policy/);
  expect(message).not.toContain('nothing was lost');
});

test('a failover is refused if the sentinels cannot use the replica', async () => {
  const t = await fixture.create(
    await fixture.spec('sentinel', 'redis:8.0', { replicas: 1, sentinels: 1, quorum: 1, downAfterMs: 5000 }),
  );
  const [replica, sentinel] = [node(t, (n) => n.index === 1), node(t, (n) => n.index === 2)];
  for (const at of t.nodes.slice(0, 2))
    await fixture.run(at, 'ACL', 'SETUSER', 'watch', 'on', '>pw', '&*', '+@all');
  await fixture.run(sentinel, 'SENTINEL', 'SET', t.name, 'auth-user', 'watch', 'auth-pass', 'pw');
  await fixture.run(replica, 'ACL', 'SETUSER', 'watch', '-ping');
  await expect
    .poll(async () => String(await fixture.run(sentinel, 'SENTINEL', 'REPLICAS', t.name)), {
      timeout: 20_000,
    })
    .toContain('s_down');
  await expect(
    runFailover({ monitor: fixture.monitor, operation: { ...work(), acceptLoss: true } }, t.id, undefined),
  ).rejects.toThrow(`The sentinels consider ${replica.name} down`);
  expect(await fixture.run(replica, 'ROLE')).toContain('slave');
});
