import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { isBuiltInEngine } from '../../../../src/core/docker/engine';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { nextPorts } from '../../../lab/port-blocks';

const { fixture, create } = topologiesPerTest();

test('a cluster avoids a port whose bus port another program of the host has, if it shares the host’s network', async () => {
  const { firstPort } = nextPorts();
  const stranger = createServer().listen(firstPort + 10_000, '127.0.0.1');
  onTestFinished(() => void stranger.close());
  await once(stranger, 'listening');
  const { nodes } = await create('cluster', 'redis:8.0', { masters: 1, replicasPerMaster: 0, firstPort });
  const sharesNetwork = await isBuiltInEngine(await fixture.engine());
  expect(nodes.map(({ port }) => port)).toEqual([sharesNetwork ? firstPort + 1 : firstPort]);
});
