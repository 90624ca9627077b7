// Changes to the recorded replies of `sidecars`, in which cache-0 is master of cache-1 and cache-2.
import { expect, test } from 'vitest';
import { parseServerLog } from '../../../../src/core/model/parse/parse-log';
import type { KubernetesPod, KubernetesService } from '../../../../src/diagnosis/kubernetes/api-types';
import { findLastFatalLine } from '../../../../src/diagnosis/logs/log-causes';
import { diagnose, recording } from './diagnose-recording';

const NAME = 'statefulset.kubernetes.io/pod-name';

function withService(name: string, labels: Record<string, string>, spec: KubernetesService['spec']) {
  const changed = recording('sidecars');
  changed.listing.services.push({ metadata: { name, labels }, spec: { ports: [{ port: 6379 }], ...spec } });
  return diagnose(changed)[0];
}

const PRIMARY = { 'app.kubernetes.io/component': 'primary' };

const selecting = (pod: string) => ({ selector: { workload: 'cache', [NAME]: pod } });

test.each([
  ['store', PRIMARY, 'cache-1', 'selects cache-1'],
  ['store-master', {}, 'cache-2', 'selects cache-2'],
  ['store', PRIMARY, 'cache-7', 'selects no pod'],
])('the Service %s with the labels %j must not select %s', (name, labels, pod, words) => {
  expect(withService(name, labels, selecting(pod))).toMatchObject({
    level: 'error',
    said: expect.stringContaining(words),
    commands: `kubectl patch service ${name} -p '{"spec":{"selector":{"${NAME}":"cache-0"}}}'`,
  });
});

test.each<[string, Record<string, string>, KubernetesService['spec'], boolean]>([
  ['store', PRIMARY, selecting('cache-0'), false],
  ['store-read', {}, selecting('cache-1'), false],
  ['announce-1', {}, selecting('cache-1'), true],
  ['db-primary', {}, { selector: { workload: 'cache' } }, true],
  ['other', PRIMARY, { selector: { workload: 'cache', 'app.kubernetes.io/instance': 'other' } }, false],
])(
  'the Service %s, %j, %j raises no alarm; it is called unchecked: %s',
  (name, labels, spec, isUnchecked) => {
    const found = withService(name, labels, spec);
    expect([found?.level, found?.notChecked.includes(name)]).toEqual(['ok', isUnchecked]);
  },
);

test('a Service for writes must lead to the port of the server', () => {
  const ports = [{ port: 6379, targetPort: 6380 }];
  expect(withService('store', PRIMARY, { ...selecting('cache-0'), ports })).toMatchObject({
    said: expect.stringContaining('leads to port 6380, but cache-0 listens on 6379'),
    commands: expect.stringContaining('"value":6379'),
  });
});

/** cache-1 has no link, and its log ends with this line. */
function unlinked(masterHost: string, linkError: string) {
  const changed = recording('sidecars');
  Object.assign(changed.answers['cache-1'].replication, {
    masterHost,
    linkStatus: 'down',
    linkDownSeconds: -1,
  });
  changed.answers['cache-0'].replication.replicas.shift();
  const log = [`Connecting to MASTER ${masterHost}:6379`, linkError].map((message) => ({
    level: 'warning',
    at: 0,
    message,
  }));
  Object.assign(changed.evidence['cache-1'], { log, linkError });
  return diagnose(changed)[0];
}

test.each([
  [
    'cache-0.cache.shop.svc.west.local',
    'Unable to connect to MASTER: Success',
    'Check that west.local is the domain',
  ],
  ['cache-0', 'Timeout connecting to the MASTER...', 'resolves only inside that pod'],
])('the name %s does not resolve', (host, error, hint) => {
  const found = unlinked(host, error);
  expect(found?.said).toContain(`cache-1 cannot resolve the host name “${host}”`);
  expect(found?.said).toContain(hint);
  expect(found?.commands).toMatch(/cache-1 .* REPLICAOF cache-0\.cache\.shop\.svc/);
});

test('the permission that the log names is granted on every data node', () => {
  const error =
    "MASTER aborted replication with an error: NOPERM User copier has no permissions to run the 'sync' command";
  const found = unlinked('cache-0.cache.shop.svc', error);
  expect(found?.commands.match(/ACL SETUSER default '\+sync'/g)).toHaveLength(3);
});

