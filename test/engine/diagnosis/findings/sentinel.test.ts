import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { docker } from '../../../fixtures/docker-command';
import { sentences, Watch } from '../../../fixtures/findings-watch';
import { Fixture } from '../../../fixtures/fixture';
import { cut, restoreWire } from './wires';

const fixture = new Fixture();
const watch = new Watch(fixture);
let id = '';
let name = '';
let data: readonly NodeSnapshot[] = [];
let sentinels: readonly NodeSnapshot[] = [];

beforeAll(async () => {
  const t = await fixture.create(await fixture.spec('sentinel', 'redis:8.0', { downAfterMs: 3000 }));
  id = t.id;
  name = t.name;
  data = t.nodes.filter((n) => n.intendedRole !== 'sentinel');
  sentinels = t.nodes.filter((n) => n.intendedRole === 'sentinel');
  await watch.expect(id, []);
});
afterAll(async () => {
  watch.dispose();
  await fixture.dispose();
});

const at = (i: number): NodeSnapshot => sentinels[i] as NodeSnapshot;
const node = (i: number): NodeSnapshot => data[i] as NodeSnapshot;
const say = (i: number, ...args: string[]) => fixture.run(at(i), 'SENTINEL', ...args);
const setAll = async (option: string, value: string) => {
  for (let i = 0; i < 3; i++) await say(i, 'SET', name, option, value);
};
const wellAgain = () => watch.expect(id, [], 60_000);
const monitor = (i: number, as: string, of: NodeSnapshot) =>
  say(i, 'MONITOR', as, of.container?.ip ?? '', String(of.port), '2');

test('a quorum above the number of sentinels is reported, with a repair that sets a majority', async () => {
  await setAll('quorum', '5');
  const [found] = await watch.expect(id, ['quorum-too-large']);
  expect(found?.remedy).toMatchObject({ repair: { kind: 'setQuorum', quorum: 2, masterName: name } });
  await setAll('quorum', '2');
});

test('a down-after-milliseconds that is too short is reported', { tags: ['release'] }, async () => {
  await say(1, 'SET', name, 'down-after-milliseconds', '300');
  await watch.expect(id, ['sentinel-timeouts']);
  await say(1, 'SET', name, 'down-after-milliseconds', '3000');
  await wellAgain();
});

test('a setting that differs on one data node or sentinel is reported', { tags: ['release'] }, async () => {
  await say(1, 'SET', name, 'down-after-milliseconds', '9000');
  await fixture.run(node(2), 'CONFIG', 'SET', 'maxmemory', '100mb');
  expect(sentences(await watch.expect(id, ['settings-differ']))).toEqual([
    `settings-differ: maxmemory has a different value on ${node(2).name} than on other nodes`,
    `settings-differ: down-after-milliseconds has a different value on ${at(1).name} than on other nodes`,
  ]);
  await say(1, 'SET', name, 'down-after-milliseconds', '3000');
  await fixture.run(node(2), 'CONFIG', 'SET', 'maxmemory', '0');
});

test('a replica whose ACL forbids the commands for its promotion is reported', async () => {
  await fixture.run(node(1), 'ACL', 'SETUSER', 'default', '-slaveof', '-client|kill');
  const [found] = sentences(await watch.expect(id, ['blocked-commands']));
  expect(found).toContain(`${node(1).name} does not permit: SLAVEOF, CLIENT KILL`);
  await fixture.run(node(1), 'ACL', 'SETUSER', 'default', '+@all');
});

test('a sentinel whose ACL forbids requests for its vote is reported', { tags: ['release'] }, async () => {
  await fixture.run(at(1), 'ACL', 'SETUSER', 'default', '-sentinel|is-master-down-by-addr');
  const [found] = sentences(await watch.expect(id, ['blocked-commands']));
  expect(found).toContain(`${at(1).name} does not permit: SENTINEL IS-MASTER-DOWN-BY-ADDR`);
  await fixture.run(at(1), 'ACL', 'SETUSER', 'default', '+@all');
});

