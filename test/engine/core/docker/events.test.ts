// @module-tag core
// @module-tag prefer-docker

import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import { startContainer, stopContainer } from '../../../../src/core/docker/containers/containers';
import { followLogs } from '../../../../src/core/docker/containers/logs';
import { engineConnectionProblemOf } from '../../../../src/core/docker/engine-errors';
import { type EngineEvent, watchEngineEvents } from '../../../../src/core/docker/events';
import { execInContainer, openExecStream } from '../../../../src/core/docker/exec/exec';
import { RESTORE_VOLUME_PREFIX } from '../../../../src/core/docker/records/restore-records';
import { Wire } from '../../../lab/engines/wire';
import { type Lab, openLab } from './lab';

let lab: Lab;

beforeAll(async () => {
  lab = await openLab();
});
afterAll(() => lab.cleanUp());

async function until(condition: () => boolean): Promise<void> {
  for (const end = Date.now() + 10_000; !condition(); await sleep(10)) {
    if (Date.now() > end) throw new Error(`still not true: ${condition}`);
  }
}

/** The engine over a connection that can break. */
async function proxy() {
  const wire = await Wire.to(lab.engine.endpoint.host.replace('unix://', ''));
  const host = `tcp://127.0.0.1:${wire.port}`;
  return { wire, engine: createEngineClient({ id: 'p', name: 'p', host, source: 'setting' }) };
}

test('the watch delivers engine events, loses none while the connection is broken, and ends on dispose', async () => {
  const { wire, engine } = await proxy();
  const events: EngineEvent[] = [];
  let connected = 0;
  const troubles: unknown[] = [];
  const watch = watchEngineEvents(
    engine,
    {
      onEvent: (event) => events.push(event),
      onConnected: () => {
        connected++;
      },
      onError: (error) => troubles.push(error),
    },
    // The connection for pings belongs to the engine, and would outlast the watch.
    { pings: { intervalMs: 600_000, timeoutMs: 20_000 } },
  );
  await until(() => connected > 0);
  const id = await lab.container('events', ['sleep 600']);
  await startContainer(lab.engine, id);
  const mine = () => events.filter((event) => event.containerId === id).map(({ action }) => action);
  await until(() => mine().includes('start'));
  // A restore's record also asks for a new list, and other tests create those at any time.
  const lists = connected;
  const Name = lab.name(`${RESTORE_VOLUME_PREFIX}x`);
  await lab.engine.docker.createVolume({ Name });
  await lab.engine.docker.getVolume(Name).remove();
  await until(() => connected > lists);

  const refused = wire.refuse();
  wire.cut();
  await refused;
  await until(() => troubles.length >= 2);
  expect(troubles.map(engineConnectionProblemOf)).toContain('notRunning');
  await stopContainer(lab.engine, id, { timeoutSeconds: 0 });
  connected = 0;
  await wire.accept();
  await until(() => connected > 0);
  await until(() => mine().includes('die'));
  expect(mine().filter((action) => action === 'create' || action === 'start')).toEqual(['create', 'start']);
  const die = events.find((event) => event.containerId === id && event.action === 'die');
  expect(die).toMatchObject({
    topology: lab.topology,
    node: 'n',
    exitCode: 137,
    containerName: lab.name('events'),
  });
  expect(Math.abs((die?.at ?? 0) - Date.now())).toBeLessThan(60_000);

  watch.dispose();
  await until(() => wire.open.size === 0);
  const told = events.length;
  await startContainer(lab.engine, id);
  await sleep(300);
  expect(events.length).toBe(told);
  engine.dispose();
  await wire.refuse();
});

test('disposing while it connects is safe', async () => {
  const { wire, engine } = await proxy();
  const failures: unknown[] = [];
  const handlers = { onEvent: () => {}, onConnected: () => {}, onError: (e: unknown) => failures.push(e) };
  for (let wait = 0; wait < 10; wait++) {
    const watch = watchEngineEvents(engine, handlers);
    await sleep(wait);
    watch.dispose();
    watch.dispose();
  }
  await until(() => wire.open.size === 0);
  expect(failures).toEqual([]);
  engine.dispose();
  await wire.refuse();
});

test('when an engine stops responding, pending calls fail, and the watch reconnects once it is back', async () => {
  const { wire, engine } = await proxy();
  let connected = 0;
  const troubles: unknown[] = [];
  const handlers = {
    onEvent: () => {},
    onConnected: () => {
      connected++;
    },
    onError: (error: unknown) => {
      connected = 0;
      troubles.push(error);
    },
  };
  const watch = watchEngineEvents(engine, handlers, { pings: { intervalMs: 100, timeoutMs: 1000 } });
  await until(() => connected > 0);
  const id = await lab.container('silence');
  await startContainer(lab.engine, id);
  const open = await openExecStream(engine, id, ['cat']);
  const broken = once(open.resume(), 'error');
  const log = followLogs(engine, id, { tail: 1, onData: () => {}, onEnd: () => {} });
  const failed = expect(log).rejects.toMatchObject({ why: 'no reply within 1 s' });
  await sleep(200);
  wire.silence();
  expect(await broken).toMatchObject([{ message: 'no reply within 1 s' }]);
  await failed;
  await until(() => troubles.length > 0 && connected > 0);
  expect(troubles).toMatchObject([{ why: 'no reply within 1 s' }]);
  expect(engineConnectionProblemOf(troubles[0])).toBe('unreachable');
  expect((await execInContainer(engine, id, ['echo', 'there'])).stdout).toBe('there\n');
  watch.dispose();
  engine.dispose();
  // A silenced socket does not notice that its other end was closed.
  wire.cut();
  await wire.refuse();
});
