// @module-tag linux
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { startWithInput } from '../../../fixtures/command-line';
import { makeCertificates } from '../../../lab/engines/certificates';
import { Wire } from '../../../lab/engines/wire';
import { freePort } from '../../../lab/free-port';
import { type PlainServer, PlainServers, says } from '../../../lab/plain-servers';

let servers: PlainServers;
beforeEach(() => {
  servers = new PlainServers();
});
afterEach(() => servers.stop());

const PASSWORD = ['--password-file', '-'];

/** With an engine that does not exist. */
const cli = (...args: string[]) =>
  startWithInput('s3cret', [...args, '--engine', `unix://${servers.folder}/none`]).ended;

interface Status {
  shape: string;
  health: { sentence: string };
  nodes: { name: string; role?: string; notAsked?: { reason: string } }[];
  findings: {
    kind: string;
    repairable: boolean;
    commands?: string[];
    evidence: { node: string; text: string }[];
  }[];
  notChecked: { input: string; rules: string[] }[];
}

async function status(address: string, ...args: string[]) {
  const { code, stdout } = await cli('status', `redis://${address}`, '--json', ...args);
  const found: Status = JSON.parse(stdout);
  expect(found, stdout).toHaveProperty('nodes');
  return {
    code,
    ...found,
    roles: found.nodes.map(({ role, notAsked }) => role ?? notAsked?.reason ?? 'down').sort(),
  };
}

async function forward({ port }: PlainServer) {
  const wire = await Wire.to(port);
  onTestFinished(() => {
    wire.cut();
    return wire.refuse();
  });
  return `localhost:${wire.port}`;
}

const runAll = (commands: string[] = [], env = {}) =>
  execFileSync('sh', ['-ec', commands.join('\n')], { env: { ...process.env, ...env } });

test('a cluster seen through one forwarded port raises no alarm until its nodes do', async () => {
  // Clients are sent to an address on which the nodes do not listen.
  const [first, , third, ...replicas] = await servers.cluster(1, 'cluster-announce-hostname 127.0.0.2');
  const address = await forward(first);
  expect(await status(address)).toMatchObject({
    code: 0,
    findings: [],
    roles: ['master', ...Array(5).fill('outOfReach')],
    health: { sentence: 'All 16384 slots are served by 3 masters (5 of 6 nodes not checked)' },
  });
  for (const command of [['status'], ['diagnose'], ['verify', '--no-write']])
    expect(await cli(...command, `redis://${address}`)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/Not checked.*not reachable from here/),
    });

  for (const node of [third, ...replicas]) node.process.kill('SIGKILL');
  await says(first, ['CLUSTER', 'NODES'], /master,fail /);
  const { code, findings } = await status(address);
  expect([code, findings[0]?.kind]).toEqual([1, 'owner-away']);
  const quote = findings[0]?.evidence[0]?.text ?? 'no evidence';
  // The link to a failed node is opened and closed again and again, so its state may have changed since.
  const line = quote.replaceAll('…', '.*').replace(/(?:dis)?connected/, '(dis)?connected');
  expect(await first.ask('CLUSTER', 'NODES')).toMatch(new RegExp(line));
});

test('uncovered slots are found, and the printed commands cover them', { tags: ['release'] }, async () => {
  const nodes = await servers.cluster(0);
  for (const node of nodes) await node.ask('CLUSTER', 'DELSLOTSRANGE', 0, 99);
  const { code, findings } = await status(nodes[1].address);
  expect([code, findings[0]]).toMatchObject([1, { kind: 'unassigned-slots', repairable: false }]);
  expect(await nodes[0].ask('CLUSTER', 'INFO')).toContain('cluster_slots_assigned:16284');
  runAll(findings[0]?.commands);
  for (const node of nodes) await says(node, ['CLUSTER', 'INFO'], /cluster_slots_assigned:16384/);
});

