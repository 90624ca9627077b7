// @module-tag docker

import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { nodeHealth } from '../../../../src/core/model/health/node-health';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { cliCommandForDiscoveredNode } from '../../../../src/learn/redis-cli/redis-cli';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { createCertificateAuthority } from '../../../../src/topologies/tls/authority';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { ByHand } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';

const IMAGE = 'redis:8.0';
const hand = new ByHand();
const { monitor } = hand;
const authority = createCertificateAuthority({ id: '12345678', name: 'theirs' }, Date.now());
const another = createCertificateAuthority({ id: '87654321', name: 'other' }, Date.now());
const PASSWORD = 'never in sight';

/** The options of a server that is open with TLS alone, and wants certificates of its clients. */
const options = (certificate = 'server', key = `/tls/${certificate}.key`) => [
  ...['--port', '0', '--tls-port', '6390'],
  ...['--tls-cert-file', `/tls/${certificate}.crt`, '--tls-key-file', key],
];
const CA = ['--tls-ca-cert-file', '/tls/ca.crt'];
const LINKED = ['--tls-replication', 'yes'];
const passwords = ['--requirepass', PASSWORD, '--masterauth', PASSWORD];
const OPEN = ['--tls-auth-clients', 'no'];

/** `redis-cli` over TLS in a container, with files that need not be those that its server names. */
const cli = (name: string, ...args: string[]) => {
  const tls = ['--tls', '--insecure', '--cert', '/tls/server.crt', '--key', '/tls/server.key', '-p', '6390'];
  return hand.cli(name, ...tls, '--pass', PASSWORD, '--no-auth-warning', ...args);
};

beforeAll(async () => {
  const issued = (by: typeof authority) =>
    by.issue({ container: 'any', name: 'any', address: '172.17.0.2', index: 0 });
  const [server, strange] = [issued(authority), issued(another)];
  const folder = await hand.folder({
    'ca.crt': authority.certificate,
    'server.crt': server.certificate,
    'server.key': server.key,
    'strange.crt': strange.certificate,
    'strange.key': strange.key,
    // A server goes to its folder first.
    'relative.conf':
      'dir /data\ntls-ca-cert-file ../tls/ca.crt\ntls-cert-file ../tls/server.crt\ntls-key-file ../tls/server.key\n',
  });
  const subject = ['-subj', '/CN=alone', '-out', `${folder}/self.crt`, '-keyout', `${folder}/self.key`];
  execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...subject], { stdio: 'pipe' });
  execFileSync('chmod', ['644', `${folder}/self.key`]);
  const network = await hand.network('net');
  const start = (name: string, ...args: string[]) =>
    hand.run(name, '--net', network, '-v', `${folder}:/tls`, ...args);
  const inShell = (script: string) => [IMAGE, 'sh', '-c', script];
  await Promise.all([
    start('m', '-p', '127.0.0.1::6390', IMAGE, 'redis-server', ...options(), ...CA, ...LINKED, ...passwords),
    start(
      'r',
      ...[IMAGE, 'redis-server', '/tls/relative.conf', '--port', '0', '--tls-port', '6390'],
      ...[...LINKED, '--replicaof', hand.name('m'), '6390', ...passwords],
    ),
    start('self', 'redis:7.0', 'redis-server', ...options('self'), ...OPEN),
    start('strange', IMAGE, 'redis-server', ...options('strange'), ...CA, ...OPEN, ...passwords),
    // The link leads to the key only for the server, so no monitor can ever read it, not even that of another test.
    start(
      'keyless',
      ...inShell(
        `ln -s /proc/self/fd/9 /dev/shm/gone.key && exec redis-server ${[...options('server', '/dev/shm/gone.key'), ...CA].join(' ')} --requirepass "${PASSWORD}" 9</tls/server.key`,
      ),
    ),
    // Neither command nor file tells that it speaks TLS.
    start('hidden', ...inShell(`echo "${lines([...options(), ...CA])}" | exec redis-server -`)),
  ]);
  for (const name of ['m', 'strange', 'keyless', 'hidden', 'self'])
    await hand.until(`${name} listens`, async () => /PONG|NOAUTH|AUTH/.test(await cli(name, 'PING')));
  await hand.until('it follows', async () => /link_status:up/.test(await cli('r', 'INFO', 'replication')));
  for (const name of ['strange', 'keyless']) await cli(name, 'CONFIG', 'RESETSTAT');
  await hand.discover();
}, 90_000);

