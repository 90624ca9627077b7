import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { HttpLoadGenerator } from '../../../../src/drills/drill/with-programs/request-load';

test('a web server that is slow to recover gets the time that an early demotion has saved', {
  tags: ['long'],
}, async () => {
  let count = 0;
  const server = createServer((_, response) => {
    count++;
    response.writeHead(count > 1 && count < 16 ? 503 : 200).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const load = new HttpLoadGenerator(new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`));
  onTestFinished(() => {
    load.stop();
    server.close();
  });
  await load.start(5000, { signal: NEVER_ABORTED, reportStep() {} });
  await once(server, 'request');
  expect((await load.finish(0, NEVER_ABORTED)).summary).toMatchObject({ failed: 14, recovered: true });
});
