import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Fault } from '../../../../src/core/model/observed/drill-report';
import { TOPOLOGY_LAB_CLIENT_NAME } from '../../../../src/core/model/parse/client-list';
import { render } from '../../../../src/core/model/text';
import { executeDrill } from '../../../../src/drills/drill/run-drill';
import { killBlockingScript, startBlockingScript } from '../../../../src/drills/faults/scripts';
import { openDedicatedConnection } from '../../../../src/topologies/nodes/node-handle';
import { quickFailover, work } from '../../../fixtures/fixture';
import { headOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { ensureImages } from '../../../lab/images';

const { fixture, create } = topologiesPerTest();
const options = { tags: ['release'], timeout: 180_000 };

beforeAll(() => ensureImages(['redis:6.2'], () => {}));

test.for([
  ['redis:6.2', {}],
  ['redis:8.0', { auth: 'password' }],
] as const)(
  'a connection that is opened during a long script on %s has our name',
  options,
  async ([image, auth]) => {
    const master = headOf(await create('replication', image, { replicas: 0, ...auth }));
    await fixture.run(master, 'CONFIG', 'SET', 'lua-time-limit', '100');
    await startBlockingScript(fixture.monitor, master, 30_000);
    await sleep(200);
    const connection = openDedicatedConnection(fixture.monitor, master);
    onTestFinished(() => connection.close());
    await expect(connection.run(['DBSIZE'])).rejects.toThrow(/^BUSY/);
    await killBlockingScript(fixture.monitor, master.id);
    await expect.poll(() => connection.run(['CLIENT', 'GETNAME'])).toBe(TOPOLOGY_LAB_CLIENT_NAME);
  },
);

// With the shorter time, sentinels reconnect while the server is busy.
test.for([5000, 2000])(
  'with down-after %i, a drill says that sentinels ended its script, and takes neither them nor itself for programs',
  options,
  async (downAfterMs) => {
    const { id } = await create('sentinel', 'redis:8.0', quickFailover(downAfterMs));
    const run = (fault: Fault) =>
      executeDrill(fixture.monitor, id, headOf(fixture.get(id)).id, fault, { ...work(), report() {} });
    const { programs, remarks = [] } = await run('busy');
    expect(programs).toEqual([]);
    // With the shorter time, the drill may be over before the script is killed.
    if (downAfterMs === 5000)
      expect(remarks.map((remark) => render(remark))).toEqual([
        expect.stringContaining('Sentinels kill a long script'),
      ]);
    expect((await run('kill')).programs).toEqual([]);
  },
);

test.for(['redis:6.2', 'redis:8.0'])(
  'on %s, a script that is killed is told from one that runs out',
  options,
  async (image) => {
    const master = headOf(await create('replication', image, { replicas: 0 }));
    await fixture.run(master, 'CONFIG', 'SET', 'lua-time-limit', '100');
    let kills = 0;
    await startBlockingScript(fixture.monitor, master, 500, () => kills++);
    await expect.poll(() => fixture.run(master, 'PING'), { timeout: 10_000 }).toBe('PONG');
    await sleep(200);
    expect(kills).toBe(0);
    await startBlockingScript(fixture.monitor, master, 30_000, () => kills++);
    await killBlockingScript(fixture.monitor, master.id);
    await expect.poll(() => kills).toBe(1);
  },
);
