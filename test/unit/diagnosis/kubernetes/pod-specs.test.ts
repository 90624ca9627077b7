import { expect, test } from 'vitest';
import { sourceHasAbility } from '../../../../src/core/model/sources';
import type { KubernetesContainer, KubernetesPod } from '../../../../src/diagnosis/kubernetes/api-types';
import { serverCandidatesIn } from '../../../../src/diagnosis/kubernetes/candidates';
import { findPodPasswords, passwordSecretNamesOf } from '../../../../src/diagnosis/kubernetes/secret-sources';
import { parseLabelSelector } from '../../../../src/diagnosis/kubernetes/selector';

const pod = (spec: KubernetesPod['spec']): KubernetesPod => ({ metadata: { name: 'p', uid: 'u' }, spec });

const container = (name: string, image: string, ...ports: number[]): KubernetesContainer => ({
  name,
  image,
  ports: ports.map((containerPort) => ({ containerPort })),
});

test.each([
  [
    [container('redis', 'bitnami/redis', 6379), container('metrics', 'bitnami/redis-exporter', 9121)],
    ['p redis 6379'],
  ],
  [
    [container('sentinel', 'redis:8', 6379, 26379), container('redis', 'redis:8', 6379, 26379)],
    ['p redis 6379', 'p:26379 sentinel 26379'],
  ],
  [[container('server', 'registry.test:5000/valkey/valkey@sha256:0', 6379, 16379)], ['p server 6379']],
  [[container('shop-sentinel', 'opstree/redis-sentinel:v7')], ['p shop-sentinel 26379']],
  [[{ ...container('db', 'own/base'), args: ['redis-server', '--port', '7000'] }], ['p db 7000']],
  [[container('haproxy', 'haproxy:3', 6379)], []],
  [[container('app', 'redis-team/shop', 8080)], []],
])('the servers in %j are %j', (containers, wanted) => {
  const found = serverCandidatesIn({
    namespace: 'n',
    kubectlCommand: [],
    services: [],
    pods: [pod({ containers })],
  });
  expect(found.map((one) => `${one.name} ${one.container.name} ${one.port}`)).toEqual(wanted);
});

test('a server may be a native sidecar, but no other init container', () => {
  const initContainers = [
    container('setup', 'redis:8'),
    { ...container('cache', 'redis:8', 6379), restartPolicy: 'Always' },
  ];
  const pods = [pod({ containers: [container('app', 'shop', 8080)], initContainers })];
  const found = serverCandidatesIn({ namespace: 'n', kubectlCommand: [], services: [], pods });
  expect(found.map((one) => one.container.name)).toEqual(['cache']);
});

test('a password comes from what the pod refers to, and not from the logins for other systems', () => {
  const from = (name: string, secret: string) => ({
    name,
    valueFrom: { secretKeyRef: { name: secret, key: 'k' } },
  });
  const own = {
    name: 'redis',
    env: [from('AUTH', 'a'), from('POSTGRES_PASSWORD', 'db'), { name: 'ALLOW_EMPTY_PASSWORD', value: 'no' }],
  };
  const spec = pod({
    containers: [own, { name: 'other', env: [from('PASSWORD', 'others')] }],
    initContainers: [{ name: 'init', volumeMounts: [{ name: 'users', mountPath: '/users' }] }],
    volumes: [{ name: 'users', secret: { secretName: 'users' } }],
  });
  expect(passwordSecretNamesOf(spec, own)).toEqual(['a', 'users']);
  const secrets = new Map<string, Record<string, string>>([
    ['a', { k: 'first' }],
    ['db', { k: 'no' }],
    ['users', { default: 'second\n' }],
  ]);
  expect(findPodPasswords(spec, own, secrets)).toEqual([
    { password: 'first', shellWordInPod: '"$AUTH"' },
    { password: 'second' },
  ]);
});

test.each([
  ['', true],
  ['app=redis', true],
  ['app==redis, tier != cache', true],
  ['app in (db, redis),!tier', true],
  ['app notin (redis)', false],
  ['app=redis,tier', false],
  ['constructor', false],
])('the selector “%s” matches app=redis: %s', (selector, matches) => {
  expect(parseLabelSelector(selector)({ app: 'redis' })).toBe(matches);
});

test('a source that says nothing about itself is read-only', () => {
  const changing = ['created', 'discovered', 'address', 'kubernetes', 'later'].filter((origin) =>
    sourceHasAbility({ origin } as never, 'change'),
  );
  expect(changing).toEqual(['created', 'discovered']);
});