test('a sentinel that announces a port on which it does not listen is reported as unreachable', {
  tags: ['release'],
}, async () => {
  await say(2, 'CONFIG', 'SET', 'announce-port', '1');
  const [found] = sentences(await watch.expect(id, ['sentinel-cannot-reach']));
  expect(found).toContain(`cannot reach ${at(2).name}: it announces the address ${at(2).container?.ip}:1`);
  await say(2, 'CONFIG', 'SET', 'announce-port', '0');
  await wellAgain();
});

test('a replica-priority of 0 on all replicas is reported, with a repair that allows promotion', {
  tags: ['release'],
}, async () => {
  for (const i of [1, 2]) await fixture.run(node(i), 'CONFIG', 'SET', 'replica-priority', '0');
  const [found] = await watch.expect(id, ['no-candidate']);
  expect(found?.remedy).toMatchObject({
    repair: { kind: 'allowPromotion', nodes: [node(1).id, node(2).id] },
  });
  for (const i of [1, 2]) await fixture.run(node(i), 'CONFIG', 'SET', 'replica-priority', '100');
  await wellAgain();
});

test('sentinels with a missing or wrong auth-pass are reported, without revealing a password', {
  tags: ['release'],
}, async () => {
  for (const n of data)
    await fixture.run(n, 'CONFIG', 'SET', 'masterauth', 's3cret', 'requirepass', 's3cret');
  const [found] = await watch.expect(id, ['no-auth-pass']);
  await setAll('auth-pass', 's3cret-typo');
  const [wrong] = await watch.expect(id, ['no-auth-pass']);
  expect(wrong?.evidence[0]?.content).toContain(`is not the password of default on ${node(0).name}`);
  await setAll('auth-pass', '');
  expect(JSON.stringify([found, wrong, watch.examined(id)])).not.toContain('s3cret');
  for (const n of data) await fixture.run(n, 'CONFIG', 'SET', 'masterauth', '', 'requirepass', '');
  await wellAgain();
});

test('sentinels without auth-user are reported if the default user is off, without revealing a password', {
  tags: ['release'],
}, async () => {
  for (const n of data) {
    await fixture.run(n, 'ACL', 'SETUSER', 'watcher', 'on', '>s3cret', '+@all', '~*', '&*');
    // Whoever is in stays in.
    await fixture.run(n, 'ACL', 'SETUSER', 'default', 'off');
  }
  const [found] = await watch.expect(id, ['no-auth-pass', 'failover-login']);
  expect(found?.evidence[1]?.content).toBe('(user default is off; may log in: watcher)');
  for (let i = 0; i < 3; i++) await say(i, 'SET', name, 'auth-user', 'watcher', 'auth-pass', 's3cret');
  await watch.expect(id, ['failover-login']);
  const seen = JSON.stringify(watch.examined(id));
  expect(seen).toContain('"user":"watcher"');
  expect(seen).not.toContain('s3cret');
  expect(seen).not.toContain(createHash('sha256').update('s3cret').digest('hex'));
  for (const n of data) await fixture.run(n, 'ACL', 'SETUSER', 'default', 'on');
  for (let i = 0; i < 3; i++) await say(i, 'SET', name, 'auth-user', '', 'auth-pass', '');
  for (const n of data) await fixture.run(n, 'ACL', 'DELUSER', 'watcher');
  await wellAgain();
});

test('replicas that know their master by another address than the sentinels do are reported', {
  tags: ['release'],
}, async () => {
  const follow = async (host = '') => {
    for (const i of [1, 2]) await fixture.run(node(i), 'REPLICAOF', host, String(node(0).port));
  };
  // On the built-in engine, IPv6 connections come from 127.0.0.1. Sentinels would list the replicas under that address
  // as well, and never forget it.
  for (const n of data) await fixture.run(n, 'CONFIG', 'SET', 'replica-announce-ip', n.container?.ip ?? '');
  // Every IPv4 address is an IPv6 address, too.
  await follow(`::ffff:${node(0).container?.ip}`);
  await watch.expect(id, ['two-addresses'], 30_000);
  await follow(node(0).container?.ip);
  await wellAgain();
});

