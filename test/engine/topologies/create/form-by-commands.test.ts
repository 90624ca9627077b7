import { afterAll, expect, test } from 'vitest';
import { startContainer, stopContainer } from '../../../../src/core/docker/containers/containers';
import { readExitReport } from '../../../../src/core/docker/containers/logs';
import type { Engine } from '../../../../src/core/docker/engine';
import { writeContainerFiles } from '../../../../src/core/docker/files/files';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { type Log, silentLog } from '../../../../src/core/model/log';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { ClusterSpec } from '../../../../src/core/model/spec';
import { requireContainer } from '../../../../src/core/model/topology';
import { buildServerTarget } from '../../../../src/core/monitor/server-target';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { configureServers } from '../../../../src/topologies/create/configure-servers';
import type { NodeHandle } from '../../../../src/topologies/nodes/node-handle';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { Fixture, work } from '../../../fixtures/fixture';
import { onEveryServer } from '../../../fixtures/variants';

const fixture = new Fixture();
const connections: NodeConnection[] = [];
afterAll(async () => {
  for (const c of connections) c.close();
  await fixture.dispose();
});

/** As a creation has them: with connections of their own, which live through a restart. */
function member(engine: Engine, n: NodeSnapshot): NodeHandle {
  const connection = new NodeConnection(buildServerTarget(engine, n, async () => undefined));
  connections.push(connection);
  const { id, ip = '' } = requireContainer(n);
  return {
    name: n.name,
    containerId: id,
    role: n.intendedRole,
    shard: n.shard,
    address: ip,
    port: n.port,
    connection,
    readExitReason: () => readExitReport(engine, id),
  };
}

onEveryServer('valkey/valkey:8.1', (image) => {
  test('where a server refuses its nodes.conf, the cluster is formed by commands, and the log says so', async () => {
    const spec = (await fixture.spec('cluster', image)) as ClusterSpec;
    const t = await fixture.create(spec);
    const engine = await fixture.engine();
    const [first] = t.nodes;
    const id = first?.container?.id ?? '';
    await stopContainer(engine, id);
    await writeContainerFiles(engine, id, '/data', [
      { path: 'nodes.conf', content: 'not a cluster\n', mode: 0o600, uid: 999, gid: 999 },
    ]);
    await startContainer(engine, id);

    const said: string[] = [];
    const log: Log = { ...silentLog, warn: (message) => said.push(message) };
    await configureServers(
      engine,
      t.nodes.map((n) => member(engine, n)),
      spec,
      undefined,
      work(),
      log,
    );
    expect(said.join()).toMatch(/its server exited.*forming the cluster by commands/);
    await fixture.monitor.refresh();
    await fixture.see(t.id, 'healthy', 10_000, (s) => topologyHealth(s).level === 'ok');
    expect(
      (await verifyTopology({ monitor: fixture.monitor, operation: work() }, t.id)).filter(
        (c) => c.outcome === 'failed',
      ),
    ).toEqual([]);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });
});
