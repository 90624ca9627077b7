// @module-tag docker
// @module-tag linux
// With no route to the containers, whatever is created with default settings serves clients that have no address map.
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { ensureStockClients } from '../../../fixtures/client-programs';
import { forRelease, testRows } from '../../../fixtures/variants';
import { startDesktopMachine } from '../../../lab/machines/desktop';
import { nextPorts } from '../../../lab/port-blocks';
import { run } from '../../../lab/run';
import { uniqueName } from '../../../lab/run-record';
import { IMAGE, User } from './user';

let enter: readonly string[] = [];
let host = '';
const user = new User(async (parts) => {
  const machine = await startDesktopMachine(parts);
  ({ enter, host } = machine);
  return machine;
});
beforeAll(() => ensureStockClients(), 300_000);

function fieldsOf(shape: string) {
  const { firstPort, firstSentinelPort } = nextPorts();
  return {
    shape,
    name: uniqueName('t-plain'),
    image: IMAGE,
    firstPort,
    ...(shape === 'sentinel' && { firstSentinelPort }),
  };
}
type Fields = ReturnType<typeof fieldsOf>;

const flagsOf = ({ name: _, ...fields }: Fields) =>
  Object.entries(fields).flatMap(([field, value]) => ['--set', `${field}=${value}`]);

async function fileOf(fields: Fields): Promise<string> {
  const file = `home/${fields.name}.redis-topology.json`;
  await user.run('sh', '-c', 'printf %s "$1" > "$0"', file, JSON.stringify(fields));
  return file;
}

const PROGRAM = ['node', 'program.cjs', 'follow'];

function follow(name: string): Promise<string> {
  onTestFinished(async () => void (await user.lab('down', name)));
  return user.run(
    'sh',
    '-c',
    'set -e; variables=$(redis-topology-lab env "$0"); eval "$variables"; "$@"',
    name,
    ...PROGRAM,
  );
}

/** As an assistant does. The server ends with its input, so that stays open until the result is there. */
async function createByTool(fields: Fields): Promise<void> {
  const clientInfo = { name: 'test', version: '1' };
  const messages = [
    { id: 1, method: 'initialize', params: { protocolVersion: '2025-06-18', capabilities: {}, clientInfo } },
    { id: 2, method: 'tools/call', params: { name: 'redisTopology_create', arguments: fields } },
    {
      id: 3,
      method: 'tools/call',
      params: { name: 'redisTopology_create', arguments: { ...fields, confirm: true } },
    },
  ].map((message) => JSON.stringify({ jsonrpc: '2.0', ...message }));
  const script = `: > home/said; for id in 1 2 3; do echo "$1"; shift; until grep -q "\\"id\\":$id" home/said; do sleep .1; done; done |
    redis-topology-lab mcp >> home/said; cat home/said`;
  expect(await user.run('sh', '-c', script, 'sh', ...messages)).toContain(`${fields.name} is ready`);
}

const WAYS = {
  async up(fields: Fields) {
    await user.lab('up', fields.name, ...flagsOf(fields));
    return follow(fields.name);
  },
  async 'up FILE'(fields: Fields) {
    await user.lab('up', await fileOf(fields));
    return follow(fields.name);
  },
  run: (fields: Fields) => user.lab('run', ...flagsOf(fields), '--', ...PROGRAM),
  library: (fields: Fields) => user.run(...PROGRAM, JSON.stringify(fields)),
  async tool({ shape, name, image }: Fields) {
    await createByTool({ shape, name, image } as Fields);
    return follow(name);
  },
};

testRows<[string, keyof typeof WAYS]>([
  ['sentinel', 'up'],
  ['cluster', 'up FILE'],
  forRelease(['replication', 'up']),
  forRelease(['cluster', 'up']),
  forRelease(['replication', 'up FILE']),
  forRelease(['sentinel', 'up FILE']),
  ...(['run', 'library', 'tool'] as const).flatMap((way) =>
    ['replication', 'sentinel', 'cluster'].map((shape) => forRelease<[string, typeof way]>([shape, way])),
  ),
])(
  '%s by %s: ioredis and redis-py write, and follow a failover',
  async (shape, way) => {
    expect(await WAYS[way](fieldsOf(shape))).toBe('follow: done\n');
  },
  300_000,
);

test('a topology for containers stays one, and its status has no check mark', async () => {
  const { name } = await user.up('sentinel', '--replicas', '1', '--clients', 'containers');
  const [first] = (await user.lab('status', name)).split('\n');
  expect(first).toMatch(/^▲ .*clients on this machine cannot connect/);
});

test('a machine that only seems to be in the engine’s networks gets a topology for its clients too', {
  tags: ['release'],
  timeout: 300_000,
}, async () => {
  // As on Linux with both Docker Desktop and an engine of its own, whose bridges have the same address.
  const limits = { timeoutMs: 30_000 };
  const format = '{{(index .IPAM.Config 0).Gateway}}';
  const gateway = (
    await run('docker', ['-H', host, 'network', 'inspect', 'bridge', '-f', format], limits)
  ).trim();
  const address = (verb: string) =>
    run('env', [...enter, 'ip', 'address', verb, `${gateway}/32`, 'dev', 'lo'], limits);
  await address('add');
  onTestFinished(async () => void (await address('del')));
  const fields = fieldsOf('sentinel');
  expect(await user.lab('up', fields.name, ...flagsOf(fields), '--dry-run')).not.toContain(
    'clients on this machine',
  );
  expect(await WAYS.up(fields)).toBe('follow: done\n');
});
