// ioredis and redis-py as tutorials set them up, without an address map. Both write before and after a failover.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';

/** On all three shards. */
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

/** Each line of its input is a value to write. As in an application, a write that fails is sent again. */
const REDIS_PY = `
import os, sys, time, redis, redis.cluster, redis.sentinel
def places(name): return [(one.split(':')[0], int(one.split(':')[1])) for one in os.environ[name].split(',')]
if 'REDIS_CLUSTER_NODES' in os.environ: client = redis.cluster.RedisCluster(*places('REDIS_CLUSTER_NODES')[0])
elif 'REDIS_SENTINELS' in os.environ: client = redis.sentinel.Sentinel(places('REDIS_SENTINELS')).master_for(os.environ['REDIS_SENTINEL_MASTER'])
else: client = redis.from_url(os.environ['REDIS_URL'])
for line in sys.stdin:
    for key in sys.argv[1:]:
        for left in range(50, -1, -1):
            try: client.set('{' + key + '}py', line.strip()); break
            except (redis.ConnectionError, redis.ReadOnlyError):
                if not left: raise
                time.sleep(.1)
    print(line.strip(), flush=True)
`;

const places = (list) =>
  list.split(',').map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));

function connect(env) {
  const node = env.REDIS_CLUSTER_NODES
    ? new Cluster(places(env.REDIS_CLUSTER_NODES), { clusterRetryStrategy: null })
    : env.REDIS_SENTINELS
      ? new Redis({ sentinels: places(env.REDIS_SENTINELS), name: env.REDIS_SENTINEL_MASTER })
      : new Redis(env.REDIS_URL);
  const python = spawn('/usr/bin/python3', ['-c', REDIS_PY, ...KEYS], {
    env,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const said = createInterface(python.stdout)[Symbol.asyncIterator]();
  return {
    async write(value) {
      python.stdin.write(`${value}\n`);
      assert.equal((await said.next()).value, value);
      for (const key of KEYS) await node.set(`{${key}}node`, value);
    },
    close() {
      python.stdin.end();
      node.disconnect();
    },
  };
}

const lab = async (...args) => (await promisify(execFile)('redis-topology-lab', args)).stdout;

/** @param env the variables of `env`, `run` or the library */
export async function followFailover(env) {
  const name = env.REDIS_TOPOLOGY;
  let clients = connect(env);
  await clients.write('before');
  const { nodes } = JSON.parse(await lab('status', name, '--json'));
  const heir = nodes.find(({ role }) => role === 'replica').name;
  await lab('failover', name, heir);
  if (!env.REDIS_CLUSTER_NODES && !env.REDIS_SENTINELS) {
    // Nothing tells a client of plain replication where the master is now.
    clients.close();
    clients = connect(JSON.parse(await lab('env', name, '--json')));
  }
  await clients.write('after');
  clients.close();

  const heirItself = new Redis(Number(heir.split('-').at(-1)), '127.0.0.1');
  assert.equal((await heirItself.role())[0], 'master');
  const keys = await heirItself.keys('*');
  assert.ok(keys.some((key) => key.endsWith('py')) && keys.some((key) => key.endsWith('node')), `${keys}`);
  for (const key of keys) assert.equal(await heirItself.get(key), 'after');
  heirItself.disconnect();
}
