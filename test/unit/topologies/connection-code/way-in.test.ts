import { expect, test } from 'vitest';
import { clientEnvironmentOf } from '../../../../src/core/model/client-environment';
import { buildConnectionInfo, type ConnectionInfo } from '../../../../src/core/model/connection-info';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec, type Spec } from '../../../../src/core/model/spec';
import { CONNECTION_CODE_GENERATORS } from '../../../../src/topologies/connection-code/clients';
import { master, observed, replica, sentinel, topology, view } from '../../../fixtures/offline/observed';

const HERE = 'unix:///var/run/docker.sock';
const FAR = 'ssh://me@far.example:2222';

/** A cluster of one node whose port is published on an address of its engine's machine. */
function cluster(engine: string, publishedOn: string, announced?: string): TopologySnapshot {
  const seen = view('a', { a: [[0, 16383]] });
  const peers = seen?.peers.map((peer) => ({ ...peer, hostname: announced })) ?? [];
  const node = observed(0, master(1, [], seen && { ...seen, peers }), {
    container: { publishedHostIp: publishedOn },
  });
  return { ...topology('cluster', [node]), engineId: engine };
}

const INSIDE = { host: '10.0.0.2', port: 6379 };

test.each([
  [HERE, '0.0.0.0', '127.0.0.1', undefined],
  [HERE, '127.0.0.1', '127.0.0.1', undefined],
  [HERE, '192.168.1.5', '192.168.1.5', undefined],
  [FAR, '0.0.0.0', 'far.example', undefined],
  [FAR, '127.0.0.1', '127.0.0.1', 'far.example'],
  ['tcp://[fd00::7]:2376', '0.0.0.0', 'fd00::7', undefined],
])(
  'a port that %s publishes on %s is reached at %s (reachable only on: %s)',
  (engine, publishedOn, host, onlyOn) => {
    const info = buildConnectionInfo(cluster(engine, publishedOn), 'host', false);
    const outside = { host, port: 6379 };
    expect(info).toMatchObject({
      nodes: [outside],
      natMap: [{ announced: INSIDE, reachable: outside }],
      onlyOnMachine: onlyOn,
    });
  },
);

test('a client in a container needs no map and no machine’s name, wherever the engine is', () => {
  const info = buildConnectionInfo(cluster(FAR, '127.0.0.1'), 'containers', false);
  expect(info).toMatchObject({ nodes: [INSIDE], natMap: [], onlyOnMachine: undefined });
});

test('nodes that announce their machine’s own address need a map for clients elsewhere only', () => {
  expect(buildConnectionInfo(cluster(HERE, '0.0.0.0', '127.0.0.1'), 'host', false).natMap).toEqual([]);
  const [entry] = buildConnectionInfo(cluster(FAR, '0.0.0.0', '127.0.0.1'), 'host', false).natMap;
  expect(entry).toEqual({
    announced: { host: '127.0.0.1', port: 6379 },
    reachable: { host: 'far.example', port: 6379 },
  });
});

function sentinels(engine: string): ConnectionInfo {
  const nodes = [
    observed(0, master(), { container: { publishedHostIp: '0.0.0.0' } }),
    observed(1, sentinel(), { intendedRole: 'sentinel', port: 26379, container: { publishedPort: 26379 } }),
  ];
  return buildConnectionInfo({ ...topology('sentinel', nodes), engineId: engine }, 'host', false);
}

test('code for every client names the engine’s machine where its ports are, and never this one', () => {
  const ways = [buildConnectionInfo(cluster(FAR, '0.0.0.0', '127.0.0.1'), 'host', false), sentinels(FAR)];
  for (const info of ways)
    for (const { name, generateCode: code } of CONNECTION_CODE_GENERATORS) {
      const inMap = new Set(info.natMap.map(({ announced: inside }) => inside.host));
      const written = code(info);
      expect(written, name).toContain('far.example');
      // 127.0.0.1 stands in maps as what servers say, and nowhere else.
      if (!inMap.has('127.0.0.1')) expect(written, name).not.toContain('127.0.0.1');
    }
});

test('an IPv6 address stands in brackets where a port follows it', () => {
  const info = buildConnectionInfo(cluster('tcp://[fd00::7]:2376', '0.0.0.0'), 'host', false);
  expect(clientEnvironmentOf(info)).toMatchObject({
    REDIS_URL: 'redis://[fd00::7]:6379',
    REDIS_HOST: 'fd00::7',
  });
});

test('StackExchange.Redis code uses DnsEndPoint for a host name, and IPEndPoint for an address', () => {
  const csharp = CONNECTION_CODE_GENERATORS.find(({ languageId: language }) => language === 'csharp');
  expect(csharp?.generateCode(sentinels(FAR))).toContain('new DnsEndPoint("far.example", 6379)');
  expect(csharp?.generateCode(sentinels(HERE))).toContain(
    'new IPEndPoint(IPAddress.Parse("127.0.0.1"), 6379)',
  );
});

test.each(['replication', 'sentinel', 'cluster'] as const)(
  'code for a user who may only read writes nothing: %s',
  (shape) => {
    const found = topology(shape, [observed(0, master()), observed(1, replica(0))]);
    const codeFor = (appRights: 'readOnly' | 'readWrite') => {
      const spec = { ...defaultSpec(shape, 't', 'redis:8.0'), auth: 'users', appRights } as Spec;
      const info = buildConnectionInfo({ ...found, spec }, 'host', true);
      return CONNECTION_CODE_GENERATORS.map(({ generateCode: code }) => code(info)).join('\n');
    };
    const writes = /hello|\bwait\(/;
    expect(codeFor('readWrite')).toMatch(writes);
    expect(codeFor('readOnly')).not.toMatch(writes);
  },
);

test('StackExchange.Redis gets the containers’ addresses mapped even if nodes announce 127.0.0.1', () => {
  const info = buildConnectionInfo(cluster(HERE, '127.0.0.1', '127.0.0.1'), 'host', false);
  const mapping = CONNECTION_CODE_GENERATORS.filter(({ generateCode: code }) =>
    code(info).includes('10.0.0.2'),
  );
  expect(mapping.map(({ languageId: language }) => language)).toEqual(['csharp']);
  expect(mapping[0]?.generateCode(info)).toContain(
    '["10.0.0.2:6379"] = new IPEndPoint(IPAddress.Parse("127.0.0.1"), 6379)',
  );
});

test.each([
  ['6.0.20', 'a@b', 'redis://default:a%40b@127.0.0.1:6379'],
  ['5.0.14', 'a@b', 'redis://:a%40b@127.0.0.1:6379'],
  ['8.0.2', undefined, 'redis://127.0.0.1:6379'],
])('the URL of Redis %s with the password %s is %s', (version, password, url) => {
  const answer = master();
  if (answer.kind !== 'data') throw new Error('no data node');
  const node = observed(0, { ...answer, server: { ...answer.server, version } });
  const info = buildConnectionInfo(topology('replication', [node]), 'host', password !== undefined);
  expect(clientEnvironmentOf(info, password).REDIS_URL).toBe(url);
});
