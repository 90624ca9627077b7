import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { formatTopologyFile } from '../../../src/topologies/topology-file/topology-file';
import { cli } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';

const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'down-'));
afterAll(async () => {
  rmSync(folder, { recursive: true });
  await fixture.dispose();
});

test('a file removes what was created from it, and nothing else of the same name', async () => {
  const spec = await fixture.spec('replication', 'redis:8.0', { replicas: 0 });
  onTestFinished(async () => void (await cli('down', spec.name)));
  const [own = '', other = ''] = ['own', 'other'].map((name) => join(folder, `${name}.redis-topology.json`));
  for (const file of [own, other]) writeFileSync(file, formatTopologyFile(spec));
  const listed = async () => {
    await fixture.monitor.relistTopologies();
    return fixture.monitor.store.topologies.filter(({ name }) => name === spec.name);
  };
  const expectRefusal = async (file: string): Promise<void> => {
    expect(await cli('down', file)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`There is no record that ${spec.name} was created from ${file}`),
    });
    expect(await listed()).toMatchObject([{ nodes: [{ container: { state: 'running' } }] }]);
  };

  await fixture.create(spec);
  await expectRefusal(own);
  expect(await cli('down', spec.name)).toMatchObject({ code: 0 });

  expect(await cli('up', own)).toMatchObject({ code: 0 });
  await expectRefusal(other);
  expect(await cli('down', own)).toMatchObject({ code: 0 });
  expect(await listed()).toEqual([]);
});
