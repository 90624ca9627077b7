// @module-tag posix
// @module-tag long
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createApplication } from '../../../../src/cli/core/application';
import { silentLog } from '../../../../src/core/model/log';
import { render } from '../../../../src/core/model/text';
import { timeLimits } from '../../../../src/core/time-limits';

test('a local engine that is slow to wake up is waited for, and the user is told', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'));
  let awakeAt: number | undefined;
  const server = createServer(({ url = '' }, response) => {
    awakeAt ??= Date.now() + timeLimits.engineCheck + 2000;
    if (url.includes('/events')) return response.flushHeaders();
    const body = url.includes('/version')
      ? { Version: '29.1.0', Os: 'linux' }
      : url.includes('/volumes')
        ? { Volumes: [] }
        : [];
    setTimeout(() => response.end(JSON.stringify(body)), Math.max(0, awakeAt - Date.now()));
  });
  await new Promise<void>((done) => server.listen(join(folder, 's'), done));
  const told: string[] = [];
  const app = createApplication(
    { engine: `unix://${join(folder, 's')}`, notify: (what) => void told.push(render(what)) },
    silentLog,
  );
  onTestFinished(async () => {
    await app.close();
    server.closeAllConnections();
    await new Promise((done) => server.close(done));
    rmSync(folder, { recursive: true });
  });
  await app.monitor.connect();
  expect(app.monitor.store.engineStatus).toMatchObject({ kind: 'ready', version: '29.1.0' });
  expect(told).toEqual([expect.stringMatching(/Waiting up to 30 s .* waking up/)]);
});