const podOf = (recorded: { listing: { pods: KubernetesPod[] } }, name: string) =>
  recorded.listing.pods.find(({ metadata }) => metadata.name === name) as KubernetesPod;

const about = (recorded: object, pod: string) => diagnose(recorded).find(({ nodes }) => nodes.includes(pod));

test('the error of a failing init container is quoted', () => {
  const changed = recording('unwell');
  const init = { name: 'permissions', ready: false, state: { waiting: { reason: 'CrashLoopBackOff' } } };
  Object.assign(podOf(changed, 'pending-0'), { status: { phase: 'Pending', initContainerStatuses: [init] } });
  changed.evidence['pending-0'] = {
    log: [{ level: 'plain', message: 'chown: /data: Operation not permitted' }],
  };
  expect(about(changed, 'pending-0')?.said).toContain(
    'init container permissions does not finish: chown: /data: Operation not permitted',
  );
});

test('a damaged append-only file is copied before it is mended from another pod', () => {
  const changed = recording('unwell');
  Object.assign(podOf(changed, 'crashing-0').spec.containers[0] ?? {}, {
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  });
  changed.evidence['crashing-0'].fatalLine =
    'Bad file format reading the append only file appendonly.aof.1.incr.aof: make a backup';
  expect(about(changed, 'crashing-0')?.commands.split(' &&\n')).toEqual([
    expect.stringMatching(/^kubectl run crashing-0-rescue .*"mountPath":"\/data"/),
    expect.stringContaining('wait'),
    expect.stringMatching(/cat "\$f"' > \.\/crashing-0-appendonly\.aof\.1\.incr\.aof/),
    expect.stringContaining('redis-check-aof --fix'),
    'kubectl delete pod crashing-0-rescue crashing-0',
  ]);
});

test.each([
  [undefined, 'refers to no Secret with its password. Give the password with --password-env'],
  ['cache', 'Put the old password back into the Secret cache'],
])(
  'a server that rejects our login, after a change of the Secret %s, gets the advice “%s”',
  (changedSecret, advice) => {
    const changed = recording('unwell');
    changed.answers['unready-0'] = { kind: 'notAsked', reason: 'noLogin', changedSecret };
    expect(about(changed, 'unready-0')?.advice).toContain(advice);
  },
);

test('a second master is shown with its number of keys', () => {
  const changed = recording('sidecars');
  const { replication, server } = changed.answers['cache-2'];
  Object.assign(replication, { role: 'master', replicas: [], replicationId: 'f'.repeat(40) });
  Object.assign(server, { keyCount: 42, uptimeSeconds: 100 });
  expect(diagnose(changed)[0]?.said).toContain('cache-2 42');
});

test('several sentinels that are gone are one finding, with one reset of each sentinel', () => {
  const changed = recording('sidecars');
  const [view] = changed.answers['cache-0:26379'].masterViews;
  for (const last of [1, 2, 3])
    view.otherSentinels.push({
      ...view.otherSentinels[0],
      ip: `cache-${last + 5}.cache.shop.svc`,
      runId: `${last}`,
      flags: ['s_down', 'sentinel'],
    });
  view.ckquorumReply = 'NOQUORUM 3 usable Sentinels.';
  expect(diagnose(changed)[0]?.commands.match(/SENTINEL RESET/g)).toHaveLength(1);
});

test('nodes in a loop get one set of commands, which promotes the node with the most keys', () => {
  const changed = recording('sidecars');
  const follow = (pod: string, master: string, keys: number) => {
    const masterHost = `${master}.cache.shop.svc.cluster.local`;
    const replication = {
      ...changed.answers['cache-2'].replication,
      masterHost,
      linkStatus: 'down',
      replicationId: pod,
    };
    changed.answers[pod] = {
      ...changed.answers[pod],
      replication,
      server: { ...changed.answers[pod].server, keyCount: keys },
    };
  };
  follow('cache-0', 'cache-1', 3);
  follow('cache-1', 'cache-0', 5);
  follow('cache-2', 'cache-0', 0);
  const commands = diagnose(changed)[0]?.commands;
  expect(commands?.match(/exec (\S+) .*REPLICAOF NO ONE/g)).toEqual([
    expect.stringContaining('exec cache-1'),
  ]);
  expect(commands).toMatch(/exec cache-0 .* SAVE.*NO ONE/s);
});

test('a topology that is unwell for no known reason still has a finding', () => {
  const changed = recording('sidecars');
  Object.assign(changed.answers['cache-1'].replication, { linkStatus: 'down', syncInProgress: true });
  expect(diagnose(changed)[0]).toMatchObject({ level: 'warning', rules: ['pods-unwell'] });
});

test('a replica that dials in vain after its master was replaced is told of the old address', () => {
  const changed = recording('sidecars');
  Object.assign(changed.answers['cache-1'].replication, { linkStatus: 'down', linkDownSeconds: 33 });
  changed.answers['cache-0'].server.uptimeSeconds = 19;
  changed.evidence['cache-1'].log = [{ level: 'notice', at: 0, message: 'MASTER <-> REPLICA sync started' }];
  expect(diagnose(changed)[0]?.said).toContain('the address of its old pod');
});

test.each([
  [10, false],
  [600, true],
])('a sentinel that cannot look up a pod which is %d s old has a finding: %s', (uptimeSeconds, isFound) => {
  const changed = recording('sidecars');
  const [replica] = changed.answers['cache-0:26379'].masterViews[0].replicas;
  replica.flags.push('s_down');
  for (const name of Object.keys(changed.answers)) changed.answers[name].server.uptimeSeconds = uptimeSeconds;
  const message = `Failed to resolve hostname '${replica.ip}'`;
  changed.evidence['cache-0:26379'].log = [{ level: 'warning', at: 0, message }];
  expect(diagnose(changed)[0]?.rules.includes('unresolved-name')).toBe(isFound);
});

test('the name of a pod that was scaled away is no misspelling', () => {
  const changed = recording('sidecars');
  const {
    masterViews: [view],
  } = changed.answers['cache-0:26379'];
  const ip = 'cache-5.cache.shop.svc';
  view.otherSentinels.push({ ...view.otherSentinels[0], ip, runId: '5', flags: ['s_down', 'sentinel'] });
  changed.answers['cache-0:26379'].isInTilt = true;
  changed.evidence['cache-0:26379'].log = [
    { level: 'warning', at: 0, message: `Failed to resolve hostname '${ip}'` },
  ];
  expect(diagnose(changed)[0]?.rules).toEqual(['stale-sentinels']);
});

test('a damaged nodes.conf is named, although its message takes two lines', () => {
  const log = parseServerLog(`1:C 31 Dec 2026 23:16:00.100 * oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
1:C 31 Dec 2026 23:16:00.101 # WARNING: Changing databases number from 16 to 1 since we are in cluster mode
1:M 31 Dec 2026 23:16:00.102 # Unrecoverable error: corrupted cluster config file "02799db3 10.244.0.138:6379@1
".`);
  expect(findLastFatalLine(log)).toContain('corrupted cluster config file');
});

test('a sentinel that restarted with a changed Secret does not speak for the pods with the old one', () => {
  const changed = recording('sidecars');
  for (const name of ['cache-0', 'cache-0:26379', 'cache-1', 'cache-1:26379'])
    changed.answers[name] = { kind: 'notAsked', reason: 'noLogin', changedSecret: 'cache' };
  const [view] = changed.answers['cache-2:26379'].masterViews;
  for (const seen of [view, ...view.otherSentinels, ...view.replicas]) seen.flags.push('s_down');
  view.ckquorumReply = 'NOQUORUM 1 usable Sentinels.';
  const [found] = diagnose(changed);
  expect(found).toMatchObject({ rules: ['pod-not-checked'], violated: [] });
  expect(found?.states['cache-0']).toBe('needs another login');
});

test('a pod that is being deleted is called so', () => {
  const changed = recording('sidecars');
  changed.answers['cache-2'] = { kind: 'unreachable', reason: 'refused', cause: 'connection refused' };
  changed.answers['cache-0'].replication.replicas = [];
  for (const pod of ['cache-0', 'cache-1', 'cache-2'])
    for (const { ip, flags } of changed.answers[`${pod}:26379`].masterViews[0].replicas)
      if (ip.startsWith('cache-2')) flags.push('s_down');
  changed.listing.pods.find(
    ({ metadata }: KubernetesPod) => metadata.name === 'cache-2',
  ).metadata.deletionTimestamp = '2026-01-01T00:00:00Z';
  const [found] = diagnose(changed);
  expect(found?.said).toContain('cache-2 is not responding, because its pod is being deleted');
  expect(found?.advice).not.toContain('logs');
});