afterAll(() => hand.dispose(), 60_000);

/** Options as lines of a configuration file, for `echo`. */
function lines(words: readonly string[]): string {
  return words.join(' ').replace(/ ?--/g, '\n').trim();
}

const sentence = (name: string) => render(nodeHealth(hand.node(name), hand.of(name)).sentence);

/** How often a server was told what since its numbers were reset. */
async function told(name: string): Promise<ReadonlyMap<string, number>> {
  const stats = await cli(name, 'INFO', 'commandstats');
  return new Map([...stats.matchAll(/cmdstat_([^:]+):calls=(\d+)/g)].map((m) => [m[1] ?? '', Number(m[2])]));
}

test('a master and a replica with mutual TLS are discovered, fail over and pass Verify', async () => {
  const topology = hand.of('m');
  expect(hand.inShort(topology)).toEqual(['m master', 'r replica']);
  expect(topology.nodes.map((n) => [n.port, n.tls])).toEqual([
    [6390, 'mutual'],
    [6390, 'mutual'],
  ]);
  await runFailover({ monitor, operation: work() }, topology.id, hand.node('r').id);
  await hand.until('it follows', async () => {
    await monitor.refresh();
    return hand.inShort(hand.of('m')).join() === 'm replica,r master';
  });
  const checks = await verifyTopology({ monitor, operation: work() }, topology.id);
  expect(checks.filter((check) => check.outcome !== 'passed')).toEqual([]);
});

test('redis-cli connects over TLS with the certificate files in the server’s container', async () => {
  const node = hand.node('r');
  const entrance = { login: undefined, tls: monitor.discovery.tlsFilesOf(node) };
  const engine = await monitor.connect();
  const said = await execInContainer(engine, requireContainer(node).id, [
    ...cliCommandForDiscoveredNode(node, false, entrance),
    'PING',
  ]);
  expect(said.stdout).toContain('NOAUTH');
});

test('a server with a self-signed certificate is trusted through its certificate file', () => {
  expect(hand.inShort(hand.of('self'))).toEqual(['self master']);
  expect(hand.node('self').tls).toBe('server');
});

test('a server with an untrusted certificate or unreadable key is shown with the reason, and gets no password', async () => {
  expect(hand.node('strange').pollResult).toMatchObject({ kind: 'unreachable', reason: 'trust' });
  expect(sentence('strange')).toMatch(
    /^TLS connection failed: TLS: .*(certificate|issuer).* tls-ca-cert-file/,
  );
  expect(sentence('keyless')).toMatch(
    /^.* requires client certificates, but its certificate or key could not be read: cat: .*\/dev\/shm\/gone\.key.*: No such file or directory\. Restore/,
  );
  // The one AUTH is that of the question.
  for (const name of ['strange', 'keyless'])
    expect([...(await told(name))].sort(), name).toEqual([
      ['auth', 1],
      ['config|resetstat', 1],
    ]);
});

test('a server whose configuration does not reveal TLS is recognized by its handshake', () => {
  expect(sentence('hidden')).toMatch(/^The configuration of .* does not name a CA certificate\. Add/);
});

test('a server is reached as soon as its key file is readable again', async () => {
  await hand.docker('exec', hand.name('keyless'), 'rm', '/dev/shm/gone.key');
  await hand.docker('exec', hand.name('keyless'), 'cp', '/tls/server.key', '/dev/shm/gone.key');
  monitor.setViewing('test', hand.of('keyless').id);
  await hand.until(
    'it responds',
    async () => hand.inShort(hand.of('keyless'))[0] === 'keyless master',
    20_000,
  );
  monitor.setViewing('test', undefined);
});

test('keys and passwords stay in memory', () => {
  const seen = JSON.stringify(monitor.store.topologies) + hand.log.join();
  expect(seen).not.toMatch(/PRIVATE KEY|BEGIN CERTIFICATE|never in sight/);
});
