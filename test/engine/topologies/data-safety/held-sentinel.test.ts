// @module-tag release
// @module-tag docker
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { postponeSentinelFailover } from '../../../../src/topologies/promotion-blocks/promotion-blocks';
import { releasePromotionBlocks } from '../../../../src/topologies/promotion-blocks/release-promotion-blocks';
import { work } from '../../../fixtures/fixture';
import { UserProject } from '../../../fixtures/user-project';

test('a sentinel whose connection to the master hangs gets its timeout back only once it has a reply', async () => {
  const project = await UserProject.create();
  await project.pair();
  const { mount } = await project.config(
    `port 6379\nsentinel monitor main ${await project.ip('a')} 6379 1\nsentinel down-after-milliseconds main 10000\n`,
  );
  await project.service('s', 'redis-server /conf/server.conf --sentinel', { mount });
  await project.says('s', 'INFO sentinel', /slaves=1/);
  const topology = await project.look('a');
  await postponeSentinelFailover(project.monitor, topology);
  // The sentinel's next PUBLISH blocks its connection, while the master still answers us.
  await project.cli('a', 'CLIENT', 'PAUSE', '28000', 'WRITE');
  const pause = sleep(28_000);
  await project.says('s', 'SENTINEL MASTER main', /last-ping-sent\n\d{4}/);
  expect(await releasePromotionBlocks({ monitor: project.monitor, operation: work() }, topology.id)).toEqual(
    [],
  );
  await pause;
  expect(await project.docker('logs', project.name('s'))).not.toContain('+sdown master');
  expect(await project.cli('s', 'SENTINEL', 'MASTER', 'main')).toContain('down-after-milliseconds\n10000');
}, 120_000);
