// @module-tag docker
// With one password, anybody may ask a sentinel, but only those who have the password may change it.
import { Redis } from 'ioredis';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { succeed } from '../../../fixtures/command-line';
import { Fixture, node, pollTopology, quickFailover } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { run } from '../../../lab/run';
import { makeWith } from '../stored/make-with';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

const docker = (...args: string[]) => run('docker', args, { timeoutMs: 30_000 });

const sentinelsOf = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intendedRole: intended }) => intended === 'sentinel');

/** A client that does not log in. */
function guestOn(sentinel: NodeSnapshot): Redis {
  const options = { enableReadyCheck: false, retryStrategy: () => null, protocol: 2 } as const;
  const guest = new Redis(requireContainer(sentinel).publishedPort ?? 0, '127.0.0.1', options);
  onTestFinished(() => guest.disconnect());
  return guest;
}

async function expectClosed(
  id: string,
  only: (sentinel: NodeSnapshot) => boolean = () => true,
): Promise<void> {
  await fixture.monitor.relistTopologies();
  const topology = fixture.get(id);
  const { name } = topology;
  for (const sentinel of sentinelsOf(topology).filter(only)) {
    const guest = guestOn(sentinel);
    expect(await guest.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name)).toHaveLength(2);
    for (const line of [
      `SENTINEL SET ${name} parallel-syncs 2`,
      'SENTINEL MONITOR other 127.0.0.1 1 1',
      `SENTINEL FAILOVER ${name}`,
      `SENTINEL RESET ${name}`,
      `SENTINEL REMOVE ${name}`,
      'SENTINEL CONFIG GET sentinel-pass',
      'SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 99 *',
      'PUBLISH __sentinel__:hello x',
      'ACL SETUSER guest',
      'CLIENT KILL TYPE normal',
      'SHUTDOWN',
    ]) {
      const [command = '', ...args] = line.split(' ');
      await expect(guest.call(command, ...args), `${sentinel.name}: ${line}`).rejects.toThrow(/^NOPERM/);
    }
  }
}

/** Kills the master, and waits until the sentinels have promoted another node. */
async function expectElection(id: string): Promise<void> {
  await pollTopology(fixture.monitor, id);
  const old = node(fixture.get(id), (one) => observedRole(one) === 'master');
  await docker('kill', requireContainer(old).id);
  await fixture.see(id, 'a new master', 45_000, ({ nodes }) =>
    nodes.some((one) => one.id !== old.id && observedRole(one) === 'master'),
  );
}

testRows<[string, string]>([
  ['redis:8.0', 'a "quoted" \\ pässword'],
  forRelease(['redis:6.2', 'a "quoted" \\ pässword']),
  forRelease(['redis:7.0', 'back\\slash#']),
  forRelease(['redis:8.6', 'back\\slash#']),
  forRelease(['valkey/valkey:8.1', 'hash#and$sign']),
  forRelease(['valkey/valkey:9.1', 'a "quoted" \\ pässword']),
])(
  'on %s, new, added and restarted sentinels refuse changes without a login, and still elect a master',
  async (image, password) => {
    const spec = await fixture.spec('sentinel', image, {
      auth: 'password',
      replicas: 1,
      ...quickFailover(3000),
    });
    const { id, name } = await fixture.create(spec, { password });
    await succeed('add', name, 'sentinels');
    await succeed('restart', name, 'sentinel-1');
    await expectClosed(id);
    expect(await succeed('cli', name, '--node', 'sentinel-1', 'ACL', 'WHOAMI')).toMatch(/^"?admin"?\n$/);
    await succeed('failover', name);
    await succeed('status', name);
    await expectElection(id);
  },
  180_000,
);

test('the sentinels of an earlier release are closed at the next start, and vote while one is still open', async () => {
  const spec = await fixture.spec('sentinel', 'redis:8.0', { auth: 'password', ...quickFailover(3000) });
  const [{ id, name } = { id: '', name: '' }] = (await makeWith('1.7.0', { specs: [spec] })).topologies;
  fixture.adopt(id);
  await pollTopology(fixture.monitor, id);
  const [running, paused, stopped] = sentinelsOf(fixture.get(id)) as [
    NodeSnapshot,
    NodeSnapshot,
    NodeSnapshot,
  ];
  expect(await guestOn(running).call('SENTINEL', 'FLUSHCONFIG')).toBe('OK');
  await succeed('status', name);

  await docker('pause', requireContainer(paused).id);
  await docker('kill', requireContainer(stopped).id);
  const replica = node(fixture.get(id), (one) => observedRole(one) === 'replica');
  await docker('kill', requireContainer(replica).id);
  await succeed('start', name, replica.name);
  await docker('unpause', requireContainer(paused).id);
  await docker('start', requireContainer(stopped).id);
  await expect
    .poll(() => fixture.run(stopped, 'ACL', 'WHOAMI').catch(String), { timeout: 20_000 })
    .toBe('admin');
  await expectClosed(id, (sentinel) => sentinel.id !== paused.id);
  // This connection was made while the sentinel was open.
  await expect.poll(() => fixture.run(running, 'ACL', 'WHOAMI').catch(String)).toBe('admin');
  expect(await guestOn(paused).call('SENTINEL', 'FLUSHCONFIG')).toBe('OK');
  await expectElection(id);

  await succeed('start', name);
  await expectClosed(id);
}, 240_000);

test('a subscriber without a login does not hear the password that a sentinel of Redis 6.2 is given', {
  tags: ['release'],
}, async () => {
  const password = 'not-for-subscribers';
  const spec = await fixture.spec('sentinel', 'redis:6.2', {
    auth: 'password',
    replicas: 1,
    sentinels: 1,
    quorum: 1,
  });
  const topology = await fixture.create(spec, { password });
  const sentinel = node(topology, ({ intendedRole: intended }) => intended === 'sentinel');
  const guest = guestOn(sentinel);
  const heard: string[] = [];
  guest.on('pmessage', (_, channel: string, message: string) => heard.push(`${channel} ${message}`));
  await guest.psubscribe('*');
  // A lone sentinel has to monitor the new master from scratch.
  await succeed('failover', topology.name);
  expect(heard.join('\n')).toContain('+monitor');
  expect(heard.join('\n')).not.toContain(password);
  expect(await succeed('logs', topology.name)).not.toContain(password);
});
