import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ASSISTANT_TOOLS } from '../../src/api/tools';
import { work } from '../fixtures/fixture';
import { POD_IMAGES } from '../lab/kubernetes/cluster';
import { run } from '../lab/run';
import { testLog } from '../lab/test-log';
import {
  CLUSTER_NODE,
  container,
  followsFirst,
  fromSecret,
  release,
  SERVER,
  secret,
  sentinelScript,
  service,
  statefulSet,
  withSidecars,
} from './manifests';
import { formCluster, Namespace, podsOf, type Status } from './namespace';
import { record } from './record';

/** What we may send, and what servers and the test send meanwhile. */
const READS =
  /^(ping|auth|info|subscribe|config\|get|client\|(setname|list)|cluster\|(nodes|info)|acl\|(list|log|dryrun)|module\|list|command\|info|memory\|usage|pubsub\|numsub|replconf|publish)$/;

async function expectOnlyReads(ns: Namespace, pods: string[], ...options: string[]): Promise<void> {
  for (const pod of pods) await ns.cli(pod, 'CONFIG RESETSTAT');
  await ns.status(...options);
  for (const pod of pods) {
    const sent = [...(await ns.cli(pod, 'INFO commandstats')).matchAll(/cmdstat_(\S+):calls=(\d+)/g)];
    const others = sent.filter(([, name = '', calls]) => !READS.test(name) || Number(calls) > 50);
    expect(
      others.map(([, name]) => name),
      pod,
    ).toEqual(['config|resetstat']);
  }
}

test('sidecar sentinels with host names and a password are found healthy, using only read commands', async () => {
  const ns = await Namespace.with(...withSidecars('cache'));
  ns.login = '--no-auth-warning -a "$REDIS_PASSWORD"';
  const { nodes, name, shape } = await ns.healthy('--read-secrets');
  expect([name, shape, nodes.map((node) => node.name)]).toEqual([
    'cache',
    'sentinel',
    [...podsOf('cache', 3), ...podsOf('cache', 3).map((pod) => `${pod}:26379`)],
  ]);
  await record(ns, 'sidecars');
  await expectOnlyReads(ns, podsOf('cache', 3), '--read-secrets');

  const locked = await ns.status();
  expect([locked.code, locked.kinds]).toEqual([1, ['pod-not-checked']]);
  expect(locked.problems[0]?.remedy).toContain('--read-secrets');
  const given = await ns.lab(['verify', '-n', ns.name, '--password-env', 'GIVEN'], { GIVEN: 'pod-s3cret' });
  expect(given.code, given.stdout).toBe(0);
  const { stdout, stderr } = await ns.lab(['diagnose', '-n', ns.name, '--read-secrets', '--verbose']);
  expect(stdout).toContain(`Kubernetes, namespace ${ns.name}`);
  expect(stdout + stderr).not.toContain('pod-s3cret');
});

test('an operator’s cluster that declares no port is found healthy, using only read commands', async () => {
  const labels = { cluster: 'redis', redis_setup_type: 'cluster' };
  const ns = await Namespace.with(
    ...statefulSet('redis', 6, [container('redis', `exec ${CLUSTER_NODE}`, { port: 0 })], { labels }),
  );
  await formCluster(ns);
  await ns.cli('redis-0', '-c SET a 1');
  expect((await ns.healthy()).health.sentence).toContain('served by 3 masters; every master has a replica');
  await expectOnlyReads(ns, podsOf('redis', 6));
});

