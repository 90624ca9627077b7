import { afterAll, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { ByHand } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';

const hand = new ByHand();
afterAll(() => hand.dispose(), 60_000);

/** The built-in engine does not resolve the names of containers. */
const DOCKER = { tags: ['docker'], timeout: 180_000 };

/** Starts a master, and a replica that follows it by name. @returns their network */
async function startPair(
  master: string,
  replica: string,
  images: readonly [string, string],
): Promise<string> {
  const network = await hand.network(master);
  const options = ['--repl-diskless-sync-delay', '0'];
  await hand.run(master, '--network', network, images[0], ...options);
  await hand.run(
    replica,
    '--network',
    network,
    images[1],
    ...options,
    '--replicaof',
    hand.name(master),
    '6379',
  );
  await hand.until('linked', async () => (await hand.cli(replica, 'INFO')).includes('master_link_status:up'));
  await hand.cli(master, 'SET', 'k', 'v');
  return network;
}

async function failOverTo(name: string, nodes: number) {
  await hand.discover();
  await hand.until('found', async () => {
    await hand.monitor.refresh();
    return hand.of(name).nodes.length === nodes || hand.inShort(hand.of(name)).join();
  });
  return runFailover({ monitor: hand.monitor, operation: work() }, hand.of(name).id, hand.node(name).id);
}

test.for([1, 2])(
  '%i sentinels still announce a name after a failover, and after the one back',
  { ...DOCKER, tags: ['docker', 'release'] },
  async (count) => {
    const [first, second] = [`first${count}`, `second${count}`];
    const network = await startPair(first, second, ['redis:8.0', 'redis:8.0']);
    const config = [
      'resolve-hostnames yes',
      'announce-hostnames yes',
      `monitor main ${hand.name(first)} 6379 ${count}`,
    ];
    const script = 'printf "sentinel %s\\n" "$@" >/data/s.conf; exec redis-sentinel /data/s.conf';
    const sentinels = Array.from({ length: count }, (_, i) => `sentinel${count}${i}`);
    const ask = (name: string, ...command: string[]) => hand.cli(name, '-p', '26379', ...command);
    for (const name of sentinels)
      await hand.run(name, '--network', network, 'redis:8.0', 'sh', '-c', script, 'sh', ...config);
    for (const name of sentinels)
      await hand.until('monitoring', async () =>
        (await ask(name, 'INFO')).includes(`slaves=1,sentinels=${count}`),
      );
    for (const to of [second, first]) {
      await failOverTo(to, 2 + count);
      for (const name of sentinels)
        expect(await ask(name, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'main')).toContain(hand.name(to));
    }
  },
);

test.for([
  ['redis:8.0', 'redis'],
  ['valkey/valkey:9.1', 'valkey'],
] as const)(
  'Redis 7.0 fails over to %s, and follows it by name',
  { ...DOCKER, tags: ['docker', 'release'] },
  async ([image, name]) => {
    const old = `before-${name}`;
    await startPair(old, name, ['redis:7.0', image]);
    const { remarks = [] } = await failOverTo(name, 2);
    expect(await hand.cli(old, 'ROLE')).toContain(`${hand.name(name)}\n6379\nconnected`);
    expect((await hand.cli(name, 'GET', 'k')).trim()).toBe('v');
    expect(remarks.map((remark) => render(remark))).toEqual([
      expect.stringContaining('runs redis 7.0'),
      expect.stringContaining('The new roles could not be saved'),
    ]);
  },
);

test('a failover is refused if the name that the replica announces does not resolve', DOCKER, async () => {
  await startPair('known', 'misnamed', ['redis:8.0', 'redis:8.0']);
  await hand.cli('misnamed', 'CONFIG', 'SET', 'replica-announce-ip', 'nowhere.invalid');
  await hand.cli('misnamed', 'CLIENT', 'KILL', 'TYPE', 'master');
  await hand.until('announced', async () => (await hand.cli('known', 'ROLE')).includes('nowhere.invalid'));
  await expect(failOverTo('misnamed', 2)).rejects.toThrow(/cannot reach .*nowhere\.invalid/);
  expect(await hand.cli('misnamed', 'INFO')).toContain('master_link_status:up');
});
