// @module-tag linux
import { spawn } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { programOf } from '../../../lab/engines/program';
import {
  ADDRESS_PACKAGINGS,
  type AddressPackaging,
  onLoopbackAliases,
} from '../../../search/setups/packaging';
import { reserveSite } from '../../../search/setups/project';
import { type Service, type Shape, serversOf } from '../../../search/setups/setup';
import { PackagedServers } from '../discovery/packaged-servers';
import { diagnoseAt } from './diagnose-at';

async function start(shape: Shape): Promise<PackagedServers> {
  const servers = new PackagedServers(onLoopbackAliases(shape, await reserveSite()));
  const { services } = servers.setup;
  const program = await programOf('redis-check-rdb', ['redis-tools']);
  for (const service of services) {
    if (service.name === 'watch1')
      await servers.allSay(services.slice(0, 1), 'INFO replication', /connected_slaves:2/);
    const words = servers.argumentsOf(service, `bind ${service.ip}`, `bind-source-addr ${service.ip}`);
    const child = spawn(program, words, { argv0: 'redis-server', stdio: 'ignore' });
    onTestFinished(async () => void (child.kill('SIGKILL') && (await once(child, 'exit'))));
  }
  await servers.connect();
  return servers;
}

/** Gives each new connection to the next server. @returns its address */
async function proxyTo(services: readonly Service[]): Promise<string> {
  let connections = 0;
  const proxy = createServer((client) => {
    const { ip, port } = services[connections++ % services.length] as Service;
    pipeline(client, connect(port, ip), client, () => client.destroy());
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  onTestFinished(() => void proxy.close());
  return `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

/** Like a headless Service in Kubernetes. @returns its address */
function nameFor(services: readonly Service[]): string {
  const { lookup } = dns;
  const all = services.map(({ ip }) => ({ address: ip, family: 4 }));
  const stub = vi
    .spyOn(dns, 'lookup')
    .mockImplementation(((host: string, options: dns.LookupAllOptions, done: never) =>
      host === 'all.test' ? process.nextTick(done, null, all) : lookup(host, options, done)) as never);
  onTestFinished(() => stub.mockRestore());
  return `all.test:${services[0]?.port}`;
}

for (const shape of ['sentinel', 'cluster'] as const)
  test(
    `${shape}, however it is reached: each server once and no alarm, also after a failover`,
    shape === 'cluster' ? {} : { tags: ['release'] },
    async () => {
      const servers = await start(shape);
      // The first connection reaches a replica.
      const data = serversOf(servers.setup).toReversed();
      const addresses: Record<AddressPackaging, string> = {
        'loopback aliases': `${data[0]?.ip}:${data[0]?.port}`,
        'one name for all': nameFor(data),
        'a proxy': await proxyTo(data),
        'a port forward': await proxyTo(data.slice(-1)),
      };
      const look = async (packaging: AddressPackaging): Promise<void> => {
        const diagnosis = await diagnoseAt(addresses[packaging]);
        await servers.expectEachOnceWithoutAlarm(diagnosis);
        const isShared = packaging === 'one name for all' || packaging === 'a proxy';
        expect(
          diagnosis.findings.some(({ rule }) => rule === 'shared-address'),
          packaging,
        ).toBe(isShared);
        expect(
          diagnosis.topology.nodes.some(({ name }) => name === addresses[packaging]),
          packaging,
        ).toBe(!isShared);
      };
      await Promise.all(ADDRESS_PACKAGINGS.map(look));
      await servers.failOver();
      await Promise.all(ADDRESS_PACKAGINGS.map(look));
    },
  );
