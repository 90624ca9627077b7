import { connect } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { docker } from '../../../fixtures/docker-command';
import { Watch } from '../../../fixtures/findings-watch';
import { Fixture } from '../../../fixtures/fixture';

const fixture = new Fixture();
const watch = new Watch(fixture);
let id = '';
let master: NodeSnapshot;
let one: NodeSnapshot;
let two: NodeSnapshot;

beforeAll(async () => {
  const spec = await fixture.spec('replication', 'redis:8.0', {
    extraConfig: ['enable-protected-configs yes'],
  });
  const t = await fixture.create(spec);
  id = t.id;
  [master, one, two] = t.nodes as unknown as [NodeSnapshot, NodeSnapshot, NodeSnapshot];
  await watch.expect(id, []);
});
afterAll(async () => {
  watch.dispose();
  await fixture.dispose();
});

const set = (node: NodeSnapshot, ...pair: string[]) => fixture.run(node, 'CONFIG', 'SET', ...pair);
const follow = (node: NodeSnapshot, host: string | undefined, port: number) =>
  fixture.run(node, 'REPLICAOF', host ?? '', String(port));
/** Commands that a server takes only from its own container. */
const local = (node: NodeSnapshot, ...args: string[]) =>
  docker('exec', requireContainer(node).name, 'redis-cli', '-p', String(node.port), ...args);
const cutReplicas = () => fixture.run(master, 'CLIENT', 'KILL', 'TYPE', 'replica');
const wellAgain = () => watch.expect(id, [], 30_000);

test('a paused replica is reported, with a repair that unpauses it', async () => {
  await docker('pause', requireContainer(two).name);
  await fixture.see(id, 'paused', 5000, (t) => t.nodes[2]?.container?.state === 'paused');
  const [found] = await watch.expect(id, ['paused']);
  expect(found?.remedy).toEqual({ kind: 'action', repair: { kind: 'unpauseNodes', nodes: [two.id] } });
  await docker('unpause', requireContainer(two).name);
  await fixture.see(id, 'running', 5000, (t) => t.nodes[2]?.container?.state === 'running');
  await wellAgain();
});

test('a server in an endless script is reported as hanging, with its CPU use', {
  tags: ['release'],
}, async () => {
  // Without a threshold it does not even say BUSY, and listens to nobody until it is killed.
  await set(two, 'busy-reply-threshold', '0');
  void local(two, 'EVAL', 'while true do end', '0').catch(() => 'it is killed below');
  try {
    await fixture.see(id, 'not responding', 10_000, (t) => t.nodes[2]?.pollResult.kind === 'unreachable');
    // Its share of a core is small while other tests create containers.
    const [found] = await watch.expect(id, ['hanging'], 60_000);
    expect(found?.severity).toBe('error');
    expect(String(found?.evidence[1]?.content)).toMatch(/^\(CPU: \d+ % of a core\)$/);
  } finally {
    await docker('kill', requireContainer(two).name);
    await docker('start', requireContainer(two).name);
  }
  await wellAgain();
});

test('a writable replica is reported', { tags: ['release'] }, async () => {
  await set(one, 'replica-read-only', 'no');
  await watch.expect(id, ['writable-replica']);
  await set(one, 'replica-read-only', 'yes');
});

test('the background diagnosis notifies listeners when a finding appears and when it ends', {
  tags: ['release'],
}, async () => {
  const heard: string[] = [];
  const end = watch.diagnostics.onChange((changed) => heard.push(changed));
  fixture.monitor.setViewing('test', id);
  await set(one, 'replica-read-only', 'no');
  await fixture.see(
    id,
    'told',
    8000,
    () => watch.told(id).join() === `writable-replica: ${one.name} is a replica but accepts writes`,
  );
  await set(one, 'replica-read-only', 'yes');
  await fixture.see(id, 'over', 8000, () => watch.told(id).length === 0);
  end();
  expect(new Set(heard)).toEqual(new Set([id]));
});

test('a replica of a replica is reported, with a repair that points it to the master', {
  tags: ['release'],
}, async () => {
  await follow(two, one.container?.ip, one.port);
  const [found] = await watch.expect(id, ['chained-replica']);
  expect(found?.remedy).toMatchObject({ repair: { kind: 'repoint', replicas: [two.id], master: master.id } });
});

test('a node that replicates itself is reported', { tags: ['release'] }, async () => {
  await follow(two, two.container?.ip, two.port);
  await watch.expect(id, ['link-to-itself']);
});

test('a replica with its master’s address but a wrong port is reported', { tags: ['release'] }, async () => {
  await follow(two, master.container?.ip, master.port + 1000);
  await watch.expect(id, ['link-wrong-port']);
});

