import { afterAll, beforeAll, expect, test } from 'vitest';
import { describeNode } from '../../../../src/core/model/health/describe';
import { repairableFindings, rootCausesIn } from '../../../../src/core/model/rules/rule';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { Diagnostics } from '../../../../src/diagnosis/evidence/diagnostics';
import { type Diagnosis, diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { docker } from '../../../fixtures/docker-command';
import { Fixture } from '../../../fixtures/fixture';

const fixture = new Fixture();
let id = '';
let master: NodeSnapshot;
let replica: NodeSnapshot;

beforeAll(async () => {
  const topology = await fixture.create(
    await fixture.spec('replication', 'redis:8.8', { replicas: 1, persistence: 'rdb' }),
  );
  id = topology.id;
  [master, replica] = topology.nodes as [NodeSnapshot, NodeSnapshot];
});
afterAll(() => fixture.dispose());

/** A single diagnosis without earlier evidence, as the command line makes it. */
async function status(): Promise<Diagnosis & { causes: string[] }> {
  const diagnostics = new Diagnostics(fixture.monitor);
  try {
    await fixture.monitor.relistTopologies();
    await fixture.monitor.queryNodes(id);
    const diagnosis = await diagnoseTopology({ diagnostics }, id);
    const serious = rootCausesIn(diagnosis.findings).filter(({ severity }) => severity !== 'info');
    return { ...diagnosis, causes: serious.map(({ rule }) => rule) };
  } finally {
    diagnostics.dispose();
  }
}

const WAIT = { timeout: 20_000 };
const set = (node: NodeSnapshot, ...pairs: string[]) => fixture.run(node, 'CONFIG', 'SET', ...pairs);
const shell = (node: NodeSnapshot, script: string) =>
  docker('exec', requireContainer(node).name, 'sh', '-c', script);
const write = () => fixture.run(master, 'SET', 'key', 'value').catch(String);
const healthyAgain = () => expect.poll(async () => (await status()).health.level, WAIT).toBe('ok');

function secondConnection(): NodeConnection {
  const target = fixture.monitor.targetTo(master.id);
  if (!target) throw new Error('the master is gone');
  return new NodeConnection(target);
}

test('a diagnosis of a healthy topology finds nothing and writes nothing', { tags: ['core'] }, async () => {
  expect((await status()).findings).toEqual([]);
  expect(await fixture.run(master, 'DBSIZE')).toBe(0);
});

test('a master that cannot save its snapshot is an error, with the line from its log', async () => {
  // Unlike missing permissions, this also stops a server that runs as root.
  await shell(master, 'rm -f /data/dump.rdb && mkdir /data/dump.rdb');
  await fixture.run(master, 'BGSAVE');
  await expect.poll(write, WAIT).toContain('MISCONF');
  const { causes, findings, health } = await status();
  expect([causes, health.level]).toEqual([['cannot-save'], 'error']);
  expect(findings[0]?.evidence[0]?.content).toContain('Is a directory');
  await set(master, 'stop-writes-on-bgsave-error', 'no');
  expect((await status()).health.level).toBe('warning');
  await shell(master, 'rmdir /data/dump.rdb');
  await fixture.run(master, 'SAVE');
  await healthyAgain();
});

test('a master at maxmemory is an error only if it cannot evict', async () => {
  const fill = (i: number) => fixture.run(master, 'SETRANGE', `large${i}`, '500000', 'x');
  for (let i = 0; i < 20; i++) await fill(i);
  for (const policy of ['noeviction', 'volatile-lru']) {
    await set(master, 'maxmemory', '8mb', 'maxmemory-policy', policy);
    expect(await write()).toContain('OOM');
    expect(await status()).toMatchObject({ causes: ['memory-full'], health: { level: 'error' } });
  }
  await set(master, 'maxmemory-policy', 'allkeys-lru');
  expect((await status()).causes).toEqual([]);
  await set(master, 'maxmemory', '0');
  await fixture.run(master, 'FLUSHALL');
});

test('a master at maxclients gets no repair, whether or not we are connected', async () => {
  const other = secondConnection();
  try {
    await other.run(['CONFIG', 'SET', 'maxclients', '2']);
    expect((await status()).causes).toEqual(['too-many-clients']);
    await other.run(['CLIENT', 'KILL', 'TYPE', 'normal']);
    const { findings, topology } = await status();
    expect(topology.nodes[0]?.pollResult.kind).toBe('unreachable');
    expect(findings.map(({ rule }) => rule)).toEqual(['too-many-clients']);
    expect(repairableFindings(findings)).toEqual([]);
  } finally {
    await other.run(['CONFIG', 'SET', 'maxclients', '1000']);
    other.close();
  }
  await healthyAgain();
});

test('an endless script is the cause, and the missing master its symptom', async () => {
  await set(master, 'busy-reply-threshold', '50');
  const other = secondConnection();
  const script = other.run(['EVAL', 'while true do end', '0'], 60_000).catch(String);
  await expect.poll(write, WAIT).toContain('BUSY');
  const { causes, findings } = await status();
  await fixture.run(master, 'SCRIPT', 'KILL');
  expect(await script).toContain('killed');
  other.close();
  expect(causes).toEqual(['busy-script']);
  expect(findings[1]).toMatchObject({
    rule: 'no-master',
    causedBy: findings[0]?.id,
    remedy: { kind: 'advice' },
  });
});

test('paused writes are found', async () => {
  await fixture.run(master, 'CLIENT', 'PAUSE', '60000', 'WRITE');
  const { causes } = await status();
  await fixture.run(master, 'CLIENT', 'UNPAUSE');
  expect(causes).toEqual(['writes-paused']);
});

test('a read-only default user is a problem only if no other user may write', async () => {
  await fixture.run(master, 'ACL', 'SETUSER', 'default', '-@write');
  expect((await status()).causes).toEqual(['writes-denied']);
  await fixture.run(master, 'ACL', 'SETUSER', 'app', 'on', '>secret', '~app:*', '+@write');
  expect((await status()).causes).toEqual([]);
  await fixture.run(master, 'ACL', 'DELUSER', 'app');
  await fixture.run(master, 'ACL', 'SETUSER', 'default', '+@all');
});

test('a replica that stays behind is not in sync', async () => {
  await fixture.run(replica, 'CLIENT', 'PAUSE', '60000', 'WRITE');
  await write();
  const { causes, topology } = await status();
  await fixture.run(replica, 'CLIENT', 'UNPAUSE');
  expect(causes).toEqual(['replica-behind']);
  expect(render(describeNode(topology.nodes[1] as NodeSnapshot, topology))).toMatch(/\d+ B behind$/);
  await healthyAgain();
});

test('a loop of full synchronizations is found from the log, until the limit is raised', async () => {
  await set(master, 'repl-backlog-size', '16kb', 'client-output-buffer-limit', 'replica 64kb 0 0');
  for (let i = 0; i < 3; i++) {
    await fixture.run(master, 'SET', 'large', 'x'.repeat(1_000_000));
    await expect.poll(() => fixture.run(master, 'WAIT', '1', '1000'), WAIT).toBe(1);
  }
  const { causes, findings } = await status();
  expect(causes).toEqual(['sync-loop']);
  expect(findings[0]?.remedy).toMatchObject({ repair: { kind: 'enlargeReplicaBuffer' } });
  await set(master, 'client-output-buffer-limit', 'replica 256mb 64mb 60');
  expect((await status()).causes).toEqual([]);
});

test('a server that is loading is left to finish', async () => {
  await fixture.run(master, 'EVAL', 'for i = 1, 20000 do redis.call("SET", i, redis.sha1hex(i)) end', '0');
  await set(master, 'key-load-delay', '2000', 'loading-process-events-interval-bytes', '1024');
  const reload = shell(master, `redis-cli -p ${master.port} DEBUG RELOAD`);
  await expect.poll(write, WAIT).toContain('LOADING');
  const { causes, findings } = await status();
  await set(master, 'key-load-delay', '0');
  await reload;
  expect([causes, repairableFindings(findings)]).toEqual([['loading'], []]);
});

test('a node that exits at its start is quoted without its secrets, even if nothing else runs', async () => {
  await shell(master, 'echo requirepas s3cret >> /data/redis.conf');
  await docker('restart', requireContainer(master).name);
  await docker('wait', requireContainer(master).name);
  await expect.poll(async () => (await status()).causes, WAIT).toEqual(['exited']);
  await docker('stop', requireContainer(replica).name);
  const diagnosis = await status();
  expect(render(diagnosis.health.sentence)).toContain(
    `${master.name} exited: it does not recognize a setting`,
  );
  expect(diagnosis.findings[0]?.evidence[0]?.content).toContain("'requirepas •••'");
  expect(JSON.stringify(diagnosis)).not.toContain('s3cret');
});
