import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text as textOf } from 'node:stream/consumers';
import { Redis } from 'ioredis';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startTopologyInProcess } from '../../../src/cli/library/start-topology';
import { countSlots } from '../../../src/core/model/slot-ranges';
import { text } from '../../../src/core/model/text';
import { createHeadlessApplication } from '../../../src/features';
import { savedVolumes } from '../../fixtures/backup-remains';
import { Fixture, work } from '../../fixtures/fixture';
import { projectDir } from '../../lab/paths';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

const wanted = { image: 'redis:8.0', replicas: 1 };

test('a topology is removed although a test that ran out of time is still failing it over', {
  tags: ['release'],
}, async () => {
  let onStep: () => void = () => {};
  const redis = await startTopologyInProcess({ ...wanted, onStep: () => onStep() });
  const begun = new Promise<void>((resolve) => {
    onStep = resolve;
  });
  const failover = redis.failover().catch(() => {});
  await begun;
  await redis.remove();
  await failover;
  expect(await fixture.leftovers(redis.name)).toEqual([]);
});

/** Says the name of its topology, and removes it when it is told to. */
const PROGRAM = `
const { startTopology } = require('./src/cli/library/start-topology');
startTopology(${JSON.stringify(wanted)}).then((redis) => {
  console.log(redis.name);
  process.stdin.once('end', () => redis.remove().catch((error) => console.log(error.message))).resume();
});`;

test('a process that cannot remove its topology ends all the same, and the next one removes it', {
  tags: ['release'],
}, async () => {
  const child = spawn(process.execPath, ['--import', 'tsx', '-e', PROGRAM], { cwd: projectDir });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [said] = await once(child.stdout, 'data');
  const name = String(said).trim();
  await fixture.monitor.refresh();
  const topology = fixture.monitor.store.topologies.find((one) => one.name === name);
  if (!topology) throw new Error(`no topology ${name}`);
  const { locks } = createHeadlessApplication(fixture.monitor, 'another process', '1.0.0');
  const rest = textOf(child.stdout);
  await locks.whileLocked(fixture.monitor, topology, text('Testing'), work(), async () => {
    child.stdin.end();
    await once(child, 'exit');
  });
  expect(await rest).toContain(`${name} is busy: Testing`);
  expect(await fixture.leftovers(name)).not.toEqual([]);
  await (await startTopologyInProcess(wanted)).remove();
  expect(await fixture.leftovers(name)).toEqual([]);
});

test('a test chooses the password, moves slots, restarts a node, drills and reads logs', async () => {
  const password = 'chosen by a test';
  const redis = await startTopologyInProcess({
    ...wanted,
    shape: 'cluster',
    masters: 2,
    replicas: 0,
    password,
  });
  onTestFinished(() => redis.remove());
  expect(redis.password).toBe(password);
  const [first = '', second = ''] = (await redis.status()).map(({ name }) => name);
  expect(await redis.reshard({ how: 'move', to: second, slots: 10 })).toMatchObject({
    outcome: 'done',
    slotsMoved: 10,
  });
  expect((await redis.status()).map(({ slots }) => countSlots(slots))).toEqual([8182, 8202]);

  await redis.restart(first);
  await redis.ready();
  expect((await redis.logs(first)).match(/Ready to accept connections/g)).toHaveLength(2);
  expect(await redis.logs(undefined, { tail: 1 })).toMatch(
    new RegExp(`^${first} \\| .+\\n${second} \\| .+$`),
  );

  const drill = await redis.drill({ node: second, fault: 'maxmemory' });
  expect(drill).toMatchObject({ recovered: true, lostWrites: 0, report: expect.stringContaining('OOM') });
  expect(drill.longestOutageMs).toBeGreaterThan(0);
  await redis.remove();
  await expect(redis.kill('master')).rejects.toThrow(`${redis.name} has been removed`);
});

test('a test changes the version under its client, and no backup outlives it', {
  tags: ['release'],
}, async () => {
  const redis = await startTopologyInProcess({ image: 'redis:7.0', replicas: 0 });
  onTestFinished(() => redis.remove());
  // The server is away for a moment.
  const client = new Redis(redis.url, { maxRetriesPerRequest: null }).on('error', () => {});
  onTestFinished(() => client.disconnect());
  await client.set('kept', 'yes');
  await expect(redis.apply({ firstPort: 7777 })).rejects.toThrow('only be set when a topology is created');
  const applied = await redis.apply({ image: 'redis:8.0' });
  expect(applied.differences).toEqual([{ field: 'image', from: 'redis:7.0', to: 'redis:8.0' }]);
  expect(JSON.stringify(applied)).not.toMatch(/backup|backed up/i);
  expect(await client.info('server')).toContain('redis_version:8.0');
  expect(await client.get('kept')).toBe('yes');
  expect(await savedVolumes(await fixture.engine(), redis.name)).toEqual([]);
});

test('a start gives up a stopped master’s writes only with acceptLoss', async () => {
  const redis = await startTopologyInProcess({ image: 'redis:8.0', shape: 'sentinel', replicas: 1 });
  onTestFinished(() => redis.remove());
  const nodes = await redis.status();
  const [master, replica] = ['master', 'replica'].map((role) => nodes.find((one) => one.role === role));
  const send = async (port: number | undefined, command: string, ...args: string[]) => {
    const client = new Redis(port ?? Number.NaN, '127.0.0.1');
    return client.call(command, ...args).finally(() => client.disconnect());
  };
  await redis.stop('replica');
  await send(master?.port, 'SET', 'k', 'v');
  await redis.stop('master');
  await redis.start('replica');
  const priority = () => send(replica?.port, 'CONFIG', 'GET', 'replica-priority');
  expect(await priority()).toEqual(['replica-priority', '0']);
  await redis.stop(String(replica?.name));
  await redis.start(String(replica?.name), { acceptLoss: true });
  expect(await priority()).toEqual(['replica-priority', '100']);
});
