import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { killContainer, startContainer } from '../../../../src/core/docker/containers/containers';
import { removeUnstartedHelpersOfVolume } from '../../../../src/core/docker/containers/helper-container';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import { readChangeNotes } from '../../../../src/core/docker/records/change-notes';
import {
  createVolume,
  listVolumesWithLabel,
  removeVolume,
} from '../../../../src/core/docker/volumes/volumes';
import { DATA_CONF_PATH } from '../../../../src/core/model/config/node-paths';
import { ignoreErrors, isFailure } from '../../../../src/core/model/failure';
import type { TemporaryChangeNote } from '../../../../src/core/model/observed/change-note';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { TopologyLocks } from '../../../../src/core/sessions/topology-locks';
import { LABEL } from '../../../../src/core/stored/labels';
import { beginLockoutCommands, createRestoreLoaderUser } from '../../../../src/topologies/lockout/lockout';
import { undoAllLeftoverChanges } from '../../../../src/ui/topologies/undo-left-changes';
import { cli, start, succeed } from '../../../fixtures/command-line';
import { node } from '../../../fixtures/fixture';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

vi.setConfig({ testTimeout: 120_000 });

const { fixture, create } = topologiesPerTest();

const run = (at: NodeSnapshot, line: string): Promise<unknown> => fixture.run(at, ...line.split(' '));

const setting = async (at: NodeSnapshot, name: string): Promise<unknown> =>
  ((await run(at, `CONFIG GET ${name}`)) as string[])[1];

const notesOf = async ({ id }: TopologySnapshot): Promise<TemporaryChangeNote[]> =>
  (await readChangeNotes(await fixture.engine())).filter(({ topology }) => topology === id);

async function status({ name }: TopologySnapshot): Promise<string> {
  const { stdout, stderr } = await cli('status', name);
  return stdout + stderr;
}

async function kill(child: ChildProcess): Promise<void> {
  const exited = once(child, 'exit');
  child.kill('SIGKILL');
  await exited;
}

