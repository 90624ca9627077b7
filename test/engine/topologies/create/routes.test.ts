// @module-tag prefer-docker
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Engine } from '../../../../src/core/docker/engine';
import { errorMessage } from '../../../../src/core/model/failure';
import { adminLogin } from '../../../../src/core/model/secrets';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { buildServerTarget } from '../../../../src/core/monitor/server-target';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { ROUTE_NAMES, type RouteName, type ServerTarget } from '../../../../src/core/redis/dial';
import { queryNode } from '../../../../src/core/redis/queries/query-node';
import { ServerError } from '../../../../src/core/redis/reply';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { Fixture, node, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
let engine: Engine;
let sentinel: TopologySnapshot;
let cluster: TopologySnapshot;
const password = 'p w"1';

beforeAll(async () => {
  engine = await fixture.engine();
  sentinel = await fixture.create(await fixture.spec('sentinel', 'redis:8.0', { auth: 'password' }), {
    password,
  });
  cluster = await fixture.create(await fixture.spec('cluster', 'valkey/valkey:9.1'));
});
afterAll(async () => {
  for (const t of [sentinel, cluster])
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  await fixture.dispose();
});

/** A target that can be reached by one route only. */
function only(route: RouteName, target: ServerTarget): ServerTarget {
  const { publishedAddress: published, containerAddress: address, ...rest } = target;
  return {
    ...rest,
    publishedAddress: route === 'published' ? published : undefined,
    containerAddress: route === 'address' ? address : undefined,
    avoidsTunnel: route !== 'tunnel',
  };
}

describe.each(ROUTE_NAMES)('over %s', (route) => {
  const open: NodeConnection[] = [];
  afterAll(() => {
    for (const c of open) c.close();
  });
  const to = (t: TopologySnapshot, role: string, secret?: string) => {
    const found = node(t, (n) => n.intendedRole === role);
    const connection = new NodeConnection(
      only(
        route,
        buildServerTarget(engine, found, async () => adminLogin({ password: secret }, found.intendedRole)),
      ),
    );
    open.push(connection);
    return connection;
  };

  test('a query of a data node returns its role', async () => {
    const connection = to(sentinel, 'master', password);
    expect(await queryNode(connection, { kind: 'data', cluster: false }, Date.now, 3000)).toMatchObject({
      kind: 'data',
      replication: { role: 'master' },
    });
    expect(connection.route).toBe(route);
  });

  test('a sentinel and a cluster node answer with their views', async () => {
    const view = await queryNode(
      to(sentinel, 'sentinel', password),
      { kind: 'sentinel', masterNames: [sentinel.name] },
      Date.now,
      3000,
    );
    expect(view).toMatchObject({ kind: 'sentinel', masterViews: [{ masterName: sentinel.name, quorum: 2 }] });
    const answer = await queryNode(to(cluster, 'replica'), { kind: 'data', cluster: true }, Date.now, 3000);
    expect(answer).toMatchObject({ kind: 'data', cluster: { state: 'ok' } });
  });

  test('1 MB of binary data goes there and comes back unharmed', async () => {
    const connection = to(sentinel, 'master', password);
    const bytes = randomBytes(512 * 1024).toString('hex');
    await connection.run(['SET', 'big', bytes], 10_000);
    expect((await connection.run(['GET', 'big'], 10_000)) === bytes).toBe(true);
    const script = "return redis.call('APPEND','bin',string.char(0,13,10,36,255))";
    expect(await connection.run(['EVAL', script, '0'])).toBe(5);
    expect(await connection.run(['STRLEN', 'bin'])).toBe(5);
    await connection.run(['DEL', 'big', 'bin']);
  });

  test('an error reply, a wrong password and a missing password are each reported as such', async () => {
    await expect(to(sentinel, 'master', password).run(['NOSUCH'])).rejects.toBeInstanceOf(ServerError);
    const wrong = await to(sentinel, 'master', 'wrong')
      .run(['PING'])
      .catch((error: unknown) => error);
    expect(errorMessage(wrong)).toMatch(/^WRONGPASS/);
    expect(
      await queryNode(to(sentinel, 'master'), { kind: 'data', cluster: false }, Date.now, 3000),
    ).toMatchObject({ kind: 'unreachable', reason: 'auth', cause: expect.stringContaining('NOAUTH') });
  });

  test('after the server has closed a connection, the next query reconnects without waiting for a timeout', async () => {
    const [connection, other] = [to(cluster, 'replica'), to(cluster, 'replica')];
    const id = await connection.run(['CLIENT', 'ID']);
    await other.run(['CLIENT', 'KILL', 'ID', String(id)]);
    const since = performance.now();
    const limitMs = 30_000;
    const answer = await queryNode(connection, { kind: 'data', cluster: true }, Date.now, limitMs);
    expect(answer).toMatchObject({ kind: 'data' });
    // It has not waited for a reply on the closed connection.
    expect(performance.now() - since).toBeLessThan(limitMs / 2);
  });

  test('a hundred concurrent pipelines get their own replies, and a closed connection rejects commands', async () => {
    const connection = to(cluster, 'master');
    const replies = await Promise.all(
      Array.from({ length: 100 }, (_, i) => connection.runAllSettled([['ECHO', String(i)], ['PING']])),
    );
    expect(replies.map((r) => r[0])).toEqual(Array.from({ length: 100 }, (_, i) => String(i)));
    connection.close();
    await expect(connection.run(['PING'])).rejects.toThrow('closed');
  });
});

/** A node of the topology with a password, as something else may stand where its server should be. */
const behind = (
  published: ServerTarget['publishedAddress'],
  address: ServerTarget['containerAddress'],
): ServerTarget => {
  const found = node(sentinel, (n) => n.intendedRole === 'master');
  return {
    ...buildServerTarget(engine, found, async () => ({ password })),
    publishedAddress: published,
    containerAddress: address,
  };
};

test('where its port and its address refuse, as in a dev container, a server is reached through its container', async () => {
  const connection = new NodeConnection(
    behind({ host: '127.0.0.1', port: 1 }, { host: '127.0.0.1', port: 2 }),
  );
  expect(await connection.run(['PING'])).toBe('PONG');
  expect(connection.route).toBe('tunnel');
  connection.close();
});

test('a different server at the container’s address gets no password and no writes', async () => {
  const other = node(cluster, (n) => n.intendedRole === 'master').container;
  const heard: string[] = [];
  const listener = createServer((socket) =>
    socket
      .on('error', () => {})
      .on('data', (piece) => {
        heard.push(String(piece));
        socket.write('-NOAUTH Authentication required.\r\n');
      }),
  );
  listener.listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  const connection = new NodeConnection(
    behind({ host: '127.0.0.1', port }, { host: '127.0.0.1', port: other?.publishedPort ?? 0 }),
  );
  expect(String(await connection.run(['INFO', 'replication']))).toContain('connected_slaves:2');
  expect(connection.route).toBe('tunnel');
  connection.close();
  listener.close();
  expect(heard.join('')).toMatch(/^PING\r\n +$/);
});

test('ten simultaneous connections need only one tunnel to verify their route', async () => {
  const found = node(sentinel, (n) => n.intendedRole === 'replica');
  const target = only('published', {
    ...buildServerTarget(engine, found, async () => ({ password })),
    routesKey: 'new',
  });
  let tunnels = 0;
  const tunnel: ServerTarget['openTunnel'] = () => {
    tunnels++;
    return target.openTunnel?.() ?? Promise.reject(new Error('no tunnel'));
  };
  const connections = Array.from({ length: 10 }, () => new NodeConnection({ ...target, openTunnel: tunnel }));
  await Promise.all(connections.map((connection) => connection.run(['PING'])));
  for (const connection of connections) connection.close();
  expect(connections.map(({ route }) => route)).toEqual(Array(10).fill('published'));
  expect(tunnels).toBe(1);
});

test('a tunnel to a port where nothing listens says so', async () => {
  const found = node(sentinel, (n) => n.intendedRole === 'master');
  const target = buildServerTarget(engine, { ...found, port: 1 }, async () => undefined);
  const connection = new NodeConnection(only('tunnel', target));
  const answer = await queryNode(connection, { kind: 'data', cluster: false }, Date.now, 3000);
  expect(answer.kind).toBe('unreachable');
  connection.close();
});
