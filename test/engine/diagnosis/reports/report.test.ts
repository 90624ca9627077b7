import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { stopContainer } from '../../../../src/core/docker/containers/containers';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { cli, succeed } from '../../../fixtures/command-line';
import { Fixture, node } from '../../../fixtures/fixture';

const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'report-'));
const password = 'v3ry.Secret-w0rd';
let topology: TopologySnapshot;

beforeAll(async () => {
  topology = await fixture.create(
    await fixture.spec('sentinel', 'redis:8.8', { auth: 'password', replicas: 1 }),
    {
      password,
    },
  );
});
afterAll(async () => {
  rmSync(folder, { recursive: true });
  await fixture.dispose();
});

const sectionOf = (report: string, title: string): string =>
  report.split(/^## /m).find((section) => section.startsWith(title)) ?? '';

test('a report has the nodes, their configuration, their replies, and the failover of an earlier command', {
  tags: ['core'],
}, async () => {
  const old = node(topology, (n) => n.intendedRole === 'master');
  const heir = node(topology, (n) => n.intendedRole === 'replica');
  await succeed('failover', topology.name);
  await fixture.run(heir, 'CONFIG', 'SET', 'maxmemory-policy', 'volatile-ttl');
  const file = join(folder, 'report.md');
  await succeed('report', topology.name, '--output', file);
  const report = readFileSync(file, 'utf8');

  for (const { port, container } of topology.nodes)
    expect(sectionOf(report, 'Nodes')).toContain(
      [`${container?.ip}:${port}`, `127.0.0.1:${port}`, container?.name, container?.id.slice(0, 12)].join(
        '` | `',
      ),
    );
  expect(report).toContain(`| \`${heir.name}\` | master`);
  const configuration = sectionOf(report, 'Configuration');
  expect(configuration).toContain(`sentinel monitor ${topology.name} ${heir.container?.ip} ${heir.port} 2`);
  expect(configuration).toContain('maxmemory-policy volatile-ttl');
  expect(configuration).toContain('`requirepass •••` | The password that clients must send.');
  expect(report).not.toContain(password);

  const verification = sectionOf(report, 'Verification');
  const [replicationId] =
    /master_replid:\w+/.exec(String(await fixture.run(old, 'INFO', 'replication'))) ?? [];
  expect(verification).toContain(replicationId);
  expect(verification).toMatch(
    new RegExp(`${heir.name}> SET (\\S+) (\\S+) EX 60\\s+OK\\s+${old.name}> GET \\1\\s+\\2`),
  );
  expect(sectionOf(report, 'Failovers')).toContain(`${heir.name} is now master`);
  expect(sectionOf(report, 'Failovers').match(/^\| \+[\d.]+ s /gm)?.length).toBeGreaterThan(2);
  expect(sectionOf(report, 'Latest events')).toContain('+switch-master');
});

test('the commands have the sentinels’ current settings, also those that are back at the default', async () => {
  for (const sentinel of topology.nodes.filter((n) => n.intendedRole === 'sentinel'))
    await fixture.run(
      sentinel,
      'SENTINEL',
      'SET',
      topology.name,
      'failover-timeout',
      '180000',
      'parallel-syncs',
      '4',
    );
  const commands = sectionOf(await succeed('explain', topology.name), 'Connecting');
  expect(commands).toContain('failover-timeout 180000');
  expect(commands).toContain('parallel-syncs 4');
});

test('a report on stopped nodes has their configuration, says that it failed, and overwrites no file', async () => {
  for (const { container } of topology.nodes)
    await stopContainer(await fixture.engine(), container?.id ?? '', { timeoutSeconds: 5 });
  const args = ['report', topology.name, '--no-write', '--output', join(folder, 'stopped.md')];
  const { code, stdout } = await cli(...args, '--json');
  const { passed, report } = JSON.parse(stdout);
  expect({ code, passed }).toEqual({ code: 1, passed: false });
  for (const words of ['✖ All 5 nodes are running', 'Writes were not checked.', '`appendonly yes`'])
    expect(report).toContain(words);
  expect((await cli(...args)).stderr).toContain('already exists');
});
