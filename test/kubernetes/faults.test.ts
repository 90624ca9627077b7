import { expect, test } from 'vitest';
import {
  CLUSTER_NODE,
  container,
  followsFirst,
  fromSecret,
  SERVER,
  secret,
  sentinelScript,
  service,
  statefulSet,
} from './manifests';
import { clusterWorks, formCluster, Namespace, PATIENCE, podsOf, type Status } from './namespace';
import { record } from './record';

/** Waits until these are all the problems. */
async function diagnosed(ns: Namespace, kinds: string[], ...options: string[]) {
  let last!: Status;
  const found = async () => {
    last = await ns.status(...options);
    return last.error ?? last.kinds.toSorted();
  };
  await expect.poll(found, { ...PATIENCE, timeout: 60_000 }).toEqual(kinds);
  expect(last.code).toBe(1);
  return last;
}

test('the printed commands form a cluster that was never created, and rejoin it after all pod addresses change', async () => {
  const pods = statefulSet('redis', 6, [container('redis', `exec ${CLUSTER_NODE}`)]);
  const ns = await Namespace.with(...pods);
  await ns.addresses(...podsOf('redis', 6));
  await ns.paste(await diagnosed(ns, ['cluster-never-created']));
  await clusterWorks(ns);
  for (const key of ['a', 'b', 'c']) await ns.cli('redis-0', `-c SET ${key} kept`);

  await ns.kubectl('scale', 'statefulset', 'redis', '--replicas=0');
  await ns.kubectl('wait', '--for=delete', 'pod', '--all');
  await ns.apply(...pods);
  await ns.addresses(...podsOf('redis', 6));
  await ns.says('redis-0', 'CLUSTER INFO', /cluster_state:fail/);
  const found = await diagnosed(ns, ['drifted-address']);
  await record(ns, 'drifted');
  await ns.paste(found);
  await clusterWorks(ns);
  for (const key of ['a', 'b', 'c']) expect(await ns.cli('redis-0', `-c GET ${key}`)).toBe('kept\n');
  await ns.healthy();
});

test('a node that remains listed after a scale-down is reported, and the printed commands forget it', async () => {
  const ns = await Namespace.with(...statefulSet('redis', 7, [container('redis', `exec ${CLUSTER_NODE}`)]));
  await formCluster(ns);
  await ns.cli('redis-0', `CLUSTER MEET ${await ns.addresses('redis-6')} 6379`);
  await ns.says('redis-6', 'CLUSTER INFO', /known_nodes:7/);
  await ns.kubectl('scale', 'statefulset', 'redis', '--replicas=6');
  await ns.says('redis-0', 'CLUSTER NODES', /,fail /);
  await ns.paste({ problems: (await ns.healthy()).findings.filter(({ kind }) => kind === 'leftovers') });
  await ns.says('redis-0', 'CLUSTER INFO', /known_nodes:6/);
});

test('sentinels that still monitor a deleted pod are reported, and so is a second master that they miss', async () => {
  const env = [fromSecret('REDIS_PASSWORD', 'cache')];
  const server = `${SERVER} --requirepass "$REDIS_PASSWORD" --masterauth "$REDIS_PASSWORD"`;
  const ns = await Namespace.with(
    secret('cache', { password: 'pod-s3cret' }),
    ...statefulSet('redis', 3, [container('redis', followsFirst('redis', server), { env })]),
  );
  ns.login = '--no-auth-warning -a "$REDIS_PASSWORD"';
  const [old] = await ns.addresses(...podsOf('redis', 3));
  const script = sentinelScript(old, 'sentinel auth-pass main $REDIS_PASSWORD');
  await ns.apply(...statefulSet('sentinel', 3, [container('sentinel', script, { port: 26379, env })]));
  const watched = async () => {
    for (const pod of podsOf('sentinel', 3))
      await ns.says(pod, 'SENTINEL MASTER main', /flags\nmaster\n.*num-slaves\n2\n.*sentinels\n2/s);
  };
  await watched();
  await ns.replace(...podsOf('redis', 3));
  await ns.says('sentinel-0', 'SENTINEL MASTER main', /o_down/);
  await ns.says('redis-0', 'INFO replication', /online.*online/s);
  const lost = await diagnosed(ns, ['sentinel-wrong-address'], '--read-secrets');
  expect(JSON.stringify(lost)).not.toContain('pod-s3cret');
  await record(ns, 'lost-sentinels');
  await ns.paste(lost);
  await watched();

  await ns.says('sentinel-0', 'SENTINEL FAILOVER main', /^OK/);
  await ns.says('redis-0', 'ROLE', /^slave/);
  await ns.replace('redis-0');
  const heir = (await ns.cli('redis-1', 'ROLE')).startsWith('master') ? 'redis-1' : 'redis-2';
  await ns.cli(heir, 'SET order elected');
  await ns.cli('redis-0', 'SET order stray');
  await ns.paste(await diagnosed(ns, ['two-masters'], '--read-secrets'));
  await ns.says('redis-0', 'GET order', /^elected/);
});

