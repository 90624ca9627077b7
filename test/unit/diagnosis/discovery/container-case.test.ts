import { expect, it } from 'vitest';
import type { ServerStartup } from '../../../../src/core/docker/servers/read-startup';
import { DiscoveredContainer } from '../../../../src/diagnosis/discovery/discovered-container';
import { row } from './servers';

/** Of a command that says nothing. */
const UNKNOWN_STARTUP: ServerStartup = {
  isServer: false,
  mayStartSeveralServers: true,
  isSentinel: false,
  directives: [],
  isStarting: false,
  configSource: { composeService: undefined, optionsAsConfigLines: '', configFile: undefined },
  configFile: undefined,
  port: undefined,
  otherPort: undefined,
  expectedPort: 6379,
  login: undefined,
  networkAliases: [],
  links: [],
  monitoredMasters: [],
  replicaOf: undefined,
  likelyReplicaOf: undefined,
  isConfiguredByScript: false,
  persistence: undefined,
  clusterConfigFile: undefined,
  snapshotFile: '/data/dump.rdb',
  appendOnlyManifest: '/data/appendonlydir/appendonly.aof.manifest',
  tls: undefined,
};

const running = row('c', '172.17.0.2');
const exited = row('c', '172.17.0.2', { state: 'exited' });

it('a running container is due for a probe until it has answered, and again when another port is mentioned', () => {
  const one = new DiscoveredContainer(running);
  expect(one.isDueForProbe(0)).toBe(true);
  one.getOrAddServers([6379]);
  expect(one.isDueForProbe(0)).toBe(false);
  expect(one.addReferencedPort(6379)).toBe(false);
  expect(one.addReferencedPort(6380)).toBe(true);
  expect(one.isDueForProbe(0)).toBe(true);
  one.unprobedReferencedPorts.clear();
  expect(one.addReferencedPort(6380), 'tried once').toBe(false);
});

it('a container’s addresses are remembered when it stops', () => {
  const addresses = [{ network: 'net', ip: '172.20.0.2', gateway: undefined }];
  const one = new DiscoveredContainer(row('c', '172.20.0.2', { addresses }));
  expect(one.formerAddresses).toEqual([]);
  one.update(row('c', '', { state: 'exited', addresses: [] }));
  expect(one.formerAddresses).toEqual(['172.20.0.2']);
});

it('a stopped container is probed once, and one that exits before it has answered is probed at once', () => {
  const one = new DiscoveredContainer(exited);
  expect(one.isDueForProbe(0)).toBe(true);
  one.startup = UNKNOWN_STARTUP;
  expect(one.isDueForProbe(0)).toBe(false);
  one.update(running);
  one.nextProbeAt = 60_000;
  expect(one.isDueForProbe(1)).toBe(false);
  one.update(exited);
  expect(one.isDueForProbe(1)).toBe(true);
});

it('the port from a stopped container’s file is forgotten once it runs and answers on other ports', () => {
  const one = new DiscoveredContainer(exited);
  one.notRunSinceDiscovery = true;
  one.getOrAddServers([6379]);
  one.update(running);
  expect(one.isDueForProbe(0)).toBe(true);
  one.setRespondingPorts([7000]);
  one.getOrAddServers([7000, 7001]);
  expect([...one.servers.values()].map(({ name }) => name)).toEqual(['c:7000', 'c:7001']);
});

it('the server on the expected port has its container’s name for an id, the others their port too', () => {
  const one = new DiscoveredContainer(running);
  one.startup = { ...UNKNOWN_STARTUP, expectedPort: 7000 };
  expect(one.getOrAddServers([7000])[0]?.name).toBe('c');
  one.getOrAddServers([7001]);
  expect([...one.servers.values()].map(({ id }) => id)).toEqual(['c', 'c:7001']);
});

it('a port that answered a TLS handshake is used with TLS until the container restarts', () => {
  const one = new DiscoveredContainer(running);
  one.startup = UNKNOWN_STARTUP;
  const [server] = one.getOrAddServers([6379]);
  expect(server?.tls).toBeUndefined();
  one.recordTlsPort(6379);
  // Nothing tells what it wants of its clients.
  expect(server?.tls).toBe('mutual');
  one.update(exited);
  one.update(running);
  expect(server?.tls).toBeUndefined();
});
