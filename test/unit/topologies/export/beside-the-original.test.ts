import { expect, test } from 'vitest';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import { render } from '../../../../src/core/model/text';
import { buildExportBlueprint } from '../../../../src/topologies/export/blueprint';
import { composeExportFiles } from '../../../../src/topologies/export/compose';
import { generateShellScript } from '../../../../src/topologies/export/shell-script';
import { master, observed, replica, topology, view } from '../../../fixtures/offline/observed';

const server = { product: 'redis', major: 8, minor: 0, full: '8.0.2' } as const;
const beside = { serverVersion: server, requiresPassword: false };

test('several servers in one container become a service each', () => {
  const inOne = (i: number) => ({
    port: 7000 + i,
    container: { id: 'one', name: 'super', publishedPort: undefined },
  });
  const made = buildExportBlueprint(
    topology('replication', [
      observed(0, master(), inOne(0)),
      observed(1, replica(0), inOne(1)),
      observed(2, replica(0), { port: 7001, container: { name: 'super-7001', publishedPort: undefined } }),
    ]),
    beside,
  );
  expect(made.nodes.map(({ name, master }) => [name, master])).toEqual([
    ['super-7000', undefined],
    ['super-7001', 'super-7000'],
    ['super-7001-2', 'super-7000'],
  ]);
  const compose = composeExportFiles(made, undefined, () => '', undefined)[0]?.content ?? '';
  expect(compose.match(/^ {2}super.*:$/gm)).toEqual(['  super-7000:', '  super-7001:', '  super-7001-2:']);
});

test('a cluster on other ports listens on them inside as well, and is named after them', () => {
  const slots: Record<string, SlotRange[]> = { a: [[0, 5460]], b: [[5461, 10922]], c: [[10923, 16383]] };
  const nodes = ['a', 'b', 'c'].map((id, i) =>
    observed(i, master(100, [], view(id, slots)), {
      intendedRole: 'master',
      shard: i,
      port: 7000 + i,
      container: { name: `t-${7000 + i}`, publishedPort: 7000 + i },
    }),
  );
  const ports = new Map([7000, 7001, 7002].map((port) => [port, port + 3]));
  const made = buildExportBlueprint(topology('cluster', nodes), { ...beside, publishedPortMap: ports });
  expect(made.nodes.map(({ name, port, publishedPort }) => [name, port, publishedPort])).toEqual([
    ['t-7003', 7003, 7003],
    ['t-7004', 7004, 7004],
    ['t-7005', 7005, 7005],
  ]);
  const files = composeExportFiles(made, undefined, () => 'f'.repeat(40), undefined);
  const content = (path: string) => files.find((file) => file.path === path)?.content;
  expect(content('compose.yaml')).toContain('"127.0.0.1:7004:7004"');
  expect(content('conf/t-7004/redis.conf')).toContain('port 7004\n');
  expect(content('conf/t-7004/nodes.conf')).toMatch(/:7003@17003.*\n.*:7004@17004.*\n.*:7005@17005/);
});

test('a script under another name meets no container and no network of the original', () => {
  const called = (name: string) => ({ container: { name, publishedPort: undefined } });
  const nodes = [observed(0, master(), called('t-6379')), observed(1, replica(0), called('cache'))];
  const script = generateShellScript(
    buildExportBlueprint(topology('replication', nodes), { ...beside, name: 't-2' }),
    render,
  );
  expect(script.match(/(?<=--name )\S+/g)).toEqual(['t-2-6379', 't-2-cache']);
  expect(script).toMatch(/docker network create --subnet \S+ t-2\n/);
});

test.each([
  [6, 2, 'CLUSTER ADDSLOTS $(seq 0 99) $(seq 200 16383)'],
  [7, 0, 'CLUSTER ADDSLOTSRANGE 0 99 200 16383'],
])('a script for Redis %i.%i assigns slots with a command that it knows', (major, minor, command) => {
  const slots: SlotRange[] = [
    [0, 99],
    [200, 16383],
  ];
  const cluster = topology('cluster', [observed(0, master(100, [], view('a', { a: slots })))]);
  const made = buildExportBlueprint(cluster, { ...beside, serverVersion: { ...server, major, minor } });
  expect(generateShellScript(made, render)).toContain(`${command}\n`);
});