test('a sentinel that uses a different master name is reported', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  await say(2, 'REMOVE', name);
  await monitor(2, 'mymaster', node(0));
  await watch.expect(id, ['names-differ']);
  await say(2, 'REMOVE', 'mymaster');
  await monitor(2, name, node(0));
  await say(2, 'SET', name, 'down-after-milliseconds', '3000', 'failover-timeout', '60000');
  await wellAgain();
});

test('a sentinel that monitors a different master is reported, with a repair that corrects it', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  await say(2, 'REMOVE', name);
  await monitor(2, name, node(1));
  const [found] = await watch.expect(id, ['masters-differ']);
  expect(found?.remedy).toMatchObject({
    repair: { kind: 'monitorMaster', sentinels: [at(2).id], masterName: name },
  });
  await say(2, 'REMOVE', name);
  await monitor(2, name, node(0));
  await say(2, 'SET', name, 'down-after-milliseconds', '3000', 'failover-timeout', '60000');
  await wellAgain();
});

test('too few running sentinels for a quorum are reported, with a repair that starts the others', async () => {
  await docker('stop', '-t', '1', requireContainer(at(1)).name, requireContainer(at(2)).name);
  const found = await watch.expect(id, ['no-quorum'], 30_000);
  expect(found[0]?.remedy).toMatchObject({ repair: { kind: 'startNodes', nodes: [at(1).id, at(2).id] } });
  await docker('start', requireContainer(at(1)).name, requireContainer(at(2)).name);
  await wellAgain();
}, 120_000);

test('isolated sentinels that keep trying to fail over a healthy master are reported', {
  tags: ['docker', 'release'],
  timeout: 150_000,
}, async () => {
  const addresses = data.map((n) => n.container?.ip ?? '');
  try {
    for (const s of sentinels) await cut(requireContainer(s).name, ...addresses);
    await watch.expect(id, ['ghost-failover'], 40_000);
    // Each comes to its opinion in its own time.
    await expect
      .poll(async () => (await watch.look(id))[0]?.nodes, { timeout: 30_000 })
      .toEqual(sentinels.map((s) => s.id));
  } finally {
    for (const s of sentinels) await restoreWire(requireContainer(s).name, ...addresses);
  }
  await wellAgain();
});

test('a sentinel that was paused is reported to be in TILT mode', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  await docker('pause', requireContainer(at(0)).name);
  await new Promise((r) => setTimeout(r, 3000));
  await docker('unpause', requireContainer(at(0)).name);
  await fixture.see(id, 'running', 5000, (t) => t.nodes.every((n) => n.container?.state === 'running'));
  await watch.expect(id, ['tilt']);
  await wellAgain();
});

test('a removed sentinel and a removed replica are reported as stale, with a repair that resets the sentinels', {
  tags: ['release'],
}, async () => {
  const gone = [at(2), node(2)].map(requireContainer);
  await docker('rm', '-f', ...gone.map((one) => one.name));
  await docker('volume', 'rm', ...gone.flatMap((one) => one.volumeName ?? []));
  await fixture.monitor.refresh();
  await fixture.see(id, 'gone', 8000, (t) => t.nodes.length === 4);
  const found = await watch.expect(id, ['stale-sentinels', 'stale-replicas'], 30_000);
  expect(found.map((f) => f.remedy)).toEqual([
    { kind: 'action', repair: { kind: 'resetSentinels', sentinels: [at(0).id, at(1).id], masterName: name } },
    { kind: 'action', repair: { kind: 'resetSentinels', sentinels: [at(0).id, at(1).id], masterName: name } },
  ]);
});

test('a topology that was created with only two sentinels is reported to have too few', {
  tags: ['release'],
}, async () => {
  const t = await fixture.create(
    await fixture.spec('sentinel', 'valkey/valkey:8.1', { sentinels: 2, quorum: 2, replicas: 1 }),
  );
  await watch.expect(t.id, ['too-few-sentinels']);
});