test('two releases with TLS, a Service and a client in one namespace are found healthy', async () => {
  const ns = await Namespace.with();
  const subject = ['-subj', '/CN=redis', '-keyout', 'tls.key', '-out', 'tls.crt'];
  await run('openssl', ['req', '-x509', '-nodes', '-newkey', 'rsa:2048', ...subject], {
    cwd: ns.folder,
    timeoutMs: 30_000,
  });
  const [crt, key] = ['tls.crt', 'tls.key'].map((file) => readFileSync(join(ns.folder, file), 'utf8'));
  const tls =
    '--port 0 --tls-port 6379 --tls-replication yes --tls-cert-file /certs/tls.crt --tls-key-file /certs/tls.key --tls-ca-cert-file /certs/ca.crt';
  const server = `exec ${SERVER} ${tls} --requirepass "$(cat $PASSWORD_FILE)" --masterauth "$(cat $PASSWORD_FILE)"`;
  const secured = (name: string, count: number, options: string) =>
    statefulSet(
      name,
      count,
      [
        container('redis', `${server} ${options}`, {
          env: [{ name: 'PASSWORD_FILE', value: '/secrets/redis-password' }],
          mounts: [
            { name: 'certs', mountPath: '/certs' },
            { name: 'password', mountPath: '/secrets' },
          ],
        }),
      ],
      {
        labels: release('cache'),
        volumes: [
          { name: 'certs', secret: { secretName: 'cache-tls' } },
          { name: 'password', secret: { secretName: 'cache' } },
        ],
      },
    );
  const valkey = followsFirst('queue', SERVER.replace('redis', 'valkey'));
  await ns.apply(
    secret('cache', { 'redis-password': 'from-a-file' }),
    secret('cache-tls', { 'tls.crt': crt, 'tls.key': key, 'ca.crt': crt }),
    service('writer', { workload: 'cache-master' }, { ports: [{ port: 7000, targetPort: 'redis' }] }),
    ...secured('cache-master', 1, ''),
    ...secured('cache-replicas', 2, '--replicaof writer 7000'),
    ...statefulSet('queue', 2, [container('queue', valkey, { image: POD_IMAGES.valkey })]),
    ...statefulSet('client', 1, [
      container('client', 'sleep infinity', {
        port: 0,
        env: [fromSecret('PASSWORD', 'cache', 'redis-password')],
      }),
    ]),
  );
  expect((await ns.healthy('cache', '--read-secrets')).nodes).toHaveLength(3);
  expect((await ns.healthy('-l', 'statefulset.kubernetes.io/pod-name in (queue-1)')).nodes).toHaveLength(2);
  const { stdout, stderr } = await ns.lab(['ls', '-n', ns.name, '--read-secrets', '--json']);
  expect(stderr).toBe('');
  const listed: Status[] = JSON.parse(stdout);
  expect(listed.map(({ name, health }) => `${name} ${health.level}`).sort()).toEqual([
    'cache ok',
    'queue ok',
  ]);
  expect((await ns.lab(['status', '-n', ns.name])).stderr).toContain('There are several topologies');

  vi.stubEnv('KUBECONFIG', ns.env.KUBECONFIG);
  onTestFinished(() => void vi.unstubAllEnvs());
  const app = { log: testLog, monitor: { store: {}, now: Date.now }, version: '0' } as never;
  const ask = (tool: 'list' | 'read', input: object) =>
    ASSISTANT_TOOLS[tool].invoke(
      app,
      { namespace: ns.name, ...input },
      { operation: work(), resolveKeyConflict: async () => 'leave' },
    );
  expect(JSON.parse(await ask('list', { selector: 'workload=queue' }))).toMatchObject([{ name: 'queue' }]);
  expect(await ask('read', { topology: 'cache' })).toContain('readSecrets, if the user agrees');
  expect(await ask('read', { topology: 'cache', readSecrets: true })).toContain('2 of 2 replicas in sync');
});

test('after a rolling restart, the topology is healthy, and only the old replica addresses are reported as stale', async () => {
  const ns = await Namespace.with(...statefulSet('redis', 3, [container('redis', followsFirst('redis'))]));
  const [master, ...old] = await ns.addresses(...podsOf('redis', 3));
  await ns.apply(
    ...statefulSet('sentinel', 3, [container('sentinel', sentinelScript(master), { port: 26379 })]),
  );
  for (const pod of podsOf('sentinel', 3))
    await ns.says(pod, 'SENTINEL MASTER main', /num-slaves\n2\n.*sentinels\n2/s);
  for (const pod of ['redis-2', 'redis-1', 'sentinel-2']) await ns.replace(pod);
  for (const pod of podsOf('sentinel', 3)) await ns.says(pod, 'SENTINEL REPLICAS main', /s_down.*s_down/s);
  const { findings, nodes } = await ns.healthy('-l', 'workload=redis');
  expect(nodes).toHaveLength(6);
  expect(
    findings.filter(({ kind }) => kind.startsWith('stale')).map(({ what }) => what.split(/: |, /).sort()),
  ).toEqual([['Sentinels list a replica that does not exist', ...old.map((ip) => `${ip}:6379`)].sort()]);
  await record(ns, 'rolled');
});