async function begin(t: TopologySnapshot, at: NodeSnapshot, change: string): Promise<ChildProcess> {
  const script = join(__dirname, 'change-until-killed.ts');
  const child = spawn(process.execPath, ['--import', 'tsx', script, t.id, at.id, change], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  return child;
}

/** As `docker volume prune --all` does, but only with the volumes of this topology. */
async function pruneVolumes({ id }: TopologySnapshot): Promise<void> {
  const engine = await fixture.engine();
  for (const { name } of await listVolumesWithLabel(engine, `${LABEL.topology}=${id}`))
    await removeVolume(engine, name).catch(ignoreErrors(isFailure));
}

async function single(): Promise<{ t: TopologySnapshot; server: NodeSnapshot }> {
  const t = await create('replication', 'redis:8.0', { replicas: 0 });
  return { t, server: node(t, () => true) };
}

test('after a killed shard removal and a prune, and after a killed comparison, “status” sets the settings back', async () => {
  const t = await create('cluster', 'redis:8.0', { masters: 4, replicasPerMaster: 0 });
  const leaver = node(t, ({ shard }) => shard === 3);
  const migration = 'cluster-allow-replica-migration';
  const { child } = start('remove-node', t.name, leaver.name, '--yes');
  await expect.poll(() => setting(leaver, migration), { timeout: 60_000, interval: 10 }).toBe('no');
  await kill(child);
  await pruneVolumes(t);
  expect(await status(t)).toContain(`previous values again: ${migration}.`);
  expect(await setting(leaver, migration)).toBe('yes');

  const reads = 'cluster-allow-reads-when-down';
  const first = node(t, ({ shard }) => shard === 0);
  await run(first, 'CLUSTER DELSLOTS 0');
  await expect.poll(() => run(first, 'CLUSTER INFO'), { timeout: 10_000 }).toContain('cluster_state:fail');
  await kill(await begin(t, first, 'compare'));
  expect(await setting(first, reads)).toBe('yes');
  await status(t);
  expect([await setting(first, reads), await notesOf(t)]).toEqual(['no', []]);
});

test('settings stay while their process lives; afterwards, a window sets back those that the user has not changed, also in the file', async () => {
  const { t, server } = await single();
  await run(server, 'CONFIG SET maxmemory-policy allkeys-lru');
  const child = await begin(t, server, 'memory');
  await status(t);
  expect(await setting(server, 'maxmemory')).toBe('1');
  await run(server, 'CONFIG SET maxmemory-policy volatile-ttl');
  await run(server, 'CONFIG REWRITE');
  await kill(child);

  await fixture.see(t.id, 'the changes are left', 20_000, (now) => now.temporaryChanges === 'left');
  const said: string[] = [];
  await undoAllLeftoverChanges({
    locks: new TopologyLocks(() => 'a window'),
    monitor: fixture.monitor,
    notify: (what) => void said.push(render(what)),
  });
  expect(said).toEqual([expect.stringMatching(/previous values again: maxmemory\.$/)]);
  expect(await setting(server, 'maxmemory')).toBe('0');
  expect(await setting(server, 'maxmemory-policy')).toBe('volatile-ttl');
  const file = await readContainerFile(await fixture.engine(), requireContainer(server).id, DATA_CONF_PATH);
  expect(String(file)).not.toMatch(/^maxmemory 1$/m);
  expect(await fixture.leftovers(t.id)).not.toContainEqual(expect.stringContaining('-changes-'));
});

describe('a node that was killed by a process that was killed too', () => {
  async function killedWithSettings(): ReturnType<typeof single> {
    const { t, server } = await single();
    await run(server, 'CONFIG SET notify-keyspace-events Ex timeout 70 masterauth top-secret');
    await run(server, 'ACL SETUSER shop on >top-secret ~shop:* +@read');
    await kill(await begin(t, server, 'restart'));
    await killContainer(await fixture.engine(), requireContainer(server).id, 'SIGKILL');
    return { t, server };
  }

  test('gets its settings and users back at its start, also after prunes; no label has a password', {
    tags: ['core'],
  }, async () => {
    const { t, server } = await killedWithSettings();
    await status(t);
    await pruneVolumes(t);
    const [note] = await notesOf(t);
    expect(JSON.stringify(note)).not.toMatch(/top-secret|[\da-f]{64}"\]|shop/);
    // As `docker container prune` does.
    await removeUnstartedHelpersOfVolume(await fixture.engine(), note?.volume ?? '');
    await succeed('start', t.name);
    await fixture.monitor.relistTopologies();
    expect(await setting(server, 'timeout')).toBe('70');
    expect(await setting(server, 'masterauth')).toBe('top-secret');
    expect(await run(server, 'ACL LIST')).toContainEqual(
      expect.stringMatching(/^user shop on .*#\w{64} ~shop:\*/),
    );
    expect(await notesOf(t)).toEqual([]);
  });

  test('keeps what the user has set since starting it with Docker, and “status” names what may be missing', async () => {
    const { t, server } = await killedWithSettings();
    await startContainer(await fixture.engine(), requireContainer(server).id);
    await fixture.monitor.relistTopologies();
    await expect.poll(() => run(server, 'CONFIG SET timeout 5'), { timeout: 20_000 }).toBe('OK');
    expect(await status(t)).toMatch(
      /has them again: user shop\..*were not set back.*notify-keyspace-events/s,
    );
    expect(await setting(server, 'timeout')).toBe('5');
    expect(await run(server, 'ACL USERS')).toContain('shop');
  });
});

test('the lockout and the compression that a killed restore of release 2.0.0 has left are undone', async () => {
  const { t, server } = await single();
  const { user, passwordHash } = createRestoreLoaderUser();
  const users = new Map([['default', ['on', 'nopass', '~*', '+@all']]]);
  const commands = beginLockoutCommands(users, { name: user, passwordHash, permissionsFrom: 'default' }, [
    '-@write',
  ]);
  for (const command of commands.flat()) await fixture.run(server, ...command);
  await run(server, 'CONFIG SET rdbcompression no');
  const lockout = { loader: user, nodes: [{ id: server.id, compression: 'yes' }] };
  const record = { source: 'b', creator: `${t.id}-work-1`, at: 1, lockout, topology: t.id };
  await createVolume(await fixture.engine(), {
    name: `redis-topology-lab-restore-${t.id}`,
    labels: { [LABEL.topology]: t.id, [LABEL.restoreRecord]: JSON.stringify(record) },
  });
  expect(await status(t)).toContain('They can read and write again.');
  expect([await run(server, 'SET a 1'), await setting(server, 'rdbcompression')]).toEqual(['OK', 'yes']);
  expect(await notesOf(t)).toEqual([]);
});
