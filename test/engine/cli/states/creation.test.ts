import { afterAll, afterEach, expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { nodeCount } from '../../../../src/core/model/spec';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { parseSpecFromFile } from '../../../../src/topologies/topology-file/topology-file';
import { forRelease, testRows } from '../../../fixtures/variants';
import { mustRun, runInProcess } from './in-process';
import { Stage } from './stage';
import { createUntil, killedAt, optionsFor, STATES } from './states';
import { docker } from './subject';

const stage = new Stage();
afterEach(() => stage.clear());
afterAll(() => stage.dispose());

test('up finishes a creation that was killed when it had only a network', { tags: ['release'] }, async () => {
  const spec = await stage.spec('replication', { replicas: 0 });
  await createUntil(stage, spec, '(1 of');
  expect(await stage.fixture.leftovers(spec.name)).toEqual([`network ${spec.name}`]);
  await mustRun('up', spec.name, ...optionsFor(spec));
  expect(await (await stage.find(spec)).withRole('master')).toHaveLength(1);
});

test('up finishes a creation that was killed between two containers, as it was asked for then', {
  tags: ['release'],
}, async () => {
  const spec = await stage.spec('replication', { replicas: 3, maxmemoryMb: 32 });
  const subject = await killedAt(stage, spec, '(4 of');
  // Until the lease of the killed process has lapsed, it may still be at work.
  await expect.poll(async () => (await subject.look())?.state, { timeout: 20_000 }).toBe('partial');
  await mustRun('up', spec.name);
  const { nodes, spec: now } = requireTopologyExists(await subject.look());
  expect(nodes.map(observedRole)).toEqual(['master', 'replica', 'replica', 'replica']);
  expect(now).toEqual(spec);
});

testRows([forRelease(['running']), ['removed']])(
  'up keeps a key in an unfinished topology whose node is %s',
  async (node) => {
    const spec = await stage.spec('replication', { replicas: 3 });
    // No step lies between the start of the first container and the creation of the last.
    const subject = await killedAt(stage, spec, 'Connecting');
    const last = requireContainer(requireTopologyExists(subject.created.nodes.at(-1)));
    await docker('rm', '-f', last.id);
    await docker('volume', 'rm', `${last.volumeName}`);
    await expect.poll(() => subject.withRole('master')).not.toEqual([]);
    const master = requireTopologyExists((await subject.withRole('master'))[0]);
    await subject.send(master, 'SET', 'order', '1');
    const { id, volumeName } = requireContainer(master);
    if (node === 'removed') {
      await docker('stop', id);
      await docker('rm', id);
    }
    const before = await subject.containers();
    const { code, output } = await runInProcess('up', spec.name);
    expect([code, output]).toEqual([1, expect.stringContaining('Remove it, which deletes its data')]);
    expect(await subject.containers()).toEqual(before);
    expect(await stage.fixture.leftovers(spec.name)).toContain(`volume ${volumeName}`);
  },
);

test('a node whose container was removed is still exported and explained', { tags: ['core'] }, async () => {
  const subject = await STATES.healthy.reach(stage, 'replication');
  const { name, spec } = subject;
  const removed = subject.replica(-1);
  await docker('rm', '-f', removed);
  const file = await mustRun('export', name, '--format', 'topology');
  expect(nodeCount(parseSpecFromFile(file, 'exported.redis-topology.json'))).toBe(nodeCount(spec));
  const script = await mustRun('export', name, '--format', 'script');
  expect(script.match(/ -p "?127\.0\.0\.1:/g)).toHaveLength(nodeCount(spec));
  expect(await mustRun('explain', name)).toContain(`${removed}\` | container removed`);
  const { output } = await runInProcess('cli', name, '--node', removed, 'PING');
  expect(output).toContain(`The container ${removed} was removed. Use “start”.`);
});