test('Sentinel is found from any server, by a user who may not run CONFIG', {
  tags: ['release'],
}, async () => {
  const lines = ['requirepass admin', 'masterauth admin', 'user viewer on >s3cret ~* &* +@all -config'];
  const master = await servers.start(...lines);
  const replica = await servers.replicaOf(master, ...lines);
  const [sentinel] = await servers.sentinelsOf(master, 'sentinel auth-pass shop admin');
  for (const { address } of [master, replica, sentinel]) {
    const found = await status(`viewer@${address}`, ...PASSWORD, '--trust-announced');
    expect(found).toMatchObject({
      code: 0,
      findings: [],
      roles: ['master', 'replica', 'sentinel', 'sentinel', 'sentinel'],
    });
    expect(found.notChecked.find(({ input }) => input === 'config')?.rules).toContain('failover-login');
  }
  await sentinel.ask('SENTINEL', 'MONITOR', 'other', '127.0.0.1', (await servers.start()).port, 1);
  expect((await cli('status', `redis://${sentinel.address}`)).stderr).toContain(
    'several masters: other, shop',
  );
  expect((await status(`${sentinel.address}#other`)).roles).toEqual(['master', 'sentinel']);
});

test('two masters are found, and no server is changed', { tags: ['core'] }, async () => {
  const master = await servers.start();
  const [rival] = [await servers.replicaOf(master), await servers.replicaOf(master)];
  await rival.ask('REPLICAOF', 'NO', 'ONE');
  const url = `redis://${master.address},${rival.address}`;
  const { code, stdout } = await cli('status', url);
  expect([code, stdout]).toEqual([1, expect.stringContaining('2 nodes claim to be master')]);
  expect(stdout).toContain(`redis-cli -h 127.0.0.1 -p ${rival.port} REPLICAOF 127.0.0.1 ${master.port}`);
  for (const command of [
    ['repair', '--yes'],
    ['verify', '--write'],
  ])
    expect((await cli(...command, url)).stderr).toContain('read-only');
  expect(await rival.ask('INFO')).toMatch(/rdb_changes_since_last_save:0.*role:master/s);
});

test('a password goes to an announced address only with consent', async () => {
  const lines = ['requirepass s3cret', 'masterauth s3cret'];
  const master = await servers.start(...lines);
  const replica = await servers.replicaOf(master, ...lines);
  const address = await forward(master);
  await replica.ask('CONFIG', 'RESETSTAT');
  expect(await status(address, ...PASSWORD)).toMatchObject({ code: 0, roles: ['master', 'noConsent'] });
  // The one call is that of redis-cli itself.
  expect(await replica.ask('INFO', 'commandstats')).toContain('cmdstat_auth:calls=1,');
  expect(await status(address, ...PASSWORD, '--trust-announced')).toMatchObject({
    code: 0,
    roles: ['master', 'replica'],
  });
});

test('an unrelated server at an announced address is not taken for a second master', {
  tags: ['release'],
}, async () => {
  const [master, unrelated] = [await servers.start(), await servers.start()];
  await servers.start(`replicaof 127.0.0.1 ${master.port}`, `replica-announce-port ${unrelated.port}`);
  await says(master, ['INFO'], /state=online/);
  expect(await status(master.address)).toMatchObject({ findings: [], roles: ['master', 'outOfReach'] });
});

