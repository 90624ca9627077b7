// @module-tag docker

import { afterAll, expect } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { requireContainer } from '../../../../src/core/model/topology';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { startNodes, stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { derivedImage, removeImage } from './derived-image';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

testRows([
  ['1001', '999 0'],
  forRelease(['1001:1002', '999 1002']),
  forRelease(['nobody', '999 65534']),
  forRelease(['redis', '999 999']),
  forRelease(['root', '999 999']),
])('the server of an image with USER %s runs as “%s”, and keeps its data', async (user, runsAs) => {
  const image = await derivedImage([`USER ${user}`]);
  try {
    const { id } = await fixture.create(await fixture.spec('replication', image, { replicas: 0 }));
    try {
      const master = node(fixture.get(id), (one) => one.intendedRole === 'master');
      const { stdout } = await execInContainer(await fixture.engine(), requireContainer(master).id, [
        'stat',
        '-c',
        '%u %g',
        '/proc/1',
      ]);
      expect(stdout.trim()).toBe(runsAs);
      for (const command of [['SET', 'k', 'v'], ['SAVE'], ['CONFIG', 'REWRITE']])
        expect(await fixture.run(master, ...command)).toBe('OK');
      await stopNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
      await startNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
      await expect.poll(() => fixture.run(master, 'GET', 'k'), { timeout: 30_000 }).toBe('v');
    } finally {
      await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
    }
  } finally {
    await removeImage(image);
  }
});
