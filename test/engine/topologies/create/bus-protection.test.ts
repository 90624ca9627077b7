// Redis 8.12 opens a cluster bus without TLS only if its configuration allows that, and 8.8 exits on that line.
// Where `redis:8.12` cannot be pulled, it is Redis 8.8 patched with that one rule (test/lab/images/bus-rule.ts). So these
// tests are about the rule, and prove nothing else about 8.12.
import { connect } from 'node:net';
import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { createHeadlessApplication } from '../../../../src/features';
import { deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { ApplyFixture, only } from '../../../fixtures/apply-fixture';
import { ByHand } from '../../../fixtures/by-hand';
import { backupsOf } from '../../../fixtures/checked-data';
import { cli, succeed } from '../../../fixtures/command-line';
import { pollTopology } from '../../../fixtures/fixture';
import { ensureImages } from '../../../lab/images';
import { nextPorts } from '../../../lab/port-blocks';
import { run } from '../../../lab/run';
import { uniqueName } from '../../../lab/run-record';
import { derivedImage, removeImage } from './derived-image';

const SETTING = 'cluster-bus-port-protected-mode';
const [OLD, NEW] = ['redis:8.8', 'redis:8.12'];
const SMALL = { masters: 1, replicasPerMaster: 1 };

const docker = (...args: string[]) => run('docker', args, { timeoutMs: 60_000 });

beforeAll(() => ensureImages([NEW], () => {}), 600_000);

describe('a cluster without TLS', () => {
  const fixture = new ApplyFixture();
  afterEach(async () => {
    for (const id of await backupsOf(fixture, fixture.get(fixture.id)))
      await deleteBackup(await fixture.engine(), id);
  });

  test('starts on a server that protects its bus', async () => {
    await fixture.begin('cluster', NEW, SMALL);
    expect(await fixture.setting(SETTING)).toEqual(['no', 'no']);
  });

  test('grows on such a server, and takes a new setting', { tags: ['release'] }, async () => {
    await fixture.begin('cluster', NEW, { masters: 1, replicasPerMaster: 0 });
    await fixture.apply(only({ replicasPerMaster: 1, maxmemoryMb: 64 }));
    expect(await fixture.setting(SETTING)).toEqual(['no', 'no']);
    expect(await fixture.setting('maxmemory')).toEqual([`${64 * 2 ** 20}`, `${64 * 2 ** 20}`]);
  });

  test('goes from 8.8 to such a server with its data', { tags: ['release'] }, async () => {
    await ensureImages([OLD], () => {});
    await fixture.begin('cluster', OLD, SMALL);
    const expectData = await fixture.fill(1);
    await fixture.apply(only({ image: NEW }));
    expect(await fixture.setting(SETTING)).toEqual(['no', 'no']);
    await expectData();
  });

  test('is tried on 8.8 without the line, also if the user has written it', {
    tags: ['release'],
  }, async () => {
    await ensureImages([OLD], () => {});
    await fixture.begin('cluster', NEW, { ...SMALL, extraConfig: [`${SETTING} no`] });
    const change = fixture.apply(only({ image: OLD }));
    // The real 8.8 cannot read the snapshots of the real 8.12, which is found after the configuration was accepted.
    if (
      (await fixture.run(fixture.master(fixture.id), 'INFO', 'server').then(String)).includes(
        'redis_version:8.12',
      )
    )
      await expect(change).rejects.toThrow('could not be loaded');
    else {
      await change;
      expect(fixture.dataNodes.map((node) => requireContainer(node).image)).toEqual([OLD, OLD]);
    }
  });

  test('is rebuilt after a prune, when its tag has moved to such a server', {
    tags: ['docker', 'release'],
  }, async () => {
    await ensureImages([OLD], () => {});
    const tag = `${uniqueName('t-moving')}:8`;
    await docker('tag', OLD, tag);
    onTestFinished(() => removeImage(tag));
    await fixture.begin('cluster', tag, SMALL);
    const expectData = await fixture.fill(2);
    const { name, nodes } = fixture.get(fixture.id);
    await succeed('down', name, '--keep-data');
    await docker('rm', ...nodes.map((node) => requireContainer(node).id));
    await docker('tag', NEW, tag);
    await succeed('up', name);
    await pollTopology(fixture.monitor, fixture.id);
    expect(await fixture.setting(SETTING)).toEqual(['no', 'no']);
    await expectData();
  });

  test('keeps the protection with TLS', { tags: ['release'] }, async () => {
    await fixture.begin('cluster', NEW, { ...SMALL, tls: true });
    expect(await fixture.setting(SETTING)).toEqual(['yes', 'yes']);
  });
});

test.each(['host', 'containers'])(
  'the bus is not published on any address, for clients on %s',
  { tags: ['docker'] },
  async (clients) => {
    const [name, { firstPort }] = [uniqueName('t-bus'), nextPorts()];
    onTestFinished(async () => void (await cli('down', name)));
    const size = ['--shape', 'cluster', '--masters', '1', '--replicas', '0', '--port', `${firstPort}`];
    await succeed('--publish-on', '0.0.0.0', 'up', name, ...size, '--clients', clients, '--image', NEW);
    await succeed('apply', name, '--replicas', '1');
    const published = await docker('ps', '--filter', `name=${name}`, '--format', '{{.Ports}}');
    const ports = [...published.matchAll(/->(\d+)/g)].map(([, port]) => Number(port));
    expect(ports.sort()).toEqual([firstPort, firstPort + 1]);
    const bus = new Promise((resolve, reject) =>
      connect(firstPort + 10_000, '127.0.0.1')
        .once('connect', resolve)
        .once('error', reject),
    );
    await expect(bus).rejects.toThrow('ECONNREFUSED');
  },
);

test('nodes of somebody else that exit get a finding whose advice makes them start', {
  tags: ['docker', 'release'],
}, async () => {
  const hand = new ByHand();
  const app = createHeadlessApplication(hand.monitor, 'a test', '0.0.0');
  onTestFinished(() => app.close().finally(() => hand.dispose()));
  const command = [NEW, 'redis-server', '--cluster-enabled', 'yes'];
  const network = await hand.network('net');
  for (const name of ['refused', 'refused2', 'refused3']) {
    await hand.run(name, '--network', network, ...command);
    await docker('wait', hand.name(name));
  }
  await hand.discover();
  const { findings } = await diagnoseTopology(app, hand.of('refused').id);
  expect(hand.of('refused').nodes).toHaveLength(3);
  const [finding] = findings;
  expect(finding && render(finding.what)).toContain(`exited: ${SETTING}`);
  const [, option = ''] = /“(--.*?)”/.exec(JSON.stringify(finding?.remedy)) ?? [];
  await hand.run('advised', ...command, ...option.split(' '));
  await hand.until('it replies', async () => (await hand.cli('advised', 'PING')) === 'PONG');
});

test('a version that is newer than any tested one and does not start gets a command that works', {
  tags: ['docker', 'release'],
}, async () => {
  await ensureImages([OLD], () => {});
  const exits = 'ENTRYPOINT ["sh", "-c", "echo some new rule >&2; exit 1"]';
  const [name, image] = [uniqueName('t-newer'), await derivedImage(['ENV REDIS_VERSION=99.0.0', exits])];
  onTestFinished(() => cli('down', name).then(() => removeImage(image)));
  const { code, stderr } = await cli(
    'up',
    name,
    '--replicas',
    '0',
    '--port',
    `${nextPorts().firstPort}`,
    '--image',
    image,
  );
  expect(code).toBe(1);
  expect(stderr).toContain('some new rule');
  expect(stderr).toContain('Redis 99.0.0 is newer than any version that Topology Lab was tested with');
  const [, command = ''] = /To use it: redis-topology-lab (.*)/.exec(stderr) ?? [];
  expect(command).toContain(`--image ${OLD}`);
  await succeed(...command.split(' '));

  const changed = await cli('apply', name, '--image', image);
  expect(changed.code).toBe(1);
  expect(changed.stderr).toContain('Redis 99.0.0 is newer');
});
