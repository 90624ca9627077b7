import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { text } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { createSeedLoader } from '../../../../src/topologies/backup/seed';
import { setUpTopology } from '../../../../src/topologies/create/create';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { waitUntilTopologyReady } from '../../../../src/topologies/up/bring-up';
import { AppFixture } from '../../../fixtures/app-fixture';
import { pollTopology, work } from '../../../fixtures/fixture';
import { dataSet } from '../../../fixtures/generated-data/data-set';
import { dataPorts } from '../../../fixtures/generated-data/round-trip';
import { type Contents, differences, readData, writeData } from '../../../fixtures/generated-data/servers';
import { pathOf } from '../../../fixtures/restore-path';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new AppFixture();
const folder = mkdtempSync(join(tmpdir(), 'seed-'));
const docker = (...args: string[]) => execFileSync('docker', args, { maxBuffer: 2 ** 28 });

/** What a server of its own saves, after `fill` has written to it. */
async function snapshotOf(image: string, fill: (t: TopologySnapshot) => Promise<unknown>): Promise<Buffer> {
  const t = await fixture.create(await fixture.spec('replication', image, { replicas: 1 }));
  await fill(t);
  await fixture.run(fixture.master(t.id), 'SAVE');
  const content = docker('exec', requireContainer(fixture.master(t.id)).id, 'cat', '/data/dump.rdb');
  await removeTopologyResources(await fixture.engine(), t.id);
  return content;
}

async function seeded(spec: Spec, content: Buffer, operation = work()) {
  const path = join(folder, `${spec.name}.rdb`);
  writeFileSync(path, content);
  const loadData = await createSeedLoader(fixture.app, { paths: [path] });
  const id = await setUpTopology(fixture.app, spec, undefined, operation, undefined, { loadData });
  onTestFinished(async () => removeTopologyResources(await fixture.engine(), id), 60_000);
  await pollTopology(fixture.monitor, id);
  expect(readFileSync(path).equals(content)).toBe(true);
  const wasTried = operation.steps.includes(`Loading ${spec.name}.rdb`);
  return {
    t: fixture.get(id),
    way: wasTried ? 'imported' : pathOf(operation),
    summary: operation.steps.at(-1),
  };
}

const pair = (changes: Partial<Spec> = {}) =>
  fixture.spec('replication', 'redis:8.0', { replicas: 1, ...changes });
const valuesOn = (t: TopologySnapshot) => Promise.all(t.nodes.map((one) => fixture.run(one, 'GET', 'kept')));

/** Has `kept`, and an expired key in database 9. */
let small: Buffer;

beforeAll(async () => {
  small = await snapshotOf('redis:8.0', async ({ id }) => {
    const master = fixture.master(id);
    docker(
      'exec',
      requireContainer(master).id,
      'redis-cli',
      '-p',
      String(master.port),
      'DEBUG',
      'SET-ACTIVE-EXPIRE',
      '0',
    );
    const script = `redis.call('SET', 'kept', 'value') redis.call('SELECT', 9) redis.call('PSETEX', 'gone', 1, 'v')`;
    await fixture.run(master, 'EVAL', script, '0');
  });
});
afterAll(() => rmSync(folder, { recursive: true }));

testRows<[TopologyShape, string, string, number, Partial<Spec>]>([
  forRelease(['replication', 'redis:7.0', 'redis:7.0', 7, { replicas: 2, persistence: 'aof' }]),
  ['replication', 'redis:7.0', 'valkey/valkey:9.1', 11, { replicas: 0, persistence: 'rdb' }],
  forRelease(['sentinel', 'redis:8', 'redis:8', 17, { replicas: 1, persistence: 'aof', downAfterMs: 5000 }]),
])(
  '%s, from %s to %s: generated data arrives whole, and outlasts a crash',
  async (shape, from, to, seed, changes) => {
    let wanted: Contents = new Map();
    const content = await snapshotOf(from, async (source) => {
      await writeData(dataPorts(source), (features) => dataSet(seed, features));
      wanted = await readData(dataPorts(source));
    });
    const { t, way } = await seeded(await fixture.spec(shape, to, changes), gzipSync(content));
    expect(way).toBe('snapshots');
    expect(differences(wanted, await readData(dataPorts(t)), 0)).toEqual([]);
    await fixture.expectHealthy(t.id);

    // The master alone, so that no replica makes up for its files.
    const master = fixture.master(t.id);
    await killNodes(
      { monitor: fixture.monitor, operation: work() },
      t.nodes.map(({ id }) => id),
    );
    docker('start', requireContainer(master).id);
    await expect
      .poll(async () => differences(wanted, await readData([master.port]), 0), { timeout: 30_000 })
      .toEqual([]);
    await pollTopology(fixture.monitor, t.id);
    const [, foreignId = ''] = /repl-id.([0-9a-f]{40})/s.exec(content.toString('latin1', 0, 500)) ?? [];
    expect(await fixture.run(master, 'INFO', 'replication')).not.toContain(foreignId);
  },
);

