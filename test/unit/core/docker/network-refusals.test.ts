import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import { allowsStaticAddress } from '../../../../src/core/docker/containers/helper-container';
import { connectNetwork, createTopologyNetwork } from '../../../../src/core/docker/networks/networks';

/** Stands in for Docker 29 and Podman 5: refuses requests in their words, and otherwise agrees. */
async function engineThatRefuses(refusal: (request: string) => string | false, Networks = {}) {
  const server = createServer(async (request, response) => {
    const message = refusal(`${request.url} ${await text(request)}`);
    const described = {
      Id: 'a',
      NetworkSettings: { Networks },
      IPAM: { Config: [{ Subnet: '10.89.0.0/24' }] },
    };
    response.writeHead(message ? 500 : 200, { 'Content-Type': 'application/json' });
    response.end(JSON.stringify(message ? { message } : described));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const engine = createEngineClient({ id: 'fake', name: 'fake', host, source: 'setting' });
  onTestFinished(() => {
    engine.dispose();
    server.close();
  });
  return engine;
}

const alreadyConnected = (request: string) => request.includes('/connect') && 'network is already connected';
const BRIDGE = { name: 'bridge', address: '172.17.0.9' };

test('Docker 29 allows no fixed address in its default network', async () => {
  const refusal = 'user-specified IP address is supported on user-defined networks only';
  const engine = await engineThatRefuses((request) => request.includes('IPv4Address') && refusal);
  expect(await allowsStaticAddress(engine, 'redis', BRIDGE)).toBe(false);
});

test('a refusal that has nothing to do with the address does not rule it out', async () => {
  expect(await allowsStaticAddress(await engineThatRefuses(alreadyConnected), 'redis', BRIDGE)).toBe(true);
});

test('a refused connection is no error only if the container is in the network', async () => {
  const connected = await engineThatRefuses(alreadyConnected, { net: { IPAddress: '10.89.0.2' } });
  await expect(connectNetwork(connected, 'a', 'net')).resolves.toBeUndefined();
  await expect(connectNetwork(connected, 'a', 'other')).rejects.toThrow('could not be connected');
});

test('another subnet is chosen when Podman finds one taken', async () => {
  let attempts = 0;
  const refusal = 'subnet 10.89.0.0/24 is already used on the host or by another config';
  const engine = await engineThatRefuses(
    (request) => request.includes('Subnet') && ++attempts === 1 && refusal,
  );
  await createTopologyNetwork(engine, { name: 'x', labels: {} });
  expect(attempts).toBe(2);
});
