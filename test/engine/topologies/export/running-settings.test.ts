import { afterAll, expect, test } from 'vitest';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { cli, succeed } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

const PASSWORD = 'first-s3cret';

test('an export has what was set on all nodes, and names what it leaves out', async () => {
  const extraConfig = ['hz 20', 'timeout 300'];
  const wanted = await fixture.spec('replication', 'redis:8.0', {
    replicas: 1,
    auth: 'password',
    extraConfig,
  });
  const { name, nodes } = await fixture.create(wanted, { password: PASSWORD });
  const settings = [
    ...['maxmemory', '64mb', 'maxmemory-policy', 'allkeys-lru', 'hz', '30', 'save', '100 5 10 50'],
    ...['masterauth', 'second-s3cret'],
  ];
  for (const [i, node] of nodes.entries())
    await fixture.run(node, 'CONFIG', 'SET', ...settings, 'slowlog-max-len', String(200 + i));

  const { stdout, stderr } = await cli('export', name, '--format', 'topology');
  expect(JSON.parse(stdout)).toMatchObject({
    maxmemoryMb: 64,
    extraConfig: [
      'timeout 300',
      'hz 30',
      'maxmemory-policy allkeys-lru',
      'save ""',
      'save 100 5',
      'save 10 50',
    ],
  });
  expect(stderr).toContain('Not included: slowlog-max-len. The nodes have different values');
  expect(stderr).toContain('Not included: masterauth. Such a setting is secret');
  const script = await succeed('export', name, '--format', 'script');
  expect(script).toContain('maxmemory-policy allkeys-lru');
  expect(stdout + stderr + script).not.toContain('s3cret');
});

testRows<[TopologyShape, string, Partial<Spec>]>([
  ['cluster', 'redis:8.0', { replicasPerMaster: 0, clients: 'host', extraConfig: ['loglevel verbose'] }],
  forRelease(['cluster', 'valkey/valkey:8.1', { auth: 'users', tls: true }]),
  forRelease(['sentinel', 'redis:7.0', { auth: 'users', tls: true, clients: 'host' }]),
])(
  'an export does not take our own settings for changes by the user: %s on %s',
  async (shape, image, changes) => {
    const spec = await fixture.spec(shape, image, changes);
    const { name } = await fixture.create(spec);
    const { stdout, stderr } = await cli('export', name, '--format', 'topology');
    expect(JSON.parse(stdout).extraConfig ?? []).toEqual(spec.extraConfig);
    expect(stderr).not.toMatch(/not included/i);
  },
);
