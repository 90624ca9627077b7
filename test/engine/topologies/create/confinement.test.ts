// @module-tag docker
import { afterAll, expect, test } from 'vitest';
import { inspectContainer } from '../../../../src/core/docker/containers/containers';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { startNodes, stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { onServers } from '../../../fixtures/variants';
import { run, tryRun } from '../../../lab/run';
import { testLog } from '../../../lab/test-log';

let settings = { memoryMb: 96, pidsLimit: 50, publishOn: '127.0.0.1' };
const fixture = new Fixture(testLog, { containerSettings: () => settings });
afterAll(() => fixture.dispose());

/** What the kernel says of a container's first process. */
async function processOf(containerId: string) {
  const { stdout } = await execInContainer(await fixture.engine(), containerId, ['cat', '/proc/1/status']);
  const said = (name: string) => new RegExp(`^${name}:\\s+(\\S+)`, 'm').exec(stdout)?.[1];
  return { uid: said('Uid'), powers: said('CapEff'), couldGain: said('CapBnd'), noNew: said('NoNewPrivs') };
}

/** Everything that writes files works, and survives the end of the process. */
async function assertSaves(id: string): Promise<void> {
  for (const n of fixture.get(id).nodes) {
    const orders =
      n.intendedRole === 'sentinel'
        ? [['SENTINEL', 'FLUSHCONFIG']]
        : [['SET', 'k', 'v'], ['SAVE'], ['BGREWRITEAOF'], ['CONFIG', 'REWRITE']].slice(
            n.intendedRole === 'master' ? 0 : 1,
          );
    for (const order of orders) expect(String(await fixture.run(n, ...order)), n.name).toMatch(/^OK|started/);
  }
  const ids = fixture.get(id).nodes.map((n) => n.id);
  await stopNodes({ monitor: fixture.monitor, operation: work() }, ids);
  await startNodes({ monitor: fixture.monitor, operation: work() }, ids);
  await fixture.monitor.refresh();
  await fixture.see(id, 'all is well', 20_000, (t) => topologyHealth(t).level === 'ok');
  const master = node(fixture.get(id), (n) => n.intendedRole === 'master');
  expect(await fixture.run(master, 'GET', 'k')).toBe('v');
  const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, id);
  expect(checks.filter((c) => c.outcome !== 'passed')).toEqual([]);
}

onServers('redis:8.0', (image) => {
  test('servers run as a non-root user without capabilities, within limits and on 127.0.0.1, and can save', async () => {
    const { id, nodes } = await fixture.create(
      await fixture.spec('sentinel', image, { replicas: 1, sentinels: 3 }),
    );
    for (const { container, port } of nodes) {
      const { Config, HostConfig } = await inspectContainer(await fixture.engine(), container?.id ?? '');
      expect(Config.User).toBe('999:999');
      expect(HostConfig).toMatchObject({
        CapDrop: ['ALL'],
        SecurityOpt: ['no-new-privileges'],
        Privileged: false,
        Memory: 96 * 1024 * 1024,
        PidsLimit: 50,
        PortBindings: { [`${port}/tcp`]: [{ HostIp: '127.0.0.1', HostPort: String(port) }] },
      });
      expect(HostConfig.CapAdd ?? []).toEqual([]);
      const none = '0000000000000000';
      expect(await processOf(container?.id ?? '')).toEqual({
        uid: '999',
        powers: none,
        couldGain: none,
        noNew: '1',
      });
    }
    await assertSaves(id);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  });
});

/** redis:8.0 without its declared volume, and with a working directory that belongs to root. */
async function imageWithRootsFolder(image: string): Promise<void> {
  const name = 't-confinement-source';
  const entry = `--change 'ENTRYPOINT ["docker-entrypoint.sh"]' --change 'WORKDIR /data'`;
  const steps = [
    `docker create --name ${name} redis:8.0`,
    `docker export ${name} | docker import - ${image}-source`,
    `docker rm ${name}`,
    `docker run --network none --name ${name} ${image}-source chown 0:0 /data`,
    `docker commit ${entry} ${name} ${image}`,
    `docker rm ${name}`,
    `docker rmi ${image}-source`,
  ];
  await run('sh', ['-ec', steps.join('\n')], { timeoutMs: 60_000 });
}

test('if root owns an image’s data folder, the container starts as root, and its server drops all capabilities', {
  tags: ['release'],
}, async () => {
  const image = 't-confinement:root-folder';
  const timeoutMs = 60_000;
  await imageWithRootsFolder(image);
  try {
    const { id, nodes } = await fixture.create(await fixture.spec('replication', image, { replicas: 1 }));
    for (const { container } of nodes) {
      const { Config, HostConfig } = await inspectContainer(await fixture.engine(), container?.id ?? '');
      expect(Config.User).toBe('');
      expect(HostConfig.CapDrop).toEqual(['ALL']);
      expect(HostConfig.CapAdd).toEqual(['CHOWN', 'DAC_OVERRIDE', 'SETGID', 'SETPCAP', 'SETUID']);
      expect(await processOf(container?.id ?? '')).toMatchObject({
        uid: '999',
        powers: '0000000000000000',
        noNew: '1',
      });
    }
    await assertSaves(id);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  } finally {
    await tryRun('docker', ['rmi', image], { timeoutMs });
  }
});

test('with ports published on 0.0.0.0 and limits turned off, the nodes are still reached', {
  tags: ['release'],
}, async () => {
  settings = { memoryMb: 0, pidsLimit: 0, publishOn: '0.0.0.0' };
  const { id, nodes } = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  for (const { container, port, pollResult } of nodes) {
    const { HostConfig } = await inspectContainer(await fixture.engine(), container?.id ?? '');
    expect(HostConfig.PortBindings).toEqual({
      [`${port}/tcp`]: [{ HostIp: '0.0.0.0', HostPort: String(port) }],
    });
    expect(HostConfig.Memory).toBe(0);
    expect(HostConfig.PidsLimit ?? 0).toBe(0);
    expect(pollResult.kind).toBe('data');
  }
  await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
});
