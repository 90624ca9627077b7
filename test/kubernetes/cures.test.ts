import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { container, dnsName, fromSecret, release, SERVER, secret, statefulSet } from './manifests';
import { Namespace, PATIENCE, type Status } from './namespace';

/** Waits until the first problem has these words. */
async function told(ns: Namespace, words: string): Promise<Status> {
  let last!: Status;
  const first = async () => {
    last = await ns.status('--read-secrets');
    return last.problems[0]?.what;
  };
  await expect.poll(first, PATIENCE).toContain(words);
  return last;
}

test.for([
  ['alone, it loses what comes after the damage', 0, '1'],
  ['with a replica, it gets all of its data', 1, '2'],
] as const)(
  'the printed commands repair a master with a damaged append-only file: %s',
  async ([, replicas, keys]) => {
    const ns = await Namespace.with();
    const mounts = [{ name: 'data', mountPath: '/data', subPath: ns.name }];
    const labels = release('shop');
    const follower = container('redis', `exec ${SERVER} --replicaof ${dnsName('redis-0', 'redis')} 6379`);
    await ns.apply(
      ...statefulSet('redis', 1, [container('redis', `exec ${SERVER}`, { data: false, mounts })], { labels }),
      ...statefulSet('replica', replicas, [follower], { labels }),
    );
    await ns.says('redis-0', 'INFO replication', replicas > 0 ? /state=online/ : /role:master/);
    await ns.says('redis-0', 'SET before kept', /OK/);
    await ns.cli('redis-0', `PING; printf 'damage\\r\\n' >>/data/appendonlydir/appendonly.aof.1.incr.aof`);
    await ns.cli('redis-0', 'SET after damage');
    await ns.cli('redis-0', 'SHUTDOWN');
    await ns.paste(await told(ns, 'append-only file is damaged'));
    await ns.says('redis-0', 'GET before', /kept/);
    expect((await ns.cli('redis-0', 'DBSIZE')).trim()).toBe(keys);
    expect(readdirSync(ns.folder).join()).toContain('redis-0-appendonly.aof.1.incr.aof');
  },
);

test('an init container is quoted, and a Secret that changed is named', async () => {
  const env = [fromSecret('REDIS_PASSWORD', 'cache')];
  const locked = container('redis', `exec ${SERVER} --requirepass "$REDIS_PASSWORD"`, { env });
  const ns = await Namespace.with(
    secret('cache', { password: 'old-s3cret' }),
    ...statefulSet('redis', 1, [locked]),
  );
  await ns.healthy('--read-secrets');
  await ns.apply(secret('cache', { password: 'new-s3cret' }));
  await told(ns, 'The Secret cache was changed after redis-0 had started');

  const initContainers = [container('prepare', 'echo cannot change owner >&2; exit 1', { port: 0 })];
  await ns.kubectl(
    'patch',
    'statefulset',
    'redis',
    '-p',
    JSON.stringify({ spec: { template: { spec: { initContainers } } } }),
  );
  await told(ns, 'its init container prepare does not finish: cannot change owner');
});

test('a replica that waits for its snapshot is no fault, but explains the exit code', async () => {
  const slow = `exec ${SERVER} --rdb-key-save-delay 30000000 --repl-timeout 900`;
  const ns = await Namespace.with(...statefulSet('redis', 2, [container('redis', slow)]));
  const [master] = await ns.addresses('redis-0', 'redis-1');
  await ns.says('redis-0', 'MSET a 1 b 2 c 3 d 4 e 5', /OK/);
  await ns.says('redis-1', `REPLICAOF ${master} 6379`, /OK/);
  await ns.says('redis-1', 'INFO replication', /master_sync_in_progress:1/);
  await expect.poll(() => ns.status(), PATIENCE).toMatchObject({ code: 1, kinds: ['pods-unwell'] });
});
