import { hostname } from 'node:os';
import { expect, test } from 'vitest';
import { cli } from '../../../fixtures/command-line';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

const { fixture, create } = topologiesPerTest();

test('a cluster that redirects to an unresolvable name is healthy, but reported as unreachable for clients', {
  tags: ['core'],
}, async () => {
  const { name, nodes } = await create('cluster', 'redis:8.8', { replicas: 0 });
  const status = async () => JSON.parse((await cli('status', name, '--json')).stdout);
  expect((await status()).clientAccess).toEqual({
    machine: hostname(),
    answer: 'yes',
    places: expect.objectContaining({ host: { answer: 'yes', tried: true } }),
  });
  // Its ports are closed to other machines on purpose, which is no alarm and needs no cure.
  const { stdout } = await cli('status', name);
  expect(stdout.split('\n')[1]?.trim()).toBe('Clients can connect from here');
  expect(stdout).not.toContain('cannot connect');
  expect((await cli('status', name, '--verbose')).stdout.split('\n').slice(0, 4)).toEqual([
    expect.not.stringContaining('cannot connect'),
    expect.stringMatching(/on this machine: +can connect \(tried/),
    expect.stringMatching(/in a container: .*\(worked out\)/),
    expect.stringMatching(/on another machine: +cannot connect \(worked out\)/),
  ]);
  expect(stdout).not.toContain('For a client');

  for (const node of nodes)
    await fixture.run(
      node,
      'CONFIG',
      'SET',
      'cluster-announce-hostname',
      'nowhere.invalid',
      'cluster-preferred-endpoint-type',
      'hostname',
    );
  expect(await status()).toMatchObject({
    health: { level: 'ok' },
    clientAccess: { answer: 'no', reason: expect.stringContaining('redirects it to nowhere.invalid:') },
  });
  expect((await cli('diagnose', name)).stdout).toContain('cluster-announce-hostname 127.0.0.1');
});