test('a replica of a loopback address where nothing listens is reported', { tags: ['release'] }, async () => {
  await follow(two, '127.0.0.1', 1);
  await watch.expect(id, ['link-to-loopback', 'link-refused']);
});

test('two nodes that replicate each other are both reported', { tags: ['release'] }, async () => {
  await follow(one, two.container?.ip, two.port);
  await follow(two, one.container?.ip, one.port);
  const found = await watch.expect(id, ['link-ring']);
  expect(found.map((f) => f.subjectKey).sort()).toEqual([one.id, two.id].sort());
  await follow(one, master.container?.ip, master.port);
  await follow(two, master.container?.ip, master.port);
  await wellAgain();
});

test('a second master is reported, with a repair that makes it a replica again', async () => {
  await fixture.run(two, 'REPLICAOF', 'NO', 'ONE');
  const [found] = await watch.expect(id, ['two-masters']);
  expect(found?.remedy).toMatchObject({ repair: { kind: 'repoint', replicas: [two.id], master: master.id } });
  await follow(two, master.container?.ip, master.port);
  await wellAgain();
});

test('replicas with a missing or wrong masterauth are reported, without revealing a password', async () => {
  await set(master, 'requirepass', 's3cret-of-the-test');
  await cutReplicas();
  let found = await watch.expect(id, ['link-without-password']);
  // One may have lost its link before the other.
  const look = async () => {
    found = await watch.look(id);
    return found.length;
  };
  await expect.poll(look, { timeout: 15_000 }).toBe(2);
  await set(one, 'masterauth', 'wr0ng-one');
  await set(two, 'masterauth', 'wr0ng-one');
  const wrong = await watch.expect(id, ['link-wrong-password']);
  expect(JSON.stringify([found, wrong, watch.examined(id)])).not.toMatch(/s3cret|wr0ng/);
  await set(master, 'requirepass', '');
  await set(one, 'masterauth', '');
  await set(two, 'masterauth', '');
  await wellAgain();
});

test('a master whose protected mode rejects its replicas is reported', {
  tags: ['docker', 'release'],
}, async () => {
  await set(master, 'protected-mode', 'yes');
  await cutReplicas();
  await watch.expect(id, ['protected-mode', 'link-protected-mode']);
  await set(master, 'protected-mode', 'no');
  await wellAgain();
});

test('a replica that may not run PSYNC is reported, with the NOPERM error', {
  tags: ['release'],
}, async () => {
  await fixture.run(master, 'ACL', 'SETUSER', 'default', '-psync', '-sync');
  await cutReplicas();
  const [found] = await watch.expect(id, ['sync-fails']);
  expect(found?.evidence[1]?.content).toContain('NOPERM');
  await fixture.run(master, 'ACL', 'SETUSER', 'default', '+psync', '+sync');
  await wellAgain();
});

test('a link that is down for no known reason is reported as unexplained', {
  tags: ['release'],
}, async () => {
  await set(master, 'repl-diskless-sync', 'yes', 'repl-diskless-sync-delay', '600');
  await local(master, 'DEBUG', 'CHANGE-REPL-ID');
  await cutReplicas();
  await watch.expect(id, ['link-unexplained']);
  await set(master, 'repl-diskless-sync', 'no', 'repl-diskless-sync-delay', '0');
  await wellAgain();
});

test('a min-replicas-to-write above the number of replicas is reported', { tags: ['release'] }, async () => {
  await set(master, 'min-replicas-to-write', '3');
  await watch.expect(id, ['too-few-good-replicas']);
  await set(master, 'min-replicas-to-write', '0');
});

test('a master that would load an outdated append-only file is an error, until its configuration is rewritten', {
  tags: ['release'],
}, async () => {
  await set(master, 'appendonly', 'no');
  const [found] = await watch.expect(id, ['outdated-at-start']);
  const repair = { kind: 'enablePersistence', nodes: [master.id] };
  expect(found).toMatchObject({ severity: 'error', remedy: { kind: 'action', repair } });
  await fixture.run(master, 'CONFIG', 'REWRITE');
  await wellAgain();
  await set(master, 'appendonly', 'yes');
  await watch.expect(id, ['outdated-at-start']);
  await fixture.run(master, 'CONFIG', 'REWRITE');
  await wellAgain();
});

