import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { Failure } from '../../../../src/core/model/failure';
import { allSentinelViews } from '../../../../src/core/model/health/node-health';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { text } from '../../../../src/core/model/text';
import { masterChosenBySentinels, observedRole, requireContainer } from '../../../../src/core/model/topology';
import { waitUntilTopologyVerified } from '../../../../src/topologies/start-stop/bring-up';
import { killNodes, startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { ports } from '../../../fixtures/by-hand';
import { succeed } from '../../../fixtures/command-line';
import { Counter } from '../../../fixtures/counter';
import { docker } from '../../../fixtures/docker-command';
import { node, quickFailover, work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { SERVER, UserProject } from '../../../fixtures/user-project';
import { forRelease, testRows } from '../../../fixtures/variants';

const IMAGE = 'redis:8.0';
const { fixture, create } = topologiesPerTest();
const { monitor } = fixture;

const portOf = (server: NodeSnapshot) => requireContainer(server).publishedPort ?? Number.NaN;

function count(port: () => number | Promise<number>): Counter {
  const counter = new Counter(port);
  onTestFinished(async () => void (await counter.stop()));
  return counter;
}

async function counted({ id }: TopologySnapshot): Promise<number> {
  await waitUntilTopologyVerified({ monitor, operation: work() }, id, 60_000);
  return Number(await fixture.run(headOf(await monitor.queryNodesOrThrow(id)), 'GET', 'n'));
}

test('a master that was killed and replaced accepts no write at its own address', async () => {
  const t = await create('sentinel', IMAGE, { replicas: 1, ...quickFailover(1000) });
  const old = headOf(t);
  await killNodes({ monitor, operation: work() }, [old.id]);
  await fixture.see(t.id, 'the failover', 30_000, masterChosenBySentinels);
  const counter = count(() => portOf(old));
  expect(await startNodes({ monitor, operation: work() }, [old.id])).toEqual([]);
  await waitUntilTopologyVerified({ monitor, operation: work() }, t.id, 60_000);
  expect(await counter.stop()).toBe(0);
});

const BUSY = {
  withDeferredLock: () => Promise.reject(new Failure(text('{0} is busy: {1}', 'it', 'a test'))),
};

testRows<[number, string, object]>([
  [2600, 'alone', {}],
  [2600, 'beside another operation', BUSY],
  forRelease([1400, 'alone', {}]),
  forRelease([2000, 'alone', {}]),
  forRelease([3200, 'alone', {}]),
])(
  'a master that is started %i ms after a kill, %s, loses no write to sentinels that wait 2 s',
  async (delayMs, _, more) => {
    const t = await create('sentinel', IMAGE, { replicas: 1, ...quickFailover(2000) });
    const old = headOf(t);
    await killNodes({ monitor, operation: work() }, [old.id]);
    const counter = count(() => portOf(old));
    await sleep(delayMs);
    await startNodes({ monitor, operation: { ...work(), ...more } }, [old.id]);
    // A failover that had begun would be over by then.
    await sleep(3000);
    const acknowledged = await counter.stop();
    expect(await counted(t)).toBe(acknowledged);
    expect(
      allSentinelViews(await monitor.queryNodesOrThrow(t.id)).map(({ view }) => view.downAfterMs),
    ).toEqual([2000, 2000, 2000]);
  },
);

test('replicas are held only for the moment of the start if the sentinels cannot be told to wait', async () => {
  const t = await create('sentinel', IMAGE, { replicas: 1 });
  const [replica = headOf(t)] = replicasOf(t);
  const sentinels = t.nodes.filter(({ intendedRole: intended }) => intended === 'sentinel');
  await killNodes(
    { monitor, operation: work() },
    [headOf(t), ...sentinels.slice(1)].map(({ id }) => id),
  );
  const priority = () => fixture.run(replica, 'CONFIG', 'GET', 'replica-priority');
  let atStart: unknown;
  const operation = work((step) => {
    if (step.startsWith('Starting')) atStart = priority();
  });
  expect(await startNodes({ monitor, operation }, [headOf(t).id])).toEqual([]);
  expect([await atStart, await priority()]).toEqual([
    ['replica-priority', '0'],
    ['replica-priority', '100'],
  ]);
});

test('a cluster finishes an election that is under way before the old master starts', async () => {
  const t = await create('cluster', IMAGE, { nodeTimeoutMs: 1000 });
  const old = headOf(t);
  const [replica = old] = replicasOf(t);
  await fixture.run(replica, 'CONFIG', 'SET', 'cluster-replica-no-failover', 'yes');
  await killNodes({ monitor, operation: work() }, [old.id]);
  await expect
    .poll(() => fixture.run(replica, 'CLUSTER', 'NODES'), { timeout: 20_000 })
    .toMatch(/master,fail[ ,]/);
  await fixture.run(replica, 'CONFIG', 'SET', 'cluster-replica-no-failover', 'no');
  let atStart: string | undefined;
  const operation = work((step) => {
    if (step.startsWith('Starting'))
      atStart = observedRole(node(fixture.get(t.id), ({ id }) => id === replica.id));
  });
  await startNodes({ monitor, operation }, [old.id]);
  expect(atStart).toBe('master');
});

test('a cluster replica that was elected a moment ago can replace a master that has lost its data', async () => {
  const t = await create('cluster', IMAGE, { persistence: 'none' });
  const old = headOf(t);
  const [replica = old] = replicasOf(t);
  await fixture.run(old, 'SET', '{b}k', 'kept');
  for (const { name } of [replica, old]) await succeed('failover', t.name, name);
  await docker('kill', requireContainer(old).name);
  await succeed('start', t.name, '--wait');
  expect(await fixture.run(replica, 'GET', '{b}k')).toBe('kept');
});

test('a replaced master stays a replica if it starts while all other nodes are stopped', {
  tags: ['release'],
}, async () => {
  const t = await create('sentinel', IMAGE, { replicas: 1, ...quickFailover(1000) });
  const old = headOf(t);
  await killNodes({ monitor, operation: work() }, [old.id]);
  await fixture.see(t.id, 'the switch', 30_000, (now) =>
    allSentinelViews(now).every(({ view }) => view.masterPort !== old.port),
  );
  await docker('stop', ...t.nodes.map((one) => requireContainer(one).name));
  await succeed('start', t.name, old.name);
  await monitor.relistTopologies();
  await expect(fixture.run(old, 'SET', 'k', 'v')).rejects.toThrow('READONLY');
});

/** A pair with a sentinel, whose first master `a` was killed and replaced. @returns the port of `a` */
async function replacedByHand(project: UserProject, fill: string[]): Promise<number> {
  const [port = 0] = ports(1);
  const server = `${SERVER} --appendonly yes --key-load-delay 500`.split(' ');
  await project.run('a', '--net', project.name('net'), '-p', `127.0.0.1:${port}:6379`, IMAGE, ...server);
  const ip = await project.ip('a');
  await project.run('b', '--net', project.name('net'), IMAGE, ...server, '--replicaof', ip, '6379');
  await project.says('b', 'INFO replication', /link_status:up/);
  const conf = `sentinel monitor main ${ip} 6379 1\nsentinel down-after-milliseconds main 1000\n`;
  const { mount } = await project.config(`port 6379\n${conf}`);
  await project.run(
    's',
    '--net',
    project.name('net'),
    '-v',
    mount,
    IMAGE,
    'redis-server',
    '/conf/server.conf',
    '--sentinel',
  );
  await project.says('s', 'INFO sentinel', /slaves=1/);
  await project.cli('a', ...fill);
  await project.says('b', 'DBSIZE', /^[1-9]/);
  await project.look('a');
  await killNodes({ monitor: project.monitor, operation: work() }, [project.node('a').id]);
  await project.says('b', 'ROLE', /^master/);
  return port;
}

test('a hand-made master that was replaced accepts no write when it starts, and keeps its networks', {
  tags: ['docker'],
}, async () => {
  const project = await UserProject.create();
  const port = await replacedByHand(project, ['SET', 'k', 'v']);
  const counter = count(() => port);
  await startNodes({ monitor: project.monitor, operation: work() }, [project.node('a').id]);
  await project.says('a', 'INFO replication', /link_status:up/);
  expect(await counter.stop()).toBe(0);
  const redis = new Redis(port, '127.0.0.1');
  onTestFinished(() => redis.disconnect());
  expect(await redis.get('k')).toBe('v');
});

test('a hand-made master that takes a while to load accepts no write', { tags: ['docker'] }, async () => {
  const project = await UserProject.create();
  const fill = 'for i = 1, 5000 do redis.call("set", "k", i) end';
  const port = await replacedByHand(project, ['EVAL', fill, '0']);
  const counter = count(() => port);
  await startNodes({ monitor: project.monitor, operation: work() }, [project.node('a').id]);
  expect(await project.cli('a', 'ROLE')).toMatch(/^slave/);
  expect(await counter.stop()).toBe(0);
});

test('a hand-made replica that has missed a failover follows the new master, and a deliberate chain stays', {
  tags: ['docker'],
}, async () => {
  const project = await UserProject.create();
  await project.pair();
  await project.service('c', `${SERVER} --replicaof a 6379`);
  await project.service('d', `${SERVER} --replicaof c 6379`);
  await project.says('d', 'INFO replication', /link_status:up/);
  const { id } = await project.look('a');
  await succeed('restart', id, 'd');
  expect(await project.cli('d', 'INFO', 'replication')).toContain('master_host:c\r');
  await succeed('stop', id, 'c');
  await succeed('failover', id, 'b');
  await succeed('start', id, 'c');
  expect(await project.cli('c', 'INFO', 'replication')).not.toContain('master_host:a\r');
  await project.says('c', 'INFO replication', /link_status:up/);
});

test.each(['kill', 'pause'])(
  'a hand-made master that we have replaced after a %s returns as a replica, also without sentinels',
  {
    tags: ['docker'],
  },
  async (command) => {
    const project = await UserProject.create();
    await project.pair();
    await project.cli('a', 'SET', 'k', 'v');
    await project.says('b', 'GET k', /v/);
    const { id } = await project.look('a');
    await succeed(command, id, 'a');
    await succeed('failover', id, 'b', '--yes');
    // Nothing refers to `a` any more, so the topology has another id by now.
    await succeed('start', `${project.name('a')},${project.name('b')}`, 'a');
    expect(await project.cli('a', 'ROLE')).toMatch(/^slave/);
  },
);
