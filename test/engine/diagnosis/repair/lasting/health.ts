/** Whether a setup works, according to its servers and to a client. */
import type { ByHand } from '../../../../fixtures/by-hand';
import type { Setup } from './setups';

export const isSentinel = (name: string): boolean => /^s\d/.test(name);

/** redis-cli in a server's container. */
export const clientOf =
  (hand: ByHand, { password, servers }: Setup) =>
  (name: string, ...args: string[]): Promise<string> => {
    const login = password ? ['--no-auth-warning', '-a', password] : [];
    const own = ['-p', String(servers[name]?.port ?? 6379), ...login];
    return hand.cli(name, ...(isSentinel(name) ? ['-p', '26379'] : own), ...args);
  };

/** The address of this machine, as containers reach it. */
export const hostOf = (hand: ByHand): Promise<string> =>
  hand.docker('network', 'inspect', '-f', '{{(index .IPAM.Config 0).Gateway}}', 'bridge');

export async function untilHealthy(hand: ByHand, setup: Setup): Promise<void> {
  const cli = clientOf(hand, setup);
  const says = (name: string, command: string, reply: RegExp): Promise<void> =>
    hand.until(`${name}: ${command} gives ${reply}`, async () => {
      const said = await cli(name, ...command.split(' '));
      return reply.test(said) || said;
    });
  const names = Object.keys(setup.servers);
  if (setup.isCluster) {
    for (const name of names) await says(name, 'CLUSTER NODES', /^(?:.* connected \d.*\s*){3}$/);
    for (const name of names) await says(name, 'CLUSTER INFO', /state:ok/);
    // These keys belong to three different masters.
    if (setup.repairs.some(({ kind }) => kind === 'publishPort')) return writeFromHost(hand, setup, names);
    for (const key of names) await says('a', `-c SET ${key} new`, /^OK$/);
    for (const key of names) await says('b', `-c GET ${key}`, /^new$/);
    return;
  }
  const sentinels = names.filter(isSentinel);
  const replicas = names.filter((name) => name !== 'a' && !isSentinel(name));
  const { a, b } = setup.servers;
  const port = a?.publishedAs ?? 6379;
  let master = await (a?.publishedAs ? hostOf(hand) : hand.ip('a'));
  for (const name of sentinels) {
    const known = `slaves=${replicas.length},sentinels=${sentinels.length}`;
    await says(name, 'INFO sentinel', new RegExp(`status=ok,address=${master}:${port},${known}`));
    await says(name, 'SENTINEL CKQUORUM m', /^OK/);
    if (b?.publishedAs)
      await says(
        name,
        'SENTINEL REPLICAS m',
        new RegExp(`port\\n${b.publishedAs}\\nrunid\\n\\w{40}\\nflags\\nslave\\n`),
      );
    [master = ''] = (await cli(name, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'm')).split('\n');
  }
  await says('b', `-h ${master} -p ${port} SET key new`, /^OK$/);
  for (const name of replicas) {
    await says(name, 'INFO replication', /link_status:up/);
    await says(name, 'GET key', /^new$/);
  }
  await says('a', 'INFO replication', new RegExp(`connected_slaves:${replicas.length}`));
}

/** This machine may reach the containers' own addresses, which others do not, so the redirections are checked too. */
async function writeFromHost(hand: ByHand, { servers }: Setup, keys: readonly string[]): Promise<void> {
  const script = keys.map((key) => `SET ${key} new`).join('\\n');
  const client = `printf '${script}\\n' | redis-cli -c -p ${servers.a?.port}`;
  await hand.until('a client on this machine writes to all masters', async () => {
    const said = await hand.docker('run', '--rm', '--network', 'host', 'redis:8.0', 'sh', '-c', client);
    return (
      (said.match(/^OK$/gm)?.length === keys.length && !/located at (?!127\.0\.0\.1:)/.test(said)) || said
    );
  });
}