test('a master with a restart policy but no persistence is reported', {
  tags: ['docker', 'release'],
}, async () => {
  await docker('update', '--restart', 'always', requireContainer(master).name);
  await set(master, 'appendonly', 'no');
  await fixture.run(master, 'CONFIG', 'REWRITE');
  await watch.expect(id, ['no-persistence']);
  await docker('update', '--restart', 'no', requireContainer(master).name);
  await set(master, 'appendonly', 'yes');
  await fixture.run(master, 'CONFIG', 'REWRITE');
  await wellAgain();
});

test('a data directory outside any volume is reported', { tags: ['release'] }, async () => {
  await set(one, 'dir', '/tmp');
  await watch.expect(id, ['no-volume']);
  await set(one, 'dir', '/data');
});

test('a server without maxmemory that uses much of a shared machine’s memory is reported', {
  tags: ['release'],
}, async () => {
  const machine = Number(
    /total_system_memory:(\d+)/.exec(String(await fixture.run(one, 'INFO', 'memory')))?.[1],
  );
  const large = Math.round(machine * 0.15);
  await set(one, 'proto-max-bulk-len', String(large * 2));
  // Room for a value that never comes: the server counts it, and no page of it is touched.
  const socket = connect(one.container?.publishedPort ?? 0, '127.0.0.1');
  socket.write(`*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$${large}\r\n`);
  try {
    const [found] = await watch.expect(id, ['unlimited-memory'], 30_000);
    expect(found?.nodes).toEqual([one.id]);
  } finally {
    socket.destroy();
  }
  await wellAgain();
});

test('a stopped node whose port another container has taken is reported', { tags: ['release'] }, async () => {
  await docker('stop', '-t', '1', requireContainer(two).name);
  await fixture.see(id, 'stopped', 8000, (t) => t.nodes[2]?.container?.state === 'exited');
  const intruder = `t-intruder-${id.slice(0, 8)}`;
  const port = String(two.container?.publishedPort);
  await docker(
    'run',
    '-d',
    '--name',
    intruder,
    '--entrypoint',
    'sleep',
    '-p',
    `127.0.0.1:${port}:6379`,
    'redis:8.0',
    '600',
  );
  try {
    await watch.expect(id, ['port-taken']);
  } finally {
    await docker('rm', '-fv', intruder);
  }
  await docker('start', requireContainer(two).name);
  await fixture.see(id, 'running', 8000, (t) => t.nodes[2]?.container?.state === 'running');
  await wellAgain();
});

test('a stopped master is reported, with a repair that starts it', async () => {
  await docker('stop', '-t', '1', requireContainer(master).name);
  await fixture.see(id, 'stopped', 8000, (t) => t.nodes[0]?.container?.state === 'exited');
  const [found] = await watch.expect(id, ['no-master']);
  expect(found?.remedy).toMatchObject({ repair: { kind: 'startNodes', nodes: [master.id] } });
  await docker('start', requireContainer(master).name);
  await fixture.see(id, 'running', 8000, (t) => t.nodes[0]?.container?.state === 'running');
  await wellAgain();
});

test('a container that was killed for exceeding its memory limit is reported', {
  tags: ['docker', 'release'],
}, async () => {
  await docker('update', '--memory', '20m', '--memory-swap', '20m', requireContainer(one).name);
  await fixture.run(one, 'CONFIG', 'SET', 'replica-read-only', 'no');
  // The kernel kills the server in the middle of it.
  await local(one, 'DEBUG', 'POPULATE', '2000000', 'k', '100').catch(() => undefined);
  await fixture.see(id, 'killed', 20_000, (t) => t.nodes[1]?.container?.state === 'exited');
  await watch.expect(id, ['out-of-memory']);
  await docker('update', '--memory', '0', '--memory-swap', '-1', requireContainer(one).name).catch(
    () => undefined,
  );
  await docker('update', '--memory', '500m', '--memory-swap', '500m', requireContainer(one).name);
  await docker('start', requireContainer(one).name);
  await fixture.see(id, 'running', 8000, (t) => t.nodes[1]?.container?.state === 'running');
  await wellAgain();
});

test('a container in a restart loop is reported, with the error from its log', {
  tags: ['docker', 'release'],
}, async () => {
  await docker(
    'exec',
    requireContainer(two).name,
    'sh',
    '-c',
    'echo no-such-directive 1 >> /data/redis.conf',
  );
  await docker('update', '--restart', 'always', requireContainer(two).name);
  await docker('restart', '-t', '1', requireContainer(two).name);
  await fixture.see(id, 'restarting', 30_000, (t) => t.nodes[2]?.container?.state === 'restarting');
  const [found] = await watch.expect(id, ['restarting'], 30_000);
  expect(found?.evidence[0]?.content).toContain('no-such-directive');
  await docker('update', '--restart', 'no', requireContainer(two).name);
});
