import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { afterAll, expect, test } from 'vitest';
import { succeed } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';
import { projectDir } from '../../lab/paths';

const fixture = new Fixture();
const client = new Client({ name: 'test', version: '1' });
afterAll(async () => {
  await client.close();
  await fixture.dispose();
});

/** Calls a tool, and returns its words. */
async function call(name: string, args: Record<string, unknown> = {}): Promise<string> {
  const options = { timeout: 80_000 };
  const { content, isError } = await client.callTool(
    { name: `redisTopology_${name}`, arguments: args },
    options,
  );
  const [first] = content as { text: string }[];
  return `${isError ? 'ERROR ' : ''}${first?.text}`;
}

const server = {
  command: process.execPath,
  args: ['dist/command-line.js', 'mcp'],
  cwd: projectDir,
  env: Object.fromEntries(Object.entries(process.env).filter(([, value]) => value !== undefined)) as Record<
    string,
    string
  >,
};

test('an assistant creates and changes a cluster, has a master killed, reads the findings, and is always asked first', async () => {
  await client.connect(new StdioClientTransport(server));
  const { tools } = await client.listTools();
  expect(tools.filter(({ annotations }) => annotations?.readOnlyHint).map(({ name }) => name)).toEqual([
    'redisTopology_list',
    'redisTopology_read',
    'redisTopology_lint',
  ]);

  for (const unknown of ['nothing', 'constructor'])
    await expect(call(unknown)).rejects.toMatchObject({ code: -32602 });
  expect(await call('read')).toBe('ERROR The input of the tool is not valid: “topology” is missing');

  const { name, firstPort } = await fixture.spec('cluster', 'redis:8.0');
  const wanted = { name, firstPort, shape: 'cluster', image: 'redis:8.0', auth: 'password' };
  const plan = new RegExp(`^Create ${name}\\?\n.*Nothing has been changed`, 's');
  expect(await call('create', { ...wanted, image: 'redis:7.0' })).toMatch(plan);
  expect(await call('create', { ...wanted, confirm: true }), 'another plan was shown').toMatch(plan);
  expect(await call('list')).not.toContain(name);
  const created = await call('create', { ...wanted, confirm: true });
  expect(created).toContain(`${name} is ready: `);
  expect(created).toContain('redis-topology-lab env');

  const { REDIS_PASSWORD, REDIS_CLUSTER_NODES } = JSON.parse(await succeed('env', name, '--json'));
  const connecting = await call('read', { topology: name, library: 'ioredis' });
  expect(connecting).toContain(REDIS_CLUSTER_NODES);
  expect(connecting.replace(/^ {4}/gm, '')).toContain((await succeed('code', name)).trim());
  expect(connecting).not.toContain(REDIS_PASSWORD);

  const limit = { topology: name, maxmemoryMb: 64 };
  expect(await call('apply', limit)).toMatch(/maxmemory.*Nothing has been changed/s);
  expect(await call('apply', { ...limit, confirm: true })).not.toContain('ERROR');
  expect(await succeed('cli', name, 'CONFIG', 'GET', 'maxmemory')).toContain(`${64 * 2 ** 20}`);
  expect(await call('apply', { topology: name, maxmemoryMb: 0 })).toContain('64 → not set');
  expect(await call('apply', { topology: name, tls: true })).toMatch(/^ERROR .* set copyTo\.$/);
  expect(await call('apply', { topology: name, tls: true, copyTo: `${name}-2` })).toContain(
    `Create ${name}-2 with a copy`,
  );

  const victim = { topology: name, fault: 'kill' };
  expect(await call('drill', victim)).toContain('Nothing has been changed');
  expect(await call('drill', { ...victim, confirm: true })).toContain('## Impact on clients');
  expect(await call('read', { topology: name })).toContain('## Findings');
  expect(await call('read', { topology: 'no-such' })).toMatch(/^ERROR There is no topology no-such: known: /);

  const removal = { topology: name, confirm: true };
  expect(await call('remove', removal), 'no plan was shown').toMatch(
    /confirms only a plan.*\nNothing has been changed/,
  );
  expect(await call('remove', removal)).toContain(`${name} was removed`);
  expect(await fixture.leftovers(name)).toEqual([]);
});

test('a server that is told to end during a creation leaves nothing', { tags: ['release'] }, async () => {
  const { name, firstPort } = await fixture.spec('cluster', 'redis:8.0');
  const wanted = { name, firstPort, shape: 'cluster', image: 'redis:8.0' };
  const transport = new StdioClientTransport(server);
  const leaver = new Client({ name: 'test', version: '1' });
  await leaver.connect(transport);
  await leaver.callTool({ name: 'redisTopology_create', arguments: wanted });
  const ended = new Promise<void>((resolve) => {
    leaver.onclose = resolve;
  });
  await new Promise<void>((resolve) => {
    const onprogress = ({ message = '' }) => message.startsWith('Starting') && resolve();
    leaver
      .callTool(
        { name: 'redisTopology_create', arguments: { ...wanted, confirm: true } },
        {
          onprogress,
        },
      )
      .catch(() => {});
  });
  process.kill(transport.pid ?? 0, 'SIGTERM');
  await ended;
  expect(await fixture.leftovers(name)).toEqual([]);
});