test.each([
  ['its data', true],
  ['no data', false],
])(
  'replicas of a deleted pod are reported, and the advice keeps their keys if its successor has %s',
  async (_, data) => {
    const server = `exec ${SERVER} --appendonly no --save '60 1'`;
    const ns = await Namespace.with(...statefulSet('redis', 3, [container('redis', server, { data })]));
    const [old] = await ns.addresses(...podsOf('redis', 3));
    await ns.cli('redis-0', 'SET order kept');
    for (const pod of ['redis-1', 'redis-2']) {
      await ns.cli(pod, `REPLICAOF ${old} 6379`);
      await ns.says(pod, 'GET order', /kept/);
    }
    await ns.replace('redis-0');
    const found = await diagnosed(ns, ['link-refused']);
    expect(found.problems[0]?.remedy).toContain('A restart of a pod can undo this');
    if (!data) await record(ns, 'empty-master');
    await ns.paste(found);
    await ns.healthy();
    for (const pod of podsOf('redis', 3)) expect(await ns.cli(pod, 'GET order')).toBe('kept\n');
  },
);

test('a master Service that selects a replica, and a master that replicates itself, are reported and fixed', async () => {
  const ns = await Namespace.with(
    service('writer', { workload: 'redis', role: 'master' }),
    ...statefulSet('redis', 3, [container('redis', followsFirst('redis', SERVER))]),
  );
  const [master] = await ns.addresses(...podsOf('redis', 3));
  await ns.cli('redis-0', 'SET order kept');
  await ns.says('redis-0', 'INFO replication', /online.*online/s);
  await ns.kubectl('label', 'pod', 'redis-1', 'role=master');
  await ns.paste(await diagnosed(ns, ['service-misses-master']));
  expect(await ns.kubectl('get', 'pods', '-l', 'role=master', '-o', 'name')).toBe('pod/redis-0\n');

  await ns.cli('redis-0', `REPLICAOF ${master} 6379`);
  await ns.cli('redis-0', 'CLIENT KILL TYPE replica');
  await ns.paste(await diagnosed(ns, ['link-to-itself']));
  await ns.healthy();
  for (const pod of podsOf('redis', 3)) expect(await ns.cli(pod, 'GET order')).toBe('kept\n');
});

test('pods that do not start, are not ready or reject their peers are each reported with the cause', async () => {
  const ns = await Namespace.with(
    ...statefulSet('crashing', 1, [container('redis', `exec ${SERVER} --no-such-setting 1`)]),
    ...statefulSet('pending', 1, [container('redis', SERVER, { resources: { requests: { cpu: '500' } } })]),
    ...statefulSet('unready', 1, [
      container('redis', `exec ${SERVER}`, { readinessProbe: { tcpSocket: { port: 1 } } }),
    ]),
    ...statefulSet('protected', 1, [container('redis', `exec ${SERVER} --protected-mode yes`)]),
    ...statefulSet('small', 1, [
      container('redis', `exec ${SERVER}`, { resources: { limits: { memory: '48Mi' } } }),
    ]),
  );
  const said = async (name: string, kind: string) =>
    (await diagnosed(ns, [kind], '-l', `workload=${name}`)).problems[0];
  expect((await said('pending', 'pod-not-running'))?.what).toMatch(
    /^pending-0 is not running: Pending: .*Insufficient cpu/,
  );
  expect(JSON.stringify(await said('crashing', 'restarting'))).toContain('no-such-setting');
  await said('unready', 'pod-not-ready');
  await said('protected', 'protected-mode');
  await ns.cli('small-0', 'SETRANGE big 200000000 x');
  await said('small', 'out-of-memory');
  await record(ns, 'unwell');
});