test('a wrong address, password, protocol or certificate gets its own error', {
  tags: ['release'],
}, async () => {
  const { folder, serverCert, serverKey } = await makeCertificates(servers.folder, '127.0.0.1');
  const ca = ['--cacert', join(folder, 'ca.pem')];
  const own = [...ca, '--cert', join(folder, 'cert.pem'), '--key', join(folder, 'key.pem')];
  const tls = await servers.start(
    'port 0',
    'tls-port PORT',
    `tls-cert-file ${serverCert}`,
    `tls-key-file ${serverKey}`,
    `tls-ca-cert-file ${ca[1]}`,
  );
  const locked = await servers.start('requirepass other');
  const webPort = await freePort();
  const web = createServer().listen(webPort, '127.0.0.1');
  await once(web, 'listening');
  onTestFinished(() => void web.close());
  const cases: [string[], RegExp][] = [
    [[`redis://127.0.0.1:${await freePort()}`], /cannot be reached from here/],
    [['redis://127.0.0.1:99999'], /not valid/],
    [[`http://127.0.0.1:${webPort}`], /not the address of a Redis/],
    [[`redis://127.0.0.1:${webPort}`], /does not answer as a Redis/],
    [[`redis://${locked.address}`], /requires a password.*--password-env/],
    [[`redis://${locked.address}`, ...PASSWORD], /rejects the user or the password/],
    [[`redis://:s3cret@${locked.address}`], /password in the URL is not accepted/],
    [[`rediss://${locked.address}`], /with redis:\/\//],
    [[`redis://${tls.address}`], /with rediss:\/\//],
    [[`rediss://${tls.address}`], /could not be verified.*--cacert/],
    [[`rediss://localhost:${tls.port}`, ...own], /could not be verified.*--sni/],
    [[`rediss://${tls.address}`, ...ca], /client certificate/],
  ];
  for (const [args, message] of cases) {
    const { code, stderr } = await cli('status', ...args);
    expect.soft([code, stderr]).toEqual([1, expect.stringMatching(message)]);
    expect(stderr).not.toContain('s3cret');
  }
  expect((await cli('status', `rediss://${tls.address}`, ...own)).code).toBe(0);
});

test('a replica whose certificate is for servers only is told so, and the advice brings its link up', {
  tags: ['release'],
}, async () => {
  const { folder, serverCert, serverKey } = await makeCertificates(servers.folder, '127.0.0.1');
  const [ca = '', cert = '', key = ''] = ['ca.pem', 'cert.pem', 'key.pem'].map((name) => join(folder, name));
  const own = ['--cacert', ca, '--cert', cert, '--key', key];
  const lines = [
    'port 0',
    'tls-port PORT',
    'tls-replication yes',
    `tls-ca-cert-file ${ca}`,
    `tls-cert-file ${serverCert}`,
    `tls-key-file ${serverKey}`,
  ];
  const master = await servers.start(...lines);
  const replica = await servers.start(...lines, `replicaof 127.0.0.1 ${master.port}`);
  const url = `rediss://${master.address},${replica.address}`;
  expect((await cli('status', url, ...own)).stdout).toContain(
    `the certificate of ${replica.address} is for servers only`,
  );
  await replica.ask(
    '--tls',
    ...own,
    'CONFIG',
    'SET',
    'tls-client-cert-file',
    cert,
    'tls-client-key-file',
    key,
  );
  await says(replica, ['--tls', ...own, 'INFO'], /master_link_status:up/);
  expect((await cli('status', url, ...own)).code).toBe(0);
});

test('a replica with an old password does not make its master look down, and the report’s commands fix it', {
  tags: ['release'],
}, async () => {
  const master = await servers.start('requirepass s3cret', 'masterauth s3cret');
  const replica = await servers.start(
    'requirepass s3cret',
    'masterauth old',
    `replicaof 127.0.0.1 ${master.port}`,
  );
  const alone = await status(replica.address, ...PASSWORD);
  expect([alone.code, alone.notChecked[0]?.input]).toEqual([1, 'everyNode']);
  expect(alone.health.sentence).toContain(`${master.address} is master`);
  const { stdout } = await cli('diagnose', `redis://${replica.address}`, ...PASSWORD, '--trust-announced');
  expect(stdout).not.toContain('•••');
  runAll(
    stdout.split('\n').filter((line) => line.includes('redis-cli -h')),
    { PASSWORD: 's3cret', REDISCLI_AUTH: 's3cret' },
  );
  await says(replica, ['INFO'], /master_link_status:up/);
});
