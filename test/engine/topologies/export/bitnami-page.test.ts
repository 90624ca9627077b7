// Follows docs/bitnami.md. The client knows only what the page's Bitnami files say.
// @module-tag posix
// @module-tag docker
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { beforeAll, expect, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { runProgram } from '../../../fixtures/client-programs';
import { readText } from '../../../fixtures/offline/project-files';
import { forRelease, testRows } from '../../../fixtures/variants';
import { composeCommand } from '../../../lab/engines/compose';
import { ensureImages } from '../../../lab/images';
import { projectDir, resultsDir } from '../../../lab/paths';
import { nextPorts } from '../../../lab/port-blocks';
import { uniqueName } from '../../../lab/run-record';

interface BitnamiService {
  readonly image: string;
  readonly ports: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
}

const IMAGE = 'redis:8.0';
const PATIENTLY = { timeout: 60_000, interval: 1000 };

/** The application. It writes and reads on all shards, and prints the roles that it finds at its ports. */
const APPLICATION = `
import assert from 'node:assert/strict';
import { Cluster, Redis } from 'ioredis';
const { shape, ports, sentinelPorts, password, name } = JSON.parse(process.env.OLD_SETTINGS);
const at = (port) => ({ host: '127.0.0.1', port });
const client =
  shape === 'cluster' ? new Cluster(ports.map(at), { redisOptions: { password } })
  : shape === 'sentinel' ? new Redis({ sentinels: sentinelPorts.map(at), name, password })
  : new Redis({ ...at(ports[0]), password });
for (const key of 'abc') assert.deepEqual([await client.set(key, key), await client.get(key)], ['OK', key]);
const roles = [];
for (const port of ports) {
  await assert.rejects(new Redis({ ...at(port), enableReadyCheck: false }).on('error', () => {}).get('a'), /NOAUTH/);
  const [role, , , link] = await new Redis({ ...at(port), password }).role();
  roles.push(role === 'slave' ? link : role);
}
for (const port of sentinelPorts) {
  const [, masterPort] = await new Redis(at(port)).call('SENTINEL', 'get-master-addr-by-name', name);
  assert.equal(Number(masterPort), ports[0]);
  roles.push('sentinel');
}
console.log('ROLES', roles.join(' '));
console.log('OLD', await client.get('old'));
process.exit();
`;

const ROLES: Readonly<Record<TopologyShape, string>> = {
  replication: 'ROLES master connected\n',
  sentinel: 'ROLES master connected sentinel sentinel sentinel\n',
  cluster: 'ROLES master connected master connected master connected\n',
};

/** Other tests run meanwhile, so the whole page gets another name, and all its ports move by the same distance. */
function movedPage(name: string): string {
  const { firstPort, firstSentinelPort } = nextPorts();
  return readText('docs/bitnami.md')
    .replaceAll('shop', name)
    .replace(/\b263\d\d\b/g, (port) => String(Number(port) - 26_370 + firstSentinelPort))
    .replace(/\b63\d\d\b/g, (port) => String(Number(port) - 6370 + firstPort))
    .replace(/\b(?:699|700)\d\b/g, (port) => String(Number(port) - 6990 + firstPort));
}

function publishedPorts({ ports }: BitnamiService): number[] {
  const [first = 0, last = first] = (ports[0] ?? '').replace(/:.*/, '').split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/** A project of the page's reader, whose `npm test` is the application. */
async function reader(shape: TopologyShape) {
  const name = uniqueName('t-bitnami');
  const blocks = [...movedPage(name).matchAll(/^```\w+\n(.*?)^```/gms)].map(([, body = '']) => body);
  const block = (words: string): string => {
    const found = blocks.filter((one) => one.includes(words));
    expect(found, words).toHaveLength(1);
    return found[0] ?? '';
  };
  const file =
    shape === 'cluster'
      ? block('bitnami/redis-cluster:')
      : block('bitnami/redis:') + (shape === 'sentinel' ? block('bitnami/redis-sentinel:') : '');
  const services = Object.values<BitnamiService>(parse(file, { merge: true }).services);
  const sentinels = services.filter(({ image }) => image.includes('sentinel'));
  const settings = {
    shape,
    ports: services.filter((one) => !sentinels.includes(one)).flatMap(publishedPorts),
    sentinelPorts: sentinels.flatMap(publishedPorts),
    password: services[0]?.environment.REDIS_PASSWORD ?? '',
    name: sentinels[0]?.environment.REDIS_MASTER_SET,
  };

  mkdirSync(resultsDir, { recursive: true });
  const folder = mkdtempSync(join(resultsDir, 'bitnami-'));
  const write = (path: string, content: string): void =>
    writeFileSync(join(folder, path), content, { mode: 0o755 });
  write('application.mjs', APPLICATION);
  write('package.json', JSON.stringify({ scripts: { test: 'node application.mjs' } }));
  write(
    'redis-topology-lab',
    `#!/bin/sh\nexec '${process.execPath}' '${projectDir}/dist/command-line.js' "$@"\n`,
  );
  const env = {
    PATH: [folder, process.env.PATH].join(delimiter),
    REDIS_PASSWORD: settings.password,
    OLD_SETTINGS: JSON.stringify(settings),
  };
  const compose = (await composeCommand()).join(' ');
  const type = (lines: string): Promise<string> =>
    runProgram('sh', ['-ec', `cd "$0"\n${lines.replaceAll('docker compose', compose)}`, folder], { env });
  onTestFinished(async () => {
    await type(`for file in compose.yaml ${name}/compose.yaml; do
      [ ! -e $file ] || docker compose -f $file down -v -t 0
    done
    ! docker network inspect ${name} || redis-topology-lab down ${name}`);
    rmSync(folder, { recursive: true });
  }, 60_000);

  return { name, settings, block, write, type };
}

beforeAll(() => ensureImages([IMAGE], () => {}), 300_000);

testRows<[TopologyShape]>([['sentinel'], forRelease(['replication']), forRelease(['cluster'])])(
  'with `run`, the application keeps its settings: %s',
  async (shape) => {
    const { block, type } = await reader(shape);
    expect(await type(block(`run --shape ${shape}`))).toContain(ROLES[shape]);
  },
  180_000,
);

testRows<[TopologyShape]>([['sentinel'], forRelease(['replication']), forRelease(['cluster'])])(
  'with the exported project, the application keeps its settings and gets its old keys: %s',
  async (shape) => {
    const { name, settings, block, write, type } = await reader(shape);
    // Bitnami's image cannot be pulled, so an official one saves where that does.
    const master = {
      image: IMAGE,
      working_dir: '/bitnami/redis/data',
      entrypoint: ['redis-server', '--appendonly', 'yes'],
      volumes: ['/bitnami/redis/data'],
    };
    write('compose.yaml', JSON.stringify({ name: uniqueName('t-old'), services: { master } }));
    await type('docker compose up -d');
    await expect
      .poll(() => type('docker compose exec -T master redis-cli set old kept'), PATIENTLY)
      .toBe('OK\n');
    await type('docker compose stop');

    await type(block(`up ${name} --shape ${shape}`));
    await type(block(`export ${name}`));
    // Compose does not wait until the replicas are connected.
    await expect.poll(() => type('node application.mjs'), PATIENTLY).toBe(`${ROLES[shape]}OLD null\n`);
    await type(block('docker compose cp'));
    await expect.poll(() => type('node application.mjs'), PATIENTLY).toBe(`${ROLES[shape]}OLD kept\n`);

    if (shape !== 'replication') return;
    const [port] = settings.ports;
    const inContainer = `docker run --rm --network ${name}_topology -e REDISCLI_AUTH ${IMAGE} redis-cli`;
    expect(
      await type(`REDISCLI_AUTH=$REDIS_PASSWORD ${inContainer} -h ${name}-${port} -p ${port} get old`),
    ).toBe('kept\n');
  },
  240_000,
);
