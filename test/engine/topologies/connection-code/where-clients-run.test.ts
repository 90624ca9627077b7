// @module-tag release
import { expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { announcedClientLocation } from '../../../../src/core/model/connection-info';
import { observedRole } from '../../../../src/core/model/topology';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { setAnnouncedEndpoints } from '../../../../src/topologies/nodes/announce-endpoints';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { PYTHON, runProgram } from '../../../fixtures/client-programs';
import { work } from '../../../fixtures/fixture';
import { firstSlots, master, moveOf } from '../../../fixtures/slot-moves';
import { forRelease, onServers, testRows } from '../../../fixtures/variants';
import { clientFixture } from './client-fixture';
import { keyOfEverySlot, PROGRAMS } from './every-slot';

const { fixture, scratch } = clientFixture();
const keys = keyOfEverySlot();

onServers('redis:8.0', (image) => {
  test('stock clients on this machine reach every slot, also through a failover', {
    timeout: 300_000,
  }, async () => {
    const { id } = await fixture.create(await fixture.spec('cluster', image));
    await setAnnouncedEndpoints({ monitor: fixture.monitor, operation: work() }, id, 'host');
    const topology = fixture.get(id);
    expect(announcedClientLocation(topology)).toBe('host');
    const port = topology.nodes[0]?.port ?? 0;
    const keysFile = scratch.file('keys', keys.join('\n'));
    const node = () => runProgram('node', [scratch.file('ioredis.mjs', PROGRAMS.ioredis(port, keysFile))]);

    const [first] = topology.nodes.filter((n) => observedRole(n) === 'replica');
    const [written] = await Promise.all([
      node(),
      runFailover({ monitor: fixture.monitor, operation: work() }, id, first?.id),
    ]);
    expect(written.trim()).toBe('16384');

    const python = await runProgram(PYTHON, ['-c', PROGRAMS.redisPy(port, keysFile)]);
    expect(python.trim()).toBe('16384');

    const cli = ['-c', '-h', '127.0.0.1', '-p', String(port)];
    const set = await runProgram('redis-cli', cli, {
      input: keys.map((k) => `SET ${k} cli-${k}`).join('\n'),
    });
    expect(set.split('\n').filter((line) => line === 'OK')).toHaveLength(16384);
    const got = await runProgram('redis-cli', cli, { input: keys.map((k) => `GET ${k}`).join('\n') });
    const wanted = new Set(keys.map((k) => `cli-${k}`));
    expect(got.split('\n').filter((line) => wanted.has(line))).toHaveLength(16384);

    await setAnnouncedEndpoints({ monitor: fixture.monitor, operation: work() }, id, 'containers');
    expect(announcedClientLocation(fixture.get(id))).toBe('containers');
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  });
});

testRows([['redis:7.0'], forRelease(['valkey/valkey:9.1'])])(
  '%s: a cluster made for clients on this machine serves stock ones there while slots are moved and masters change',
  async (image) => {
    const { id } = await fixture.create(await fixture.spec('cluster', image, { clients: 'host' }));
    const topology = fixture.get(id);
    expect(announcedClientLocation(topology)).toBe('host');
    const port = topology.nodes[0]?.port ?? 0;
    const keysFile = scratch.file('keys', keys.join('\n'));
    const cli = ['-c', '-h', '127.0.0.1', '-p', String(port)];
    const programs = [
      () => runProgram('node', [scratch.file('ioredis.mjs', PROGRAMS.ioredis(port, keysFile))]),
      () => runProgram(PYTHON, ['-c', PROGRAMS.redisPy(port, keysFile)]),
      async () => {
        const input = keys.map((key) => `SET ${key} cli`).join('\n');
        const said = await runProgram('redis-cli', cli, { input });
        return String(said.split('\n').filter((line) => line === 'OK').length);
      },
    ];
    // A different one in each round: a node that was just elected has to wait 80 s to be elected again.
    const replicas = topology.nodes.filter((n) => observedRole(n) === 'replica');
    for (const [i, program] of programs.entries()) {
      const now = fixture.get(id);
      const [from, to] = [master(now, i), master(now, (i + 1) % 3)];
      const moves = [moveOf(from, to, firstSlots(from, 400))];
      const [right] = await Promise.all([
        program(),
        (async () => {
          await moveSlots(
            { monitor: fixture.monitor, operation: work() },
            new MigrationRegistry(),
            id,
            moves,
            { method: 'keyByKey' },
          );
          await runFailover({ monitor: fixture.monitor, operation: work() }, id, replicas[i]?.id);
        })(),
      ]);
      expect(right.trim()).toBe('16384');
    }
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  },
  300_000,
);
