// @module-tag linux
// Advice must hold where the servers are, whatever way we have to them.
import dns from 'node:dns';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { Wire } from '../../../lab/engines/wire';
import { freePort } from '../../../lab/free-port';
import { type PlainServer, PlainServers, says } from '../../../lab/plain-servers';
import { diagnoseAt } from './diagnose-at';

let servers: PlainServers;
beforeEach(() => {
  servers = new PlainServers();
});
afterEach(() => servers.stop());

async function forwardsTo(...all: PlainServer[]): Promise<string> {
  const wires = await Promise.all(all.map(({ port }) => Wire.to(port)));
  onTestFinished(async () => {
    for (const wire of wires) wire.cut();
    await Promise.all(wires.map((wire) => wire.refuse()));
  });
  return wires.map(({ port }) => `127.0.0.1:${port}`).join();
}

test('a master that is known only by our end of a forward is not offered to its replica', async () => {
  const master = await servers.start();
  const replica = await servers.start(`replicaof 127.0.0.1 ${master.port}`);
  // Their common history is what shows that the two belong together.
  await says(replica, ['INFO', 'replication'], /master_link_status:up/);
  await says(replica, ['REPLICAOF', '127.0.0.1', `${await freePort()}`], /OK/);
  const adviceAt = async (addresses: string): Promise<string> =>
    (await diagnoseAt(addresses)).findings
      .flatMap(({ remedy, shellCommands: commands = [] }) => [
        remedy.kind === 'advice' ? render(remedy.text) : '',
        ...commands,
      ])
      .join('\n');
  expect(await adviceAt(`${master.address},${replica.address}`)).toContain(
    `REPLICAOF 127.0.0.1 ${master.port}`,
  );
  const forwarded = await adviceAt(await forwardsTo(master, replica));
  expect(forwarded).toMatch(/The address at which the other nodes can reach \S+ is not known/);
  expect(forwarded).not.toContain('REPLICAOF');
});

test('sentinels that monitor an address which the servers have left are given the master', async () => {
  const master = await servers.start();
  const monitor = `sentinel monitor main 127.0.0.1 ${await freePort()} 1`;
  const sentinel = await servers.start(monitor, 'sentinel down-after-milliseconds main 500');
  await says(sentinel, ['SENTINEL', 'MASTER', 'main'], /s_down/);
  const { findings } = await diagnoseAt(`${master.address},${sentinel.address}`);
  const found = findings.find(({ rule }) => rule === 'sentinel-wrong-address');
  expect(found?.shellCommands?.join()).toContain(`SENTINEL MONITOR main 127.0.0.1 ${master.port} 1`);
  expect(findings.find(({ rule }) => rule === 'server-down')?.causedBy).toBe(found?.id);
});

test('a master that rejects its replica is not called down under a name that only the replica resolves', async () => {
  // To the replica's resolver, this name means 127.0.0.1.
  const name = '0x7f000001';
  const master = await servers.start();
  const replica = await servers.start(
    `replicaof ${name} ${master.port}`,
    'masteruser gone',
    'masterauth old',
  );
  await says(master, ['INFO', 'errorstats'], /WRONGPASS/);
  const addresses = await forwardsTo(master, replica);
  const { lookup } = dns;
  const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' });
  const stub = vi
    .spyOn(dns, 'lookup')
    .mockImplementation(((host: string, options: dns.LookupAllOptions, done: never) =>
      host === name ? process.nextTick(done, error) : lookup(host, options, done)) as never);
  onTestFinished(() => stub.mockRestore());

  const { health, findings } = await diagnoseAt(addresses);
  const [toMaster, toReplica] = addresses.split(',');
  expect(render(health.sentence)).toBe(
    `${toReplica} cannot connect to the master ${name}:${master.port}, which may be the server at ${toMaster}`,
  );
  expect(JSON.stringify(findings[0]?.remedy)).toMatch(/masterauth.*as a replica of the new master/);
});
