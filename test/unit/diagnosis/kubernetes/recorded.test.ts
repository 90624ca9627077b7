import { expect, test } from 'vitest';
import type { KubernetesPod, NamespaceListing } from '../../../../src/diagnosis/kubernetes/api-types';
import { diagnose, recording } from './diagnose-recording';

test.each(['sidecars', 'rolled'])('%s: six healthy servers raise no alarm', (name) => {
  expect(diagnose(name)).toMatchObject([{ level: 'ok', rules: [], nodes: { length: 6 } }]);
});

test('cluster nodes meet at the addresses that their pods have now', () => {
  const [found] = diagnose('drifted');
  expect(found?.rules).toEqual(['drifted-address']);
  const met = new Set(found?.commands.match(/(?<=CLUSTER MEET )\S+/g));
  expect(met).toEqual(new Set(found?.nodes.map(found.ipOf)));
  expect(found?.commands).toMatch(/^kubectl exec redis-\d -c redis -- redis-cli -p 6379 CLUSTER MEET/);
});

test('sentinels that know only deleted pods are given the master, with the password from its pod', () => {
  const [found, ...others] = diagnose('lost-sentinels');
  expect([found?.rules, others]).toEqual([['sentinel-wrong-address'], []]);
  expect(found?.commands).toContain(`SENTINEL MONITOR main ${found?.ipOf('redis-0')} 6379 2`);
  expect(found?.commands).toContain(
    `PASSWORD=$(kubectl exec redis-0 -c redis -- sh -c 'printf %s "$REDIS_PASSWORD"')`,
  );
  expect(found?.advice).toContain('A restart of a pod can undo this');
});

test('an empty master follows the replica that has the data, and an operator is named', () => {
  const labels = { 'app.kubernetes.io/managed-by': 'some-operator' };
  const [found] = diagnose('empty-master', (listing) => ({
    ...listing,
    pods: listing.pods.map((pod) => ({
      ...pod,
      metadata: { ...pod.metadata, labels: { ...pod.metadata.labels, ...labels } },
    })),
  }));
  expect(found?.commands).toMatch(
    /^kubectl exec (redis-[12]) .* REPLICAOF NO ONE &&\nkubectl exec redis-0 .* REPLICAOF \1\.redis\.shop\.svc 6379/,
  );
  expect(found?.advice).toContain('some-operator manages these pods');
});

test('unrelated workloads stay apart, each with its own problem', () => {
  expect(
    Object.fromEntries(diagnose('unwell').map(({ nodes, rules }) => [nodes.join(), rules.join()])),
  ).toEqual({
    'crashing-0': 'restarting',
    'pending-0': 'pod-not-running',
    'protected-0': 'protected-mode',
    'small-0': 'out-of-memory',
    'unready-0': 'pod-not-ready',
  });
});

/** With a Service for the pods whose label `role` is `master`. */
const withRoles =
  (...roles: string[]) =>
  (listing: NamespaceListing): NamespaceListing => ({
    ...listing,
    services: [
      ...listing.services,
      { metadata: { name: 'writer' }, spec: { selector: { workload: 'cache', role: 'master' } } },
    ],
    pods: listing.pods.map((pod) => {
      const role = roles[Number(pod.metadata.name.at(-1))] ?? '';
      return { ...pod, metadata: { ...pod.metadata, labels: { ...pod.metadata.labels, role } } };
    }),
  });

test('a Service for the master must select the master, and no replica', () => {
  expect(diagnose('sidecars', withRoles('master', 'slave', 'slave'))).toMatchObject([{ level: 'ok' }]);
  expect(diagnose('sidecars', withRoles('slave', 'master', 'slave'))).toMatchObject([
    {
      rules: ['service-misses-master'],
      commands:
        "kubectl label pod cache-1 'role=slave' --overwrite\nkubectl label pod cache-0 'role=master' --overwrite",
    },
  ]);
  expect(diagnose('sidecars', withRoles('slave', 'slave', 'slave'))).toMatchObject([
    { level: 'error', said: expect.stringContaining('The Service writer selects no pod') },
  ]);
});

test('a label that belongs to a workload is not moved, which would orphan the pod', () => {
  const changed = recording('sidecars');
  const replica = changed.listing.pods.find(({ metadata }: KubernetesPod) => metadata.name === 'cache-1');
  replica.metadata.ownerReferences[0].name = 'cache-master';
  expect(diagnose(changed, withRoles('replica', 'master', 'replica'))).toMatchObject([
    { rules: ['service-misses-master'], commands: expect.stringMatching(/^kubectl patch service writer /) },
  ]);
});

/** The master of `sidecars` has become a replica. */
function masterFollows(pod: string, link: string) {
  const changed = recording('sidecars');
  const masterHost = `${pod}.cache.shop.svc.cluster.local`;
  changed.answers['cache-0'].replication = {
    ...changed.answers['cache-1'].replication,
    masterHost,
    linkStatus: link,
  };
  return changed;
}

test('a node that all follow, itself too, is made the master unless that would delete keys', () => {
  const changed = masterFollows('cache-0', 'down');
  expect(diagnose(changed)[0]?.commands).toMatch(/^kubectl exec cache-0 .* REPLICAOF NO ONE$/m);
  changed.answers['cache-1'].server.keyCount = 5;
  expect(diagnose(changed)[0]?.commands).not.toContain('REPLICAOF');
});

test('replicas that follow each other over working links are a loop, and cannot fail over', () => {
  const [found] = diagnose(masterFollows('cache-1', 'up'));
  expect(found?.said).toContain('in a loop');
  expect(found?.violated).toContain('monitoring');
});

test('a failover that has promoted its replica is not one that cannot succeed', () => {
  const changed = recording('sidecars');
  const [view] = changed.answers['cache-2:26379'].masterViews;
  Object.assign(view, { flags: ['master', 'failover_in_progress'], failoverState: 'reconf_slaves' });
  expect(diagnose(changed)[0]?.rules).not.toContain('ghost-failover');
});

test('a failed lookup in the log is over once the pod of that name answers', () => {
  const changed = recording('sidecars');
  const message = "Failed to resolve hostname 'cache-0.cache.shop.svc'";
  changed.evidence['cache-2:26379'].log = [{ level: 'warning', at: 0, message }];
  changed.answers['cache-2:26379'].masterViews[0].otherSentinels[0].flags.push('s_down');
  expect(diagnose(changed)[0]?.rules).not.toContain('unresolved-name');
});
