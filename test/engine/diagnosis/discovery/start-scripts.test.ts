// @module-tag docker
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a shell
// What operations rely on about a container's next start is certain or unknown, and hints for connecting remain.
import { afterAll, expect, test } from 'vitest';
import { readServerStartup, type ServerStartup } from '../../../../src/core/docker/servers/read-startup';
import { ByHand } from '../../../fixtures/by-hand';

const hand = new ByHand();
afterAll(() => hand.dispose());

const MASTER = { ip: 'master', port: 6379 };

const UNKNOWN = {
  replicaOf: undefined,
  persistence: undefined,
  dataFolderRisk: 'unknown',
  isConfiguredByScript: true,
} as const;

let count = 0;

test.each<[string, Partial<ServerStartup>]>([
  [
    'exec redis-server --replicaof ${H:-master} 6379 --dir "$D"/db',
    {
      replicaOf: MASTER,
      persistence: 'rdb',
      snapshotFile: '/a b/db/dump.rdb',
      dataFolderRisk: undefined,
      isConfiguredByScript: false,
    },
  ],
  [
    'cd /tmp && cp /in/r.conf own.conf && exec redis-server own.conf --save ""',
    {
      configFile: '/tmp/own.conf',
      replicaOf: MASTER,
      persistence: 'none',
      snapshotFile: '/tmp/dump.rdb',
      isConfiguredByScript: true,
    },
  ],
  ['cp /in/s.conf /tmp/s.conf && exec redis-sentinel /tmp/s.conf', { getsSameIdAtStart: true }],
  ['exec redis-sentinel /in/s.conf', { getsSameIdAtStart: false }],
  [
    'exec sh /in/start.sh --port 7000',
    { port: 7000, replicaOf: MASTER, persistence: 'aof', mayStartSeveralServers: false },
  ],
  [
    'prepare; exec redis-server /in/r.conf --port 7000 --requirepass "$PW"',
    {
      ...UNKNOWN,
      isServer: true,
      port: 7000,
      login: { password: 'x' },
      configFile: '/in/r.conf',
      likelyReplicaOf: MASTER,
    },
  ],
  [
    'exec redis-server --replicaof $(getent hosts master) 6379',
    { replicaOf: undefined, persistence: undefined },
  ],
])('the server’s startup settings are read from sh -c %j', async (script, expected) => {
  const folder = await hand.folder({
    'r.conf': 'replicaof master 6379\n',
    's.conf': `sentinel myid ${'c'.repeat(40)}\n`,
    'start.sh': 'set -- --include /in/r.conf "$@"\nexec redis-server "$@" --appendonly yes\n',
  });
  const id = await hand.docker(
    'create',
    ...['--name', hand.name(`s${count++}`), '--label', `t-found=${hand.prefix}`, '-v', `${folder}:/in:ro`],
    ...['-e', 'D=/a b', '-e', 'PW=x', 'redis:8.0', 'sh', '-c', script],
  );
  expect(await readServerStartup(await hand.monitor.connect(), id)).toMatchObject(expected);
});