test('expired keys are counted, and without persistence a crash leaves nothing', {
  tags: ['release'],
}, async () => {
  const { t, way, summary } = await seeded(await pair({ persistence: 'none' }), small);
  expect([way, summary]).toEqual(['snapshots', `Imported ${t.name}.rdb: 1 key; 1 more had expired`]);
  expect(await valuesOn(t)).toEqual(['value', 'value']);
  await killNodes(
    { monitor: fixture.monitor, operation: work() },
    t.nodes.map(({ id }) => id),
  );
  await fixture.startAll(t.id);
  await waitUntilTopologyReady(fixture.app, fixture.get(t.id), work());
  expect(await valuesOn(t)).toEqual([null, null]);
});

test('the values of a module are loaded, and can be searched on the replica', {
  tags: ['release'],
}, async () => {
  const content = await snapshotOf('redis:8.0', async ({ id }) => {
    for (const line of ['FT.CREATE books SCHEMA title TEXT', 'FT.ADD books first 1 FIELDS title dune'])
      await fixture.run(fixture.master(id), ...line.split(' '));
  });
  const { t, way } = await seeded(await pair(), content);
  expect(way).toBe('snapshots');
  for (const one of t.nodes)
    expect(await fixture.run(one, 'FT.SEARCH', 'books', 'dune', 'NOCONTENT')).toEqual([1, 'first']);
});

testRows<[string, Partial<Spec>, boolean]>([
  forRelease(['the master exits on a database that it lacks', { extraConfig: ['databases 2'] }, true]),
  ['memory is limited', { maxmemoryMb: 100 }, true],
  forRelease(['the master ignores checksums', { extraConfig: ['rdbchecksum no'] }, true]),
  forRelease(['the file has no checksum', {}, false]),
])('a seed is imported instead of loaded directly if %s', async (_, changes, hasChecksum) => {
  const content = hasChecksum ? small : Buffer.from(small).fill(0, small.length - 8);
  const { t, way } = await seeded(await pair(changes), content);
  expect([way, ...(await valuesOn(t))]).toEqual(['imported', 'value', 'value']);
  await fixture.expectHealthy(t.id);
});

test('a seed is imported instead of loaded directly if a replica cannot be asked for its login', {
  tags: ['release'],
}, async () => {
  const asking = vi
    .spyOn(fixture.monitor, 'connectionTo')
    .mockRejectedValueOnce(new Failure(text('no route')));
  onTestFinished(() => asking.mockRestore());
  const { t, way } = await seeded(await pair(), small);
  expect([way, ...(await valuesOn(t))]).toEqual(['imported', 'value', 'value']);
});

test('a changed byte is reported, and leaves nothing', async () => {
  const spec = await pair();
  const damaged = Buffer.from(small);
  damaged.write('V', damaged.indexOf('value'));
  await expect(seeded(spec, damaged)).rejects.toThrow(/checksum|CRC/);
  expect(await fixture.leftovers(spec.name)).toEqual([]);
});

testRows([forRelease(['Copying']), ['is loading its snapshot'], forRelease(['Waiting for the nodes'])])(
  'canceling at “%s” leaves nothing',
  async (part) => {
    const spec = await pair();
    const operation = work((step, cancel) => {
      if (step.includes(part)) cancel();
    });
    await expect(seeded(spec, small, operation)).rejects.toThrow(Cancelled);
    expect(await fixture.leftovers(spec.name)).toEqual([]);
  },
);
