// @module-tag release
// @module-tag docker
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type Dockerode from 'dockerode';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { assertChecksPassed } from '../../../../src/core/model/checks';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { observedRole } from '../../../../src/core/model/topology';
import { deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { addNodes, prepareNodeAddition } from '../../../../src/topologies/scaling/add-nodes';
import { startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { topologyRow } from '../../../../src/ui/core/tree/topology-rows';
import { Fixture, work } from '../../../fixtures/fixture';
import { testRows } from '../../../fixtures/variants';

// Files share their modules, but not what the editor has shown.
vi.hoisted(() => vi.resetModules());
vi.mock('vscode', () => import('../../../fixtures/offline/fake-vscode'));

/**
 * Three topologies, stopped, as version 1.0.0 left them on an engine: the requests that it made, and what was on the
 * volumes in the end (`files` and `data`: tar, gzip, base64). Only the subnets were changed afterwards.
 */
interface Recorded {
  readonly topologies: readonly {
    readonly id: string;
    readonly name: string;
    readonly backup?: string;
    /** The ids of its rows in the tree, by which the editor remembers what is selected and open. */
    readonly rows: readonly string[];
    readonly networks: readonly Dockerode.NetworkCreateOptions[];
    readonly volumes: readonly { readonly body: { readonly Name: string }; readonly files?: string }[];
    readonly containers: readonly {
      readonly body: Dockerode.ContainerCreateOptions;
      readonly data: string;
    }[];
  }[];
}

const { topologies }: Recorded = JSON.parse(
  readFileSync(new URL('made-with-1.0.0.json', import.meta.url), 'utf8'),
);
const archive = (packed: string): Buffer => gunzipSync(Buffer.from(packed, 'base64'));

/** The archive of /data, without that folder. Podman writes into a volume only if the target path is in it. */
function contentOf(data: Buffer): Buffer {
  const folder = mkdtempSync(join(tmpdir(), 'made-with-'));
  try {
    execFileSync('tar', ['-xp', '-f', '-', '-C', folder], { input: data });
    const owner = ['--owner=999', '--group=999', '--numeric-owner'];
    return execFileSync('tar', ['-c', '-f', '-', ...owner, '-C', join(folder, 'data'), '.']);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const fixture = new Fixture();
beforeAll(async () => {
  const { docker } = await fixture.engine();
  for (const { id, networks, volumes, containers } of topologies) {
    fixture.adopt(id);
    for (const network of networks) await docker.createNetwork(network);
    for (const { body, files } of volumes) {
      await docker.createVolume(body);
      if (!files) continue;
      const HostConfig = { Binds: [`${body.Name}:/volume`] };
      const helper = await docker.createContainer({ Image: containers[0]?.body.Image, HostConfig });
      await helper.putArchive(archive(files), { path: '/volume' });
      await helper.remove();
    }
    for (const { body, data } of containers)
      await (await docker.createContainer(body)).putArchive(contentOf(archive(data)), { path: '/data' });
  }
  await fixture.monitor.refresh();
});
afterAll(async () => {
  const engine = await fixture.engine();
  for (const { backup } of topologies) if (backup) await deleteBackup(engine, backup);
  await fixture.dispose();
});

const rowIds = (row: ReturnType<typeof topologyRow>): string[] => [row.id, ...row.children.flatMap(rowIds)];

testRows(topologies.map((topology) => [topology.name, topology] as const))(
  '%s, made with 1.0.0, is there after the update, healthy, and can be changed',
  async (name, { id, backup, rows }) => {
    const { monitor } = fixture;
    const stopped = fixture.get(id);
    expect(stopped).toMatchObject({ name, origin: 'created', state: 'complete' });
    await startNodes(
      { monitor, operation: work() },
      stopped.nodes.map((n) => n.id),
    );
    const ready = await fixture.see(
      id,
      'it is healthy',
      40_000,
      (t) => topologyHealth(t).level === 'ok' && t,
    );
    expect(rowIds(topologyRow(ready)).sort()).toEqual([...rows].sort());
    assertChecksPassed(await verifyTopology({ monitor, operation: work() }, id));
    const keys = async () => {
      const masters = fixture.get(id).nodes.filter((n) => observedRole(n) === 'master');
      return (await Promise.all(masters.map((m) => fixture.run(m, 'DBSIZE')))).reduce<number>(
        (a, b) => a + Number(b),
        0,
      );
    };
    expect(await keys()).toBeGreaterThanOrEqual(30);

    const successor = fixture.get(id).nodes.find((n) => observedRole(n) === 'replica');
    await runFailover({ monitor, operation: work() }, id, successor?.id);
    const master = fixture.get(id).nodes.find((n) => observedRole(n) === 'master');
    await addNodes(
      { monitor, operation: work() },
      await prepareNodeAddition(monitor, id, { kind: 'replica', masterId: master?.id ?? '' }),
    );
    await monitor.refresh();
    expect(fixture.get(id).nodes).toHaveLength(stopped.nodes.length + 1);

    if (!backup) return;
    const saved = (await listBackups(await fixture.engine())).completed.find((one) => one.id === backup);
    if (!saved) throw new Error('the backup is not listed');
    expect(await restoreBackup({ monitor, operation: work() }, saved, id)).toMatchObject({ keyCount: 30 });
  },
  120_000,
);
